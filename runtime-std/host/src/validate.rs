//! The checks of a configuration that need files. The start, a reload, its dry run and
//! `campanactl check-config` all use them, after `load_config`.

use std::fs;

use campana_core::{
    cli::Settings,
    config::{Config, RequiredFiles, TemplateFile},
    event::{Event, Level},
    wire::text,
};

use crate::{clock::Clock, files, gossip, log::Log, trust, web::WebConfig};

/// Performs an [`Output::Glob`](campana_core::engine::Output::Glob).
pub fn glob(needs: &RequiredFiles, report: impl Fn(&Event)) -> Result<Vec<TemplateFile>, String> {
    if needs.is_empty() {
        needs.secrets.iter().try_for_each(|path| secret_file(path))?;
    }
    trust::check_and_read_files(needs, report)
}

/// Adds a warning for each secret file that is unusable.
pub fn secret_files(config: &mut Config) {
    for path in config.needs().secrets {
        if let Err(error) = secret_file(&path) {
            config.warn_of_secret_file(&path, &error);
        }
    }
}

/// Returns the errors in the files of `--web.config.file` and `--cluster.tls-config`.
pub fn listener_files(settings: &Settings) -> Vec<String> {
    let log = Log { level: Level::Error, format: *settings.log_format() };
    let web = settings.web_config_file().as_ref();
    let web = web.and_then(|file| WebConfig::open(file, true, Clock::start(), log).err());
    let cluster = settings.cluster();
    let gossip = cluster.listen_address.as_ref().and(cluster.tls_config.as_ref());
    web.into_iter().chain(gossip.and_then(|file| gossip::read_tls(&log, file).err())).collect()
}

fn secret_file(path: &str) -> Result<(), String> {
    // A pipe can be read only once.
    if fs::metadata(path).is_ok_and(|it| !it.is_file() && !it.is_dir()) {
        return Ok(());
    }
    match text::decode(&files::read(path)?) {
        Ok(text) if text.trim().is_empty() => Err(format!("{path} is empty")),
        Ok(_) => Ok(()),
        Err(_) => Err(format!("{path} is not valid UTF-8")),
    }
}
