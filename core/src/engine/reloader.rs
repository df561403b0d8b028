//! The reloader: the file is read, parsed on a worker, and then applied in one step.
//!
//! Nothing changes until the new configuration is completely read and resolved. Alerts, silences,
//! the notification log and every group that exists in both configurations are kept, with their
//! timers and flushes in progress; see [`campana_model::group::Groups::compare`].
//!
//! A dry run loads the file but only reports what would change.

mod job;
mod regroup;

use alloc::{
    boxed::Box,
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

pub use self::job::{Regroup, Regrouped};
use self::regroup::Regrouping;
pub(super) use self::regroup::{PostponedAlerts, Progress};

use campana_base::{
    event::Event,
    id::{CallId, ReadId, Requester, WorkId},
    time::Timestamp,
};
use campana_config::{
    Config, ConfigError, RequiredFiles, TemplateFile,
    access::TokenError,
    join_extensions,
    settings::{Capability, Settings},
};
use campana_model::on_call::Roster;
use campana_snapshot::{
    View,
    request::{RequestError, Response},
};

use super::{Output, ReloadDryRun, Work, effects::Effects};

/// The reload in progress, and the calls that wait for reloads.
#[derive(Debug, Default)]
pub(super) struct Reloader {
    phase: Phase,
    /// Whether the reload in progress is a dry run.
    is_dry_run: bool,
    /// Whether only `--config.auto-reload` has asked for the reload in progress.
    is_automatic: bool,
    callers: Vec<CallId>,
    /// Requests that arrived during a reload. One more reload serves them all, since the file may
    /// have changed after it was read.
    next_reload: Option<Vec<CallId>>,
    /// Whether a client or a signal has asked for that reload.
    is_next_manual: bool,
    /// Requests for a dry run that have not started yet. Reloads go first.
    next_dry_run: Vec<CallId>,
    /// The calls that wait for the report of a dry run, by job. These jobs do not block reloads.
    dry_runs: BTreeMap<WorkId, Vec<CallId>>,
    /// The lines about schedules for the response to the reload in progress.
    on_call_warnings: Vec<String>,
}

#[derive(Debug, Default)]
enum Phase {
    #[default]
    Idle,
    Reading(ReadId),
    /// The extensions file is being read, after the main file with this content.
    ReadingExtensions(ReadId, Vec<u8>),
    Globbing(ReadId, Box<Config>),
    Parsing(WorkId),
    /// The next credential file of a complete configuration is being read, after these contents.
    ReadingCredentials(ReadId, Box<Config>, Vec<Result<Vec<u8>, String>>),
    /// The last of these secret files is being checked; the others follow.
    CheckingSecrets(ReadId, Box<Config>, Vec<String>),
    /// The configuration is loaded and is being applied.
    Applying,
    /// The configuration is being applied [in the background](regroup).
    Regrouping(Box<Regrouping>),
}

/// The cause of a reload.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Trigger {
    Client(CallId),
    /// An anonymous client, which may be a sidecar that only saw the files change. Like
    /// `ChangedFiles`, it does not confirm a change that needs confirmation.
    Sidecar(CallId),
    Signal,
    ChangedFiles,
}

/// How an input has advanced a reload.
pub(super) enum Loading {
    /// No reload waited for the input.
    Unexpected,
    /// The next step has started.
    Continues,
    Failed(String),
    /// The configuration is complete, with its templates.
    Loaded(Arc<Config>),
}

impl Reloader {
    /// Queues a client's request for a reload or a dry run, and starts it unless another is in
    /// progress.
    pub(super) fn request(
        &mut self,
        caller: CallId,
        is_dry_run: bool,
        settings: &Arc<Settings>,
        fx: &mut Effects,
    ) {
        if is_dry_run {
            self.next_dry_run.push(caller);
            self.begin_reload(settings, fx);
        } else {
            self.reload(Trigger::Client(caller), settings, fx);
        }
    }

