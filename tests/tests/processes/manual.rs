//! Checks the manual: its commands run, its configurations load, everything it names exists, and it
//! documents everything that is specific to campana.

use std::{
    collections::BTreeSet,
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
    thread,
    time::{Duration, Instant},
};

use campana_config::settings::{self, Parsed};
use campana_core::simulation::compare::REPLAY_TOLERANCE;
use campana_model::page_label::PAGE_LABEL;
use campana_tests::{
    drivers::{Launcher, Output, Program, built_program, ctl},
    sink::Sink,
};

mod outputs;
mod senders;
mod served;
mod teams;
mod timelines;
mod tutorial;

/// The timeout for an alert to appear in the history on disk.
const TIMEOUT: Duration = Duration::from_secs(20);

/// The generated page whose commands and flags are those of the benchmark program.
const BENCHMARKS: &str = "BENCHMARKS.md";

/// The README's way to build and run a binary. The test runs the one that is already built.
const CARGO_RUN: &str = "cargo run --locked --bin ";

/// Commands that the manual shows but that this test does not run.
const OTHERS: &[&str] = &[
    "alertmanager",
    "apt-get",
    "cargo",
    "curl",
    "export",
    "journalctl",
    "kill",
    "ln",
    "podman",
    "prometheus",
    "runtime-smol/packaging/deb",
    "runtime-smol/packaging/release",
    "sudo",
    ".ci/size",
];

struct Page {
    name: String,
    text: String,
}

impl Page {
    /// Returns the fenced code blocks in these languages, in order.
    fn blocks(&self, languages: &[&str]) -> Vec<&str> {
        let mut blocks = Vec::new();
        let mut rest = &*self.text;
        while let Some((_, after)) = rest.split_once("```") {
            let (head, after) = after.split_once('\n').expect("a fence has a line of its own");
            let (block, after) = after.split_once("```").expect("a fence ends");
            if languages.contains(&head.trim()) {
                blocks.push(block);
            }
            rest = after;
        }
        blocks
    }

    /// Returns the shell commands on the page.
    fn commands(&self) -> Vec<String> {
        let shown = self.blocks(&["console"]).into_iter().flat_map(str::lines);
        let shown = shown.filter_map(|line| line.trim().strip_prefix("$ "));
        let typed = self.blocks(&["sh"]).into_iter().flat_map(str::lines).map(str::trim);
        let lines = shown.chain(typed.filter(|line| !line.is_empty() && !line.starts_with('#')));
        let mut commands: Vec<String> = Vec::new();
        let mut continues = false;
        for line in lines {
            match commands.last_mut().filter(|_| continues) {
                Some(command) => command.push_str(line),
                None => commands.push(line.to_owned()),
            }
            continues = line.ends_with('\\');
            if let Some(command) = commands.last_mut().filter(|_| continues) {
                command.pop();
            }
        }
        commands
    }
}

/// Returns the pages of the user manual.
fn pages() -> Vec<Page> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut paths: Vec<PathBuf> = fs::read_dir(root.join("docs"))
        .expect("the manual is there")
        .map(|entry| entry.expect("it can be listed").path())
        .filter(|path| path.extension().is_some_and(|ending| ending == "md"))
        .collect();
    paths.sort();
    let references = [
        "access",
        "delivery",
        "fields",
        "history",
        "integrations",
        "loading",
        "on-call",
        "packaging",
        "replies",
        "storage",
        "web-ui",
    ];
    paths.extend(references.map(|name| root.join(format!("docs/reference/{name}.md"))));
    paths.push(root.join("README.md"));
    let pages = paths.into_iter().map(|path| Page {
        name: path.file_name().expect("a file").to_string_lossy().into_owned(),
        text: fs::read_to_string(&path).expect("it is text"),
    });
    pages.filter(|page| page.name != BENCHMARKS).collect()
}

/// Returns a generated page of `docs/reference`.
fn reference(name: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference").join(name);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Returns the words that begin with `start` and continue with characters that `continues` accepts.
fn words<'a>(text: &'a str, start: &str, continues: fn(char) -> bool) -> Vec<&'a str> {
    let begins = text.match_indices(start).map(|(at, _)| at);
    let begins = begins.filter(|at| {
        !text[..*at].ends_with(|c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '/'))
    });
    begins
        .map(|at| {
            let rest = &text[at + start.len()..];
            let end = rest.find(|c| !continues(c)).unwrap_or(rest.len());
            text[at..at + start.len() + end].trim_end_matches(['.', '-', '/'])
        })
        .collect()
}

