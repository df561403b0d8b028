//! The settings of the HTTP layer that are fixed at startup.

use alloc::{format, string::String};
use core::time::Duration;

use campana_config::{
    build::Build,
    settings::{ExternalUrl, Settings},
};
use campana_labels::Mode;

use super::{mount::Mount, origin::Origins};

/// The HTTP request handler of a process, with the settings that are fixed at startup.
#[derive(Clone, Debug)]
pub struct Site {
    pub(super) mount: Mount,
    pub(super) mode: Mode,
    pub(super) get_max: usize,
    pub(super) timeout: Option<Duration>,
    pub(super) build: Build,
    /// The revision that the status endpoint reports.
    pub(super) revision: String,
    pub(super) origins: Origins,
    /// The directory of the history files; empty if history is disabled.
    pub(super) storage: String,
    /// Whether queries without an actor are served although there are access rules.
    pub(super) ignores_rules: bool,
    /// Whether the access rules of the last run are missing, so that most requests are refused.
    pub(super) lacks_rules: bool,
}

impl Site {
    /// Creates the request handler for a host with `cores` cores.
    pub fn with_settings(settings: &Settings, external: &ExternalUrl, cores: usize) -> Self {
        let features = &settings.features;
        let mode = match (features.classic_mode, features.utf8_strict_mode) {
            (true, _) => Mode::Classic,
            (false, true) => Mode::Utf8,
            (false, false) => Mode::Fallback,
        };
        let build = Build::this();
        Self {
            mount: Mount::new(external),
            mode,
            get_max: usize::try_from(settings.get_concurrency(cores)).unwrap_or(usize::MAX),
            timeout: settings.web_timeout.filter(|timeout| !timeout.is_zero()),
            revision: format!("campana-{}-{}", build.version, build.revision),
            origins: Origins::new(settings.web_cors_origin.as_deref(), &external.text),
            storage: if settings.history_retention.is_zero() || settings.history_size_max == 0 {
                String::new()
            } else {
                settings.storage_path.clone()
            },
            ignores_rules: false,
            lacks_rules: settings.lacks_access_rules,
            build,
        }
    }

    /// Serves the manual below `/manual/`. Each file is a path, a media type and the content.
    #[must_use]
    pub const fn with_manual(mut self, files: &'static [[&'static str; 3]]) -> Self {
        self.mount.manual = files;
        self
    }

    /// Returns the maximum number of concurrent GET requests.
    pub const fn get_max(&self) -> usize {
        self.get_max
    }

    /// Returns the request timeout, if there is one.
    pub const fn timeout(&self) -> Option<Duration> {
        self.timeout
    }
}
