//! Compares two runs of the same history: which receivers got which alerts, and when.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    vec::Vec,
};
use core::time::Duration;

use campana_base::time::{Timestamp, duration::format_prometheus, rfc3339::utc_millis};
use campana_config::Config;
use campana_labels::Labels;
use campana_model::on_call::{Period, heartbeat::ALERT_NAME};
use campana_storage::history::{GapCause, RecordedHistory, ReplayInput};

use super::{
    inhibitors::Inhibitors,
    past::Slot,
    tally::{ByBytes, Episode, Tally},
};

pub use campana_snapshot::compared::{Changed, Comparison, Counts, Difference};

/// Tolerance for times when two runs are compared, which allows for request latency.
#[doc(hidden)]
pub const REPLAY_TOLERANCE: Duration = Duration::from_secs(5);

/// Adds a note if other cluster members sent some notifications; their positions are not known.
pub fn note_peers(comparison: &mut Comparison, replay_input: &ReplayInput) {
    if replay_input.had_peers {
        let text =
            "other cluster members sent some notifications; in both runs one member sends all";
        comparison.notes.push(text.into());
    }
}

/// Compares the notifications of two runs from `since` on.
pub fn compare(
    before: &RecordedHistory,
    after: &RecordedHistory,
    new: &Config,
    since: Timestamp,
) -> Comparison {
    let [before, after] = [before, after].map(|history| {
        let mut tally = Tally::new(since, Timestamp::MAX, new.local.clone());
        tally.add(history);
        tally
    });
    compare_tallies([&before, &after], new, &BTreeMap::new())
}

/// The integrations that received an alert, each with the first time.
type Received<'a> = BTreeMap<&'a Slot, i64>;

/// Compares two runs. `unsendable` has the errors of integrations of the second one.
pub(super) fn compare_tallies(
    tallies: [&Tally; 2],
    new: &Config,
    unsendable: &BTreeMap<Slot, String>,
) -> Comparison {
    let mut comparison = Comparison::default();
    let mut episodes: BTreeMap<_, [Option<&Episode>; 2]> = BTreeMap::new();
    for (side, tally) in tallies.into_iter().enumerate() {
        for ((receiver, _), counts) in tally.slots.iter().filter(|(_, counts)| counts.all() > 0) {
            let sum = &mut comparison.receivers.entry(receiver.clone()).or_default()[side];
            (sum.day, sum.night) = (sum.day + counts.day, sum.night + counts.night);
        }
        for (labels, episode) in tally.episodes() {
            episodes.entry((labels, episode.starts_at)).or_default()[side] = Some(episode);
        }
    }
    comparison.alerts = episodes.len();
    let (mut inhibitors, mut inhibited) = (Inhibitors::new(tallies[1], &new.inhibit_rules), 0);
    for ((ByBytes(labels), posted_start), sides) in episodes {
        // An alert that is posted with only an end has that as its start.
        let seen = sides.iter().flatten().map(|episode| episode.seen_at);
        let starts_at = seen.fold(posted_start, i64::min);
        let received = |times: fn(&Episode) -> &[(usize, i64)]| -> [Received<'_>; 2] {
            [0, 1].map(|side| {
                let times = sides[side].into_iter().flat_map(times);
                times.map(|(slot, at)| (&tallies[side].slots[*slot].0, *at)).collect()
            })
        };
        let [was, is] = received(|it| &it.received);
        let (difference, why) = if let Some(difference) = differ(&was, &is) {
            let (at, mut is_inhibited) = (Timestamp::from_micros(starts_at), false);
            let inhibitor = |wait: Duration| {
                let due = (Timestamp::from_micros(sides[1]?.seen_at) + wait).as_micros();
                sides[1].filter(|it| it.ended_at.is_none_or(|end| due < end))?;
                inhibitors.find(labels, due).inspect(|_| is_inhibited = true)
            };
            let why = explain(new, (labels, at), &is, unsendable, inhibitor);
            inhibited += usize::from(is_inhibited && difference == Difference::Lost);
            (difference, why)
        } else if let Some(delay) = resolution_delay(received(|it| &it.resolved)) {
            (delay, "its resolved notification is delayed".into())
        } else {
            continue;
        };
        comparison.changed.push(Changed {
            labels: labels.clone(),
            starts_at: Timestamp::from_micros(starts_at),
            why,
            difference,
            before: names(&was, &is),
            after: names(&is, &was),
        });
    }
    if inhibited > 0 {
        let lost = comparison.lost();
        comparison.notes.push(format!(
            "inhibition rules mute {inhibited} of the {lost} that would reach nobody, which may \
             be intended"
        ));
    }
    let rank = |it: &Changed| match it.difference {
        Difference::Lost => 0,
        Difference::Elsewhere if it.losers().next().is_some() => 1,
        Difference::Later(_) => 2,
        Difference::Elsewhere => 3,
        Difference::New => 4,
        Difference::Earlier(_) => 5,
    };
    comparison.changed.sort_by_key(|it| (rank(it), it.starts_at));
    comparison
}

