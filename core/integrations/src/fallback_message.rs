//! The fallback message. It replaces a human-readable field whose template fails, so that the
//! notification is still sent.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_template::{escape_query, truncate_bytes};

use crate::{NotificationAlert, data::Data};

/// Maximum bytes of the fallback message that replaces a failed template. It is meant to be read at
/// a glance; the rest is truncated.
pub const FALLBACK_BYTES_MAX: usize = 4000;

/// As [`FALLBACK_BYTES_MAX`], for the fallback of a secondary field such as a footer.
pub const FALLBACK_SECONDARY_BYTES_MAX: usize = 200;

/// Maximum alerts listed in a fallback message; an ellipsis replaces the others.
pub const FALLBACK_ALERTS_MAX: usize = 10;

/// Maximum bytes of one alert's summary in a fallback message; the rest is truncated.
pub const FALLBACK_SUMMARY_BYTES_MAX: usize = 300;

/// The format and size limit of a human-readable field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FieldFormat {
    /// The markup language in which the service interprets the field.
    pub markup: Markup,
    /// Whether the field is a single line, such as a title.
    pub is_line: bool,
    /// The maximum size in bytes.
    pub bytes_max: usize,
}

/// The markup language of a field, which determines how characters are escaped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Markup {
    /// Plain text, without escaping.
    Plain,
    /// Plain text, restricted to ASCII.
    Ascii,
    /// HTML in which line breaks are preserved.
    Html,
    /// HTML for browsers, in which a line break needs `<br>`.
    HtmlPage,
    /// Slack's markup, which escapes `&`, `<` and `>` as in HTML.
    Slack,
    /// Markdown, in which bare URLs become links.
    Markdown,
    /// Telegram's legacy Markdown.
    TelegramMarkdown,
    /// Telegram's `MarkdownV2`, which rejects a message with any unescaped special character.
    TelegramMarkdownV2,
}

impl FieldFormat {
    /// A single-line field, such as a title.
    pub const fn line(markup: Markup, bytes_max: usize) -> Self {
        Self { markup, is_line: true, bytes_max }
    }

    /// A multi-line field, such as a message.
    pub const fn lines(markup: Markup, bytes_max: usize) -> Self {
        Self { markup, is_line: false, bytes_max }
    }

    /// A short secondary field, such as a footer or a column.
    pub const fn aside(markup: Markup) -> Self {
        Self::line(markup, FALLBACK_SECONDARY_BYTES_MAX)
    }

    /// Returns whether the field is HTML, so that its template is rendered by the HTML engine.
    pub const fn is_html(&self) -> bool {
        matches!(self.markup, Markup::Html | Markup::HtmlPage)
    }
}

impl Markup {
    /// Appends a character, escaped so that it is displayed literally.
    fn push(self, c: char, out: &mut String) {
        let entity = match c {
            '&' => "&amp;",
            '<' => "&lt;",
            '>' => "&gt;",
            _ => "",
        };
        match self {
            Self::Html | Self::HtmlPage | Self::Slack if !entity.is_empty() => {
                out.push_str(entity);
            }
            Self::HtmlPage if c == '\n' => out.push_str("<br>\n"),
            Self::Ascii if !c.is_ascii() => out.push('?'),
            _ => {
                if self.special_chars().contains(c) {
                    out.push('\\');
                }
                out.push(c);
            }
        }
    }

    /// Returns the characters that must be escaped with a backslash.
    const fn special_chars(self) -> &'static str {
        match self {
            Self::Markdown => r"\`*_~|<",
            Self::TelegramMarkdown => "_*`[",
            Self::TelegramMarkdownV2 => r"\_*[]()~`>#+-=|{}.!",
            _ => "",
        }
    }

    fn write(self, text: &str) -> String {
        let mut out = String::with_capacity(text.len());
        text.chars().for_each(|c| self.push(c, &mut out));
        out
    }

    /// Escapes a URL so that the service still recognizes all of it as a link.
    fn write_link(self, link: &str) -> String {
        // Markdown has no markup inside a bare URL, and a backslash would become part of the URL.
        if self == Self::Markdown { link.to_string() } else { self.write(link) }
    }

    /// Escapes `text` and truncates it to `room` bytes, ending with `...` if it was truncated.
    pub(super) fn write_truncated(self, text: &str, room: usize) -> String {
        let dots = self.write("...");
        let mut out = String::new();
        let mut end = 0;
        for c in text.chars() {
            self.push(c, &mut out);
            if out.len() > room {
                out.truncate(end);
                if end + dots.len() <= room {
                    out.push_str(&dots);
                }
                return out;
            }
            if out.len() + dots.len() <= room {
                end = out.len();
            }
        }
        out
    }
}

/// Builds the fallback message without using a template: the numbers of firing and resolved alerts,
/// their names and summaries, a link to the web UI, and which field's template failed and why.
pub fn write(data: &Data<'_>, field: &str, cause: &str, form: &FieldFormat) -> String {
    compose(data, Some((field, cause)), form)
}

