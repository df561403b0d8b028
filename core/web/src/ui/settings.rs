//! The user's settings, which are stored in the browser, and the keyboard shortcuts.

use maud::{Html, html};

use super::{
    access,
    context::Context,
    layout::{self, Head, Tab},
};

/// The options of a setting, each as its stored value and its label.
type Options = &'static [(&'static str, &'static str)];

const CHOICES: [(&str, &str, Options); 4] = [
    ("theme", "Theme", &[("auto", "System default"), ("light", "Light"), ("dark", "Dark")]),
    ("zone", "Time zone", &[("local", "Local"), ("utc", "UTC")]),
    (
        "firstDayOfWeek",
        "First day of the week",
        &[("Monday", "Monday"), ("Sunday", "Sunday"), ("Saturday", "Saturday")],
    ),
    ("refresh", "Auto-refresh", &[("15", "Every 15 s"), ("60", "Every minute"), ("0", "Never")]),
];

const KEYS: [(&str, &str); 15] = [
    ("/", "Search"),
    ("j", "Next row"),
    ("k", "Previous row"),
    ("Enter", "Expand or collapse the row"),
    ("o", "Open the alert's details"),
    ("x", "Select the row"),
    ("Shift x", "Select all rows up to this one"),
    ("i", "Acknowledge"),
    ("s", "Silence for an hour"),
    ("Shift s", "Silence…"),
    ("c", "Copy"),
    ("Esc", "Collapse the row, or go back to the list"),
    ("g a", "Go to Alerts; g s: Silences; g h: History"),
    ("g t", "Go to Status; g w: What if; g o: On-call"),
    ("?", "Show keyboard shortcuts"),
];

/// Renders the page.
pub(super) fn page(cx: Context<'_>) -> Html {
    let main = html! {
        h1 { "Settings" }
        p { "Settings are stored in this browser only." }
        p.error.no-script { "Settings require JavaScript." }
        form #settings.card.only-script {
            @for (name, title, options) in CHOICES {
                div.field {
                    label for=(name) { (title) }
                    select.in id=(name) name=(name) {
                        @for (value, text) in options { option value=(value) { (text) } }
                    }
                }
            }
            div.field hidden[cx.user().is_some()] {
                label for="defaultCreator" { "Your name" }
                input.in #defaultCreator name="defaultCreator" autocomplete="name";
            }
        }
        (access::section(cx))
        section.card #keys aria-labelledby="kh" {
            h2 #kh { "Keyboard shortcuts" }
            dl.facts { @for (key, what) in KEYS { dt { kbd { (key) } } dd { (what) } } }
        }
    };
    layout::frame(cx, Head::new(Tab::None, "Settings"), &main)
}
