//! Man pages in roff: helpers for all binaries, and the server's page.

use alloc::{
    format,
    string::{String, ToString as _},
};

use super::{
    flags::{FEATURES, FLAGS},
    help::{left, right},
};
use crate::metrics::Build;

/// Returns the header of a man page: title, name and summary.
pub fn head(program: &str, what: &str) -> String {
    format!(
        ".TH {} 1 \"\" \"campana {}\" \"User Commands\"\n.SH NAME\n{program} \\- {}\n",
        program.to_uppercase(),
        Build::this().version,
        escape(what),
    )
}

/// Appends an option with its help.
pub fn option(out: &mut String, usage: &str, help: &str) {
    out.push_str(&format!(".TP\n.B {}\n{}\n", escape(usage), escape(help)));
}

/// Escapes the characters that roff would interpret.
pub fn escape(text: &str) -> String {
    let text = text.replace('\\', "\\e").replace('-', "\\-").replace('`', "\"");
    if text.starts_with(['.', '\'']) { format!("\\&{text}") } else { text }
}

/// Returns the server's man page.
pub(super) fn server(program: &str) -> String {
    let mut out = head(program, "drop-in replacement for Prometheus Alertmanager");
    out.push_str(&format!(".SH SYNOPSIS\n.B {program}\n[options]\n.SH DESCRIPTION\n"));
    out.push_str(
        "Receives alerts from Prometheus and other clients, deduplicates, groups, routes, \
         silences and inhibits them, and sends notifications.\n.SH OPTIONS\n",
    );
    option(&mut out, "-h, --help", "Show a short help.");
    for flag in FLAGS.iter().filter(|flag| !flag.hidden) {
        option(&mut out, left(flag, program).trim_start(), &right(flag, program));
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
    out.to_string()
}
