//! The pages: what people look at in a browser.
//!
//! Every page is whole HTML made from a view, readable without a script. One script makes them
//! livelier: it brings old `/#/` links here, keeps pages fresh, and writes through API v2. Nothing
//! is loaded from elsewhere, which the content security policy enforces.

mod alert;
mod alerts;
mod complete;
mod conditions;
mod filter;
mod form;
mod layout;
mod paging;
mod past;
mod problems;
mod settings;
mod silences;
mod status;
#[cfg(test)]
mod tests;
mod told;
mod trouble;
mod what_if;
mod words;

use alloc::{
    borrow::ToOwned as _,
    string::{String, ToString as _},
    vec::Vec,
};

use core::{fmt, time::Duration};

use self::filter::Filters;
pub use self::{
    alerts::Choice as AlertsChoice, form::Prefill, past::Choice as PastChoice,
    silences::Choice as SilencesChoice, what_if::Choice as WhatIfChoice,
};
use crate::{
    history::{Asked, Past},
    id::AlertId,
    label::Mode,
    metrics::Build,
    time::Timestamp,
    view::{View, ahead::Forecast},
};

/// The policy every page is served with.
pub const CONTENT_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; \
     img-src 'self'; connect-src 'self'; form-action 'self'; base-uri 'none'; \
     frame-ancestors 'none'";

const SCRIPT: &str = "text/javascript; charset=utf-8";

/// A page that was asked for.
#[derive(Clone, Debug)]
pub enum Page {
    /// The alerts, one row a problem.
    Alerts(AlertsChoice),
    /// The silences.
    Silences(SilencesChoice),
    /// One silence.
    Silence(String),
    /// The form for a new silence, or for changing one.
    Form(Prefill),
    /// The alerts that matchers select, as a piece of a page.
    Preview(Prefill),
    /// What a text that is being typed could become, as JSON.
    Complete {
        /// What the text is to be.
        of: String,
        /// What there is of it.
        text: String,
    },
    /// The sign for the browser's tab, with a number on it.
    Icon(String),
    /// The status; with a label set to try on the routing tree.
    Status(Option<String>),
    /// The reader's own settings.
    Settings,
    /// One alert, by its fingerprint.
    Why(String),
    /// One alert with so many days of its past.
    Days(String, u32),
    /// What happened.
    Past(PastChoice),
    /// What another configuration would have made of it.
    WhatIf(WhatIfChoice),
}

/// A file that pages use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Asset {
    /// Its type.
    pub content_type: &'static str,
    /// Its content.
    pub body: &'static str,
}

/// What pages show of the program.
#[derive(Clone, Copy, Debug)]
pub struct About<'a> {
    /// Where all paths begin: empty, or a path without a slash at its end.
    pub prefix: &'a str,
    /// How matchers are read.
    pub mode: Mode,
    /// The build.
    pub build: &'a Build,
}

/// What a page is made from beside the view.
#[derive(Default)]
pub struct Beside<'a> {
    /// Minutes by which the reader's clock is ahead of UTC.
    pub offset: i16,
    /// Whether history is kept.
    pub remembers: bool,
    /// The files of history that the page [wants](Page::wants_history).
    pub files: Vec<(String, Vec<u8>)>,
    /// Says what comes next about an alert.
    pub foresee: Option<&'a dyn Fn(AlertId) -> Forecast>,
}

impl fmt::Debug for Beside<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Beside").field("offset", &self.offset).finish_non_exhaustive()
    }
}

/// What every part of a page knows.
#[derive(Clone, Copy)]
struct Context<'a> {
    about: About<'a>,
    view: &'a View,
    now: Timestamp,
    offset: i16,
    remembers: bool,
    foresee: Option<&'a dyn Fn(AlertId) -> Forecast>,
}

impl Context<'_> {
    /// Returns a path with a query made of pairs, encoded.
    fn link(self, path: &str, pairs: &[(&str, &str)]) -> String {
        link(self.about, path, pairs)
    }
}

/// What a page comes to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rendered {
    /// The HTTP status.
    pub status: u16,
    /// The type of the body.
    pub content_type: &'static str,
    /// The body.
    pub body: String,
}

impl Rendered {
    fn html(status: u16, body: maud::Markup) -> Self {
        Self { status, content_type: "text/html; charset=utf-8", body: body.into_string() }
    }
}

/// Returns a file that pages use, by its name.
pub fn asset(name: &str) -> Option<Asset> {
    let (content_type, body) = match name {
        "style.css" => ("text/css; charset=utf-8", include_str!("ui/style.css")),
        // One file, since each is a request of its own.
        "app.js" => (
            SCRIPT,
            concat!(
                include_str!("ui/script/early.js"),
                include_str!("ui/script/base.js"),
                include_str!("ui/script/fields.js"),
                include_str!("ui/script/calendar.js"),
                include_str!("ui/script/silence.js"),
                include_str!("ui/script/actions.js"),
                include_str!("ui/script/fresh.js"),
                include_str!("ui/script/keys.js"),
                include_str!("ui/script/begin.js"),
            ),
        ),
        "icon.svg" => ("image/svg+xml", include_str!("ui/icon.svg")),
        "icon-firing.svg" => ("image/svg+xml", include_str!("ui/icon-firing.svg")),
        _ => return None,
    };
    Some(Asset { content_type, body })
}

