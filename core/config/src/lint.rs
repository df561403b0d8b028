//! Lint warnings for a configuration that is valid but probably not as intended: parts that can
//! never take effect, and timings that behave differently than they read.

mod comment;
mod dash;
mod logic;
mod reach;
mod same_key;
mod sender;
mod settings;
#[cfg(test)]
mod tests;

use alloc::{borrow::ToOwned as _, format, string::String, vec::Vec};
use core::time::Duration;

pub(super) use self::settings::SettingsLinter;

use campana_base::{id::RouteId, time::duration::format_prometheus};
use campana_client::{schema::Warning, url};
use campana_integrations::Kind;
use campana_labels::Matcher;
use campana_model::{
    inhibit,
    route::{Route, Tree},
};
use campana_yaml::{Node, Problem};

use crate::{
    Config, Limit,
    extensions::{self, Texts},
    location::find,
    source::decode,
};

/// Maximum pairs of sibling routes that the configuration linter compares; later routes get no
/// reachability warnings. Enough for 600 siblings.
pub(crate) const LINT_PAIRS_MAX: usize = 200_000;

/// The weight of a lint warning.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Severity {
    /// The setting may be intended.
    Advice,
    /// A notification will not be sent, or not as configured. A strict check fails.
    Strict,
    /// One of campana's own settings is certain to notify nobody. Every check fails.
    Failure,
}

impl Severity {
    /// Returns the severity of an own setting that notifies nobody with the loaded routes and
    /// receivers.
    const fn of_unreached(config: &Config) -> Self {
        if config.has_all_files() { Self::Failure } else { Self::Strict }
    }
}

pub(super) type Finding = (Severity, Problem);

/// Returns the lint warnings.
///
/// `text` is the source of the configuration; the warnings refer to locations in it.
pub fn lint_warnings(config: &Config, text: &[u8]) -> Vec<Warning> {
    let Ok(Texts { main, extensions }) = extensions::split(text) else { return Vec::new() };
    let text = decode(main).unwrap_or_default();
    let (_, extensions_bytes) = extensions.unwrap_or_default();
    let extensions_text = decode(extensions_bytes).unwrap_or_default();
    let mut found = config.lints.clone();
    let mut extensions_comments = comment::find(&extensions_text);
    for comment in &mut extensions_comments {
        crate::source::tag_as_extensions_file(&mut comment.line);
    }
    found.extend(comment::find(&text).into_iter().chain(extensions_comments).map(|comment| {
        let line = comment.line;
        let column = comment.column;
        let path = comment.key.to_owned();
        let text = format!(
            "{} is parsed as a YAML comment, so {} is empty; write {}: '{}'",
            comment.text, comment.key, comment.key, comment.text
        );
        Warning(Problem::new(line, column, path, text))
    }));
    for Warning(problem) in &mut found {
        config.extensions.relocate(problem);
    }
    found
}

/// Checks the routes, inhibit rules and receivers as they are resolved.
pub(super) fn resolved(config: &Config) -> Vec<Finding> {
    let document = config.document.as_deref();
    let mut linter =
        Linter { document, found: Vec::new(), reachable: Vec::new(), pairs_left: LINT_PAIRS_MAX };
    let root = config.tree.root();
    linter.route(&config.tree, root, "route", &mut Vec::new());
    for (path, text) in same_key::check(&config.tree, &linter.reachable) {
        linter.warn(&path, text);
    }
    for (i, rule) in config.inhibit_rules.iter().enumerate() {
        linter.rule(rule, &format!("inhibit_rules[{i}]"));
    }
    for (i, receiver) in config.receivers.iter().enumerate().filter(|(_, r)| !r.used) {
        let mut text = format!("receiver {:?} is not used by any route", receiver.name);
        let mut severity = Severity::Strict;
        if config.is_detached(receiver) {
            severity = Severity::of_unreached(config);
            text += ", so only a page by hand can reach it; use the same name in both files";
        }
        linter.add(severity, &format!("receivers[{i}]"), text);
    }
    linter.services(config);
    linter.phones(config);
    linter.found
}

/// Returns whether an integration calls or texts.
pub(super) fn is_phone(kind: &Kind) -> bool {
    kind.name() == "twilio" || matches!(kind, Kind::Sns(sns) if !sns.phone_number.is_empty())
}

