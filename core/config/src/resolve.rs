//! Turns the parsed file into the configuration that the node runs on: resolves names across
//! sections, applies inherited options and builds the integrations.

use alloc::{
    borrow::ToOwned as _,
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_client::redactor::Redactor;
use campana_integrations::{Integration, Kind};
use campana_labels::{Labels, Matcher, Matchers, Op};
use campana_model::{
    inhibit,
    interval::{Intervals, TimeInterval},
    on_call::{Person, Schedules},
    route::{Draft, GROUP_INTERVAL, GroupBy, REPEAT_INTERVAL, Tree},
};
use campana_yaml::{Problem, decode::SourceLocation};

use crate::{
    Config, LoadOptions, OnFailure, Receiver, Warning, dump, extensions,
    raw::{
        File,
        inhibit::{InhibitRule, Side},
        receiver,
        receiver::FALLBACK_AFTER,
        route::Route,
    },
    source::file_problem,
};

/// Resolves a file. The caller, which has the source text, sets the hash.
///
/// # Errors
/// All validation errors that involve several sections.
pub(super) fn resolve(
    file: &mut File,
    extensions_file: &mut extensions::File,
    rules: &LoadOptions,
    warnings: Vec<Warning>,
) -> Result<Config, Vec<Problem>> {
    let mut checks = Checks { problems: Vec::new(), warnings };
    for (field, text) in file.global.conflicts() {
        checks.problems.push(file.global_spot.problem(field, text));
    }
    checks.inherit(file);
    let original = Arc::from(dump::dump(file));
    let mut extensions = extensions_file.resolve(file, &mut checks.problems);
    let file = &*file;
    let names = checks.receiver_names(file);
    let intervals = checks.intervals(file);
    let Some(root) = &file.route else {
        let text = "no routes provided; add at least `route: {receiver: NAME}`";
        checks.problems.push(file_problem(text.to_owned()));
        return Err(checks.problems);
    };
    checks.root(root);
    checks.route(root, &names, &intervals);
    checks.fallbacks(file, &names);
    for receiver in &file.receivers {
        receiver.check(&mut checks.problems);
    }
    if !checks.problems.is_empty() {
        checks.problems.sort_by_key(|problem| (problem.line, problem.column));
        extensions.relocate_errors(&mut checks.problems);
        return Err(checks.problems);
    }
    checks.timing(root, (GROUP_INTERVAL, REPEAT_INTERVAL), rules.retention);
    let notifies = |receiver: &&receiver::Receiver| {
        !receiver.entries.is_empty() || extensions.schedules.target(&receiver.name).is_some()
    };
    let pageable = file.receivers.iter().filter(notifies).map(|receiver| &*receiver.name);
    let tree = Tree::with_pages(draft(root), pageable);
    let mut used: BTreeSet<&str> = tree.iter().map(|route| &*route.receiver).collect();
    extensions_file.warn_of_receivers(&used);
    extensions.routed_receivers = extensions_file.new_among(&used);
    for name in used.clone() {
        used.extend(extensions.steps.named(name).iter().map(|it| &**it));
    }
    used.extend(extensions.schedules.people().flat_map(Person::receivers).map(|it| &**it));
    used.extend(extensions.schedules.iter().map(|it| &*it.fallback));
    let (by_name, mut pending) = (file.receivers_by_name(), Vec::from_iter(used.iter().copied()));
    while let Some(name) = pending.pop() {
        let fallback = fallback_chain(&by_name, name).next().map(|it| &*it.receiver);
        pending.extend(fallback.filter(|it| used.insert(it)));
    }
    let build = |raw: &receiver::Receiver| {
        build_receiver(raw, &extensions.schedules, used.contains(&*raw.name))
    };
    let receivers = Vec::from_iter(file.receivers.iter().map(build));
    let integrations = receivers.iter().map(|receiver| (&receiver.name, &receiver.integrations));
    Ok(Config {
        outline: Arc::new(crate::outline::Outline::new(&tree, integrations)),
        receiver_indexes: crate::index_receivers(&receivers),
        original,
        hash: 0,
        resolve_timeout: file.global.resolve_timeout.0,
        template_globs: file.templates.clone(),
        templates: None,
        receivers,
        inhibit_rules: file.inhibit_rules.iter().map(build_rule).collect(),
        intervals,
        tracing: file.tracing.clone(),
        event_recorder: file.event_recorder.clone(),
        warnings: checks.warnings,
        untold: Vec::new(),
        failures: Vec::new(),
        reader_view: Default::default(),
        broken_templates: 0,
        document: None,
        replies: crate::replies::ReplySettings::of(&file.receivers),
        lints: Vec::new(),
        path_locations: Arc::default(),
        expanded: Redactor::default(),
        local: campana_base::time::zone::LocalZone::default(),
        tree,
        extensions,
        replaced: BTreeMap::new(),
        template_files: BTreeMap::new(),
        limits: file
            .receivers
            .iter()
            .filter_map(|receiver| Some((receiver.name.clone(), receiver.limit.as_ref()?.value)))
            .collect(),
    })
}

struct Checks {
    problems: Vec<Problem>,
    warnings: Vec<Warning>,
}

impl Checks {
    /// Fills in the settings that integrations inherit from `global`.
    fn inherit(&mut self, file: &mut File) {
        let mut slashed = Vec::new();
        for entry in file.receivers.iter_mut().flat_map(|receiver| &mut receiver.entries) {
            slashed.push(match &entry.kind {
                Kind::Opsgenie(config) if config.api_url.0.is_empty() => "opsgenie",
                Kind::Wechat(config) if config.api_url.0.is_empty() => "wechat",
                Kind::Victorops(config) if config.api_url.0.is_empty() => "victorops",
                _ => "",
            });
            if let Err(text) = entry.kind.inherit(&file.global) {
                self.problems.push(entry.spot.problem("", text));
            }
        }
        // As in Alertmanager, an inherited URL is printed as it is used, with a trailing slash.
        let global = &mut file.global;
        for (name, url) in [
            ("opsgenie", &mut global.opsgenie_api_url),
            ("wechat", &mut global.wechat_api_url),
            ("victorops", &mut global.victorops_api_url),
        ] {
            if slashed.contains(&name) {
                *url = url.with_slash();
            }
        }
    }

    fn receiver_names<'a>(&mut self, file: &'a File) -> BTreeSet<&'a str> {
        let mut names = BTreeSet::new();
        for receiver in &file.receivers {
            if !names.insert(&*receiver.name) {
                let text = format!(
                    "notification config name {:?} is not unique; rename one of the receivers",
                    receiver.name
                );
                self.problems.push(receiver.spot.problem("name", text));
            }
        }
        names
    }

    fn intervals(&mut self, file: &File) -> Intervals {
        let mut intervals = Intervals::new();
        let muting = file.mute_time_intervals.iter().map(|raw| ("mute time interval", raw));
        for (what, raw) in
            muting.chain(file.time_intervals.iter().map(|raw| ("time interval", raw)))
        {
            let interval = TimeInterval { specs: raw.specs.clone() };
            if intervals.insert(Arc::from(&*raw.name), interval).is_some() {
                let text = format!("{what} {:?} is not unique; rename one of them", raw.name);
                self.problems.push(raw.spot.problem("name", text));
            }
        }
        intervals
    }

    /// Checks the rules that apply only to the root route.
    fn root(&mut self, root: &Route) {
        let mut refuse = |is_wrong: bool, field: &str, text: &str| {
            if is_wrong {
                self.problems.push(root.spot.problem(field, text));
            }
        };
        refuse(
            root.receiver.is_empty(),
            "receiver",
            "root route must specify a default receiver; add receiver: NAME",
        );
        let matchers =
            !(root.equal.is_empty() && root.regex.is_empty() && root.matchers.is_empty());
        refuse(matchers, "", "root route must not have any matchers; move them to a child route");
        refuse(
            !root.mute.is_empty(),
            "mute_time_intervals",
            "root route must not have any mute time intervals; move them to a child route",
        );
        refuse(
            !root.active.is_empty(),
            "active_time_intervals",
            "root route must not have any active time intervals; move them to a child route",
        );
        refuse(
            root.continues,
            "continue",
            "cannot have continue in root route; remove it, every alert starts at the root",
        );
    }

    /// Checks the names that a route and its descendants refer to.
    fn route(&mut self, route: &Route, receivers: &BTreeSet<&str>, intervals: &Intervals) {
        if !route.receiver.is_empty() && !receivers.contains(&*route.receiver) {
            let hint = match receivers.len() {
                0 => String::from("define it under receivers"),
                1..=10 => {
                    let known: Vec<&str> = receivers.iter().copied().collect();
                    format!("defined receivers: {}", known.join(", "))
                }
                _ => String::from("define it under receivers, or check the spelling"),
            };
            let name = &route.receiver;
            let text = format!("undefined receiver {name:?} used in route; {hint}");
            self.problems.push(route.receiver_spot.problem("receiver", text));
        }
        for (name, location) in route.active.iter().chain(&route.mute) {
            if intervals.get(name).is_none() {
                let text = format!(
                    "undefined time interval {name:?} used in route; define it under time_intervals"
                );
                self.problems.push(location.problem("", text));
            }
        }
        route.routes.iter().for_each(|child| self.route(child, receivers, intervals));
    }

    /// Checks that fallback receivers are defined and do not form a cycle.
    fn fallbacks(&mut self, file: &File, names: &BTreeSet<&str>) {
        let by_name = file.receivers_by_name();
        for receiver in &file.receivers {
            let Some(on_failure) = &receiver.on_failure else { continue };
            let other = &on_failure.receiver;
            let text = if !names.contains(&**other) {
                format!("undefined receiver {other:?}; define it under receivers")
            } else if fallback_chain(&by_name, &receiver.name)
                .any(|it| it.receiver == receiver.name)
            {
                let name = &receiver.name;
                format!(
                    "the fallback receivers form a cycle back to {name:?}; use a different \
                         receiver"
                )
            } else {
                continue;
            };
            self.problems.push(on_failure.spot.problem("receiver", text));
        }
    }

    /// Warns about timers that do not behave as they read.
    fn timing(&mut self, route: &Route, parent: (Duration, Duration), retention: Duration) {
        let interval = route.group_interval.unwrap_or(parent.0);
        let repeat = route.repeat_interval.unwrap_or(parent.1);
        if route.group_interval.is_some() || route.repeat_interval.is_some() {
            if repeat > retention {
                self.warn(
                    &route.spot,
                    "repeat_interval is greater than the data retention period. \
                    It can lead to notifications being repeated more often than expected.",
                );
            }
            if repeat < interval {
                self.warn(
                    &route.spot,
                    "repeat_interval is less than group_interval. \
                    Notifications will not repeat until the next group_interval.",
                );
            }
        } else if parent == (GROUP_INTERVAL, REPEAT_INTERVAL)
            && repeat > retention
            && route.spot.path.as_ref() == "route"
        {
            self.warn(
                &route.spot,
                "repeat_interval is greater than the data retention period. \
                It can lead to notifications being repeated more often than expected.",
            );
        }
        route.routes.iter().for_each(|child| self.timing(child, (interval, repeat), retention));
    }

    fn warn(&mut self, location: &SourceLocation, text: &str) {
        self.warnings.push(Warning(location.problem("", text)));
    }
}

