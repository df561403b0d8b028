//! The scenario language for tests: timed actions and expected notifications.
//!
//! A [`Scenario`] lists what users and receivers do on a timeline, and which notifications must
//! arrive. It is written in Rust, as here, or in YAML (see [`notation`]), and [played](play) on any
//! [`Target`](play::Target): nodes on virtual time (see [`simulated`]) or real processes.
//!
//! ```
//! use campana_sim_world::scenario::{Scenario, alert, at, firing};
//!
//! let config = "
//! route: {receiver: team, group_wait: 1s}
//! receivers: [{name: team, webhook_configs: [{url: '{{sink}}'}]}]
//! ";
//! let scenario = Scenario::new("a_group_waits")
//!     .config(config)
//!     .at(0.0)
//!     .post([alert("HighLoad").label("instance", "a")])
//!     .expect("default", at(1.0), firing(["HighLoad a"]));
//! assert_eq!(scenario.sinks(), ["default"]);
//! ```

mod alert;
mod audience;
pub mod check;
pub mod coverage;
mod expect;
mod idle;
pub mod notation;
mod page_names;
pub mod play;
pub mod simulated;
mod step;
pub mod subset;
pub mod time;

use std::sync::Arc;

use campana_config::Config;
use campana_core::time::{Timestamp, zone::LocalZone};
use serde_json::Value;

pub use self::{
    alert::{AlertSpec, alert},
    audience::Audience,
    expect::{
        ANY_TIME, AlertSelector, Expected, ExpectedContent, Window, alerts_of, at, between, firing,
        key_of, resolved,
    },
    step::{Behaviour, Matcher, SilenceSpec, Step, Timed, eq, silence},
};

/// A configuration that a test file uses.
#[derive(Clone, Debug)]
pub struct Setup {
    /// Its path, or its location in the test file.
    pub name: String,
    /// Its YAML.
    pub text: String,
    /// The configuration with its real integrations and template files.
    pub config: Arc<Config>,
    /// Its template patterns that match no file.
    pub unmatched_globs: Vec<String>,
}

/// A test: a configuration, timed steps, and the expected notifications.
#[derive(Clone, Debug)]
pub struct Scenario {
    /// Unique; also the name of the test.
    pub name: String,
    /// YAML; `{{sink}}` and `{{sink:name}}` are placeholders for the URLs of webhook receivers.
    pub config: String,
    /// The configuration and those of reloads, if the scenario comes from a test file.
    pub setups: Vec<Setup>,
    /// Flags besides those that every driver sets.
    pub flags: Vec<String>,
    /// The steps, in order of time.
    pub steps: Vec<Timed>,
    /// The expected notifications; any other fails the test.
    pub expected: Vec<Expected>,
    /// Whether unexpected notifications are allowed.
    pub allows_unexpected: bool,
    /// Whether the run continues after its [end](Self::end) until only repeats can follow, which
    /// are then ignored. Only the simulator supports this.
    pub runs_until_idle: bool,
    /// The wall time at the start, if the driver controls the clock.
    pub begins: Option<Timestamp>,
    /// The time zone that `Local` refers to; only the simulator applies it.
    pub local_zone: LocalZone,
    /// How many members the cluster has; only the simulator has more than one.
    pub members: u32,
    /// Whether the sinks are the configuration's receivers, by name and regardless of their
    /// integrations. Only accepted notifications count then. Only the simulator supports this.
    pub sinks_are_receivers: bool,
    /// If set, only the heartbeats with these names are monitored. Only the simulator applies it.
    pub heartbeats: Option<Vec<String>>,
    /// Whether error-level log events are allowed.
    pub may_log_errors: bool,
    /// Why Alertmanager is expected to behave otherwise. The timeline of a failure shows it.
    pub differs_on_oracle: Option<&'static str>,
    /// Why Alertmanager cannot play it at all.
    pub skipped_on_oracle: Option<&'static str>,
    /// Why only the simulator can play it.
    pub simulated_only: Option<&'static str>,
    until: Option<f64>,
    now: f64,
    last: Last,
}

