//! The command `history test`: converts a past incident into a configuration test.

mod anonymise;
mod files;
mod pages;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use campana_base::text::export::for_terminal;
use campana_config::Config;
use campana_core::{
    label::{Labels, Matcher, Op},
    simulation::past::read_recorded_config,
    time::{Stamp, Timestamp, duration::format_prometheus, zone::LocalZone},
};
use campana_host::files::glob;
use campana_model::{
    alert::Alert,
    on_call::{Acknowledgement, ManualEscalation, Override},
    page_label::{PAGE_LABEL, is_page},
    route::GroupBy,
    silence::Silence,
};
use campana_sim_world::scenario::{check::Notification, notation, simulated, time::duration_text};
use campana_storage::history::{
    AlertIndex, EventKind, Gap, GapCause, HistoryFilter, RecordedHistory, ReplayInput, Step,
    replay_input,
};
use campana_yaml::{Out, emit::Key};
use serde_json::Value;

use self::{
    files::{File, Files},
    pages::{Answer, Page, Pages},
};
use crate::{
    history::{query, read_history},
    model::ApiTime,
    session::{Failure, Session, now, print},
};

/// The maximum number of events in a test; more than that is not a single incident.
const EVENTS_MAX: usize = 2_000;

/// Prints the history of the selected alerts as a test.
pub(crate) fn test(session: &Session) -> Result<(), Failure> {
    let query = query(session)?;
    let until = query.until.unwrap_or_else(now);
    let history = read_history(session, query.since)?;
    let replay_input =
        replay_input(&history, query.since, until).ok_or("history has no record of this period")?;
    let mut reloads = replay_input.steps.iter().filter_map(|timed| match &timed.step {
        Step::Config(text) if timed.at <= query.since => Some(text),
        _ => None,
    });
    let recorded = reloads.next_back().unwrap_or(&replay_input.config);
    let config = read_recorded_config(recorded, &replay_input.flags)?;
    let files = Files::new(session, recorded)?;
    let mut crashes = history.gaps(replay_input.begins, replay_input.ends);
    crashes.retain(|gap| gap.cause == GapCause::Crashed);
    let pages = Pages::new(&history, &query, (replay_input.begins, replay_input.ends));
    let mut incident = Incident::new(&replay_input, &query, &config, &crashes, pages)?;
    incident.acknowledge(&history.acknowledgements());
    incident.add_escalations(&history);
    incident.add_overrides(history.overrides());
    // A receiver may exist only after a reload. An invalid file is reported when the test is run.
    if let Ok(tested) = read_recorded_config(&files.joined(), &replay_input.flags) {
        incident.events.retain(|(_, event)| match event {
            IncidentEvent::Fails(name) | IncidentEvent::Works(name) => {
                tested.receiver(name).is_some()
            }
            IncidentEvent::Paged(page) | IncidentEvent::Answered(Answer { page, .. }) => {
                tested.check_pageable(&page.receiver).is_ok()
            }
            IncidentEvent::Overridden(it) => {
                tested.roster(&Default::default()).defect(it).is_none()
            }
            _ => true,
        });
    }
    let gaps = history.gaps(incident.begins.max(replay_input.begins), incident.ends);
    incident.notes.extend(gaps.iter().map(|gap| gap.describe()));
    if replay_input.flags.split_whitespace().any(|word| word.starts_with("--")) {
        let flags = for_terminal(&replay_input.flags);
        incident.notes.push(format!("the test runs with default flags; the server had {flags}"));
    }
    incident.shorten(&config, &files.referred_texts());
    if session.switch("anonymise") {
        incident.anonymise(&config);
    }
    let delivered = Delivered::of(&history, &query);
    let mut test = incident.write(&files, &delivered)?;
    if test.uncovered > 0 {
        incident.is_exact = true;
        let exact = incident.write(&files, &delivered)?;
        if exact.uncovered < test.uncovered {
            test = exact;
        }
    }
    print(&test.text)
}

/// A generated test file.
struct Generated {
    text: String,
    /// How many deliveries of an alert to a receiver history has, and the test lacks.
    uncovered: usize,
}