/// Returns the fallback chain of a receiver: its fallback, the fallback of that one, and so on.
fn fallback_chain<'a, 'm>(
    all: &'m BTreeMap<&'a str, &'a receiver::Receiver>,
    name: &str,
) -> impl Iterator<Item = &'a receiver::OnFailure> + use<'a, 'm> {
    let of = |name: &str| all.get(name).and_then(|it| it.on_failure.as_ref());
    // The length is bounded because a cycle would never end.
    core::iter::successors(of(name), move |it| of(&it.receiver)).take(all.len())
}

fn draft(raw: &Route) -> Draft {
    let arcs = |names: &[(String, SourceLocation)]| {
        names.iter().map(|(name, _)| Arc::from(&**name)).collect::<Vec<Arc<str>>>()
    };
    let mut labels = BTreeMap::new();
    for (name, value) in &raw.labels {
        labels.insert(Arc::from(&**name), Arc::from(&**value));
    }
    Draft {
        receiver: (!raw.receiver.is_empty()).then(|| Arc::from(&*raw.receiver)),
        matchers: all_matchers(&raw.equal, &raw.regex, &raw.matchers),
        continues: raw.continues,
        group_by: raw.group_by.as_ref().map(|names| {
            if names.iter().any(|name| name == "...") {
                return GroupBy::All;
            }
            let mut names: Vec<Arc<str>> = names.iter().map(|n| Arc::from(&**n)).collect();
            names.sort();
            GroupBy::Names(names)
        }),
        group_wait: raw.group_wait,
        group_interval: raw.group_interval,
        repeat_interval: raw.repeat_interval,
        mute_time_intervals: arcs(&raw.mute),
        active_time_intervals: arcs(&raw.active),
        labels,
        children: raw.routes.iter().map(draft).collect(),
    }
}

