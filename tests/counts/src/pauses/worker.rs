//! Runs the jobs that a node offloads from its event loop.

use std::{
    hint,
    sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel},
    thread,
    time::Duration,
};

use campana_core::engine::{Work, WorkResult};

const PACE: Duration = Duration::from_millis(1);

/// The place where jobs run.
#[derive(Debug)]
pub enum Worker {
    /// On the event loop, between two steps. This makes runs deterministic, as counts require.
    EventLoop,
    /// On a thread, as in the runtimes, with channels to and from it. This is for timings: on the
    /// event loop's thread, a job's allocations would slow down the loop's next allocations.
    Thread(Sender<Work>, Receiver<WorkResult>),
}

impl Worker {
    /// Starts a thread, which ends when this is dropped.
    pub fn thread() -> Self {
        let (work, todo) = channel::<Work>();
        let (finished, done) = channel();
        thread::spawn(move || {
            while let Some(work) = receive(&todo, coalesce_heap) {
                finished.send(work.run()).expect("the event loop waits for the result");
            }
        });
        Self::Thread(work, done)
    }

    /// Runs a job and waits for its result, calling `meanwhile` every millisecond.
    pub(super) fn run(&self, work: Work, meanwhile: impl FnMut()) -> WorkResult {
        let Self::Thread(todo, done) = self else { return work.run() };
        todo.send(work).expect("the thread lives as long as this");
        receive(done, meanwhile).expect("the thread returns a result for every job")
    }
}

/// Makes the allocator coalesce this thread's freed blocks, as the servers do.
pub fn coalesce_heap() {
    drop(hint::black_box(Vec::<u8>::with_capacity(4096)));
}

fn receive<T>(from: &Receiver<T>, mut meanwhile: impl FnMut()) -> Option<T> {
    loop {
        match from.recv_timeout(PACE) {
            Ok(value) => return Some(value),
            Err(RecvTimeoutError::Timeout) => meanwhile(),
            Err(RecvTimeoutError::Disconnected) => return None,
        }
    }
}
