//! The output of `--help`, `--help-man` and `--version`.

use alloc::{format, string::String};

use super::{
    flags::{FEATURES, FLAGS},
    program::{default, is_alertmanager},
};
use crate::{
    build::Build,
    cli::{
        command::{Flag, Kind},
        manual::{head, option},
    },
};

/// The column where the help of a flag begins.
const COLUMN: usize = 31;
/// The maximum line length.
const WIDTH: usize = 90;

/// Returns the text of `--help`.
pub(super) fn help(program: &str) -> String {
    let mut out = format!("usage: {program} [<flags>]\n\n\nFlags:\n");
    entry(&mut out, "  -h, --[no-]help", "Show this help.");
    for flag in FLAGS.iter().filter(|flag| !flag.hidden) {
        entry(&mut out, &left(flag, program), flag.help);
    }
    entry(&mut out, "      --[no-]version", "Show the version.");
    out.push_str("\nFeatures of --enable-feature:\n");
    for (name, effect) in FEATURES {
        entry(&mut out, &format!("      {name}"), effect);
    }
    out.push_str("\nDurations are written like 1h30m, 5d or 1w.\n");
    out.push_str("An argument @FILE is replaced with the lines of that file.\n");
    out
}

/// Returns the left column of a flag's help: its syntax and default.
fn left(flag: &Flag, program: &str) -> String {
    let default = default(program, flag);
    match flag.kind {
        Kind::Switch => format!("      --[no-]{}", flag.name),
        Kind::Text | Kind::File if default.is_empty() => {
            format!("      --{}={}", flag.name, flag.placeholder)
        }
        Kind::Text | Kind::File => format!("      --{}=\"{default}\"", flag.name),
        _ => format!("      --{}={default}", flag.name),
    }
}

/// Appends one row of two columns, the right one wrapped.
fn entry(out: &mut String, left: &str, right: &str) {
    out.push_str(left);
    let mut column = left.len();
    if column + 2 > COLUMN {
        out.push('\n');
        column = 0;
    }
    let mut fresh = true;
    for word in right.split(' ') {
        if !fresh && column + 1 + word.len() > WIDTH {
            out.push('\n');
            (column, fresh) = (0, true);
        }
        if fresh {
            out.extend(core::iter::repeat_n(' ', COLUMN - column));
            column = COLUMN;
            fresh = false;
        } else {
            out.push(' ');
            column += 1;
        }
        out.push_str(word);
        column += word.len();
    }
    out.push('\n');
}

/// Returns the output of `--version`. When invoked under the name of Alertmanager or `amtool`, the
/// binary reports the compatible Alertmanager version.
pub fn version(program: &str) -> String {
    let build = Build::this();
    let is_tool = program.trim_suffix(".exe") == "amtool";
    let mut out = if is_alertmanager(program) || is_tool {
        format!(
            "{program}, version {} (branch: {}, revision: {})\n",
            build.compatible, build.branch, build.revision
        )
    } else {
        format!(
            "{program}, version {} (branch: {}, revision: {}, compatible with Alertmanager {})\n",
            build.version, build.branch, build.revision, build.compatible
        )
    };
    for (name, value) in [
        ("build user:", build.user),
        ("build date:", build.date),
        ("go version:", build.language),
        ("platform:", &build.platform()),
        ("tags:", build.tags),
    ] {
        out.push_str(&format!("  {name:<16} {value}\n"));
    }
    out
}

/// Returns the server's man page.
pub(super) fn man_page(program: &str) -> String {
    let mut out = head(program, "drop-in replacement for Prometheus Alertmanager");
    out.push_str(&format!(".SH SYNOPSIS\n.B {program}\n[options]\n.SH DESCRIPTION\n"));
    out.push_str(
        "Receives alerts from Prometheus and other clients, deduplicates, groups, routes, \
         silences and inhibits them, and sends notifications.\n.SH OPTIONS\n",
    );
    option(&mut out, "-h, --help", "Show a short help.");
    for flag in FLAGS.iter().filter(|flag| !flag.hidden) {
        option(&mut out, left(flag, program).trim_start(), flag.help);
    }
    option(&mut out, "--version", "Show the version.");
    out.push_str(".SH FEATURES\nThe values of \\-\\-enable\\-feature.\n");
    for (name, effect) in FEATURES {
        option(&mut out, name, effect);
    }
    out.push_str(".SH SIGNALS\n");
    option(
        &mut out,
        "SIGHUP",
        "Reload the configuration. If it is invalid, the previous one stays active.",
    );
    option(
        &mut out,
        "SIGTERM, SIGINT",
        "Shut down gracefully: wait for notifications in flight and save the state.",
    );
    out.push_str(".SH SEE ALSO\n.BR campanactl (1)\n");
    out
}
