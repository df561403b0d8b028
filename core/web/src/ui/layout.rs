//! The layout that all pages share: navigation bar, icons, filter errors and footer.

use alloc::{
    borrow::ToOwned as _,
    format,
    string::{String, ToString as _},
};

use campana_base::{abbreviate::abbreviate, time::rfc3339::utc_millis};
use campana_config::access::Permission;
use maud::{DOCTYPE, Html, html};

use super::{access, context::Context, formatting::grouped, submission};

/// The tabs of the navigation bar.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Tab {
    Alerts,
    Silences,
    OnCall,
    History,
    WhatIf,
    Status,
    /// The silence form, which belongs to the silences tab.
    Form,
    None,
}

/// The title and navigation state of a page.
#[derive(Clone, Copy)]
pub(super) struct Head<'a> {
    pub(super) tab: Tab,
    pub(super) title: &'a str,
    /// The number of items, shown in the title and on the favicon.
    pub(super) count: Option<usize>,
    /// The target and the label of the skip link.
    pub(super) skip: (&'a str, &'a str),
}

impl<'a> Head<'a> {
    /// Creates the head of a page without a count.
    pub(super) const fn new(tab: Tab, title: &'a str) -> Self {
        Self { tab, title, count: None, skip: ("#main", "Skip to the content") }
    }
}

/// The SVG sprite with all icons, which pages reference by name.
const ICONS: &str = concat!(
    "<svg class=\"sprite\" aria-hidden=\"true\">",
    "<symbol id=\"bell\" viewBox=\"0 0 16 16\"><path d=\"M8 1a5 5 0 0 0-5 5v3l-1.5 3h13L13 9V6a5 5 0 \
     0 0-5-5zM6 13a2 2 0 0 0 4 0z\"/></symbol>",
    "<symbol id=\"critical\" viewBox=\"0 0 16 16\"><path class=\"full\" d=\"M5 1h6l4 4v6l-4 4H5l-4-4V\
     5z\"/><path class=\"cut\" d=\"M8 4.5v4M8 11.3v.1\"/></symbol>",
    "<symbol id=\"warning\" viewBox=\"0 0 16 16\"><path class=\"full\" d=\"M8 1.2 15.4 14.5H.6z\"/>\
     <path class=\"cut\" d=\"M8 6v3.6M8 12v.1\"/></symbol>",
    "<symbol id=\"info\" viewBox=\"0 0 16 16\"><circle cx=\"8\" cy=\"8\" r=\"6\"/>\
     <path d=\"M8 7.5v3.3M8 5.1v.1\"/></symbol>",
    "<symbol id=\"other\" viewBox=\"0 0 16 16\"><circle cx=\"8\" cy=\"8\" r=\"6\"/></symbol>",
    "<symbol id=\"ok\" viewBox=\"0 0 16 16\"><path d=\"m3 8.5 3.3 3L13 4.5\"/></symbol>",
    // A check mark beside a person's name would look like an acknowledgement.
    "<symbol id=\"sent\" viewBox=\"0 0 16 16\"><path d=\"M2.5 8h11M9.5 4l4 4-4 4\"/></symbol>",
    "<symbol id=\"bad\" viewBox=\"0 0 16 16\"><path d=\"m4 4 8 8M12 4l-8 8\"/></symbol>",
    "<symbol id=\"wait\" viewBox=\"0 0 16 16\"><circle cx=\"8\" cy=\"8\" r=\"6\"/>\
     <path d=\"M8 4.8V8l2.2 1.4\"/></symbol>",
    "<symbol id=\"find\" viewBox=\"0 0 16 16\"><circle cx=\"7\" cy=\"7\" r=\"4.5\"/>\
     <path d=\"m10.5 10.5 3.5 3.5\"/></symbol>",
    "<symbol id=\"hush\" viewBox=\"0 0 16 16\"><path d=\"M3.5 10.5 2.7 12H12M4 8V6a4 4 0 0 1 7.2-2.4M12 \
     6.5v2.2l.8 1.6M2 2l12 12M6.5 14h3\"/></symbol>",
    "<symbol id=\"past\" viewBox=\"0 0 16 16\"><path d=\"M2 13.5h12M2.5 10h4M5 6.5h6M9 3h4.5\"/></symbol>",
    "<symbol id=\"fork\" viewBox=\"0 0 16 16\"><path d=\"M2 8h4l3-4h5M6 8l3 4h5M12 2l2 2-2 2M12 10l2 2-2 \
     2\"/></symbol>",
    "<symbol id=\"pulse\" viewBox=\"0 0 16 16\"><path d=\"M1 8.5h3.5L6.5 3l3 10 2-4.5H15\"/></symbol>",
    "<symbol id=\"ring\" viewBox=\"0 0 16 16\"><path d=\"M8 2a4.5 4.5 0 0 0-4.5 4.5V9L2 12h12l-1.5-3V6.5A\
     4.5 4.5 0 0 0 8 2zM6.5 14h3\"/></symbol>",
    "<symbol id=\"dot\" viewBox=\"0 0 16 16\"><circle class=\"full\" cx=\"8\" cy=\"8\" r=\"4\"/></symbol>",
    "</svg>",
);