fn matches_every_alert(matcher: &Matcher) -> String {
    format!(
        "{matcher} matches every alert, even without the label; use {}=~\".+\" to require the \
         label",
        matcher.name()
    )
}

/// Warnings about services that will not deliver notifications, or not to the expected place.
const CONNECTORS: &str = "Microsoft has retired Teams connectors, so no message is delivered; \
             create a workflow in Teams and use its URL in msteamsv2_configs";
const WORKFLOWS: &str = "Microsoft has retired the logic.azure.com URLs of Teams workflows; unless \
             this is an Azure Logic App, copy the workflow's new URL from Power Automate";
const OPSGENIE: &str = "Opsgenie shuts down on 5 April 2027; Jira Service Management accepts the \
             same requests, so set api_url to the URL of its API integration";

struct Linter<'d> {
    document: Option<&'d Node>,
    found: Vec<Finding>,
    /// The routes that an alert can reach, with their paths.
    reachable: Vec<(RouteId, String)>,
    /// How many more pairs of routes may be compared.
    pairs_left: usize,
}

impl Linter<'_> {
    fn warn(&mut self, path: &str, text: String) {
        self.add(Severity::Advice, path, text);
    }

    fn add(&mut self, severity: Severity, path: &str, text: String) {
        let node = self.document.and_then(|root| find(root, path));
        let (line, column) = node.map_or((1, 1), |node| (node.line, node.column));
        self.found.push((severity, Problem::new(line, column, path.to_owned(), text)));
    }

    /// Checks for services that are retired or that ignore some of their settings.
    fn services(&mut self, config: &Config) {
        let mut channels: Vec<(&str, &str)> = Vec::new();
        for (i, receiver) in config.receivers.iter().enumerate() {
            for integration in &receiver.integrations {
                let (list, index) = (integration.kind.list(), integration.index);
                let path = format!("receivers[{i}].{list}[{index}]");
                match &integration.kind {
                    Kind::MsTeams(teams) => self.teams(&path, teams.webhook_url.0.expose()),
                    Kind::MsTeamsV2(teams) => self.teams(&path, teams.webhook_url.0.expose()),
                    Kind::Opsgenie(it) if is_at(&it.api_url.0, "opsgenie.com") => {
                        self.warn(&path, OPSGENIE.into());
                    }
                    Kind::Slack(it) if is_at(it.api_url.0.expose(), "hooks.slack.com") => {
                        let url = it.api_url.0.expose();
                        let known = channels.iter().find(|(known, _)| *known == url);
                        if known.is_some_and(|(_, channel)| *channel != it.channel) {
                            self.warn(
                                &path,
                                "another receiver uses the same webhook with a different \
                                 channel; the webhook of a Slack app ignores `channel`, so \
                                 create one webhook per channel"
                                    .into(),
                            );
                        } else if !it.channel.is_empty() {
                            channels.push((url, &it.channel));
                        }
                    }
                    _ => {}
                }
            }
        }
    }

    fn teams(&mut self, path: &str, url: &str) {
        if is_at(url, "office.com") || is_at(url, "office365.com") {
            self.warn_undelivered(path, CONNECTORS.into());
        } else if is_at(url, "logic.azure.com") {
            self.warn(path, WORKFLOWS.into());
        }
    }

    /// Suggests a limit for the receivers that call or text.
    fn phones(&mut self, config: &Config) {
        for (i, receiver) in config.receivers.iter().enumerate().filter(|it| it.1.used) {
            let mut all = receiver.integrations.iter();
            if config.limit(&receiver.name).is_none()
                && all.clone().all(|it| Limit::supports(&it.kind))
                && all.any(|it| is_phone(&it.kind))
            {
                let text = format!(
                    "receiver {:?} calls or texts once per group, even in an alert storm; add \
                     limit: {{notifications: 5, per: 15m}} to summarize the excess",
                    receiver.name
                );
                self.warn(&format!("receivers[{i}]"), text);
            }
        }
    }

    fn warn_undelivered(&mut self, path: &str, text: String) {
        self.add(Severity::Strict, path, text);
    }

    /// Checks a route and its descendants. `inherited` holds the matchers of its ancestors.
    fn route<'a>(
        &mut self,
        tree: &'a Tree,
        route: &'a Route,
        path: &str,
        inherited: &mut Vec<&'a Matcher>,
    ) {
        let before = inherited.len();
        inherited.extend(route.matchers.iter());
        if let Some(why) = logic::contradiction(inherited) {
            self.warn_undelivered(path, format!("no alert can match this route: {why}"));
            inherited.truncate(before);
            return;
        }
        for matcher in route.matchers.iter().filter(|matcher| logic::is_always(matcher)) {
            self.warn(path, matches_every_alert(matcher));
        }
        self.reachable.push((route.id, path.into()));
        self.timing(tree, route, path);
        for (i, id) in route.children.iter().enumerate() {
            let child = tree.route(*id);
            let child_path = format!("{path}.routes[{i}]");
            let matchers: Vec<&Matcher> =
                inherited.iter().copied().chain(child.matchers.iter()).collect();
            let shadowed_by = self.shadowed_by(tree, &route.children[..i], &matchers);
            match shadowed_by {
                Some(other) => self.warn_undelivered(
                    &child_path,
                    format!(
                        "this route is never reached: {path}.routes[{other}] matches all of its \
                         alerts first and does not continue; move it up, or add continue: true \
                         there"
                    ),
                ),
                None => self.route(tree, child, &child_path, inherited),
            }
        }
        inherited.truncate(before);
    }

    /// Returns the first of the `earlier` routes that shadows a route with these matchers.
    fn shadowed_by(
        &mut self,
        tree: &Tree,
        earlier: &[RouteId],
        matchers: &[&Matcher],
    ) -> Option<usize> {
        // A route that can never match gets its own warning.
        if earlier.is_empty() || logic::contradiction(matchers).is_some() {
            return None;
        }
        self.pairs_left = self.pairs_left.checked_sub(earlier.len())?;
        earlier.iter().position(|id| {
            let other = tree.route(*id);
            !other.continues && other.matchers.iter().all(|weak| logic::implies(matchers, weak))
        })
    }

    /// Warns if a route sets timers that make notifications repeat later than `repeat_interval`.
    fn timing(&mut self, tree: &Tree, route: &Route, path: &str) {
        let times = |route: &Route| (route.group_interval, route.repeat_interval);
        if route.parent.is_some_and(|parent| times(tree.route(parent)) == times(route)) {
            return;
        }
        let (interval, repeat) = times(route);
        let real = real_repeat_interval(interval, repeat);
        // A `repeat_interval` below `group_interval` gets its warning when the file is loaded.
        let is_multiple = repeat.as_nanos().checked_rem(interval.as_nanos()).is_none_or(|r| r == 0);
        if repeat > interval && !is_multiple {
            let text = format!(
                "repeat_interval {} is not a multiple of group_interval {}: notifications repeat \
                 every {}",
                format_prometheus(repeat),
                format_prometheus(interval),
                format_prometheus(real),
            );
            self.warn(path, text);
        }
    }

    fn rule(&mut self, rule: &inhibit::Rule, path: &str) {
        let source: Vec<&Matcher> = rule.source.iter().collect();
        let target: Vec<&Matcher> = rule.target.iter().collect();
        for (side, matchers) in [("source", &source), ("target", &target)] {
            if let Some(why) = logic::contradiction(matchers) {
                self.warn(path, format!("no alert can match the {side}: {why}"));
                return;
            }
        }
        if let Some(name) = rule.equal.iter().find(|name| logic::differ(&source, &target, name)) {
            let text = format!(
                "this rule never inhibits: equal lists {name}, but source and target can never \
                 have the same value for it"
            );
            self.warn(path, text);
        }
    }
}

/// Returns the actual time between repeated notifications for an alert that keeps firing. Groups
/// are flushed every `group_interval`, and a flush repeats the notification once more than
/// `repeat_interval` has passed.
pub fn real_repeat_interval(group_interval: Duration, repeat_interval: Duration) -> Duration {
    let interval = group_interval.as_nanos();
    let repeat = repeat_interval.as_nanos();
    let Some(whole) = repeat.checked_div(interval) else { return repeat_interval };
    let real = (whole + 1).saturating_mul(interval);
    Duration::from_nanos(u64::try_from(real).unwrap_or(u64::MAX))
}

/// Returns whether the host of a URL is `domain` or one of its subdomains.
fn is_at(url: &str, domain: &str) -> bool {
    let host = url::host(url).to_ascii_lowercase();
    let before = host.strip_suffix(domain);
    before.is_some_and(|before| before.is_empty() || before.ends_with('.'))
}
