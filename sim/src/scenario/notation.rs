//! The YAML form of scenarios, in which users write configuration tests. See
//! docs/TESTING-CONFIGS.md.

mod files;
mod inline;
mod on_call;
mod pages;

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use campana_config::TemplateFile;
use campana_core::{
    label::{Mode, Op, lookalike, parse, split_labels},
    time::{Timestamp, duration::parse_prometheus, rfc3339::parse_rfc3339, zone::LocalZone},
};
use campana_yaml::{Cursor, Log, Node, Problem, Value};

use self::files::{Files, Source};
use super::{
    ANY_TIME, AlertSelector, AlertSpec, Audience, Behaviour, Expected, ExpectedContent, Matcher,
    Scenario, Setup, SilenceSpec, Step, Timed, Window, at, between, expect::names_integration,
};

/// The default start time of a test: a Monday at midnight, UTC.
const BEGINS: Timestamp = Timestamp::from_parts(1_767_571_200, 0);
/// The lifetime of an alert that the test never resolves.
const LASTS: f64 = 10.0 * 366.0 * 86_400.0;
/// For how long after the last event repeats count, if an expectation has no time.
const REST: f64 = 3600.0;
/// The default duration of a silence.
const SILENCE_LASTS: f64 = 3600.0;
/// Disables the warm-up, so that groups flush from the start of a test.
const FLAG: &str = "--dispatch.warm-up=0s";

/// Reads files that a test names.
pub type ReadFile<'f> = dyn FnMut(&str) -> Result<String, String> + 'f;

/// Finds and reads the template files that some patterns match.
pub type Glob<'f> = dyn FnMut(&[String]) -> Result<Vec<TemplateFile>, String> + 'f;

/// The environment in which a test file is read.
pub struct Context<'a> {
    /// The path of the test file; paths in the file are relative to its directory.
    pub path: &'a str,
    /// The path and text of a configuration that replaces those with which the tests begin.
    pub config: Option<(&'a str, &'a str)>,
    /// The path and text of an extensions file that replaces those with which the tests begin.
    pub extensions: Option<(&'a str, &'a str)>,
    /// The time zone of the host.
    pub local_zone: LocalZone,
    /// Reads a configuration file.
    pub read_file: &'a mut ReadFile<'a>,
    /// Reads template files.
    pub glob: &'a mut Glob<'a>,
}

/// The keys that may be written without a value. Any other would check less than it seems to.
const MAY_BE_EMPTY: [&str; 11] = [
    "annotations",
    "events",
    "expect",
    "firing",
    "flags",
    "name",
    "resolved",
    "restart",
    "routes",
    "templates",
    "tests",
];

/// An alert as written in a test file.
struct Item {
    labels: BTreeMap<String, String>,
    annotations: BTreeMap<String, String>,
    lasts: Option<f64>,
    /// For how many seconds it has been firing when it is posted.
    age: Option<f64>,
}

impl Item {
    fn spec(&self) -> AlertSpec {
        let pairs = |map: &BTreeMap<String, String>| map.clone().into_iter().collect();
        let alert = AlertSpec::of(pairs(&self.labels)).ends(self.lasts.unwrap_or(LASTS));
        let alert = self.age.into_iter().fold(alert, |alert, age| alert.starts(-age));
        self.annotations.iter().fold(alert, |alert, (name, value)| alert.annotation(name, value))
    }
}

/// Returns whether an alert has all of these labels.
fn has(alert: &AlertSpec, labels: &BTreeMap<String, String>) -> bool {
    let is = |(name, value): (&String, &String)| {
        alert.labels().iter().any(|(known, it)| known == name && it == value)
    };
    labels.iter().all(is)
}

/// Reads the tests of a file. `config` replaces their initial configuration.
///
/// # Errors
/// All problems in the file, with their locations.
pub fn read(
    text: &str,
    config: Option<&str>,
    read_file: &mut ReadFile<'_>,
) -> Result<Vec<Scenario>, Vec<Problem>> {
    let context = Context {
        path: "",
        config: config.map(|text| ("config", text)),
        extensions: None,
        local_zone: LocalZone::default(),
        read_file: &mut |path| read_file(path),
        glob: &mut |_| Ok(Vec::new()),
    };
    read_in(text, context)
}

