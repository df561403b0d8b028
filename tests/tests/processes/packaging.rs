//! Installation and first start: service manager notifications, startup messages, and the Debian
//! package.

mod access_recipes;
mod compose;
mod debian;
mod socket;

use std::{
    env, fs, iter,
    os::unix::{fs::symlink, net::UnixDatagram},
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use campana_config::build::Build;
use campana_tests::{
    cluster::AllMetrics,
    drivers::{Launcher, Output, built_program, ctl, tool},
};
use campana_yaml::Node;

campana_tests::on_both! {
    the_service_manager_is_notified_of_readiness_and_shutdown,
    an_unused_configuration_file_is_reported,
}

fn the_service_manager_is_notified_of_readiness_and_shutdown(executable: &Path) {
    let directory = campana_tests::tempdir();
    let socket = directory.path().join("notify");
    let manager = UnixDatagram::bind(&socket).expect("a socket");
    manager.set_read_timeout(Some(Duration::from_secs(10))).expect("a time");
    let mut program = Launcher::new(executable, &directory)
        .env("NOTIFY_SOCKET", &socket)
        .env("WATCHDOG_USEC", "300000")
        .start();
    let receive = || {
        let mut bytes = [0; 64];
        let length = manager.recv(&mut bytes).expect("a message arrives");
        String::from_utf8_lossy(&bytes[..length]).into_owned()
    };
    assert_eq!(receive(), "READY=1");
    for _ in 0..3 {
        assert_eq!(receive(), "WATCHDOG=1");
    }
    assert_eq!(program.stop(), Ok(0));
    let last = iter::repeat_with(receive).find(|state| state != "WATCHDOG=1");
    assert_eq!(last.as_deref(), Some("STOPPING=1"));
}

fn an_unused_configuration_file_is_reported(executable: &Path) {
    let directory = campana_tests::tempdir();
    fs::write(directory.path().join("campana.yml"), "").expect("the directory is writable");
    let program = Launcher::new(executable, &directory).start();
    let text = "campana --config.file=campana.yml";
    assert!(program.wait_log(text, Duration::from_secs(10)), "{:#?}", program.log());
}

fn packaging() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../runtime-smol/packaging")
}

/// Runs a command that must succeed, and returns its standard output.
#[track_caller]
fn run(command: &mut Command) -> String {
    Output::of(command).success()
}

#[test]
#[ignore = "needs dpkg-dev, lintian and python3"]
fn the_debian_package_contains_working_binaries() {
    let directory = campana_tests::tempdir();
    let package = directory.path().join("campana.deb");
    let programs = built_program("campana");
    built_program("campanactl");
    let programs = programs.parent().expect("a directory");
    run(Command::new(packaging().join("deb")).arg(programs).arg(&package).arg("gzip"));
    let root = directory.path().join("root");
    run(Command::new("dpkg-deb").arg("--extract").arg(&package).arg(&root));
    let mut program = Launcher::new(&root.join("usr/bin/campana"), &directory)
        .path("--config.file", &root.join("etc/campana/campana.yml"))
        .start();
    assert_eq!(program.stop(), Ok(0));
    for file in ["usr/share/man/man1/campana.1.gz", "lib/systemd/system/campana.service"] {
        assert!(root.join(file).is_file(), "{file}");
    }
    debian::check_policy(&package, &root);
}

/// Runs the unit's reload script without systemd. `.ci/machine` runs it through `systemctl`.
#[test]
fn the_reload_script_fails_unless_the_server_can_load_its_files() {
    let directory = campana_tests::tempdir();
    let write = |name: &str, text: &str| {
        fs::write(directory.path().join(name), text).expect("the directory is writable");
    };
    let config = |variable: &str| {
        let receiver = format!("{{name: a, webhook_configs: [{{url: '${{env:{variable}}}'}}]}}");
        format!("route: {{receiver: a}}\nreceivers: [{receiver}]\n")
    };
    let (url, extensions) = ("http://127.0.0.1:1/", "receivers: [{name: b, log_configs: [{}]}]");
    write("main.yml", &config("OLD_URL"));
    write("more.yml", extensions);
    let flags =
        ["--config.file=main.yml", "--config.extensions-file=more.yml", "--config.expand-env"];
    let launcher = Launcher::new(&built_program("campana"), &directory);
    let launcher = launcher.flags(flags).gossip().flags(["--cluster.trusted-network"]);
    let server = launcher.env("OLD_URL", url).start();
    let client = built_program("campanactl");
    let path = format!("{}:/usr/bin:/bin", client.parent().expect("a directory").display());
    let reload = || {
        let mut command = Command::new(packaging().join("reload"));
        Output::of(command.arg(server.pid().to_string()).env("PATH", &path).env("NEW_URL", url))
    };
    for (name, invalid, valid, error) in [
        ("main.yml", "broken: [".to_owned(), config("OLD_URL"), "main.yml"),
        ("more.yml", "broken: [".to_owned(), extensions.to_owned(), "more.yml"),
        ("main.yml", config("NEW_URL"), config("OLD_URL"), "NEW_URL"),
    ] {
        write(name, &invalid);
        let output = reload();
        assert!(output.code == 1 && output.text().contains(error), "{output:?}");
        write(name, &valid);
    }
    // The check fails for this, but the server only warns.
    write("more.yml", "receivers: [{name: a, on_failure: {receiver: b}}, {name: b}]");
    assert!(reload().success().contains("fallback notifies nobody"));
    // The check passes for these only if it knows that the network is trusted.
    write("more.yml", "access: {anonymous: [admin]}");
    reload().success();
    assert!(server.wait_log("Reload requested", Duration::from_secs(30)), "{:#?}", server.log());
}

