//! Loads a configuration from a file or from the server.

use campana_core::{
    cli::Options,
    config::{self, Config, LoadOptions, Origin},
};

use crate::{
    server::status,
    session::{Failure, Session},
    source::{check, read},
};

/// Reads the configuration of `--config.file` or, without it, of the server.
pub(crate) fn load(session: &Session) -> Result<Config, Failure> {
    let (file, text) = match session.optional("config.file") {
        Some(path) => {
            check(path)?;
            if session.given("alertmanager.url").is_some() {
                session.warn("--config.file flag overrides the --alertmanager.url.");
            }
            (path.to_owned(), read(path)?)
        }
        None => {
            let original = status(session)?.config.original;
            ("(the server's configuration)".to_owned(), original.into_bytes())
        }
    };
    parse(session, &file, &text)
}

/// Reads a configuration's text.
pub(crate) fn parse(session: &Session, file: &str, text: &[u8]) -> Result<Config, Failure> {
    let directory = file.rsplit_once('/').map_or("", |(directory, _)| directory);
    let rules = LoadOptions { mode: session.mode, retention: Options::default().data_retention };
    let config = config::load(text, &Origin { file, directory }, &rules);
    Ok(config.map_err(|e| e.to_string())?.in_zone(&session.local_zone()))
}