/// The delivered notifications of history about the selected alerts.
#[derive(Default)]
struct Delivered {
    count: usize,
    /// The selected alerts that each receiver got as firing.
    firing: BTreeMap<String, BTreeSet<AlertIndex>>,
}

impl Delivered {
    fn of(history: &RecordedHistory, query: &HistoryFilter) -> Self {
        let mut all = Self::default();
        for event in history.select(query) {
            let EventKind::Notification(index) = event.kind else { continue };
            let notification = history.notification(index);
            if notification.is_delivered() {
                all.count += 1;
                let alerts = history.notified_alerts(notification).iter();
                let firing =
                    alerts.filter_map(|(alert, is_resolved)| (!is_resolved).then_some(*alert));
                let selected = firing.filter(|alert| query.matches(history.labels(*alert)));
                let receiver = history.text(notification.receiver).into_owned();
                all.firing.entry(receiver).or_default().extend(selected);
            }
        }
        all
    }
}

/// An event of an incident.
enum IncidentEvent {
    /// An alert fires, and started so long before.
    Fires(Labels, Duration),
    Resolves(Labels),
    /// An alert is acknowledged until this time.
    Acknowledged(Labels, Timestamp),
    /// Somebody escalates an alert by hand.
    Escalated(Labels, Arc<ManualEscalation>),
    Paged(Page),
    Answered(Answer),
    Overridden(Arc<Override>),
    Silenced(Box<Silence>),
    Fails(String),
    Works(String),
    /// A restart, and whether it follows a shutdown.
    Restarted(bool),
}

fn equal_matchers(labels: &Labels) -> Out {
    let equal = labels.iter().filter_map(|(name, it)| Matcher::new(name, Op::Equal, it).ok());
    Out::texts(equal.map(|it| it.to_string()))
}

/// The history of the selected alerts.
struct Incident {
    begins: Timestamp,
    ends: Timestamp,
    /// The time zone of the server.
    local_zone: LocalZone,
    events: Vec<(Timestamp, IncidentEvent)>,
    /// Notes on the parts that the test cannot reproduce.
    notes: Vec<String>,
    /// Whether the test has milliseconds and the ages of alerts. It is easier to read without.
    is_exact: bool,
}

