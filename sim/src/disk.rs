//! A host's files.

use std::{collections::BTreeMap, time::Duration};

use campana_config::{TemplateFile, glob};
use campana_storage::persist::DataFile;

use crate::rng::SimRng;

/// Files by path. Synced data survives a power loss; unsynced data may be lost or torn.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    files: BTreeMap<String, File>,
    /// How long a read, a save or an append takes.
    pub delay: Duration,
    /// If set, saves and appends fail with this error, as on a full disk.
    pub save_error: Option<String>,
}

#[derive(Clone, Debug, Default)]
struct File {
    bytes: Vec<u8>,
    /// The length of the synced prefix.
    synced: usize,
}

impl Disk {
    /// Returns the content of a file.
    ///
    /// # Errors
    /// The file does not exist.
    pub fn read(&self, path: &str) -> Result<Vec<u8>, String> {
        let file = self
            .files
            .get(path)
            .ok_or_else(|| format!("open {path}: no such file or directory"))?;
        Ok(file.bytes.clone())
    }

    /// Returns all files.
    pub fn all(&self) -> Vec<DataFile> {
        let found = |(name, file): (&String, &File)| DataFile {
            name: name.clone(),
            bytes: file.bytes.clone(),
        };
        self.files.iter().map(found).collect()
    }

    /// Returns the files that match the patterns, compared per path component.
    ///
    /// # Errors
    /// A pattern is malformed.
    pub fn glob(&self, patterns: &[String]) -> Result<Vec<TemplateFile>, String> {
        let mut found = Vec::new();
        for pattern in patterns {
            for (path, file) in &self.files {
                let parts = pattern.split('/');
                let names = path.split('/');
                if parts.clone().count() != names.clone().count() {
                    continue;
                }
                let mut is_match = true;
                for (part, name) in parts.zip(names) {
                    is_match &= glob::matches(part, name).map_err(|e| format!("{pattern}: {e}"))?;
                }
                if is_match {
                    found.push(TemplateFile { path: path.clone(), text: file.bytes.clone() });
                }
            }
        }
        Ok(found)
    }

    /// Replaces a file, as an atomic rename does.
    pub fn write(&mut self, path: &str, content: &[u8]) {
        let file = File { bytes: content.to_vec(), synced: content.len() };
        self.files.insert(path.to_owned(), file);
    }

    /// Replaces a file on behalf of a node.
    ///
    /// # Errors
    /// [`Self::save_error`]; the old file stays.
    pub fn save(&mut self, path: &str, content: &[u8]) -> Result<(), String> {
        match &self.save_error {
            Some(error) => Err(error.clone()),
            None => {
                self.write(path, content);
                Ok(())
            }
        }
    }

    /// Appends bytes at `offset` without syncing them. A failing disk writes only half of them.
    ///
    /// # Errors
    /// [`Self::save_error`] is set, or the file does not end at `offset`.
    pub fn append(&mut self, path: &str, offset: u64, bytes: &[u8]) -> Result<(), String> {
        let offset = usize::try_from(offset).map_err(|e| e.to_string())?;
        if offset > 0 && self.files.get(path).is_none_or(|file| file.bytes.len() != offset) {
            return Err(format!("{path} does not end at {offset}"));
        }
        let file = self.files.entry(path.to_owned()).or_default();
        if offset == 0 {
            *file = File::default();
        }
        let taken = if self.save_error.is_some() { bytes.len() / 2 } else { bytes.len() };
        file.bytes.extend_from_slice(&bytes[..taken]);
        self.save_error.clone().map_or(Ok(()), Err)
    }

    /// Syncs the first `length` bytes of a file.
    pub fn sync(&mut self, path: &str, length: u64) {
        if let Some(file) = self.files.get_mut(path) {
            let length = usize::try_from(length).unwrap_or(usize::MAX);
            file.synced = file.synced.max(length.min(file.bytes.len()));
        }
    }

    /// Simulates a power loss: unsynced data is lost, truncated or partly zeroed.
    pub(crate) fn lose_power(&mut self, rng: &mut SimRng) {
        for file in self.files.values_mut() {
            let loose = (file.bytes.len() - file.synced) as u64;
            if loose == 0 {
                continue;
            }
            let kept = file.synced + rng.below(loose + 1) as usize;
            match rng.below(3) {
                0 => file.bytes.truncate(file.synced),
                1 => file.bytes.truncate(kept),
                _ => {
                    // One page was not written, although later ones were.
                    let hole = (kept - file.synced).min(512);
                    file.bytes[kept - hole..kept].fill(0);
                }
            }
            file.synced = file.bytes.len();
        }
    }

    /// Removes a file, if it is there.
    pub fn remove(&mut self, path: &str) {
        self.files.remove(path);
    }
}
