//! campanactl: every command compared with the real amtool on the same server and files, the
//! features that amtool lacks, and the handling of misbehaving servers.
#![allow(clippy::print_stderr, reason = "the comparison is printed as a table")]

mod demo;
mod import;
mod ordinary;
mod own;
mod pages;
mod same;
mod server;

use std::{
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
};

use campana_tests::drivers::{Ctl, Launcher, Output, Program, built_program};
use tempfile::TempDir;

/// A working directory in which campanactl is linked as `amtool`.
struct Workdir {
    directory: TempDir,
    ours: PathBuf,
}

/// The expected agreement between campanactl and amtool.
enum Expect {
    /// The output, the exit code and the presence of an error or warning are equal.
    Same,
    /// The results differ, for this reason.
    Differs(&'static str),
}

impl Workdir {
    fn new() -> Self {
        let directory = campana_tests::tempdir();
        let ours = directory.path().join("amtool");
        symlink(built_program("campanactl"), &ours).expect("a link");
        for (name, text) in FILES {
            fs::write(directory.path().join(name), text).expect("the directory is writable");
        }
        Self { directory, ours }
    }

    fn run(&self, program: &Path, args: &[&str], input: &str) -> Output {
        Ctl::of(program, &self.directory).run_with_input(args, input)
    }

    /// Starts a server with one of the [`FILES`] as its configuration.
    fn serve(&self, executable: &Path, config: &str) -> Program {
        Launcher::new(executable, &self.directory).path("--config.file", config.as_ref()).start()
    }

    fn ours(&self, args: &[&str]) -> Output {
        self.run(&self.ours, args, "")
    }

    /// Runs a command with both tools, and returns a description of any unexpected result.
    fn compare(
        &self,
        amtool: &Path,
        args: &[&str],
        input: &str,
        expect: &Expect,
    ) -> Option<String> {
        let theirs = self.run(amtool, args, input);
        let ours = self.run(&self.ours, args, input);
        let line = args.join(" ");
        let agree = plain(&theirs.out) == plain(&ours.out)
            && theirs.code == ours.code
            && class(&theirs.err) == class(&ours.err);
        match expect {
            Expect::Same if agree => {
                eprintln!("| `{line}` | equal |");
                None
            }
            Expect::Differs(reason) if !agree => {
                eprintln!("| `{line}` | {reason} |");
                None
            }
            Expect::Same => Some(format!("{line}\n  amtool: {theirs:?}\n  ours:   {ours:?}")),
            Expect::Differs(reason) => Some(format!("{line}: equal, not {reason:?}")),
        }
    }
}

/// Classifies standard error as empty, a warning or an error.
fn class(err: &str) -> &'static str {
    match err {
        err if err.contains("error") || err.contains("Error") => "error",
        "" => "",
        _ => "warning",
    }
}

/// Masks the parts of the output that vary between runs: ids and times.
fn plain(text: &str) -> String {
    let is_id =
        |word: &str| word.len() == 36 && word.bytes().all(|b| b.is_ascii_hexdigit() || b == b'-');
    let mut out = String::new();
    let mut word = String::new();
    for c in text.chars().chain(['\n']) {
        if c.is_ascii_alphanumeric() || matches!(c, '-' | ':' | '.') {
            word.push(c);
            continue;
        }
        let is_time = word.len() > 7 && word.matches(':').count() == 2 && !word.starts_with("http");
        out.push_str(match word.as_str() {
            word if is_id(word) => "ID",
            _ if is_time => "TIME",
            word => word,
        });
        word.clear();
        out.push(c);
    }
    out
}

const FILES: [(&str, &str); 10] = [
    ("a.tmpl", "{{ define \"x\" }}hi {{ .Status }}{{ end }}"),
    ("bad.tmpl", "{{ define \"y\" }}bad"),
    ("data.json", r#"{"receiver":"<r>","alerts":[{"labels":{"a":"b"},"status":"firing"}]}"#),
    ("baddata.json", r#"{"receiver":5}"#),
    ("bad.yml", "foo: bar\n"),
    ("notyaml.yml", "a: b: c\n"),
    (
        "templates.yml",
        "route: {receiver: a}\nreceivers: [{name: a}]\ntemplates: ['a.t*', none.tmpl]\n",
    ),
    ("badtemplates.yml", "route: {receiver: a}\nreceivers: [{name: a}]\ntemplates: [bad.tmpl]\n"),
    ("small.yml", "route: {receiver: a}\nreceivers: [{name: a}]\n"),
    ("tree.yml", TREE),
];

const TREE: &str = "
route:
  receiver: hook
  group_by: [alertname]
  group_wait: 1h
  routes:
  - receiver: team-db
    matchers: ['team=\"db\"']
    continue: true
    routes:
    - receiver: db-page
      matchers: ['severity=\"page\"', 'foo!~\"a.*\"']
    - receiver: db-mail
      match_re: {env: 'a|b'}
  - receiver: web
    match: {team: web}
  - receiver: hook
    group_by: [x]
receivers:
- name: hook
  webhook_configs: [{url: 'http://127.0.0.1:9/secret'}]
- {name: team-db}
- {name: db-page}
- {name: db-mail}
- {name: web}
inhibit_rules:
- {source_matchers: [severity=page], target_matchers: [severity=warn], equal: [alertname]}
";
