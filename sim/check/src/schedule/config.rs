//! The flags and the configuration files of a schedule.

use campana_sim_world::{chat_settings, phone_settings};
use serde::{Deserialize, Serialize};

use super::{
    BEGINS_AT, Medium, NEW_PATH, Paging, Role, Rota, Schedule, Selector, Span, Team, Webhook,
};

/// The settings that no reload changes. Durations are in seconds.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// `group_wait`.
    pub group_wait: f64,
    /// `group_interval`.
    pub group_interval: f64,
    /// `repeat_interval`.
    pub repeat_interval: f64,
    /// `resolve_muted` of all receivers.
    pub resolve_muted: bool,
    /// `after` of each escalation step that has webhooks.
    pub steps: [f64; 2],
    /// Whether the escalations without `per: group` have an explicit `per: alert`.
    pub is_per_alert: bool,
    /// `on_failure.after`, if a fallback receiver has webhooks.
    pub fallback_after: f64,
    /// `notifications` and `per` of the receivers that are [limited](Schedule::limit).
    pub limit: Option<(usize, f64)>,
    /// The timeout of the heartbeat, if there is one.
    pub heartbeat_timeout: Option<f64>,
    /// Whether the heartbeat is a switch, whose configuration leaves the timeout out.
    pub is_switch: bool,
    /// Whether clustering is on, which it can be without peers.
    pub is_clustered: bool,
    /// `--cluster.peer-timeout`.
    pub peer_timeout: f64,
    /// `--cluster.settle-timeout`; zero if clustering is off.
    pub settle_timeout: f64,
    /// `--cluster.gossip-interval`.
    pub gossip_interval: f64,
    /// `--cluster.tcp-timeout`.
    pub tcp_timeout: f64,
    /// `--cluster.pushpull-interval`.
    pub pushpull_interval: f64,
    /// `--cluster.probe-interval`.
    pub probe_interval: f64,
    /// `--cluster.reconnect-interval`.
    pub reconnect_interval: f64,
    /// `--dispatch.start-delay`.
    pub start_delay: f64,
    /// `--dispatch.warm-up`, which only campana has.
    pub warm_up: f64,
    /// See [`HostSpec::batch_size`](campana_sim_world::HostSpec::batch_size).
    pub batch_size: Option<usize>,
    /// Whether the members record history.
    pub keeps_history: bool,
}

/// The settings that a reload can change.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Config {
    /// The route and its receiver.
    pub layout: Layout,
    /// Whether the alerts of group 0 inhibit those of group 1 with the same instance.
    pub inhibits: bool,
    /// The route's mute time interval, from [`Config::minutes`].
    pub quiet: Option<Span>,
    /// A maintenance window, from [`Config::minutes`].
    pub window: Option<(Selector, Span)>,
    /// Whether each receiver lists its webhooks in reverse order.
    pub is_reversed: bool,
    /// Whether the [redirectable](Schedule::is_redirectable) webhooks have [`NEW_PATH`] appended to
    /// their URLs.
    pub is_redirected: bool,
    /// Whether the main file lacks the receiver of the second step, whose entry is then optional.
    pub lacks_step: bool,
    /// A file that replaces the generated one. Its notifications are not checked.
    pub text: Option<String>,
}

/// The variants of the route and its receiver. Each differs from `Plain` in one respect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Layout {
    /// Groups by `alertname`, for the primary receiver.
    #[default]
    Plain,
    /// The webhooks have other credentials.
    NewToken,
    /// The route has other matchers, and so another key.
    Moved,
    /// The address of the first webhook refuses all connections.
    WrongAddress,
    /// The receiver has another name.
    Renamed,
    /// Each alert has a group of its own.
    Regrouped,
    /// The route has the receiver of [`Role::Other`].
    Elsewhere,
}

impl Layout {
    /// Returns the simplest layout with the same receiver and grouping, and so the same entries in
    /// the notification log.
    pub const fn keys(self) -> Self {
        match self {
            Self::NewToken | Self::Moved | Self::WrongAddress => Self::Plain,
            _ => self,
        }
    }
}

impl Config {
    /// Returns the period between two full minutes of the wall clock, counted from the first one.
    pub fn minutes(from: u64, until: u64) -> Span {
        let at = |minute: u64| (minute + 1) as f64 * 60.0 - BEGINS_AT % 60.0;
        Span::new(at(from), at(until))
    }
}