impl Incident {
    fn new(
        replay_input: &ReplayInput,
        query: &HistoryFilter,
        config: &Config,
        crashes: &[Gap],
        pages: Pages,
    ) -> Result<Self, Failure> {
        let is_selected = |labels: &Labels| {
            !is_page(labels) && (query.matches(labels) || pages.has_copy_of(labels))
        };
        let targets = targets(replay_input, query.since, is_selected);
        let is_relevant = |labels: &Labels| {
            let mut rules = config.inhibit_rules.iter().filter(|rule| rule.source.matches(labels));
            is_selected(labels)
                || rules.any(|rule| targets.iter().any(|it| rule.inhibits(labels, it)))
        };
        let mut firing: BTreeSet<Vec<u8>> = BTreeSet::new();
        let mut events = Vec::new();
        let mut notes = pages.notes.clone();
        let since = query.since.max(replay_input.begins);
        let mut alert = |at: Timestamp, alert: &Alert, ends: bool| {
            let labels = &alert.labels;
            if is_page(labels) || !is_relevant(labels) {
                return;
            }
            let key = labels.as_bytes().to_vec();
            // Only a change of state is an event.
            if ends && firing.remove(&key) {
                events.push((at, IncidentEvent::Resolves(labels.clone())));
            } else if !ends && firing.insert(key) {
                events
                    .push((at, IncidentEvent::Fires(labels.clone(), at.since(alert.starts_at.at))));
            }
        };
        let mut others = Vec::new();
        for known in &replay_input.saved.alerts {
            alert(replay_input.begins, known, false);
        }
        for silence in &replay_input.saved.silences {
            others.push((replay_input.begins, IncidentEvent::Silenced(Box::new(silence.clone()))));
        }
        for timed in &replay_input.steps {
            match &timed.step {
                Step::Alert(it) => alert(timed.at, it, it.ends_at.at <= timed.at),
                Step::Silence(silence) => {
                    others.push((timed.at, IncidentEvent::Silenced(Box::new(silence.clone()))));
                }
                Step::Start if timed.at >= since => {
                    let is_clean =
                        !crashes.iter().any(|gap| gap.until.as_micros() == timed.at.as_micros());
                    others.push((timed.at, IncidentEvent::Restarted(is_clean)));
                }
                Step::Config(_) if timed.at > since => {
                    let at = ApiTime(Stamp::utc(timed.at)).text();
                    notes.push(format!("another configuration was loaded at {at}"));
                }
                Step::Clock(_) | Step::Config(_) | Step::Start | Step::Stop => {}
            }
        }
        for outage in replay_input.outages.iter().filter(|outage| outage.until > since) {
            others.push((outage.from, IncidentEvent::Fails(outage.receiver.clone())));
            // An outage that lasts until the last record has no known end.
            if outage.until < replay_input.ends {
                others.push((outage.until, IncidentEvent::Works(outage.receiver.clone())));
            }
        }
        events.extend(others);
        events.extend(pages.requests.into_iter().map(|page| (page.at, IncidentEvent::Paged(page))));
        let answers = pages.answers.into_iter();
        events.extend(answers.map(|answer| (answer.page.at, IncidentEvent::Answered(answer))));
        events.sort_by_key(|(at, _)| *at);
        // Episodes that ended before the period are not part of the incident.
        let mut over: BTreeSet<Vec<u8>> = BTreeSet::new();
        let kept = events.into_iter().rev().filter(|(at, event)| match event {
            IncidentEvent::Resolves(labels) if *at < since => {
                over.insert(labels.as_bytes().to_vec());
                false
            }
            IncidentEvent::Fires(labels, _) if *at < since => !over.remove(labels.as_bytes()),
            _ => true,
        });
        let mut events: Vec<(Timestamp, IncidentEvent)> = kept.collect();
        events.reverse();
        // Silences of other alerts do not matter.
        let mut seen: Vec<Labels> = Vec::new();
        for (_, event) in &events {
            if let IncidentEvent::Fires(labels, _) = event {
                seen.push(labels.clone());
            }
        }
        events.retain(|(_, event)| match event {
            IncidentEvent::Silenced(silence) => {
                seen.iter().any(|labels| silence.matcher_sets.iter().any(|set| set.matches(labels)))
            }
            _ => true,
        });
        // A copy can outlast its original, which a test then does not have.
        events.retain_mut(|(_, event)| match event {
            IncidentEvent::Paged(page) | IncidentEvent::Answered(Answer { page, .. })
                if !page.originals.is_empty() =>
            {
                page.originals.retain(|labels| seen.contains(labels));
                !page.originals.is_empty()
            }
            _ => true,
        });
        let is_alert = |(_, event): &&(Timestamp, IncidentEvent)| {
            matches!(event, IncidentEvent::Fires(..) | IncidentEvent::Paged(_))
        };
        let Some((first, _)) = events.iter().find(is_alert) else {
            return Err("no matching alert fired in this period".to_owned());
        };
        if events.len() > EVENTS_MAX {
            return Err(format!(
                "{} events are too many for a test; add matchers or use a later --since",
                events.len()
            ));
        }
        let first = (*first).max(since);
        let begins = Timestamp::from_parts(first.parts().0, 0);
        Ok(Self {
            begins,
            ends: replay_input.ends,
            local_zone: replay_input.local_zone(),
            events,
            notes,
            is_exact: false,
        })
    }

