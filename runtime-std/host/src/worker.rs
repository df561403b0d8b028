//! Dedicated threads for the jobs that need much memory for a short time.
//!
//! glibc's allocator keeps freed memory in the heap of the thread that allocated it. In a pool,
//! every thread that had run such a job would keep that much.

use std::{
    sync::{
        OnceLock,
        mpsc::{Sender, channel},
    },
    thread,
};

use campana_core::engine::Work;

/// Runs the queries that read history, and the steps of what-if jobs.
pub(crate) static HISTORY: Dedicated = Dedicated::new("campana-history");

/// Parses configurations.
static CONFIG: Dedicated = Dedicated::new("campana-config");

/// Returns the thread that must run a job, or `None` if any thread may.
pub(crate) fn for_work(work: &Work) -> Option<&'static Worker> {
    match work {
        Work::WhatIf(_) | Work::Part(_) => HISTORY.start(),
        Work::LoadConfig { .. } | Work::CompleteConfig { .. } => CONFIG.start(),
        _ => None,
    }
}

/// A thread that starts with its first job.
pub(crate) struct Dedicated {
    name: &'static str,
    worker: OnceLock<Worker>,
}

/// The queue of a running thread.
pub(crate) struct Worker(Sender<Box<dyn FnOnce() + Send>>);

impl Dedicated {
    const fn new(name: &'static str) -> Self {
        Self { name, worker: OnceLock::new() }
    }

    /// Returns the thread's queue, unless the thread cannot be started.
    pub(crate) fn start(&self) -> Option<&Worker> {
        if self.worker.get().is_none() {
            let (sender, jobs) = channel::<Box<dyn FnOnce() + Send>>();
            let thread = thread::Builder::new().name(self.name.into());
            thread.spawn(move || jobs.into_iter().for_each(|job| job())).ok()?;
            // If another caller was faster, the new thread ends at once.
            self.worker.set(Worker(sender)).ok();
        }
        self.worker.get()
    }
}

impl Worker {
    /// Queues a job, which must catch its panics.
    pub(crate) fn queue(&self, job: impl FnOnce() + Send + 'static) {
        self.0.send(Box::new(job)).ok();
    }

    /// Runs `work` after the queued jobs, and waits for its result.
    pub(crate) fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        let (finish, finished) = channel();
        self.queue(move || drop(finish.send(work())));
        finished.recv().expect("every job catches its panics")
    }
}