impl Schedule {
    /// Returns the main configuration file. `url` returns the URL of a webhook.
    pub fn main_file(&self, config: &Config, url: impl Fn(usize) -> String) -> String {
        let Settings { group_wait, group_interval, repeat_interval, .. } = self.settings;
        let layout = config.layout;
        let mut text = format!(
            "route:\n  receiver: nobody\n  group_by: [alertname{}]\n  group_wait: {group_wait}s\n  \
             group_interval: {group_interval}s\n  repeat_interval: {repeat_interval}s\n  routes:\n  \
             - {{receiver: {}, matchers: ['alertname{}Watchdog'], mute_time_intervals: [{}]}}\n",
            if layout == Layout::Regrouped { ", instance" } else { "" },
            name(if layout == Layout::Elsewhere { Role::Other } else { Role::Primary }, layout),
            if layout == Layout::Moved { "!~" } else { "!=" },
            config.quiet.map_or("", |_| "quiet"),
        );
        if let Some(rota) = &self.rota {
            let routes = rota.routes(config.quiet.map_or("", |_| "quiet"));
            text = text.replace("  routes:\n", &format!("  routes:\n{routes}"));
        }
        if self.team.is_some() {
            let route = Team::route(config.quiet.map_or("", |_| "quiet"));
            text = text.replace("  routes:\n", &format!("  routes:\n{route}"));
        }
        if config.inhibits {
            text += "inhibit_rules:\n- {source_matchers: [alertname=Group0], \
                     target_matchers: [alertname=Group1], equal: [instance]}\n";
        }
        text += "time_intervals:\n";
        text.extend(config.quiet.map(|span| time_interval("quiet", span)));
        text.extend(config.window.map(|(_, span)| time_interval("work", span)));
        text += "receivers:\n- name: nobody\n";
        text.extend(self.rota.as_ref().map(|_| "- name: duty\n- name: backup\n"));
        let mut roles = Vec::from_iter(self.webhooks.iter().map(|it| it.role));
        roles.sort_unstable();
        roles.dedup();
        roles.retain(|it| !config.lacks_step || *it != Role::Step(1));
        text.extend(roles.into_iter().map(|role| self.receiver(role, config, &url)));
        text.extend(self.paging.as_ref().map(Paging::receivers));
        text.extend(self.team.as_ref().map(|_| Team::receivers()));
        text
    }

    /// Returns the extensions file, which may be empty.
    pub fn extensions_file(&self, config: &Config) -> String {
        let mut text = String::new();
        if self.has_role(Role::Step(0)) {
            let receiver = name(Role::Primary, config.layout);
            text += &format!("escalations:\n- receiver: {receiver}\n");
            text.extend(config.lacks_step.then_some("  optional: true\n"));
            text.extend(self.settings.is_per_alert.then_some("  per: alert\n"));
            text += "  steps:\n";
            for step in (0..2).filter(|it| self.has_role(Role::Step(*it))) {
                let after = self.settings.steps[step];
                text += &format!("  - {{after: {after}s, receiver: step{step}}}\n");
            }
        }
        if config.layout == Layout::Elsewhere {
            text.clear();
        }
        if let Some(rota) = &self.rota {
            let escalation = rota.escalation(self.settings.is_per_alert);
            text.extend((text.is_empty() && !escalation.is_empty()).then_some("escalations:\n"));
            text += &(escalation + &rota.sections(self));
        }
        if let Some(timeout) = self.settings.heartbeat_timeout {
            text += "heartbeats:\n- name: job\n  labels: {instance: job}\n";
            if !self.settings.is_switch {
                text += &format!("  matchers: [alertname=Watchdog]\n  timeout: {timeout}s\n");
            }
        }
        if let Some((label, value)) = config.window.map(|(selector, _)| selector.label()) {
            text += "maintenance_windows:\n";
            text += &format!("- {{name: work, matchers: [{label}={value}], during: [work]}}\n");
        }
        if let Some(paging) = &self.paging {
            paging.extend(&mut text);
        }
        if let Some(team) = &self.team {
            team.extend(&mut text);
        }
        text
    }

    /// Returns the `limit` of a receiver.
    pub fn limit(&self, role: Role) -> Option<(usize, f64)> {
        match self.medium(role) {
            Medium::Call => Some(self.settings.limit.unwrap_or((2, 120.0))),
            _ => self.settings.limit.filter(|_| !role.is_fallback()),
        }
    }