    /// Queues a reload, and starts it unless another is in progress.
    pub(super) fn reload(&mut self, trigger: Trigger, settings: &Arc<Settings>, fx: &mut Effects) {
        let (by, caller) = match trigger {
            Trigger::Client(caller) | Trigger::Sidecar(caller) => ("api", Some(caller)),
            Trigger::Signal => ("signal", None),
            Trigger::ChangedFiles => ("auto-reload", None),
        };
        fx.log(Event::ReloadRequested { by: by.into() });
        self.next_reload.get_or_insert_default().extend(caller);
        self.is_next_manual |= matches!(trigger, Trigger::Client(_) | Trigger::Signal);
        self.begin_reload(settings, fx);
    }

    pub(super) const fn is_automatic(&self) -> bool {
        self.is_automatic
    }

    /// Returns the calls that wait for the reload in progress.
    pub(super) fn callers(&self) -> &[CallId] {
        &self.callers
    }

    pub(super) const fn is_dry_run(&self) -> bool {
        self.is_dry_run
    }

    /// Starts the queued requests if idle: reloads first, then dry runs. Returns whether it started
    /// any.
    fn begin(&mut self) -> bool {
        if !matches!(self.phase, Phase::Idle) {
            return false;
        }
        if let Some(callers) = self.next_reload.take() {
            self.callers = callers;
            self.is_dry_run = false;
            self.is_automatic = !core::mem::take(&mut self.is_next_manual);
            return true;
        }
        self.callers = core::mem::take(&mut self.next_dry_run);
        self.is_dry_run = true;
        self.is_automatic = false;
        !self.callers.is_empty()
    }

    /// Ends the reload in progress and returns its callers.
    fn end(&mut self) -> Vec<CallId> {
        self.phase = Phase::Idle;
        core::mem::take(&mut self.callers)
    }

    fn is_reading(&self, id: ReadId) -> bool {
        matches!(self.phase, Phase::Reading(read) | Phase::ReadingExtensions(read, _) if read == id)
    }

    pub(super) fn is_parsing(&self, id: WorkId) -> bool {
        matches!(self.phase, Phase::Parsing(parsing) if parsing == id)
    }

    /// Replies to the callers of a dry run. Returns whether the job was a dry run.
    pub(super) fn reply_to_dry_run(
        &mut self,
        id: WorkId,
        result: &Result<String, String>,
        fx: &mut Effects,
    ) -> bool {
        let Some(callers) = self.dry_runs.remove(&id) else { return false };
        let reply = |call| {
            Output::Response(
                call,
                result.clone().map(Response::DryRun).map_err(RequestError::DryRun),
            )
        };
        fx.extend(callers.into_iter().map(reply));
        true
    }

    /// Cancels all reloads and dry runs, and returns their callers.
    pub(super) fn give_up(&mut self) -> Vec<CallId> {
        let Self { callers, next_reload, next_dry_run, dry_runs, .. } = core::mem::take(self);
        let waiting = callers.into_iter().chain(next_reload.unwrap_or_default());
        waiting.chain(next_dry_run).chain(dry_runs.into_values().flatten()).collect()
    }

    /// Starts a queued reload, unless one is in progress.
    fn begin_reload(&mut self, settings: &Arc<Settings>, fx: &mut Effects) {
        if !self.begin() {
            return;
        }
        let Some(file) = &settings.config_file else {
            return self.on_main_file(
                campana_config::built_in(settings.extensions_file.is_some()),
                settings,
                fx,
            );
        };
        let path: Arc<str> = Arc::from(file.as_str());
        if !self.is_dry_run {
            fx.log(Event::ConfigurationLoading { file: path.to_string() });
        }
        let id = ReadId::of(Requester::Reload, fx.ids().read.next());
        self.phase = Phase::Reading(id);
        fx.push(Output::Read(id, path));
    }

