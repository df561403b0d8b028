//! Finds everything in a configuration that Alertmanager rejects or cannot render.

mod syntax;
mod versions;

use alloc::{format, string::String, vec::Vec};

use campana_client::schema::Warning;
use campana_labels::{Mode, is_classic_name, parse};
use campana_model::interval::{MonthRange, parse_month_range};
use campana_template::{Set, Symbol, symbols};
use campana_yaml::{Cursor, Log, Node, ProblemKind};

use self::versions::UNRELEASED;
use crate::{
    Config, TemplateFile,
    declarations::MAIN,
    expand::{OPENING, substitute},
    extensions,
    source::decode,
    walk::{Place, Schema},
};

/// The consequences of a rollback, each as `FILE:LINE...: text`.
#[derive(Debug, Default)]
pub struct Rollback {
    /// The settings that Alertmanager rejects, or with which it loses notifications.
    pub obstacles: Vec<String>,
    /// The sections of the extensions file, which stop working.
    pub losses: Vec<String>,
}

impl Rollback {
    /// Compares a configuration, loaded from `text` in `file`, with Alertmanager 0.`minor`.
    pub fn of(
        config: &Config,
        file: &str,
        text: &[u8],
        templates: &[TemplateFile],
        minor: u32,
    ) -> Self {
        let mut found = Self::default();
        let Ok(texts) = extensions::split(text) else { return found };
        let parse = |text| campana_yaml::load(&decode(text).ok()?).ok()?;
        let Some(mut root) = parse(texts.main) else { return found };
        for (line, what) in syntax::refused(&decode(texts.main).unwrap_or_default()) {
            found.obstacles.push(format!("{file}:{line}: Alertmanager refuses {what}"));
        }
        let sources = || templates.iter().filter_map(|it| Some((&it.path, decode(&it.text).ok()?)));
        let mut target = Target {
            minor,
            receivers: receiver_names(&root),
            defined: Set::new(),
            has_slack_url_file: root
                .get("global")
                .is_some_and(|it| is_set(it, "slack_api_url_file")),
        };
        // Syntax errors are reported when the configuration is completed.
        sources().for_each(|(path, text)| drop(target.defined.parse(path, &text)));
        let mut unknown_key: Option<String> = None;
        Schema::shared().walk(&mut root, MAIN, &mut |place, node| {
            let rest = unknown_key.as_ref().and_then(|it| place.path.strip_prefix(it));
            if rest.is_some_and(|it| it.starts_with(['.', '['])) {
                return;
            }
            let of_key = target.key(place).inspect(|_| unknown_key = Some(place.path.into()));
            let texts = of_key.map_or_else(|| target.value(place, node), |it| [it].into());
            found.obstacles.extend(texts.iter().map(|it| format!("{file}:{}", place.problem(it))));
        });
        let known = config
            .warnings
            .iter()
            .filter(|Warning(problem)| problem.kind == ProblemKind::Incompatible);
        found.obstacles.extend(known.map(|it| config.warning_text(file, it)));
        for (path, text) in sources() {
            let all = target.template(&text).into_iter();
            found.obstacles.extend(all.map(|(line, text)| format!("{path}:{line}: {text}")));
        }
        let (name, more) = texts.extensions.unwrap_or_default();
        for (key, _) in parse(more).iter().flat_map(Node::entries) {
            let (line, key) = (key.line, key.text().unwrap_or_default());
            found.losses.push(format!("{name}:{line}: {key}: stops working after a rollback"));
        }
        found
    }
}

/// The Alertmanager to return to.
struct Target {
    minor: u32,
    /// The receivers of the main file.
    receivers: Vec<String>,
    /// The templates of the user's files.
    defined: Set,
    /// Whether `global` has `slack_api_url_file`.
    has_slack_url_file: bool,
}

