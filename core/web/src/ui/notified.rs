//! The notification status of each receiver for a problem.

use alloc::{string::String, sync::Arc, vec::Vec};

use campana_base::{id::AlertId, time::Timestamp};
use campana_model::{
    group::Group,
    health::{IntegrationKey, State},
    nflog::{Notified, hashes::sorted},
    on_call::Duty,
};
use campana_snapshot::Scratch;
use maud::{Html, html};

use super::{
    context::Context,
    formatting::{muting_intervals, of_total, short},
    layout::labelled_icon,
};

/// A receiver's notification status for a problem. Receivers are listed in the order of the
/// variants.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum DeliveryStatus {
    /// The receiver has been failing since this time.
    Failing(Timestamp),
    /// One of its integrations has got the alerts, and another is failing.
    Partial { failing_since: Timestamp, notified_at: Timestamp },
    /// The receiver will be notified at this time.
    Pending(Timestamp),
    /// The receiver was notified at this time.
    Notified(Timestamp),
    /// Time intervals mute the receiver; holds their description.
    Muted(String),
}

impl DeliveryStatus {
    /// Returns when an integration of the receiver has got the alerts, if one has.
    pub(super) const fn notified_at(&self) -> Option<Timestamp> {
        match *self {
            Self::Notified(at) | Self::Partial { notified_at: at, .. } => Some(at),
            Self::Failing(_) | Self::Pending(_) | Self::Muted(_) => None,
        }
    }

    pub(super) const fn is_failing(&self) -> bool {
        matches!(self, Self::Failing(_) | Self::Partial { .. })
    }
}

/// A receiver with its notification status.
#[derive(Clone, Debug)]
pub(super) struct ReceiverStatus {
    pub(super) receiver: Arc<str>,
    pub(super) status: DeliveryStatus,
    pub(super) duty: Option<Duty>,
    /// How many of the problem's alerts the receiver has got, and how many there are.
    pub(super) notified: usize,
    pub(super) total: usize,
}

/// The notification log entries of a fallback receiver (`on_failure`), which belong to no group.
pub(super) struct Fallback<'a> {
    pub(super) failed: &'a str,
    pub(super) receiver: &'a Arc<str>,
    entries: Vec<&'a Notified>,
}

impl Fallback<'_> {
    /// Returns when it was last notified of some alerts, and the hashes of those that it has got.
    pub(super) fn delivered(
        &self,
        cx: Context<'_>,
        alerts: &[AlertId],
    ) -> Option<(Timestamp, Vec<u64>)> {
        let hashes = cx.entries(alerts).into_iter().map(|it| it.nflog_hash);
        let sent =
            |hash| Some((self.entries.iter().find(|it| it.fires(hash))?.sent_at(hash), hash));
        let (times, got): (Vec<_>, _) = hashes.filter_map(sent).unzip();
        Some((times.into_iter().max()?, got))
    }

    pub(super) fn duty(&self, cx: Context<'_>) -> Option<Duty> {
        cx.view.roster().duty_of(self.receiver, core::iter::empty(), cx.now..cx.now)
    }
}