    /// Returns whether [`Config::is_redirected`] applies to a webhook.
    pub fn is_redirectable(&self, webhook: usize) -> bool {
        let Webhook { role, medium, url, .. } = self.webhooks[webhook];
        role == Role::Primary && medium == Medium::Webhook && url.is_none()
    }

    /// Returns the service of a receiver, besides any plain webhooks.
    pub fn medium(&self, role: Role) -> Medium {
        let mut all = self.webhooks_of(role).map(|it| self.webhooks[it].medium);
        all.find(|it| *it != Medium::Webhook).unwrap_or_default()
    }

    /// Returns whether the routes of a receiver lead an alert to it.
    pub fn reaches(&self, role: Role, alert: usize) -> bool {
        !role.is_in_rota() || self.alerts[alert].group < Rota::GROUPS
    }

    /// Returns the key `on_failure` that names a fallback receiver, if that exists.
    pub(super) fn on_failure(&self, fallback: Role) -> String {
        let (receiver, after) = (name(fallback, Layout::Plain), self.settings.fallback_after);
        let text = format!("  on_failure: {{receiver: {receiver}, after: {after}s}}\n");
        if self.has_role(fallback) { text } else { String::new() }
    }

    fn has_role(&self, role: Role) -> bool {
        self.webhooks_of(role).next().is_some()
    }

    fn receiver(&self, role: Role, config: &Config, url: impl Fn(usize) -> String) -> String {
        let layout = config.layout;
        let mut text = format!("- name: {}\n", name(role, layout));
        text.extend((!self.settings.resolve_muted).then_some("  resolve_muted: false\n"));
        let fallback = self.webhooks.iter().find(|it| it.role.replaces() == Some(role));
        text.extend(fallback.map(|it| self.on_failure(it.role)));
        let limit = self.limit(role);
        text.extend(
            limit.map(|it| format!("  limit: {{notifications: {}, per: {}s}}\n", it.0, it.1)),
        );
        let (mut plain, own): (Vec<_>, Vec<_>) =
            self.webhooks_of(role).partition(|it| self.webhooks[*it].medium == Medium::Webhook);
        if config.is_reversed {
            plain.reverse();
        }
        if !own.is_empty() {
            let send_resolved = self.webhooks[own[0]].send_resolved;
            if own.iter().any(|it| !self.webhooks[*it].answers.is_empty()) {
                text += "  acknowledge_by_reply: true\n  notify_acknowledged: true\n";
            }
            text += &phone_settings(self.medium(role), &own, send_resolved);
        }
        if plain.is_empty() {
            return text;
        }
        text += if limit.is_some() { "  slack_configs:\n" } else { "  webhook_configs:\n" };
        for index in plain {
            let is_wrong = index == 0 && layout == Layout::WrongAddress;
            let path =
                if config.is_redirected && self.is_redirectable(index) { NEW_PATH } else { "" };
            let url = if is_wrong { "http://nobody/".to_owned() } else { url(index) + path };
            let send_resolved = self.webhooks[index].send_resolved;
            if limit.is_some() {
                let token = if layout == Layout::NewToken { "new" } else { "old" };
                text += &format!("  - {}\n", chat_settings(&url, token, send_resolved));
                continue;
            }
            text += &format!("  - url: '{url}'\n    send_resolved: {send_resolved}\n");
            if layout == Layout::NewToken {
                text += "    http_config: {authorization: {credentials: new}}\n";
            }
        }
        text
    }
}

pub(crate) fn name(role: Role, layout: Layout) -> String {
    match role {
        Role::Primary if layout == Layout::Renamed => "crew".into(),
        Role::Primary => "team".into(),
        Role::Other => "others".into(),

        Role::Step(step) => format!("step{step}"),
        Role::Fallback => "fallback".into(),
        Role::StepFallback => "step-fallback".into(),
        Role::LastResort => "last-resort".into(),
        Role::Person(person) => format!("person{person}"),
        Role::PersonFallback(person) => format!("person{person}-fallback"),
        Role::LevelFallback(level) => format!("{}-fallback", Rota::LEVELS[level]),
    }
}

fn time_interval(name: &str, span: Span) -> String {
    let [start, end] = [span.from, span.until].map(|at| {
        let minute = (BEGINS_AT + at) as u64 / 60;
        format!("'{:02}:{:02}'", minute / 60, minute % 60)
    });
    let times = format!("times: [{{start_time: {start}, end_time: {end}}}]");
    format!("- {{name: {name}, time_intervals: [{{weekdays: [monday], {times}}}]}}\n")
}