/// Combines the three forms of matchers. `match_re` expressions include their anchors in the value,
/// because route and group keys show them that way.
fn all_matchers(
    equal: &[(String, String)],
    regex: &[(String, String)],
    matchers: &[Matcher],
) -> Vec<Matcher> {
    let mut all = matchers.to_vec();
    let new = |name: &str, op, value: &str| {
        Matcher::new(name, op, value).expect("expressions were compiled when they were read")
    };
    all.extend(equal.iter().map(|(name, value)| new(name, Op::Equal, value)));
    let wrapped = regex.iter().map(|(name, value)| new(name, Op::Regex, &format!("^(?:{value})$")));
    all.extend(wrapped);
    all
}

fn build_rule(raw: &InhibitRule) -> inhibit::Rule {
    let side =
        |side: &Side| Matchers::sorted(all_matchers(&side.equal, &side.regex, &side.matchers));
    inhibit::Rule {
        name: (!raw.name.is_empty()).then(|| Arc::from(&*raw.name)),
        source: side(&raw.source),
        target: side(&raw.target),
        equal: raw.equal.iter().map(|name| Arc::from(&**name)).collect(),
    }
}

fn build_receiver(raw: &receiver::Receiver, schedules: &Schedules, used: bool) -> Receiver {
    let mut integrations = Vec::new();
    let mut next = BTreeMap::new();
    for entry in &raw.entries {
        let index = next.entry(entry.kind.name()).or_insert(0_u32);
        integrations.push(Arc::new(Integration::new(entry.kind.clone(), *index)));
        *index += 1;
    }
    let name: Arc<str> = Arc::from(&*raw.name);
    let labels = Labels::from_pairs(raw.labels.iter().cloned());
    let on_failure = raw.on_failure.as_ref().map(|it| OnFailure {
        receiver: Arc::from(&*it.receiver),
        after: it.after.unwrap_or(FALLBACK_AFTER),
        is_default: false,
    });
    let on_failure = on_failure.or_else(|| {
        let receiver = schedules.schedule_of(&name)?.fallback.clone();
        Some(OnFailure { receiver, after: FALLBACK_AFTER, is_default: true })
    });
    let resolve_muted = raw.resolve_muted.unwrap_or(true);
    let sets_resolve_muted = raw.resolve_muted.is_some();
    Receiver { name, labels, resolve_muted, sets_resolve_muted, on_failure, integrations, used }
}
