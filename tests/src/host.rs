//! A server with its files and receivers, which tests can stop, restart and reload.

use std::{
    collections::BTreeMap,
    fmt::Write as _,
    fs,
    path::Path,
    thread,
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use campana_core::time::Timestamp;
use campana_sim_world::scenario::{AlertSpec, Behaviour, Scenario, alerts_of, check::Notification};
use serde_json::Value;
use tempfile::TempDir;

use crate::{
    drivers::{Launcher, Program},
    sink::Sink,
};

/// The polling interval of waits.
const POLL: Duration = Duration::from_millis(20);
/// The maximum number of log lines that a failure prints.
const LOG_SHOWN_MAX: usize = 200;
/// The timeout of [`Host::wait_until`], which allows for a loaded machine.
const TIMEOUT: Duration = Duration::from_secs(30);

/// A server process with its own directory and webhook sinks.
#[derive(Debug)]
pub struct Host {
    launcher: Launcher,
    /// Declared before the sinks so that it is dropped first.
    program: Program,
    directory: TempDir,
    sinks: BTreeMap<String, Sink>,
    earlier_log: Vec<String>,
    started: Instant,
}

impl Host {
    /// Starts a server and waits until it listens. `{{sink}}` and `{{sink:name}}` in the
    /// configuration are replaced with the URLs of webhook sinks.
    ///
    /// # Errors
    /// The reason why the server did not start, with its log.
    pub fn start(executable: &Path, config: &str, flags: &[String]) -> Result<Self, String> {
        let directory = crate::tempdir();
        let mut sinks = BTreeMap::new();
        write_config(directory.path(), &mut sinks, config)?;
        let launcher = Launcher::new(executable, &directory).flags(flags);
        let program = launcher.try_start()?;
        Ok(Self {
            launcher,
            directory,
            sinks,
            program,
            earlier_log: Vec::new(),
            started: Instant::now(),
        })
    }

    /// Returns the current process.
    pub fn program(&self) -> &Program {
        &self.program
    }

    /// Returns the time of the first start.
    pub fn started(&self) -> Instant {
        self.started
    }

    /// Returns the wall clock time.
    pub fn wall(&self) -> Timestamp {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).expect("it is after 1970");
        Timestamp::from_parts(since.as_secs() as i64, since.subsec_nanos())
    }

    /// Returns the log of all runs.
    pub fn log(&self) -> Vec<String> {
        let mut log = self.earlier_log.clone();
        log.extend(self.program.log());
        log
    }

    /// Changes how a sink responds from now on.
    ///
    /// # Errors
    /// If the sink is new and no port is free.
    pub fn behave(&mut self, sink: &str, behaviour: Behaviour) -> Result<(), String> {
        open_sink(&mut self.sinks, sink)?.behave(behaviour);
        Ok(())
    }

    /// Replaces the configuration file without reloading it.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn write_config(&mut self, text: &str) -> Result<(), String> {
        write_config(self.directory.path(), &mut self.sinks, text)
    }

    /// Stops the server with SIGTERM.
    ///
    /// # Errors
    /// If the server does not exit cleanly.
    pub fn stop(&mut self) -> Result<(), String> {
        match self.program.stop()? {
            0 => Ok(()),
            code => Err(format!("exit code {code}")),
        }
    }

    /// Kills the server with SIGKILL.
    pub fn kill(&mut self) {
        self.program.kill();
    }

    /// Restarts the stopped server with the same flags and data.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn start_again(&mut self) -> Result<(), String> {
        self.earlier_log.extend(self.program.log());
        self.program = self.launcher.try_start()?;
        Ok(())
    }

    /// Returns the requests that all sinks received, in order.
    pub fn notices(&self) -> Vec<Notification> {
        let mut notices = Vec::new();
        for (name, sink) in &self.sinks {
            notices.extend(sink.received().into_iter().map(|received| Notification {
                integrations: Vec::new(),
                at: received.at.saturating_duration_since(self.started).as_secs_f64(),
                sink: name.clone(),
                body: serde_json::from_slice(&received.body).unwrap_or(Value::Null),
                status: received.status,
            }));
        }
        notices.sort_by(|a, b| a.at.total_cmp(&b.at));
        notices
    }

    /// Returns the notifications that a sink received, each formatted by [`alerts_of`].
    pub fn notifications(&self, sink: &str) -> Vec<String> {
        let notices = self.notices().into_iter().filter(|notice| notice.sink == sink);
        notices.map(|notice| alerts_of(&notice.body)).collect()
    }

    /// Posts alerts.
    ///
    /// # Panics
    /// If the alerts are rejected.
    #[track_caller]
    pub fn post(&self, alerts: &[AlertSpec]) {
        let wall = self.wall();
        let body: Value = alerts.iter().map(|alert| alert.json(wall)).collect();
        self.send("/api/v2/alerts", &body.to_string());
    }

    /// Replaces the configuration file and reloads it.
    ///
    /// # Panics
    /// If the reload fails.
    #[track_caller]
    pub fn reload(&mut self, text: &str) {
        self.write_config(text).expect("the directory is writable");
        self.send("/-/reload", "");
    }

    /// Waits until a sink has received exactly these notifications, in this order.
    ///
    /// # Panics
    /// On timeout.
    #[track_caller]
    pub fn wait_notified(&self, sink: &str, expected: &[&str], timeout: Duration) {
        let end = Instant::now() + timeout;
        while self.notifications(sink) != expected {
            if Instant::now() >= end {
                let shown = self.shown();
                panic!("{sink} did not receive {expected:?} in {timeout:?}, but:\n{shown}");
            }
            thread::sleep(POLL);
        }
    }

    /// Waits until a condition holds.
    ///
    /// # Panics
    /// On timeout.
    #[track_caller]
    pub fn wait_until(&self, holds: impl Fn() -> bool) {
        let end = Instant::now() + TIMEOUT;
        while !holds() {
            assert!(Instant::now() < end, "timed out after {TIMEOUT:?}:\n{}", self.shown());
            thread::sleep(POLL);
        }
    }

    /// Asserts that a sink's notifications remain exactly `expected` for a duration.
    ///
    /// # Panics
    /// If they differ.
    #[track_caller]
    pub fn assert_notifications_stay(&self, sink: &str, expected: &[&str], span: Duration) {
        let end = Instant::now() + span;
        loop {
            if self.notifications(sink) != expected {
                panic!("{sink} received something other than {expected:?}:\n{}", self.shown());
            }
            if Instant::now() >= end {
                return;
            }
            thread::sleep(POLL);
        }
    }

    /// Formats the received notifications and the tail of the log for a failure message.
    pub fn shown(&self) -> String {
        let mut text = String::new();
        for Notification { at, sink, body, status, .. } in self.notices() {
            writeln!(text, "{at:9.3}  {sink}: {} -> {status}", alerts_of(&body))
                .expect("writing to a string cannot fail");
        }
        let log = self.log();
        text + &log[log.len().saturating_sub(LOG_SHOWN_MAX)..].join("\n")
    }

    #[track_caller]
    fn send(&self, path: &str, body: &str) {
        let response = self.program.request("POST", path, body.as_bytes()).expect("a response");
        assert_eq!(response.status, 200, "{path}: {}", response.text());
    }
}