/// The server accepts every flag in the unit file and the defaults file.
#[test]
fn the_service_unit_uses_only_existing_flags() {
    let unit = fs::read_to_string(packaging().join("campana.service")).expect("it is there");
    let defaults = fs::read_to_string(packaging().join("campana.default")).expect("it is there");
    // The other commands of the unit are scripts with their own options.
    let lines = unit.lines().filter(|line| !line.contains("/usr/libexec/"));
    let text = lines.chain(defaults.lines()).collect::<Vec<_>>().join("\n");
    let help = run(Command::new(built_program("campana")).arg("--help"));
    let flags: Vec<&str> = text
        .split(|c: char| c.is_whitespace() || matches!(c, '"' | '=' | '`'))
        .filter(|word| word.starts_with("--"))
        .collect();
    assert!(flags.len() >= 5, "{flags:?}");
    for flag in flags {
        assert!(help.contains(flag), "{flag} is no flag");
    }
}

/// Returns the server flags in the YAML lists of an example.
fn flags_of(example: &str) -> Vec<String> {
    let text = fs::read_to_string(packaging().join(example)).expect("it is there");
    let lines = text.lines().map(str::trim).filter(|line| line.starts_with("- --"));
    let flags: Vec<String> = lines.map(|line| line["- ".len()..].to_owned()).collect();
    assert!(flags.len() >= 2, "{example}: {flags:?}");
    flags
}

/// The flags that the Prometheus operator gives to an Alertmanager of version 0.35.
const OPERATORS: [&str; 11] = [
    "--config.file=/etc/alertmanager/config_out/alertmanager.env.yaml",
    "--storage.path=/alertmanager",
    "--data.retention=120h",
    "--cluster.listen-address=[10.0.0.1]:9094",
    "--web.listen-address=:9093",
    "--web.route-prefix=/",
    "--cluster.label=monitoring/main",
    "--cluster.peer=alertmanager-main-0.alertmanager-operated:9094",
    "--cluster.peer-name=alertmanager-main-0",
    "--cluster.reconnect-timeout=5m",
    "--web.config.file=/etc/alertmanager/web_config/web-config.yaml",
];

/// Without `version` the chart passes the image tag to the operator, which refuses campana's.
#[test]
fn the_helm_values_name_the_compatible_version() {
    let path = packaging().join("examples/kube-prometheus-stack.values.yml");
    let text = fs::read_to_string(path).expect("it is there");
    let values = campana_yaml::load(&text).expect("YAML").expect("a document");
    let spec = field(field(&values, "alertmanager"), "alertmanagerSpec");
    let (minor, _) = Build::this().compatible.rsplit_once('.').expect("three numbers");
    assert_eq!(field(spec, "version").text(), Some(&*format!("v{minor}.0")));
    assert_eq!(field(field(spec, "image"), "tag").text(), Some(env!("CARGO_PKG_VERSION")));
}

#[test]
fn the_values_of_the_plain_chart_name_this_version() {
    let path = packaging().join("examples/alertmanager-chart.values.yml");
    let text = fs::read_to_string(path).expect("it is there");
    let values = campana_yaml::load(&text).expect("YAML").expect("a document");
    assert_eq!(field(field(&values, "image"), "tag").text(), Some(env!("CARGO_PKG_VERSION")));
}

#[test]
fn the_prometheus_rule_has_the_example_rules() {
    let path = packaging().join("examples/prometheus-rule.yml");
    let committed = fs::read_to_string(path).expect("it is there");
    let generated = run(&mut Command::new(packaging().join("prometheus-rule")));
    assert_eq!(committed, generated, "regenerate it with runtime-smol/packaging/prometheus-rule");
}

/// Returns the value of a key in a YAML map.
fn field<'a>(map: &'a Node, name: &str) -> &'a Node {
    let campana_yaml::Value::Map(entries) = &map.value else { panic!("{name} is not in a map") };
    let entry = entries.iter().find(|(key, _)| key.text() == Some(name));
    &entry.unwrap_or_else(|| panic!("{name} is missing")).1
}

/// Flags that Debian's Alertmanager package may have in `ARGS`.
const DEBIANS: [&str; 2] =
    ["--web.ui-path=/usr/share/prometheus/alertmanager/ui/", "--cluster.advertise-address="];

/// Starts campana with each example's flags, in a directory that serves as the file system root.
#[test]
fn the_example_deployments_start() {
    let all = [
        ("compose", flags_of("examples/compose.yml")),
        ("kubernetes", flags_of("examples/kubernetes.yml")),
        ("operator", OPERATORS.map(str::to_owned).to_vec()),
    ];
    for (example, flags) in all {
        let root = campana_tests::tempdir();
        let launcher = launcher_in(&built_program("campana"), root.path(), &flags);
        assert_eq!(launcher.start().stop(), Ok(0), "{example}");
    }
}

