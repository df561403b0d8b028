//! A receiver that fails for an hour while many groups wait for it.

use std::{collections::BTreeSet, env};

use campana_sim_world::{
    Behaviour, Fleet,
    fleet::{PAGER, config},
};

use crate::{ALLOCATOR, say};

/// Returns the bytes in use, without the simulator's log, which grows with every failure.
fn heap(fleet: &mut Fleet) -> u64 {
    assert!(fleet.notifications(PAGER).is_empty());
    fleet.world.discard_records();
    let stats = ALLOCATOR.stats();
    (stats.bytes_allocated - stats.bytes_deallocated) as u64
}

/// `CAMPANA_OUTAGE_GROUPS=10000` runs a large variant.
pub(crate) fn an_outage_of_an_hour_loses_no_notification_and_leaks_no_memory() {
    let wanted = env::var("CAMPANA_OUTAGE_GROUPS").ok();
    let groups: usize = wanted.map_or(300, |text| text.parse().expect("a number of groups"));
    let mut fleet = Fleet::new(1, 1, &config("30s", "5m", "4h")).expect("it settles");
    fleet.world.receivers_mut().set_behaviour(PAGER, Behaviour::Refuses);
    let day = Some(86_400.0);
    for group in 0..groups {
        fleet.post_all(&format!("Group{group}"), "a", day).expect("posted");
    }
    fleet.run(600.0);
    let early = heap(&mut fleet);
    // Posts and silences are still accepted during the outage.
    for step in 0..5 {
        fleet.run(600.0);
        fleet.post_all("Group0", "a", day).expect("posted");
        fleet.silence(0, &format!("Other{step}"), 60.0).expect("made");
    }
    let late = heap(&mut fleet);
    say(&format!("{groups} groups: {early} bytes after ten minutes, {late} after an hour"));
    assert!(late < early * 2, "{early} bytes after ten minutes, {late} after an hour");

    fleet.world.receivers_mut().set_behaviour(PAGER, Behaviour::responds(200));
    fleet.run(600.0);
    let notices = fleet.notifications(PAGER);
    let delivered: BTreeSet<&String> = notices.iter().map(|notice| &notice.group).collect();
    assert_eq!((delivered.len(), notices.len()), (groups, groups), "everything once");
}
