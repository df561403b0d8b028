//! Looks up the addresses of a host name with the C library.
//!
//! A lookup cannot be cancelled, and one that outlasts its attempt may be the only kind that ever
//! succeeds: the C library waits for a name server that drops the queries for one IP version. So
//! later attempts use such a lookup. Any other is used once, and DNS changes apply at once.

use std::{
    collections::BTreeMap,
    io,
    net::{SocketAddr, ToSocketAddrs as _},
    pin::Pin,
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError},
    task::{Context, Poll, Waker},
    time::{Duration, Instant},
};

/// The stack size of a thread that waits for the system's resolver.
pub const LOOKUP_STACK: usize = 256 << 10;

/// For how long after its end a lookup that has outlasted its attempt gives its addresses.
const ADDRESSES_AGE_MAX: Duration = Duration::from_secs(60);

/// The lookups that have outlasted their attempts, by host. The next lookup of any host removes
/// those that have failed or are too old.
static OUTLASTING: Mutex<BTreeMap<String, Arc<Shared>>> = Mutex::new(BTreeMap::new());

/// The addresses of a host.
type Found = io::Result<Vec<SocketAddr>>;

/// Returns the addresses of a host, with a port. It may block.
///
/// # Errors
/// The name has no address, or the name servers fail.
pub fn look_up(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    (host, port).to_socket_addrs().map(Vec::from_iter)
}

/// One attempt's wait for the addresses of a host. If it is dropped without them, the lookup
/// continues for later attempts.
#[derive(Debug)]
pub struct Lookup {
    host: String,
    port: u16,
    shared: Arc<Shared>,
    /// Its index among the wakers, once it has been polled.
    slot: Option<usize>,
    has_result: bool,
}

#[derive(Debug, Default)]
struct Shared {
    state: Mutex<State>,
    ended: Condvar,
}

#[derive(Debug, Default)]
struct State {
    /// The result with its time, and with port 0.
    result: Option<(Found, Instant)>,
    wakers: Vec<Waker>,
}

impl Lookup {
    /// Joins the lookup of a host that has outlasted its attempt, or else passes a new one to
    /// `spawn`, which must run it on a thread that may block.
    ///
    /// # Errors
    /// The error of `spawn`.
    pub fn begin(
        host: &str,
        port: u16,
        spawn: impl FnOnce(Box<dyn FnOnce() + Send>) -> io::Result<()>,
    ) -> io::Result<Self> {
        Self::begin_with(host, port, Instant::now(), look_up, spawn)
    }

    fn begin_with(
        host: &str,
        port: u16,
        now: Instant,
        resolve: impl FnOnce(&str, u16) -> io::Result<Vec<SocketAddr>> + Send + 'static,
        spawn: impl FnOnce(Box<dyn FnOnce() + Send>) -> io::Result<()>,
    ) -> io::Result<Self> {
        let mut outlasting = lock(&OUTLASTING);
        outlasting.retain(|_, shared| shared.is_usable(now));
        let earlier = outlasting.get(host).cloned();
        drop(outlasting);
        let is_new = earlier.is_none();
        let shared = earlier.unwrap_or_default();
        if is_new {
            let (name, shared) = (host.to_owned(), shared.clone());
            spawn(Box::new(move || shared.end(resolve(&name, 0))))?;
        }
        Ok(Self { host: host.into(), port, shared, slot: None, has_result: false })
    }

    /// Blocks until the result is there. Returns `None` at the deadline.
    pub fn wait(mut self, deadline: Option<Instant>) -> Option<Found> {
        let left =
            deadline.map_or(Duration::MAX, |at| at.saturating_duration_since(Instant::now()));
        let shared = self.shared.clone();
        let waited = shared
            .ended
            .wait_timeout_while(lock(&shared.state), left, |state| state.result.is_none());
        let (state, _) = waited.unwrap_or_else(PoisonError::into_inner);
        self.take(&state)
    }