    /// Handles the content of the configuration file or of the extensions file.
    pub(super) fn on_config_read(
        &mut self,
        id: ReadId,
        content: Result<Vec<u8>, String>,
        settings: &Arc<Settings>,
        fx: &mut Effects,
    ) -> Loading {
        match core::mem::take(&mut self.phase) {
            Phase::ReadingCredentials(reading, config, mut contents) if reading == id => {
                contents.push(content);
                return self.read_credentials(config, contents, settings, fx);
            }
            phase => self.phase = phase,
        }
        if !self.is_reading(id) {
            return Loading::Unexpected;
        }
        let extensions_file = settings.extensions_file.as_deref().unwrap_or_default();
        match (&self.phase, content) {
            (Phase::ReadingExtensions(_, main), Ok(text)) => {
                self.parse_config(join_extensions(main, extensions_file, &text), settings, fx);
            }
            (Phase::ReadingExtensions(..), Err(error)) => {
                return Loading::Failed(format!(
                    "couldn't load configuration (--config.extensions-file={extensions_file}): \
                     {error}"
                ));
            }
            (_, Ok(text)) => self.on_main_file(text, settings, fx),
            (_, Err(error)) => {
                let file = settings.config_file.clone().unwrap_or_default();
                return Loading::Failed(format!(
                    "couldn't load configuration (--config.file={file}): {error}"
                ));
            }
        }
        Loading::Continues
    }

    fn on_main_file(&mut self, text: Vec<u8>, settings: &Arc<Settings>, fx: &mut Effects) {
        let Some(path) = settings.extensions_file.as_deref() else {
            return self.parse_config(text, settings, fx);
        };
        let id = ReadId::of(Requester::Reload, fx.ids().read.next());
        self.phase = Phase::ReadingExtensions(id, text);
        fx.push(Output::Read(id, path.into()));
    }

    fn parse_config(&mut self, text: Vec<u8>, settings: &Arc<Settings>, fx: &mut Effects) {
        self.phase = Phase::Parsing(fx.work(Work::LoadConfig { text, settings: settings.clone() }));
    }

    /// Handles the result of parsing the file, or of completing it with its templates.
    pub(super) fn on_parsed(
        &mut self,
        id: WorkId,
        result: Result<Config, ConfigError>,
        settings: &Settings,
        fx: &mut Effects,
    ) -> Loading {
        if !self.is_parsing(id) {
            return Loading::Unexpected;
        }
        match result {
            // The template files are not read yet.
            Ok(config) if config.templates.is_none() => {
                let id = ReadId::of(Requester::Reload, fx.ids().read.next());
                fx.push(Output::Glob(id, Box::new(config.needs())));
                self.phase = Phase::Globbing(id, Box::new(config));
                Loading::Continues
            }
            Ok(config) if settings.capabilities.contains(&Capability::Credentials) => {
                self.read_credentials(Box::new(config), Vec::new(), settings, fx)
            }
            Ok(config) => {
                let paths = config.secret_files();
                self.check_secrets(config, paths, fx)
            }
            Err(error) => Loading::Failed(error.to_string()),
        }
    }

    /// Reads the next credential file of a configuration, or checks them all after the last.
    fn read_credentials(
        &mut self,
        mut config: Box<Config>,
        contents: Vec<Result<Vec<u8>, String>>,
        settings: &Settings,
        fx: &mut Effects,
    ) -> Loading {
        let web_file = settings.web_config_file().as_deref();
        let paths: Vec<Arc<str>> = config.credential_files(web_file).map(Arc::from).collect();
        if let Some(path) = paths.get(contents.len()) {
            let id = ReadId::of(Requester::Reload, fx.ids().read.next());
            fx.push(Output::Read(id, path.clone()));
            self.phase = Phase::ReadingCredentials(id, config, contents);
            return Loading::Continues;
        }
        let files: BTreeMap<_, _> = paths.into_iter().zip(contents).collect();
        match config.load_credentials(web_file, |path| files[path].clone()) {
            Ok(()) => {
                let paths = config.secret_files();
                self.check_secrets(*config, paths, fx)
            }
            Err(errors) => Loading::Failed(TokenError::join(&errors)),
        }
    }

