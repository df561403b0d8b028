//! Lints that follow from the declaration of a key, in whichever section and file it is.

use alloc::{format, string::String, vec::Vec};

use campana_labels::{Matcher, Mode, parse};
use campana_yaml::{Node, Value};

use super::{Finding, Severity, dash, logic, reach, sender};
use crate::{
    Config,
    connection::Syntax,
    expand::{Expansion, OPENING},
    walk::{Place, Schema},
};

/// Checks single settings as they are written.
pub(crate) struct SettingsLinter<'a> {
    pub(crate) config: &'a Config,
    pub(crate) schema: &'a Schema,
    pub(crate) mode: Mode,
    pub(crate) expansion: Expansion<'a>,
}

impl SettingsLinter<'_> {
    pub(crate) fn check(&self, place: &Place<'_>, node: &Node) -> Vec<Finding> {
        let found = match (&node.value, place.type_name) {
            (Value::List(items), "list of matcher") => self.matchers(place, items),
            (Value::List(items), _) => return dash::find(self.schema, place, items),
            (Value::Map(_), "twilio_config") => sender::check(node),
            (Value::Map(_), _) => reach::check(self.config, place, node),
            (Value::Scalar(it), "matcher") => {
                self.quoted_matcher(&it.text).or_else(|| self.missing_comma(&it.text))
            }
            (Value::Scalar(it), _) if place.key.name == "receiver" => {
                self.receiver(place, &it.text)
            }
            (Value::Scalar(it), _) => self
                .variable(place, &it.text)
                .or_else(|| quoted_value(place, &it.text))
                .or_else(|| joined_list(place, &it.text))
                .or_else(|| user_pattern(place, &it.text)),
        };
        found.map(|(severity, text)| (severity, place.problem(text))).into_iter().collect()
    }

    fn parse(&self, text: &str) -> Vec<Matcher> {
        parse::matchers(self.mode, text).into_iter().flat_map(|it| it.matchers).collect()
    }

    fn matchers(&self, place: &Place<'_>, items: &[Node]) -> Option<(Severity, String)> {
        // These are checked together with their deprecated forms and inherited matchers.
        if matches!(place.section, "route" | "inhibit_rule") {
            return None;
        }
        let texts = items.iter().filter_map(Node::text);
        let all: Vec<Matcher> = texts.flat_map(|it| self.parse(it)).collect();
        if let Some(why) = logic::contradiction(&all.iter().collect::<Vec<_>>()) {
            let text = format!(
                "no alert can match this {}: {why}; all matchers must match, so write \
                 alternatives as name=~\"a|b\"",
                place.section.replace('_', " ")
            );
            let pages = place.section == "escalation";
            return Some((if pages { Severity::Failure } else { Severity::Strict }, text));
        }
        let always = all.iter().find(|it| logic::is_always(it))?;
        Some((Severity::Advice, super::matches_every_alert(always)))
    }

    fn quoted_matcher(&self, text: &str) -> Option<(Severity, String)> {
        if !text.contains(['\'', '`', '\\']) {
            return None;
        }
        self.parse(text).iter().find_map(|it| {
            let fixed = Matcher::new(it.name(), it.op(), unquoted(it.value())?).ok()?;
            // Inside double quotes, they may be deliberate.
            let severity = if text.contains('"') { Severity::Advice } else { Severity::Strict };
            Some((severity, format!("the quotes are part of the value in {it}; write {fixed}")))
        })
    }

    fn missing_comma(&self, text: &str) -> Option<(Severity, String)> {
        let is_matcher = |word: &str| {
            word.starts_with(char::is_alphabetic) && (word.contains('=') || word.contains("!~"))
        };
        let has_second = |text: &str| text.split(' ').skip(1).any(is_matcher);
        // Inside double quotes, it is a value.
        if text.contains('"') || !has_second(text) {
            return None;
        }
        let joined = self.parse(text).into_iter().find(|it| has_second(it.value()))?;
        Some((Severity::Strict, format!("{joined} is one matcher; put a comma between matchers")))
    }

    fn receiver(&self, place: &Place<'_>, name: &str) -> Option<(Severity, String)> {
        let noun = match place.section {
            // A route may discard alerts, and an escalation only refers to a route's receiver.
            "route" | "escalation" => return None,
            "on_failure" => "fallback",
            section => section.rsplit('_').next()?,
        };
        self.config.receiver(name).filter(|_| self.config.discards(name))?;
        let text = format!(
            "receiver {name:?} has no integrations, so this {noun} notifies nobody; add one"
        );
        Some((Severity::of_unreached(self.config), text))
    }

    /// Finds a variable that nothing expands. The message omits the value, which may be a secret.
    fn variable(&self, place: &Place<'_>, text: &str) -> Option<(Severity, String)> {
        let (before, after) = text.split_once('$')?;
        let fix = match Syntax::of(place.section, place.key) {
            Some(_) => "write ${env:NAME} and pass --config.expand-env",
            None if place.type_name == "path" => "write the path itself",
            None if place.section.starts_with("access_") => "write the value itself",
            None => return None,
        };
        let is_name = |name: &str| {
            name.starts_with(|it: char| it.is_ascii_alphabetic() || it == '_')
                && name.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'_')
        };
        let is_enclosed = |rest: &str| {
            let name = rest.strip_prefix(['{', '(']).and_then(|it| it.split_once(['}', ')', ':']));
            let is_expanded =
                rest.starts_with(&OPENING[1..]) && !matches!(self.expansion, Expansion::Off);
            name.is_some_and(|(name, _)| is_name(name)) && !is_expanded
        };
        // Inside of an action, `${name}` belongs to a regular expression.
        let literals = text.split("}}").filter_map(|it| it.split("{{").next());
        let severity = if literals.flat_map(|it| it.split('$').skip(1)).any(is_enclosed) {
            Severity::Strict
        } else if before.is_empty() && is_name(after) && !after.contains(char::is_lowercase) {
            Severity::Advice
        } else {
            return None;
        };
        Some((severity, format!("this looks like a variable, but is used literally; {fix}")))
    }
}

