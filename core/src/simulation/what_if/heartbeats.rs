//! The `HeartbeatMissing` alerts under another configuration.
//!
//! A replay has no beats; it posts the recorded alerts. For a heartbeat whose settings differ,
//! those are replaced with the alerts that follow from the recorded gaps between its beats.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::{ops::Range, time::Duration};

use campana_base::time::{Stamp, Timestamp, duration::format_prometheus};
use campana_config::{Config, split_extensions};
use campana_dispatch::on_call::run_rules;
use campana_labels::Labels;
use campana_model::{
    alert::Alert,
    nflog::Key,
    on_call::{
        Heartbeat,
        heartbeat::{ALERT_NAME, HEARTBEAT_GAP_DIVISOR, IS_MISSING, NAME_LABEL},
    },
};
use campana_storage::{
    history::{
        Step, TICK,
        script::{Action, LONG, Script, Scripted},
    },
    persist::RunLength,
};

use crate::simulation::{ReplayError, past::read_recorded_config};

/// How the heartbeats of a candidate differ from the recorded ones.
#[derive(Debug, Default)]
pub(super) struct Changes {
    /// The script of the candidate, unless it is the recorded one.
    pub(super) script: Option<Script>,
    /// The alerts that start at another time: labels, new start and recorded start.
    pub(super) moved: Vec<(Labels, Timestamp, Timestamp)>,
    /// The heartbeats whose alerts cannot be predicted, each with the reason.
    pub(super) unknown: BTreeSet<String>,
}

/// A period without beats.
#[derive(Clone, Copy, Debug)]
struct Gap {
    /// The last beat.
    from: Timestamp,
    /// The next beat, if there was one.
    until: Option<Timestamp>,
    /// The start of the recorded alert, if there was one.
    raised: Option<Timestamp>,
    /// Whether the job reported a failure, which no timeout delays.
    has_failed: bool,
}

/// The recorded versions of each heartbeat, with the times at which they were loaded.
type Versions = BTreeMap<Key, Vec<(Timestamp, Arc<Heartbeat>)>>;

/// The digests of the settings that have decided which runs of each heartbeat were due.
type Digests = BTreeMap<Key, BTreeSet<u64>>;

/// Compares the heartbeats of a candidate with those of a script.
///
/// # Errors
/// A recorded configuration is invalid.
pub(super) fn compare(script: &Script, candidate: &Config) -> Result<Changes, ReplayError> {
    let ((recorded, digests), mut changes) = (versions(script)?, Changes::default());
    let new = candidate.extensions().heartbeats.as_slice();
    let new: BTreeMap<Key, &Heartbeat> = new.iter().map(|it| (it.id().encode(), &**it)).collect();
    let with_senders =
        if new.is_empty() { BTreeSet::new() } else { with_failed_senders(script, &recorded) };
    for (key, it) in &new {
        let versions = recorded.get(key).map_or(&[][..], Vec::as_slice);
        let has_senders = with_senders.contains(&*it.name);
        let why = unknown(it, versions, script, has_senders);
        let of = if it.expect.is_empty() { String::new() } else { format!(" of {}", it.expect) };
        changes.unknown.extend(why.map(|why| format!("heartbeat {}{of}: {why}", it.name)));
    }
    for (key, versions) in &recorded {
        let new = new.get(key).copied();
        // A window that excuses runs changes the alerts too.
        let has_same_runs = |new| digests[key] == [run_rules(candidate, new).digest()].into();
        if versions.iter().all(|(_, it)| Some(&**it) == new) && new.is_some_and(has_same_runs) {
            continue;
        }
        let gaps = gaps(script, key, versions);
        let script = changes.script.get_or_insert_with(|| script.clone());
        remove(script, &versions.iter().map(|(_, it)| it.alert_labels.nflog_hash()).collect());
        for (heartbeat, gap) in new.into_iter().flat_map(|it| gaps.iter().map(move |gap| (it, gap)))
        {
            let start = gap
                .raised
                .filter(|_| gap.has_failed)
                .unwrap_or(run_rules(candidate, heartbeat).deadline_after(gap.from));
            if add(script, heartbeat, start, gap) {
                changes
                    .moved
                    .extend(gap.raised.map(|old| (heartbeat.alert_labels.clone(), start, old)));
            }
        }
    }
    changes.script.iter_mut().for_each(|it| it.steps.sort_by_key(|step| step.at));
    Ok(changes)
}