    /// Checks the next secret file, or ends the loading.
    fn check_secrets(&mut self, config: Config, paths: Vec<String>, fx: &mut Effects) -> Loading {
        let Some(path) = paths.last() else {
            self.phase = Phase::Applying;
            return Loading::Loaded(Arc::new(config));
        };
        let id = ReadId::of(Requester::Reload, fx.ids().read.next());
        let needs = RequiredFiles { secrets: [path.clone()].into(), ..RequiredFiles::default() };
        fx.push(Output::Glob(id, Box::new(needs)));
        self.phase = Phase::CheckingSecrets(id, Box::new(config), paths);
        Loading::Continues
    }

    /// Handles the template files of the configuration, or the check of a secret file.
    pub(super) fn on_templates(
        &mut self,
        id: ReadId,
        files: Result<Vec<TemplateFile>, String>,
        fx: &mut Effects,
    ) -> Loading {
        match core::mem::take(&mut self.phase) {
            Phase::Globbing(awaited, config) if awaited == id => match files {
                Ok(files) => {
                    self.phase = Phase::Parsing(fx.work(Work::CompleteConfig { config, files }));
                    Loading::Continues
                }
                Err(error) => Loading::Failed(error),
            },
            Phase::CheckingSecrets(awaited, mut config, mut paths) if awaited == id => {
                if let (Some(path), Err(error)) = (paths.pop(), files) {
                    config.warn_of_secret_file(&path, &error);
                }
                self.check_secrets(*config, paths, fx)
            }
            phase => {
                self.phase = phase;
                Loading::Unexpected
            }
        }
    }

    /// Starts the job that computes the report of a dry run, and continues with the next reload.
    pub(super) fn begin_dry_run(
        &mut self,
        view: Arc<View>,
        config: Box<Config>,
        settings: &Arc<Settings>,
        fx: &mut Effects,
    ) {
        let job = ReloadDryRun { view, settings: settings.clone(), config };
        let callers = self.end();
        self.dry_runs.insert(fx.work(Work::DryRun(Box::new(job))), callers);
        self.begin_reload(settings, fx);
    }

    /// Logs the shifts that a reload has given to somebody else, and keeps them for its response.
    pub(super) fn compare_shifts(
        &mut self,
        now: Timestamp,
        old: Roster<'_>,
        new: Roster<'_>,
        fx: &mut Effects,
    ) {
        self.on_call_warnings = old.describe_changes(new, now);
        for warning in self.on_call_warnings.iter().cloned() {
            fx.log(Event::ConfigurationWarning { warning });
        }
        self.on_call_warnings.extend(new.warnings(now));
    }

    /// Logs further warnings about the effects of a reload, and keeps them for its response.
    pub(super) fn warn(&mut self, warnings: Vec<String>, fx: &mut Effects) {
        for warning in warnings {
            fx.log(Event::ConfigurationWarning { warning: warning.clone() });
            self.on_call_warnings.push(warning);
        }
    }

    /// Replies to the callers of the finished reload, and starts the next one. A failed reload
    /// changes nothing.
    pub(super) fn finish(
        &mut self,
        result: Result<(), String>,
        config: &Config,
        settings: &Arc<Settings>,
        fx: &mut Effects,
    ) {
        let reply = match result {
            Err(err) if self.is_dry_run => Err(RequestError::DryRun(err)),
            Err(err) => Err(RequestError::Reload(err)),
            Ok(()) => {
                let mut lines = core::mem::take(&mut self.on_call_warnings);
                // The configuration is valid, but prevents some notifications.
                if !config.untold.is_empty() {
                    let file = settings.config_file.as_deref().unwrap_or_default();
                    lines.insert(0, config.missed_notifications_text(file));
                }
                Ok(Response::Reloaded((!lines.is_empty()).then(|| lines.join("\n"))))
            }
        };
        for call in self.end() {
            fx.push(Output::Response(call, reply.clone()));
        }
        self.begin_reload(settings, fx);
    }
}
