//! The scheduler: selects the engine's next work, which is a batch of an incremental [task] or a
//! step of a [shutdown].

pub(crate) mod shutdown;
pub(crate) mod task;

use alloc::collections::VecDeque;

use self::shutdown::Shutdown;
pub(super) use self::{
    shutdown::ShutdownStep,
    task::{BatchSize, Task},
};

use campana_base::time::{Deadline, Instant, Reason};

/// The work that is left for later calls, and the progress of a shutdown.
#[derive(Debug, Default)]
pub(super) struct Scheduler {
    tasks: VecDeque<Task>,
    batch_size: BatchSize,
    /// Whether the last timeout left due groups or deliveries unprocessed.
    has_backlog: bool,
    shutdown: Shutdown,
}

impl Scheduler {
    pub(super) const fn batch_size(&self) -> BatchSize {
        self.batch_size
    }

    pub(super) fn set_batch_size(&mut self, items: usize) {
        self.batch_size = BatchSize::new(items);
    }

    /// Returns a deadline of `now` if work is left. A shutdown abandons the tasks.
    #[inline]
    pub(super) fn backlog_deadline(&self, now: Instant) -> Option<Deadline> {
        let has_work = self.has_backlog || (self.has_tasks() && !self.is_shutting_down());
        has_work.then_some(Deadline { at: now, reason: Reason::Backlog })
    }

    /// Records whether due groups or deliveries are left for the next timeout.
    pub(super) const fn set_backlog(&mut self, has_backlog: bool) {
        self.has_backlog = has_backlog;
    }

    pub(super) fn has_tasks(&self) -> bool {
        !self.tasks.is_empty()
    }

    /// Returns whether a part of a peer's state has yet to be merged.
    pub(super) fn is_merging(&self) -> bool {
        self.tasks.iter().any(|task| matches!(task, Task::Merge { .. }))
    }

    /// Queues a task.
    pub(super) fn push(&mut self, mut task: Task) {
        // Silences that expire in quick succession share one scan.
        if let Some(Task::Unmute { ended, next: 0 }) = self.tasks.back_mut()
            && let Task::Unmute { ended: others, next: 0 } = &mut task
            && ended.join(others)
        {
            return;
        }
        self.tasks.push_back(task);
    }

    /// Takes the oldest task.
    pub(super) fn pop(&mut self) -> Option<Task> {
        self.tasks.pop_front()
    }

    /// Puts back the rest of the task that was taken last.
    pub(super) fn put_back(&mut self, task: Task) {
        self.tasks.push_front(task);
    }
}
