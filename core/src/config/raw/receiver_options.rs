//! The keys of a receiver for which the released structs have no field.

use alloc::{collections::BTreeMap, string::String, vec::Vec};

use super::{limit::Limit, receiver::Receiver};
use crate::yaml::{Problem, decode::SourceLocation, emit::Fields};

/// The options of the receivers, by name.
pub(in crate::config) type OptionsByName = BTreeMap<String, ReceiverOptions>;

#[derive(Clone, Debug, Default)]
pub(in crate::config) struct ReceiverOptions {
    pub(in crate::config) limit: Option<(Limit, SourceLocation)>,
}

impl ReceiverOptions {
    /// Adds the keys that the extensions file sets.
    pub(in crate::config) fn merge(&mut self, other: Self) {
        self.limit = self.limit.take().or(other.limit);
    }

    pub(in crate::config) fn locations(&mut self) -> impl Iterator<Item = &mut SourceLocation> {
        self.limit.iter_mut().map(|it| &mut it.1)
    }

    /// Checks the keys against the integrations of both files.
    pub(in crate::config) fn check(&self, receiver: &Receiver, problems: &mut Vec<Problem>) {
        problems.extend(self.limit.as_ref().and_then(|it| Limit::conflict(receiver, &it.1)));
    }

    pub(in crate::config) fn print(&self, fields: &mut Fields) {
        if let Some((limit, _)) = &self.limit {
            fields.put("limit", limit.print());
        }
    }
}
