//! A receiver that refuses everything for a week, while new alerts keep firing and resolving.

use std::time::Duration;

use campana_core::label::Labels;
use campana_sim_world::{Behaviour, Installation};

/// The time between two waves of alerts. Each fires until after the next has begun, so the group
/// that they share never ends.
const ROUND: Duration = Duration::from_mins(10);
const ROUNDS_PER_DAY: u64 = 144;

/// The alerts of a wave that share a group, and those with a group of their own. Together they
/// exceed the limit of old pages within a day, long before the default retention removes any.
const SHARED: u64 = 8;
const SINGLE: u64 = 2;

const CONFIG: &str = "
route: {receiver: down, group_by: [alertname], group_interval: 10m}
receivers: [{name: down, webhook_configs: [{url: 'http://down/', max_alerts: 1}]}]
";

/// Returns one server with the default retention, whose only receiver is down.
pub(super) fn start() -> Installation {
    let files = [CONFIG.into(), "escalations: []\n".into()];
    let mut server = Installation::new(1, &files, &["--data.maintenance-interval=1h"]);
    server.world.receivers_mut().set_behaviour("down", Behaviour::responds(401));
    server
}

/// Plays a day, counted from 1.
pub(super) fn play_day(server: &mut Installation, day: u64) {
    for round in (day - 1) * ROUNDS_PER_DAY..day * ROUNDS_PER_DAY {
        let alerts = Vec::from_iter((0..SHARED + SINGLE).map(|index| {
            let instance = format!("{round:06}-{index}");
            let name = if index < SHARED { "Shared".into() } else { format!("Single{instance}") };
            Labels::from_pairs([("alertname", name), ("instance", instance)])
        }));
        let now = server.now();
        server.post(&alerts, now, now + ROUND * 2);
        server.world.run_for(ROUND);
    }
    server.world.discard_records();
}
