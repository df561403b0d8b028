//! Type names, and the types of values that are not sections.

use std::collections::BTreeSet;

use campana_client::schema::Section;
use serde_json::{Value, json};

/// A named type.
pub(super) struct Type {
    pub name: &'static str,
    /// Its description: one line of Markdown.
    pub help: &'static str,
    pub form: Form,
}

/// The values that a type accepts.
pub(super) enum Form {
    /// Those that this JSON Schema accepts.
    Scalar(fn() -> Value),
    /// Those of any of these types.
    Union(&'static [&'static str]),
}

/// Returns the type of a name.
pub(super) fn find(name: &str) -> Option<&'static Type> {
    TYPES.iter().find(|it| it.name == name)
}

/// Splits a type name into its leading `list of ` and `map of `, and the rest.
pub(super) fn split_type(type_name: &str) -> (&str, &str) {
    type_name.split_at(type_name.rfind(' ').map_or(0, |space| space + 1))
}

/// Returns the names of the sections and types that can occur in `root`, including itself.
pub(super) fn reachable(sections: &[Section], root: &str) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    let mut pending = vec![root];
    while let Some(type_name) = pending.pop() {
        let (_, name) = split_type(type_name);
        if !found.insert(name.to_owned()) {
            continue;
        }
        if let Some(Form::Union(names)) = find(name).map(|it| &it.form) {
            pending.extend(*names);
        }
        let keys = sections.iter().filter(|it| it.name == name).flat_map(|it| &it.keys);
        pending.extend(keys.map(|key| key.type_name.as_str()));
    }
    found
}

const fn scalar(name: &'static str, schema: fn() -> Value, help: &'static str) -> Type {
    Type { name, help, form: Form::Scalar(schema) }
}

const fn union(name: &'static str, of: &'static [&'static str], help: &'static str) -> Type {
    Type { name, help, form: Form::Union(of) }
}

/// Every type, in the order of the reference.
#[rustfmt::skip]
pub(super) const TYPES: &[Type] = &[
    scalar("string", string, "Any single value. Numbers and booleans are read as they are written."),
    scalar("secret", string, "A string that the API and the web UI show as `<secret>`."),
    scalar("path", string, "A file path. A relative path starts at the directory of the file that contains it, except in the `*_file` keys of `global` and of the integrations themselves, where it starts at the working directory."),
    scalar("url", url, "An `http` or `https` URL."),
    scalar("secret_url", url, "A URL that the API and the web UI show as `<secret>`."),
    scalar("host_port", string, "`host:port`, with an IPv6 address in brackets."),
    scalar("matcher", string, "Label matchers, separated by commas: `severity=\"page\"`, `env!=\"dev\"`, `job=~\"api-.*\"`, `job!~\"test.*\"`. A regular expression must match the whole value."),
    scalar("boolean", boolean, "`true` or `false`, without quotes."),
    scalar("integer", || json!({"type": ["number", "null"]}), "A whole number."),
    scalar("unsigned", || json!({"type": ["number", "null"], "exclusiveMinimum": -1}), "A whole number, 0 or more."),
    scalar("number", || json!({"type": ["number", "null"]}), "A decimal number."),
    scalar("duration", duration, "Whole numbers with the units `y`, `w`, `d`, `h`, `m`, `s` and `ms`, largest first: `30s`, `1h30m`, `2d`."),
    scalar("go_duration", go_duration, "Numbers with the units `h`, `m`, `s`, `ms`, `us` and `ns`. Fractions are allowed: `1.5s`."),
    scalar("any", || json!({}), "Any YAML value, including lists and maps."),
    union("jira_text", &["string", "jira_field"], "A template, or a [`jira_field`](#jira_field)."),
    union("address", &["string", "list of string", "address_file"], "The value of the key that names a channel's recipient, or an [`address_file`](#address_file)."),
    union("contact", &["string", "contact_step"], "The name of an address or a receiver, which is notified at once, or a [`contact_step`](#contact_step)."),
    union("contact_list", &["contact", "list of contact"], "One `contact`, or a list of up to ten."),
    scalar("time", string, "A duration after the start of the test (`20m`), or an RFC 3339 timestamp."),
    union("strings", &["string", "list of string"], "One string, or a list of strings."),
    union("test_config", &["string", "configuration"], "The path of a configuration file, or the configuration itself."),
    union("test_extensions", &["string", "extensions_file"], "The path of an extensions file, or the extensions themselves."),
    union("reload", &["test_config", "test_reload"], "A configuration, or a map with `config` and `extensions`."),
    union("ack", &["strings", "test_acknowledgement"], "Matchers, or a map with `matchers` and the acknowledgement's name and duration."),
    union("escalate", &["strings", "test_escalation"], "Matchers, or a map with `matchers` and the escalation's receiver and author."),
    union("beat", &["string", "test_beat"], "The name of a heartbeat, or a map with `name` and `labels`."),
    union("alert", &["string", "map of string", "test_alert"], "An alert name, a map of labels, or a map with `labels`, `annotations` and `for`."),
    union("alerts", &["alert", "list of alert"], "One alert, or a list of alerts."),
    union("tests", &["test", "list of test"], "One test, or a list of tests."),
    union("events", &["test_event", "list of test_event"], "One event, or a list of events."),
    union("expectations", &["test_expectation", "list of test_expectation"], "One expected notification, or a list of them."),
    union("routing_checks", &["test_routing", "list of test_routing"], "One alert with its expected routing, or a list of them."),
    union("silence", &["strings", "test_silence"], "Matchers, or a map with `matchers` and the silence's name and times."),
    union("count", &["unsigned", "list of unsigned"], "A number, or `[minimum, maximum]`."),
];

/// The loader reads any scalar as a string, and null as unset.
fn string() -> Value {
    json!({"type": ["string", "number", "boolean", "null"]})
}

fn url() -> Value {
    json!({"type": ["string", "null"]})
}

/// The loader reads YAML 1.1. Editors read YAML 1.2, where `yes` and `off` are strings.
fn boolean() -> Value {
    let pattern = "^([yYnN]|yes|Yes|YES|no|No|NO|on|On|ON|off|Off|OFF)$";
    json!({"type": ["boolean", "string", "null"], "pattern": pattern})
}

/// The only duration without a unit is 0.
fn duration() -> Value {
    let pattern = "^(0|([0-9]+(y|w|d|h|ms|m|s))+)$";
    json!({"type": ["string", "integer", "null"], "pattern": pattern, "minimum": 0, "maximum": 0})
}

fn go_duration() -> Value {
    let pattern = "^[-+]?(0|([0-9.]+(ns|us|µs|μs|ms|s|m|h))+)$";
    json!({"type": ["string", "number", "null"], "pattern": pattern})
}