fn versions(script: &Script) -> Result<(Versions, Digests), ReplayError> {
    let later = script.steps.iter().filter_map(|step| match &step.action {
        Action::Config(chain) => Some((step.at, chain.text())),
        Action::Restart(restart) => Some((step.at, restart.config.clone())),
        _ => None,
    });
    let (mut all, mut digests) = (Versions::new(), Digests::new());
    let texts =
        [(script.replay_input.begins, script.first.config.clone())].into_iter().chain(later);
    // Most reloads keep the extensions, and the request that starts a job waits for this.
    let (mut parsed, mut heartbeats) = (String::new(), Vec::new());
    for (at, text) in texts.filter(|(_, text)| text.contains("heartbeats")) {
        let Some(extensions) = split_extensions(&text).1 else { continue };
        if extensions != parsed {
            let config = read_recorded_config(&text, &script.first.flags)?;
            heartbeats = config.extensions().heartbeats.as_slice().to_vec();
            for heartbeat in &heartbeats {
                let digest = run_rules(&config, heartbeat).digest();
                digests.entry(heartbeat.id().encode()).or_default().insert(digest);
            }
            parsed = extensions.into();
        }
        for it in &heartbeats {
            all.entry(it.id().encode()).or_default().push((at, it.clone()));
        }
    }
    Ok((all, digests))
}

/// Returns why the recorded gaps do not determine the alerts of a heartbeat.
fn unknown(
    new: &Heartbeat,
    versions: &[(Timestamp, Arc<Heartbeat>)],
    script: &Script,
    has_senders: bool,
) -> Option<String> {
    let longest = versions.iter().map(|(_, old)| old.period.tolerance()).max().unwrap_or_default();
    let recorded = longest / HEARTBEAT_GAP_DIVISOR;
    let differs =
        |old: &Heartbeat| old.period != new.period || old.alert_labels != new.alert_labels;
    match versions.first() {
        None => Some("it is new, and history has none of its beats".to_string()),
        Some(_) if versions.iter().any(|(_, it)| it.matchers != new.matchers) => {
            Some("history has only the beats that its earlier matchers selected".to_string())
        }
        Some(_) if versions.iter().any(|(_, recorded)| recorded.texts != new.texts) => {
            Some("history has no requests to search for success_text and failure_text".to_string())
        }
        Some(_) if !new.is_switch() && versions.iter().any(|(_, old)| old.is_switch()) => {
            Some("history has no gaps of a heartbeat without a timeout".to_string())
        }
        Some(_) if new.period.tolerance() < recorded => {
            Some(format!("history has only gaps of more than {}", format_prometheus(recorded)))
        }
        Some((at, it)) if *at > script.replay_input.begins && **it != *new => {
            Some("history has its beats for only a part of the period".to_string())
        }
        Some(_) if has_senders && versions.iter().any(|(_, old)| differs(old)) => {
            Some("the alerts of its unlisted senders are replayed as they were".to_string())
        }
        Some(_) => None,
    }
}

/// Returns the beat before an alert's `start`. A schedule allows many; a recorded one goes first.
fn last_beat(
    heartbeat: &Heartbeat,
    start: Timestamp,
    recorded: &[(Timestamp, Timestamp)],
) -> Timestamp {
    let mut beats = recorded.iter().map(|(_, beat)| *beat);
    let beat = beats.rfind(|beat| *beat < start);
    beat.filter(|beat| heartbeat.period.deadline_after(*beat) == start)
        .unwrap_or_else(|| heartbeat.period.beat_before(start))
}

/// Returns the names of the heartbeats for which history has the alert of an unlisted sender.
fn with_failed_senders<'a>(script: &'a Script, recorded: &Versions) -> BTreeSet<&'a str> {
    let versions = recorded.values().flatten();
    let own = BTreeSet::from_iter(versions.map(|(_, old)| old.alert_labels.as_bytes()));
    let posted = script.steps.iter().filter_map(|step| alert_of(&step.action));
    let labels = script.replay_input.saved.alerts.iter().chain(posted).map(|alert| &alert.labels);
    labels
        .filter(|labels| labels.get("alertname") == Some(ALERT_NAME))
        .filter(|labels| !own.contains(labels.as_bytes()))
        .filter_map(|labels| labels.get(NAME_LABEL))
        .collect()
}

/// Returns the gaps of a heartbeat: those of its recorded alerts, and the shorter recorded ones.
fn gaps(script: &Script, key: &Key, versions: &[(Timestamp, Arc<Heartbeat>)]) -> Vec<Gap> {
    let (mut gaps, mut shorter): (Vec<Gap>, _) = (Vec::new(), Vec::new());
    let begins = script.replay_input.begins;
    let mut alerts = Vec::from_iter(script.replay_input.saved.alerts.iter().map(|it| (begins, it)));
    for step in &script.steps {
        match &step.action {
            Action::BeatGap(gap) if gap.0 == *key => shorter.push((gap.1, gap.2)),
            action => alerts.extend(alert_of(action).map(|it| (step.at, it))),
        }
    }
    for (at, alert) in alerts {
        let mut raising = versions.iter().filter(|(_, it)| it.alert_labels == alert.labels);
        let Some((_, old)) = raising.rfind(|(since, _)| *since <= at) else { continue };
        let start = alert.starts_at.at;
        let has_failed =
            alert.annotations.get("summary").is_some_and(|it| !it.contains(IS_MISSING));
        match gaps.last_mut().filter(|it| it.until.is_none()) {
            Some(open) => open.until = alert.is_resolved(at).then_some(at),
            None if alert.is_resolved(at) => {}
            None => gaps.push(Gap {
                from: last_beat(old, start, &shorter),
                until: None,
                raised: Some(start),
                has_failed,
            }),
        }
    }
    for (from, until) in shorter {
        // Reloads may have resolved the alert before the beat, and raised it again.
        let is_it = |it: &mut Gap| {
            !it.has_failed && it.raised.is_some_and(|start| from <= start && start <= until)
        };
        let raised = gaps.extract_if(.., is_it).filter_map(|it| it.raised).min();
        gaps.push(Gap { from, until: Some(until), raised, has_failed: false });
    }
    gaps
}