impl Page {
    /// Finds the page of a path below the prefix, with the decoded parameters of the query.
    pub fn find(path: &str, pairs: &[(String, String)]) -> Option<Self> {
        let last = |name: &str| {
            pairs.iter().rev().find(|(key, _)| key == name).map(|(_, value)| value.clone())
        };
        let all = |name: &str| -> Vec<String> {
            let values = pairs.iter().filter(|(key, _)| key == name);
            values.map(|(_, value)| value.clone()).filter(|value| !value.is_empty()).collect()
        };
        Some(match path {
            "/" => Self::Alerts(AlertsChoice::read(&last, all("filter"))),
            "/silences" => Self::Silences(SilencesChoice::read(&last, all("filter"))),
            "/silences/new" => Self::Form(Prefill::read(pairs)),
            "/silences/preview" => Self::Preview(Prefill::read(pairs)),
            "/complete" => Self::Complete {
                of: last("of").unwrap_or_default(),
                text: last("text").unwrap_or_default(),
            },
            "/icon.svg" | "/favicon.ico" => Self::Icon(last("count").unwrap_or_default()),
            "/status" => Self::Status(last("labels").filter(|text| !text.trim().is_empty())),
            "/settings" => Self::Settings,
            "/history" => Self::Past(PastChoice::read(&last, all("filter"))),
            "/what-if" => Self::WhatIf(WhatIfChoice::read(&last)),
            _ => {
                if let Some(fingerprint) = path.strip_prefix("/alerts/") {
                    let days = last("days").and_then(|days| days.parse().ok());
                    let fingerprint = fingerprint.to_owned();
                    return Some(match days {
                        Some(days @ 1..=31) => Self::Days(fingerprint, days),
                        _ => Self::Why(fingerprint),
                    });
                }
                let rest = path.strip_prefix("/silences/")?;
                match rest.strip_suffix("/edit") {
                    Some(id) => Self::Form(Prefill::edit(id)),
                    None => Self::Silence(rest.to_owned()),
                }
            }
        })
    }

    /// Returns since when the page needs files of history; `None` if it needs none.
    pub fn wants_history(&self, now: Timestamp, offset: i16) -> Option<Timestamp> {
        let days = |days: u32| now - Duration::from_secs(u64::from(days) * 86_400);
        match self {
            Self::Why(_) => Some(days(1)),
            Self::Days(_, count) => Some(days(*count)),
            Self::Past(choice) => Some(choice.needed_since(now, offset)),
            _ => None,
        }
    }

    /// Makes the page from a view alone, at the wall clock's `now`.
    pub fn render(&self, about: About<'_>, view: &View, now: Timestamp) -> Rendered {
        self.render_with(about, view, now, Beside::default())
    }

    /// Makes the page, at the wall clock's `now`.
    pub fn render_with(
        &self,
        about: About<'_>,
        view: &View,
        now: Timestamp,
        beside: Beside<'_>,
    ) -> Rendered {
        let Beside { offset, remembers, files, foresee } = beside;
        let cx = Context { about, view, now, offset, remembers, foresee };
        match self {
            Self::Alerts(choice) => Rendered::html(200, alerts::page(cx, choice)),
            Self::Silences(choice) => Rendered::html(200, silences::list(cx, choice)),
            Self::Silence(id) => {
                let status = if silences::is_there(view, id) { 200 } else { 404 };
                Rendered::html(status, silences::one(cx, id))
            }
            Self::Form(prefill) => form::page(cx, prefill),
            Self::Preview(prefill) => Rendered::html(200, form::preview(cx, prefill)),
            Self::Complete { of, text } => Rendered {
                status: 200,
                content_type: "application/json",
                body: complete::complete(about.mode, view, of, text),
            },
            Self::Icon(count) => {
                Rendered { status: 200, content_type: "image/svg+xml", body: layout::icon(count) }
            }
            Self::Status(labels) => Rendered::html(200, status::page(cx, labels.as_deref())),
            Self::Settings => Rendered::html(200, settings::page(cx)),
            Self::Why(print) => alert::page(cx, print, past_of(print, files).as_ref(), None),
            Self::Days(print, days) => {
                alert::page(cx, print, past_of(print, files).as_ref(), Some(*days))
            }
            Self::Past(choice) => Rendered::html(200, past::page(cx, choice, files)),
            Self::WhatIf(choice) => Rendered::html(200, what_if::page(cx, choice)),
        }
    }
}

/// Returns why an alert was or was not notified, as JSON; `None` if there is no such alert.
///
/// This is the response of `GET /api/v2/alerts/{fingerprint}/explain` without `forecast`.
#[deprecated(since = "0.2.0", note = "use `View::why` or the API's `explain` endpoint")]
pub fn explain(view: &View, now: Timestamp, fingerprint: &str) -> Option<String> {
    crate::view::explain::explain(view, now, fingerprint, None, |_, _| {})
}

/// Reads what happened to one alert.
fn past_of(fingerprint: &str, files: Vec<(String, Vec<u8>)>) -> Option<Past> {
    let fingerprint = u64::from_str_radix(fingerprint, 16).ok();
    let asked = Asked { fingerprint, ..Asked::default() };
    (!files.is_empty() && fingerprint.is_some()).then(|| Past::read_about(files, &asked))
}

/// Returns a path with a query made of pairs, encoded.
fn link(about: About<'_>, path: &str, pairs: &[(&str, &str)]) -> String {
    let mut out = about.prefix.to_string();
    out.push_str(path);
    for (i, (name, value)) in pairs.iter().enumerate() {
        out.push(if i == 0 { '?' } else { '&' });
        encode(&mut out, name);
        out.push('=');
        encode(&mut out, value);
    }
    out
}

fn encode(out: &mut String, text: &str) {
    const HEX: &[u8; 16] = b"0123456789ABCDEF";
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            out.push(char::from(byte));
        } else {
            out.push('%');
            out.push(char::from(HEX[usize::from(byte >> 4)]));
            out.push(char::from(HEX[usize::from(byte & 15)]));
        }
    }
}

/// Returns the filters of texts; see [`Filters`].
fn filters(about: About<'_>, texts: &[String]) -> Filters {
    Filters::parse(about.mode, texts)
}