impl Target {
    /// Describes a feature if the target lacks it. Alertmanager has it `since` a version, or never.
    fn lacks(&self, feature: &str, since: Option<u32>) -> Option<String> {
        match since {
            None => Some(format!("only campana has {feature}; remove it")),
            Some(UNRELEASED) => {
                Some(format!("Alertmanager 0.35 and earlier refuse {feature}; remove it"))
            }
            Some(since) => (since > self.minor).then(|| {
                self.naming_version(&format!(
                    "{feature} needs Alertmanager 0.{since} or later; remove it"
                ))
            }),
        }
    }

    /// Describes a setting that Alertmanager has refused `since` a version, if the target does.
    fn refuses(&self, setting: &str, since: u32, remedy: &str) -> Option<String> {
        let text = format!("Alertmanager 0.{since} and later refuse {setting}; {remedy}");
        (self.minor >= since).then(|| self.naming_version(&text))
    }

    fn naming_version(&self, text: &str) -> String {
        format!("{text} (checked for --rollback-version=0.{})", self.minor)
    }

    fn key(&self, place: &Place<'_>) -> Option<String> {
        let since = match place.key.is_campana_only {
            true => None,
            false => Some(versions::of_key(place.section, place.key.name)),
        };
        let text = self.lacks(&format!("the key {}", place.key.name), since)?;
        let can_move = place.section == "receiver" && since.is_none();
        Some(text + if can_move { ", or move it to the extensions file" } else { "" })
    }

    fn value(&self, place: &Place<'_>, node: &Node) -> Vec<String> {
        let mut found = Vec::new();
        if place.type_name == "slack_config" && updates_without_url(node) {
            found.extend(self.lacks("update_message without an api_url beside it", Some(35)));
        }
        if place.type_name == "slack_config" && self.reuses_message_with_url_file(node) {
            found.push(
                "Alertmanager refuses update_message and post_updates_to_thread with a URL from a \
                 file; set api_url instead"
                    .into(),
            );
        }
        if place.type_name.ends_with("_output")
            && !place.type_name.contains(' ')
            && !is_set(node, "name")
        {
            found.extend(self.refuses("an output without a name", 35, "set name"));
        }
        if place.section == "jira_config" && matches!(place.key.name, "summary" | "description") {
            let is_long = !node.entries().is_empty();
            found.extend(self.lacks("the long form of this key", Some(30)).filter(|_| is_long));
        }
        let Some(text) = node.text().filter(|it| !it.is_empty() && !node.is_null()) else {
            return found;
        };
        drop(substitute(text, |name| {
            found.push(format!(
                "Alertmanager does not expand ${{env:{name}}}; write the value, or use a *_file key"
            ));
            Ok(String::new())
        }));
        if found.is_empty() && text.contains(OPENING) {
            found.push("Alertmanager reads ${env: and $${env: literally; write the value".into());
        }
        if place.key.is_template {
            found.extend(self.template(text).into_iter().map(|(_, text)| text));
        }
        if place.key.name == "receiver" && !self.receivers.iter().any(|it| it == text) {
            found.push(format!("receiver {text:?} is only in the extensions file; define it here"));
        }
        if place.section == "webhook_config" && place.key.name == "url" && text.contains("{{") {
            found.extend(self.lacks("a template in this URL", Some(31)));
        }
        if let ("webhook_config", "url") | ("opsgenie_responder", "type") =
            (place.section, place.key.name)
        {
            found.extend(self.functions_at_load_time(text));
        }
        if place.type_name == "matcher" && parse::matchers(Mode::Classic, text).is_err() {
            found.extend(self.lacks("the UTF-8 syntax of this matcher", Some(27)));
        }
        if matches!(place.key.name, "group_by" | "equal") && text != "..." && !is_classic_name(text)
        {
            found.extend(self.lacks("this UTF-8 label name", Some(27)));
        }
        let is_no_month = |it: &str| it.parse::<i64>().is_ok_and(|it| !(1..=12).contains(&it));
        if place.key.name == "months" && text.split(':').any(is_no_month) {
            found.extend(self.refuses("this month", 35, "use 1 to 12"));
        }
        if place.key.name == "months" && parse_month_range(text).is_ok_and(MonthRange::wraps) {
            found.extend(self.lacks("a range that continues after December", Some(UNRELEASED)));
        }
        if place.key.name == "weekdays" && wraps_around(text) {
            found.extend(self.lacks("a range that continues after Saturday", Some(35)));
        }
        found
    }

