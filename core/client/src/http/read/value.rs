//! Parses strings, paths and values that may be inline or in a file.

use alloc::sync::Arc;

use campana_yaml::Cursor;

use crate::{Secret, SecretSource, http::TextSource, schema::Context};

/// A value that may be inline or in a file, as written.
#[derive(Default)]
pub(super) struct Pair {
    pub(super) inline: Option<Arc<str>>,
    pub(super) file: Option<Arc<str>>,
}

impl Pair {
    pub(super) fn both(&self) -> bool {
        self.inline.is_some() && self.file.is_some()
    }

    pub(super) fn any(&self) -> bool {
        self.inline.is_some() || self.file.is_some()
    }

    pub(super) fn secret(self) -> Option<SecretSource> {
        self.file
            .map(SecretSource::File)
            .or_else(|| self.inline.map(|text| SecretSource::Inline(Secret::new(text))))
    }

    pub(super) fn text(self) -> Option<TextSource> {
        self.file.map(TextSource::File).or_else(|| self.inline.map(TextSource::Inline))
    }
}

/// Reads a string. An empty one counts as unset, as in Alertmanager.
pub(super) fn value(at: &Cursor<'_>) -> Option<Arc<str>> {
    at.text().filter(|text| !text.is_empty()).map(Arc::from)
}

pub(super) fn path(at: &Cursor<'_>, context: &Context<'_>) -> Option<Arc<str>> {
    value(at).map(|path| Arc::from(context.join(&path)))
}

/// Refuses the `*_ref` keys at load; Alertmanager accepts them and fails when it builds the client.
pub(super) fn refuse_ref(at: &Cursor<'_>) {
    if value(at).is_some() {
        at.note("cannot use secret ref without manager; give the value itself or a file");
    }
}
