//! The data of a notification, as used in webhook bodies and templates.

use alloc::{string::String, vec::Vec};
use core::cmp::Ordering;

use campana_labels::{Labels, nflog::Reason};

use crate::{Job, News, Notification, NotificationAlert};

/// The data of one integration's notification.
#[derive(Clone, Debug)]
pub struct Data<'a> {
    /// The receiver's name with regular expression metacharacters escaped, as in Alertmanager.
    pub receiver: String,
    /// Whether any of `alerts` fires.
    pub firing: bool,
    /// The alerts, in the order of [`cmp_alerts`].
    pub alerts: Vec<&'a NotificationAlert>,
    /// The number of alerts omitted because of a limit.
    pub truncated: u64,
    /// Why the notification is sent.
    pub reason: Reason,
    /// The labels that the alerts are grouped by.
    pub group_labels: &'a Labels,
    /// The labels that all of `alerts` share.
    pub common_labels: Labels,
    /// The annotations that all of `alerts` share.
    pub common_annotations: Labels,
    /// The route's labels, rendered.
    pub route_labels: &'a Labels,
    /// The external URL of this server, without a trailing slash.
    pub external_url: &'a str,
    /// The group's key.
    pub group_key: &'a str,
    /// The aggregation ID of the group's route.
    pub(crate) aggregation: Option<u64>,
    /// In a summary of old pages, when its alerts fired.
    pub(crate) past_period: Option<&'a str>,
    /// Whether templates get the alerts of heartbeats without the output of their jobs.
    pub(crate) omits_job_output: bool,
}

/// How many alerts a notification lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AlertLimit {
    All,
    AtMost(usize),
}

impl AlertLimit {
    /// Interprets the key `max_alerts`, in which 0 means all.
    pub(super) fn of_setting(max_alerts: u64) -> Self {
        match usize::try_from(max_alerts) {
            Ok(0) | Err(_) => Self::All,
            Ok(max) => Self::AtMost(max),
        }
    }
}

impl<'a> Data<'a> {
    /// Collects the data of a job, with all the alerts that its integration sends.
    pub fn new(job: &'a Job) -> Self {
        Self::limited(job, AlertLimit::All, &News::default())
    }

    /// As [`new`](Self::new), with a limit, which prefers the firing alerts that have joined the
    /// group. The status and the common labels and annotations reflect only the remaining alerts.
    pub(super) fn limited(job: &'a Job, limit: AlertLimit, news: &News) -> Self {
        let mut alerts = sorted(job.sent_alerts());
        let mut truncated = 0;
        if let AlertLimit::AtMost(max) = limit
            && alerts.len() > max
        {
            truncated = (alerts.len() - max) as u64;
            let has_joined = |it: &NotificationAlert| !it.resolved && news.is_new(it);
            if news.new.is_some() && alerts[max..].iter().any(|it| has_joined(it)) {
                alerts.sort_by_key(|it| !has_joined(it));
            }
            alerts.truncate(max);
        }
        Self { truncated, ..Self::about(&job.notification, alerts, job.reason) }
    }

    /// Collects the data of all alerts in a notification, regardless of the integration.
    pub fn of_all(notification: &'a Notification, reason: Reason) -> Self {
        Self::about(notification, sorted(notification.alerts.iter()), reason)
    }

    fn about(
        notification: &'a Notification,
        alerts: Vec<&'a NotificationAlert>,
        reason: Reason,
    ) -> Self {
        Self {
            receiver: quote_meta(&notification.receiver),
            firing: alerts.iter().any(|entry| !entry.resolved),
            truncated: 0,
            reason,
            group_labels: &notification.group_labels,
            common_labels: common(alerts.iter().map(|entry| &entry.alert.labels)),
            common_annotations: common(alerts.iter().map(|entry| &entry.alert.annotations)),
            route_labels: &notification.route_labels,
            external_url: &notification.external_url,
            group_key: &notification.group_key,
            aggregation: notification.aggregation,
            past_period: None,
            omits_job_output: false,
            alerts,
        }
    }

    /// Returns `firing` or `resolved`.
    pub const fn status(&self) -> &'static str {
        status(!self.firing)
    }
}

/// Returns the name of an alert's status.
pub const fn status(resolved: bool) -> &'static str {
    if resolved { "resolved" } else { "firing" }
}

/// Orders alerts by their labels as notifications list them: by `job`, then `instance`, where
/// having the label comes before lacking it; then as [`Labels::cmp_by_set`].
pub fn cmp_alerts(a: &Labels, b: &Labels) -> Ordering {
    key(a).cmp(&key(b)).then_with(|| a.cmp_by_set(b))
}

/// The primary sort key of [`cmp_alerts`].
pub type Key<'a> = (bool, Option<&'a [u8]>, bool, Option<&'a [u8]>);

/// Returns the sort key, so that callers can compute it once per alert.
pub fn key(labels: &Labels) -> Key<'_> {
    let (mut job, mut instance) = (None, None);
    // Only the first byte is compared to find the end of the search.
    for (name, value) in labels.iter_bytes().take_while(|(name, _)| name.first() <= Some(&b'j')) {
        match name {
            b"instance" => instance = Some(value),
            b"job" => job = Some(value),
            _ => {}
        }
    }
    (job.is_none(), job, instance.is_none(), instance)
}

