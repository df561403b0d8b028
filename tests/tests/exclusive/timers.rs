//! The servers' timers fire on time. Scenarios check exact times only in the simulator.

use std::{path::Path, thread, time::Duration};

use campana_tests::{
    drivers::{EXACT, built_program},
    host::Host,
    scenario::alert,
};

const CONFIG: &str = "
route: {receiver: team, group_by: [alertname], group_wait: 1s, group_interval: 2s}
receivers: [{name: team, webhook_configs: [{url: '{{sink}}'}]}]
";

/// Groups begin this far apart, so that one stall of the machine delays only a few of them.
const SPACING: Duration = Duration::from_millis(230);
const GROUPS: usize = 15;

/// The maximum median delay of a notification, in seconds.
const DELAY_MAX: f64 = 0.1;

#[test]
fn notifications_arrive_on_time() {
    let executables = ["campana", "campana-std"].map(built_program);
    let _alone = crate::alone();
    thread::scope(|scope| {
        for executable in &executables {
            scope.spawn(|| assert_on_time(executable));
        }
    });
}

fn assert_on_time(executable: &Path) {
    let host = Host::start(executable, CONFIG, &EXACT.map(str::to_owned)).expect("it runs");
    let post = |group: usize| {
        thread::sleep(SPACING);
        let at = host.started().elapsed().as_secs_f64();
        host.post(&[alert(&format!("A{group}")).ends(2.5)]);
        at
    };
    let posts: Vec<f64> = (0..GROUPS).map(post).collect();
    host.wait_until(|| host.notices().len() == 2 * GROUPS);
    let notices = host.notices();
    for (status, due) in [("firing", 1.0), ("resolved", 3.0)] {
        let delay = |(group, posted): (usize, &f64)| {
            let mut own = notices.iter().filter(|it| it.body["status"] == status);
            let own = own.find(|it| it.body["groupLabels"]["alertname"] == format!("A{group}"));
            own.expect("every group is notified").at - posted - due
        };
        let mut delays: Vec<f64> = posts.iter().enumerate().map(delay).collect();
        delays.sort_by(f64::total_cmp);
        // A post's times have whole milliseconds.
        let is_on_time = delays[0] > -0.002 && delays[GROUPS / 2] < DELAY_MAX;
        assert!(is_on_time, "{}, {status}: late by {delays:.3?}", executable.display());
    }
}