/// Reads the tests of every YAML document of a file.
///
/// # Errors
/// All problems in the file, with their locations.
pub fn read_in(text: &str, mut context: Context<'_>) -> Result<Vec<Scenario>, Vec<Problem>> {
    const NO_TESTS: &str = "no tests found; add them under `tests:` or `routes:`";
    let log = RefCell::new(Vec::new());
    let mut scenarios = Vec::new();
    for document in campana_config::split_documents(text) {
        let root = campana_yaml::load(&document).map_err(|problem| vec![problem])?;
        let Some(root) = root.filter(|root| !root.is_null()) else { continue };
        let root = Cursor::root(&root, &log);
        let complaints = root.complaints();
        let local_zone = context.local_zone.clone();
        let files = Files {
            main: context.config.map(Source::file),
            extensions: context.extensions.map(Source::file),
            setup: None,
        };
        let mut reader = Reader {
            context: &mut context,
            document: &document,
            log: &log,
            files,
            templates: None,
            local_zone,
        };
        let found = reader.file(&root);
        if found.is_empty() && root.complaints() == complaints {
            root.note(NO_TESTS);
        }
        scenarios.extend(found);
    }
    let mut problems = log.into_inner();
    if problems.is_empty() && scenarios.is_empty() {
        problems.push(Problem::new(1, 1, String::new(), NO_TESTS.into()));
    }
    problems.sort_by_key(|problem| (problem.line, problem.column));
    // An inline configuration is loaded again with each test's extensions.
    problems.dedup();
    if problems.is_empty() { Ok(scenarios) } else { Err(problems) }
}

/// Returns whether there is a value, and notes a problem if not.
fn has_value(value: &Cursor<'_>) -> bool {
    if value.node.is_null() {
        value.note("the value is missing");
    }
    !value.node.is_null()
}

/// Returns the values of a map with fixed keys.
fn fields<'a>(value: &Cursor<'a>, keys: &[&str]) -> BTreeMap<String, Cursor<'a>> {
    let mut found = BTreeMap::new();
    let visited = value.fields(keys, |key, at| {
        if MAY_BE_EMPTY.contains(&key) || has_value(&at) {
            found.insert(key.to_owned(), at);
        }
        Ok(())
    });
    visited.expect("the visitor never fails");
    found
}

/// Returns the elements of a list, or a single value as the only one.
fn elements<'a>(value: &Cursor<'a>) -> Vec<Cursor<'a>> {
    if !matches!(value.node.value, Value::List(_)) {
        return if value.node.is_null() { Vec::new() } else { vec![value.clone()] };
    }
    let mut found = Vec::new();
    let visited = value.items(|_, at| {
        found.extend(Some(at).filter(has_value));
        Ok(())
    });
    visited.expect("the visitor never fails");
    found
}

fn texts(value: &Cursor<'_>) -> Vec<String> {
    elements(value).iter().filter_map(Cursor::text).map(str::to_owned).collect()
}

/// Returns a map of strings.
fn pairs(value: &Cursor<'_>) -> BTreeMap<String, String> {
    let mut found = BTreeMap::new();
    let visited = value.entries(|name, at| {
        found.extend(
            has_value(&at)
                .then(|| at.text())
                .flatten()
                .map(|text| (name.to_owned(), text.to_owned())),
        );
        Ok(())
    });
    visited.expect("the visitor never fails");
    found
}

/// Reads alerts. Each is an alert name, a map of labels, or a map with `labels:` and further keys.
fn items(value: &Cursor<'_>) -> Vec<Item> {
    let read = |value: Cursor<'_>| {
        let is_long = |entries: &[(Node, Node)]| {
            let labels = entries.iter().find(|(key, _)| key.text() == Some("labels"));
            labels.is_some_and(|(_, value)| matches!(value.value, Value::Map(_)))
        };
        let none = BTreeMap::new();
        match &value.node.value {
            Value::Map(entries) if is_long(entries) => {
                let fields = fields(&value, &["labels", "annotations", "for", "age"]);
                Some(Item {
                    labels: fields.get("labels").map(pairs).unwrap_or_default(),
                    annotations: fields.get("annotations").map(pairs).unwrap_or_default(),
                    lasts: fields.get("for").and_then(span),
                    age: fields.get("age").and_then(span),
                })
            }
            Value::Map(_) => {
                let labels = pairs(&value);
                let is_setting = |(name, text): &(&String, &String)| match name.as_str() {
                    "for" | "age" | "at" => parse_prometheus(text).is_ok(),
                    name => name == "labels",
                };
                if let Some((name, _)) = labels.iter().find(is_setting) {
                    value.note(format!(
                        "`{name}:` would be a label here; put the labels into a map of their \
                         own, such as {{labels: {{alertname: A}}, for: 10m}}"
                    ));
                }
                Some(Item { labels, annotations: none, lasts: None, age: None })
            }
            _ => {
                let name = value.text()?.to_owned();
                if name.contains('=') {
                    value.note("this would be an alert name; write a map such as {team: db}");
                }
                let labels = [("alertname".to_owned(), name)].into();
                Some(Item { labels, annotations: none, lasts: None, age: None })
            }
        }
    };
    elements(value).into_iter().filter_map(read).collect()
}