    fn take(&mut self, state: &State) -> Option<Found> {
        let (found, _) = state.result.as_ref()?;
        self.has_result = true;
        Some(match found {
            Ok(addresses) => {
                let mut addresses = addresses.clone();
                addresses.iter_mut().for_each(|address| address.set_port(self.port));
                Ok(addresses)
            }
            Err(e) => Err(io::Error::new(e.kind(), e.to_string())),
        })
    }
}

impl Future for Lookup {
    type Output = Found;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Found> {
        let shared = self.shared.clone();
        let mut state = lock(&shared.state);
        if let Some(found) = self.take(&state) {
            return Poll::Ready(found);
        }
        match self.slot {
            Some(slot) => state.wakers[slot].clone_from(cx.waker()),
            None => {
                self.slot = Some(state.wakers.len());
                state.wakers.push(cx.waker().clone());
            }
        }
        Poll::Pending
    }
}

impl Drop for Lookup {
    fn drop(&mut self) {
        if !self.has_result {
            let host = std::mem::take(&mut self.host);
            lock(&OUTLASTING).entry(host).or_insert_with(|| self.shared.clone());
        }
    }
}

impl Shared {
    fn end(&self, found: Found) {
        let mut state = lock(&self.state);
        state.result = Some((found, Instant::now()));
        let wakers = std::mem::take(&mut state.wakers);
        drop(state);
        self.ended.notify_all();
        wakers.into_iter().for_each(Waker::wake);
    }

    fn is_usable(&self, now: Instant) -> bool {
        lock(&self.state).result.as_ref().is_none_or(|(found, at)| {
            found.is_ok() && now.saturating_duration_since(*at) < ADDRESSES_AGE_MAX
        })
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    type Job = Box<dyn FnOnce() + Send>;

    /// Begins a lookup `after` some time. Returns it, and its job unless it has joined another one.
    fn begin(port: u16, after: Duration, succeeds: bool) -> (Lookup, Option<Job>) {
        let resolve = move |_: &str, port| match succeeds {
            true => Ok(vec![(Ipv4Addr::LOCALHOST, port).into()]),
            false => Err(io::Error::other("no such host")),
        };
        let mut spawned = None;
        let spawn = |job| {
            spawned = Some(job);
            Ok(())
        };
        let lookup =
            Lookup::begin_with("slow.invalid", port, Instant::now() + after, resolve, spawn);
        (lookup.expect("spawned"), spawned)
    }

    /// Returns the port of the first address, if the lookup has ended.
    fn port(lookup: Lookup) -> Option<Result<u16, ()>> {
        Some(lookup.wait(Some(Instant::now()))?.map(|found| found[0].port()).map_err(drop))
    }

    #[test]
    fn only_a_lookup_that_outlasts_its_attempt_serves_later_ones() {
        let now = Duration::ZERO;
        let (fast, job) = begin(1, now, true);
        job.expect("the first lookup")();
        assert_eq!(port(fast), Some(Ok(1)));

        let (failing, job) = begin(1, now, false);
        assert_eq!(port(failing), None);
        let (joined, no_job) = begin(1, now, true);
        job.expect("a fast lookup is not kept")();
        assert!(no_job.is_none() && port(joined) == Some(Err(())));

        let (slow, job) = begin(1, now, true);
        assert_eq!(port(slow), None);
        let (mut joined, no_job) = begin(2, now, true);
        let mut poll = || Pin::new(&mut joined).poll(&mut Context::from_waker(Waker::noop()));
        assert!(no_job.is_none() && poll().is_pending());
        job.expect("an error is not kept")();
        assert!(matches!(poll(), Poll::Ready(Ok(found)) if found[0].port() == 2));

        let (later, no_job) = begin(3, ADDRESSES_AGE_MAX / 2, true);
        assert!(no_job.is_none() && port(later) == Some(Ok(3)));
        let (_, job) = begin(3, ADDRESSES_AGE_MAX, true);
        assert!(job.is_some(), "the addresses are too old");
    }
}