fn output(program: &str, words: &[&str]) -> String {
    Output::of(Command::new(built_program(program)).args(words)).text()
}

fn check(what: &str, problems: &[String]) {
    assert!(problems.is_empty(), "{what}:\n  {}", problems.join("\n  "));
}

/// Returns whether the server accepts a flag.
fn is_server_flag(flag: &str) -> bool {
    let words = ["campana", flag, "--version"].map(str::to_owned);
    let parsed = settings::Settings::parse(&words, &mut |_| Err("there are no files".to_owned()));
    matches!(parsed, Ok(Parsed::Print(_)))
        || parsed.is_err_and(|error| !error.contains("unknown long flag"))
}

#[test]
fn flags_of_the_manual_exist() {
    // These flags are hidden, as in amtool.
    let client = output("campanactl", &["--help-long"]) + "--help-long --help-man";
    let mut problems = Vec::new();
    for page in pages() {
        // Skip code blocks: their commands are either run by another test or belong to other tools.
        let text: String = page.text.split("```").step_by(2).collect();
        for span in text.split('`').skip(1).step_by(2) {
            let is_others = ["cargo", "CAMPANA_"].iter().any(|name| span.starts_with(name));
            let flags = words(span, "--", |c| c.is_ascii_alphanumeric() || ".-".contains(c));
            for flag in flags.into_iter().filter(|flag| !is_others && flag.len() > 2) {
                let name = flag.trim_start_matches("--").trim_start_matches("no-");
                let is_clients =
                    client.contains(flag) || client.contains(&format!("--[no-]{name}"));
                if !is_clients && !is_server_flag(flag) && name != "api.connect" {
                    problems.push(format!("{}: {flag}", page.name));
                }
            }
        }
    }
    check("the manual names flags that do not exist", &problems);
}

/// The flags that Alertmanager 0.35 has.
const ALERTMANAGERS: &[&str] = &[
    "alerts",
    "api",
    "auto-gomemlimit",
    "cluster",
    "config",
    "data",
    "dispatch.maintenance-interval",
    "dispatch.start-delay",
    "enable-feature",
    "help",
    "log",
    "silences",
    "storage.path",
    "version",
    "web",
];

#[test]
fn campana_specific_features_are_in_the_manual() {
    let manual: String = pages().into_iter().map(|page| page.text).collect();
    let help = output("campana", &["--help"]);
    let flags = help.lines().filter_map(|line| {
        let (_, flag) = line.get(..30).unwrap_or(line).split_once("--")?;
        let flag = flag.trim_start_matches("[no-]");
        flag.split(|c: char| matches!(c, '=' | ':') || c.is_whitespace()).next()
    });
    let own: Vec<&str> = flags
        .filter(|flag| {
            !ALERTMANAGERS.iter().any(|it| flag == it || flag.starts_with(&format!("{it}.")))
        })
        .collect();
    assert!(own.contains(&"storage.sync") && own.len() >= 10, "{own:?}");
    let mut problems: Vec<String> = own
        .iter()
        .filter(|flag| !manual.contains(&format!("--{flag}")))
        .map(|flag| format!("--{flag}"))
        .collect();

    let server = campana_tests::cluster::AllMetrics::start();
    let (program, page) = (&server.program, server.page());
    let metrics: BTreeSet<&str> =
        page.lines().filter_map(|line| line.strip_prefix("# HELP ")?.split(' ').next()).collect();
    let named = |c: char| c.is_ascii_lowercase() || c == '_';
    let listed = reference("metrics.md");
    for metric in &metrics {
        if metric.starts_with("campana_") && !words(&listed, "campana_", named).contains(metric) {
            problems.push((*metric).to_owned());
        }
    }
    let api = program.request("GET", "/api/v2/openapi.yaml", b"").expect("a response").text();
    let endpoints: BTreeSet<String> = api
        .lines()
        .filter_map(|line| line.strip_circumfix("  /", ':'))
        .map(|path| format!("/api/v2/{path}"))
        .collect();
    let inherited =
        ["alerts", "alerts/groups", "receivers", "silence/{silenceID}", "silences", "status"];
    for endpoint in &endpoints {
        let is_own = !inherited.iter().any(|path| *endpoint == format!("/api/v2/{path}"));
        if is_own && !manual.contains(&**endpoint) {
            problems.push(endpoint.clone());
        }
    }
    check("these are campana's own, and in no page", &problems);

    // Conversely, everything that the pages name must exist. The label of pages by hand has the
    // prefix of metrics.
    let known = |name: &&str| metrics.contains(name) || *name == PAGE_LABEL;
    for start in ["campana_", "alertmanager_"] {
        let unknown = words(&manual, start, named).into_iter().filter(|metric| !known(metric));
        problems.extend(unknown.map(str::to_owned));
    }
    let parts = |c: char| c.is_ascii_alphanumeric() || "/{}-.".contains(c);
    for path in words(&manual, "/api/v2/", parts) {
        if !endpoints.contains(path) && path != "/api/v2/alerts/explain" {
            problems.push(path.to_owned());
        }
    }
    check("the manual names what does not exist", &problems);
}