/// Reads label sets that refer to posted alerts.
fn references(value: &Cursor<'_>) -> Vec<BTreeMap<String, String>> {
    let items = items(value);
    if items.iter().any(|item| item.lasts.or(item.age).is_some() || !item.annotations.is_empty()) {
        value.note(
            "only labels identify an alert here; `annotations:`, `for:` and `age:` are valid only \
                    in `post:`",
        );
    }
    items.into_iter().map(|item| item.labels).collect()
}

fn span(value: &Cursor<'_>) -> Option<f64> {
    match parse_prometheus(value.text()?) {
        Ok(span) => Some(span.as_secs_f64()),
        Err(error) => {
            value.note(format!("{error}; write a duration such as 1h30m"));
            None
        }
    }
}

fn time_zone(value: &Cursor<'_>) -> Option<LocalZone> {
    let text = value.text()?;
    let zone = LocalZone::parse(text);
    if zone.is_none() {
        value.note(format!("unknown time zone {text:?}; write a name such as Europe/Berlin"));
    }
    zone
}

/// Reads a point in time: a duration since the start, or an RFC 3339 timestamp.
fn moment(value: &Cursor<'_>, begins: Timestamp) -> Option<f64> {
    let text = value.text()?;
    if let Ok(stamp) = parse_rfc3339(text) {
        if stamp.at < begins {
            value.note("this time is before the start of the test; set `begins:` to start earlier");
            return None;
        }
        return Some(stamp.at.since(begins).as_secs_f64());
    }
    match parse_prometheus(text) {
        Ok(span) => Some(span.as_secs_f64()),
        Err(error) => {
            value.note(format!(
                "{error}; write a duration since the start such as 5m, or a timestamp such as \
                 2026-01-31T18:00:00+01:00"
            ));
            None
        }
    }
}

/// Reads the labels of a routing test: `team=db, severity=page`.
fn sample(value: &Cursor<'_>, text: &str) -> Option<Vec<(String, String)>> {
    let mut matchers = Vec::new();
    for label in split_labels(text) {
        match parse::matchers(Mode::default(), label) {
            Ok(parsed) => matchers.extend(parsed.matchers),
            Err(error) => {
                value.note(format!("{error}; write labels such as `team=db, severity=page`"));
                return None;
            }
        }
    }
    check_matcher_text(value, text, matchers.len());
    let mut names = BTreeSet::new();
    if let Some(repeated) = matchers.iter().find(|it| !names.insert(it.name())) {
        value.note(format!("the label {} is given twice; remove one", repeated.name()));
    }
    if matchers.iter().any(|matcher| matcher.op() != Op::Equal) {
        value.note("these are the labels of an alert, so only = is allowed");
        return None;
    }
    let labels = matchers.iter().map(|it| (it.name().to_owned(), it.value().to_owned()));
    Some(labels.collect())
}

/// Rejects a text that was parsed as `count` matchers, but looks like something else.
fn check_matcher_text(value: &Cursor<'_>, text: &str, count: usize) {
    // Every second part is within double quotes.
    let unquoted: String = text.replace("\\\"", "").split('"').step_by(2).collect();
    if let Some(why) = lookalike(text) {
        value.note(why);
    } else if split_labels(&text.replace("!~", "!=")).len() > count {
        value.note("separate matchers with commas, or put the value in double quotes");
    } else if ["='", "~'", "=="].iter().any(|it| unquoted.replace(' ', "").contains(it)) {
        value.note("a single quote or a second = would be part of the value; write team=\"db\"");
    }
}

