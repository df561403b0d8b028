//! Loads the configuration from its files, outside of an engine. These functions block.

use campana_base::event::Event;
use campana_config::{Config, TemplateFile, access::TokenError, settings::Settings};
use campana_core::engine::load_config;

use crate::{files, trust, validate};

/// The contents of the two configuration files. A file that the flags do not name is `None`.
#[derive(Clone, Debug)]
pub(crate) struct Texts {
    pub(crate) main: Option<Vec<u8>>,
    pub(crate) extensions: Option<Vec<u8>>,
}

impl Texts {
    /// Reads the files. The error has the path and the cause.
    pub(crate) fn read(settings: &Settings) -> Result<Self, (String, String)> {
        let read = |file: &Option<String>| {
            file.as_ref().map(|it| files::read(it).map_err(|err| (it.clone(), err))).transpose()
        };
        let main = read(settings.config_file())?;
        Ok(Self { main, extensions: read(settings.extensions_file())? })
    }

    /// Parses the texts. The configuration still has to be [completed](complete).
    pub(crate) fn parse(&self, settings: &Settings) -> Result<Config, String> {
        let built_in = || campana_config::built_in(self.extensions.is_some());
        let mut text = self.main.clone().unwrap_or_else(built_in);
        if let Some((file, more)) =
            settings.extensions_file().as_ref().zip(self.extensions.as_ref())
        {
            text = campana_config::join_extensions(&text, file, more);
        }
        load_config(&text, settings).map_err(|e| e.to_string())
    }
}

/// Reads and checks the other files of a configuration. Returns it with its template files.
pub(crate) fn complete(
    mut config: Config,
    settings: &Settings,
    report: impl Fn(&Event),
) -> Result<(Config, Vec<TemplateFile>), String> {
    validate::secret_files(&mut config);
    let templates = trust::check_and_read_files(&config.needs(), report)?;
    let mut config = config.complete(&templates).map_err(|e| e.to_string())?;
    let tokens = config.load_credentials(settings.web_config_file().as_deref(), files::read);
    tokens.map_err(|errors| TokenError::join(&errors))?;
    Ok((config, templates))
}
