//! Makes a summary of old pages look like what it is, although its templates were written for one
//! group. Its alerts can have nothing in common, and such a template then gives nothing.

use alloc::{string::String, sync::Arc};

use campana_template::Value;

use super::{Render, template_data};
use crate::{data::Data, fallback_message::FieldFormat};

/// The fields by which services decide how loud a message is.
const URGENCY_FIELDS: [&str; 3] = ["message_type", "priority", "severity"];

impl Render<'_> {
    /// Returns whether a template has given a `text` without a word for a summary of old pages,
    /// although it has something to say about the most severe alert. A secondary field stays empty.
    pub(super) fn lacks_text_of_old_pages(
        &self,
        template: &str,
        form: &FieldFormat,
        text: &str,
    ) -> bool {
        let has_word = |text: &str| text.replace("<no value>", "").contains(char::is_alphanumeric);
        self.data.past_period.is_some()
            && *form != FieldFormat::aside(form.markup)
            && !has_word(text)
            && self.render_most_severe(template).is_some_and(|alone| has_word(&alone))
    }

    /// Returns the severity or priority of a summary of old pages, if `field` is that: the one that
    /// its most severe alert would have had. A missing value would often select the highest.
    pub(super) fn urgency_of_old_pages(&self, field: &str, template: &str) -> Option<String> {
        self.data.past_period.filter(|_| URGENCY_FIELDS.contains(&field))?;
        self.render_most_severe(template)
    }

    fn render_most_severe(&self, template: &str) -> Option<String> {
        let grouped = self.news?.most_severe.as_deref()?;
        let copy = *self.data.alerts.iter().find(|copy| copy.hash == grouped.hash)?;
        let alone = Data {
            alerts: [copy].into(),
            group_labels: &grouped.group_labels,
            route_labels: &grouped.route_labels,
            common_labels: copy.alert.labels.clone(),
            common_annotations: copy.alert.annotations.clone(),
            ..self.data.clone()
        };
        let value = Value::Data(Arc::new(template_data(&alone)));
        self.set().render(template, &value, &self.env).ok()
    }
}
