//! `docs/reference/flags.md`, from the server's flag table.

use campana_config::{
    cli::{Flag, Kind},
    settings::{FEATURES, server_flags},
};

use super::{check_page, row};

const INTRODUCTION: &str = "\
# Flag reference

The command-line flags of `campana` and `campana-std`. `campanactl --help` lists those of the client.

- **campana only** marks a flag that Alertmanager rejects. Alertmanager 0.35 has all other flags, except that
  `--web.ui-path` exists only in Debian's build.
- A boolean flag takes no value. The prefix `no-` turns it off: `--no-storage.journal`.
- Durations are written like `1h30m`, `5d` or `1w`.
- An argument `@FILE` is replaced with the lines of that file.
- If the binary is invoked as `alertmanager`, it does not start without a configuration file.
";

const OLDER_VERSIONS: &str = "\
Alertmanager before 0.35 also lacks some of the other flags, such as `--web.cors.origin` before 0.34.2 and
`--cluster.peer-name` before 0.30. With `--version` after its flags, Alertmanager checks them and exits.
";

/// The flags of Alertmanager 0.35, and of Debian's build of it. Any other flag is campana's own.
const ALERTMANAGER_FLAGS: &str = "\
    alerts.gc-interval alerts.per-alertname-limit api.connect.max-request-body-bytes \
    api.connect.read-max-bytes api.connect.send-max-bytes api.connect.stream-concurrency \
    api.connect.stream-idle-timeout api.connect.stream-lifetime api.connect.unary-concurrency \
    api.connect.unary-timeout auto-gomemlimit auto-gomemlimit.ratio \
    auto-gomemlimit.refresh-interval cluster.advertise-address \
    cluster.allow-insecure-public-advertise-address-discovery cluster.gossip-interval \
    cluster.label cluster.listen-address cluster.peer cluster.peer-name cluster.peer-timeout \
    cluster.peers-resolve-timeout cluster.probe-interval cluster.probe-timeout \
    cluster.pushpull-interval cluster.reconnect-interval cluster.reconnect-timeout \
    cluster.settle-timeout cluster.tcp-timeout cluster.tls-config config.file \
    data.maintenance-interval data.retention dispatch.maintenance-interval dispatch.start-delay \
    enable-feature log.format log.level log.silences silences.max-silence-size-bytes \
    silences.max-silences storage.path web.config.file web.cors.origin web.external-url \
    web.get-concurrency web.listen-address web.route-prefix web.systemd-socket web.timeout \
    web.ui-path";

#[test]
fn the_flags_page_is_current() {
    let head = "| Flag | Type | Default | Description |\n|---|---|---|---|\n";
    let rows = |hidden: bool| -> String {
        server_flags().iter().filter(|flag| flag.hidden == hidden).map(flag_row).collect()
    };
    let features: String =
        FEATURES.iter().map(|(name, help)| row(&[&format!("`{name}`"), help])).collect();
    let own = server_flags().iter().filter(|flag| is_own(flag));
    let own: String = own.map(|flag| format!("- `--{}`\n", flag.name)).collect();
    let page = format!(
        "{INTRODUCTION}\n## Flags\n\n{head}{}\n## Flags to remove for a rollback\n\n\
         Alertmanager exits on these flags:\n\n{own}\n{OLDER_VERSIONS}\n## Features\n\n\
         The values of `--enable-feature`.\n\n| Feature | Effect |\n|---|---|\n{features}\n\
         ## Ignored flags\n\n\
         These are accepted so that existing command lines work. `--help` does not list them.\n\n\
         {head}{}",
        rows(false),
        rows(true),
    );
    check_page("flags.md", &page);
}

#[test]
fn every_flag_of_alertmanager_is_accepted() {
    for name in ALERTMANAGER_FLAGS.split(' ') {
        assert!(server_flags().iter().any(|flag| flag.name == name), "--{name}");
    }
}

fn is_own(flag: &Flag) -> bool {
    !ALERTMANAGER_FLAGS.split(' ').any(|name| name == flag.name)
}

fn flag_row(flag: &Flag) -> String {
    let kind = match flag.kind {
        Kind::Text if !flag.placeholder.is_empty() => flag.placeholder.to_lowercase(),
        Kind::Text => "string".to_owned(),
        Kind::Switch => "boolean".to_owned(),
        Kind::Duration => "duration".to_owned(),
        Kind::Integer => "integer".to_owned(),
        Kind::Number => "number".to_owned(),
        Kind::File => "file".to_owned(),
        Kind::Choice(words) => format!("`{}`", words.join("`, `")),
    };
    let default =
        if flag.default.is_empty() { String::new() } else { format!("`{}`", flag.default) };
    // Help is plain text.
    let help = flag.help.replace('\\', "\\\\").replace('*', "\\*").replace('<', "&lt;");
    let help = if is_own(flag) { format!("{help} **campana only.**") } else { help };
    row(&[&format!("`--{}`", flag.name), &kind, &default, &help])
}