/// Reads one YAML document.
struct Reader<'r, 'c> {
    context: &'r mut Context<'c>,
    /// The text of the document, with the line numbers of the file.
    document: &'r str,
    /// The problems of the file.
    log: &'r Log,
    /// The document's configuration or, while a test is read, that of its last event.
    files: Files,
    /// The patterns of template files that replace those of the configurations.
    templates: Option<Vec<String>>,
    /// The time zone of tests that name none.
    local_zone: LocalZone,
}

impl Reader<'_, '_> {
    fn file(&mut self, root: &Cursor<'_>) -> Vec<Scenario> {
        let keys = ["config", "extensions", "templates", "flags", "timezone", "routes", "tests"];
        let fields = fields(root, &keys);
        if let Some(zone) = fields.get("timezone").and_then(time_zone) {
            self.local_zone = zone;
        }
        let patterns = fields.get("templates").map(texts);
        self.templates = patterns.map(|all| all.iter().map(|it| self.resolve(it)).collect());
        let [main, extensions] = self.own_files(&fields);
        if self.replace_files(root, main, extensions).is_none() {
            return Vec::new();
        }
        let flags = fields.get("flags").map(texts).unwrap_or_default();
        let mut scenarios = Vec::new();
        if let Some(value) = fields.get("routes") {
            let visited = value.entries(|labels, receivers| {
                scenarios.extend(self.route(labels, &receivers, &flags));
                Ok(())
            });
            visited.expect("the visitor never fails");
        }
        for value in fields.get("tests").map(elements).unwrap_or_default() {
            let earlier = self.files.clone();
            scenarios.extend(self.test(&value, &flags));
            self.files = earlier;
        }
        scenarios
    }

    /// Returns `config` and `extensions`, except for those that the context replaces.
    fn own_files<'f, 'a>(
        &self,
        fields: &'f BTreeMap<String, Cursor<'a>>,
    ) -> [Option<&'f Cursor<'a>>; 2] {
        [("config", self.context.config), ("extensions", self.context.extensions)]
            .map(|(key, replacement)| fields.get(key).filter(|_| replacement.is_none()))
    }

    /// Resolves a path that is written in the test file.
    fn resolve(&self, path: &str) -> String {
        let directory = Path::new(self.context.path).parent().unwrap_or_else(|| Path::new(""));
        directory.join(path).to_string_lossy().into_owned()
    }

    fn begin(&self, value: &Cursor<'_>, name: &str, flags: &[String]) -> Option<(Scenario, Setup)> {
        let Some(setup) = self.files.setup.clone() else {
            value.note(
                "missing configuration; add `config:` to this test or at the top of the file",
            );
            return None;
        };
        let mut scenario = Scenario::new(name).config(setup.text.clone()).may_log_errors();
        scenario.sinks_are_receivers = true;
        scenario.heartbeats = Some(Vec::new());
        scenario.begins = Some(BEGINS);
        scenario.local_zone = self.local_zone.clone();
        scenario.flags = vec![FLAG.to_owned()];
        scenario.flags.extend_from_slice(flags);
        Some((scenario, setup))
    }

    /// Reads a routing-only test.
    fn route(&self, labels: &str, receivers: &Cursor<'_>, flags: &[String]) -> Option<Scenario> {
        let pairs = sample(receivers, labels)?;
        let (mut scenario, setup) = self.begin(receivers, labels, flags)?;
        let names = texts(receivers);
        scenario.setups = vec![setup];
        check_receivers(receivers, &names, &scenario.setups);
        scenario.allows_unexpected = true;
        let alert = AlertSpec::of(pairs.clone()).ends(LASTS);
        let routed = Step::Routed { labels: pairs, receivers: Some(names), is_inhibited: false };
        Some(scenario.step(Step::Post(vec![alert])).step(routed).until(0.0))
    }