    fn reuses_message_with_url_file(&self, slack: &Node) -> bool {
        let has_own = ["api_url", "app_token", "app_token_file"].iter().any(|it| is_set(slack, it));
        (is_true(slack, "update_message") || is_true(slack, "post_updates_to_thread"))
            && (is_set(slack, "api_url_file") || self.has_slack_url_file && !has_own)
    }

    /// Describes the functions that the target has, but refuses in a setting that it parses with
    /// only Go's own.
    fn functions_at_load_time(&self, text: &str) -> impl Iterator<Item = String> {
        symbols(text).into_iter().filter_map(|(_, symbol)| {
            let Symbol::Function(name) = symbol else { return None };
            let exists = versions::of_function(&name).is_some_and(|since| since <= self.minor);
            self.lacks(&format!("the template function {name} in this key"), Some(UNRELEASED))
                .filter(|_| exists && !versions::is_go_function(&name))
        })
    }

    fn template(&self, text: &str) -> Vec<(usize, String)> {
        let check = |symbol: Symbol| match symbol {
            Symbol::Function(name) => {
                self.lacks(&format!("the template function {name}"), versions::of_function(&name))
            }
            Symbol::Field(name) => {
                let since = match &*name {
                    "AcknowledgeURL" | "SilenceURL" | "AcknowledgedBy" | "EscalationStep"
                    | "Headline" | "IsNew" | "IsRecovery" | "IsSummary" | "LeadingAlerts"
                    | "LeadingNames" | "NewAlerts" | "ReplyCode" | "Subject" | "Summary"
                    | "OnCall" | "OnCallNext" | "OnCallSchedule" | "UnacknowledgedFor"
                    | "UnchangedAlerts" | "EscalatedBy" | "EscalationComment" | "PastPeriod"
                    | "PageNote" | "WithoutPageNote" => None,
                    "NotificationReason" => Some(32),
                    "RouteLabels" | "Join" => Some(34),
                    "GroupKey" | "Aggregation" => Some(UNRELEASED),
                    _ => return None,
                };
                self.lacks(&format!("the template field .{name}"), since)
            }
            Symbol::Template(name) => {
                let is_own = name.trim_start_matches('_').starts_with("campana");
                let since = (!is_own).then(|| versions::of_template(&name));
                let is_default = self.defined.names().all(|it| *it != *name);
                self.lacks(&format!("the template {name:?}"), since).filter(|_| is_default)
            }
            Symbol::ExtendedAddDuration => Some(
                "Alertmanager's addDuration takes a string such as \"1h\", and then the time"
                    .into(),
            ),
            _ => None,
        };
        symbols(text).into_iter().filter_map(|(line, it)| Some((line, check(it)?))).collect()
    }
}

fn receiver_names(root: &Node) -> Vec<String> {
    let names = root.items_of("receivers").iter().filter_map(|it| it.get("name")?.text());
    names.map(String::from).collect()
}

/// Returns whether a Slack integration has the settings on which older versions crash.
fn updates_without_url(slack: &Node) -> bool {
    is_true(slack, "update_message") && !is_set(slack, "api_url")
}

fn is_true(section: &Node, key: &str) -> bool {
    section.get(key).is_some_and(|it| Cursor::root(it, &Log::default()).boolean() == Some(true))
}

fn is_set(section: &Node, key: &str) -> bool {
    section.get(key).is_some_and(|it| !it.is_null() && it.text() != Some(""))
}

fn wraps_around(weekdays: &str) -> bool {
    let days = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];
    let index = |day: &str| days.iter().position(|it| day.to_lowercase().starts_with(it));
    weekdays.split_once(':').is_some_and(|(first, last)| index(first) > index(last))
}