/// Returns the receiver names of one side. A receiver whose integrations differ from those on the
/// other side is listed once per integration.
fn names(side: &Received<'_>, other: &Received<'_>) -> Vec<String> {
    let name = |(receiver, integration): &Slot| {
        let is_its = |slot: &&&Slot| slot.0 == *receiver;
        let others = || other.keys().filter(is_its);
        if others().next().is_none() || others().eq(side.keys().filter(is_its)) {
            receiver.clone()
        } else {
            format!("{receiver} {integration}")
        }
    };
    let mut names: Vec<String> = side.keys().map(|slot| name(slot)).collect();
    names.dedup();
    names
}

/// Returns the worst difference.
fn differ(was: &Received<'_>, is: &Received<'_>) -> Option<Difference> {
    match (was.is_empty(), is.is_empty()) {
        (true, true) => return None,
        (false, true) => return Some(Difference::Lost),
        (true, false) => return Some(Difference::New),
        (false, false) => {}
    }
    if was.keys().any(|slot| !is.contains_key(slot)) {
        return Some(Difference::Elsewhere);
    }
    let longest = |sign: i64| {
        let shifts = was.iter().filter_map(|(slot, at)| u64::try_from(sign * (is[slot] - at)).ok());
        shifts.map(Duration::from_micros).max().filter(|shift| *shift > REPLAY_TOLERANCE)
    };
    let gain = (is.len() > was.len()).then_some(Difference::Elsewhere);
    longest(1).map(Difference::Later).or(gain).or_else(|| longest(-1).map(Difference::Earlier))
}