    /// Adds an event for each alert that an acknowledgement found firing.
    fn acknowledge(&mut self, all: &[Acknowledgement]) {
        for it in all.iter().filter(|it| it.starts_at <= self.ends) {
            let mut firing = BTreeMap::new();
            for (at, event) in &self.events {
                match event {
                    // An alert that is older than the history has a later event.
                    IncidentEvent::Fires(labels, age) if *at - *age <= it.starts_at => {
                        firing.entry(labels.nflog_hash()).or_insert_with(|| (labels.clone(), *at));
                    }
                    IncidentEvent::Resolves(labels) if *at <= it.starts_at => {
                        firing.remove(&labels.nflog_hash());
                    }
                    _ => {}
                }
            }
            for (labels, at) in it.alerts.iter().filter_map(|hash| firing.remove(hash)) {
                self.events
                    .push((at.max(it.starts_at), IncidentEvent::Acknowledged(labels, it.ends_at)));
            }
        }
        self.events.sort_by_key(|(at, _)| *at);
    }

    /// Adds an event for each alert of the incident that somebody has escalated.
    fn add_escalations(&mut self, history: &RecordedHistory) {
        let until = Some(self.ends);
        let period = HistoryFilter { since: self.begins, until, ..HistoryFilter::default() };
        let own = BTreeSet::from_iter(self.labels().map(|it| it.nflog_hash()));
        for event in history.escalation_events(&period) {
            let all = event.alerts.iter().map(|it| history.labels(*it));
            let all = all.filter(|it| own.contains(&it.nflog_hash()));
            let escalated = |labels: &Labels| {
                IncidentEvent::Escalated(labels.clone(), event.escalation.clone())
            };
            self.events.extend(all.map(|labels| (event.at, escalated(labels))));
        }
    }

    /// Adds an event for each override that applies during the incident.
    fn add_overrides(&mut self, mut all: Vec<Arc<Override>>) {
        all.retain(|it| it.starts_at <= self.ends && self.begins < it.ends_at);
        self.events
            .extend(all.into_iter().map(|it| (it.created_at, IncidentEvent::Overridden(it))));
        self.events.sort_by_key(|(at, _)| *at);
    }

    fn labels(&mut self) -> impl Iterator<Item = &mut Labels> {
        self.events.iter_mut().flat_map(|(_, event)| match event {
            IncidentEvent::Fires(labels, _)
            | IncidentEvent::Resolves(labels)
            | IncidentEvent::Escalated(labels, _)
            | IncidentEvent::Acknowledged(labels, _) => std::slice::from_mut(labels),
            IncidentEvent::Paged(page) | IncidentEvent::Answered(Answer { page, .. }) => {
                &mut page.originals[..]
            }
            _ => &mut [],
        })
    }

    fn silences(&self) -> impl Iterator<Item = &Matcher> {
        let silences = self.events.iter().filter_map(|(_, event)| match event {
            IncidentEvent::Silenced(silence) => Some(silence),
            _ => None,
        });
        silences.flat_map(|it| &it.matcher_sets).flat_map(|set| set.as_slice())
    }

    /// Removes the labels that affect no decision, as long as the alerts remain distinct. Labels
    /// that `file` mentions are kept, since a template may build an address from them.
    fn shorten(&mut self, config: &Config, file: &str) {
        let Some(mut needed) = needed(config) else { return };
        needed.extend(self.silences().map(|matcher| matcher.name().to_owned()));
        let all: BTreeSet<Vec<u8>> =
            self.labels().map(|labels| labels.as_bytes().to_vec()).collect();
        let names: BTreeSet<String> = self
            .labels()
            .flat_map(|labels| labels.iter().map(|(name, _)| name.to_owned()).collect::<Vec<_>>())
            .collect();
        needed.extend(names.iter().filter(|name| file.contains(name.as_str())).cloned());
        let mut others =
            names.into_iter().filter(|name| !needed.contains(name)).collect::<Vec<_>>();
        loop {
            let left: BTreeSet<Vec<u8>> = self
                .labels()
                .map(|labels| labels.filter(|name| needed.contains(name)).as_bytes().to_vec())
                .collect();
            if left.len() == all.len() {
                break;
            }
            let Some(next) = others.pop() else { return };
            needed.insert(next);
        }
        for labels in self.labels() {
            *labels = labels.filter(|name| needed.contains(name));
        }
    }

