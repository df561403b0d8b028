//! The error of a replay, an excerpt or a what-if.

use alloc::string::{String, ToString as _};

use campana_config::{ConfigError, ShareError};

/// The reason why history cannot be replayed or shared.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ReplayError {
    /// The period to replay has no records.
    #[error("history has no record of this period")]
    NoRecord,
    /// The period to compare has no records.
    #[error("there is no history of this period yet")]
    NoHistory,
    /// A configuration in history does not load.
    #[error("a recorded configuration is invalid: {0}")]
    RecordedConfig(ConfigError),
    /// The configuration to try does not load.
    #[error(transparent)]
    Candidate(ConfigError),
    /// A configuration in history cannot be reduced to its shareable part.
    #[error(transparent)]
    Share(#[from] ShareError),
    /// The groups of a what-if on a server would take more than this many bytes.
    #[error(
        "the replay's groups would exceed the budget of {} MB; choose a shorter period, or use \
         campanactl what-if",
        .0 >> 20
    )]
    StateBudget(usize),
    /// The notifications of a what-if on a server take more than this many bytes.
    #[error(
        "the replay's notifications exceed the budget of {} MB; check group_interval and \
         repeat_interval, or use campanactl what-if",
        .0 >> 20
    )]
    OutputBudget(u64),
    /// The decoded history of a what-if on a server would take more than this many bytes.
    #[error(
        "the history for this period would exceed the memory budget of {} MB; choose a shorter \
         period, or use campanactl what-if",
        .0 >> 20
    )]
    HistoryBudget(usize),
}

/// Responses carry errors as text.
impl From<ReplayError> for String {
    fn from(error: ReplayError) -> Self {
        error.to_string()
    }
}
