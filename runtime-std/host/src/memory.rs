//! Memory that was freed.
//!
//! The allocator of glibc has a heap with a lock for each thread, and a block goes back to the heap
//! that it came from. Small blocks are joined only when somebody asks that heap for more than a
//! kilobyte, which may not be for a while: beside a million alerts it kept everybody waiting for up
//! to 80 ms then. So it is asked again and again while much is freed.

use std::{
    cell::Cell,
    collections::VecDeque,
    hint,
    sync::{Mutex, MutexGuard, PoisonError},
    thread::{self, Thread},
    time::Duration,
};

use campana_core::time::{Deadline, Instant, Reason};

/// How long freed blocks gather: as many as a thread frees meanwhile are joined in less time. Who
/// has others at work, which free its blocks, too, sleeps no longer than this.
pub const PACE: Duration = Duration::from_millis(1);

/// A block that is none of the small ones, and one whose end makes the allocator join those.
const BLOCK_BYTES: usize = 4 << 10;
const LARGE_BLOCK_BYTES: usize = 72 << 10;

const STACK_BYTES: usize = 64 << 10;

/// Workers come and go, and new ones take over the heaps of the old. The last so many count.
const HEAPS_MAX: usize = 64;

/// A block in the heap of each worker: whoever lets it grow and shrink has that heap tidied.
static HEAPS: Mutex<VecDeque<Vec<u8>>> = Mutex::new(VecDeque::new());

/// Has small blocks joined, for the owner of the node, which must not pause.
#[derive(Debug, Default)]
pub struct Tidy {
    next: Instant,
    /// Tidies the heaps of workers, whose locks may be taken for long. Started when first needed.
    helper: Option<Thread>,
}

impl Tidy {
    /// Has them joined if that is due. To be called after a turn, with the deadline it returned.
    pub fn poll(&mut self, now: Instant, deadline: Option<Deadline>) {
        if now < self.next || cfg!(not(target_env = "gnu")) {
            return;
        }
        self.next = now + PACE;
        drop(hint::black_box(Vec::<u8>::with_capacity(BLOCK_BYTES)));
        // Large work frees much of what workers have made: records of peers, groups of a reload.
        if deadline.is_some_and(|deadline| deadline.reason == Reason::Backlog) {
            self.wake_helper();
        }
    }

    fn wake_helper(&mut self) {
        if let Some(helper) = &self.helper {
            return helper.unpark();
        }
        let builder = thread::Builder::new().name("campana-tidy".into()).stack_size(STACK_BYTES);
        // Where no thread is to be had, pauses are longer until there is one.
        self.helper = builder.spawn(help).ok().map(|handle| handle.thread().clone());
    }
}

/// Has the heap of this thread tidied from now on. For workers, whose results the owner frees.
pub fn share_heap() {
    thread_local!(static IS_SHARED: Cell<bool> = const { Cell::new(false) });
    if !IS_SHARED.replace(true) {
        let mut heaps = heaps();
        heaps.push_front(Vec::with_capacity(BLOCK_BYTES));
        heaps.truncate(HEAPS_MAX);
    }
}

fn help() {
    loop {
        for block in heaps().iter_mut() {
            block.reserve_exact(LARGE_BLOCK_BYTES);
            hint::black_box(&mut *block).shrink_to(BLOCK_BYTES);
        }
        thread::sleep(PACE * 4);
        thread::park();
    }
}

fn heaps() -> MutexGuard<'static, VecDeque<Vec<u8>>> {
    HEAPS.lock().unwrap_or_else(PoisonError::into_inner)
}
