//! The results of sample renders, so that receivers with the same template render it once.
//!
//! The sample data of two receivers differs only in their names. A failure is never kept, so each
//! receiver gets its own warning.

use alloc::{collections::BTreeMap, string::String};
use core::cell::RefCell;

use campana_template::ExecError;
use serde_json::Value as Json;

use super::{Render, Role};

/// The bytes that are kept of a text for people. Only encoding the request reads it.
const MESSAGE_BYTES_MAX: usize = 64;

/// The results by template. A structure's template is its JSON.
#[derive(Debug, Default)]
pub(crate) struct Samples(RefCell<BTreeMap<Variant, BTreeMap<String, Option<Json>>>>);

/// Everything else on which a result depends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Variant {
    syntax: Syntax,
    is_firing: bool,
    alerts: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Syntax {
    Text { is_html: bool, is_whole: bool },
    Structure,
}

impl Samples {
    pub(crate) const fn new() -> Self {
        Self(RefCell::new(BTreeMap::new()))
    }
}

impl Render<'_> {
    /// Returns the samples, if this is a sample render.
    pub(super) fn samples(&self) -> Option<&Samples> {
        self.diagnostics?.samples.as_ref()
    }

    /// As [`sample`](Self::sample), for one string.
    pub(super) fn sample_text(
        &self,
        samples: &Samples,
        role: Role,
        (template, is_html): (&str, bool),
        render: impl FnOnce() -> Result<String, ExecError>,
    ) -> Result<String, ExecError> {
        let is_whole = role != Role::Told;
        let shorten = |mut text: String| {
            if !is_whole && text.len() > MESSAGE_BYTES_MAX {
                text = text.trim_start().into();
                text.truncate(text.floor_char_boundary(MESSAGE_BYTES_MAX));
            }
            Json::String(text)
        };
        let source = (Syntax::Text { is_html, is_whole }, template);
        match self.sample(samples, source, || template.into(), || render().map(shorten))? {
            Json::String(text) => Ok(text),
            other => unreachable!("{other} is stored under the syntax of a text"),
        }
    }

    /// Returns another receiver's result for `source`, or else that of `render`. `template` has the
    /// template strings of the source.
    pub(super) fn sample<E>(
        &self,
        samples: &Samples,
        (syntax, source): (Syntax, &str),
        template: impl FnOnce() -> Json,
        render: impl FnOnce() -> Result<Json, E>,
    ) -> Result<Json, E> {
        let variant =
            Variant { syntax, is_firing: self.data.firing, alerts: self.data.alerts.len() };
        let mut all = samples.0.borrow_mut();
        let known = all.entry(variant).or_default();
        match known.get(source) {
            Some(Some(result)) => Ok(result.clone()),
            Some(None) => render(),
            None => render().inspect(|result| {
                let is_shared = !self.depends_on_receiver(&template());
                known.insert(source.into(), is_shared.then(|| result.clone()));
            }),
        }
    }

    fn depends_on_receiver(&self, template: &Json) -> bool {
        match template {
            Json::String(text) => self.set.may_fail_by_receiver(text),
            Json::Array(items) => items.iter().any(|it| self.depends_on_receiver(it)),
            Json::Object(entries) => entries.iter().any(|(key, value)| {
                self.set.may_fail_by_receiver(key) || self.depends_on_receiver(value)
            }),
            _ => false,
        }
    }
}