/// Returns the longest delay of a resolved notification that both runs send.
fn resolution_delay([mut was, is]: [Received<'_>; 2]) -> Option<Difference> {
    was.retain(|slot, _| is.contains_key(slot));
    differ(&was, &is).filter(|it| matches!(it, Difference::Later(_)))
}

/// Explains where `config` routes an alert, or why the alert is not delivered. `inhibitor` returns
/// the rule and the alert that inhibit it some time after its arrival.
fn explain<'a>(
    config: &Config,
    (labels, at): (&Labels, Timestamp),
    received: &Received<'_>,
    unsendable: &BTreeMap<Slot, String>,
    mut inhibitor: impl FnMut(Duration) -> Option<(usize, &'a Labels)>,
) -> String {
    let mut ids = Vec::new();
    config.tree.matches(labels, &mut ids);
    let mut reasons = Vec::new();
    if labels.get("alertname") == Some(ALERT_NAME) {
        let mut heartbeats = config.extensions().heartbeats.as_slice().iter();
        // The alert of an unlisted sender has further labels.
        let has = |(name, value): (&str, &str)| labels.get(name) == Some(value);
        let own = heartbeats.find(|heartbeat| heartbeat.alert_labels.iter().all(has));
        reasons.push(match own.map(|heartbeat| &heartbeat.period) {
            Some(Period::Switch) => "its heartbeat has no timeout".into(),
            Some(Period::Timeout(timeout)) => {
                format!("its heartbeat has the timeout {}", format_prometheus(*timeout))
            }
            Some(Period::Schedule(schedule)) => {
                format!("its heartbeat has the schedule {}", schedule.describe())
            }
            None => "no heartbeat raises an alert with these labels".into(),
        });
    }
    for route in ids.into_iter().map(|id| config.tree.route(id)) {
        let muted = config.muted_by(route, at);
        let is_its = |slot: &Slot| config.extensions().schedules.leads_to(&route.receiver, &slot.0);
        let failed = unsendable.keys().find(|slot| is_its(slot) && !received.contains_key(slot));
        let reason = if config.discards(&route.receiver) {
            format!("receiver {} has no integrations", route.receiver)
        } else if let Some(name) = muted.first() {
            format!("the time interval {name} mutes it for {}", route.receiver)
        } else if let Some(window) = config.muting_windows(labels, at).next() {
            format!("the maintenance window {} mutes it", window.name)
        } else if let Some((receiver, integration)) = failed {
            format!("{receiver} {integration} cannot render or address a notification")
        } else if config.tree.is_for_pages(route.id) {
            format!("it is a page by hand that goes to {}", route.receiver)
        } else if received.keys().any(|slot| is_its(slot)) {
            let wait = format_prometheus(route.group_wait);
            format!("{} notifies {} after {wait}", route.key, route.receiver)
        } else if let Some((rule, source)) = inhibitor(route.group_wait) {
            format!("it is inhibited by {source} (inhibit_rules[{rule}])")
        } else {
            let rule = config.inhibit_rules.iter().position(|rule| rule.target.matches(labels));
            let rule = rule.map(|index| format!(" (inhibit_rules[{index}] targets it)"));
            let (rule, receiver) = (rule.unwrap_or_default(), &route.receiver);
            let is_for_person = config.extensions().schedules.target(receiver).is_some();
            let other = if is_for_person { "is acknowledged or resolves" } else { "resolves" };
            format!("it is muted{rule}, or {other} before {receiver} would be notified")
        };
        reasons.push(reason);
        let policies = config.extensions().steps.matching(&route.receiver, labels);
        let mut steps = Vec::from_iter(policies.flat_map(|it| &it.steps));
        steps.sort_by_key(|it| it.after);
        reasons.extend(steps.iter().map(|it| {
            format!("it escalates to {} after {}", it.receiver, format_prometheus(it.after))
        }));
    }
    reasons.dedup();
    reasons.join("; ")
}

/// The result of comparing a replay with the recorded notifications.
#[derive(Clone, Debug, Default)]
pub struct Verdict {
    /// The number of recorded notifications.
    pub told: usize,
    /// How many of them the replay reproduced.
    pub same: usize,
    /// The notifications that only one side has, in chronological order.
    pub differences: Vec<String>,
}

/// A delivered notification, identified by its time, integration and alerts.
struct Notification {
    at: i64,
    who: String,
    alerts: BTreeSet<String>,
    is_found: bool,
}

fn notifications(history: &RecordedHistory, since: i64, until: i64) -> Vec<Notification> {
    let all = history.notifications().map(|(at, notification)| (at.as_micros(), notification));
    all.filter(|(at, notification)| (since..=until).contains(at) && notification.is_delivered())
        .map(|(at, notification)| Notification {
            at,
            who: format!(
                "{}/{}",
                history.text(notification.receiver),
                history.text(notification.integration)
            ),
            alerts: history
                .notified_alerts(notification)
                .iter()
                .map(|(alert, resolved)| {
                    let state = if *resolved { "resolved " } else { "" };
                    format!("{state}{}", history.labels(*alert))
                })
                .collect(),
            is_found: false,
        })
        .collect()
}

/// Compares a replay with the recorded notifications. Times within `slack` count as equal, because
/// a notification at the edge of the period may fall on either side of it.
pub fn verify(
    then: &RecordedHistory,
    replayed: &RecordedHistory,
    (since, until): (Timestamp, Timestamp),
    slack: Duration,
) -> Verdict {
    // The response to a request may have come after the last record before a gap.
    let gaps = then.gaps(since, until).into_iter().filter(|gap| gap.cause != GapCause::Stopped);
    let unknown: Vec<_> =
        gaps.map(|gap| (gap.from - slack).as_micros()..=gap.from.as_micros()).collect();
    let slack = i64::try_from(slack.as_micros()).unwrap_or(i64::MAX);
    let (since, until) = (since.as_micros(), until.as_micros());
    let mut then = notifications(then, since + slack, until - slack);
    let mut now = notifications(replayed, since, until);
    let mut verdict = Verdict { told: then.len(), ..Verdict::default() };
    // The replayed notifications with the same integration and alerts, in chronological order.
    let mut identical: BTreeMap<(String, BTreeSet<String>), Vec<usize>> = BTreeMap::new();
    for (index, notification) in now.iter().enumerate() {
        identical
            .entry((notification.who.clone(), notification.alerts.clone()))
            .or_default()
            .push(index);
    }
    for notification in &mut then {
        let Some(indexes) = identical.get(&(notification.who.clone(), notification.alerts.clone()))
        else {
            continue;
        };
        let first = indexes.partition_point(|index| now[*index].at < notification.at - slack);
        let near =
            indexes[first..].iter().take_while(|index| now[**index].at <= notification.at + slack);
        let free = near.filter(|index| !now[**index].is_found);
        if let Some(index) =
            free.min_by_key(|index| (now[**index].at - notification.at).abs()).copied()
        {
            (now[index].is_found, notification.is_found) = (true, true);
            verdict.same += 1;
        }
    }
    now.retain(|notification| !unknown.iter().any(|span| span.contains(&notification.at)));
    let inner =
        |it: &&Notification| (since + slack..=until - slack).contains(&it.at) && !it.is_found;
    let mut differences: Vec<(i64, String)> = Vec::new();
    for (list, what) in [(&then, "only in history"), (&now, "only in the replay")] {
        differences.extend(list.iter().filter(inner).map(|it| {
            let alerts: Vec<&str> = it.alerts.iter().map(|it| &**it).collect();
            let text = format!(
                "{} {what}: {} {}",
                utc_millis(Timestamp::from_micros(it.at)),
                it.who,
                alerts.join(", ")
            );
            (it.at, text)
        }));
    }
    differences.sort();
    verdict.differences = differences.into_iter().map(|(_, text)| text).collect();
    verdict
}