/// The environment for the manual's commands: the files that they name, and a server with history.
struct World {
    directory: tempfile::TempDir,
    program: Program,
    sink: Sink,
}

impl World {
    fn make() -> Self {
        let directory = campana_tests::tempdir();
        let home = directory.path();
        let sink = Sink::open().expect("a port");
        let write = |name: &str, text: &str| {
            let path = home.join(name);
            fs::create_dir_all(path.parent().expect("a directory"))
                .expect("the directory is writable");
            fs::write(path, text).expect("the directory is writable");
        };
        let receivers = ["hook", "db-page", "audit", "team-db"]
            .map(|name| {
                format!("  - {{name: {name}, webhook_configs: [{{url: '{}'}}]}}\n", sink.url())
            })
            .concat();
        let config = format!(
            "route:\n  receiver: hook\n  group_by: [alertname]\n  group_wait: 1s\n  routes:\n  \
             - {{matchers: [severity=info], receiver: team-db}}\n  \
             - {{matchers: [team=db], receiver: db-page, continue: true}}\n  \
             - {{matchers: [team=db], receiver: audit}}\nreceivers:\n{receivers}"
        );
        for name in ["alertmanager.yml", "new.yml", "trial.yml"] {
            write(name, &config);
        }
        write("alerts.test.yml", "config: alertmanager.yml\nroutes: {team=db: [db-page, audit]}\n");
        write("templates/title.tmpl", "{{ define \"title\" }}{{ .Status }}{{ end }}");
        write("other.tmpl", "{{ define \"other\" }}{{ end }}");
        write("data.json", "{\"alerts\": []}");
        for directory in
            [".local/share/bash-completion/completions", ".zfunc", ".config/fish/completions"]
        {
            write(&format!("{directory}/there"), "");
        }
        symlink(built_program("campanactl"), home.join("amtool"))
            .expect("the directory is writable");
        let flags = ["--config.file=alertmanager.yml"];
        let program = Launcher::new(&built_program("campana"), home).flags(flags).start();
        write(".config/amtool/config.yml", &format!("alertmanager.url: {}\n", program.url()));
        let world = Self { directory, program, sink };
        // A replay compares no notification at the edges of history.
        for (command, event) in [
            ("campanactl alert add DiskFull instance=db1 team=db", "notification"),
            ("campanactl silence add Unrelated -c 'a later record'", "silence"),
        ] {
            thread::sleep(REPLAY_TOLERANCE);
            world.run(command);
            let (until, event) = (Instant::now() + TIMEOUT, format!("\"kind\":\"{event}\""));
            while !world.run("campanactl history export").1.contains(&event) {
                assert!(Instant::now() < until, "{:#?}", world.program.log());
            }
        }
        world
    }

    /// Runs a line in a shell, and returns whether it succeeded and its output.
    fn run(&self, line: &str) -> (bool, String) {
        let home = self.directory.path();
        let programs = built_program("campanactl");
        let programs = programs.parent().expect("a directory").display();
        let path = format!("{programs}:{}:/usr/bin:/bin", home.display());
        let mut shell = Command::new("bash");
        shell.arg("-c").arg(line).current_dir(home).env("HOME", home).env("PATH", path);
        let output = shell.output().expect("there is a shell");
        let text = [output.stdout, output.stderr].concat();
        (output.status.success(), String::from_utf8_lossy(&text).into_owned())
    }

    /// Runs a command of the manual, and returns its output as the error if it fails.
    fn try_out(&self, command: &str) -> Result<(), String> {
        // Drop the rest of a pipeline, which runs other tools.
        let command = command.split(" | ").next().unwrap_or(command);
        let mut command = ["http://HOST:19093", "http://HOST:9093", "http://localhost:9093"]
            .iter()
            .fold(command.to_owned(), |it, place| it.replace(place, &self.program.url()));
        let id = command.split([' ', ')']).find(|word| {
            word.len() == 36 && word.chars().all(|c| c.is_ascii_hexdigit() || c == '-')
        });
        if let Some(id) = id.map(str::to_owned) {
            let made = self.run("campanactl silence add Other -c 'to be changed'").1;
            command = command.replace(&id, made.trim());
        }
        match self.run(&command) {
            (true, _) => Ok(()),
            (false, text) => Err(format!("{command}\n{text}")),
        }
    }

