//! The enumerations that events carry: levels, components, signals and silence changes.

use serde::{Deserialize, Serialize};

/// The severity of an event.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub enum Level {
    /// Detail for troubleshooting.
    Debug,
    /// Normal operation.
    #[default]
    Info,
    /// Something that may need attention.
    Warn,
    /// An unexpected failure.
    Error,
}

impl Level {
    /// Returns the level as log lines show it.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Debug => "DEBUG",
            Self::Info => "INFO",
            Self::Warn => "WARN",
            Self::Error => "ERROR",
        }
    }
}

/// A component with state on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    /// The alert store.
    Alerts,
    /// The notification log.
    Nflog,
    /// The silences.
    Silences,
    /// The journal of changes since the last checkpoint.
    Journal,
}

impl Part {
    /// Returns the component that log lines show.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Alerts => "provider",
            Self::Nflog => "nflog",
            Self::Silences => "silences",
            Self::Journal => "journal",
        }
    }
}

/// The signal that shuts down the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Signal {
    /// SIGINT, as from a terminal.
    Interrupt,
    /// SIGTERM, as from a service manager.
    Terminate,
}

impl Signal {
    pub(super) const fn message(self) -> &'static str {
        match self {
            Self::Interrupt => "Received SIGINT, exiting gracefully...",
            Self::Terminate => "Received SIGTERM, exiting gracefully...",
        }
    }
}

/// A kind of change to a silence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SilenceChange {
    /// The silence was created.
    Create,
    /// The silence was updated in place.
    Update,
    /// The silence was expired.
    Expire,
}

impl SilenceChange {
    pub(super) const fn message(self) -> &'static str {
        match self {
            Self::Create => "create silence",
            Self::Update => "update silence",
            Self::Expire => "expire silence",
        }
    }
}
