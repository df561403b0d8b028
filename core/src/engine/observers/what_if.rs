//! What-if jobs, which replay history with another configuration. One job runs at a time, in parts
//! on workers, and its result is kept until the next job starts.

use alloc::{
    boxed::Box,
    collections::VecDeque,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    id::{CallId, ReadId, Requester, WorkId},
    time::{Instant, Now},
};
use campana_config::{Config, keep_extensions, settings::Settings};
use campana_snapshot::{
    compared::{Comparison, WhatIfJob},
    request::{RequestError, Response, WhatIfRequest},
};
use campana_storage::history::detail::mark_live;
use thiserror::Error;

use crate::engine::{
    Output, PartResult, WhatIf, Work,
    effects::Effects,
    history::{History, StoredFile},
};

/// Maximum bytes of history that a server reads for a what-if job. Decoded, they take many times as
/// much memory. A larger request is rejected.
pub(crate) const WHAT_IF_BYTES_MAX: u64 = 16 << 20;

/// How long a what-if job may run before it fails. Only one runs at a time, so it blocks all
/// others.
pub(crate) const WHAT_IF_TIME: Duration = Duration::from_secs(600);

/// The state of the latest what-if job.
#[derive(Debug, Default)]
pub(super) struct WhatIfs {
    number: u64,
    period: core::ops::Range<campana_base::time::Timestamp>,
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
    Reading(ReadId, Box<WhatIf>, VecDeque<StoredFile>),
    /// The job is running, with this completed fraction.
    Working(WorkId, f64),
    Ended(Result<Arc<Comparison>, String>),
}

/// Why a job was not started.
#[derive(Debug, Error)]
enum BeginError {
    #[error("a what-if job is already running: /api/v2/what-if/{number}; cancel it or wait")]
    Running { number: u64 },
    #[error("history is disabled")]
    HistoryDisabled,
    #[error(
        "the history for this period is {} MB, above the server's limit of {} MB; choose a \
         shorter period, or use campanactl what-if",
        .bytes >> 20,
        WHAT_IF_BYTES_MAX >> 20
    )]
    TooLarge { bytes: u64 },
}

/// Gives a candidate without extensions those of the active configuration.
pub(super) fn with_extensions(mut request: WhatIfRequest, active: &Config) -> WhatIfRequest {
    if let WhatIfRequest::Begin { config, .. } = &mut request
        && let Some(joined) = keep_extensions(config.as_bytes(), &active.joined_original())
    {
        *config = String::from_utf8_lossy(&joined).into();
    }
    request
}

impl WhatIfs {
    fn is_running(&self) -> bool {
        matches!(self.phase, Phase::Reading(..) | Phase::Working(..))
    }

    /// Returns the status of the latest job.
    pub(super) fn last(&self) -> Option<WhatIfJob> {
        self.state(self.number)
    }

    fn state(&self, number: u64) -> Option<WhatIfJob> {
        if number != self.number {
            return None;
        }
        let state = |progress, outcome| WhatIfJob {
            number,
            period: self.period.clone(),
            progress,
            answer: outcome,
        };
        match &self.phase {
            Phase::None => None,
            Phase::Reading(..) => Some(state(0.0, None)),
            Phase::Working(_, progress) => Some(state(*progress, None)),
            Phase::Ended(outcome) => Some(state(1.0, Some(outcome.clone()))),
        }
    }

    /// Starts, reports or cancels a job. `history` is `None` if it is disabled.
    pub(super) fn on_request(
        &mut self,
        now: Now,
        call: CallId,
        request: WhatIfRequest,
        history: Option<&History>,
        settings: &Arc<Settings>,
        fx: &mut Effects,
    ) {
        let reply = match request {
            WhatIfRequest::Begin { config, since } => {
                match self.begin(now, config, since, history, settings, fx) {
                    Ok(()) => {
                        self.caller = Some(call);
                        return;
                    }
                    Err(error) => Err(error.to_string()),
                }
            }
            WhatIfRequest::Look(number) => Ok(self.state(number)),
            WhatIfRequest::Cancel(number) => {
                let state = self.state(number);
                if state.is_some() && self.is_running() {
                    self.phase = Phase::Ended(Err("the what-if job was cancelled".to_string()));
                    self.reply_to_caller(fx);
                }
                Ok(self.state(number))
            }
        };
        fx.push(Output::Response(call, reply.map(Response::WhatIf).map_err(RequestError::WhatIf)));
    }

