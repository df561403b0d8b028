//! Runs scenarios against a real process, in real time.

use std::{
    path::Path,
    sync::{Mutex, PoisonError},
    thread,
    time::{Duration, Instant},
};

use campana_core::time::Timestamp;
use campana_sim::scenario::{
    Behaviour, Scenario,
    check::{Tolerance, show},
    play::{Outcome, Target, play},
};

use crate::host::Host;

/// The allowed timing error. A loaded machine is occasionally this late, and scenarios leave more
/// room between events. An event can be early only by the time that reading the clocks takes.
pub const TOLERANCE: Tolerance = Tolerance { early: 0.05, late: 0.4 };

/// Servers start one at a time. A start or a reload costs much CPU time, and scenarios that start
/// together also reload together, which makes all of them late.
static STARTING: Mutex<()> = Mutex::new(());

/// Runs a scenario against a binary.
///
/// # Errors
/// The timeline of the failure, with the server's log.
pub fn run(scenario: &Scenario, executable: &Path, oracle: bool) -> Result<(), String> {
    let is_campana = !executable.ends_with("alertmanager");
    let exact = super::EXACT.iter().filter(|_| is_campana).copied();
    let flags: Vec<String> =
        exact.map(str::to_owned).chain(scenario.flags.iter().cloned()).collect();
    let turn = STARTING.lock().unwrap_or_else(PoisonError::into_inner);
    let mut target = Process(Host::start(executable, &scenario.config, &flags)?);
    drop(turn);
    play(scenario, &mut target, oracle, TOLERANCE)
        .map_err(|timeline| format!("{}\nlog:\n{}\n", show(&timeline), target.0.log().join("\n")))
}

/// A scenario target that runs in real time.
#[derive(Debug)]
struct Process(Host);

impl Target for Process {
    fn advance(&mut self, to: f64) {
        let until = self.0.started() + Duration::from_secs_f64(to);
        thread::sleep(until.saturating_duration_since(Instant::now()));
    }

    fn now(&self) -> f64 {
        self.0.started().elapsed().as_secs_f64()
    }

    fn wall(&self) -> Timestamp {
        self.0.wall()
    }

    fn request(&mut self, method: &str, path: &str, body: &[u8]) -> Result<(u16, Vec<u8>), String> {
        let response = self.0.program().request(method, path, body).map_err(|e| e.to_string())?;
        Ok((response.status, response.body))
    }

    fn set_behaviour(&mut self, sink: &str, behaviour: Behaviour) {
        self.0.behave(sink, behaviour).expect("a free port");
    }

    fn write_config(&mut self, text: &str) {
        self.0.write_config(text).expect("the directory is writable");
    }

    fn restart(&mut self, clean: bool) -> Result<(), String> {
        if clean {
            self.0.stop()?;
        } else {
            self.0.kill();
        }
        self.0.start_again()
    }

    fn outcome(&mut self) -> Outcome {
        let errors = self.0.log().into_iter().filter(|line| line.contains("level=ERROR")).collect();
        Outcome { notifications: self.0.notices(), errors }
    }
}
