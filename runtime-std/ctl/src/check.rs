//! The command `check-config`.

use std::io::{self, IsTerminal as _, Read as _};

use campana_core::{
    cli::Settings,
    config::{Config, RequiredFiles, Rollback},
    engine::load_config,
};
use campana_host::{files, trust, validate};

use crate::{
    configuration::{self, EXPAND_ENV},
    session::{Failure, Session, print, report},
    source,
};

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
    let flags = [EXPAND_ENV, "web.config.file", "cluster.listen-address", "cluster.tls-config"];
    let mut settings = configuration::settings(session, &flags)?;
    if session.switch("alertmanager") && !session.switch(EXPAND_ENV) {
        // The references are listed as obstacles.
        settings = settings.without_variables();
    }
    let mut failed = 0;
    for file in &files {
        let mut check = Check { session, file, summary: String::new(), failures: String::new() };
        if let Err(error) = check.run(&settings.clone().with_config_file(file)) {
            check.fail(&error);
        }
        let Check { mut summary, failures, .. } = check;
        failed += u32::from(!failures.is_empty());
        // amtool's output, which is kept, has one verdict for the file and one for its templates.
        if !failures.is_empty() && (session.switch("alertmanager") || session.switch("strict")) {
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

    /// Checks each file without which a server does not start. Only a strict check fails, because
    /// amtool passes on a host that lacks them.
    fn check_required_files(&mut self, config: &mut Config, settings: &Settings) {
        let tokens = config.load_credentials(settings.web_config_file().as_deref(), files::read);
        let (needs, none) = (config.needs(), RequiredFiles::default);
        let tls = needs.tls.into_iter().map(|it| RequiredFiles { tls: vec![it], ..none() });
        let files = needs.files.into_iter().map(|it| RequiredFiles { files: vec![it], ..none() });
        let errors =
            tls.chain(files).filter_map(|it| trust::check_and_read_files(&it, |_| ()).err());
        let errors = errors.map(|it| config.locate_file_error(self.file, &it));
        for error in
            errors.chain(tokens.err()).chain(validate::listener_files(settings)).collect::<Vec<_>>()
        {
            let text = format!("{error}; a server with these files does not start");
            if self.session.switch("strict") { self.fail(&text) } else { self.session.warn(text) }
        }
    }

    fn report_warnings(&mut self, mut config: Config) {
        let Self { session, file, .. } = *self;
        if session.switch("strict") && !config.untold.is_empty() {
            let why = "some notifications will not be sent, or not as configured";
            self.fail(&format!("{why}:\n{}", config.missed_notifications_text(file)));
            config.warnings.retain(|it| !config.untold.contains(it));
        }
        let is_gossip_open = session.optional("cluster.listen-address").is_some()
            && session.optional("cluster.tls-config").is_none();
        let bypasses = config.access_rules().map(|it| it.warnings(is_gossip_open));
        bypasses.into_iter().flatten().for_each(|warning| session.warn(warning));
        config.warnings.iter().for_each(|it| session.warn(config.warning_text(file, it)));
        let gaps = config.roster(&Default::default()).warnings(crate::session::now());
        gaps.into_iter().for_each(|warning| session.warn(warning));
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
