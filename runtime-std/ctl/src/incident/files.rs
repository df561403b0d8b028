//! The configuration files of a generated test.

use campana_base::text::decode;
use campana_config::{join_extensions, shareable, split_extensions};
use campana_yaml::Out;

use crate::{
    configuration::EXTENSIONS_FILE,
    session::{Failure, Session},
    source,
};

/// A file that the test refers to, or embeds if it has no path.
pub(super) struct File<'a> {
    pub(super) path: Option<&'a str>,
    pub(super) text: String,
}

impl File<'_> {
    /// Returns the path and the text of a file that the test refers to.
    pub(super) fn referred(&self) -> Option<(&str, &str)> {
        Some((self.path?, &self.text))
    }
}

/// The main file and the extensions file.
pub(super) struct Files<'a> {
    pub(super) main: File<'a>,
    pub(super) extensions: Option<File<'a>>,
}

impl<'a> Files<'a> {
    /// Reads the files that the flags name, and takes the others from a recorded configuration.
    pub(super) fn new(session: &'a Session, recorded: &str) -> Result<Self, Failure> {
        let shared = shareable(recorded).map_err(|error| error.to_string())?;
        let (main, extensions) = split_extensions(&shared);
        let embedded = |text: &str| File { path: None, text: text.to_owned() };
        let given = |flag| -> Result<_, Failure> {
            let Some(path) = session.optional(flag) else { return Ok(None) };
            let bytes = source::read(path)?;
            let text =
                decode(&bytes).map_err(|_| format!("{path}: the file is not valid UTF-8"))?;
            let text = text.into_owned();
            Ok(Some(File { path: Some(path), text }))
        };
        Ok(Self {
            main: given("config.file")?.unwrap_or_else(|| embedded(main)),
            extensions: given(EXTENSIONS_FILE)?.or_else(|| extensions.map(embedded)),
        })
    }

    /// Returns both files as one text.
    pub(super) fn joined(&self) -> String {
        let Some(more) = &self.extensions else { return self.main.text.clone() };
        let text = join_extensions(self.main.text.as_bytes(), "extensions", more.text.as_bytes());
        String::from_utf8_lossy_owned(text)
    }

    /// Returns the texts of the files that the test refers to.
    pub(super) fn referred_texts(&self) -> String {
        let all = self.extensions.iter().chain([&self.main]);
        all.filter_map(File::referred).map(|(_, text)| text).collect()
    }

    /// Returns the keys `config` and `extensions` of the test file.
    pub(super) fn keys(&self) -> Vec<(&'static str, Out)> {
        let all = [("config", Some(&self.main)), ("extensions", self.extensions.as_ref())];
        let value = |file: &File<'_>| Out::text(file.path.unwrap_or(&file.text));
        all.into_iter().filter_map(|(key, file)| Some((key, value(file?)))).collect()
    }
}