/// Renders a decorative icon, which is hidden from screen readers.
pub(super) fn icon(name: &str) -> Html {
    // Icon names are constants, so they need no escaping.
    Html::from_already_escaped(format!(
        "<svg class=\"i\" aria-hidden=\"true\"><use href=\"#{name}\"/></svg>"
    ))
}

/// Renders an icon with an accessible label.
pub(super) fn labelled_icon(name: &str, meaning: &str) -> Html {
    html! { svg.i role="img" aria-label=(meaning) { use href=(format!("#{name}")) {} } }
}

/// Renders the icon of a severity, which differs in both shape and colour.
pub(super) fn severity_icon(class: &str) -> Html {
    let meaning = if class == "other" { "no severity" } else { class };
    html! {
        svg class=(format!("i sev {class}")) role="img" aria-label=(meaning) {
            use href=(format!("#{class}")) {}
        }
    }
}

/// Wraps the main content in the page layout.
pub(super) fn frame(cx: Context<'_>, head: Head<'_>, main: &Html) -> Html {
    let tabs = [
        (Tab::Alerts, "/", "Alerts", "ring"),
        (Tab::Silences, "/silences", "Silences", "hush"),
        (Tab::OnCall, "/on-call", "On-call", "wait"),
        (Tab::History, "/history", "History", "past"),
        (Tab::WhatIf, "/what-if", "What if", "fork"),
        (Tab::Status, "/status", "Status", "pulse"),
    ];
    let tabs = tabs.into_iter().filter(|tab| match tab.0 {
        Tab::WhatIf => cx.may(Permission::Admin),
        Tab::OnCall => head.tab == Tab::OnCall || !cx.view.config.extensions().schedules.is_empty(),
        _ => true,
    });
    let number = head.count.filter(|count| *count > 0).map(|count| count.to_string());
    let favicon = match &number {
        Some(number) => cx.link("/icon.svg", &[("count", number)]),
        None => cx.link("/assets/icon.svg", &[]),
    };
    let here = if head.tab == Tab::Form { Tab::Silences } else { head.tab };
    html! {
        (DOCTYPE)
        html lang="en" data-prefix=(cx.about.prefix) data-now=(utc_millis(cx.now))
            data-offset=(cx.offset)
            data-history[cx.has_history] data-user=[cx.user()] {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title {
                    @if let Some(number) = &number { "(" (number) ") " }
                    (head.title) " · campana"
                }
                link rel="icon" type="image/svg+xml" href=(favicon);
                link rel="stylesheet" href=(cx.link("/assets/style.css", &[]));
                // Loaded before the first paint, to apply the user's theme.
                script src=(cx.link("/assets/app.js", &[])) {}
            }
            body {
                a.skip href=(head.skip.0) { (head.skip.1) }
                (Html::from_already_escaped_const(ICONS))
                header.top {
                    div {
                        a.brand href=(cx.link("/", &[])) {
                            svg aria-hidden="true" { use href="#bell" {} } "campana"
                        }
                        nav.pages aria-label="Main navigation" {
                            @for (tab, path, name, picture) in tabs {
                                a href=(cx.link(path, &[]))
                                    aria-current=[(tab == here).then_some("page")] {
                                    (icon(picture)) (name)
                                }
                            }
                        }
                        (access::badge(cx))
                        @if head.tab != Tab::Form && cx.may(Permission::Silence) {
                            a.btn href=(cx.link("/silences/new", &[])) { "New silence" }
                        }
                    }
                }
                div.news role="status" {}
                div #notice role="status" aria-live="polite" {}
                main #main tabindex="-1" { (submission::refusal(cx)) (main) }
                (footer(cx))
            }
        }
    }
}