fn sorted<'a>(alerts: impl Iterator<Item = &'a NotificationAlert>) -> Vec<&'a NotificationAlert> {
    // The keys are looked up once per alert, not once per comparison.
    let mut keyed: Vec<_> = alerts.map(|entry| (key(&entry.alert.labels), entry)).collect();
    keyed.sort_by(|(a, entry), (b, other)| {
        a.cmp(b).then_with(|| entry.alert.labels.cmp_by_set(&other.alert.labels))
    });
    keyed.into_iter().map(|(_, entry)| entry).collect()
}

/// Returns the pairs of the first set that are in all other sets too.
///
/// A missing name equals an empty value, as in Alertmanager. Only annotations can have empty
/// values.
pub fn common<'a>(mut sets: impl Iterator<Item = &'a Labels>) -> Labels {
    let Some(first) = sets.next() else { return Labels::empty() };
    let count = first.len();
    let mut pairs = Vec::with_capacity(count);
    pairs.extend(first.packed_pairs());
    for set in sets.filter(|set| *set != first) {
        if pairs.is_empty() {
            break;
        }
        let mut others = set.iter_bytes();
        pairs.retain(|&(name, packed)| {
            while !others.pass(packed) {
                let before = others.clone();
                match others.next().map(|(other, _)| other.cmp(name)) {
                    Some(Ordering::Less) => {}
                    Some(Ordering::Equal) => return false,
                    Some(Ordering::Greater) | None => {
                        others = before;
                        // The name is missing, so only the two separators may follow it.
                        return packed.len() == name.len() + 2;
                    }
                }
            }
            true
        });
    }
    if pairs.len() == count {
        return first.clone();
    }
    Labels::from_packed(&pairs.iter().map(|(_, packed)| *packed).collect::<Vec<_>>().concat())
}

/// Escapes regular expression metacharacters, like Go's `regexp.QuoteMeta`.
pub fn quote_meta(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        if r"\.+*?()|[]{}^$".contains(c) {
            out.push('\\');
        }
        out.push(c);
    }
    out
}

#[cfg(test)]
mod tests {
    use alloc::{format, string::ToString as _};

    use campana_template::Kv;
    use proptest::{collection::vec, prelude::*};

    use super::*;

    fn set(pairs: &[(&str, &str)]) -> Labels {
        Labels::from_pairs(pairs.iter().copied())
    }

    #[test]
    fn alerts_are_ordered_by_job_and_instance_first() {
        let order = [
            set(&[("job", "a"), ("instance", "1"), ("z", "9")]),
            set(&[("job", "a"), ("instance", "1"), ("z", "9"), ("y", "1")]),
            set(&[("job", "a"), ("instance", "2")]),
            set(&[("job", "a")]),
            set(&[("job", "b"), ("instance", "0")]),
            set(&[("instance", "1"), ("x", "1")]),
            set(&[("a", "1")]),
            set(&[("a", "2")]),
        ];
        for pair in order.windows(2) {
            assert_eq!(cmp_alerts(&pair[0], &pair[1]), Ordering::Less, "{pair:?}");
            assert_eq!(cmp_alerts(&pair[1], &pair[0]), Ordering::Greater, "{pair:?}");
        }
    }

    #[test]
    fn common_pairs_are_in_every_set() {
        let sets = [
            set(&[("a", "1"), ("b", "2"), ("c", "3"), ("e", "")]),
            set(&[("0", "0"), ("a", "1"), ("b", "x"), ("c", "3")]),
            set(&[("a", "1"), ("c", "3"), ("d", "4")]),
        ];
        assert_eq!(common(sets.iter()), set(&[("a", "1"), ("c", "3"), ("e", "")]));
        assert_eq!(common(sets[..1].iter()), sets[0]);
        assert!(common([].iter()).is_empty());
        assert!(common([&sets[0], &set(&[("x", "y"), ("e", "f")])].into_iter()).is_empty());
    }

    fn any_set() -> impl Strategy<Value = Labels> {
        vec(("[a-c]{1,2}|instance|job|jobs", "[xy]?"), 0..12).prop_map(Labels::from_pairs)
    }

    proptest! {
        #[test]
        fn common_pairs_and_keys_agree_with_lookups(sets in vec(any_set(), 1..4)) {
            let value = |set: &Labels, name: &str| set.get(name).unwrap_or_default().to_string();
            let first = &sets[0];
            let is_shared = |name: &str| sets.iter().all(|s| value(s, name) == value(first, name));
            prop_assert_eq!(common(sets.iter()), first.filter(is_shared));
            let (_, job, _, instance) = key(first);
            prop_assert_eq!(job, first.get_bytes(b"job"));
            prop_assert_eq!(instance, first.get_bytes(b"instance"));
        }

        #[test]
        fn sharing_strings_changes_no_pair(set in any_set(), similar in any_set()) {
            let shared = Kv::of_labels(&set, &Kv::new(similar.iter()));
            prop_assert_eq!(shared.pairs().to_vec(), Kv::new(set.iter()).pairs().to_vec());
        }
    }

    #[test]
    fn receivers_are_quoted_for_expressions() {
        assert_eq!(quote_meta("all.x"), r"all\.x");
        assert_eq!(quote_meta(r"a\b+*?()|[]{}^$-ü"), r"a\\b\+\*\?\(\)\|\[\]\{\}\^\$-ü");
        assert_eq!(format!("{} {}", status(true), status(false)), "resolved firing".to_string());
    }
}
