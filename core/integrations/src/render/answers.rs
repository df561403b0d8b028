//! Keeps the means to answer, the reply code and the acknowledge link, in a message that is too
//! large even with one alert.

use alloc::{format, string::String, sync::Arc, vec::Vec};

use campana_labels::Labels;
use campana_template::{ShortLink, Value, truncate_chars};

use super::{Render, shorten::cut_to_fit, template_data};
use crate::{
    data::Data,
    fallback_message::{FieldFormat, Markup},
};

/// The means to answer that a text has.
#[derive(Clone, Copy)]
pub(crate) struct Answers<'t> {
    code: Option<&'t str>,
    /// The last acknowledge link, which usually covers the whole message.
    pub(crate) link: Option<&'t str>,
}

impl Render<'_> {
    /// Returns the reply code and the acknowledge link of a text; `None` if it has neither.
    pub(crate) fn answers_in<'t>(&self, text: &'t str) -> Option<Answers<'t>> {
        let code = self.news.and_then(|news| text.matches(&**news.reply_code.as_ref()?).next());
        let prefix = self.acknowledge_prefix();
        let link = text.rfind(&prefix).map(|start| {
            let is_in_token = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '?' | '=');
            let after = text[start + prefix.len()..].trim_start_matches(is_in_token);
            &text[start..text.len() - after.len()]
        });
        (code.is_some() || link.is_some()).then_some(Answers { code, link })
    }

    /// Cuts a plain value so that it fits and keeps its answers; `None` if it has none, or if they
    /// alone are too large.
    pub(crate) fn cut_with_answers(
        &self,
        value: &str,
        fits: &dyn Fn(&str) -> bool,
    ) -> Option<String> {
        self.answers_in(value)?.after_cut(value, "", &FieldFormat::aside(Markup::Plain), fits)
    }

    /// Returns the start of all acknowledge links.
    pub(crate) fn acknowledge_prefix(&self) -> String {
        format!("{}{}", self.data.external_url, ShortLink::PATH)
    }
}

impl Answers<'_> {
    /// Returns the text that `render` makes of `data` once the annotations are short enough for it
    /// to fit; `None` if it never does. Unlike a cut, this leaves the template's markup intact.
    pub(super) fn with_shorter_annotations(
        self,
        data: &Data<'_>,
        render: &dyn Fn(&Value) -> Option<String>,
        fits: &dyn Fn(&str) -> bool,
    ) -> Option<String> {
        // The message has only the first alert, whose annotations include the common ones.
        let first = *data.alerts.first()?;
        let with_limit = |chars_max: usize| {
            let mut alert = first.clone();
            alert.alert.annotations = truncated(&first.alert.annotations, chars_max);
            let mut data = data.clone();
            data.alerts[0] = &alert;
            data.common_annotations = truncated(&data.common_annotations, chars_max);
            render(&Value::Data(Arc::new(template_data(&data))))
                .filter(|text| fits(text) && self.are_in(text))
        };
        // A limit of `short` characters is known to fit, and one of `long` is known not to.
        let mut short = 1;
        let mut long = first.alert.annotations.iter().map(|(_, value)| value.len()).max()?;
        let mut best = with_limit(short)?;
        while long > short + 1 {
            let chars_max = usize::midpoint(short, long);
            match with_limit(chars_max) {
                Some(text) => (short, best) = (chars_max, text),
                None => long = chars_max,
            }
        }
        Some(best)
    }

    /// Cuts a text so that it fits with `suffix`, and appends the answers that it then lacks.
    /// Returns `None` if the answers alone are too large.
    pub(crate) fn after_cut(
        self,
        text: &str,
        suffix: &str,
        form: &FieldFormat,
        fits: &dyn Fn(&str) -> bool,
    ) -> Option<String> {
        // Telegram rejects HTML that is cut inside an element.
        let text = if form.markup == Markup::Html { without_tags(text) } else { text.into() };
        let separator = if form.is_line { " " } else { "\n" };
        let within = |suffix: &str| match format!("{text}{suffix}") {
            whole if fits(&whole) => whole,
            _ => cut_to_fit(&text, suffix, fits),
        };
        let mut cut = within(suffix);
        // A port or an ID can have the same digits, so any occurrence may be the code.
        let code_count = |text: &str| self.code.map(|code| text.matches(code).count());
        if !self.are_in(&cut) || code_count(&cut) < code_count(&text) {
            let code = self.code.map(|code| format!("Reply {code}"));
            let answers = Vec::from_iter(code.as_deref().into_iter().chain(self.link));
            cut = within(&format!("{suffix}{separator}{}", answers.join(" or ")));
        }
        fits(&cut).then_some(cut)
    }

    fn are_in(self, text: &str) -> bool {
        self.code.into_iter().chain(self.link).all(|answer| text.contains(answer))
    }
}

fn truncated(annotations: &Labels, chars_max: usize) -> Labels {
    let pairs = annotations.iter().map(|(name, value)| (name, truncate_chars(value, chars_max).0));
    Labels::from_pairs(pairs)
}

fn without_tags(html: &str) -> String {
    let mut pieces = html.split('<');
    let start = pieces.next();
    let texts = pieces.map(|piece| piece.split_once('>').map_or("", |(_, text)| text));
    start.into_iter().chain(texts).collect()
}
