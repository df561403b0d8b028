//! What another configuration would have made of the past: one question at a time, worked out on
//! other threads in parts, and kept until the next one.

use alloc::{
    boxed::Box,
    collections::VecDeque,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use super::{Node, Output, Part, Parted, WhatIf, Work};
use crate::{
    api::{Reply, WhatIfAsk},
    history::detail::mark_live,
    id::{Asker, CallId, ReadId, WorkId},
    limits::{WHAT_IF_BYTES_MAX, WHAT_IF_TIME},
    time::{Instant, Now},
    view::compared::{Comparison, Question},
};

/// The question that was asked last.
#[derive(Debug, Default)]
pub(super) struct WhatIfs {
    number: u64,
    phase: Phase,
    /// Who waits to hear whether it can be answered.
    caller: Option<CallId>,
    began: Option<Instant>,
}

#[derive(Debug, Default)]
enum Phase {
    #[default]
    None,
    /// A file of history is read, and others are still to be.
    Reading(ReadId, Box<WhatIf>, VecDeque<(String, Arc<str>)>),
    /// It is worked on; how much is done.
    Working(WorkId, f64),
    Ended(Result<Arc<Comparison>, String>),
}

impl WhatIfs {
    fn is_under_way(&self) -> bool {
        matches!(self.phase, Phase::Reading(..) | Phase::Working(..))
    }

    /// Returns the question that was asked last.
    pub(super) fn last(&self) -> Option<Question> {
        self.state(self.number)
    }

    fn state(&self, number: u64) -> Option<Question> {
        if number != self.number {
            return None;
        }
        let state = |progress, answer| Question { number, progress, answer };
        match &self.phase {
            Phase::None => None,
            Phase::Reading(..) => Some(state(0.0, None)),
            Phase::Working(_, progress) => Some(state(*progress, None)),
            Phase::Ended(answer) => Some(state(1.0, Some(answer.clone()))),
        }
    }
}

impl Node {
    pub(super) fn on_what_if(&mut self, now: Now, call: CallId, ask: WhatIfAsk) {
        let reply = match ask {
            WhatIfAsk::Begin { config, since } => match self.begin_what_if(now, config, since) {
                Ok(()) => {
                    self.what_ifs.caller = Some(call);
                    return;
                }
                Err(error) => Err(error),
            },
            WhatIfAsk::Look(number) => Ok(self.what_ifs.state(number)),
            WhatIfAsk::Cancel(number) => {
                let state = self.what_ifs.state(number);
                if state.is_some() && self.what_ifs.is_under_way() {
                    self.what_ifs.phase =
                        Phase::Ended(Err("the what-if job was cancelled".to_string()));
                }
                Ok(self.what_ifs.state(number))
            }
        };
        self.outputs.push_back(Output::Reply(call, Reply::WhatIf(reply)));
    }

    fn begin_what_if(
        &mut self,
        now: Now,
        config: String,
        since: core::time::Duration,
    ) -> Result<(), String> {
        if self.what_ifs.is_under_way() {
            return Err(format!(
                "a what-if job is already running: /api/v2/what-if/{}; cancel it or wait",
                self.what_ifs.number
            ));
        }
        let since = now.wall - since;
        let Some(history) = &self.watchers.history else {
            return Err("history is disabled".to_string());
        };
        let files = history.files_since(since);
        let bytes: u64 = files.iter().map(|(_, _, bytes)| bytes).sum();
        if bytes > WHAT_IF_BYTES_MAX {
            return Err(format!(
                "the history for this period is {} MB, above the server's limit of {} MB; choose a \
                 shorter period, or use campanactl what-if",
                bytes >> 20,
                WHAT_IF_BYTES_MAX >> 20
            ));
        }
        let files: VecDeque<(String, Arc<str>)> =
            files.into_iter().map(|(name, path, _)| (name, path)).collect();
        let (options, until) = (self.options.clone(), now.wall);
        let asked = WhatIf { files: Vec::new(), config, since, until, options };
        self.what_ifs.number += 1;
        self.what_ifs.began = Some(now.instant);
        self.read_for_what_if(Box::new(asked), files);
        Ok(())
    }

    /// Reads the next file of history; after the last one the work begins.
    fn read_for_what_if(&mut self, mut asked: Box<WhatIf>, files: VecDeque<(String, Arc<str>)>) {
        if let Some((_, path)) = files.front() {
            let id = ReadId::of(Asker::WhatIf, self.ids.read.next());
            self.outputs.push_back(Output::Read(id, path.clone()));
            self.what_ifs.phase = Phase::Reading(id, asked, files);
        } else {
            if self.watchers.history.as_ref().is_some_and(|history| history.is_recording()) {
                mark_live(&mut asked.files, asked.until);
            }
            self.work_on_what_if(0.0, Work::WhatIf(asked));
        }
    }

    pub(super) fn on_history_read(&mut self, id: ReadId, content: Result<Vec<u8>, String>) -> bool {
        match core::mem::take(&mut self.what_ifs.phase) {
            Phase::Reading(reading, mut asked, mut files) if reading == id => {
                // One that has just been removed for its age is missed by nobody.
                if let (Some((name, _)), Ok(bytes)) = (files.pop_front(), content) {
                    asked.files.push((name, bytes));
                }
                self.read_for_what_if(asked, files);
                true
            }
            phase => {
                self.what_ifs.phase = phase;
                // It may have been cancelled meanwhile.
                true
            }
        }
    }

    fn work_on_what_if(&mut self, done: f64, work: Work) {
        let id = WorkId(self.ids.work.next());
        self.outputs.push_back(Output::Work(id, work));
        self.what_ifs.phase = Phase::Working(id, done);
    }

    /// Goes on with a question, or has its answer.
    pub(super) fn on_part(&mut self, now: Now, id: WorkId, parted: Parted) {
        let is_awaited = matches!(self.what_ifs.phase, Phase::Working(working, _) if working == id);
        if !is_awaited {
            // It was cancelled: what is left of it goes.
            return;
        }
        let began = self.what_ifs.began.unwrap_or(now.instant);
        match parted {
            Parted::GoesOn(..) if now.instant.since(began) > WHAT_IF_TIME => {
                self.end_what_if(Err(
                    "the what-if job timed out; choose a shorter period".to_string()
                ));
            }
            Parted::GoesOn(done, rest) => self.go_on_with_what_if(done, rest),
            Parted::Ended(answer) => self.end_what_if(answer),
        }
        if let Some(call) = self.what_ifs.caller.take() {
            let reply = match &self.what_ifs.phase {
                // What is wrong with the question is said at once.
                Phase::Ended(Err(error)) => Err(error.clone()),
                _ => Ok(self.what_ifs.state(self.what_ifs.number)),
            };
            self.outputs.push_back(Output::Reply(call, Reply::WhatIf(reply)));
        }
    }

    fn go_on_with_what_if(&mut self, done: f64, rest: Box<dyn Part>) {
        self.work_on_what_if(done, Work::Part(rest));
    }

    fn end_what_if(&mut self, answer: Result<Comparison, String>) {
        self.what_ifs.phase = Phase::Ended(answer.map(Arc::new));
    }

    /// Takes a panic of the work. Tells whether it was this one's.
    pub(super) fn on_part_lost(&mut self, now: Now, id: WorkId, error: &str) -> bool {
        let is_awaited = matches!(self.what_ifs.phase, Phase::Working(working, _) if working == id);
        if is_awaited {
            self.on_part(now, id, Parted::Ended(Err(error.to_string())));
        }
        is_awaited
    }
}
