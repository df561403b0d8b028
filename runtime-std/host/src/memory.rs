//! Incremental consolidation of freed memory in glibc's allocator.
//!
//! glibc has a locked heap (arena) per thread, and a freed block returns to the heap that it came
//! from. Small blocks are only coalesced when more than a kilobyte is requested from that heap,
//! which may not happen for a while. With a million alerts, that caused pauses of up to 80 ms, so
//! this module makes such requests regularly while much memory is being freed.

use std::{
    cell::Cell,
    collections::VecDeque,
    hint,
    sync::{Mutex, MutexGuard, PoisonError},
    thread::{self, Thread},
    time::Duration,
};

use campana_core::time::{Deadline, Instant, Reason};

/// Interval between consolidations; coalescing the blocks that a thread frees in this time takes
/// less than the interval. A thread whose blocks are being freed by workers sleeps no longer than
/// this.
pub const PACE: Duration = Duration::from_millis(1);

/// A size above the small blocks, and a size whose release makes the allocator coalesce those.
const BLOCK_BYTES: usize = 4 << 10;
const LARGE_BLOCK_BYTES: usize = 72 << 10;

const STACK_BYTES: usize = 64 << 10;

/// Maximum worker heaps tracked, newest first. Workers come and go, and new ones reuse old heaps.
const HEAPS_MAX: usize = 64;

/// One block in each worker's heap. Growing and shrinking it consolidates that heap.
static HEAPS: Mutex<VecDeque<Vec<u8>>> = Mutex::new(VecDeque::new());

/// Consolidates freed blocks regularly for the event loop, which must not pause.
#[derive(Debug, Default)]
pub struct Consolidator {
    next: Instant,
    /// Consolidates the heaps of workers, whose locks may be held for long. Started on first use.
    helper: Option<Thread>,
}

impl Consolidator {
    /// Consolidates freed blocks if that is due. Call it after a turn, with the turn's deadline.
    pub fn poll(&mut self, now: Instant, deadline: Option<Deadline>) {
        if now < self.next || cfg!(not(target_env = "gnu")) {
            return;
        }
        self.next = now + PACE;
        drop(hint::black_box(Vec::<u8>::with_capacity(BLOCK_BYTES)));
        // A backlog frees much that workers allocated, such as peers' records or a reload's groups.
        if deadline.is_some_and(|deadline| deadline.reason == Reason::Backlog) {
            self.wake_helper();
        }
    }

    fn wake_helper(&mut self) {
        if let Some(helper) = &self.helper {
            return helper.unpark();
        }
        let builder = thread::Builder::new().name("campana-tidy".into()).stack_size(STACK_BYTES);
        // If the thread cannot be spawned, pauses are longer until a later attempt succeeds.
        self.helper =
            builder.spawn(consolidate_worker_heaps).ok().map(|handle| handle.thread().clone());
    }
}

/// Registers this thread's heap for consolidation. For workers, whose results the event loop frees.
pub fn share_heap() {
    thread_local!(static IS_SHARED: Cell<bool> = const { Cell::new(false) });
    if !IS_SHARED.replace(true) {
        let mut heaps = heaps();
        heaps.push_front(Vec::with_capacity(BLOCK_BYTES));
        heaps.truncate(HEAPS_MAX);
    }
}

fn consolidate_worker_heaps() {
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
