//! The context that all parts of a page are rendered in, and links to other pages.

use alloc::{
    string::{String, ToString as _},
    vec::Vec,
};

use campana_base::{
    id::AlertId,
    time::Timestamp,
    url::{COMPONENT, escape},
};
use campana_config::{access::Actor, build::Build};
use campana_labels::Mode;
use campana_model::alert::Entry;
use campana_snapshot::{
    View, forecast::Forecast, metrics::RefusedPost, noise::Clock, prediction::Prediction,
};

use super::filter::Filters;

/// The server's settings and build information that pages need.
#[derive(Clone, Copy, Debug)]
pub struct About<'a> {
    /// The prefix of all links: empty, or a path without a trailing slash.
    pub prefix: &'a str,
    /// The matcher syntax.
    pub mode: Mode,
    /// The build information.
    pub build: &'a Build,
}

/// The rendering context that all parts of a page share.
#[derive(Clone, Copy)]
pub(super) struct Context<'a> {
    pub(super) about: About<'a>,
    pub(super) view: &'a View,
    pub(super) now: Timestamp,
    /// The user's UTC offset in minutes, now. Other times need `zone`.
    pub(super) offset: i16,
    pub(super) zone: &'a Clock,
    pub(super) has_history: bool,
    /// Says whom alerts will page.
    pub(super) prediction: &'a Prediction<'a>,
    pub(super) forecast: Option<&'a dyn Fn(AlertId) -> Forecast>,
    /// The user, if there are access rules.
    pub(super) actor: Option<&'a Actor>,
    /// The time and the status code of the last refused post.
    pub(super) refused_post: Option<RefusedPost>,
    /// The form that the page shows again.
    pub(super) refused_form: Option<&'a RefusedForm>,
}

/// A submitted form that has changed nothing. Its page is shown again, as it was filled in.
#[derive(Clone, Debug)]
pub(crate) struct RefusedForm {
    pub(crate) reason: String,
    pub(crate) fields: Vec<(String, String)>,
}

impl<'a> Context<'a> {
    /// Returns the alerts with these IDs.
    pub(super) fn entries(self, ids: &[AlertId]) -> Vec<&'a Entry> {
        ids.iter().filter_map(|id| self.view.alerts.get(id.0)).collect()
    }

    /// Returns a link to `path` with `pairs` as its encoded query.
    pub(super) fn link(self, path: &str, pairs: &[(&str, &str)]) -> String {
        link(self.about, path, pairs)
    }
}

/// Returns a link to `path` with `pairs` as its encoded query.
pub(super) fn link(about: About<'_>, path: &str, pairs: &[(&str, &str)]) -> String {
    let mut out = about.prefix.to_string();
    out.push_str(path);
    for (i, (name, value)) in pairs.iter().enumerate() {
        out.push(if i == 0 { '?' } else { '&' });
        escape(&mut out, name, COMPONENT);
        out.push('=');
        escape(&mut out, value, COMPONENT);
    }
    out
}

/// Parses filter strings into [`Filters`].
pub(super) fn filters(about: About<'_>, texts: &[String]) -> Filters {
    Filters::parse(about.mode, texts)
}
