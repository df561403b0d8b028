//! The file of rotated OAuth2 refresh tokens. It is separate from the checkpoint because it is
//! secret, and because it is written as soon as a token changes.

use alloc::string::{String, ToString as _};

use super::{Node, Output};
use crate::{delivery::TokenFileError, event::Event, id::SaveId, persist::TOKENS_FILE};

/// The state of the file.
#[derive(Debug, Default)]
pub(super) struct TokenFile {
    is_enabled: bool,
    /// The write in flight. There is at most one, so an older one never overtakes a newer one.
    saving: Option<SaveId>,
    /// Whether the last write failed. The next checkpoint retries it.
    has_failed: bool,
    /// Why the file must not be overwritten: it belongs to another version.
    foreign: Option<TokenFileError>,
}

impl TokenFile {
    pub(super) const fn is_saving(&self) -> bool {
        self.saving.is_some()
    }
}

impl Node {
    /// Keeps rotated OAuth2 refresh tokens across restarts. Call it before the first input, with
    /// the content of [`TOKENS_FILE`], `None` if there is no such file, or the error of reading it.
    ///
    /// From then on the node writes that file with [`Output::Save`], and the runtime must make it
    /// readable only by its owner. Without this call the tokens are kept in memory only.
    pub fn persist_refresh_tokens(&mut self, stored: Result<Option<&[u8]>, String>) {
        self.tokens.is_enabled = true;
        let accounts = self.notifier.deliveries_mut().accounts_mut();
        let err = match stored.map(|bytes| bytes.map_or(Ok(()), |it| accounts.restore(it))) {
            Ok(Ok(())) => return,
            Ok(Err(error)) => {
                self.tokens.foreign =
                    matches!(error, TokenFileError::UnknownFormat(_)).then_some(error);
                error.to_string()
            }
            Err(err) => err,
        };
        self.log(Event::RefreshTokensNotRead { file: TOKENS_FILE.into(), err });
    }

    /// Writes the tokens if they have changed.
    pub(super) fn save_tokens(&mut self) {
        if self.tokens.is_enabled
            && !self.tokens.is_saving()
            && let Some(bytes) = self.notifier.deliveries_mut().accounts_mut().take_unsaved()
        {
            if let Some(error) = self.tokens.foreign {
                let err = alloc::format!("{TOKENS_FILE}: {error}");
                return self.log(Event::RefreshTokensNotSaved { err });
            }
            let id = self.storage.next_save_id();
            self.tokens.saving = Some(id);
            self.outputs.push_back(Output::Save(id, TOKENS_FILE, bytes));
        }
    }

    /// Writes the tokens again if the last write failed.
    pub(super) fn retry_tokens(&mut self) {
        if core::mem::take(&mut self.tokens.has_failed) {
            self.notifier.deliveries_mut().accounts_mut().mark_unsaved();
            self.save_tokens();
        }
    }

    /// Takes the result of a write, and returns whether it was that of the tokens.
    pub(super) fn on_tokens_saved(&mut self, id: SaveId, result: &Result<(), String>) -> bool {
        if self.tokens.saving.take_if(|saving| *saving == id).is_none() {
            return false;
        }
        self.tokens.has_failed = result.is_err();
        if let Err(err) = result {
            self.log(Event::RefreshTokensNotSaved { err: err.clone() });
        }
        self.save_tokens();
        true
    }
}
