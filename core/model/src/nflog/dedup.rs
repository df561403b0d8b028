//! Deduplication: decides whether a group's state requires a notification to an integration.

use core::{fmt, time::Duration};

pub use campana_labels::nflog::Reason;

use campana_base::time::Timestamp;
use serde::{Deserialize, Serialize};

use super::{Notified, hashes::has};

/// Why nothing is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum SkipReason {
    /// Nothing fires and nothing was ever sent.
    NothingFiring,
    /// Nothing fires and the last notification said so already.
    AlreadyResolved,
    /// A peer earlier in the notification order holds the send lease.
    ClaimedByPeer,
    /// A reload changed the integration; the next flush notifies it with the new settings.
    Reconfigured,
    /// Nothing changed, and `repeat_interval` has not elapsed.
    RepeatNotDue {
        /// A flush later than this repeats it.
        due_at: Timestamp,
    },
    /// A repeat is due, but the receiver is above its `limit`.
    RepeatLimited,
    /// A repeat is due, but the firing alerts may have resolved without this member's knowledge.
    RepeatUnconfirmed,
    /// All firing alerts are acknowledged.
    Acknowledged,
    /// No step to the receiver is due for an unacknowledged alert.
    StepNotDue,
    /// The receiver's shift, or its duty as a fallback, has ended.
    OffDuty,
    /// Every alert of the group is muted, or left out for this receiver.
    NoAlertLeft,
    /// The warm-up holds it back. The group flushes again when that ends.
    WarmUp,
    /// A summary has lost all of its notifications while it waited.
    EmptySummary,
    /// A notice is out of date, or a peer has sent it.
    ObsoleteNotice,
    /// It is a page by hand, and no alert shows that it still matters.
    PageNotRepeated,
}

impl fmt::Display for SkipReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NothingFiring => "nothing is firing and nothing was sent before",
            Self::ClaimedByPeer => "a peer earlier in the notification order is delivering it",
            Self::Reconfigured => "a reload changed the integration; the next flush notifies it",
            Self::AlreadyResolved => "the resolved notification was already sent",
            Self::RepeatNotDue { .. } => "nothing changed and repeat_interval has not elapsed",
            Self::RepeatLimited => "a repeat is due, but the receiver's limit postpones it",
            Self::RepeatUnconfirmed => {
                "a repeat is due, but no sender or peer has confirmed that the alerts still fire"
            }
            Self::Acknowledged => "all firing alerts are acknowledged",
            Self::StepNotDue => "the escalation step to this receiver is not due yet",
            Self::OffDuty => "this receiver's shift, or its duty as a fallback, has ended",
            Self::NoAlertLeft => "every alert is muted, or left out for this receiver",
            Self::WarmUp => "the warm-up is not over",
            Self::EmptySummary => "no notification is left for the summary",
            Self::ObsoleteNotice => "the notice is no longer needed",
            Self::PageNotRepeated => "this page by hand is not repeated",
        })
    }
}

/// The decision for one integration of a flushing group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Decision {
    /// Send, for this reason.
    Notify(Reason),
    /// Send nothing, for this reason.
    Skip(SkipReason),
}

/// Compares a group's current alerts with the integration's last notification.
///
/// `firing` and `resolved` are notification-log hashes, ascending; `tick` is the time the flush was
/// due. An expired entry counts like any other: only a sweep removes it.
///
/// Unconfirmed alerts count as open. A resolution counts only if the receiver may consider the
/// alert firing: alerts that only peers know are for them to resolve.
pub fn compare(
    entry: Option<&Notified>,
    firing: &[u64],
    resolved: &[u64],
    send_resolved: bool,
    tick: Timestamp,
    repeat_interval: Duration,
) -> Decision {
    debug_assert!(firing.is_sorted(), "hash lists are ascending");
    let Some(entry) = entry else {
        return if firing.is_empty() {
            Decision::Skip(SkipReason::NothingFiring)
        } else {
            Decision::Notify(Reason::FirstNotification)
        };
    };
    if !is_subset(firing, &entry.firing) {
        return Decision::Notify(if entry.firing.is_empty() {
            Reason::FirstNotification
        } else {
            Reason::NewAlertsAdded
        });
    }
    // Alertmanager passes on the unconfirmed alerts, even those that it has resolved.
    let has_resolution =
        resolved.iter().any(|&hash| entry.is_open(hash) && !has(&entry.resolved, hash));
    if firing.is_empty() {
        // Even without send_resolved: the log must record that nothing fires, or an alert that
        // fires again would look already notified.
        return if has_resolution {
            Decision::Notify(Reason::AllAlertsResolved)
        } else {
            Decision::Skip(SkipReason::AlreadyResolved)
        };
    }
    if send_resolved && has_resolution {
        return Decision::Notify(Reason::SomeAlertsResolved);
    }
    let due_at = entry.timestamp + repeat_interval;
    if due_at < tick {
        Decision::Notify(Reason::RepeatIntervalElapsed)
    } else {
        Decision::Skip(SkipReason::RepeatNotDue { due_at })
    }
}

/// Returns whether every element of one ascending list is in another.
fn is_subset(part: &[u64], whole: &[u64]) -> bool {
    let mut rest = whole.iter();
    part.iter().all(|hash| rest.find(|other| *other >= hash) == Some(hash))
}