/// As [`write`], with the field and the cause of a `failure` if a template has failed.
pub(crate) fn compose(
    data: &Data<'_>,
    failure: Option<(&str, &str)>,
    form: &FieldFormat,
) -> String {
    let markup = form.markup;
    let room = form.bytes_max.min(FALLBACK_BYTES_MAX);
    let between = if form.is_line { " " } else { "\n\n" };
    let error_note = failure.map_or_default(|(field, cause)| {
        format!("{between}(the template of {field} failed: {cause})")
    });
    // If space is tight, the alerts take priority over the error.
    let error_note = markup.write_truncated(&error_note, room / 2);
    let link = format!("{}/#/alerts?receiver={}", data.external_url, escape_query(&data.receiver));
    let link = markup.write(between) + &markup.write_link(&link);
    let message = if form.is_line { line(data) } else { lines(data) };
    let left = room.saturating_sub(error_note.len());
    let link = if link.len() <= left / 2 { &*link } else { "" };
    markup.write_truncated(&message, left - link.len()) + link + &error_note
}

/// Returns the numbers of alerts and their names: `[FIRING:2, RESOLVED:1] Down, Slow`.
fn head(data: &Data<'_>) -> String {
    let resolved = data.alerts.iter().filter(|entry| entry.resolved).count();
    let firing = data.alerts.len() - resolved;
    let counts = match (firing, resolved, data.past_period) {
        (0, 1.., _) => format!("[RESOLVED:{resolved}]"),
        (1, _, Some(period)) => format!("Summary: 1 alert fired {period} and is over:"),
        (_, _, Some(period)) => format!("Summary: {firing} alerts fired {period} and are over:"),
        (_, 0, None) => format!("[FIRING:{firing}]"),
        (_, _, None) => format!("[FIRING:{firing}, RESOLVED:{resolved}]"),
    };
    let names = data.alerts.iter().filter_map(|entry| entry.alert.labels.get("alertname"));
    let (names, left) = distinct(names.map(one_line));
    let more = if left { ", ..." } else { "" };
    format!("{counts} {}{more}", names.join(", "))
}

fn line(data: &Data<'_>) -> String {
    let (summaries, _) = distinct(firing_first(data).map(alert_summary));
    format!("{}: {}", head(data), summaries.join("; "))
}

fn lines(data: &Data<'_>) -> String {
    let items = firing_first(data).map(|entry| {
        let state = match (entry.resolved, data.past_period) {
            (true, _) => "resolved",
            (false, Some(_)) => "over",
            (false, None) => "firing",
        };
        let name = entry.alert.labels.get("alertname").map(one_line).unwrap_or_default();
        format!("{state}: {name}: {}", alert_summary(entry))
    });
    let (items, left) = distinct(items);
    let mut out = head(data) + "\n";
    for item in items {
        out.push_str("\n- ");
        out.push_str(&item);
    }
    if left {
        out.push_str("\n- ...");
    }
    out
}

fn firing_first<'a>(data: &Data<'a>) -> impl Iterator<Item = &'a NotificationAlert> {
    let firing = data.alerts.iter().filter(|entry| !entry.resolved);
    let resolved = data.alerts.iter().filter(|entry| entry.resolved);
    firing.chain(resolved).copied().collect::<Vec<_>>().into_iter()
}

/// Returns an alert's summary, else its description, else its labels.
fn alert_summary(entry: &NotificationAlert) -> String {
    let alert = &entry.alert;
    let annotation = |name| alert.annotations.get(name).filter(|text| !text.trim().is_empty());
    match annotation("summary").or_else(|| annotation("description")) {
        Some(text) => one_line(text),
        None => one_line(&alert.labels.to_string()),
    }
}

fn one_line(text: &str) -> String {
    let words: Vec<&str> = text.split(|c: char| c.is_whitespace() || c.is_control()).collect();
    let words: Vec<&str> = words.into_iter().filter(|word| !word.is_empty()).collect();
    truncate_bytes(&words.join(" "), FALLBACK_SUMMARY_BYTES_MAX).0.into_owned()
}

