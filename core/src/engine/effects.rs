//! The outputs that components have requested and the runtime has not taken yet.

use alloc::{boxed::Box, collections::VecDeque};

use campana_base::{
    event::{Event, Level},
    id::WorkId,
};
use campana_dispatch::delivery::Ids;

use super::{Garbage, Output, Work};

/// The queue of outputs, and the counters that identify their results.
#[derive(Debug)]
pub(super) struct Effects {
    outputs: VecDeque<Output>,
    ids: Ids,
    log_level: Level,
}

impl Effects {
    pub(super) fn new(log_level: Level) -> Self {
        Self { outputs: VecDeque::new(), ids: Ids::default(), log_level }
    }

    #[inline]
    pub(super) fn push(&mut self, output: Output) {
        self.outputs.push_back(output);
    }

    pub(super) fn extend(&mut self, outputs: impl IntoIterator<Item = Output>) {
        self.outputs.extend(outputs);
    }

    /// Takes the oldest output.
    #[inline]
    pub(super) fn pop(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Logs an event, unless it is below the log level.
    #[inline]
    pub(super) fn log(&mut self, event: Event) {
        if event.level() >= self.log_level {
            self.push(Output::Log(event));
        }
    }

    /// Returns [`log`](Self::log) as a function, for the components that only log.
    pub(super) fn logger(&mut self) -> impl FnMut(Event) {
        |event| self.log(event)
    }

    /// Requests a job on a worker, and returns the id of its result.
    pub(super) fn work(&mut self, work: Work) -> WorkId {
        let id = WorkId::of(work.owner(), self.ids.work.next());
        self.push(Output::Work(id, work));
        id
    }

    /// Drops a large value on a worker, because that is slow.
    pub(super) fn free(&mut self, garbage: impl Garbage + 'static) {
        self.work(Work::Free(Box::new(garbage)));
    }

    pub(super) const fn ids(&mut self) -> &mut Ids {
        &mut self.ids
    }

    pub(super) const fn outputs(&mut self) -> &mut VecDeque<Output> {
        &mut self.outputs
    }

    pub(super) const fn ids_and_outputs(&mut self) -> (&mut Ids, &mut VecDeque<Output>) {
        (&mut self.ids, &mut self.outputs)
    }
}