fn quoted_value(place: &Place<'_>, text: &str) -> Option<(Severity, String)> {
    unquoted(text)?;
    let is_matcher = place.key.name.trim_end_matches("_re").ends_with("match");
    let severity = if is_matcher { Severity::Strict } else { Severity::Advice };
    let is_prose = place.key.is_template || matches!(place.key.name, "comment" | "name");
    (!is_prose || Syntax::of(place.section, place.key).is_some())
        .then(|| (severity, "the inner quotes are part of the value; remove them".into()))
}

fn user_pattern(place: &Place<'_>, text: &str) -> Option<(Severity, String)> {
    let is_name = place.section == "access_grant" && matches!(place.key.name, "users" | "groups");
    (is_name && text != "*" && text.contains('*'))
        .then(|| (Severity::Advice, format!("{text:?} is a name, not a pattern; list whole names")))
}

/// Finds several names in one element of a list.
fn joined_list(place: &Place<'_>, text: &str) -> Option<(Severity, String)> {
    // A distinguished name has commas, and so may a header.
    let is_joined = (text.contains(',') || text.contains(" - ")) && !text.contains('=');
    if !is_joined || !place.key.type_name.ends_with("list of string") || place.key.is_template {
        return None;
    }
    let severity = match place.key.name {
        "equal" | "group_by" => Severity::Strict,
        // The names of time intervals are resolved, so they are as intended.
        "active_time_intervals" | "mute_time_intervals" | "during" | "people" | "values" => {
            return None;
        }
        _ if text.contains(',') => Severity::Advice,
        _ => return None,
    };
    let names: Vec<&str> = text.split(',').flat_map(|it| it.split(" - ")).map(str::trim).collect();
    Some((severity, format!("{text:?} is one value, not a list; write {names:?}")))
}

/// Returns the text between a pair of quotes, if there is nothing else.
fn unquoted(text: &str) -> Option<&str> {
    let pairs = [('\'', '\''), ('"', '"'), ('`', '`'), ('“', '”'), ('‘', '’')];
    pairs.into_iter().find_map(|(open, close)| {
        text.strip_circumfix(open, close).filter(|it| !it.contains(close))
    })
}
