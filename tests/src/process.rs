//! Runs scenarios against a real process, in real time.
//!
//! A busy machine delays notifications by any amount, so only the simulator checks upper bounds.
//! Here a notification must have the expected content, must not be early, and must keep its order
//! within its group. The timeline waits for one that is late, and so do all later steps.

use std::{
    collections::BTreeMap,
    env,
    path::Path,
    sync::{Mutex, PoisonError},
    thread,
    time::{Duration, Instant},
};

use campana_core::time::Timestamp;
use campana_sim_world::scenario::{
    Behaviour, Expected, Scenario,
    check::{Notification, Tolerance, show},
    play::{Outcome, Target, play},
};

use crate::{drivers::EXACT, host::Host};

/// A notification can be early only by the time that reading the clocks takes. A late one is moved
/// into its window before the check.
const TOLERANCE: Tolerance = Tolerance { early: 0.05, ..Tolerance::NONE };

/// How long the timeline waits for a notification before that counts as missing. It is shorter than
/// the intervals with which scenarios rule out a regular flush.
const TIMEOUT: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(5);

/// The environment variable with the seconds that a notification may be late, for a quiet machine.
const LATE_MAX: &str = "CAMPANA_LATE_MAX";

const WARM_UP: &str = "--dispatch.warm-up=";

/// Servers start one at a time. A start or a reload costs much CPU time, and scenarios that start
/// together also reload together.
static STARTING: Mutex<()> = Mutex::new(());

/// Returns campana's flags for a scenario. One that sets the warm-up keeps the rest of campana's
/// default timing, and any other gets Alertmanager's.
pub fn flags(scenario: &Scenario) -> Vec<String> {
    let has_own_timing = scenario.flags.iter().any(|flag| flag.starts_with(WARM_UP));
    let exact = EXACT.map(str::to_owned).into_iter().filter(|_| !has_own_timing);
    exact.chain(scenario.flags.iter().cloned()).collect()
}

/// Runs a scenario against a binary, which is Alertmanager if `oracle` is set.
///
/// # Errors
/// The timeline of the failure, with the server's log.
pub fn run(scenario: &Scenario, executable: &Path, oracle: bool) -> Result<(), String> {
    let mut flags = flags(scenario);
    flags.retain(|flag| !(oracle && (flag.starts_with(WARM_UP) || EXACT.contains(&&**flag))));
    let turn = STARTING.lock().unwrap_or_else(PoisonError::into_inner);
    let host = Host::start(executable, &scenario.config, &flags)?;
    drop(turn);
    let expected = scenario.expected.iter().filter(|it| it.audience.includes(oracle)).collect();
    let mut target = Process { host, expected, reached: 0.0, lag: 0.0, has_timed_out: false };
    let played = play(scenario, &mut target, oracle, TOLERANCE).map_err(|it| show(&it));
    let Process { host, lag, .. } = target;
    let late_max = env::var(LATE_MAX).map_or(f64::INFINITY, |it| it.parse().expect("seconds"));
    match played {
        Ok(()) if lag <= late_max => Ok(()),
        failure => Err(format!(
            "{}\nnotifications were up to {lag:.3} s late; the real times and the log:\n{}\n",
            failure.err().unwrap_or_default(),
            host.shown()
        )),
    }
}

/// A scenario target that runs in real time.
#[derive(Debug)]
struct Process<'a> {
    host: Host,
    expected: Vec<&'a Expected>,
    /// The second of the scenario that the run has reached.
    reached: f64,
    /// How far the scenario is behind real time: the longest delay of a notification so far.
    lag: f64,
    /// Whether a notification is missing, so that further waits are pointless.
    has_timed_out: bool,
}

impl Process<'_> {
    /// Returns whether all notifications that were due have arrived, and notes their delay.
    fn has_caught_up(&mut self) -> bool {
        let notifications = self.host.notices();
        let mut missing: Vec<usize> = self.expected.iter().map(|it| it.count_min).collect();
        for (notification, index) in
            notifications.iter().zip(assign(&self.expected, &notifications))
        {
            let Some(index) = index else { continue };
            missing[index] = missing[index].saturating_sub(1);
            self.lag = self.lag.max(notification.at - self.expected[index].window.to);
        }
        let mut all = self.expected.iter().zip(missing);
        all.all(|(expected, missing)| missing == 0 || expected.window.to >= self.reached)
    }
}

/// Returns the index of the expectation that each notification meets, however late it is.
fn assign(expected: &[&Expected], notifications: &[Notification]) -> Vec<Option<usize>> {
    let mut counts = vec![0; expected.len()];
    // For each sink and group, the second of the scenario that its notifications have reached.
    let mut reached = BTreeMap::new();
    let assigned = notifications.iter().map(|Notification { at, sink, body, .. }| {
        let reached = reached.entry((sink, body["groupKey"].as_str())).or_insert(0.0_f64);
        let candidates = expected.iter().enumerate().filter(|(index, it)| {
            counts[*index] < it.count_max
                && it.sink == *sink
                && it.content.difference(body).is_none()
                && *at >= it.window.from - TOLERANCE.early
                && it.window.to >= *reached
        });
        // Without upper bounds, an expectation of many retries would take the next one's too.
        let rank = |(index, it): &(usize, &&Expected)| {
            let is_met = counts[*index] >= it.count_min;
            (is_met, is_met && *at > it.window.to, Duration::from_secs_f64(it.window.to))
        };
        let (index, it) = candidates.min_by_key(rank)?;
        counts[index] += 1;
        *reached = reached.max(it.window.from);
        Some(index)
    });
    assigned.collect()
}

