//! The limits on cost lose nothing early: the retention of resolutions, and batches of posts.

use campana_sim_world::Behaviour;
use serde_json::json;

use super::{DAY, HOUR, Test, config};

#[test]
fn a_resolution_is_retried_for_the_retention_and_then_its_group_ends() {
    for failure in [Behaviour::responds(400), Behaviour::Hangs] {
        for (hours, expected) in [(1.9, &["+A/a", "-A/a", "+A/a"][..]), (2.4, &["+A/a", "+A/a"])] {
            let mut test = Test::new(1, &config("", ""), &["--data.retention=2h"]);
            test.post_at(0.0, "A/a", 0.0, 60.0);
            test.until(10.0);
            test.set("pager", failure.clone());
            test.until(hours * HOUR);
            let pending = test.fleet.world.pending(test.fleet.host(0));
            assert_eq!(pending.starts_with("0 groups"), hours > 2.0, "{pending}");
            test.set("pager", Behaviour::responds(200));
            test.post_at(2.5 * HOUR, "A/a", 2.5 * HOUR, DAY);
            test.until(2.6 * HOUR);
            assert_eq!(test.alerts("pager"), expected);
        }
    }
}

#[test]
fn one_new_firing_in_a_large_group_is_notified_once_despite_crashes() {
    let mut test = Test::new(1, &config("", ""), &[]);
    let labels = (0..100).map(|it| json!({"alertname": "A", "instance": it.to_string()}));
    test.post_labels(0, &labels.collect::<Vec<_>>(), 0.0, DAY);
    test.stop_at(10.0, 0);
    test.start_at(20.0, 0);
    test.post_at(30.0, "A/7", 30.0, DAY);
    for (second, delivered) in [(30.5, 1), (100.0, 2), (700.0, 2)] {
        test.until(second);
        assert_eq!(test.delivered("pager").len(), delivered, "at {second}");
        test.kill(0);
        test.start(0);
    }
}
