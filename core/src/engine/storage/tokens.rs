//! The file of rotated OAuth2 refresh tokens. It is separate from the checkpoint because it is
//! secret, and because it is written as soon as a token changes.

use alloc::string::{String, ToString as _};

use campana_base::{event::Event, id::SaveId};
use campana_dispatch::delivery::{Deliveries, TokenFileError};
use campana_storage::persist::TOKENS_FILE;

use super::Storage;
use crate::engine::{Output, effects::Effects};

impl Storage {
    pub(in crate::engine) const fn is_saving_tokens(&self) -> bool {
        self.tokens.saving.is_some()
    }

    /// Loads the content of the file, and writes it from now on.
    pub(in crate::engine) fn restore_tokens(
        &mut self,
        stored: Result<Option<&[u8]>, String>,
        deliveries: &mut Deliveries,
        fx: &mut Effects,
    ) {
        self.tokens.is_enabled = true;
        let accounts = deliveries.accounts_mut();
        let err = match stored.map(|bytes| bytes.map_or(Ok(()), |bytes| accounts.restore(bytes))) {
            Ok(Ok(())) => return,
            Ok(Err(error)) => {
                self.tokens.foreign =
                    matches!(error, TokenFileError::UnknownFormat(_)).then_some(error);
                error.to_string()
            }
            Err(err) => err,
        };
        fx.log(Event::RefreshTokensNotRead { file: TOKENS_FILE.into(), err });
    }

    /// Writes the tokens if they have changed.
    pub(in crate::engine) fn save_tokens(&mut self, deliveries: &mut Deliveries, fx: &mut Effects) {
        if self.tokens.is_enabled
            && !self.is_saving_tokens()
            && let Some(bytes) = deliveries.accounts_mut().take_unsaved()
        {
            if let Some(error) = self.tokens.foreign {
                let err = alloc::format!("{TOKENS_FILE}: {error}");
                return fx.log(Event::RefreshTokensNotSaved { err });
            }
            let id = self.next_save_id();
            self.tokens.saving = Some(id);
            fx.push(Output::Save(id, TOKENS_FILE, bytes));
        }
    }

    /// Writes the tokens again if the last write failed.
    pub(in crate::engine) fn retry_tokens(
        &mut self,
        deliveries: &mut Deliveries,
        fx: &mut Effects,
    ) {
        if core::mem::take(&mut self.tokens.has_failed) {
            deliveries.accounts_mut().mark_unsaved();
            self.save_tokens(deliveries, fx);
        }
    }

    /// Takes the result of a write, and returns whether it was that of the tokens.
    pub(in crate::engine) fn on_tokens_saved(
        &mut self,
        id: SaveId,
        result: &Result<(), String>,
        deliveries: &mut Deliveries,
        fx: &mut Effects,
    ) -> bool {
        if self.tokens.saving.take_if(|saving| *saving == id).is_none() {
            return false;
        }
        self.tokens.has_failed = result.is_err();
        if let Err(err) = result {
            fx.log(Event::RefreshTokensNotSaved { err: err.clone() });
        }
        self.save_tokens(deliveries, fx);
        true
    }
}