fn footer(cx: Context<'_>) -> Html {
    let zone = match cx.offset {
        0 => "Times in UTC".to_owned(),
        offset => {
            let sign = if offset < 0 { '−' } else { '+' };
            let minutes = offset.unsigned_abs();
            format!("Times in UTC{sign}{:02}:{:02}", minutes / 60, minutes % 60)
        }
    };
    html! {
        footer {
            span #fresh { "As of " (cx.time(cx.now)) }
            span #place { (zone) }
            a href=(cx.link("/settings", &[])) { "Settings" }
            a href=(format!("{}#keys", cx.link("/settings", &[]))) data-keys {
                "Shortcuts " kbd { "?" }
            }
            a href=(cx.link("/manual/README.html", &[]) + "#manual") { "Documentation" }
            span { "campana " (cx.about.build.version) }
        }
    }
}

/// Returns the favicon with a count on it.
pub(super) fn favicon(count: &str) -> String {
    let number = match count.parse::<u64>() {
        Ok(0) | Err(_) => return include_str!("icon.svg").to_owned(),
        Ok(number @ ..100) => format!("{number}"),
        Ok(_) => "99".to_owned(),
    };
    let sign = include_str!("icon-firing.svg").trim_end().trim_end_matches("</svg>");
    format!(
        "{sign}<rect x=\"5\" y=\"7\" width=\"11\" height=\"9\" rx=\"2\" fill=\"#1c2630\"/>\
         <text x=\"10.5\" y=\"14.4\" font-size=\"8\" font-weight=\"700\" font-family=\"sans-serif\" \
         text-anchor=\"middle\" fill=\"#fff\">{number}</text></svg>"
    )
}

/// Shows the invalid and the refused filters with their errors.
pub(super) fn errors(errors: &[(String, String)]) -> Html {
    html! {
        @for (text, why) in errors {
            p.error role="alert" {
                code { (abbreviate(text)) }
                " is not a valid matcher here, and was not applied: " (why)
            }
        }
    }
}

/// Shows the warnings about the filters of a search.
pub(super) fn filter_warnings(warnings: &[String]) -> Html {
    html! { @for text in warnings { p.error role="alert" { bdi { (text) } } } }
}

/// Renders hidden inputs that preserve query parameters in a form.
pub(super) fn keep(pairs: &[(&str, &str)]) -> Html {
    html! { @for (name, value) in pairs { input type="hidden" name=(name) value=(value); } }
}

/// Makes Enter in a field do nothing, in a form whose buttons are a choice. It must come first,
/// because Enter presses the first submit button.
pub(super) fn no_default_button() -> Html {
    html! {
        button type="submit" disabled hidden {}
        // From a checkbox or a date field, Chromium skips a disabled button. This one does nothing
        // outside a dialog.
        button type="submit" formmethod="dialog" hidden {}
    }
}

/// Shows the number of items omitted from a truncated list.
pub(super) fn and_more(count: usize, what: &str) -> Html {
    html! {
        @if count > 0 {
            p.soft.more {
                "and " (grouped(count)) " more "
                (if count == 1 { what.to_owned() } else { format!("{what}s") })
            }
        }
    }
}
