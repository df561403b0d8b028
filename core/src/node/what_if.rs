//! What-if jobs, which replay history with another configuration. One job runs at a time, in parts
//! on workers, and its result is kept until the next job starts.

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

/// The state of the latest what-if job.
#[derive(Debug, Default)]
pub(super) struct WhatIfs {
    number: u64,
    phase: Phase,
    /// The call that waits for the first part, which shows whether the job is valid.
    caller: Option<CallId>,
    began: Option<Instant>,
}

#[derive(Debug, Default)]
enum Phase {
    #[default]
    None,
    /// A history file is being read; the queue has the files that are not read yet.
    Reading(ReadId, Box<WhatIf>, VecDeque<(String, Arc<str>)>),
    /// The job is running, with this completed fraction.
    Working(WorkId, f64),
    Ended(Result<Arc<Comparison>, String>),
}

impl WhatIfs {
    fn is_running(&self) -> bool {
        matches!(self.phase, Phase::Reading(..) | Phase::Working(..))
    }

    /// Returns the status of the latest job.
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
                if state.is_some() && self.what_ifs.is_running() {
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
        if self.what_ifs.is_running() {
            return Err(format!(
                "a what-if job is already running: /api/v2/what-if/{}; cancel it or wait",
                self.what_ifs.number
            ));
        }
        let since = now.wall - since;
        let Some(history) = &self.observers.history else {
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
        let job = WhatIf { files: Vec::new(), config, since, until, options };
        self.what_ifs.number += 1;
        self.what_ifs.began = Some(now.instant);
        self.read_for_what_if(Box::new(job), files);
        Ok(())
    }

    /// Reads the next history file, and starts the job after the last one.
    fn read_for_what_if(&mut self, mut job: Box<WhatIf>, files: VecDeque<(String, Arc<str>)>) {
        if let Some((_, path)) = files.front() {
            let id = ReadId::of(Asker::WhatIf, self.ids.read.next());
            self.outputs.push_back(Output::Read(id, path.clone()));
            self.what_ifs.phase = Phase::Reading(id, job, files);
        } else {
            if self.observers.history.as_ref().is_some_and(|history| history.is_recording()) {
                mark_live(&mut job.files, job.until);
            }
            self.work_on_what_if(0.0, Work::WhatIf(job));
        }
    }

    pub(super) fn on_history_read(&mut self, id: ReadId, content: Result<Vec<u8>, String>) -> bool {
        match core::mem::take(&mut self.what_ifs.phase) {
            Phase::Reading(reading, mut job, mut files) if reading == id => {
                // A file that retention has just removed can be skipped.
                if let (Some((name, _)), Ok(bytes)) = (files.pop_front(), content) {
                    job.files.push((name, bytes));
                }
                self.read_for_what_if(job, files);
                true
            }
            phase => {
                self.what_ifs.phase = phase;
                // The job may have been cancelled meanwhile.
                true
            }
        }
    }

    fn work_on_what_if(&mut self, done: f64, work: Work) {
        let id = WorkId(self.ids.work.next());
        self.outputs.push_back(Output::Work(id, work));
        self.what_ifs.phase = Phase::Working(id, done);
    }

    /// Continues the job after one part, or stores its result.
    pub(super) fn on_part(&mut self, now: Now, id: WorkId, parted: Parted) {
        let is_awaited = matches!(self.what_ifs.phase, Phase::Working(working, _) if working == id);
        if !is_awaited {
            // The job was cancelled, so its remaining work is dropped.
            return;
        }
        let began = self.what_ifs.began.unwrap_or(now.instant);
        match parted {
            Parted::GoesOn(..) if now.instant.since(began) > WHAT_IF_TIME => {
                self.end_what_if(Err(
                    "the what-if job timed out; choose a shorter period".to_string()
                ));
            }
            Parted::GoesOn(done, rest) => self.continue_what_if(done, rest),
            Parted::Ended(answer) => self.end_what_if(answer),
        }
        if let Some(call) = self.what_ifs.caller.take() {
            let reply = match &self.what_ifs.phase {
                // An invalid request is reported at once.
                Phase::Ended(Err(error)) => Err(error.clone()),
                _ => Ok(self.what_ifs.state(self.what_ifs.number)),
            };
            self.outputs.push_back(Output::Reply(call, Reply::WhatIf(reply)));
        }
    }

    fn continue_what_if(&mut self, done: f64, rest: Box<dyn Part>) {
        self.work_on_what_if(done, Work::Part(rest));
    }

    fn end_what_if(&mut self, answer: Result<Comparison, String>) {
        self.what_ifs.phase = Phase::Ended(answer.map(Arc::new));
    }

    /// Handles a panic on a worker. Returns whether it was in the what-if job.
    pub(super) fn on_part_lost(&mut self, now: Now, id: WorkId, error: &str) -> bool {
        let is_awaited = matches!(self.what_ifs.phase, Phase::Working(working, _) if working == id);
        if is_awaited {
            self.on_part(now, id, Parted::Ended(Err(error.to_string())));
        }
        is_awaited
    }
}
