use alloc::{format, string::String, vec};
use core::time::Duration;

use campana_model::nflog::Log;

use super::*;

const RETENTION: Duration = Duration::from_secs(3600);

fn at(second: i64) -> Timestamp {
    Timestamp::from_parts(second, 0)
}

fn key() -> Key {
    Key { group_key: "{}:{}".into(), receiver: "team".into(), integration: "sms".into(), index: 0 }
}

/// Returns a log in which alert 1 is delivered but pending for one number, and alerts 2 and 3 have
/// been pending since second 10.
fn log() -> NotificationLog {
    let mut log = NotificationLog::new(Log::default(), RETENTION);
    let entry = Notified::new(at(5), at(3600), [1].into(), [].into());
    log.put(at(5), &key(), entry, Change::Local);
    log.apply(at(5), &key(), Cause::Missed(&[1], "+2"));
    log.apply(at(10), &key(), Cause::Decided([2, 3].into()));
    assert_eq!(log.pop_newly_due(), Some((key.clone(), at(10))));
    log
}

/// Describes the pending alerts, those of single numbers, the delivered ones, and the new pages.
fn describe(log: &mut NotificationLog) -> String {
    let since = log.pending(&key()).map_or(0, |it| it.since.parts().0);
    let deferred = Vec::from_iter(log.deferred(&key()).iter().map(|it| it.pending.clone()));
    let due = log.pop_newly_due().map(|it| it.1.parts().0);
    let firing = &log.get(&key()).expect("it has an entry").firing;
    format!("{:?} since {since}, {deferred:?}, {firing:?}, {due:?}", log.pending_alerts(&key()))
}

#[test]
fn each_cause_makes_its_transition() {
    let other = Key { group_key: "{}:{a}".into(), ..key() };
    for (cause, expected) in [
        (Cause::Decided([3, 4].into()), "[3, 4] since 10, [[1]], [1], Some(20)"),
        (Cause::Decided([].into()), "[] since 0, [[1]], [1], None"),
        (Cause::Failed, "[2, 3] since 10, [[1]], [1], None"),
        (Cause::Delivered(&[2]), "[3] since 20, [[1]], [1], None"),
        (Cause::Logged(&[2]), "[3] since 10, [[1]], [1], None"),
        (Cause::Logged(&[2, 3]), "[] since 0, [[1]], [1], None"),
        (Cause::Due(&[4], at(15)), "[2, 3, 4] since 10, [[1]], [1], Some(15)"),
        (Cause::Undelivered(&[1], at(5)), "[1, 2, 3] since 5, [[1]], [], Some(5)"),
        (Cause::Missed(&[4], "+2"), "[2, 3] since 10, [[1, 4]], [1], None"),
        (Cause::Outdated(&[1], "+3"), "[2, 3] since 10, [[1], []], [1], None"),
        (Cause::Deferred(vec![]), "[2, 3] since 10, [], [1], None"),
        (Cause::Withdrawn(&[1, 2]), "[3] since 10, [], [1], None"),
        (Cause::Moved(&other), "[] since 0, [[1]], [1], None"),
    ] {
        let (mut log, name) = (log(), format!("{cause:?}"));
        log.apply(at(20), &key(), cause);
        assert_eq!(describe(&mut log), expected, "{name}");
    }
}

#[test]
fn an_attempt_and_its_follow_up_are_kept_and_move_with_the_group() {
    let (mut log, mut plan) = (log(), crate::delivery::tests::plan());
    let (other, id) = (Key { group_key: "{}:{a}".into(), ..key() }, DeliveryId(7));
    let follow_up = FollowUp { news: true, resolution: false };
    plan.hashes.firing = [1, 2].into();
    log.apply(at(20), &key(), Cause::Attempted([2, 3].into(), id, &plan));
    assert_eq!(log.changes.back(), Some(&(key(), Change::Pending(Some(id)))));
    log.apply(at(21), &key(), Cause::Followed(follow_up));
    log.apply(at(22), &key(), Cause::Moved(&other));
    let it = log.pending(&other).expect("it has moved");
    assert_eq!(
        (&*it.alerts, &*it.sent, it.since, it.follow_up),
        (&[2, 3][..], &[2][..], at(10), follow_up)
    );
    log.apply(at(23), &other, Cause::Failed);
    assert!(log.pending(&other).is_some_and(|it| it.sent.is_empty()));
}

#[test]
fn an_entry_ends_a_contested_page_only_if_it_is_from_after_the_reloads() {
    let mut log = log();
    log.apply(at(20), &key(), Cause::Contested(at(100)));
    for (second, firing, expected) in [(99, 2, &[2, 3][..]), (100, 3, &[2])] {
        let entry = Notified::new(at(second), at(3600), [firing].into(), [].into());
        log.put(at(second), &key(), entry, Change::Local);
        assert_eq!(log.pending_alerts(&key()), expected);
    }
}
