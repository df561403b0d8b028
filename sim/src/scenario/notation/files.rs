//! The configuration files of a test: `config`, `extensions` and `reload`.

use std::sync::Arc;

use campana_config::{ConfigError, join_extensions, settings::Settings};
use campana_core::engine::load_config;
use campana_yaml::{Cursor, Node, Out, Value};

use super::{Reader, fields, inline::Inline};
use crate::scenario::Setup;

/// A main file or an extensions file.
#[derive(Clone, Debug)]
pub(super) struct Source {
    /// Its path, or its location in the test file.
    name: String,
    /// The path that its relative paths start from.
    path: String,
    text: String,
    /// `None` if it is a file of its own.
    inline: Option<Arc<Inline>>,
}

impl Source {
    pub(super) fn file((path, text): (&str, &str)) -> Self {
        Self { name: path.to_owned(), path: path.to_owned(), text: text.to_owned(), inline: None }
    }
}

/// The files that a server would read now, and the result of loading them.
#[derive(Clone, Debug, Default)]
pub(super) struct Files {
    pub(super) main: Option<Source>,
    pub(super) extensions: Option<Source>,
    /// `None` without a main file.
    pub(super) setup: Option<Setup>,
}

impl Reader<'_, '_> {
    /// Replaces the files that are given and loads both, with errors noted at the last one given or
    /// else at `owner`. Returns `None` if one is invalid.
    pub(super) fn replace_files(
        &mut self,
        owner: &Cursor<'_>,
        main: Option<&Cursor<'_>>,
        extensions: Option<&Cursor<'_>>,
    ) -> Option<()> {
        if let Some(value) = main {
            self.files.main = Some(self.source(value, "config")?);
        }
        if let Some(value) = extensions {
            self.files.extensions = Some(self.source(value, "extensions")?);
        }
        if let Some(source) = self.files.main.clone() {
            self.files.setup = Some(self.load(extensions.or(main).unwrap_or(owner), &source)?);
        }
        Some(())
    }

    /// Reads a reload: a main file, or a map with `config` and `extensions`. The other file stays.
    pub(super) fn reload(&mut self, value: &Cursor<'_>) -> Option<Setup> {
        const KEYS: [&str; 2] = ["config", "extensions"];
        let is_own = |(key, _): &(Node, Node)| key.text().is_some_and(|it| KEYS.contains(&it));
        if matches!(&value.node.value, Value::Map(entries) if entries.iter().any(is_own)) {
            let fields = fields(value, &KEYS);
            self.replace_files(value, fields.get("config"), fields.get("extensions"))?;
        } else {
            self.replace_files(value, Some(value), None)?;
        }
        self.files.setup.clone()
    }

    /// Reads the path of a file, or the text itself. `key` is the file name of such a text.
    fn source(&mut self, value: &Cursor<'_>, key: &str) -> Option<Source> {
        let text = match &value.node.value {
            Value::Map(_) => Out::from(value.node).emit(),
            _ => {
                let text = value.text()?;
                if !text.contains('\n') {
                    let path = self.resolve(text);
                    let read = (self.context.read_file)(&path).map_err(|error| value.note(error));
                    return Some(Source::file((&path, &read.ok()?)));
                }
                text.to_owned()
            }
        };
        let name = format!("{}:{}", self.context.path, value.source_location().line);
        Some(Source {
            name,
            path: self.resolve(key),
            text,
            inline: Some(Arc::new(Inline::new(value))),
        })
    }

    /// Loads a main file with the extensions and the template files that exist.
    fn load(&mut self, value: &Cursor<'_>, main: &Source) -> Option<Setup> {
        let Source { mut name, path, mut text, .. } = main.clone();
        if let Some(more) = &self.files.extensions {
            let joined = join_extensions(text.as_bytes(), &more.path, more.text.as_bytes());
            text = String::from_utf8_lossy_owned(joined);
            name = format!("{name} and {}", more.name);
        }
        let settings = Settings::default().with_config_file(&path).without_variables();
        let loaded = load_config(text.as_bytes(), &settings);
        let mut config = loaded.map_err(|error| self.note_error(value, error)).ok()?;
        if let Some(patterns) =
            self.templates.as_ref().filter(|_| !config.template_globs.is_empty())
        {
            config.template_globs.clone_from(patterns);
        }
        let files = (self.context.glob)(&config.template_globs);
        let files = files.map_err(|error| value.note(error)).ok()?;
        let unmatched_globs = config.unmatched_globs(&files);
        let config = config.complete(&files).map_err(|error| self.note_error(value, error)).ok()?;
        Some(Setup { name, text, config: Arc::new(config), unmatched_globs })
    }

    /// Notes the problems of an inline configuration where they are written, and those of another
    /// file at `value`.
    fn note_error(&self, value: &Cursor<'_>, mut error: ConfigError) {
        let mut sources = self.files.main.iter().chain(&self.files.extensions);
        match sources.find(|source| source.path == error.file) {
            Some(Source { inline: Some(inline), text, .. }) => {
                inline.relocate(&mut error.problems, text, self.document);
                self.log.borrow_mut().append(&mut error.problems);
            }
            _ => value.note(error.to_string()),
        }
    }
}
