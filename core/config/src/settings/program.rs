//! The defaults that depend on the name under which the binary is invoked.

use crate::cli::command::Flag;

/// The names of Alertmanager's binary, each with its default configuration file and data directory.
/// The second is Debian's.
const ALERTMANAGERS: [(&str, &str, &str); 2] = [
    ("alertmanager", "alertmanager.yml", "data/"),
    (
        "prometheus-alertmanager",
        "/etc/prometheus/alertmanager.yml",
        "/var/lib/prometheus/alertmanager/",
    ),
];

/// Returns the default paths if `program` is one of Alertmanager's names.
fn paths(program: &str) -> Option<(&'static str, &'static str)> {
    let program = program.trim_suffix(".exe");
    let known = ALERTMANAGERS.iter().find(|(name, ..)| *name == program);
    known.map(|(_, config, data)| (*config, *data))
}

/// Returns whether the binary was invoked under one of Alertmanager's names.
pub(super) fn is_alertmanager(program: &str) -> bool {
    paths(program).is_some()
}

/// Returns the default value of a flag.
pub(super) fn default(program: &str, flag: &Flag) -> &'static str {
    match (flag.name, paths(program)) {
        ("config.file", Some((config, _))) => config,
        ("storage.path", Some((_, data))) => data,
        _ => flag.default,
    }
}
