//! The command `check-config`.

use std::io::{self, IsTerminal as _, Read as _};

use campana_config::{Config, Rollback, settings::Settings};
use campana_core::engine::load_config;
use campana_host::{
    files,
    validate::{self, Refusal, Subject},
};

use crate::{
    configuration::{self, EXPAND_ENV},
    session::{Failure, Session, print, report},
    source,
};

/// The file name that is used for standard input.
const STDIN: &str = "/dev/stdin";

const CLUSTER_ADDRESS: &str = "cluster.listen-address";
const CLUSTER_TLS: &str = "cluster.tls-config";

/// The beginnings of the failures with which a reload still succeeds. The `reload` script of the
/// Debian package looks for them.
const ONLY_WARNS: &str = "a server loads these files, but does not notify as intended";
const ONLY_AT_START: &str = "a server does not start with these listener settings";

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
    let flags = [EXPAND_ENV, "web.config.file", CLUSTER_ADDRESS, CLUSTER_TLS];
    let mut settings = configuration::settings(session, &flags)?;
    if session.switch("alertmanager") && !session.switch(EXPAND_ENV) {
        // The references are listed as obstacles.
        settings = settings.without_variables();
    }
    let mut failed = 0;
    for file in &files {
        let mut check = Check {
            session,
            file,
            summary: String::new(),
            failures: String::new(),
            has_one_verdict: session.switch("alertmanager") || session.switch("strict"),
        };
        if let Err(error) = check.run(&settings.clone().with_config_file(file)) {
            check.fail(&error);
        }
        let Check { mut summary, failures, has_one_verdict, .. } = check;
        failed += u32::from(!failures.is_empty());
        if !failures.is_empty() && has_one_verdict {
            summary.clear();
        }
        print(&format!("Checking '{file}'{summary}{failures}\n"))?;
    }
    if failed > 0 { Err(format!("failed to validate {failed} file(s)")) } else { Ok(()) }
}

/// The check of one file.
struct Check<'a> {
    session: &'a Session,
    file: &'a str,
    /// The output of the steps that have passed.
    summary: String,
    failures: String,
    /// Whether a failure replaces the summary. amtool's output, which is kept for its own checks,
    /// has one verdict for the file and one for its templates.
    has_one_verdict: bool,
}

impl Check<'_> {
    /// Takes the steps of a server's start. An error ends the check.
    fn run(&mut self, settings: &Settings) -> Result<(), Failure> {
        let Self { session, file, .. } = *self;
        let text = if file == STDIN { stdin() } else { source::read(file) }?;
        let text = configuration::with_extensions(session, text)?;
        let config = load_config(&text, settings).map_err(|e| e.to_string())?;
        self.summarize(&config);
        let templates = files::glob(&config.template_globs)?;
        let mut config = config.complete(&templates).map_err(|e| e.to_string())?;
        if !config.template_globs.is_empty() {
            self.summary += "  SUCCESS\n";
        }
        self.has_one_verdict = true;
        if session.switch("alertmanager") {
            let version = session.text("rollback-version");
            let minor = version.trim_start_matches("0.").parse();
            let minor = minor.map_err(|_| format!("invalid --rollback-version {version:?}"))?;
            let rollback = Rollback::of(&config, file, &text, &templates, minor);
            rollback.losses.iter().for_each(|it| session.warn(it));
            if !rollback.obstacles.is_empty() {
                let list = rollback.obstacles.join("\n");
                self.fail(&format!("cannot roll back to Alertmanager {version}:\n{list}"));
            }
        }
        self.check_required_files(&mut config, settings);
        self.check_gossip(&config, settings);
        self.report_warnings(config);
        Ok(())
    }

    fn fail(&mut self, error: &str) {
        self.failures += &format!("  FAILED: {error}\n");
    }

    fn summarize(&mut self, config: &Config) {
        self.summary += &format!(
            "  SUCCESS\nFound:\n - global config\n - route\n - {} inhibit rules\n - {} \
             receivers\n - {} templates\n",
            config.inhibit_rules.len(),
            config.receivers.len(),
            config.template_globs.len(),
        );
        if let Some(name) = &config.extensions().file {
            self.summary += &format!(" - extensions file '{name}'\n");
        }
    }

    /// Checks each file without which a server does not start. One that is absent or unreadable
    /// fails only a strict check, because the server's host may have it.
    fn check_required_files(&mut self, config: &mut Config, settings: &Settings) {
        for Refusal { subject, error, is_certain } in validate::refusals(config, settings) {
            let text = match subject {
                Subject::Client => {
                    let error = config.locate_file_error(self.file, &error);
                    format!("{error}; a server with these files does not start")
                }
                Subject::Token => format!("{error}; a server with these files does not start"),
                Subject::Listener => format!("{ONLY_AT_START}: {error}"),
            };
            // amtool does not read the files of receivers.
            let passes_amtool = subject == Subject::Client && self.session.is_amtool();
            if self.session.switch("strict") || is_certain && !passes_amtool {
                self.fail(&text);
            } else {
                self.session.warn(text);
            }
        }
    }

    /// Fails if gossip would bypass the access rules. Without cluster flags, a server with rules
    /// keeps that port closed.
    fn check_gossip(&mut self, config: &Config, settings: &Settings) {
        let session = self.session;
        let has_cluster_flags =
            [CLUSTER_ADDRESS, CLUSTER_TLS].iter().any(|flag| session.given(flag).is_some());
        // An unusable TLS file has been reported among the required files.
        if has_cluster_flags
            && session.optional(CLUSTER_ADDRESS).is_some()
            && !session.switch("cluster.trusted-network")
            && let Ok(settings) = validate::with_gossip_tls(settings.clone())
            && let Some(error) = config.gossip_bypass(&settings)
        {
            self.fail(&error);
        }
    }

    fn report_warnings(&mut self, mut config: Config) {
        let Self { session, file, .. } = *self;
        if session.switch("strict") && !config.untold.is_empty() {
            let why = "some notifications will not be sent, or not as configured";
            self.fail(&format!("{why}:\n{}", config.missed_notifications_text(file)));
            config.warnings.retain(|it| !config.untold.contains(it));
        } else if !config.failures.is_empty() {
            let lines = config.failures.iter().map(|failure| config.warning_text(file, failure));
            self.fail(&format!("{ONLY_WARNS}:\n{}", Vec::from_iter(lines).join("\n")));
            config.warnings.retain(|warning| !config.failures.contains(warning));
        }
        let bypasses = config.access_rules().map(|rules| rules.warnings());
        bypasses.into_iter().flatten().for_each(|warning| session.warn(warning));
        config.warnings.iter().for_each(|it| session.warn(config.warning_text(file, it)));
        let (no_overrides, now) = (Default::default(), crate::session::now());
        let unfilled = config.roster(&no_overrides).unfilled_turns(now);
        if !unfilled.is_empty() {
            self.fail(&format!("{ONLY_WARNS}:\n{}", unfilled.join("\n")));
        }
        let gaps = config.roster(&no_overrides).warnings(now).into_iter();
        gaps.filter(|gap| !unfilled.contains(gap)).for_each(|warning| session.warn(warning));
        // A server starts without the secrets, and the host of a check rarely has them.
        config.warnings.clear();
        validate::secret_files(&mut config);
        for note in &config.warnings {
            report(format_args!("Note: {}", config.warning_text(file, note)));
        }
    }
}

fn stdin() -> Result<Vec<u8>, Failure> {
    let mut text = Vec::new();
    io::stdin().read_to_end(&mut text).map_err(|e| format!("read {STDIN}: {e}"))?;
    Ok(text)
}
