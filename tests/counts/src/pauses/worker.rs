//! Who does what the owner of a node leaves to others.

use std::{
    hint,
    sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel},
    thread,
    time::Duration,
};

use campana_core::node::{Done, Work};

const PACE: Duration = Duration::from_millis(1);

/// Who does it.
#[derive(Debug)]
pub enum Worker {
    /// The owner, between two pieces: every run is then the same, as counts need it.
    Owner,
    /// A thread, as runtimes have, with the ways to it and back. For times: on the owner's thread,
    /// what such work allocates would be in the way of the owner's next allocations.
    Thread(Sender<Work>, Receiver<Done>),
}

impl Worker {
    /// Starts a thread, which ends when this is dropped.
    pub fn thread() -> Self {
        let (work, todo) = channel::<Work>();
        let (finished, done) = channel();
        thread::spawn(move || {
            while let Some(work) = receive(&todo, tidy) {
                finished.send(work.run()).expect("the owner waits for it");
            }
        });
        Self::Thread(work, done)
    }

    /// Has work done, and waits for it. Every millisecond the owner does `meanwhile`.
    pub(super) fn run(&self, work: Work, meanwhile: impl FnMut()) -> Done {
        let Self::Thread(todo, done) = self else { return work.run() };
        todo.send(work).expect("the thread lives as long as this");
        receive(done, meanwhile).expect("the thread answers what it is given")
    }
}

/// Lets the allocator join the freed blocks of this thread, as the programs do.
pub fn tidy() {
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