    /// Writes the test, with the notifications of the configuration as its expectations.
    fn write(&self, files: &Files<'_>, delivered: &Delivered) -> Result<Generated, Failure> {
        let events = self.events();
        let test = |expect: Out| {
            let begins = ApiTime(Stamp::utc(self.begins)).text();
            let name = format!("what happened on {}", &begins[..10]);
            map(vec![
                ("name", Out::text(&name)),
                ("begins", Out::Bare(begins)),
                ("events", Out::List(events.clone())),
                ("expect", expect),
                (
                    "until",
                    Out::Bare(duration_text(self.ends.since(self.begins).as_secs_f64().ceil())),
                ),
            ])
        };
        let file = |expect: Out| {
            let zone = Out::text(self.local_zone.text().unwrap_or("UTC"));
            let tests = Out::List(vec![test(expect)]);
            map([files.keys(), vec![("timezone", zone), ("tests", tests)]].concat()).emit()
        };
        let draft = file(Out::List(Vec::new()));
        let context = notation::Context {
            path: "",
            config: files.main.referred(),
            extensions: files.extensions.as_ref().and_then(File::referred),
            local_zone: self.local_zone.clone(),
            read_file: &mut |path| Err(format!("{path}: it is not needed")),
            // The recorded configuration names files of the server's host.
            glob: &mut |patterns| {
                if files.main.path.is_some() { glob(patterns) } else { Ok(Vec::new()) }
            },
        };
        let scenarios = notation::read_in(&draft, context).map_err(|problems| {
            let problems: Vec<String> = problems.iter().map(ToString::to_string).collect();
            format!("this incident cannot be written as a test: {}", problems.join("; "))
        })?;
        let mut notices = Vec::new();
        for scenario in &scenarios {
            notices.extend(simulated::notifications(scenario)?);
        }
        let mut out = format!(
            "# Generated from history: the alerts, and the notifications of this configuration.\n\
             # Notifications about these alerts: {} in history, {} in this test.\n",
            delivered.count,
            notices.len()
        );
        if delivered.count != notices.len() {
            out += "# The test also counts the alerts that inhibit these. Other alerts of the same \
                    groups,\n# rounded times or the notes below can explain a difference too.\n";
        }
        let mut uncovered = 0;
        for (receiver, alerts) in &delivered.firing {
            let bodies =
                notices.iter().filter(|it| it.sink == *receiver).map(|it| &it.body["alerts"]);
            let firing =
                bodies.filter_map(Value::as_array).flatten().filter(|it| it["status"] == "firing");
            let own = firing.map(|it| it["labels"].to_string()).collect::<BTreeSet<_>>().len();
            if own < alerts.len() {
                uncovered += alerts.len() - own;
                let (receiver, count) = (for_terminal(receiver), alerts.len());
                out += &format!(
                    "# Not covered: {receiver} received more alerts ({count}) than in this test ({own}).\n"
                );
            }
        }
        self.notes.iter().for_each(|note| out += &format!("# Note: {note}.\n"));
        Ok(Generated {
            text: out + &file(Out::List(notices.iter().map(expectation).collect())),
            uncovered,
        })
    }

    /// Returns a time of the test, in milliseconds.
    fn offset(&self, at: Timestamp) -> u128 {
        let millis = at.since(self.begins).as_millis();
        if self.is_exact { millis } else { (millis + 500) / 1000 * 1000 }
    }

    fn silence_yaml(&self, silence: &Silence, name: &str) -> Out {
        let matchers = silence.matcher_sets.first().map_or(&[][..], |set| set.as_slice());
        map(vec![
            ("name", Out::text(name)),
            ("matchers", Out::texts(matchers.iter().map(Matcher::to_string))),
            ("starts", duration(self.offset(silence.starts_at))),
            ("until", duration(self.offset(silence.ends_at))),
        ])
    }

