//! API responses that are the same in every runtime.

use std::{io, thread};

use campana_core::{engine::Snapshot, simulation::forecast};
use campana_snapshot::metrics::{Process, Traffic};
use campana_web::api::{Head, Query, QueryContext, Response, ResponseStream, Site};

use crate::{clock, compress, download::Download, process};

/// Chunk size of a streamed list response in bytes. Small enough to stay in the CPU cache between
/// serialization and the socket, and large enough to make switching between the two cheap.
pub const RESPONSE_CHUNK_BYTES: usize = 64 * 1024;

/// The part of a response that follows its first chunk.
pub enum Rest {
    /// A list that is generated from a view.
    List(Box<ResponseStream>),
    /// A response from history, whose chunks may have to wait for the disk.
    Download(Download),
}

impl Rest {
    /// Appends a chunk that brings `out` to about `bytes` bytes, and returns whether more remains.
    pub fn write(&mut self, out: &mut Vec<u8>, bytes: usize) -> io::Result<bool> {
        match self {
            Self::List(list) => Ok(list.write(out, bytes)),
            Self::Download(download) => download.write(out, bytes),
        }
    }
}

/// Returns the response to a query (for a long list, its first chunk), gzipped if the client
/// accepts that. `traffic` is only called if the query needs it.
pub fn respond(
    site: &Site,
    head: &Head<'_>,
    query: &Query,
    view: &Snapshot,
    packets_dropped: u64,
    traffic: impl FnOnce() -> Traffic,
) -> (Response, Option<Rest>) {
    let is_scrape = head.target.split('?').next().is_some_and(|path| path.ends_with("/metrics"));
    let traffic = if query.wants_traffic() { traffic() } else { Traffic::new(0) };
    let process = if is_scrape { process::metrics() } else { Process::default() };
    let (response, rest) = evaluate(site, query, view, (&traffic, process, packets_dropped));
    let gzips = rest.is_none() && response.compressible && accepts_gzip(head);
    (if gzips { gzip(response) } else { response }, rest.map(|it| Rest::List(Box::new(it))))
}

/// Evaluates a query, given the runtime's metrics.
pub(crate) fn evaluate(
    site: &Site,
    query: &Query,
    view: &Snapshot,
    (traffic, process, packets_dropped): (&Traffic, Process, u64),
) -> (Response, Option<ResponseStream>) {
    let query_context = QueryContext {
        traffic,
        process,
        packets_dropped,
        give_way: thread::yield_now,
        foresee: forecast::make_forecast,
    };
    query.begin(site, &view.view(), clock::wall(), &query_context, RESPONSE_CHUNK_BYTES)
}

pub(crate) fn gzip(mut response: Response) -> Response {
    response.body = compress::gzip(&response.body);
    response.headers.push(("Content-Encoding", "gzip".into()));
    response
}

/// Returns the 500 response for a computation that panicked; the log has the reason.
pub fn internal_error() -> Response {
    let headers = vec![("Content-Type", "text/plain; charset=utf-8".into())];
    let body = b"Internal Server Error\n".to_vec();
    Response { status: 500, headers, body, ..Response::default() }
}

/// Returns whether a client accepts a gzipped response.
pub fn accepts_gzip(head: &Head<'_>) -> bool {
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