/// The kind of item added last, which [`Scenario::ours`] and [`Scenario::oracle`] modify.
#[derive(Clone, Copy, Debug)]
enum Last {
    Step,
    Expected,
}

impl Scenario {
    /// Creates an empty scenario.
    pub fn new(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            config: String::new(),
            setups: Vec::new(),
            flags: Vec::new(),
            steps: Vec::new(),
            expected: Vec::new(),
            allows_unexpected: false,
            runs_until_idle: false,
            begins: None,
            local_zone: LocalZone::default(),
            members: 1,
            sinks_are_receivers: false,
            heartbeats: None,
            may_log_errors: false,
            differs_on_oracle: None,
            skipped_on_oracle: None,
            simulated_only: None,
            until: None,
            now: 0.0,
            last: Last::Step,
        }
    }

    /// Sets the initial configuration.
    pub fn config(mut self, text: impl Into<String>) -> Self {
        self.config = text.into();
        self
    }

    /// Adds a flag, such as `--alerts.per-alertname-limit=1`.
    pub fn flag(mut self, flag: &str) -> Self {
        self.flags.push(flag.to_owned());
        self
    }

    /// Sets the time of the following steps, in seconds since the server was ready.
    ///
    /// # Panics
    /// If the time goes backwards.
    pub fn at(mut self, seconds: f64) -> Self {
        assert!(seconds >= self.now, "{}: steps go back to {seconds}", self.name);
        self.now = seconds;
        self
    }

    /// Continues until this time, to check that no further notification arrives.
    pub fn until(mut self, seconds: f64) -> Self {
        self.until = Some(seconds);
        self
    }

    /// Posts alerts, which must be accepted.
    pub fn post<const N: usize>(self, alerts: [AlertSpec; N]) -> Self {
        self.step(Step::Post(alerts.to_vec()))
    }

    /// Posts the alerts as resolved now.
    pub fn resolve<const N: usize>(self, alerts: [AlertSpec; N]) -> Self {
        self.step(Step::Post(alerts.map(|alert| alert.ends(0.0)).to_vec()))
    }

    /// Creates a silence, or updates the one of the same name.
    pub fn silence(self, silence: SilenceSpec) -> Self {
        self.step(Step::Silence(silence))
    }

    /// Expires the silence with this name.
    pub fn expire_silence(self, name: &str) -> Self {
        self.step(Step::ExpireSilence(name.to_owned()))
    }

    /// Changes the configuration file and reloads it, which must succeed.
    pub fn reload(self, text: impl Into<String>) -> Self {
        self.step(Step::Reload { text: text.into(), succeeds: true })
    }

    /// Changes the configuration file and reloads it, which must fail.
    pub fn reload_fails(self, text: impl Into<String>) -> Self {
        self.step(Step::Reload { text: text.into(), succeeds: false })
    }

    /// Changes how a sink responds.
    pub fn sink(self, sink: &str, behaviour: Behaviour) -> Self {
        self.step(Step::SetBehaviour(sink.to_owned(), behaviour))
    }

    /// Sends a GET request. The response must have status 200 and contain the given JSON, see
    /// [`subset`]. `{name}` in strings is replaced with the id of the silence of that name.
    pub fn get(self, path: &str, json: Value) -> Self {
        self.request("GET", path, "", 200, json)
    }

    /// Sends any request. The response must have this status and contain the given JSON.
    /// `Value::Null` accepts any body.
    pub fn request(self, method: &str, path: &str, body: &str, status: u16, json: Value) -> Self {
        self.step(Step::Request {
            method: method.to_owned(),
            path: path.to_owned(),
            body: body.to_owned(),
            status,
            json,
        })
    }

    /// Reads `/metrics`; the sample with this name and these labels must have this value.
    pub fn metric(self, sample: &str, value: f64) -> Self {
        self.step(Step::Metric { sample: sample.to_owned(), value })
    }

    /// Shuts the server down gracefully and starts it again.
    pub fn restart(self) -> Self {
        self.step(Step::Restart { clean: true })
    }

    /// Kills the server and starts it again.
    pub fn kill(self) -> Self {
        self.step(Step::Restart { clean: false })
    }

    /// Expects one notification at a sink.
    pub fn expect(mut self, sink: &str, window: Window, content: ExpectedContent) -> Self {
        self.expected.push(Expected::new(sink, window, content));
        self.last = Last::Expected;
        self
    }

    /// Sets the minimum and maximum count of the last expected notification in its window.
    ///
    /// # Panics
    /// If there is no expectation yet.
    pub fn times(mut self, count_min: usize, count_max: usize) -> Self {
        let expected = self.expected.last_mut().expect("an expectation comes first");
        (expected.count_min, expected.count_max) = (count_min, count_max);
        self
    }

    /// Allows error-level log events, which otherwise fail the run.
    pub fn may_log_errors(mut self) -> Self {
        self.may_log_errors = true;
        self
    }

    /// The last step or expectation is not for Alertmanager.
    pub fn ours(self) -> Self {
        self.audience(Audience::Ours)
    }

    /// The last step or expectation is for Alertmanager only.
    pub fn oracle(self) -> Self {
        self.audience(Audience::Oracle)
    }

    /// Records why some expectations differ for Alertmanager.
    pub fn differs_on_oracle(mut self, reason: &'static str) -> Self {
        self.differs_on_oracle = Some(reason);
        self
    }

    /// Skips the scenario on Alertmanager, for the given reason.
    pub fn skipped_on_oracle(mut self, reason: &'static str) -> Self {
        self.skipped_on_oracle = Some(reason);
        self
    }

    /// Restricts the scenario to the simulator, for the given reason.
    pub fn simulated_only(mut self, reason: &'static str) -> Self {
        self.simulated_only = Some(reason);
        self
    }

    /// Returns the names of the sinks that the configurations mention, sorted.
    pub fn sinks(&self) -> Vec<String> {
        let reloads = self.steps.iter().filter_map(|timed| match &timed.step {
            Step::Reload { text, .. } => Some(text.as_str()),
            _ => None,
        });
        let mut names: Vec<String> = std::iter::once(self.config.as_str())
            .chain(reloads)
            .flat_map(|text| text.split("{{sink").skip(1))
            .filter_map(|rest| rest.split_once("}}"))
            .map(|(name, _)| if name.is_empty() { "default" } else { &name[1..] }.to_owned())
            .collect();
        names.sort();
        names.dedup();
        names
    }

    /// Returns when the run ends: at [`Self::until()`] or shortly after the last step or
    /// expectation, whichever is later.
    pub fn end(&self, oracle: bool) -> f64 {
        let steps = self.steps.iter().map(|timed| timed.at);
        let expected = self.expected.iter().filter(|e| e.audience.includes(oracle));
        let ends = expected.map(|e| e.window.to).filter(|to| *to < ANY_TIME);
        let last = steps.chain(ends).fold(0.0, f64::max);
        self.until.unwrap_or(0.0).max(last + 0.5)
    }

    /// Fills the placeholders of a configuration.
    pub fn render(text: &str, url: impl Fn(&str) -> String) -> String {
        let mut pieces = text.split("{{sink");
        let mut out = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            let (name, rest) = piece.split_once("}}").expect("a placeholder ends with braces");
            out.push_str(&url(if name.is_empty() { "default" } else { &name[1..] }));
            out.push_str(rest);
        }
        out
    }

    /// Adds a step at the current time.
    pub fn step(mut self, step: Step) -> Self {
        self.steps.push(Timed { at: self.now, step, audience: Audience::All });
        self.last = Last::Step;
        self
    }

    fn audience(mut self, audience: Audience) -> Self {
        match self.last {
            Last::Step => self.steps.last_mut().expect("a step comes first").audience = audience,
            Last::Expected => {
                self.expected.last_mut().expect("an expectation comes first").audience = audience;
            }
        }
        self
    }
}