    fn events(&self) -> Vec<Out> {
        let mut events: Vec<(u128, &str, Out)> = Vec::new();
        let mut silences: Vec<&str> = Vec::new();
        let mut page_count = 0;
        for (at, event) in &self.events {
            let offset = self.offset(*at);
            let (action, value) = match event {
                IncidentEvent::Fires(labels, age) if self.is_exact && age.as_secs() > 0 => (
                    "post",
                    map(vec![("labels", alert(labels)), ("age", duration(age.as_millis()))]),
                ),
                IncidentEvent::Fires(labels, _) => ("post", alert(labels)),
                IncidentEvent::Resolves(labels) => ("resolve", alert(labels)),
                IncidentEvent::Acknowledged(_, until) if self.offset(*until) <= offset => continue,
                IncidentEvent::Acknowledged(labels, until) => {
                    let matchers = equal_matchers(labels);
                    (
                        "ack",
                        map(vec![
                            ("matchers", matchers),
                            ("for", duration(self.offset(*until) - offset)),
                        ]),
                    )
                }
                IncidentEvent::Escalated(labels, request) => {
                    let mut fields = vec![("matchers", equal_matchers(labels))];
                    fields.push(("author", Out::text(&request.created_by)));
                    fields
                        .extend(request.receiver.iter().map(|name| ("receiver", Out::text(name))));
                    ("escalate", map(fields))
                }
                IncidentEvent::Paged(page) if page.originals.is_empty() => {
                    // A test has no texts of users, and the same text would be the same page.
                    page_count += 1;
                    let summary = Out::text(&format!("page {page_count}"));
                    (
                        "page",
                        map(vec![("receiver", Out::text(&page.receiver)), ("summary", summary)]),
                    )
                }
                IncidentEvent::Paged(page) => {
                    let receiver = Out::text(&page.receiver);
                    ("escalate", map(vec![("matchers", page.selection()), ("receiver", receiver)]))
                }
                IncidentEvent::Answered(answer) if self.offset(answer.until) <= offset => continue,
                IncidentEvent::Answered(Answer { page, until }) => {
                    let length = duration(self.offset(*until) - offset);
                    ("ack", map(vec![("matchers", page.own_selection()), ("for", length)]))
                }
                IncidentEvent::Overridden(it) => {
                    let (starts, until) =
                        (self.offset(it.starts_at).max(offset), self.offset(it.ends_at));
                    if until <= starts {
                        continue;
                    }
                    let fields = vec![
                        ("name", Out::text(&it.id)),
                        ("schedule", Out::text(&it.schedule)),
                        ("person", Out::text(&it.person)),
                        ("starts", duration(starts)),
                        ("until", duration(until)),
                    ];
                    ("override", map(fields))
                }
                IncidentEvent::Silenced(silence) => {
                    let id = &*silence.id.0;
                    let number = silences.iter().position(|known| *known == id);
                    let is_known = number.is_some();
                    let number = number.unwrap_or_else(|| {
                        silences.push(id);
                        silences.len() - 1
                    });
                    let name = format!("silence {}", number + 1);
                    if self.offset(silence.ends_at) <= self.offset(silence.starts_at.max(*at)) {
                        if !is_known {
                            continue;
                        }
                        ("expire", Out::text(&name))
                    } else {
                        ("silence", self.silence_yaml(silence, &name))
                    }
                }
                IncidentEvent::Fails(receiver) => ("fails", Out::text(receiver)),
                IncidentEvent::Works(receiver) => ("works", Out::text(receiver)),
                IncidentEvent::Restarted(true) => ("restart", Out::Bare("true".to_owned())),
                IncidentEvent::Restarted(false) => ("restart", Out::Bare("kill".to_owned())),
            };
            // Alerts that are posted or resolved at the same time share one event.
            match events.last_mut() {
                Some((last, same, Out::List(values)))
                    if *last == offset
                        && *same == action
                        && matches!(action, "post" | "resolve") =>
                {
                    values.push(value);
                }
                // Each integration of a receiver has its own outage.
                Some((last, same, known))
                    if (*last, *same) == (offset, action) && *known == value => {}
                _ if matches!(action, "post" | "resolve") => {
                    events.push((offset, action, Out::List(vec![value])));
                }
                _ => events.push((offset, action, value)),
            }
        }
        let events = events.into_iter();
        events.map(|(at, action, value)| map(vec![("at", duration(at)), (action, value)])).collect()
    }
}

