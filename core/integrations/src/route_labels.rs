//! The labels of a route: templates that are rendered from all alerts of a group.

use alloc::{
    collections::BTreeMap,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::cell::RefCell;

use campana_base::time::Timestamp;
use campana_labels::{Labels, nflog::Reason};
use campana_template::{Env, ExecError, Limits, Set, Text, Value};

use crate::{Notification, data::Data, render::template_data};

/// Maximum steps for one route label, which is rendered on the event loop: a few milliseconds. A
/// label that needs more is omitted.
pub const ROUTE_LABEL_STEPS_MAX: u64 = 20_000;

/// Maximum bytes of one route label. A longer label is omitted.
pub const ROUTE_LABEL_BYTES_MAX: usize = 16 * 1024;

/// Maximum depth of references between route labels. A deeper label is omitted.
pub const ROUTE_LABEL_DEPTH_MAX: usize = 8;

/// The templates of a route's labels by name.
pub type Templates = BTreeMap<Arc<str>, Arc<str>>;

/// A label that failed, and why.
pub type Failed = (Arc<str>, String);

/// Returns whether a label's value is a template.
pub fn is_template(value: &str) -> bool {
    value.contains("{{")
}

/// Renders the labels of a route for a notification that does not have them yet. Labels whose
/// templates fail are omitted and returned separately.
///
/// A label may reference another with `routeLabels`; each is rendered once, on first use. This runs
/// on the event loop, so the limits are tighter than elsewhere.
pub fn render(
    templates: &Templates,
    notification: &Notification,
    set: &Set,
    now: Timestamp,
) -> (Labels, Vec<Failed>) {
    if !templates.values().any(|value| is_template(value)) {
        return (Labels::from_pairs(templates), Vec::new());
    }
    // As in Alertmanager, `.RouteLabels` has the unrendered strings here.
    let route_labels = Labels::from_pairs(templates);
    let notification = Notification { route_labels, ..notification.clone() };
    let data = Data::of_all(&notification, Reason::Unknown);
    let data = Value::Data(Arc::new(template_data(&data)));
    let resolver =
        Resolver { templates, set, data, now, done: RefCell::default(), open: RefCell::default() };
    let mut pairs = Vec::new();
    let mut failed = Vec::new();
    for name in templates.keys() {
        match resolver.value(name) {
            Ok(value) => pairs.push((name.clone(), value)),
            Err(error) => failed.push((name.clone(), error.to_string())),
        }
    }
    (Labels::from_pairs(pairs), failed)
}

/// Completes rendered labels with the values that the `failed` ones have in another rendering.
pub fn fill(labels: &Labels, failed: &[Failed], other: &Labels) -> Labels {
    let found = failed.iter().filter_map(|(name, _)| Some((&**name, other.get(name)?)));
    Labels::from_pairs(labels.iter().chain(found))
}

/// The reason why a label has no value.
#[derive(Clone, Debug, thiserror::Error)]
enum LabelError {
    /// The names along the cycle; the first is also the last.
    #[error("route label cycle detected: {}", .0.join(" -> "))]
    Cycle(Vec<String>),
    #[error("route label references are nested more than {ROUTE_LABEL_DEPTH_MAX} levels deep")]
    TooDeep,
    #[error(transparent)]
    Template(ExecError),
}

struct Resolver<'a> {
    templates: &'a Templates,
    set: &'a Set,
    data: Value,
    now: Timestamp,
    done: RefCell<BTreeMap<&'a str, Result<Text, LabelError>>>,
    /// The stack of labels being rendered, outermost first.
    open: RefCell<Vec<&'a str>>,
}

impl Resolver<'_> {
    /// Returns the value of a label; empty for one that does not exist.
    fn value(&self, name: &str) -> Result<Text, LabelError> {
        let Some((name, template)) = self.templates.get_key_value(name) else {
            return Ok("".into());
        };
        if let Some(value) = self.done.borrow().get(&**name) {
            return value.clone();
        }
        let open = self.open.borrow().clone();
        if let Some(first) = open.iter().position(|waiting| *waiting == &**name) {
            let cycle = open[first..].iter().copied().chain([&**name]);
            return Err(LabelError::Cycle(cycle.map(String::from).collect()));
        }
        if open.len() >= ROUTE_LABEL_DEPTH_MAX {
            return Err(LabelError::TooDeep);
        }
        self.open.borrow_mut().push(name);
        let resolve = |other: &str| self.value(other).map_err(|error| error.to_string());
        let limits = Limits {
            steps: ROUTE_LABEL_STEPS_MAX,
            output: ROUTE_LABEL_BYTES_MAX,
            depth: Limits::default().depth / ROUTE_LABEL_DEPTH_MAX,
        };
        let env = Env { now: self.now, limits, route_label: Some(&resolve) };
        let value = self.set.render(template, &self.data, &env);
        self.open.borrow_mut().pop();
        let value = value.map(Text::from).map_err(LabelError::Template);
        self.done.borrow_mut().insert(name, value.clone());
        value
    }
}

#[cfg(test)]
mod tests {
    use alloc::{format, vec};

    use super::*;
    use crate::fixture::{firing, notification};

    fn rendered(labels: &[(&str, &str)]) -> (String, Vec<String>) {
        let templates = labels.iter().map(|(name, value)| ((*name).into(), (*value).into()));
        let notification = notification("x", vec![firing("A")]);
        let set = Set::with_defaults();
        let (labels, failed) = render(&templates.collect(), &notification, &set, Timestamp::EPOCH);
        (
            labels.to_string(),
            failed.into_iter().map(|(name, why)| format!("{name}: {why}")).collect(),
        )
    }

    #[test]
    fn labels_are_rendered_and_may_use_each_other() {
        let (labels, failed) = rendered(&[
            ("a", "{{ routeLabels \"b\" }}/{{ .Status }}"),
            ("b", "{{ len .Alerts }}{{ routeLabels \"none\" }}"),
            ("plain", "x"),
            ("why", "{{ .NotificationReason }}"),
        ]);
        assert_eq!(labels, r#"{a="1/firing", b="1", plain="x", why="unknown"}"#);
        assert!(failed.is_empty(), "{failed:?}");
    }

    #[test]
    fn failing_labels_are_left_out() {
        let (labels, failed) = rendered(&[
            ("a", "{{ routeLabels \"b\" }}"),
            ("b", "{{ routeLabels \"a\" }}"),
            ("c", "{{ .Nope }}"),
            ("d", "{{ range 99999999 }}xxxxxxxx{{ end }}"),
            ("e", "fine"),
        ]);
        assert_eq!(labels, r#"{e="fine"}"#);
        assert_eq!(failed.len(), 4, "{failed:?}");
        assert!(failed[0].contains("route label cycle detected: a -> b -> a"), "{failed:?}");
        assert!(failed[2].contains("can't evaluate field Nope"), "{failed:?}");
    }
}
