//! API responses that are the same in every runtime.

use std::{borrow::Cow, path::Path, sync::Arc, thread};

use campana_core::{
    api::{Head, Query, QueryContext, Response, ResponseStream, Site},
    metrics::{Process, Traffic},
    simulation::forecast,
    view::View,
};

use crate::{clock, compress, history, process};

/// Chunk size of a streamed list response in bytes. Small enough to stay in the CPU cache between
/// serialization and the socket, and large enough to make switching between the two cheap.
pub const RESPONSE_CHUNK_BYTES: usize = 64 * 1024;

/// Returns the response to a query (for a long list, its first chunk), gzipped if the client
/// accepts that. `traffic` is only called for a metrics scrape.
pub fn respond(
    site: &Site,
    head: &Head<'_>,
    query: &Query,
    view: &Arc<View>,
    packets_dropped: u64,
    traffic: impl FnOnce() -> Traffic,
) -> (Response, Option<ResponseStream>) {
    let is_scrape = head.target.split('?').next().is_some_and(|path| path.ends_with("/metrics"));
    let (traffic, process) = if is_scrape {
        (traffic(), process::metrics())
    } else {
        (Traffic::new(0), Process::default())
    };
    let query_context = QueryContext {
        traffic: &traffic,
        process,
        packets_dropped,
        give_way: thread::yield_now,
        foresee: forecast::make_forecast,
    };
    let now = clock::wall();
    let query = match query.wants_history(site, now) {
        None => Cow::Borrowed(query),
        Some((directory, since)) => match history::read(Path::new(directory), since) {
            Ok(files) => Cow::Owned(query.clone().with_history(files)),
            Err(e) => {
                return (Response::message(500, &format!("history cannot be read: {e}")), None);
            }
        },
    };
    let (mut response, rest) = query.begin(site, view, now, &query_context, RESPONSE_CHUNK_BYTES);
    if response.compressible && rest.is_none() && accepts_gzip(head) {
        response.body = compress::gzip(&response.body);
        response.headers.push(("Content-Encoding", "gzip".into()));
    }
    (response, rest)
}

/// Returns the 500 response for a computation that panicked; the log has the reason.
pub fn internal_error() -> Response {
    let headers = vec![("Content-Type", "text/plain; charset=utf-8".into())];
    let body = b"Internal Server Error\n".to_vec();
    Response { status: 500, headers, body, ..Response::default() }
}

fn accepts_gzip(head: &Head<'_>) -> bool {
    let headers = head.headers.iter();
    let values = headers.filter(|(name, _)| name.eq_ignore_ascii_case("accept-encoding"));
    values.flat_map(|(_, value)| value.split(',')).any(|part| {
        let (name, rest) = part.split_once(';').unwrap_or((part, ""));
        let weight = rest.trim().strip_prefix("q=").and_then(|q| q.parse::<f32>().ok());
        name.trim() == "gzip" && weight.is_none_or(|weight| weight > 0.0)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gzip_follows_accept_encoding() {
        let accepts = |value: &str| {
            let headers = [("accept-encoding", value)];
            accepts_gzip(&Head { method: "GET", target: "/", headers: &headers })
        };
        assert!(accepts("gzip") && accepts("br, gzip;q=0.5") && accepts("gzip; q=1"));
        assert!(!accepts("gzip;q=0") && !accepts("br") && !accepts("x-gzip"));
    }
}