    /// Runs `campanactl demo` against a server with the built-in configuration, which it requires.
    fn try_demo(&self, command: &str) -> Result<(), String> {
        let directory = campana_tests::tempdir();
        let server = Launcher::new(&built_program("campana"), &directory).start();
        let with_url = format!("campanactl --alertmanager.url={}", server.url());
        self.try_out(&command.replacen("campanactl", &with_url, 1))
    }

    /// Runs `alert escalate` or `page add` against a server with an alert that has a next step.
    fn try_escalation(&self, command: &str) -> Result<(), String> {
        let directory = campana_tests::tempdir();
        let steps = "escalations: [{receiver: chat, steps: [{after: 15m, receiver: db-phone}]}]";
        fs::write(directory.path().join("e.yml"), steps).expect("the directory is writable");
        let config = "route: {receiver: chat}
receivers: [{name: chat, log_configs: [{}]}, {name: db-phone, log_configs: [{}]},
  {name: network-duty, log_configs: [{}]}, {name: team-db, log_configs: [{}]}]";
        let launcher = Launcher::new(&built_program("campana"), &directory).config(config);
        let server = launcher.flags(["--config.extensions-file=e.yml"]).start();
        let with_url = format!("campanactl --alertmanager.url={}", server.url());
        self.try_out(&format!("{with_url} alert add DiskFull team=db"))?;
        self.try_out(&command.replacen("campanactl", &with_url, 1))
    }

    /// Starts a server as the manual does, on free ports.
    fn try_server(&self, line: &str) -> Result<(), String> {
        let campana = built_program("campana");
        let words = line.split_whitespace().skip(1).take_while(|word| !["#", "&"].contains(word));
        let words: Vec<&str> = words.collect();
        if words.iter().any(|word| word.starts_with("--storage.export")) {
            let output = Output::of(Command::new(campana).current_dir(&self.directory).args(words));
            return if output.code == 0 { Ok(()) } else { Err(output.err) };
        }
        let mut launcher = Launcher::new(&campana, &self.directory);
        if !line.contains("--storage.path") {
            launcher = launcher.flags(["--storage.path=another"]);
        }
        // The test's own webhook, which does not speak gossip.
        let url = self.sink.url();
        let peer = url.split('/').nth(2).expect("the URL has a host");
        let flags = words.iter().map(|word| match word.split_once('=') {
            Some((name, address)) if name.ends_with("listen-address") && !address.is_empty() => {
                format!("{name}=127.0.0.1:0")
            }
            Some(("--cluster.peer", _)) => format!("--cluster.peer={peer}"),
            _ => (*word).to_owned(),
        });
        launcher.flags(flags).try_start()?.stop().map(drop)
    }
}

#[test]
fn commands_of_the_manual_run() {
    let world = World::make();
    let mut problems = Vec::new();
    let mut count = 0;
    for page in pages() {
        for command in page.commands() {
            let built = command.strip_prefix(CARGO_RUN).map(|rest| rest.replacen(" -- ", " ", 1));
            let command = built.unwrap_or(command);
            let result = match command.split_whitespace().next() {
                _ if command.starts_with("campanactl demo") => world.try_demo(&command),
                _ if command.contains(" alert escalate ") || command.contains(" page add ") => {
                    world.try_escalation(&command)
                }
                // The history of this server covers seconds, not the default week.
                _ if command.contains(" --fail-if=") => {
                    world.try_out(&format!("{command} --allow-partial-history"))
                }
                Some("campanactl" | "amtool") => world.try_out(&command),
                Some("campana") => world.try_server(&command),
                Some(name) if OTHERS.contains(&name) => continue,
                _ => Err(format!("{command}: nobody knows how to try this")),
            };
            count += 1;
            problems.extend(result.err().map(|error| format!("{}: {error}", page.name)));
        }
    }
    check("commands of the manual fail", &problems);
    assert!(count > 50, "only {count} commands were found");
}

