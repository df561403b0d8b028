//! The grid: one alert, under every combination of settings, webhook fault, and event during the
//! first delivery.

use std::time::Duration;

use super::scenario::{Alert, FaultScenario, File, Setup, Step, WEBHOOKS};
use crate::receivers::Behaviour;

/// When the alert fires.
const FIRES_AT: Duration = Duration::from_secs(1);
/// The scope of a fault: the first of two webhooks for all members, or the only webhook for the
/// first member.
const WHERE: [&str; 2] = ["webhook", "member"];
/// The webhook faults.
const FAULTS: [&str; 4] = ["hangs", "refuses", "fails", "slow"];
/// The events that happen half a second after the first flush.
const EVENTS: [&str; 6] = ["nothing", "kill", "stop", "reload", "back", "silence"];

/// Returns every scenario of the grid, in order.
pub fn grid() -> Vec<FaultScenario> {
    let mut scenarios = Vec::new();
    for setup in setups() {
        for event in EVENTS {
            scenarios.push(scenario(&setup, None, event));
            for place in WHERE {
                for kind in FAULTS {
                    scenarios.push(scenario(&setup, Some((place, kind)), event));
                }
            }
        }
    }
    scenarios
}

fn setups() -> Vec<Setup> {
    let mut setups = Vec::new();
    for (members, peer_timeout) in
        [(1, 15_000), (2, 200), (2, 1000), (2, 15_000), (3, 200), (3, 1000), (3, 15_000)]
    {
        for group_wait in [0, 30] {
            for group_interval in [1, 10, 300] {
                for (sends_resolved, resolves_muted) in
                    [(true, true), (true, false), (false, true), (false, false)]
                {
                    setups.push(Setup {
                        members,
                        peer_timeout: Duration::from_millis(peer_timeout),
                        start_delay: Duration::ZERO,
                        warm_up: Duration::from_secs(15),
                        flushes_on_unmute: true,
                        group_wait: Duration::from_secs(group_wait),
                        group_interval: Duration::from_secs(group_interval),
                        repeat_interval: Duration::from_secs(4 * 3600),
                        sends_resolved,
                        resolves_muted,
                        webhooks: 1,
                        quiet: (0, 1),
                    });
                }
            }
        }
    }
    setups
}

fn scenario(
    setup: &Setup,
    fault: Option<(&str, &'static str)>,
    event: &'static str,
) -> FaultScenario {
    let mut setup = setup.clone();
    let mut steps = Vec::new();
    if let Some((place, kind)) = fault {
        let behaviour = match kind {
            "hangs" => Behaviour::Hangs,
            "refuses" => Behaviour::Refuses,
            "fails" => Behaviour::responds(503),
            _ => {
                let after = Duration::from_secs(3);
                Behaviour::Responds { status: 200, headers: Vec::new(), after }
            }
        };
        let is_everywhere = place == "webhook";
        setup.webhooks = if is_everywhere { 2 } else { 1 };
        let from = if is_everywhere { None } else { Some(0) };
        steps.push((Duration::ZERO, Step::SetBehaviour(from, WEBHOOKS[0], behaviour)));
    }
    steps.push((FIRES_AT, Step::Fire(0)));
    let at = FIRES_AT + setup.group_wait + Duration::from_millis(500);
    let back = at + Duration::from_secs(20);
    match event {
        "kill" => steps.extend([(at, Step::Kill(0)), (back, Step::Start(0))]),
        "stop" => steps.extend([(at, Step::Stop(0)), (back, Step::Start(0))]),
        "reload" => steps.push((at, Step::Load(File::Plain))),
        "back" => steps.extend([(at, Step::Load(File::Moved)), (back, Step::Load(File::Plain))]),
        "silence" => steps.push((at, Step::Silence(0, "a", 20.0))),
        _ => {}
    }
    // The alert resolves a minute after its first flush, and fires again a minute later.
    let ends_at = FIRES_AT + setup.group_wait + Duration::from_secs(60);
    steps.push((ends_at, Step::End(0)));
    steps.push((ends_at + Duration::from_secs(60), Step::Fire(0)));
    let name = format!(
        "grid --only members={},T={}ms,wait={}s,interval={}s,resolved={},muted={},way={},event={event}",
        setup.members,
        setup.peer_timeout.as_millis(),
        setup.group_wait.as_secs(),
        setup.group_interval.as_secs(),
        setup.sends_resolved,
        setup.resolves_muted,
        fault.map_or("good".to_owned(), |(place, kind)| format!("{place}-{kind}")),
    );
    let to = (0..setup.members as usize).collect();
    let alerts = vec![Alert { name: "Down", instance: "a", to, repeats: true }];
    let watch = Duration::from_secs(40);
    FaultScenario { name, seed: 1, setup, file: File::Plain, alerts, steps, watch }
}