/// Moves each notification that is only late to the end of its window.
fn excuse_delays(expected: &[&Expected], notifications: &mut [Notification]) {
    for (index, notification) in assign(expected, notifications).into_iter().zip(notifications) {
        if let Some(index) = index {
            notification.at = notification.at.min(expected[index].window.to);
        }
    }
}

impl Target for Process<'_> {
    fn advance(&mut self, to: f64) {
        self.reached = to;
        let deadline =
            Instant::now() + TIMEOUT + Duration::from_secs_f64((to - self.now()).max(0.0));
        loop {
            let left = to + self.lag - self.now();
            thread::sleep(Duration::from_secs_f64(left.max(0.0)));
            let has_caught_up = self.has_caught_up();
            self.has_timed_out |= !has_caught_up && Instant::now() > deadline;
            if (has_caught_up || self.has_timed_out) && self.now() >= to + self.lag {
                return;
            }
            thread::sleep(POLL);
        }
    }

    fn now(&self) -> f64 {
        self.host.started().elapsed().as_secs_f64()
    }

    fn wall(&self) -> Timestamp {
        self.host.wall()
    }

    fn request(&mut self, method: &str, path: &str, body: &[u8]) -> Result<(u16, Vec<u8>), String> {
        let response =
            self.host.program().request(method, path, body).map_err(|e| e.to_string())?;
        Ok((response.status, response.body))
    }

    fn set_behaviour(&mut self, sink: &str, behaviour: Behaviour) {
        self.host.behave(sink, behaviour).expect("a free port");
    }

    fn write_config(&mut self, text: &str) {
        self.host.write_config(text).expect("the directory is writable");
    }

    fn restart(&mut self, clean: bool) -> Result<(), String> {
        if clean {
            self.host.stop()?;
        } else {
            self.host.kill();
        }
        self.host.start_again()
    }

    fn outcome(&mut self) -> Outcome {
        let errors = self.host.log().into_iter().filter(|line| line.contains("level=ERROR"));
        let mut notifications = self.host.notices();
        // This thread may have woken up after the end of the scenario.
        notifications.retain(|it| it.at <= self.reached + self.lag);
        excuse_delays(&self.expected, &mut notifications);
        Outcome { notifications, errors: errors.collect() }
    }
}

#[cfg(test)]
mod tests {
    use campana_sim_world::scenario::{at, between, check::check, firing, resolved};
    use serde_json::json;

    use super::*;

    /// Checks notifications about one alert, each with its second and status.
    fn passes(scenario: &Scenario, sent: &[(f64, &str)]) -> bool {
        let notification = |(at, status): &(f64, &str)| Notification {
            at: *at,
            sink: "default".into(),
            body: json!({"groupKey": "A", "alerts": [{"status": status, "labels": {"a": "A"}}]}),
            status: 200,
            integrations: Vec::new(),
        };
        let mut notifications: Vec<Notification> = sent.iter().map(notification).collect();
        let expected: Vec<&Expected> = scenario.expected.iter().collect();
        excuse_delays(&expected, &mut notifications);
        check(&[], &expected, false, &notifications, TOLERANCE).is_ok()
    }

    #[test]
    fn only_delays_are_excused() {
        let scenario = Scenario::new("").expect("default", at(1.0), firing(["A"]));
        let scenario = scenario.expect("default", at(3.0), resolved(["A"]));
        assert!(passes(&scenario, &[(1.0, "firing"), (3.0, "resolved")]));
        assert!(passes(&scenario, &[(9.0, "firing"), (9.1, "resolved")]));
        for (fault, sent) in [
            ("early", &[(1.0, "firing"), (2.9, "resolved")][..]),
            ("out of order", &[(3.0, "resolved"), (3.1, "firing")]),
            ("missing", &[(1.0, "firing")]),
            ("duplicate", &[(1.0, "firing"), (2.0, "firing"), (3.0, "resolved")]),
            ("other content", &[(1.0, "firing"), (3.0, "firing")]),
        ] {
            assert!(!passes(&scenario, sent), "{fault}");
        }
    }

    #[test]
    fn retries_leave_a_late_notification_to_the_next_expectation() {
        let retries = Scenario::new("").expect("default", between(1.0, 3.0), firing(["A"]));
        let scenario = retries.times(1, 5).expect("default", at(4.0), firing(["A"]));
        assert!(passes(&scenario, &[(1.0, "firing"), (3.5, "firing"), (6.0, "firing")]));
        assert!(!passes(&scenario, &[(1.0, "firing"), (3.5, "firing")]));
    }
}
