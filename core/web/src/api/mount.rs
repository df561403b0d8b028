//! The path prefix of incoming requests, and the one that a browser sees. They differ behind a
//! proxy that strips its prefix.

use alloc::{format, string::String};

use campana_config::settings::ExternalUrl;

use super::{
    Head,
    head::{escape_path, unescape_path},
};

/// Both prefixes: decoded, without a trailing slash, and empty for the root.
#[derive(Clone, Debug, Default)]
pub(super) struct Mount {
    /// `--web.route-prefix`.
    pub(super) route: String,
    /// The path of `--web.external-url`.
    pub(super) external: String,
    /// The files below `/manual/`: path, media type and content.
    pub(super) manual: &'static [[&'static str; 3]],
}

impl Mount {
    pub(super) fn new(url: &ExternalUrl) -> Self {
        Self {
            route: url.route_prefix.trim_end_matches('/').into(),
            external: url.path(),
            manual: &[],
        }
    }

    /// Returns the decoded path under which the browser that sent `head` reaches `inside`.
    pub(super) fn public(&self, head: &Head<'_>, inside: &str) -> String {
        match (&*self.external, &*self.route) {
            ("", "") => format!("{}{inside}", forwarded_prefix(head).unwrap_or_default()),
            ("", prefix) | (prefix, _) => format!("{prefix}{inside}"),
        }
    }

    /// Returns the escaped prefix of all links in a response to `head`.
    pub(super) fn link_prefix(&self, head: &Head<'_>) -> String {
        let mut prefix = String::new();
        escape_path(&mut prefix, &self.public(head, ""));
        prefix
    }
}

/// Reads `X-Forwarded-Prefix`. The result has no empty segment, so it cannot name another host.
fn forwarded_prefix(head: &Head<'_>) -> Option<String> {
    let value = head.header("x-forwarded-prefix").filter(|value| value.starts_with('/'))?;
    let path = unescape_path(value)?;
    let steps = path.split('/').filter(|step| !matches!(*step, "" | "." | ".."));
    Some(steps.flat_map(|step| ["/", step]).collect())
}
