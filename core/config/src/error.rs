//! The error for a rejected configuration.

use alloc::{format, string::String, vec::Vec};
use core::fmt;

use campana_yaml::{Problem, ProblemKind};

/// Maximum errors shown for one configuration; the rest are only counted.
pub const CONFIG_PROBLEMS_MAX: usize = 100;

/// Why a configuration is rejected: one problem per line, as
/// `FILE:LINE:COLUMN: field.path: cause; fix`.
///
/// The message contains Alertmanager's phrases, for tools that search for them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigError {
    /// The name of the file.
    pub file: String,
    /// The problems, in document order; never empty.
    pub problems: Vec<Problem>,
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (i, problem) in self.problems.iter().take(CONFIG_PROBLEMS_MAX).enumerate() {
            if i > 0 {
                f.write_str("\n")?;
            }
            f.write_str(&locate(&self.file, problem))?;
        }
        match self.problems.len().saturating_sub(CONFIG_PROBLEMS_MAX) {
            0 => Ok(()),
            1 => write!(f, "\n{}: and 1 more error", self.file),
            more => write!(f, "\n{}: and {more} more errors", self.file),
        }
    }
}

impl core::error::Error for ConfigError {}

/// Formats a problem as `FILE:LINE:COLUMN: ...`, with `file` unless it names another one.
pub(super) fn locate(file: &str, problem: &Problem) -> String {
    if problem.kind == ProblemKind::InOtherFile {
        problem.text.clone()
    } else {
        format!("{file}:{problem}")
    }
}
