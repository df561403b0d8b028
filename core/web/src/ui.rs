//! The web UI.
//!
//! Every page is complete HTML rendered from a view, and is readable without JavaScript. A single
//! script adds to that: it redirects old `/#/` links, refreshes pages and makes changes through API
//! v2. Nothing is loaded from other origins, which the content security policy enforces.

mod access;
mod acknowledge;
mod alert;
mod alert_parts;
pub(crate) mod alerts;
mod compact;
pub(crate) mod complete;
mod conditions;
mod context;
mod cover;
pub(crate) mod error_page;
mod filter;
mod firing;
mod form;
pub(crate) mod formatting;
mod hand_pages;
mod heartbeats;
pub(crate) mod history;
mod label_links;
mod layout;
mod maintenance;
mod markdown;
mod notified;
mod on_call;
mod overview;
pub(crate) mod paging;
mod people;
mod problems;
mod rendered;
mod row_silence;
mod schedules;
mod seen;
mod settings;
mod silence_fields;
mod silence_version;
pub(crate) mod silences;
pub(crate) mod status;
mod subjects;
mod submission;
#[cfg(test)]
mod tests;
mod timeline;
mod warnings;
mod what_if;

use alloc::{borrow::ToOwned as _, string::String, vec::Vec};

use core::fmt;

pub use self::acknowledge::{Outcome, PATH as ACKNOWLEDGE_PATH, parse_matcher_sets};
pub(crate) use self::conditions::write_set;
use self::context::Context;
pub use self::{
    alerts::Choice as AlertsChoice, context::About, form::Prefill, history::Choice as PastChoice,
    rendered::Rendered, schedules::Choice as OnCallChoice, silences::Choice as SilencesChoice,
    what_if::Choice as WhatIfChoice,
};
pub(crate) use self::{
    context::RefusedForm,
    hand_pages::{PATH as HAND_PAGE_PATH, link_to as hand_page_link},
    schedules::{OverrideOutcome, PATH as ON_CALL_PATH},
};

use campana_base::{id::AlertId, time::Timestamp};
use campana_config::access::Actor;
use campana_snapshot::{View, forecast::Forecast, metrics::RefusedPost, noise::Clock};
use campana_storage::history::StoredHistory;

/// The `Content-Security-Policy` of every page.
pub const CONTENT_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; \
     img-src 'self'; connect-src 'self'; form-action 'self'; base-uri 'none'; \
     frame-ancestors 'none'";

const SCRIPT: &str = "text/javascript; charset=utf-8";

/// A requested page.
#[derive(Clone, Debug)]
pub enum Page {
    /// The alert list, with one row per problem (a set of related alerts).
    Alerts(AlertsChoice),
    /// The page that acknowledges the alerts of a link, or of one row of the alert list.
    Acknowledge {
        /// The list that has the row.
        list: AlertsChoice,
        /// All query parameters.
        query: Vec<(String, String)>,
    },
    /// The On-call page.
    OnCall(OnCallChoice),
    /// The form that pages a team, with the receiver to preselect.
    TeamForm(Option<String>),
    /// The page by hand with this ID, and the form that resolves it.
    ByHand(String),
    /// The silences.
    Silences(SilencesChoice),
    /// One silence.
    Silence(String),
    /// The form that creates or edits a silence.
    Form(Prefill),
    /// An HTML fragment with the alerts that the form's matchers select.
    Preview(Prefill),
    /// Autocompletion for an input field, as JSON.
    Complete {
        /// The kind of input, such as `search` or `matchers`.
        of: String,
        /// The text typed so far.
        text: String,
    },
    /// The favicon, with a count on it.
    Icon(String),
    /// The status page, optionally with a label set to test against the routing tree.
    Status(Option<String>),
    /// The user's settings.
    Settings,
    /// One alert, by its fingerprint. If a slash and a time in Unix milliseconds follow, it is the
    /// firing of that time.
    Why(String),
    /// One alert, with the given number of days of history.
    Days(String, u32),
    /// The history page.
    Past(PastChoice),
    /// The what-if page, which replays history with another configuration.
    WhatIf(WhatIfChoice),
}

/// A static asset of the web UI.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Asset {
    /// The media type.
    pub content_type: &'static str,
    /// The content.
    pub body: &'static str,
}

/// The inputs for rendering a page, other than the view.
#[derive(Default)]
pub struct RenderInputs<'a> {
    /// The user's time zone.
    pub zone: Clock,
    /// Whether history is enabled.
    pub remembers: bool,
    /// Computes the forecast for an alert.
    pub foresee: Option<&'a dyn Fn(AlertId) -> Forecast>,
}

/// The inputs for rendering a page that only an HTTP server has.
#[derive(Clone, Copy, Default)]
pub struct HttpInputs<'a> {
    /// The user, if there are access rules.
    pub(crate) actor: Option<&'a Actor>,
    /// The time and the status code of the last refused post.
    pub(crate) refused_post: Option<RefusedPost>,
    /// The form that the page shows again.
    pub(crate) refused_form: Option<&'a RefusedForm>,
}

