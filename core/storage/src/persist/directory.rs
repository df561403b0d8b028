//! The files of the data directory, and the result of recovering the state from them.

use alloc::{string::String, vec::Vec};

use campana_base::event::Event;

use super::{CHECKPOINT_FILE, Saved, Spare, encode, journal::file_name};

/// A file of the data directory, with its full content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DataFile {
    /// Its name, without the directory.
    pub name: String,
    /// Its content.
    pub bytes: Vec<u8>,
}

/// An operation on the data directory, to perform in order before the node starts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Copy a file to another name in the directory, and sync it.
    Copy {
        /// The file.
        from: String,
        /// The copy's name.
        to: String,
    },
    /// Replace a file: write a temporary file, sync, rename, sync the directory.
    Write(DataFile),
    /// Remove a file, if it exists.
    Remove(String),
}

/// The recovered state, with the events to log and the file operations to perform.
#[derive(Clone, Debug, Default)]
pub struct Recovery {
    /// The state.
    pub saved: Saved,
    /// The events to log.
    pub events: Vec<Event>,
    /// The operations on the data directory.
    pub steps: Vec<Step>,
}

impl Recovery {
    /// Adds the steps that replace the stored state with the recovered one. Call it after a change
    /// that no journal has.
    pub fn rewrite(&mut self) {
        let saved = &mut self.saved;
        // The state is saved before any of its source files is removed.
        let bytes = encode(saved);
        self.steps.push(Step::Write(DataFile { name: CHECKPOINT_FILE.into(), bytes }));
        let spare = saved.spare.take().into_iter().flat_map(Spare::files);
        let covered = (saved.oldest..saved.journal).map(file_name);
        self.steps.extend(spare.chain(covered).map(Step::Remove));
        saved.oldest = saved.journal;
        saved.is_checkpoint_due = true;
    }
}