/// Returns the fallback receivers that are in the notification log.
pub(super) fn fallbacks(cx: Context<'_>) -> Vec<Fallback<'_>> {
    let mut all = Vec::new();
    let digests = cx.view.config.receivers.iter().filter_map(|receiver| receiver.digest());
    for (key, failed) in sorted(digests.collect()) {
        for receiver in sorted(cx.view.nflog.keys_of(&key).map(|it| &it.receiver).collect()) {
            let entries = cx.view.receiver_log(&key, receiver).into_iter().filter_map(|it| it.1);
            all.push(Fallback { failed, receiver, entries: entries.collect() });
        }
    }
    all
}

/// Returns the receivers and their status for each row of alerts. Visits every group once, and
/// examines only those that contain alerts of the rows.
pub(super) fn receiver_statuses(cx: Context<'_>, rows: &[&[AlertId]]) -> Vec<Vec<ReceiverStatus>> {
    let mut row_numbers: Vec<u32> = Vec::new();
    for (row, alerts) in (1..).zip(rows) {
        for id in *alerts {
            let at = id.0 as usize;
            if row_numbers.len() <= at {
                row_numbers.resize(at + 1, 0);
            }
            row_numbers[at] = row;
        }
    }
    // Each status comes with the alerts that the receiver has got, possibly in several groups.
    let mut found: Vec<Vec<(ReceiverStatus, Vec<u64>)>> = rows.iter().map(|_| Vec::new()).collect();
    let mut add = |row: usize,
                   receiver: &Arc<str>,
                   status,
                   got: Vec<u64>,
                   duty: &dyn Fn() -> Option<Duty>| {
        if let Some((to, known)) = found[row].iter_mut().find(|it| it.0.receiver == *receiver) {
            merge(&mut to.status, status);
            return known.extend(got);
        }
        let (receiver, duty, total) = (receiver.clone(), duty(), rows[row].len());
        found[row].push((ReceiverStatus { receiver, status, duty, notified: 0, total }, got));
    };
    for (_, group) in cx.view.groups.iter() {
        let mut met: Vec<(u32, Vec<AlertId>)> = Vec::new();
        for id in group.members.iter() {
            let row = row_numbers.get(id.0 as usize).copied().unwrap_or(0);
            if row == 0 {
                continue;
            }
            match met.iter_mut().find(|(known, _)| *known == row) {
                Some((_, alerts)) => alerts.push(*id),
                None => met.push((row, Vec::from([*id]))),
            }
        }
        for (row, alerts) in met {
            for receiver in cx.view.group_receivers(group, cx.now) {
                let Some((status, got)) = examine(cx, (group, receiver), &alerts) else {
                    continue;
                };
                let at = status.notified_at().unwrap_or(cx.now);
                let duty = || cx.view.duty((group, receiver), cx.view.alerts.get(alerts[0].0)?, at);
                add(row as usize - 1, receiver, status, got, &duty);
            }
        }
    }
    for fallback in fallbacks(cx) {
        for (row, alerts) in rows.iter().enumerate() {
            let Some((at, got)) = fallback.delivered(cx, alerts) else { continue };
            add(row, fallback.receiver, DeliveryStatus::Notified(at), got, &|| fallback.duty(cx));
        }
    }
    let finish = |all: Vec<(ReceiverStatus, Vec<u64>)>| {
        let counted =
            all.into_iter().map(|(to, got)| ReceiverStatus { notified: sorted(got).len(), ..to });
        let mut all = Vec::from_iter(counted);
        all.sort_by(|a, b| {
            match (&a.status, &b.status) {
                // The last one is most likely to have the alerts now.
                (DeliveryStatus::Notified(a), DeliveryStatus::Notified(b)) => b.cmp(a),
                (a, b) => a.cmp(b),
            }
            .then_with(|| a.receiver.cmp(&b.receiver))
        });
        all
    };
    found.into_iter().map(finish).collect()
}

/// Merges a receiver's status across groups. Unless it is failing, one notified group is enough.
fn merge(known: &mut DeliveryStatus, other: DeliveryStatus) {
    let rank = |status: &DeliveryStatus| match status {
        DeliveryStatus::Failing(_) => 0,
        DeliveryStatus::Partial { .. } => 1,
        DeliveryStatus::Notified(_) => 2,
        DeliveryStatus::Pending(_) => 3,
        DeliveryStatus::Muted(_) => 4,
    };
    if rank(&other) < rank(known) {
        *known = other;
    }
}

/// Returns the status of one of a group's receivers for some of its alerts; `None` if the receiver
/// has no integrations, or has got nothing and is not due to: its step is ahead, or an
/// acknowledgement stops its page.
pub(super) fn delivery_status(
    cx: Context<'_>,
    to: (&Group, &Arc<str>),
    alerts: &[AlertId],
) -> Option<DeliveryStatus> {
    examine(cx, to, alerts).map(|it| it.0)
}

/// As [`delivery_status`], with the hashes of the alerts that the receiver has got.
fn examine(
    cx: Context<'_>,
    (group, receiver): (&Group, &Arc<str>),
    alerts: &[AlertId],
) -> Option<(DeliveryStatus, Vec<u64>)> {
    let view = cx.view;
    let route = view.config.tree.route(group.route);
    let entries = view.receiver_log(&group.key, receiver);
    if entries.is_empty() {
        return None;
    }
    let stored = || alerts.iter().filter_map(|id| view.alerts.get(id.0));
    let hashes = Vec::from_iter(stored().map(|alert| alert.nflog_hash));
    let (mut last, mut fails, mut got) = (None, None, Vec::new());
    let mut complete_at = None;
    for (integration, entry) in entries {
        let known = got.len();
        got.extend(hashes.iter().filter(|hash| entry.is_some_and(|it| it.fires(**hash))));
        let own = entry.zip(got.get(known)).map(|(it, hash)| it.sent_at(*hash));
        last = last.max(own);
        if got.len() - known == hashes.len() {
            complete_at = complete_at.max(own);
            continue;
        }
        let slot = IntegrationKey { receiver: receiver.clone(), integration };
        if let Some(State::Fails { since, .. }) = view.health.get(&slot).map(|it| &it.state) {
            // The failing notifications leave muted alerts out.
            let mut scratch = Scratch::default();
            let mut muting = view.mutings(cx.now, &mut scratch);
            let mut lacking =
                stored().filter(|alert| entry.is_none_or(|entry| !entry.fires(alert.nflog_hash)));
            if view.muted_by(group, cx.now).is_empty()
                && lacking.any(|alert| !muting(alert).is_muted())
            {
                fails = Some(*since);
            }
        }
    }
    let is_step = *receiver != route.receiver
        && view
            .roster()
            .contacts(&route.receiver, cx.now)
            .all(|(delay, name)| name != receiver || !delay.is_zero());
    let has_due_step = |id: &AlertId| {
        view.alerts.get(id.0).is_some_and(|entry| {
            let steps = view.steps_to(receiver, (*id, entry), cx.now);
            steps.iter().any(|it| it.due_at <= cx.now)
                && !view.is_escalation_muted(*id, entry, cx.now)
        })
    };
    let is_acknowledged = |id: &AlertId| {
        view.alerts.get(id.0).is_some_and(|entry| view.acknowledgement(entry, cx.now).is_some())
    };
    // An acknowledgement stops every page but the first one to the route's own receiver, and that
    // one too if it is a call that takes turns.
    let is_stopped = || {
        let mut keys = view
            .config
            .receiver(receiver)
            .into_iter()
            .flat_map(|own| own.log_keys(group.key.clone()));
        alerts.iter().all(is_acknowledged)
            && (*receiver != route.receiver || keys.all(|key| view.config.queues_calls(&key)))
    };
    if last.is_none() && (is_step && !alerts.iter().any(has_due_step) || is_stopped()) {
        return None;
    }
    let muted = || Some(view.intervals_muting(group.route, cx.now)).filter(|it| !it.is_empty());
    let failing = fails.map(|failing_since| match complete_at {
        Some(notified_at) => DeliveryStatus::Partial { failing_since, notified_at },
        None => DeliveryStatus::Failing(failing_since),
    });
    let status = failing
        .or(last.map(DeliveryStatus::Notified))
        .or_else(|| muted().map(|it| DeliveryStatus::Muted(muting_intervals(&it))));
    let due = if is_step { cx.now } else { view.wall_at(group.next_flush) };
    Some((status.unwrap_or(DeliveryStatus::Pending(due)), got))
}

impl ReceiverStatus {
    /// Returns the name of the receiver's person, or else its own.
    fn name(&self) -> &str {
        self.duty.as_ref().and_then(|it| it.person.as_deref()).unwrap_or(&self.receiver)
    }

    /// Renders the receiver with an icon for its status.
    pub(super) fn show(&self, cx: Context<'_>) -> Html {
        let name = short(self.name(), 60);
        let (class, icon, meaning, more) = match &self.status {
            DeliveryStatus::Failing(since) => {
                ("to bad", "bad", alloc::format!("failing for {}", cx.age(*since)), None)
            }
            DeliveryStatus::Partial { failing_since, .. } => {
                let age = cx.age(*failing_since);
                let meaning = alloc::format!("notified, but an integration is failing for {age}");
                ("to bad", "bad", meaning, Some("partly".into()))
            }
            DeliveryStatus::Pending(at) => {
                ("to", "wait", "will be notified".into(), Some(cx.wait(*at)))
            }
            DeliveryStatus::Notified(at) => (
                "to",
                "sent",
                alloc::format!("notified {} ago", cx.age(*at)),
                of_total(self.notified, self.total),
            ),
            DeliveryStatus::Muted(interval) => {
                ("to", "hush", alloc::format!("muted {interval}"), Some("muted".into()))
            }
        };
        html! {
            span class=(class) title=(meaning) {
                (labelled_icon(icon, &meaning)) bdi { (name) }
                @if let Some(more) = more { " " (more) }
            }
        }
    }
}

/// Renders up to two receivers. Failing ones come first.
pub(super) fn show(cx: Context<'_>, all: &[ReceiverStatus]) -> Html {
    let room = if all.len() > 2 { 1 } else { 2 };
    let rest = all.len().saturating_sub(room);
    html! {
        @for to in all.iter().take(room) { (to.show(cx)) }
        @if rest > 0 {
            @let names: Vec<&str> = all[room..].iter().map(ReceiverStatus::name).collect();
            span.to title=(names.join(", ")) { "and " (rest) " more" }
        }
        @if all.is_empty() { span.to { "not notified" } }
    }
}
