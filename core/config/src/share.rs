//! The part of a configuration that is safe to share.
//!
//! Any setting of an integration can hold a secret: a header value, a token in a URL, a key in a
//! payload. So only the keys that decide when a receiver is notified are copied.

use alloc::{format, string::String, vec::Vec};

use campana_integrations::integration::placeholder;
use campana_yaml::{Form, Node, Out, Problem, Scalar, Value, emit::Key};

use crate::{
    declarations::{EXTENSIONS, MAIN},
    extensions::{Texts, join_extensions, split, split_extensions},
    walk::Schema,
};

/// The reason why a configuration cannot be reduced.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ShareError {
    /// The text has no document.
    #[error("the configuration is empty")]
    Empty,
    /// The text is not YAML.
    #[error("{0}")]
    Syntax(Problem),
}

/// Reduces an [effective configuration](crate::Config::original) to its routes, inhibit rules, time
/// intervals and receivers. Each integration keeps its kind, position and `send_resolved`. Of
/// [joined](join_extensions) extensions, only the receivers and the on-call sections are kept.
///
/// # Errors
/// The text is not YAML.
pub fn shareable(original: &str) -> Result<String, ShareError> {
    let Texts { main, extensions } = split(original.as_bytes()).map_err(ShareError::Syntax)?;
    let root = load(main)?.ok_or(ShareError::Empty)?;
    let reduced = map(&root, |key, value| match key {
        "global" => Some(map(value, |key, it| (key == "resolve_timeout").then(|| it.into()))),
        "route" => Some(route(value)),
        "receivers" => Some(list(value, receiver)),
        "inhibit_rules" | "mute_time_intervals" | "time_intervals" => Some(value.into()),
        _ => None,
    });
    let Some(more) = extensions.map(|(_, text)| load(text)).transpose()?.flatten() else {
        return Ok(reduced.emit());
    };
    let more = map(&more, |key, value| match key {
        "receivers" => Some(list(value, receiver)),
        "acknowledgements" | "escalations" | "heartbeats" | "people" | "schedules" => {
            Some(value.into())
        }
        "maintenance_windows" => Some(list(value, window)),
        _ => None,
    });
    let joined = join_extensions(reduced.emit().as_bytes(), "extensions", more.emit().as_bytes());
    Ok(String::from_utf8_lossy(&joined).into())
}

/// The syntax of a setting that selects or labels alerts.
pub enum Selector<'a> {
    /// Label matchers, such as `team="db"`.
    Matchers,
    /// The value of a label.
    Value,
    /// A regular expression for the label with this name.
    Regex(&'a str),
}

/// Replaces each such setting of a [`shareable`] configuration by the result of `rewrite`. A file
/// without changes keeps its text.
pub fn rewrite_selectors(shared: &str, rewrite: impl Fn(Selector<'_>, &str) -> String) -> String {
    let rewrite_file = |text: &str, section: &str| {
        let Ok(Some(mut root)) = campana_yaml::load(text) else { return text.into() };
        let mut has_changed = false;
        Schema::shared().walk(&mut root, section, &mut |place, node| {
            let Some(old) = node.text() else { return };
            let key = place.key.name;
            let selector = if place.type_name == "matcher" {
                Selector::Matchers
            } else if let Some((_, name)) = place.path.split_once("match_re.") {
                Selector::Regex(name)
            } else if key.ends_with("match") || matches!(key, "labels" | "expect") {
                Selector::Value
            } else {
                return;
            };
            let new = rewrite(selector, old);
            if new != old {
                has_changed = true;
                node.value = Value::Scalar(Scalar { text: new.into(), form: Form::Text });
            }
        });
        if has_changed { Out::from(&root).emit() } else { String::from(text) }
    };
    let (main, extensions) = split_extensions(shared);
    let main = rewrite_file(main, MAIN);
    let Some(more) = extensions.map(|text| rewrite_file(text, EXTENSIONS)) else { return main };
    String::from_utf8_lossy(&join_extensions(main.as_bytes(), "extensions", more.as_bytes())).into()
}

fn load(text: &[u8]) -> Result<Option<Node>, ShareError> {
    campana_yaml::load(&String::from_utf8_lossy(text)).map_err(ShareError::Syntax)
}

fn window(node: &Node) -> Out {
    map(node, |key, value| (key != "comment").then(|| value.into()))
}

fn route(node: &Node) -> Out {
    map(node, |key, value| match key {
        "routes" => Some(list(value, route)),
        // Templates for messages.
        "labels" => None,
        _ => Some(value.into()),
    })
}

fn receiver(node: &Node) -> Out {
    map(node, |key, value| match placeholder(key) {
        Some(settings) => Some(list(value, |it| integration(it, settings))),
        None => matches!(key, "name" | "on_call" | "on_failure" | "resolve_muted" | "limit")
            .then(|| value.into()),
    })
}

fn integration(node: &Node, settings: &str) -> Out {
    let sends_resolved =
        entries(node).any(|(key, it)| key == "send_resolved" && it.text() == Some("true"));
    let separator = if settings.is_empty() { "" } else { ", " };
    Out::Bare(format!("{{send_resolved: {sends_resolved}{separator}{settings}}}"))
}

fn entries(node: &Node) -> impl Iterator<Item = (&str, &Node)> {
    node.entries().iter().map(|(key, value)| (key.text().unwrap_or_default(), value))
}

/// Copies the entries of a map for which `keep` returns a value.
fn map(node: &Node, keep: impl Fn(&str, &Node) -> Option<Out>) -> Out {
    Out::Map(entries(node).filter_map(|(key, it)| Some((Key::text(key), keep(key, it)?))).collect())
}

fn list(node: &Node, each: impl Fn(&Node) -> Out) -> Out {
    let Value::List(items) = &node.value else { return Out::List(Vec::new()) };
    Out::List(items.iter().map(each).collect())
}