#[cfg(test)]
mod tests {
    use alloc::{collections::BTreeSet, vec::Vec};

    use proptest::prelude::*;

    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);

    fn at(secs: i64) -> Timestamp {
        Timestamp::from_parts(secs, 0)
    }

    fn entry(firing: &[u64], resolved: &[u64]) -> Notified {
        Notified::new(at(0), at(9000), firing.into(), resolved.into())
    }

    #[test]
    fn decisions_match_the_table() {
        use Decision::{Notify, Skip};
        let not_due = Skip(SkipReason::RepeatNotDue { due_at: at(3600) });
        let none = None::<Notified>;
        let unconfirmed = |firing| Some(entry(firing, &[]).with_unconfirmed(at(0), &[2]));
        type Row<'a> = (&'a Option<Notified>, &'a [u64], &'a [u64], bool, i64, Decision);
        #[rustfmt::skip]
        let rows: &[Row<'_>] = &[
            (&none, &[1], &[], true, 0, Notify(Reason::FirstNotification)),
            (&none, &[], &[1], true, 0, Skip(SkipReason::NothingFiring)),
            (&Some(entry(&[], &[1])), &[1], &[], true, 0, Notify(Reason::FirstNotification)),
            (&Some(entry(&[1], &[])), &[1, 2], &[], true, 0, Notify(Reason::NewAlertsAdded)),
            (&Some(entry(&[1, 2], &[])), &[], &[1, 2], true, 0, Notify(Reason::AllAlertsResolved)),
            (&Some(entry(&[1, 2], &[])), &[], &[1, 2], false, 0, Notify(Reason::AllAlertsResolved)),
            (&Some(entry(&[], &[1])), &[], &[1, 2], true, 9999, Skip(SkipReason::AlreadyResolved)),
            (&Some(entry(&[1, 2], &[])), &[1], &[2], true, 0, Notify(Reason::SomeAlertsResolved)),
            (&Some(entry(&[1, 2], &[])), &[1], &[2], false, 3600, not_due),
            (&Some(entry(&[1, 2], &[])), &[2], &[], true, 3600, not_due),
            (&Some(entry(&[1], &[])), &[1], &[], true, 3601, Notify(Reason::RepeatIntervalElapsed)),
            // The receiver has never been notified of alert 2.
            (&Some(entry(&[1], &[])), &[1], &[2], true, 0, not_due),
            (&Some(entry(&[1], &[])), &[], &[2], true, 0, Skip(SkipReason::AlreadyResolved)),
            // It may have been.
            (&unconfirmed(&[1]), &[1], &[2], true, 0, Notify(Reason::SomeAlertsResolved)),
            (&unconfirmed(&[]), &[], &[2], true, 0, Notify(Reason::AllAlertsResolved)),
        ];
        for (i, &(entry, firing, resolved, send_resolved, tick, want)) in rows.iter().enumerate() {
            let got = compare(entry.as_ref(), firing, resolved, send_resolved, at(tick), HOUR);
            assert_eq!(got, want, "row {i}");
        }
    }

    fn hashes() -> impl Strategy<Value = Vec<u64>> {
        proptest::collection::btree_set(0u64..6, 0..5).prop_map(|set| set.into_iter().collect())
    }

    proptest! {
        #[test]
        fn subset_is_the_sets_subset(a in hashes(), b in hashes()) {
            let set = |v: &[u64]| v.iter().copied().collect::<BTreeSet<_>>();
            prop_assert_eq!(is_subset(&a, &b), set(&a).is_subset(&set(&b)));
        }

        #[test]
        fn a_logged_notification_is_not_repeated_before_it_is_due(
            firing in hashes(), resolved in hashes(), send in any::<bool>(), tick in 0i64..3600,
        ) {
            let logged = entry(&firing, &resolved);
            let decision = compare(Some(&logged), &firing, &resolved, send, at(tick), HOUR);
            prop_assert!(matches!(decision, Decision::Skip(_)));
        }

        #[test]
        fn an_alert_the_log_does_not_know_is_always_sent(
            known in hashes(), resolved in hashes(), mut firing in hashes(), send in any::<bool>(),
        ) {
            firing.push(99);
            let logged = entry(&known, &[]);
            let decision = compare(Some(&logged), &firing, &resolved, send, at(0), HOUR);
            let is_first = known.is_empty();
            let want = if is_first { Reason::FirstNotification } else { Reason::NewAlertsAdded };
            prop_assert_eq!(decision, Decision::Notify(want));
        }

        #[test]
        fn a_log_that_knows_more_resolved_alerts_never_sends_more(
            firing in hashes(), resolved in hashes(), known in hashes(), tick in 0i64..8000,
        ) {
            let with = |resolved_known: &[u64]| {
                let logged = entry(&firing, resolved_known);
                compare(Some(&logged), &firing, &resolved, true, at(tick), HOUR)
            };
            let more: BTreeSet<u64> = known.iter().chain(&resolved).copied().collect();
            let more: Vec<u64> = more.into_iter().collect();
            if let Decision::Skip(_) = with(&known) {
                prop_assert!(matches!(with(&more), Decision::Skip(_)));
            }
            prop_assert_ne!(with(&more), Decision::Notify(Reason::SomeAlertsResolved));
        }
    }
}