/// Prepares a server with the flags of a deployment, moved to loopback and below `root`.
fn launcher_in(executable: &Path, root: &Path, flags: &[String]) -> Launcher {
    let mut launcher = Launcher::new(executable, root);
    if !flags.iter().any(|flag| flag.starts_with("--cluster.listen-address")) {
        launcher = launcher.gossip();
    }
    for flag in flags {
        let Some((name, value)) = flag.split_once('=') else {
            launcher = launcher.flags([flag.clone()]);
            continue;
        };
        let value = match name {
            "--config.file" | "--config.extensions-file" | "--web.config.file" => {
                let file = root.join(value.trim_start_matches('/'));
                fs::create_dir_all(file.parent().expect("a directory")).expect("it is ours");
                let text = if name == "--config.file" {
                    fs::read_to_string(packaging().join("campana.yml")).expect("it is there")
                } else if name == "--config.extensions-file" {
                    fs::read_to_string(packaging().join("examples/extensions.yml"))
                        .expect("it is there")
                } else {
                    // The operator generates an empty file unless the resource sets `web`.
                    String::new()
                };
                fs::write(&file, text).expect("the directory is writable");
                file.display().to_string()
            }
            "--storage.path" => root.join(value.trim_start_matches('/')).display().to_string(),
            "--web.listen-address" => "127.0.0.1:0".to_owned(),
            "--cluster.listen-address" if !value.is_empty() => "127.0.0.1:0".to_owned(),
            // Nothing listens on this port.
            "--cluster.peer" => "127.0.0.1:1".to_owned(),
            _ => value.to_owned(),
        };
        launcher = launcher.flags([format!("{name}={value}")]);
    }
    launcher
}

/// When invoked as `prometheus-alertmanager`, campana has the default paths of Debian's package and
/// accepts its flags.
#[test]
fn campana_replaces_debians_alertmanager_package() {
    let root = campana_tests::tempdir();
    let program = root.path().join("prometheus-alertmanager");
    symlink(built_program("campana"), &program).expect("the directory is writable");
    let help = run(Command::new(&program).arg("--help"));
    for path in ["/etc/prometheus/alertmanager.yml", "/var/lib/prometheus/alertmanager/"] {
        assert!(help.contains(path), "{path} is no default:\n{help}");
    }
    let config = packaging().join("campana.yml");
    let launcher = Launcher::new(&program, &root).path("--config.file", &config).flags(DEBIANS);
    assert_eq!(launcher.start().stop(), Ok(0));
}

/// Every metric in the example rules and dashboard exists.
#[test]
fn example_rules_and_dashboard_use_existing_metrics() {
    let page = AllMetrics::start().page();
    for file in ["campana.rules.yml", "dashboard.json"] {
        let text =
            fs::read_to_string(packaging().join("examples").join(file)).expect("it is there");
        let names = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let names: Vec<&str> = names
            .filter(|word| {
                ["campana_", "alertmanager_", "process_"].iter().any(|it| word.starts_with(it))
            })
            .collect();
        assert!(names.len() >= 6, "{file}: {names:?}");
        for name in names {
            let name = ["_bucket", "_sum", "_count"]
                .iter()
                .find_map(|ending| name.strip_suffix(ending))
                .unwrap_or(name);
            assert!(page.contains(&format!("# HELP {name} ")), "{file}: there is no {name}");
        }
    }
}

#[test]
#[ignore = "needs promtool"]
fn promtool_accepts_the_example_rules() {
    let examples = packaging().join("examples");
    for words in [
        ["check", "rules", "campana.rules.yml"],
        ["test", "rules", "campana.rules.test.yml"],
        ["check", "config", "prometheus.yml"],
    ] {
        run(Command::new(tool("promtool")).current_dir(&examples).args(words));
    }
}

/// The annotated example loads without lint warnings.
#[test]
fn the_annotated_example_loads() {
    let output = ctl(packaging(), &["check-config", "--strict", "examples/alertmanager.yml"]);
    assert!(output.code == 0 && !output.text().contains("Warning"), "{output:?}");
}

const BINARIES: [&str; 3] = ["campana", "campana-std", "campanactl"];

#[test]
fn every_binary_has_a_man_page_and_completions() {
    for name in BINARIES {
        let page = run(Command::new(built_program(name)).arg("--help-man"));
        assert!(page.starts_with(".TH"), "{name}: {page}");
    }
    parse_completions("bash");
}

#[test]
#[ignore = "needs zsh"]
fn zsh_parses_the_completions() {
    parse_completions("zsh");
}

fn parse_completions(shell: &str) {
    for name in BINARIES {
        let flag = format!("--completion-script-{shell}");
        let script = run(Command::new(built_program(name)).arg(flag));
        assert!(script.contains(name), "{name}: {script}");
        run(Command::new(shell).args(["-n", "-c", &script]));
    }
}
