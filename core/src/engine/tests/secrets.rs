//! The periodic check of the receivers' secret files.

use campana_model::health::State::Fails;

use super::*;

const CONFIG: &str = "
route: {receiver: arrives, routes: [{receiver: leaves, matchers: [team=db]}]}
receivers:
- {name: arrives, webhook_configs: [{url_file: /later}]}
- {name: leaves, webhook_configs: [{url_file: /earlier}]}
";

/// A host with one secret file.
struct Host {
    file: &'static str,
}

impl World for Host {
    fn carry_out(&mut self, _: Now, output: Output) -> Option<Input> {
        let Output::CheckSecrets(check) = output else { return successful_result(output) };
        let read = |path: &str| {
            Some(if path == self.file { Ok(b"http://pager/".into()) } else { Err("absent".into()) })
        };
        Some(Input::SecretsChecked(check.run(read).into()))
    }
}

/// Runs until a time, and returns the receivers with a failing integration.
fn failing_at(run: &mut Run<Host>, ms: u64) -> Vec<String> {
    run.play_until(at(ms).instant);
    let view = run.engine.snapshot().view();
    let failing = view.health.iter().filter(|(_, health)| matches!(health.state, Fails { .. }));
    failing.map(|(key, _)| String::from(&*key.receiver)).collect()
}

#[test]
fn a_file_is_checked_again_without_a_reload() {
    let start = start(Settings::default(), CONFIG, Saved::default());
    let mut run = Run::begin(at(0), start, Host { file: "/earlier" });
    run.engine.enable(Capability::HostFiles);
    assert_eq!(failing_at(&mut run, 0), ["arrives"]);
    run.world.file = "/later";
    assert_eq!(failing_at(&mut run, 59_999), ["arrives"]);
    assert_eq!(failing_at(&mut run, 60_000), ["leaves"]);
    run.world.file = "/earlier";
    assert_eq!(failing_at(&mut run, 120_000), ["arrives"]);
}
