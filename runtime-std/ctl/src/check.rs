//! The command `check-config`.

use std::io::{self, IsTerminal as _, Read as _};

use crate::{
    configuration,
    session::{Failure, Session, print},
    source,
};
use campana_host::files;

/// The file name that is used for standard input.
const STDIN: &str = "/dev/stdin";

/// Checks files, or standard input.
pub(crate) fn check(session: &Session) -> Result<(), Failure> {
    let mut files = session.values().to_vec();
    files.iter().try_for_each(|file| source::check(file))?;
    if files.is_empty() {
        if io::stdin().is_terminal() {
            return Err("no file given, and standard input is a terminal".to_owned());
        }
        files.push(STDIN.to_owned());
    }
    let mut failed = 0;
    for file in &files {
        failed += check_one(session, file)?;
    }
    if failed > 0 { Err(format!("failed to validate {failed} file(s)")) } else { Ok(()) }
}

/// Checks a file and returns the number of failures. The file itself and its templates count, and
/// with `--strict` also warnings that mean lost or altered notifications.
fn check_one(session: &Session, file: &str) -> Result<u32, Failure> {
    let mut out = format!("Checking '{file}'");
    let mut failed = 0;
    let text = if file == STDIN { stdin() } else { source::read(file) };
    let text = text.and_then(|text| configuration::with_extensions(session, text));
    let loaded = text.and_then(|text| Ok((configuration::parse(session, file, &text)?, text)));
    match loaded {
        Err(error) => {
            failed += 1;
            out.push_str(&format!("  FAILED: {error}\n"));
        }
        Ok((config, text)) => {
            let globs = config.template_globs.clone();
            out.push_str(&format!(
                "  SUCCESS\nFound:\n - global config\n - route\n - {} inhibit rules\n - {} \
                 receivers\n - {} templates\n",
                config.inhibit_rules.len(),
                config.receivers.len(),
                globs.len(),
            ));
            if let Some(name) = &config.extensions().file {
                out.push_str(&format!(" - extensions file '{name}'\n"));
            }
            let complete = files::glob(&globs)
                .and_then(|files| config.complete(&files).map_err(|e| e.to_string()));
            match complete {
                Ok(mut config) => {
                    if !globs.is_empty() {
                        out.push_str("  SUCCESS\n");
                    }
                    let is_strict = session.switch("strict");
                    let web_file = session.optional("web.config.file");
                    match config.load_credentials(web_file, files::read) {
                        Ok(()) => {}
                        Err(error) if is_strict => {
                            failed += 1;
                            out.push_str(&format!("  FAILED: {error}\n"));
                        }
                        Err(error) => session.warn(error),
                    }
                    if is_strict && !config.untold.is_empty() {
                        failed += 1;
                        let why = "some notifications will not be sent, or not as configured";
                        out.push_str(&format!(
                            "  FAILED: {why}:\n{}\n",
                            config.missed_notifications_text(file)
                        ));
                    }
                    let is_gossip_open = session.optional("cluster.listen-address").is_some()
                        && session.optional("cluster.tls-config").is_none();
                    let bypasses = config.access_rules().map(|it| it.warnings(is_gossip_open));
                    bypasses.into_iter().flatten().for_each(|warning| session.warn(warning));
                    let lints = campana_core::config::lint_warnings(&config, &text);
                    for warning in config.warnings.iter().chain(&lints) {
                        if !is_strict || !config.untold.contains(warning) {
                            session.warn(config.warning_text(file, warning));
                        }
                    }
                }
                Err(error) => {
                    failed += 1;
                    out.push_str(&format!("  FAILED: {error}\n"));
                }
            }
        }
    }
    out.push('\n');
    print(&out)?;
    Ok(failed)
}

fn stdin() -> Result<Vec<u8>, Failure> {
    let mut text = Vec::new();
    io::stdin().read_to_end(&mut text).map_err(|e| format!("read {STDIN}: {e}"))?;
    Ok(text)
}
