//! Loads a configuration from a file or from the server.

use campana_core::{
    cli::Settings,
    config::{self, Config, LoadOptions, Origin},
};

use crate::{
    server::status,
    session::{Failure, Session},
    source::{check, read},
};

/// The flag that names the extensions file.
pub(crate) const EXTENSIONS_FILE: &str = "config.extensions-file";

/// Reads the configuration of `--config.file` or, without it, of the server.
/// `--config.extensions-file` replaces the server's extensions.
pub(crate) fn load(session: &Session) -> Result<Config, Failure> {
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
                Some(_) => with_extensions(session, config.original.into_bytes())?,
                None => config.joined().into_bytes(),
            };
            ("(the server's configuration)".to_owned(), text)
        }
    };
    let mut config = parse(session, &file, &text)?;
    // A node in this process gets no beats, and must not report them as missing.
    config.retain_heartbeats(|_| false);
    Ok(config)
}

/// Joins the text of a main file with the file of `--config.extensions-file`, if that is given.
pub(crate) fn with_extensions(session: &Session, main: Vec<u8>) -> Result<Vec<u8>, Failure> {
    let Some(path) = session.optional(EXTENSIONS_FILE) else { return Ok(main) };
    check(path)?;
    Ok(config::join_extensions(&main, path, &read(path)?))
}

/// Reads a configuration's text.
pub(crate) fn parse(session: &Session, file: &str, text: &[u8]) -> Result<Config, Failure> {
    let directory = file.rsplit_once('/').map_or("", |(directory, _)| directory);
    let rules =
        LoadOptions { mode: session.mode, retention: *Settings::default().data_retention() };
    let config = config::load(text, &Origin { file, directory }, &rules);
    Ok(config.map_err(|e| e.to_string())?.in_zone(&session.local_zone()))
}