/// Returns the distinct labels of the selected alerts that fired from `since` on.
fn targets(
    replay_input: &ReplayInput,
    since: Timestamp,
    is_selected: impl Fn(&Labels) -> bool,
) -> Vec<&Labels> {
    let known = replay_input.saved.alerts.iter().map(|alert| &alert.labels);
    let mut targets: BTreeMap<&[u8], &Labels> = known.map(|it| (it.as_bytes(), it)).collect();
    for timed in &replay_input.steps {
        let Step::Alert(alert) = &timed.step else { continue };
        if timed.at < since && alert.ends_at.at <= timed.at {
            targets.remove(alert.labels.as_bytes());
        } else {
            targets.insert(alert.labels.as_bytes(), &alert.labels);
        }
    }
    targets.into_values().filter(|labels| is_selected(labels)).collect()
}

fn map(entries: Vec<(&str, Out)>) -> Out {
    Out::Map(entries.into_iter().map(|(key, value)| (Key::text(key), value)).collect())
}

fn alert(labels: &Labels) -> Out {
    let entries = labels.iter().map(|(name, value)| (Key::text(name), Out::text(value)));
    Out::Map(entries.collect())
}

fn duration(millis: u128) -> Out {
    Out::Bare(format_prometheus(Duration::from_millis(u64::try_from(millis).unwrap_or(u64::MAX))))
}

fn expectation(notice: &Notification) -> Out {
    let alerts = |status: &str| -> Vec<Out> {
        let all = notice.body["alerts"].as_array().into_iter().flatten();
        let all = all.filter(|alert| alert["status"] == status);
        // The ID of a page is random.
        let labels = |alert: &Value| simulated::labels_of(alert).filter(|name| name != PAGE_LABEL);
        all.map(|alert| self::alert(&labels(alert))).collect()
    };
    // `at` has millisecond precision, and a retry does not fall on a whole millisecond.
    let millis = notice.at * 1e3;
    let time = if (millis - millis.round()).abs() < 1e-3 {
        ("at", Out::Bare(duration_text(millis.round() / 1e3 + 1e-7)))
    } else {
        let bounds = [notice.at.floor(), notice.at.ceil()];
        ("between", Out::List(bounds.map(|it| Out::Bare(duration_text(it))).into()))
    };
    let mut entries = vec![time, ("receiver", Out::text(&notice.sink))];
    for status in ["firing", "resolved"] {
        let alerts = alerts(status);
        if !alerts.is_empty() {
            entries.push((status, Out::List(alerts)));
        }
    }
    map(entries)
}

/// Returns all matchers of a configuration.
fn matchers(config: &Config) -> Vec<Matcher> {
    let routes = config.tree.into_iter().flat_map(|route| route.matchers.as_slice());
    let rules = config.inhibit_rules.iter();
    let rules = rules.flat_map(|rule| rule.source.iter().chain(rule.target.iter()));
    let escalations = config.extensions().escalations.iter().flat_map(|it| it.matchers.iter());
    let windows = config.extensions().maintenance_windows.iter().flat_map(|it| it.matchers.iter());
    routes.chain(rules).chain(escalations).chain(windows).cloned().collect()
}

/// Returns the names of the labels that affect notifications; `None` if all do.
fn needed(config: &Config) -> Option<BTreeSet<String>> {
    let mut names: BTreeSet<String> =
        matchers(config).iter().map(|matcher| matcher.name().to_owned()).collect();
    names.insert("alertname".to_owned());
    for route in &config.tree {
        match &route.group_by {
            GroupBy::All => return None,
            GroupBy::Names(labels) => names.extend(labels.iter().map(ToString::to_string)),
        }
    }
    let equal = config.inhibit_rules.iter().flat_map(|rule| &rule.equal);
    names.extend(equal.map(ToString::to_string));
    Some(names)
}