    fn test(&mut self, value: &Cursor<'_>, flags: &[String]) -> Option<Scenario> {
        let keys = [
            "name",
            "config",
            "flags",
            "begins",
            "members",
            "events",
            "alerts",
            "expect",
            "others",
            "until",
            "timezone",
            "extensions",
            "heartbeats",
        ];
        let before = value.complaints();
        let fields = fields(value, &keys);
        let complaints = value.complaints();
        let [main, extensions] = self.own_files(&fields);
        if main.or(extensions).is_some() {
            self.replace_files(value, main, extensions)?;
        }
        let name = fields.get("name").and_then(Cursor::text).unwrap_or("test");
        let mut flags = flags.to_vec();
        flags.extend(fields.get("flags").map(texts).unwrap_or_default());
        let begun = (value.complaints() == complaints).then(|| self.begin(value, name, &flags));
        let (mut scenario, setup) = begun.flatten()?;
        let begins = fields.get("begins").and_then(|value| {
            let read = parse_rfc3339(value.text()?);
            let read = read.map_err(|error| {
                value.note(format!("{error}; write a timestamp such as 2026-01-31T18:00:00+01:00"));
            });
            Some(read.ok()?.at)
        });
        let begins = begins.unwrap_or(BEGINS);
        scenario.begins = Some(begins);
        if let Some(zone) = fields.get("timezone").and_then(time_zone) {
            scenario.local_zone = zone;
        }
        if let Some(members) = fields.get("members") {
            match members.unsigned().and_then(|count| u32::try_from(count).ok()) {
                Some(count @ 1..=9) => scenario.members = count,
                _ => members.note("the number of members must be from 1 to 9"),
            }
        }
        let mut setups = vec![setup];
        for value in fields.get("events").map(elements).unwrap_or_default() {
            self.event(&value, &mut scenario, begins, &mut setups);
        }
        if let Some(value) = fields.get("alerts") {
            alerts(value, &mut scenario, &setups);
        }
        scenario.steps.sort_by(|a, b| a.at.total_cmp(&b.at));
        scenario.heartbeats =
            Some(on_call::monitored(fields.get("heartbeats"), &scenario, &setups));
        scenario.until = fields.get("until").and_then(|value| moment(value, begins));
        if let Some(value) = fields.get("expect") {
            scenario.runs_until_idle = scenario.until.is_none();
            let posted = [posted(&scenario), on_call::missing_alerts(&scenario, &setups)].concat();
            let posted = [pages::alerts(&scenario, &posted), posted].concat();
            for value in elements(value) {
                let expected = expectation(&value, begins, &setups, &posted);
                scenario.expected.extend(expected);
            }
        } else if fields.contains_key("alerts") {
            scenario.allows_unexpected = true;
        } else {
            value.note("missing `expect:`; write `expect: []` if no notification may be sent");
        }
        match fields.get("others").map(|value| (value, value.text())) {
            None => {}
            Some((_, Some("allowed"))) => scenario.allows_unexpected = true,
            Some((value, _)) => {
                value.note(
                    "the only valid value is `allowed`; omit the key to fail on \
                            unexpected notifications",
                );
            }
        }
        let is_open = |it: &Expected| it.window.to >= ANY_TIME;
        if scenario.until.is_none() && scenario.expected.iter().any(is_open) {
            let last = scenario.steps.last().map_or(0.0, |timed| timed.at);
            scenario.until = Some(last + REST);
        }
        if value.complaints() == before {
            check_substance(value, &scenario);
        }
        scenario.setups = setups;
        Some(scenario)
    }

    /// Reads an event: its time and exactly one action.
    fn event(
        &mut self,
        value: &Cursor<'_>,
        scenario: &mut Scenario,
        begins: Timestamp,
        setups: &mut Vec<Setup>,
    ) {
        let actions = [
            "post", "resolve", "silence", "expire", "fails", "works", "reload", "restart", "lose",
            "return", "ack", "escalate", "page", "beat", "override",
        ];
        let keys: Vec<&str> = ["at"].into_iter().chain(actions).collect();
        let complaints = value.complaints();
        let mut fields = fields(value, &keys);
        // An event without `at:` directly follows the previous one.
        let last = scenario.steps.last().map_or(0.0, |timed| timed.at);
        let time = match fields.remove("at") {
            Some(time) => moment(&time, begins),
            None => Some(last),
        };
        let Some(time) = time else { return };
        let mut fields = fields.into_iter();
        let (Some((action, value)), None) = (fields.next(), fields.next()) else {
            if value.complaints() == complaints {
                value.note(format!(
                    "an event needs exactly one of these keys: {}",
                    actions.join(", ")
                ));
            }
            return;
        };
        let steps = match &*action {
            "post" | "resolve" if elements(&value).is_empty() => {
                value.note("the list of alerts is empty");
                return;
            }
            "resolve" => resolutions(&value, scenario),
            _ => Vec::from_iter(self.action(&action, &value, scenario, (time, begins), setups)),
        };
        let timed = |step| Timed { at: time, step, audience: Audience::All };
        scenario.steps.extend(steps.into_iter().map(timed));
    }

