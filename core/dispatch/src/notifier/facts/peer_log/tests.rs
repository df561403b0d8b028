//! One table for each question. Times are seconds, and a row changes one fact of another row.

use campana_base::time::Instant;
use campana_labels::Labels;
use campana_model::nflog::notified::Resolution;

use super::{ResolvedByPeer::*, *};

const HASH: u64 = 7;
/// When this member was down.
const DOWNTIME: Range<i64> = 100..200;
const NOW: i64 = 1000;

const POSTED: Restored = restored(false, AtStop::Undelivered);
const RESTORED: Restored = restored(true, AtStop::Undelivered);
const DELIVERED: Restored = restored(true, AtStop::Delivered);

/// Whether no member has left or failed.
struct Together(bool);

const STAYED: &Together = &Together(true);
const PARTED: &Together = &Together(false);

impl Peers for Together {
    fn are_together_since(&self, _: Now, _: Timestamp) -> bool {
        self.0
    }
}

const fn restored(is_unconfirmed: bool, at_stop: AtStop) -> Restored {
    Restored { is_unconfirmed, has_expired: false, stale_at: None, at_stop }
}

fn at(second: i64) -> Timestamp {
    Timestamp::from_parts(1_800_000_000 + second, 0)
}

fn log<'a>(entry: &'a Notified, peers: &'a Together) -> PeerLog<'a> {
    PeerLog {
        now: Now { instant: Instant::default(), wall: at(NOW) },
        entry,
        peers,
        log_known_until: at(DOWNTIME.start),
        downtime: at(DOWNTIME.start)..at(DOWNTIME.end),
        renewed_within: Duration::from_secs(600),
        has_lost_successor: false,
    }
}

/// Returns the alert with a start, a last post and an end.
fn alert([start, post, end]: [i64; 3]) -> NotificationAlert {
    let labels = Labels::from_pairs([("alertname", "A")]);
    let fingerprint = labels.fingerprint();
    let alert = Alert {
        labels,
        annotations: Labels::empty(),
        generator_url: "".into(),
        starts_at: at(start).into(),
        ends_at: at(end).into(),
        updated_at: at(post),
        timeout: false,
    };
    NotificationAlert::new(alert, fingerprint, HASH, at(NOW))
}

/// Returns the entry of a notification without the alert.
fn omits(sent: i64) -> Notified {
    Notified::new(at(sent), at(NOW), [HASH + 1].into(), [].into())
}

fn fires(sent: i64) -> Notified {
    Notified::new(at(sent), at(NOW), [HASH].into(), [].into())
}

/// Returns an entry that only carries the alert over from the time when it last `fired`.
fn carries(sent: i64, fired: i64) -> Notified {
    let mut entry = fires(sent);
    entry.notes_mut().kept.push((HASH, at(fired)));
    entry
}

/// Returns an entry that remembers the delivered resolution of an earlier notification.
fn recalls(sent: i64, ended: i64) -> Notified {
    let (mut entry, at) = (omits(sent), at(ended));
    entry.notes_mut().resolutions.push(Resolution { hash: HASH, at, was_delivered: true });
    entry
}

fn resolves(sent: i64, ended: i64) -> Notified {
    let mut entry = recalls(sent, ended);
    entry.resolved = [HASH].into();
    entry
}

/// Changes a resolution to that of a firing which the receiver has never got.
fn unsent(mut entry: Notified) -> Notified {
    entry.notes_mut().resolutions[0].was_delivered = false;
    entry
}

#[test]
fn a_pending_page_ends_only_with_evidence_that_its_firing_was_delivered() {
    let due = |since| Pending::new(at(since), [HASH].into());
    let knowing = |since, entry| Pending { basis: at(entry), ..due(since) };
    let (plain, in_downtime, startless) = ([300, 400, 400], [160, 210, 180], [400, 400, 400]);
    #[rustfmt::skip]
    let rows = [
        ("the same firing", recalls(410, 400), plain, due(330), STAYED, Some(SameFiring)),
        ("it was never sent", unsent(resolves(410, 400)), plain, due(330), STAYED, None),
        ("it is only left out", omits(410), plain, due(330), STAYED, None),
        ("an earlier firing", resolves(410, 299), plain, due(300), STAYED, None),
        ("one post, 2 s apart", recalls(410, 328), plain, due(330), STAYED, Some(SameFiring)),
        ("a resolution missed here", recalls(410, 327), plain, due(330), STAYED, None),
        ("a flush in a partition", recalls(410, 400), plain, due(450), PARTED, Some(SameFiring)),
        ("a flush before gossip", recalls(448, 400), plain, due(450), STAYED, Some(SameFiring)),
        ("a flush after gossip", recalls(447, 400), plain, due(450), STAYED, None),
        ("a flush with the entry", recalls(410, 400), plain, knowing(450, 410), PARTED, None),
        ("a restored page", recalls(150, 140), in_downtime, due(200), STAYED, Some(DuringDowntime)),
        ("a page after the start", recalls(150, 140), in_downtime, due(203), STAYED, None),
        ("resolved before the stop", recalls(150, 90), in_downtime, due(200), STAYED, None),
        ("firing after the start", recalls(150, 140), [160, 210, 205], due(200), STAYED, None),
        ("no start", resolves(410, 340), startless, due(390), STAYED, Some(WithoutStart)),
        ("no start, long ago", resolves(410, 339), startless, due(390), STAYED, None),
        ("no start, sent earlier", resolves(399, 340), startless, due(390), STAYED, None),
        ("no start, only recalled", recalls(410, 340), startless, due(390), STAYED, None),
        ("shown until later", resolves(410, 310), plain, due(330), STAYED, Some(ShownThroughout)),
        ("not shown to its end", resolves(399, 310), plain, due(330), STAYED, None),
        ("not shown when due", resolves(410, 310), plain, due(450), STAYED, None),
    ];
    for (name, entry, times, pending, peers, expected) in rows {
        let (log, copy) = (log(&entry, peers), alert(times));
        assert_eq!(log.resolved_by_peer(&copy, Some(&pending)), expected, "{name}");
        assert_eq!(log.has_resolved_pending(&copy, Some(&pending)), expected.is_some(), "{name}");
    }
}