#[test]
fn the_scripts_for_senders_raise_and_resolve_their_alerts() {
    let page = pages().into_iter().find(|it| it.name == "SENDERS.md").expect("the page exists");
    let directory = campana_tests::tempdir();
    let home = directory.path();
    let yaml = page.blocks(&["yaml"]);
    let block = |key| *yaml.iter().find(|it| it.contains(key)).expect("the page has it");
    let token = "0123456789abcdef0123456789abcdef";
    let job_token = token.to_uppercase();
    let access = block("access:").replace("  grants:", "  anonymous: [read]\n  grants:");
    for (name, text) in [
        ("e.yml", &*(access + block("instance: db1"))),
        ("http.yml", block("credentials_file")),
        ("monitors.token", token),
        ("jobs.token", &job_token),
    ] {
        fs::write(home.join(name), text).expect("the directory is writable");
    }
    let launcher = Launcher::new(&built_program("campana"), home);
    let server = launcher.flags(["--config.extensions-file=e.yml"]).start();
    // Returns whether an alert fires after the script has run with a job of this exit status.
    let fires_after = |script: &str, host: &str, status: u8| {
        let script = (1..=3).fold(script.replace("$(hostname)", host), |it, n| {
            it.replace(&format!("http://campana-{n}:9093"), &server.url())
        });
        assert!(!script.contains("//campana"), "{script}");
        let client = built_program("campanactl");
        let setup =
            format!("backup.sh() {{ return {status}; }}; campanactl() {{ {client:?} \"$@\"; }}");
        let token = if script.contains("/heartbeats/") { &job_token } else { token };
        let mut shell = Command::new("bash");
        shell.args(["-c", &format!("{setup}\n{script}")]).env("TOKEN", token).env("HOME", home);
        let output = Output::of(shell.current_dir(home));
        assert_eq!((output.code, &*output.err), (0, ""), "{script}");
        server.request("GET", "/api/v2/alerts", b"").expect("a response").text().contains("labels")
    };
    let [switch, with_text, with_curl] = page.blocks(&["bash"])[..] else {
        panic!("three scripts")
    };
    for script in [switch, with_text] {
        assert!(fires_after(script, "db1", 1) && fires_after(script, "db2", 0), "{script}");
        assert!(!fires_after(script, "db1", 0), "{script}");
    }
    assert!(fires_after(with_curl, "db1", 0));
    let resolve = with_curl.replace("$(date -u -d '+7 days' +%FT%TZ)", "$now");
    assert!(fires_after(&resolve, "db2", 0) && !fires_after(&resolve, "db1", 0));
}

#[test]
fn configurations_of_the_manual_load() {
    let directory = campana_tests::tempdir();
    let file = directory.path().join("alertmanager.yml");
    let mut problems = Vec::new();
    let mut count = 0;
    for page in pages() {
        for block in page.blocks(&["yaml"]) {
            let is_whole = ["route:", "receivers:"]
                .iter()
                .all(|key| block.lines().any(|line| line.trim_start().starts_with(key)));
            if !is_whole {
                continue;
            }
            count += 1;
            fs::write(&file, block).expect("the directory is writable");
            let Output { code, err: text, .. } =
                ctl(&directory, &["check-config", "alertmanager.yml"]);
            if code != 0 {
                problems.push(format!("{}: {text}{block}", page.name));
            }
        }
    }
    check("configurations of the manual do not load", &problems);
    assert!(count >= 4, "only {count} were found");
}

#[test]
fn extensions_files_of_the_manual_load() {
    // The names that the examples refer to.
    const MAIN: &str = "
route: {receiver: pager, routes: [{receiver: db-chat}]}
receivers:
- {name: pager}
- {name: db-chat, log_configs: [{}]}
- {name: db-phone, log_configs: [{}]}
- {name: db-lead, log_configs: [{}]}
time_intervals: [{name: backup-night, time_intervals: [{weekdays: [sunday]}]}]
";
    let directory = campana_tests::tempdir();
    let [main, file] = ["alertmanager.yml", "extensions.yml"].map(|it| directory.path().join(it));
    fs::write(&main, MAIN).expect("the directory is writable");
    let is_extensions = |it: &str| it.starts_with("# extensions.yml") || it.starts_with("access:");
    let (mut problems, mut count) = (Vec::new(), 0);
    for page in pages() {
        for block in page.blocks(&["yaml"]).into_iter().filter(|it| is_extensions(it)) {
            count += 1;
            fs::write(&file, block).expect("the directory is writable");
            let args =
                ["check-config", "--config.extensions-file", "extensions.yml", "alertmanager.yml"];
            let Output { code, out: text, .. } = ctl(&directory, &args);
            if code != 0 {
                problems.push(format!("{}: {text}{block}", page.name));
            }
        }
    }
    check("extensions files of the manual do not load", &problems);
    assert!(count >= 5, "only {count} were found");
}