    fn action(
        &mut self,
        action: &str,
        value: &Cursor<'_>,
        scenario: &Scenario,
        (time, begins): (f64, Timestamp),
        setups: &mut Vec<Setup>,
    ) -> Option<Step> {
        let member = |value: &Cursor<'_>| {
            let number = u32::try_from(value.unsigned()?).unwrap_or(u32::MAX);
            if (1..=scenario.members).contains(&number) {
                return Some(number);
            }
            value.note(format!(
                "no such member; members are numbered from 1, and `members:` is {}",
                scenario.members
            ));
            None
        };
        let receiver = |value: &Cursor<'_>, behaviour: Behaviour| {
            let name = value.text()?.to_owned();
            check_receivers(value, std::slice::from_ref(&name), setups);
            Some(Step::SetBehaviour(name, behaviour))
        };
        Some(match action {
            "post" => Step::Post(items(value).iter().map(Item::spec).collect()),
            "silence" => Step::Silence(silence(value, time, begins)?),
            "expire" => {
                let name = value.text()?;
                let end = |timed: &Timed| match &timed.step {
                    Step::Acknowledge { name: own, .. } if own == name => {
                        Some(Step::ExpireAcknowledgement(name.into()))
                    }
                    Step::Override { name: own, .. } if own == name => {
                        Some(Step::EndOverride(name.into()))
                    }
                    Step::Silence(it) if it.name == name => Some(Step::ExpireSilence(name.into())),
                    _ => None,
                };
                // A name may be used again, and then means the later one.
                let found = scenario.steps.iter().rev().find_map(end);
                if found.is_none() {
                    value.note(format!(
                        "no earlier event creates the silence, ack or override {name:?}"
                    ));
                }
                found?
            }
            "ack" => on_call::acknowledgement(value)?,
            "escalate" => on_call::escalation(value, setups)?,
            "page" => pages::page(value, setups)?,
            "override" => on_call::schedule_override(value, begins, setups)?,
            "beat" => on_call::beat(value, setups)?,
            "fails" => receiver(value, Behaviour::Responds(503))?,
            "works" => receiver(value, Behaviour::Responds(200))?,
            "reload" => {
                let setup = self.reload(value)?;
                let text = setup.text.clone();
                setups.push(setup);
                Step::Reload { text, succeeds: true }
            }
            "restart" => match value.text() {
                None | Some("" | "true") => Step::Restart { clean: true },
                Some("kill") => Step::Restart { clean: false },
                Some(_) => {
                    value.note(
                        "write `restart:` for a graceful restart, or `restart: kill` for a crash",
                    );
                    return None;
                }
            },
            "lose" => Step::KillMember(member(value)?),
            _ => Step::StartMember(member(value)?),
        })
    }
}

/// Reads a `resolve`: a post of the alerts that it names, and a request for each name of pages.
fn resolutions(value: &Cursor<'_>, scenario: &Scenario) -> Vec<Step> {
    let posted = posted(scenario);
    let paged = pages::alerts(scenario, &posted);
    let (mut ended, mut steps) = (Vec::new(), Vec::new());
    for labels in references(value) {
        let meant = Vec::from_iter(posted.iter().filter(|alert| has(alert, &labels)));
        if pages::are_named_by(&labels) && paged.iter().any(|alert| has(alert, &labels)) {
            steps.push(Step::ResolvePages(labels));
        } else if meant.is_empty() {
            value.note(format!("no alert posted earlier matches {}", named(&labels)));
        }
        ended.extend(meant.into_iter().map(|alert| alert.clone().ends(0.0)));
    }
    steps.extend((!ended.is_empty()).then_some(Step::Post(ended)));
    steps
}

/// Rejects a test that would pass with every configuration.
fn check_substance(value: &Cursor<'_>, scenario: &Scenario) {
    let checks_routes = scenario.steps.iter().any(|it| matches!(it.step, Step::Routed { .. }));
    let has_page = scenario.steps.iter().any(|timed| matches!(timed.step, Step::Page { .. }));
    if posted(scenario).is_empty() && !has_page && scenario.heartbeats.iter().all(Vec::is_empty) {
        value.note("this test checks nothing: it posts no alert");
    } else if scenario.allows_unexpected && scenario.expected.is_empty() && !checks_routes {
        value.note("this test checks nothing: it expects nothing and allows everything");
    }
}

