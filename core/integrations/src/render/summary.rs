//! Makes a summary name its most severe alert, although its template was written for one group.

use alloc::{format, string::String};

use super::{Render, shorten::cut_to_fit};
use crate::{NewsKind, fallback_message::FieldFormat};

/// The default text of a summary in a call.
const INTRODUCTION: &str = r#"{{ template "__campana_summary" dict "data" . "room" 400 }}"#;

impl Render<'_> {
    /// Returns the rendered `message` of a phone. If it is a summary that names no alert, the
    /// default summary comes first.
    pub(crate) fn introduce_summary(
        &self,
        template: &str,
        form: &FieldFormat,
        text: String,
        fits: &dyn Fn(&str) -> bool,
    ) -> String {
        let is_summary = self.news.is_some_and(|it| it.kind == NewsKind::StormSummary);
        if !is_summary || self.names_first_alert(&text) || self.handles_summary(template) {
            return text;
        }
        let Some(introduction) = self.try_render(INTRODUCTION) else { return text };
        let join = |text: &str| format!("{introduction}\n{text}");
        let text = join(&self.shorten("message", template, form, text, &|it| fits(&join(it))));
        if fits(&text) { text } else { cut_to_fit(&text, "", fits) }
    }

    /// Returns whether a template needs no introduction in this summary. One that fails is replaced
    /// by the fallback message, which lists the alerts.
    pub(crate) fn suits_summary(&self, template: &str) -> bool {
        self.try_render(template).is_none_or(|it| self.names_first_alert(&it))
            || self.handles_summary(template)
    }

    /// Returns whether a text has the name of the most important alert as a whole word.
    fn names_first_alert(&self, text: &str) -> bool {
        let data = self.ranked();
        let name = data.alerts.first().and_then(|it| it.alert.labels.get("alertname"));
        let is_word = |(at, name): (usize, &str)| {
            !text[..at].ends_with(char::is_alphanumeric)
                && !text[at + name.len()..].starts_with(char::is_alphanumeric)
        };
        name.is_some_and(|name| {
            [name, &name.to_uppercase()].iter().any(|it| text.match_indices(it).any(is_word))
        })
    }

    /// Returns whether the result of a template depends on `.IsSummary`.
    fn handles_summary(&self, template: &str) -> bool {
        let mut changes = self.changes(&self.data);
        changes.is_summary = false;
        let ordinary = self.set.with_changes(changes).render(template, self.value(), &self.env);
        ordinary.ok() != self.try_render(template)
    }

    fn try_render(&self, template: &str) -> Option<String> {
        self.set().render(template, self.value(), &self.env).ok()
    }
}