/// Returns the first `FALLBACK_ALERTS_MAX` distinct strings, and whether there are more.
fn distinct(texts: impl Iterator<Item = String>) -> (Vec<String>, bool) {
    let mut found: Vec<String> = Vec::new();
    for text in texts {
        if found.contains(&text) {
            continue;
        }
        if found.len() == FALLBACK_ALERTS_MAX {
            return (found, true);
        }
        found.push(text);
    }
    (found, false)
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use campana_client::HttpConfig;
    use campana_labels::Labels;
    use campana_template::{Env, Set, Value};
    use proptest::prelude::*;

    use super::*;
    use crate::{
        Kind,
        fixture::{firing, job, make_alert, resolved},
        webhook::WebhookConfig,
    };

    const NOT_DEFINED: &str = "template \"t\" not defined";

    fn fallback(alerts: Vec<NotificationAlert>, error: &str, form: &FieldFormat) -> String {
        let kind = Kind::Webhook(WebhookConfig::default().into());
        let job = job(alerts, kind, HttpConfig::default());
        write(&Data::new(&job), "title", error, form)
    }

    fn down(summary: &str) -> NotificationAlert {
        let annotations = Labels::from_pairs([("summary", summary), ("description", "long")]);
        make_alert(Labels::from_pairs([("alertname", "Down")]), annotations, "2024-01-01", "", "")
    }

    #[test]
    fn the_fallback_lists_firing_and_resolved_alerts() {
        let alerts = vec![resolved("Slow"), down("It is\n down."), down("It is down.")];
        let text = fallback(alerts.clone(), NOT_DEFINED, &FieldFormat::lines(Markup::Plain, 1000));
        assert_eq!(
            text,
            "[FIRING:2, RESOLVED:1] Down, Slow\n\n- firing: Down: It is down.\n- resolved: Slow: \
             {alertname=\"Slow\"}\n\nhttp://am.example:9093/#/alerts?receiver=x\n\n(the template of \
             title failed: template \"t\" not defined)"
        );
        let text = fallback(alerts, NOT_DEFINED, &FieldFormat::line(Markup::Plain, 1000));
        assert_eq!(
            text,
            "[FIRING:2, RESOLVED:1] Down, Slow: It is down.; {alertname=\"Slow\"} \
             http://am.example:9093/#/alerts?receiver=x (the template of title failed: template \
             \"t\" not defined)"
        );
    }

    #[test]
    fn many_alerts_are_not_all_named() {
        let alerts = (0..FALLBACK_ALERTS_MAX + 1).map(|i| firing(&format!("A{i:02}"))).collect();
        let text = fallback(alerts, NOT_DEFINED, &FieldFormat::lines(Markup::Plain, 4000));
        assert!(text.starts_with("[FIRING:11] A00, ") && text.contains(", A09, ...\n"), "{text}");
        assert!(text.contains("\n- firing: A09: ") && text.contains("\n- ...\n\nhttp"), "{text}");
    }

    #[test]
    fn errors_are_brief_and_name_the_template() {
        let mut set = Set::new();
        set.parse("f.tmpl", "{{ define \"t\" }}{{ .X }}{{ end }}").expect("it is valid");
        let (data, env) = (Value::int(1), Env::default());
        let of_text = |text| set.render(text, &data, &env).expect_err("it fails");
        let of_html = |text| set.render_html(text, &data, &env).expect_err("it fails");
        for (error, want) in [
            (of_text("{{ template \"u\" . }}"), "template \"u\" not defined"),
            (of_text("{{ 1"), "unclosed action"),
            (of_html("{{ template \"u\" . }}"), "no such template \"u\""),
            (of_text("{{ template \"t\" . }}"), "can't evaluate field X in type int, in t"),
        ] {
            assert_eq!(error.brief(), want);
        }
    }

    #[test]
    fn special_characters_are_escaped() {
        for (markup, want) in [
            (Markup::Plain, "a_b *c* <d> & (e). ü"),
            (Markup::Ascii, "a_b *c* <d> & (e). ?"),
            (Markup::Html, "a_b *c* &lt;d&gt; &amp; (e). ü"),
            (Markup::Slack, "a_b *c* &lt;d&gt; &amp; (e). ü"),
            (Markup::Markdown, r"a\_b \*c\* \<d> & (e). ü"),
            (Markup::TelegramMarkdown, r"a\_b \*c\* <d> & (e). ü"),
            (Markup::TelegramMarkdownV2, r"a\_b \*c\* <d\> & \(e\)\. ü"),
        ] {
            assert_eq!(markup.write("a_b *c* <d> & (e). ü"), want);
        }
    }

    proptest! {
        #[test]
        fn the_fallback_fits_and_splits_no_escape_sequence(
            summary in "[a_.<&ü\n]{0,400}",
            is_line: bool,
            bytes_max in 0_usize..1200,
        ) {
            for markup in [Markup::HtmlPage, Markup::TelegramMarkdownV2, Markup::Ascii] {
                let form = FieldFormat { markup, is_line, bytes_max };
                let text = fallback(vec![down(&summary)], NOT_DEFINED, &form);
                prop_assert!(text.len() <= bytes_max, "{}: {text}", text.len());
                if markup == Markup::HtmlPage {
                    let entities = text.matches('&').count();
                    let whole = ["&amp;", "&lt;", "&gt;"].map(|it| text.matches(it).count());
                    prop_assert_eq!(entities, whole.iter().sum::<usize>());
                }
                if markup == Markup::TelegramMarkdownV2 {
                    let mut chars = text.chars();
                    while let Some(c) = chars.next() {
                        let is_escaped = c == '\\' && chars.next().is_some();
                        prop_assert!(is_escaped || !markup.special_chars().contains(c), "{text}");
                    }
                }
                if markup == Markup::Ascii {
                    prop_assert!(text.is_ascii() && (!is_line || !text.contains('\n')), "{text}");
                }
            }
        }
    }
}
