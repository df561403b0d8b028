//! The spare: the previous checkpoint with the journal since, from which a repair restores the
//! state if the current checkpoint is damaged.
//!
//! The previous checkpoint gets a second name before it is replaced, and its journal files stay. So
//! nothing is written for it, and all that a start must know about it is in that name:
//! `campana.spare.FIRST-END`, and `.until-SECONDS` if changes have bypassed the journal.
//!
//! The journal file `FIRST` always exists, if only as an empty one. A version without spares
//! removes it at its start, which shows that the spare no longer leads to the current state.

use alloc::{format, string::String};

use campana_base::time::Timestamp;

use super::journal::file_name;

const PREFIX: &str = "campana.spare.";
const UNTIL: &str = ".until-";

/// A previous checkpoint, and the journal files between it and its successor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Spare {
    /// The first of those journal files.
    pub first: u64,
    /// The first journal file of the successor, which is greater than `first`.
    pub end: u64,
    /// If changes have bypassed those files, the time until which they are complete. The name has
    /// its whole seconds.
    pub complete_until: Option<Timestamp>,
}

impl Spare {
    /// Returns the spare whose checkpoint has this file name.
    pub fn of_file(name: &str) -> Option<Self> {
        let rest = name.strip_prefix(PREFIX)?;
        let (numbers, complete_until) = match rest.split_once(UNTIL) {
            Some((numbers, until)) => {
                (numbers, Some(Timestamp::from_parts(until.parse().ok()?, 0)))
            }
            None => (rest, None),
        };
        let (first, end) = numbers.split_once('-')?;
        let spare = Self { first: first.parse().ok()?, end: end.parse().ok()?, complete_until };
        (spare.first < spare.end && spare.file() == name).then_some(spare)
    }

    /// Returns the file name of its checkpoint.
    pub fn file(self) -> String {
        let until = self.complete_until.map(|until| {
            let (seconds, _) = until.parts();
            format!("{UNTIL}{seconds}")
        });
        format!("{PREFIX}{:08}-{:08}{}", self.first, self.end, until.unwrap_or_default())
    }

    /// Returns the name of the journal file that must exist.
    pub fn first_journal(self) -> String {
        file_name(self.first)
    }

    /// Returns the names of all its files, in the order of their removal. The first one makes it
    /// unusable, and the last one shows which journal files are left of it.
    pub fn files(self) -> impl Iterator<Item = String> {
        (self.first..self.end).map(file_name).chain([self.file()])
    }
}