#[test]
fn a_firing_alert_is_overruled_only_by_newer_evidence() {
    let copy = alert([10, 90, 2000]);
    // The results for an alert that is not pending, and for one that is.
    for (name, entry, restored, expected) in [
        ("resolved after its post", recalls(150, 91), POSTED, [true, true]),
        ("resolved before its post", resolves(150, 90), POSTED, [false, false]),
        ("resolved, but never sent", unsent(recalls(150, 91)), POSTED, [true, false]),
        ("restored, and resolved since", resolves(150, 90), RESTORED, [true, true]),
        ("restored, and recalled", recalls(150, 90), RESTORED, [true, true]),
        ("an entry from before the stop", resolves(100, 90), RESTORED, [false, false]),
        ("an earlier firing", resolves(150, 9), RESTORED, [false, false]),
        ("left out", omits(150), DELIVERED, [false, false]),
        ("still firing", fires(150), RESTORED, [false, false]),
    ] {
        let overrules =
            |is_pending| log(&entry, STAYED).overrules_firing(&copy, restored, is_pending);
        assert_eq!([false, true].map(overrules), expected, "{name}");
    }
}

#[test]
fn an_omission_ends_only_a_restored_alert_that_was_delivered() {
    let with_lineage = |mut entry: Notified, times: &[i64]| {
        entry.notes_mut().lineage.extend(times.iter().copied().map(at));
        entry
    };
    let unconfirmed = || omits(150).with_unconfirmed(at(150), &[HASH]);
    for (name, entry, restored, expected) in [
        ("left out", with_lineage(omits(150), &[150, 50]), DELIVERED, true),
        ("undelivered at the stop", omits(150), RESTORED, false),
        ("posted since", omits(150), restored(false, AtStop::Delivered), false),
        ("an entry from before the stop", omits(100), DELIVERED, false),
        ("a key from after the stop", with_lineage(omits(150), &[150]), DELIVERED, false),
        ("still firing", fires(150), DELIVERED, false),
        ("unconfirmed", with_lineage(unconfirmed(), &[150, 50]), DELIVERED, false),
        ("unconfirmed, from Alertmanager", unconfirmed(), DELIVERED, true),
    ] {
        let found = log(&entry, STAYED).has_dropped(&alert([10, 90, 2000]), restored);
        assert_eq!(found, expected, "{name}");
    }
}

#[test]
fn a_resolution_is_left_to_a_peer_that_has_seen_the_alert_fire_since() {
    let (resolved, expired, extended) = ([210, 300, 300], [210, 210, 300], [10, 90, 440]);
    for (name, entry, times, restored, peers, expected) in [
        ("sent after a resolution", fires(301), resolved, POSTED, PARTED, true),
        ("sent before it", fires(300), resolved, POSTED, STAYED, false),
        ("only carried over", carries(500, 250), resolved, POSTED, STAYED, false),
        ("sent after an expiry", fires(301), expired, POSTED, STAYED, true),
        ("sent before the expiry", fires(300), expired, POSTED, STAYED, false),
        ("the peer has left", fires(301), expired, POSTED, PARTED, false),
        ("still renewed", carries(500, 400), expired, POSTED, STAYED, true),
        ("no longer renewed", carries(500, 399), expired, POSTED, STAYED, false),
        ("restored, sent since the stop", fires(150), extended, RESTORED, STAYED, true),
        ("restored, sent before it", fires(95), extended, RESTORED, STAYED, false),
        ("expired before the stop", fires(103), [10, 20, 50], POSTED, PARTED, true),
        ("expired, and sent at the stop", fires(102), [10, 20, 50], POSTED, PARTED, false),
    ] {
        let found = log(&entry, peers).fired_since_resolution(&alert(times), restored);
        assert_eq!(found, expected, "{name}");
    }
}

#[test]
fn an_entry_is_about_the_firing_that_its_times_show() {
    let copy = alert([50, 90, 2000]);
    // Whether it has an earlier firing, resolved this one, and resolved any since the start.
    for (name, entry, expected) in [
        ("carried from before the start", carries(150, 47), [true, false, false]),
        ("carried from the same post", carries(150, 48), [false, false, false]),
        ("sent, by any clock", fires(40), [false, false, false]),
        ("resolved in the downtime", resolves(200, 50), [false, true, false]),
        ("an old resolution, sent later", resolves(201, 49), [false, false, true]),
        ("recalled later", recalls(201, 50), [false, true, false]),
        ("never sent as firing", unsent(resolves(201, 50)), [false, false, false]),
    ] {
        let log = log(&entry, STAYED);
        let found = [
            log.is_earlier_firing(&copy),
            log.has_resolved_firing(&copy),
            log.has_resolved_since_start(HASH),
        ];
        assert_eq!(found, expected, "{name}");
    }
}

#[test]
fn a_later_start_is_a_new_firing_if_a_peers_notification_has_no_entry() {
    for (entry, expected) in [(fires(47), true), (fires(48), false)] {
        let log = PeerLog { has_lost_successor: true, ..log(&entry, STAYED) };
        assert_eq!(log.is_earlier_firing(&alert([50, 90, 2000])), expected);
    }
}
