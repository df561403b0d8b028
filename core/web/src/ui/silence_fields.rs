//! The fields of the silence form besides its matchers: the times and the texts.
//!
//! They are the whole state of the form. The script computes its summary and its request from them.

use alloc::{string::String, vec::Vec};
use core::time::Duration;

use campana_base::{json::Json, time::rfc3339::utc_millis};
use campana_model::silence::{Silence, State};
use maud::{Html, html};

use super::{context::Context, formatting::datetime_local};

/// The default duration of a silence.
const DURATION: Duration = Duration::from_secs(2 * 3600);

/// The preset durations.
const ENDS: [(&str, &str); 7] = [
    ("1h", "1 hour"),
    ("2h", "2 hours"),
    ("4h", "4 hours"),
    ("morning", "until 09:00"),
    ("1d", "1 day"),
    ("1w", "1 week"),
    ("own", "custom…"),
];

/// The values of the text fields.
#[derive(Clone, Debug, Default)]
pub(super) struct Texts {
    pub(super) creator: String,
    pub(super) comment: String,
    /// One `name=value` per line.
    pub(super) annotations: String,
}

impl Texts {
    pub(super) fn of(silence: &Silence) -> Self {
        Self {
            creator: String::from(&*silence.created_by),
            comment: String::from(&*silence.comment),
            annotations: annotation_lines(silence),
        }
    }

    pub(super) fn fields(&self, user: Option<&str>) -> Html {
        html! {
            section.card {
                div.field {
                    label for="comment" { "Comment" }
                    textarea.in #comment name="comment" rows="2"
                        placeholder="What the next person on call should know" { (self.comment) }
                }
                div.field {
                    label for="creator" { "Your name" }
                    input.in #creator name="creator" value=(user.unwrap_or(&self.creator))
                        autocomplete="name" aria-required="true" readonly[user.is_some()];
                }
                details open[!self.annotations.is_empty()] {
                    summary { "Annotations" }
                    div.field {
                        label.hide for="annotations" { "Annotations, one name=value per line" }
                        textarea.in.mono #annotations name="annotations" rows="2"
                            spellcheck="false" placeholder="ticket=INFRA-2211" {
                            (self.annotations)
                        }
                    }
                }
            }
        }
    }
}

/// Writes the annotations of a silence, one per line. A name or a value that a line would not
/// preserve becomes a JSON string.
pub(super) fn annotation_lines(silence: &Silence) -> String {
    let write = |text: &str, is_ambiguous: bool| {
        let is_plain =
            text.trim() == text && !text.starts_with('"') && !text.contains(char::is_control);
        if is_plain && !is_ambiguous {
            return text.into();
        }
        let mut json = Json::default();
        json.string(text);
        json.text
    };
    let lines = silence.annotations.iter().map(|(name, value)| {
        write(name, name.is_empty() || name.contains('=')) + "=" + &write(value, false)
    });
    Vec::from_iter(lines).join("\n")
}

/// Renders the times of a new silence, or of the `edited` one. Only the script reads them.
pub(super) fn times(cx: Context<'_>, edited: Option<&Silence>) -> Html {
    let chosen = if edited.is_some() { "own" } else { "2h" };
    let period = edited.map(|silence| (silence.starts_at, silence.ends_at));
    let (starts, ends) = period.unwrap_or((cx.now, cx.now + DURATION));
    let is_active = edited.is_some_and(|silence| silence.state(cx.now) == State::Active);
    html! {
        section.card.only-script #times {
            // The exact times, if they are fixed. Otherwise the silence starts when it is saved,
            // and ends after the duration.
            input #from hidden value=[period.map(|_| utc_millis(starts))];
            input #until hidden value=[period.map(|_| utc_millis(ends))];
            fieldset.field {
                legend { "Duration" }
                div.pickone {
                    @for (value, text) in ENDS {
                        label {
                            input type="radio" name="for"
                                value=(value) checked[value == chosen]; (text)
                        }
                    }
                }
                div.own {
                    label for="duration" { "Custom duration: " }
                    input.in #duration autocomplete="off" spellcheck="false"
                        placeholder="90m, 1d 12h";
                }
                p.ends {
                    "Ends " b #end { "at " (cx.clock(ends)) }
                    ", " span #lasts { (cx.wait(ends)) } "."
                }
                p #clock.soft hidden {}
            }
            details #own open[edited.is_some()] {
                summary { "Set the start and end times" }
                div.two {
                    div.field {
                        label for="starts" { "Start" }
                        input.in #starts type="datetime-local" value=(datetime_local(cx, starts))
                            readonly[is_active];
                    }
                    div.field {
                        label for="ends" { "End" }
                        input.in #ends type="datetime-local" value=(datetime_local(cx, ends));
                    }
                }
                p { button type="button" data-calendar { "Calendar" } }
            }
        }
    }
}
