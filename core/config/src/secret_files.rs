//! The secret files of a configuration, and the locations of errors about files.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    vec::Vec,
};

use campana_client::files::Files;
use campana_yaml::Problem;

use crate::{Config, Warning, source::file_problem};

/// The location of the first setting that names each path.
pub(super) type PathLocations = BTreeMap<String, Problem>;

impl Config {
    /// Returns the secret files in use, each once.
    #[doc(hidden)]
    pub fn secret_files(&self) -> Vec<String> {
        if self.path_locations.is_empty() {
            return Vec::new();
        }
        let used = self.receivers.iter().filter(|it| it.used).flat_map(|it| &it.integrations);
        let outputs = self.event_recorder.iter().flat_map(|it| &it.webhook_outputs);
        let recorder = outputs.filter_map(|it| Some(Files::new([], it.http_config.as_ref()?)));
        let mut paths = BTreeSet::new();
        for files in used.map(|it| Files::new(it.kind.files(), &it.http)).chain(recorder) {
            paths.extend(files.paths().map(String::from));
        }
        paths.into_iter().collect()
    }

    /// Prefixes an error about a file with the location of the setting that names that file. `file`
    /// is the name of the main file.
    #[doc(hidden)]
    pub fn locate_file_error(&self, file: &str, error: &str) -> String {
        let named =
            self.path_locations.iter().filter(|it| !it.0.is_empty() && error.contains(it.0));
        let Some((_, location)) = named.max_by_key(|(path, _)| path.len()) else {
            return error.into();
        };
        let mut problem = Problem { text: error.into(), ..location.clone() };
        self.extensions.relocate(&mut problem);
        self.warning_text(file, &Warning(problem))
    }

    /// Adds the warning that one of the [secret files](crate::RequiredFiles::secrets) is unusable.
    #[doc(hidden)]
    pub fn warn_of_secret_file(&mut self, path: &str, error: &str) {
        let text = format!(
            "could not read a secret: {error}; requests that need it fail until the file is fixed"
        );
        let mut problem = match self.path_locations.get(path) {
            Some(location) => Problem { text, ..location.clone() },
            None => file_problem(text),
        };
        self.extensions.relocate(&mut problem);
        self.untold.push(Warning(problem.clone()));
        self.warnings.push(Warning(problem));
    }
}
