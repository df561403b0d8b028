//! Merging notification log entries from peers.

use campana_dispatch::notification_log::Merged;
use campana_gossip::Source;
use campana_model::nflog;

use super::*;
use crate::engine::exchange::Records;

#[test]
fn an_expired_entry_outlives_an_older_entry_of_a_peer() {
    let mut rig = Rig::new(CONFIG);
    rig.post(&[("alertname", "A")], None);
    rig.until(40_000);
    rig.post(&[("alertname", "A")], Some(40_000));
    rig.until(45_000);
    let (key, ours) = rig.engine.nflog().iter().next().expect("delivered");
    let key = key.clone();
    let ours = ours.clone();
    assert_eq!((ours.firing.len(), ours.resolved.len()), (0, 1));

    // Two repeat intervals later the entry still exists, but it is no longer gossiped.
    rig.until(80_000);
    assert!(ours.expires_at < rig.now.wall);
    let theirs = nflog::Entry {
        timestamp: at(2000).wall,
        expires_at: at(500_000).wall,
        firing: ours.resolved.clone(),
        resolved: Arc::default(),
        receiver_data: Default::default(),
    };
    let mut bytes = Vec::new();
    nflog::wire::to_wire(&key, &theirs).encode(&mut bytes);
    let now = rig.now;
    let records = || Records::decode(campana_gossip::payload::NFLOG_KEY, &bytes);
    rig.engine.merge_some(now, records(), Source::FullState, usize::MAX);

    let known = rig.engine.nflog().get(&key).expect("kept").clone();
    assert_eq!((&known.firing, &known.resolved), (&ours.firing, &ours.resolved));
    assert_eq!(known.expires_at, theirs.expires_at);
    assert!(known.timestamp > ours.timestamp, "it replaces ours and theirs wherever they are");
    rig.engine.merge_some(now, records(), Source::FullState, usize::MAX);
    assert_eq!(rig.engine.nflog().get(&key), Some(&known), "once is enough");
}

#[test]
fn an_alert_is_resent_if_a_peer_resolved_it_at_the_same_instant() {
    let mut rig = Rig::new(CONFIG);
    rig.post(&[("alertname", "A")], None);
    rig.until(3000);
    let (key, ours) = rig.engine.nflog().all().next().expect("delivered");
    // It expires earlier, so ours wins the merge at the peer, too.
    let (key, mut theirs) = (key.clone(), ours.clone());
    theirs.expires_at = at(20_000).wall;
    core::mem::swap(&mut theirs.firing, &mut theirs.resolved);
    let mut peer = NotificationLog::new(Log::default(), Duration::from_secs(60));
    peer.merge(rig.now.wall, &key, theirs.clone());
    assert_eq!(
        peer.merge(rig.now.wall, &key, ours.clone()),
        Merged { has_won: true, overlooked: Some(theirs.clone()) }
    );
    peer.reconcile(rig.now.wall, &key, &theirs, Duration::from_secs(10));
    let both = peer.get(&key).expect("merged").clone();
    rig.engine.nflog.merge(rig.now.wall, &key, both);
    rig.until(8000);
    assert_eq!(rig.sent_at(), [2000, 7000]);
}
