//! Finds the firing alerts of the notification that a link comes from.
//!
//! No notification is stored. A link lists a few alerts exactly. Of more, it has some labels, a
//! digest and a time. They are found by the digest, or else by the time in the notification log. If
//! neither works, only the first alert is certain.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_model::{
    alert::{
        Entry,
        firing::{self, POST_SPREAD},
    },
    nflog::Key,
};
use campana_snapshot::View;
use campana_template::{LinkStamp, ShortLink};

/// How long after its time a notification is logged at most, unless it has waited or was retried. A
/// summary can follow other notifications after a second.
const PROMPT_DELAY_MAX: Duration = Duration::from_millis(500);

/// How long after its time a log entry can still be that of a notification which has waited.
const DELAY_MAX: Duration = Duration::from_secs(60);

/// Up to this many alerts, the search for a digest also tries every pair of them.
const PAIRS_UP_TO: usize = 100;

/// The times of the last notifications that had each alert, by its hash.
struct Deliveries<'a>(BTreeMap<u64, Vec<(Timestamp, &'a Key)>>);

/// Returns the hashes of those `alerts` that match a link which fire and were in its notification.
/// Without a stamp, these are all that the link's receiver was sent. `routed` are those that the
/// configuration leads there, which is a guess while the notification is not logged yet.
pub(super) fn find(
    view: &View,
    now: Timestamp,
    (link, stamp): (&ShortLink<'_>, Option<LinkStamp>),
    (alerts, routed): (&[&Entry], &BTreeSet<u64>),
) -> BTreeSet<u64> {
    let sent = Deliveries::find(view, link, alerts);
    let (mut firing, gone): (Vec<&Entry>, Vec<&Entry>) = alerts.iter().partition(|it| {
        !it.alert.is_resolved(now)
            && stamp.is_none_or(|stamp| is_same_firing(view, stamp, it, &sent))
    });
    let is_listed = |it: &Entry| link.lists(it.fingerprint.0);
    let is_sent = |it: &Entry| is_listed(it) || sent.times(it).next().is_some();
    match stamp.filter(|_| !link.is_complete()) {
        None => firing.retain(|it| is_sent(it)),
        Some(stamp) => {
            let own = Vec::from_iter(firing.iter().copied().filter(|it| is_sent(it)));
            let earlier =
                gone.iter().copied().filter(|it| firing::started_by(it, stamp.covers_until));
            let earlier = Vec::from_iter(earlier);
            let routed = firing.iter().copied().filter(|it| routed.contains(&it.nflog_hash));
            let routed = Vec::from_iter(routed);
            let prompt = sent.by_integration(stamp, &firing);
            let guesses = [&own, &routed, &firing]
                .into_iter()
                .chain(&prompt)
                .flat_map(|it| [&earlier[..], &[]].map(|gone| [it, gone].concat()));
            let candidates = [&firing[..], &gone].concat();
            let set = guesses.into_iter().find_map(|it| by_digest(link, stamp, &it, &candidates));
            let set = set.unwrap_or_else(|| by_time(link, stamp, &firing, &sent));
            firing.retain(|it| is_listed(it) || set.contains(&it.nflog_hash));
        }
    }
    firing.iter().map(|it| it.nflog_hash).collect()
}

/// Returns the alerts of a link, if a `guess` differs from them in at most two of `all`.
fn by_digest(
    link: &ShortLink<'_>,
    stamp: LinkStamp,
    guess: &[&Entry],
    all: &[&Entry],
) -> Option<BTreeSet<u64>> {
    if guess.len().abs_diff(link.count) > 2 {
        return None;
    }
    let part = |it: &Entry| LinkStamp::part(it.fingerprint.0);
    let digest = guess.iter().fold(0, |sum, it| sum ^ part(it));
    let changes = all.iter().map(|it| (part(it), Some(it.nflog_hash)));
    let changes = Vec::from_iter([(0, None)].into_iter().chain(changes));
    let firsts = if all.len() <= PAIRS_UP_TO { &changes[..] } else { &changes[..1] };
    let mut pairs =
        firsts.iter().flat_map(|first| changes.iter().map(move |second| (first, second)));
    let (first, second) = pairs.find(|it| stamp.has_digest(digest ^ it.0.0 ^ it.1.0))?;
    let guess = BTreeSet::from_iter(guess.iter().map(|it| it.nflog_hash));
    let changed = BTreeSet::from_iter(first.1.into_iter().chain(second.1));
    Some(&guess ^ &changed).filter(|it| it.len() == link.count)
}

/// Returns the alerts that were last sent at the time of a link, unless they are too many
/// for its notification.
fn by_time(
    link: &ShortLink<'_>,
    stamp: LinkStamp,
    firing: &[&Entry],
    sent: &Deliveries<'_>,
) -> BTreeSet<u64> {
    let time = firing.iter().flat_map(|it| sent.times(it)).filter(|at| is_prompt(stamp, *at)).min();
    let own = firing.iter().filter(|it| sent.times(it).any(|at| Some(at) == time));
    let own = BTreeSet::from_iter(own.map(|it| it.nflog_hash));
    if own.len() <= link.count { own } else { BTreeSet::new() }
}

/// Returns whether a log entry is from the time of a stamp, which is rounded up to a millisecond.
fn is_prompt(stamp: LinkStamp, at: Timestamp) -> bool {
    (stamp.sent_at - Duration::from_millis(1)..=stamp.sent_at + PROMPT_DELAY_MAX).contains(&at)
}

/// Returns whether an alert has fired at every flush since the notification. After a flap it has a
/// later start, but its escalation has kept counting, or no notification has had that start.
fn is_same_firing(view: &View, stamp: LinkStamp, entry: &Entry, sent: &Deliveries<'_>) -> bool {
    let mut counts = view.records.counts(entry.nflog_hash);
    let has_peers = view.cluster.as_ref().is_some_and(|it| it.peers.len() > 1);
    let spread = if has_peers { POST_SPREAD } else { Duration::ZERO };
    firing::started_by(entry, stamp.covers_until + spread)
        || counts.any(|it| it.1.since.is_some_and(|at| at <= stamp.sent_at))
        || sent.times(entry).any(|at| at <= stamp.sent_at + DELAY_MAX)
            && sent.times(entry).all(|at| at < firing::start(&entry.alert))
}

impl<'a> Deliveries<'a> {
    /// Reads the log entries of a link's receiver, or of all receivers if it names none.
    fn find(view: &'a View, link: &ShortLink<'_>, alerts: &[&Entry]) -> Self {
        let mut found = BTreeMap::from_iter(alerts.iter().map(|it| (it.nflog_hash, Vec::new())));
        let all = view.nflog.all();
        for (key, entry) in all.filter(|it| link.is_complete() || link.has_receiver(&it.0.receiver))
        {
            for hash in entry.open() {
                if let Some(own) = found.get_mut(&hash) {
                    own.push((entry.sent_at(hash), key));
                }
            }
        }
        Self(found)
    }

    fn times(&self, alert: &Entry) -> impl Iterator<Item = Timestamp> {
        self.0.get(&alert.nflog_hash).into_iter().flatten().map(|it| it.0)
    }

    /// Returns the alerts that each integration has got at the time of a link. The summaries of a
    /// call and an SMS are sent together, but differ.
    fn by_integration<'e>(&self, stamp: LinkStamp, alerts: &[&'e Entry]) -> Vec<Vec<&'e Entry>> {
        let mut found = BTreeMap::<_, Vec<_>>::new();
        for &alert in alerts {
            let all = self.0.get(&alert.nflog_hash).into_iter().flatten();
            for (_, key) in all.filter(|it| is_prompt(stamp, it.0)) {
                found.entry((&key.integration, key.index)).or_default().push(alert);
            }
        }
        found.into_values().collect()
    }
}