/// Returns the alerts that were posted as firing.
fn posted(scenario: &Scenario) -> Vec<AlertSpec> {
    let steps = scenario.steps.iter().filter_map(|timed| match &timed.step {
        Step::Post(alerts) => Some(alerts),
        _ => None,
    });
    steps.flatten().filter(|alert| !alert.is_resolved()).cloned().collect()
}

fn named(labels: &BTreeMap<String, String>) -> String {
    AlertSelector::Labels(labels.clone()).to_string()
}

fn check_receivers(value: &Cursor<'_>, names: &[String], setups: &[Setup]) {
    let receivers = setups.iter().flat_map(|setup| &setup.config.receivers);
    let known: Vec<&str> = receivers.map(|receiver| &*receiver.name).collect();
    for name in names.iter().filter(|name| !known.contains(&name.as_str())) {
        value.note(format!("unknown receiver {name:?}; defined receivers: {}", known.join(", ")));
    }
}

/// Parses the matchers of `owner`, which needs at least one.
fn matchers(value: &Cursor<'_>, texts: &[String], owner: &str) -> Option<Vec<Matcher>> {
    let mut matchers: Vec<Matcher> = Vec::new();
    for text in texts {
        match parse::matchers(Mode::default(), text) {
            Ok(parsed) => {
                check_matcher_text(value, text, parsed.matchers.len());
                matchers.extend(parsed.matchers.iter().map(Matcher::from));
            }
            Err(error) => value.note(format!("{error}; write matchers such as 'team=\"db\"'")),
        }
    }
    if matchers.is_empty() {
        value.note(format!("{owner} needs matchers, such as 'team=\"db\"'"));
        return None;
    }
    Some(matchers)
}

/// Reads a silence: only matchers, or a map with matchers, a name and times.
fn silence(value: &Cursor<'_>, time: f64, begins: Timestamp) -> Option<SilenceSpec> {
    let (texts, fields) = match &value.node.value {
        Value::Map(_) => {
            let fields = fields(value, &["name", "matchers", "starts", "for", "until"]);
            (fields.get("matchers").map(texts).unwrap_or_default(), fields)
        }
        _ => (texts(value), BTreeMap::new()),
    };
    let matchers = matchers(value, &texts, "a silence")?;
    let starts = fields.get("starts").and_then(|value| moment(value, begins));
    let starts = starts.map_or(0.0, |starts| (starts - time).max(0.0));
    let until = fields.get("until").and_then(|value| moment(value, begins));
    let ends = match (until, fields.get("for").and_then(span)) {
        (Some(_), Some(_)) => {
            value.note("set only one of `for:` and `until:`");
            return None;
        }
        (Some(until), None) => until - time,
        (None, Some(lasts)) => starts + lasts,
        (None, None) => starts + SILENCE_LASTS,
    };
    if ends <= starts {
        value.note("this silence ends before it begins");
        return None;
    }
    let name = fields.get("name").and_then(Cursor::text);
    let name = name.map_or_else(|| texts.join(", "), str::to_owned);
    Some(SilenceSpec::of(&name, matchers).starts(starts).ends(ends))
}

/// Reads a test of routing and inhibition: alerts that fire together, each with its expected
/// receivers.
fn alerts(value: &Cursor<'_>, scenario: &mut Scenario, setups: &[Setup]) {
    let mut posted = Vec::new();
    let mut checks = Vec::new();
    for value in elements(value) {
        let keys = ["labels", "annotations", "expected_receivers", "expected_inhibited"];
        let fields = fields(&value, &keys);
        let labels: Vec<(String, String)> =
            fields.get("labels").map(pairs).unwrap_or_default().into_iter().collect();
        let receivers = fields.get("expected_receivers").map(|value| {
            let names = texts(value);
            check_receivers(value, &names, setups);
            names
        });
        let is_inhibited = fields.get("expected_inhibited").and_then(Cursor::boolean);
        let annotations = fields.get("annotations").map(pairs).unwrap_or_default();
        let item =
            Item { labels: labels.iter().cloned().collect(), annotations, lasts: None, age: None };
        posted.push(item.spec());
        if receivers.is_some() || is_inhibited.is_some() {
            let is_inhibited = is_inhibited.unwrap_or(false);
            checks.push(Step::Routed { labels, receivers, is_inhibited });
        }
    }
    if checks.is_empty() {
        value.note("nothing is checked; add `expected_receivers:` or `expected_inhibited:`");
    }
    for step in [Step::Post(posted)].into_iter().chain(checks) {
        scenario.steps.push(Timed { at: 0.0, step, audience: Audience::All });
    }
}