/// Writes a configuration, and opens a sink for each of its placeholders.
fn write_config(
    directory: &Path,
    sinks: &mut BTreeMap<String, Sink>,
    text: &str,
) -> Result<(), String> {
    for name in Scenario::new("").config(text).sinks() {
        open_sink(sinks, &name)?;
    }
    let text = Scenario::render(text, |name| sinks[name].url());
    fs::write(directory.join("config.yml"), text).map_err(|error| error.to_string())
}

fn open_sink<'a>(sinks: &'a mut BTreeMap<String, Sink>, name: &str) -> Result<&'a Sink, String> {
    if !sinks.contains_key(name) {
        let sink = Sink::open().map_err(|error| error.to_string())?;
        sinks.insert(name.to_owned(), sink);
    }
    Ok(&sinks[name])
}

/// Writes a configuration with the settings that add metrics, and returns the flags that load it.
///
/// # Panics
/// If the directory is not writable.
pub fn flags_for_all_metrics(directory: &Path) -> [String; 2] {
    let main = "{route: {receiver: x}, receivers: [{name: x, log_configs: [{}]}]}";
    let extensions =
        "{heartbeats: [{name: x, timeout: 1h}], maintenance_windows: [{name: x, matchers: [a=b]}]}";
    [("config.file", main), ("config.extensions-file", extensions)].map(|(flag, text)| {
        let path = directory.join(flag);
        fs::write(&path, text).expect("the directory is writable");
        format!("--{flag}={}", path.display())
    })
}
