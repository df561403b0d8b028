use campana_model::{
    nflog,
    nflog::codec::{LINEAGE, number, put_numbers},
};

use super::*;

#[test]
fn an_expiring_lease_does_not_hide_a_later_one() {
    let key = Key {
        group_key: "g".into(),
        receiver: "r".into(),
        integration: "webhook".into(),
        index: 0,
    };
    let lease = |peer: &str, failures, secs| LeaseMessage {
        key: key.clone(),
        peer: peer.into(),
        failures,
        life: Duration::from_secs(secs),
        replaces: None,
    };
    let at = |secs: u64| Instant::from_nanos(secs * 1_000_000_000);
    let mut leases = Leases::default();
    leases.receive(at(0), lease("a", 0, 5));
    leases.receive(at(1), lease("b", 0, 10));
    leases.receive(at(1), lease("c", 1, 10));
    let first = |secs| leases.first(at(secs), &key, |_| true).map(|lease| lease.peer);
    assert_eq!(first(2).as_deref(), Some("a"));
    assert_eq!(first(6).as_deref(), Some("b"));
    assert_eq!(first(11), None);
    let others = leases.first(at(6), &key, |peer| **peer != *"b").map(|lease| lease.peer);
    assert_eq!(others.as_deref(), Some("c"));
}

#[test]
fn expired_leases_are_swept_incrementally() {
    let lease = |index: usize| LeaseMessage {
        key: Key {
            group_key: "g".into(),
            receiver: "r".into(),
            integration: "webhook".into(),
            index: index as u32,
        },
        peer: "a".into(),
        failures: 0,
        life: Duration::from_secs(5),
        replaces: None,
    };
    let start = Instant::from_nanos(0);
    let mut leases = Leases::default();
    for index in 0..LEASES_MAX + 10 {
        leases.receive(start, lease(index));
    }
    assert_eq!(leases.received.len(), LEASES_MAX);
    leases.swept = None;
    let later = start + Duration::from_secs(6);
    leases.receive(later, lease(LEASES_MAX));
    assert_eq!(leases.received.len(), LEASES_MAX + 1 - SWEPT_PER_LEASE);
    assert!(leases.first(later, &lease(LEASES_MAX).key, |_| true).is_some());
}

#[test]
fn a_withdrawn_lease_does_not_count() {
    let key = Key {
        group_key: "g".into(),
        receiver: "r".into(),
        integration: "webhook".into(),
        index: 0,
    };
    let lease = |life| LeaseMessage {
        key: key.clone(),
        peer: "a".into(),
        failures: 0,
        life: Duration::from_secs(life),
        replaces: None,
    };
    let mut leases = Leases::default();
    leases.receive(Instant::from_nanos(0), lease(5));
    leases.receive(Instant::from_nanos(1), lease(0));
    assert!(leases.first(Instant::from_nanos(2), &key, |_| true).is_none());
}

#[test]
fn a_lease_is_over_once_its_notification_is_logged() {
    let key = Key {
        group_key: "g".into(),
        receiver: "r".into(),
        integration: "webhook".into(),
        index: 0,
    };
    let lease = |replaces: Option<i64>| LeaseMessage {
        key: key.clone(),
        peer: "a".into(),
        failures: 0,
        life: Duration::from_secs(15),
        replaces: replaces.map(Timestamp::from_nanos),
    };
    let mut log = nflog::Log::default();
    assert!(!lease(None).is_over(&log));
    let hour = Duration::from_secs(3600);
    let now = Timestamp::from_nanos(7);
    log.put(key.clone(), Notified::empty(now, now + hour));
    assert!(lease(None).is_over(&log) && lease(Some(6)).is_over(&log));
    assert!(!lease(Some(7)).is_over(&log));

    // A first notification that was cut off does not count as delivered.
    let mut data = BTreeMap::new();
    let lineage = nflog::notified::lineage(nflog::notified::NEVER_NOTIFIED, &[]);
    put_numbers(&mut data, LINEAGE, lineage.into_iter().map(number));
    let mut log = nflog::Log::default();
    let entry = nflog::Entry::new(now, now + hour, Vec::new(), Vec::new(), data);
    log.put(key.clone(), Notified::decode(entry));
    assert!(!lease(None).is_over(&log));
}