    fn begin(
        &mut self,
        now: Now,
        config: String,
        since: Duration,
        history: Option<&History>,
        settings: &Arc<Settings>,
        fx: &mut Effects,
    ) -> Result<(), BeginError> {
        if self.is_running() {
            return Err(BeginError::Running { number: self.number });
        }
        let since = now.wall - since;
        let Some(history) = history else {
            return Err(BeginError::HistoryDisabled);
        };
        let files = history.files_since(since);
        let bytes: u64 = files.iter().map(|file| file.bytes).sum();
        if bytes > WHAT_IF_BYTES_MAX {
            return Err(BeginError::TooLarge { bytes });
        }
        let settings = settings.clone();
        let until = now.wall;
        let job = WhatIf { files: Vec::new(), config, since, until, settings };
        self.number += 1;
        self.period = since..until;
        self.began = Some(now.instant);
        self.read_next(Box::new(job), files.into(), Some(history), fx);
        Ok(())
    }

    /// Reads the next history file, and starts the job after the last one.
    fn read_next(
        &mut self,
        mut job: Box<WhatIf>,
        files: VecDeque<StoredFile>,
        history: Option<&History>,
        fx: &mut Effects,
    ) {
        if let Some(file) = files.front() {
            let id = ReadId::of(Requester::WhatIf, fx.ids().read.next());
            fx.push(Output::Read(id, file.path.clone()));
            self.phase = Phase::Reading(id, job, files);
        } else {
            if history.is_some_and(History::is_recording) {
                mark_live(&mut job.files, job.until);
            }
            self.phase = Phase::Working(fx.work(Work::WhatIf(job)), 0.0);
        }
    }

    /// Handles the content of a history file.
    pub(super) fn on_read(
        &mut self,
        id: ReadId,
        content: Result<Vec<u8>, String>,
        history: Option<&History>,
        fx: &mut Effects,
    ) {
        match core::mem::take(&mut self.phase) {
            Phase::Reading(reading, mut job, mut files) if reading == id => {
                // A file that retention has just removed can be skipped.
                if let Some(file) = files.pop_front()
                    && let Ok(bytes) = content
                {
                    job.files.push((file.name, bytes));
                }
                self.read_next(job, files, history, fx);
            }
            // The job was cancelled meanwhile.
            phase => self.phase = phase,
        }
    }

    /// Continues the job after one part, or stores its result.
    pub(super) fn on_part(&mut self, now: Now, id: WorkId, result: PartResult, fx: &mut Effects) {
        let is_awaited = matches!(self.phase, Phase::Working(working, _) if working == id);
        if !is_awaited {
            // The job was cancelled, so its remaining work is dropped.
            return;
        }
        let began = self.began.unwrap_or(now.instant);
        match result {
            PartResult::GoesOn(..) if now.instant.since(began) > WHAT_IF_TIME => {
                self.end(Err("the what-if job timed out; choose a shorter period".to_string()));
            }
            PartResult::GoesOn(done, rest) => {
                self.phase = Phase::Working(fx.work(Work::Part(rest)), done)
            }
            PartResult::Ended(outcome) => self.end(outcome),
        }
        self.reply_to_caller(fx);
    }

    /// Replies to the call that started the job, if it still waits.
    fn reply_to_caller(&mut self, fx: &mut Effects) {
        if let Some(call) = self.caller.take() {
            let reply = match &self.phase {
                // An invalid request is reported at once.
                Phase::Ended(Err(error)) => Err(error.clone()),
                _ => Ok(self.state(self.number)),
            };
            fx.push(Output::Response(
                call,
                reply.map(Response::WhatIf).map_err(RequestError::WhatIf),
            ));
        }
    }

    fn end(&mut self, outcome: Result<Comparison, String>) {
        self.phase = Phase::Ended(outcome.map(Arc::new));
    }

    /// Handles a panic on a worker. Returns whether it was in the what-if job.
    pub(super) fn on_part_lost(
        &mut self,
        now: Now,
        id: WorkId,
        error: &str,
        fx: &mut Effects,
    ) -> bool {
        let is_awaited = matches!(self.phase, Phase::Working(working, _) if working == id);
        if is_awaited {
            self.on_part(now, id, PartResult::Ended(Err(error.to_string())), fx);
        }
        is_awaited
    }
}