/// Reads an expected notification.
fn expectation(
    value: &Cursor<'_>,
    begins: Timestamp,
    setups: &[Setup],
    posted: &[AlertSpec],
) -> Option<Expected> {
    let keys = [
        "at",
        "between",
        "receiver",
        "person",
        "via",
        "integration",
        "firing",
        "resolved",
        "group",
        "reason",
        "times",
    ];
    let complaints = value.complaints();
    let fields = fields(value, &keys);
    let alerts = |key: &str| -> Vec<AlertSelector> {
        let Some(value) = fields.get(key) else { return Vec::new() };
        references(value)
            .into_iter()
            .map(|wanted| {
                // Alerts sent to a fallback receiver have this additional label.
                let mut labels = wanted.clone();
                labels.remove("undelivered");
                if !posted.iter().any(|alert| has(alert, &labels)) {
                    let is = named(&wanted);
                    value.note(format!("no alert posted in this test matches {is}"));
                }
                AlertSelector::Labels(wanted)
            })
            .collect()
    };
    let mut content = ExpectedContent::of(alerts("firing"), alerts("resolved"));
    if content.selectors().next().is_none() && value.complaints() == complaints {
        value.note("missing alerts; add `firing:` or `resolved:`");
    }
    if let Some(value) = fields.get("group") {
        content = content.group(pairs(value));
    }
    if let Some(reason) = fields.get("reason").and_then(Cursor::text) {
        content = content.reason(reason);
    }
    let name = match (fields.get("receiver"), fields.get("person"), fields.get("via")) {
        (Some(receiver), None, None) => {
            let name = receiver.text()?.to_owned();
            check_receivers(receiver, std::slice::from_ref(&name), setups);
            name
        }
        (None, Some(person), via) => on_call::channel(person, via, setups)?,
        (Some(receiver), ..) => {
            receiver.note("set either `receiver:`, or `person:` and `via:`");
            return None;
        }
        (None, None, _) => {
            if value.complaints() == complaints {
                value.note("missing receiver; add `receiver:`");
            }
            return None;
        }
    };
    let window = match (fields.get("at"), fields.get("between")) {
        (None, None) => Window { from: 0.0, to: ANY_TIME },
        (Some(value), None) => at(moment(value, begins)?),
        (None, Some(value)) => {
            let ends: Vec<f64> =
                elements(value).iter().filter_map(|value| moment(value, begins)).collect();
            match ends[..] {
                [from, to] if from <= to => between(from, to),
                _ => {
                    value.note("write the earliest and the latest time, such as [30s, 5m]");
                    return None;
                }
            }
        }
        (Some(value), Some(_)) => {
            value.note("set only one of `at:` and `between:`");
            return None;
        }
    };
    let mut expected = Expected::new(&name, window, content);
    if let Some(value) = fields.get("integration") {
        expected.integrations = integrations(value, &name, setups);
    }
    if let Some(value) = fields.get("times") {
        expected.is_capped = true;
        let counts: Vec<usize> = elements(value)
            .iter()
            .filter_map(|value| usize::try_from(value.unsigned()?).ok())
            .collect();
        match counts[..] {
            [count] if count > 0 => (expected.count_min, expected.count_max) = (count, count),
            [count_min, count_max] if count_min <= count_max && count_max > 0 => {
                (expected.count_min, expected.count_max) = (count_min, count_max);
            }
            _ => {
                value.note("write a count of at least 1, or a minimum and a maximum such as [1, 3]")
            }
        }
    }
    Some(expected)
}

/// Reads the integrations that an expectation names.
fn integrations(value: &Cursor<'_>, receiver: &str, setups: &[Setup]) -> Vec<String> {
    let all = setups.iter().filter_map(|it| it.config.receiver(receiver));
    let ids = all.flat_map(|it| &it.integrations).map(|it| format!("{}[{}]", it.name, it.index));
    let ids = Vec::from_iter(BTreeSet::from_iter(ids));
    let known = if ids.is_empty() { "none".to_owned() } else { ids.join(", ") };
    let names = texts(value);
    if names.is_empty() {
        value.note(format!("name an integration; receiver {receiver:?} has: {known}"));
    }
    for name in names.iter().filter(|name| !ids.iter().any(|id| names_integration(name, id))) {
        value.note(format!("unknown integration {name:?}; receiver {receiver:?} has: {known}"));
    }
    names
}
