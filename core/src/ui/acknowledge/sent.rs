//! Finds the firing alerts of the notification that a link comes from.
//!
//! No notification is stored. The link has hashes and a time, and the notification log says when
//! its receiver last got each alert. If these leave a doubt, the result has fewer alerts.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};
use core::time::Duration;

use crate::{
    alert::{
        Entry,
        firing::{self, POST_SPREAD},
    },
    template::{LinkStamp, ShortLink},
    time::Timestamp,
    view::View,
};

/// How long before its rendering the content of a notification can have been decided.
const RENDER_DELAY_MAX: Duration = Duration::from_secs(60);

/// The last notifications that had each alert, by its hash: their group keys and times.
struct Deliveries<'a>(BTreeMap<u64, Vec<(&'a Arc<str>, Timestamp)>>);

/// Keeps those of the `firing` alerts that match a link which were in its notification. Without a
/// stamp, it keeps all that the link's receiver was sent.
pub(super) fn retain(
    view: &View,
    link: &ShortLink<'_>,
    stamp: Option<LinkStamp>,
    firing: &mut Vec<&Entry>,
) {
    let sent = Deliveries::find(view, link, firing);
    let is_listed = |it: &Entry| link.lists(it.fingerprint.0);
    let is_sent = |it: &Entry| is_listed(it) || sent.times(it).next().is_some();
    let Some(stamp) = stamp else { return firing.retain(|it| is_sent(it)) };
    firing.retain(|it| is_same_firing(view, stamp, it, &sent));

    // Until the next notification, the log has this one's time with the first alert.
    let window = stamp.sent_at - RENDER_DELAY_MAX..=stamp.sent_at + POST_SPREAD;
    let first = firing.iter().find(|it| is_listed(it)).map_or(&[][..], |it| sent.of(it));
    let times = first.iter().map(|it| it.1).filter(|at| window.contains(at));
    let time = times.min_by_key(|at| at.as_nanos().abs_diff(stamp.sent_at.as_nanos()));
    let period = time.map_or(window, |at| at - POST_SPREAD..=at + POST_SPREAD);
    let is_in_group = |it: &Entry| sent.of(it).iter().any(|a| first.iter().any(|b| a.0 == b.0));
    // The first two always apply, and the others while there are too many alerts.
    let tests: [&dyn Fn(&Entry) -> bool; 6] = [
        &is_sent,
        &|it| sent.times(it).any(|at| at >= *period.start()),
        &|it| time.is_none() || sent.times(it).any(|at| period.contains(&at)),
        &|it| time.is_none() || sent.times(it).any(|at| Some(at) == time),
        &is_in_group,
        &|_| false,
    ];
    for (index, test) in tests.into_iter().enumerate() {
        let is_exact = stamp.is_of(firing.iter().map(|it| it.fingerprint.0));
        if is_exact || index >= 2 && firing.len() <= link.count {
            return;
        }
        firing.retain(|it| is_listed(it) || test(it));
    }
}

/// Returns whether an alert has fired at every flush since the notification. After a flap it has a
/// later start, but its escalation has kept counting, or no notification has had that start.
fn is_same_firing(view: &View, stamp: LinkStamp, entry: &Entry, sent: &Deliveries<'_>) -> bool {
    let is_earlier = |at: Timestamp| at <= stamp.sent_at;
    let mut counts = view.trail.outlook.records.counts(entry.nflog_hash);
    let has_peers = view.cluster.as_ref().is_some_and(|it| it.peers.len() > 1);
    let spread = if has_peers { POST_SPREAD } else { Duration::ZERO };
    firing::started_by(entry, stamp.covers_until + spread)
        || counts.any(|it| it.1.since.is_some_and(is_earlier))
        || sent.times(entry).any(is_earlier)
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
                    own.push((&key.group_key, entry.sent_at(hash)));
                }
            }
        }
        Self(found)
    }

    fn of(&self, alert: &Entry) -> &[(&'a Arc<str>, Timestamp)] {
        self.0.get(&alert.nflog_hash).map_or(&[], Vec::as_slice)
    }

    fn times(&self, alert: &Entry) -> impl Iterator<Item = Timestamp> {
        self.of(alert).iter().map(|it| it.1)
    }
}
