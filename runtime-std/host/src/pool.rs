//! Bounded thread pools whose threads start on demand and exit when idle.

use std::{
    collections::VecDeque,
    io,
    panic::{self, AssertUnwindSafe},
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError},
    thread,
    time::{Duration, Instant},
};

/// Maximum threads per pool for blocking I/O: receivers and files in the threaded runtime, DNS in
/// the async one. Each operation has its own thread, so that none waits for another. The core never
/// has this many in flight: `SENDS_MAX` plus one per integration, plus abandoned ones that run
/// until their deadline. Only a bug could reach the limit; further operations are then queued.
pub const SENDERS_MAX: usize = 4096;

/// How long a thread waits for its next job before it ends.
const IDLE: Duration = Duration::from_secs(10);

/// How long a job waits for an active thread before another is woken. Active threads suffice while
/// jobs are short, and waking another costs more than a short job.
const WAKE_DELAY: Duration = Duration::from_millis(1);

type Job = Box<dyn FnOnce() + Send>;

/// Threads that run jobs in FIFO order. One thread always stays, so that the pool makes progress
/// even if the host cannot spawn more.
pub struct Pool {
    shared: Arc<Shared>,
}

struct Shared {
    name: &'static str,
    threads_max: usize,
    /// Maximum threads that are woken without delay.
    eager_max: usize,
    stack: usize,
    state: Mutex<State>,
    wake: Condvar,
}

#[derive(Default)]
struct State {
    /// Queued jobs with their enqueue times.
    jobs: VecDeque<(Instant, Job)>,
    threads: usize,
    idle: usize,
    /// Whether an idle thread is watching for jobs that wait too long.
    is_watched: bool,
}

impl Pool {
    /// Creates a pool of at most `threads_max` threads and starts the first.
    pub fn new(name: &'static str, threads_max: usize, stack: usize) -> io::Result<Self> {
        Self::with_eager_limit(name, threads_max, threads_max, stack)
    }

    /// Like [`new`](Self::new), but while `eager_max` threads are busy, further jobs briefly wait
    /// for them.
    pub fn with_eager_limit(
        name: &'static str,
        eager_max: usize,
        threads_max: usize,
        stack: usize,
    ) -> io::Result<Self> {
        let state = Mutex::default();
        let wake = Condvar::new();
        let shared = Arc::new(Shared { name, threads_max, eager_max, stack, state, wake });
        let mut state = shared.state();
        state.threads = 1;
        shared.clone().start()?;
        drop(state);
        Ok(Self { shared })
    }

    /// Queues a job. The queue is unbounded, since jobs come from the node, which limits its own
    /// requests.
    pub fn run(&self, job: impl FnOnce() + Send + 'static) {
        let mut state = self.shared.state();
        state.jobs.push_back((Instant::now(), Box::new(job)));
        self.shared.wake_worker(state);
    }
}

impl Shared {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn start(self: Arc<Self>) -> io::Result<()> {
        let builder = thread::Builder::new().name(self.name.into()).stack_size(self.stack);
        builder.spawn(move || self.work()).map(drop)
    }

    /// Wakes or spawns another thread for the queued jobs, if one is needed.
    fn wake_worker(self: &Arc<Self>, mut state: MutexGuard<'_, State>) {
        let busy = state.threads - state.idle;
        if state.jobs.is_empty() || state.is_watched && busy >= self.eager_max {
            return;
        }
        if state.jobs.len() > state.idle && state.threads < self.threads_max {
            state.threads += 1;
            // If the spawn fails, the job waits for an existing thread.
            if self.clone().start().is_err() {
                state.threads -= 1;
            }
        }
        let is_awaited = state.idle > 0;
        drop(state);
        // Notifying costs a system call even if no thread waits.
        if is_awaited {
            self.wake.notify_one();
        }
    }

    fn work(self: &Arc<Self>) {
        let mut state = self.state();
        // A thread that has just finished a job takes the next one.
        let mut is_warm = false;
        loop {
            let is_one_of_few = is_warm || state.threads - state.idle <= self.eager_max;
            let waits = state.jobs.front().map(|(since, _)| since.elapsed());
            let remaining = waits.map_or(IDLE, |waits| WAKE_DELAY.saturating_sub(waits));
            if waits.is_some() && (is_one_of_few || remaining.is_zero()) {
                let (_, job) = state.jobs.pop_front().expect("the queue is not empty");
                if is_warm {
                    drop(state);
                } else {
                    // No thread is watching the remaining jobs.
                    self.wake_worker(state);
                }
                // Jobs should handle their own panics; one that does not must not kill the thread.
                panic::catch_unwind(AssertUnwindSafe(job)).ok();
                state = self.state();
                is_warm = true;
                continue;
            }
            let watches = waits.is_some() && !state.is_watched;
            state.is_watched |= watches;
            state.idle += 1;
            let within = match (watches, state.threads) {
                (true, _) => remaining,
                // The last thread stays, so it has no reason to wake up.
                (false, 1) => Duration::MAX,
                (false, _) => IDLE,
            };
            let (next, waited) =
                self.wake.wait_timeout(state, within).unwrap_or_else(PoisonError::into_inner);
            state = next;
            state.idle -= 1;
            is_warm = false;
            if watches {
                state.is_watched = false;
            } else if waited.timed_out() && state.jobs.is_empty() && state.threads > 1 {
                state.threads -= 1;
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[test]
    fn jobs_run_concurrently_up_to_the_limit() {
        run_concurrently(&Pool::new("test", 3, 64 << 10).expect("threads"));
    }

    #[test]
    fn jobs_that_wait_too_long_get_further_threads() {
        run_concurrently(&Pool::with_eager_limit("test", 1, 3, 64 << 10).expect("threads"));
    }

    fn run_concurrently(pool: &Pool) {
        let (sender, receiver) = mpsc::channel();
        let barrier = Arc::new(std::sync::Barrier::new(3));
        for n in 0..9 {
            let sender = sender.clone();
            let barrier = barrier.clone();
            pool.run(move || {
                // Passes only if three run at once.
                barrier.wait();
                sender.send(n).expect("the test waits");
            });
        }
        pool.run(|| panic!("expected by the test"));
        let mut seen: Vec<i32> = receiver.iter().take(9).collect();
        seen.sort_unstable();
        assert_eq!(seen, (0..9).collect::<Vec<_>>());
        assert!(pool.shared.state().threads <= 3);
    }
}