fn alert_of(action: &Action) -> Option<&Alert> {
    match action {
        Action::Step(Step::Alert(it))
        | Action::Expire(it)
        | Action::Rejoin(it)
        | Action::Annotate(it)
        | Action::NewStart(it, _)
        | Action::Repeat(it) => Some(it),
        Action::Repost(repost) => Some(&repost.0),
        _ => None,
    }
}

/// Removes the alerts with these hashes.
fn remove(script: &mut Script, hashes: &BTreeSet<u64>) {
    let is_it = |alert: &Alert| hashes.contains(&alert.labels.nflog_hash());
    for step in &mut script.steps {
        if let Action::Extend(alerts, _) = &mut step.action {
            alerts.retain(|it| !hashes.contains(&it.hash));
        }
    }
    script.steps.retain(|step| !alert_of(&step.action).is_some_and(is_it));
    let restarts = script.steps.iter_mut().filter_map(|step| match &mut step.action {
        Action::Restart(restart) => Some(&mut restart.saved),
        _ => None,
    });
    for saved in restarts.chain([&mut script.first.saved, &mut script.replay_input.saved]) {
        saved.alerts.retain(|it| !is_it(it));
    }
}

/// Adds the alert of a timeout that ends at `start`, unless the next beat comes before the server
/// would raise it. Returns whether it was added.
fn add(
    script: &mut Script,
    heartbeat: &Heartbeat,
    start: Timestamp,
    &Gap { from, until: beat, has_failed, .. }: &Gap,
) -> bool {
    let grace = if has_failed { Duration::ZERO } else { heartbeat.grace() };
    let at = raised_at(script, from..start, grace);
    let end = beat.unwrap_or(script.replay_input.ends);
    if end <= at {
        return false;
    }
    let alert = Alert {
        labels: heartbeat.alert_labels.clone(),
        annotations: Labels::empty(),
        generator_url: Default::default(),
        starts_at: Stamp::utc(start),
        ends_at: Stamp::utc(start + LONG),
        updated_at: at,
        timeout: false,
    };
    if at <= script.replay_input.begins {
        script.first.saved.alerts.push(alert.clone());
        script.replay_input.saved.alerts.push(alert.clone());
    }
    let mut posts = Vec::from([(at, alert.clone())]);
    for step in script.steps.iter_mut().filter(|step| at < step.at && step.at < end) {
        if let Action::Restart(restart) = &mut step.action {
            restart.saved.alerts.push(alert.clone());
            // A server posts the alert again when it starts.
            posts.push((step.at, alert.clone()));
        }
    }
    let resolved = beat.map(|at| (at, Alert { ends_at: Stamp::utc(at - TICK), ..alert.clone() }));
    // The alert is raised before a flush that is due at the same instant.
    let post = |(time, alert)| Scripted {
        at: time,
        late: if time == at { TICK } else { Duration::ZERO },
        action: Action::Step(Step::Alert(alert)),
    };
    script.steps.extend(posts.into_iter().chain(resolved).map(post));
    true
}

/// Returns the first time after a `timeout` at which the server ran and its `grace` was over. Short
/// runs since the last beat serve one grace period together.
fn raised_at(script: &Script, timeout: Range<Timestamp>, grace: Duration) -> Timestamp {
    let (begins, is_start) = (script.replay_input.begins, script.first.is_start);
    let first = begins + if is_start { grace } else { Duration::ZERO };
    let (mut at, mut down_since) = (timeout.end.max(first), None);
    let (mut started, mut served) = (is_start.then_some(begins), Duration::ZERO);
    for step in &script.steps {
        match step.action {
            Action::Step(Step::Stop) | Action::Pause => down_since = down_since.or(Some(step.at)),
            Action::Restart(_) => {
                let stopped = down_since.take().unwrap_or(step.at);
                let run = started.replace(step.at).filter(|it| *it >= timeout.start);
                let length = run.and_then(|it| RunLength::share(stopped.since(it), grace));
                served = length.map_or(Duration::ZERO, |it| (served + it).min(grace));
                if stopped <= at {
                    at = at.max(step.at + (grace - served));
                }
            }
            Action::Resume if down_since.take().is_some_and(|it| it <= at) && at < step.at => {
                at = step.at + grace;
            }
            _ => {}
        }
    }
    at
}
