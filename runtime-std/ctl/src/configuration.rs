//! Loads a configuration from a file or from the server.

use campana_config::{Config, settings::Settings};
use campana_core::engine::load_config;
use campana_host::process;

use crate::{
    server::status,
    session::{Failure, Session},
    source::{check, read},
};

/// The flag that names the extensions file.
pub(crate) const EXTENSIONS_FILE: &str = "config.extensions-file";

/// The flag that enables `${env:NAME}`.
pub(crate) const EXPAND_ENV: &str = "config.expand-env";

/// Reads the configuration of `--config.file` or, without it, of the server.
/// `--config.extensions-file` replaces the server's extensions. Environment variables are not read.
pub(crate) fn load(session: &Session) -> Result<Config, Failure> {
    load_with(session, settings(session, &[])?.without_variables())
}

/// Reads the configuration of the server, for a command that has no flags for files.
pub(crate) fn of_server(session: &Session) -> Result<Config, Failure> {
    let (text, settings) = (status(session)?.config.joined(), settings(session, &[])?);
    load_config(text.as_bytes(), &settings.without_variables()).map_err(|e| e.to_string())
}

/// Like [`load`], with the given settings.
pub(crate) fn load_with(session: &Session, settings: Settings) -> Result<Config, Failure> {
    let (file, text) = match session.optional("config.file") {
        Some(path) => {
            check(path)?;
            if session.given("alertmanager.url").is_some() {
                session.warn("--config.file flag overrides the --alertmanager.url.");
            }
            (path.to_owned(), with_extensions(session, read(path)?)?)
        }
        None => {
            let config = status(session)?.config;
            let text = match session.optional(EXTENSIONS_FILE) {
                Some(_) => with_extensions(session, config.main().into_bytes())?,
                None => config.joined().into_bytes(),
            };
            ("(the server's configuration)".to_owned(), text)
        }
    };
    let mut config =
        load_config(&text, &settings.with_config_file(&file)).map_err(|e| e.to_string())?;
    // A node in this process gets no beats, and must not report them as missing.
    config.retain_heartbeats(|_| false);
    Ok(config)
}

/// Joins the text of a main file with the file of `--config.extensions-file`, if that is given.
pub(crate) fn with_extensions(session: &Session, main: Vec<u8>) -> Result<Vec<u8>, Failure> {
    let Some(path) = session.optional(EXTENSIONS_FILE) else { return Ok(main) };
    check(path)?;
    Ok(campana_config::join_extensions(&main, path, &read(path)?))
}

/// Returns the settings of a server that has the command's features and its values of `flags`.
pub(crate) fn settings(session: &Session, flags: &[&str]) -> Result<Settings, Failure> {
    let word = |name: &&str| match *name {
        EXPAND_ENV => session.switch(name).then(|| format!("--{name}")),
        _ => session.optional(name).map(|value| format!("--{name}={value}")),
    };
    let words: Vec<String> = flags.iter().chain(&["enable-feature"]).filter_map(word).collect();
    let settings = Settings::from_flags(&words.iter().map(String::as_str).collect::<Vec<_>>())?;
    Ok(settings.with_variables(process::variables).with_local_zone(session.local_zone()))
}
