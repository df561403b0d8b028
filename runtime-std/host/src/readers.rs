//! The queue of the requests that read history.
//!
//! They run one at a time, within the core's memory budget for a query. They share one thread
//! with the steps of a what-if job.

use std::{
    io, mem,
    path::Path,
    sync::{Arc, mpsc::channel},
    time::Duration,
};

use campana_core::engine::Snapshot;
use campana_snapshot::metrics::{Process, Traffic};
use campana_storage::persist::LazyFile;
use campana_web::api::{Query, Response, Site};

use crate::{
    clock,
    download::Download,
    history,
    log::Log,
    quota::Quota,
    response::{self, RESPONSE_CHUNK_BYTES, Rest},
    unwind::log_panic,
    worker,
};

/// Maximum requests that wait or run. Each holds a connection; further ones get status 503.
const READERS_MAX: usize = 16;

/// How long a request waits for its turn before it gets status 503.
const READER_WAIT: Duration = Duration::from_secs(20);

/// Maximum memory of responses that clients have not received yet. A further response of more than
/// one chunk is replaced with status 503.
const UNSENT_BYTES_MAX: usize = 16 << 20;

/// The memory of the buffers and the compressor of a response that is being sent.
const SENDING_BYTES: usize = 1 << 20;

/// Runs the queries that [want history](Query::wants_history).
pub struct Readers {
    site: Arc<Site>,
    queue: Queue,
    unsent_bytes: Quota,
    log: Log,
}

impl Readers {
    /// Creates the queue. Its thread starts with the first query.
    pub fn new(site: Site, log: Log) -> Self {
        let unsent_bytes = Quota::new(UNSENT_BYTES_MAX);
        Self { site: Arc::new(site), queue: Queue::new(READERS_MAX), unsent_bytes, log }
    }

    /// Blocks until a query has run or is refused. `view` is called when its turn has come; if it
    /// returns `None`, the query is refused. `timeout` can shorten the wait.
    pub fn respond(
        &self,
        query: Query,
        accepts_gzip: bool,
        timeout: Option<Duration>,
        view: impl FnOnce() -> Option<Snapshot> + Send + 'static,
    ) -> (Response, Option<Rest>) {
        let busy = query.history_busy(&self.site);
        let (site, memory, log) = (self.site.clone(), self.unsent_bytes.clone(), self.log);
        let work = move || {
            let view = view()?;
            let response = match log_panic(log, || run(&site, query, &view, accepts_gzip, &memory))
            {
                Some(Ok(response)) => return response,
                Some(Err(e)) => Response::message(500, &format!("history cannot be read: {e}")),
                None => response::internal_error(),
            };
            Some((response, None))
        };
        let wait = timeout.unwrap_or(READER_WAIT).min(READER_WAIT);
        self.queue.run(wait, work).flatten().unwrap_or((busy, None))
    }
}

/// Returns the response to a query, unless too little `memory` is left to send it.
fn run(
    site: &Site,
    mut query: Query,
    view: &Snapshot,
    accepts_gzip: bool,
    memory: &Quota,
) -> io::Result<Option<(Response, Option<Rest>)>> {
    let now = clock::wall();
    if let Some((directory, since)) = query.wants_history(site, now) {
        query = query.with_lazy_history(history::open(Path::new(directory), since)?);
    }
    let (mut response, mut parts) = query.download(site, &view.view(), now).unwrap_or_else(|| {
        let metrics = (&Traffic::new(0), Process::default(), 0);
        (response::evaluate(site, &query, view, metrics).0, Vec::new())
    });
    let gzips = accepts_gzip && response.compressible;
    if parts.is_empty() && response.body.len() <= RESPONSE_CHUNK_BYTES {
        return Ok(Some((if gzips { response::gzip(response) } else { response }, None)));
    }
    let bytes = (response.body.len() + SENDING_BYTES).min(UNSENT_BYTES_MAX);
    let Some(memory) = memory.reserve(bytes) else { return Ok(None) };
    response.body.shrink_to_fit();
    parts.insert(0, LazyFile::in_memory((String::new(), mem::take(&mut response.body))));
    response.headers.extend(gzips.then(|| ("Content-Encoding", "gzip".into())));
    let mut rest = Download::new(parts, gzips, memory);
    let has_more = rest.write(&mut response.body, RESPONSE_CHUNK_BYTES)?;
    Ok(Some((response, has_more.then_some(Rest::Download(rest)))))
}

struct Queue {
    slots: Quota,
}

impl Queue {
    fn new(slots: usize) -> Self {
        Self { slots: Quota::new(slots) }
    }

    /// Returns the result of `work`, unless the queue is full or its turn does not come in time.
    fn run<T: Send + 'static>(
        &self,
        wait: Duration,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let slot = self.slots.reserve(1)?;
        let ((start, started), (finish, finished)) = (channel(), channel());
        let job = move || {
            let result = start.send(()).is_ok().then(work);
            drop(slot);
            finish.send(result).ok();
        };
        worker::HISTORY.start()?.queue(job);
        started.recv_timeout(wait).ok()?;
        finished.recv().ok()?
    }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;

    #[test]
    fn a_reader_is_refused_if_its_turn_does_not_come_or_the_queue_is_full() {
        let queue = Queue::new(2);
        let ((begin, begun), (release, released)) = (channel(), channel());
        thread::scope(|scope| {
            let slow = move || begin.send(()).is_ok() && released.recv().is_ok();
            let first = scope.spawn(|| queue.run(Duration::MAX, slow));
            begun.recv().expect("it runs");
            assert_eq!(queue.run(Duration::ZERO, || panic!("nobody waits for it")), None::<()>);
            assert_eq!(queue.run(Duration::MAX, || ()), None);
            release.send(()).expect("it waits");
            assert_eq!(first.join().expect("no panic"), Some(true));
        });
        assert_eq!(queue.run(Duration::MAX, || 7), Some(7));
    }
}