impl fmt::Debug for RenderInputs<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Beside").field("zone", &self.zone).finish_non_exhaustive()
    }
}

/// Returns the static asset with the given name.
pub fn asset(name: &str) -> Option<Asset> {
    let (content_type, body) = match name {
        "style.css" => ("text/css; charset=utf-8", compact::compact!(include_str!("ui/style.css"))),
        // The scripts are concatenated to save requests.
        "app.js" => (
            SCRIPT,
            compact::compact!(concat!(
                include_str!("ui/script/early.js"),
                include_str!("ui/script/base.js"),
                include_str!("ui/script/fields.js"),
                include_str!("ui/script/calendar.js"),
                include_str!("ui/script/changes.js"),
                include_str!("ui/script/period.js"),
                include_str!("ui/script/silence.js"),
                include_str!("ui/script/actions.js"),
                include_str!("ui/script/patch.js"),
                include_str!("ui/script/fresh.js"),
                include_str!("ui/script/keys.js"),
                include_str!("ui/script/begin.js"),
            )),
        ),
        "icon.svg" => ("image/svg+xml", include_str!("ui/icon.svg")),
        "icon-firing.svg" => ("image/svg+xml", include_str!("ui/icon-firing.svg")),
        _ => return None,
    };
    Some(Asset { content_type, body })
}

impl Page {
    /// Returns the page for a path below the prefix and its decoded query parameters.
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
            acknowledge::PATH => Self::Acknowledge {
                list: AlertsChoice::read(&last, all("filter")),
                query: pairs.to_vec(),
            },
            schedules::PATH => Self::OnCall(OnCallChoice::read(&last)),
            hand_pages::PATH => {
                last("id").map_or_else(|| Self::TeamForm(last("receiver")), Self::ByHand)
            }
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
                if let Some(token) = path.strip_prefix(campana_template::ShortLink::PATH) {
                    let names = [
                        campana_template::LinkStamp::PARAMETER,
                        acknowledge::Purpose::PARAMETER,
                        acknowledge::receiver::PARAMETER,
                    ];
                    let mut query = Vec::from([("link".into(), token.into())]);
                    query.extend(pairs.iter().filter(|it| names.contains(&&*it.0)).cloned());
                    return Self::find(acknowledge::PATH, &query);
                }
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

    /// Returns the earliest time for which the page needs history; `None` if it needs none.
    pub fn wants_history(&self, now: Timestamp, zone: &Clock) -> Option<Timestamp> {
        match self {
            // An alert that is not in memory is searched in all of history.
            Self::Why(_) | Self::Days(..) => Some(Timestamp::EPOCH),
            Self::Past(choice) => Some(choice.needed_since(now, zone)),
            _ => None,
        }
    }

    /// Renders the page for a request.
    pub fn render_for(
        &self,
        HttpInputs { actor, refused_post, refused_form }: HttpInputs<'_>,
        about: About<'_>,
        view: &View,
        now: Timestamp,
        inputs: RenderInputs<'_>,
        stored: &StoredHistory,
    ) -> Rendered {
        let RenderInputs { zone, remembers, foresee } = inputs;
        let cx = Context {
            about,
            view,
            now,
            offset: zone.offset_at(now),
            zone: &zone,
            has_history: remembers,
            prediction: &view.prediction(now),
            forecast: foresee,
            actor,
            refused_post,
            refused_form,
        };
        match self {
            Self::Alerts(choice) => Rendered::html(200, alerts::page(cx, choice)),
            Self::Acknowledge { list, query } => {
                Rendered::html(200, alerts::acknowledge_page(cx, list, query))
            }
            Self::OnCall(choice) => schedules::page(cx, choice),
            Self::TeamForm(receiver) => {
                Rendered::html(200, hand_pages::create::page(cx, receiver.as_deref()))
            }
            Self::ByHand(id) => hand_pages::resolve::page(cx, id),
            Self::Silences(choice) => Rendered::html(200, silences::list(cx, choice)),
            Self::Silence(id) => {
                let status = if silences::exists(view, id) { 200 } else { 404 };
                Rendered::html(status, silences::one(cx, id))
            }
            Self::Form(prefill) => form::page(cx, prefill),
            Self::Preview(prefill) => Rendered::html(200, form::preview(cx, prefill)),
            Self::Complete { of, text } => Rendered {
                status: 200,
                content_type: "application/json",
                body: complete::complete(about.mode, view, of, text),
            },
            Self::Icon(count) => Rendered {
                status: 200,
                content_type: "image/svg+xml",
                body: layout::favicon(count),
            },
            Self::Status(labels) => Rendered::html(200, status::page(cx, labels.as_deref())),
            Self::Settings => Rendered::html(200, settings::page(cx)),
            Self::Why(fingerprint) => alert::page(cx, fingerprint, stored, None),
            Self::Days(fingerprint, days) => alert::page(cx, fingerprint, stored, Some(*days)),
            Self::Past(choice) => history::page(cx, choice, stored),
            Self::WhatIf(choice) => Rendered::html(200, what_if::page(cx, choice)),
        }
    }
}
