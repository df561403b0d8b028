//! Shortens a message that is too large: it keeps the most important alerts, and counts the rest.

use alloc::{format, string::String, sync::Arc, vec::Vec};

use campana_template::Value;

use super::{Render, template_data};
use crate::{
    News,
    data::Data,
    fallback_message::{FieldFormat, Markup},
};

impl<'a> Render<'a> {
    /// Renders a human-readable field for a message with a size limit. If `fits` rejects the full
    /// text, renders it with fewer alerts and appends the number omitted.
    pub fn message_within(
        &mut self,
        field: &str,
        template: &str,
        form: &FieldFormat,
        fits: &dyn Fn(&str) -> bool,
    ) -> String {
        let whole = self.message(field, template, form);
        if fits(&whole) {
            return whole;
        }
        self.warn_shortened(field);
        let text = self.shorten(field, template, form, whole, fits);
        if fits(&text) { text } else { cut_to_fit(&text, "", fits) }
    }

    /// Returns the data with the most important alerts first.
    pub(crate) fn ranked(&self) -> Data<'a> {
        let mut data = self.data.clone();
        self.news.unwrap_or(&News::default()).rank(&mut data);
        data
    }

    /// Omits alerts from the text of a field until it fits. If that does not help, the result is
    /// still too large, and has the most important alerts first. A text with a reply code or an
    /// acknowledge link is shortened further, because the caller's cut could remove them.
    pub(crate) fn shorten(
        &self,
        field: &str,
        template: &str,
        form: &FieldFormat,
        whole: String,
        fits: &dyn Fn(&str) -> bool,
    ) -> String {
        if fits(&whole) || (self.data.alerts.len() < 2 && self.answers_in(&whole).is_none()) {
            return whole;
        }
        self.with_fewer_alerts(field, template, form, fits).unwrap_or(whole)
    }

    /// As [`shorten`](Self::shorten), for the maximum length among a field's constraints.
    pub(crate) fn fit_constraints(
        &self,
        field: &str,
        template: &str,
        form: &FieldFormat,
        whole: String,
    ) -> String {
        let fits = |text: &str| !self.constraints(field).iter().any(|it| it.is_too_long(text));
        self.shorten(field, template, form, whole, &fits)
    }

    #[cold]
    fn with_fewer_alerts(
        &self,
        field: &str,
        template: &str,
        form: &FieldFormat,
        fits: &dyn Fn(&str) -> bool,
    ) -> Option<String> {
        let data = self.ranked();
        let changes = self.changes(&data);
        let (value, total) = (Value::Data(Arc::new(template_data(&data))), data.alerts.len());
        let render_value = |value: &Value, count: usize| {
            let mut changes = changes.clone();
            changes.omitted = data.alerts[count..].iter().map(|it| it.fingerprint.0).collect();
            changes.omitted.sort_unstable();
            let set = self.set.with_changes(changes);
            if form.is_html() {
                set.render_html(template, value, &self.env).ok()
            } else {
                set.render(template, value, &self.env).ok()
            }
        };
        let render = |count: usize| render_value(&value, count);
        let rest = |count: usize| {
            let dots = if form.markup == Markup::TelegramMarkdownV2 { r"\.\.\." } else { "..." };
            format!("{}{dots} and {} more", if form.is_line { " " } else { "\n\n" }, total - count)
        };
        let first = render(1)?;
        let lists_alerts = total > 1 && first != render(total)?;
        let suffix = if lists_alerts { rest(1) } else { String::new() };
        let mut best = first.clone() + &suffix;
        if !fits(&best)
            && let Some(answers) = self.answers_in(&first)
            && let Some(text) = answers
                .with_shorter_annotations(
                    &data,
                    &|value| Some(render_value(value, 1)? + &suffix),
                    fits,
                )
                .or_else(|| answers.after_cut(&first, &suffix, form, fits))
        {
            self.warn_shortened(field);
            return Some(text);
        }
        if !lists_alerts {
            return Some(first);
        }
        self.warn_shortened(field);
        if !fits(&best) {
            // Telegram rejects HTML that is cut inside an element.
            let can_cut = form.markup != Markup::Html;
            return Some(if can_cut { cut_to_fit(&first, &suffix, fits) } else { best });
        }
        // `few` alerts are known to fit, and `many` are known not to. Usually only a few do.
        let (mut few, mut many) = (1, total);
        while many - few > 1 {
            let count = usize::midpoint(few, many).min(few * 8);
            let text = render(count)? + &rest(count);
            if fits(&text) {
                (few, best) = (count, text);
            } else {
                many = count;
            }
        }
        Some(best)
    }

    fn warn_shortened(&self, field: &str) {
        self.warn(format!("{field} makes the message too large for the service; shortened"));
    }
}

/// Returns the longest prefix of `text` that fits with `...` and `suffix` appended.
pub(super) fn cut_to_fit(text: &str, suffix: &str, fits: &dyn Fn(&str) -> bool) -> String {
    let cut = |end: usize| format!("{}...{suffix}", &text[..end]);
    let ends: Vec<usize> = text.char_indices().map(|(end, _)| end).collect();
    let count = ends.partition_point(|end| fits(&cut(*end)));
    cut(count.checked_sub(1).map_or(0, |last| ends[last]))
}
