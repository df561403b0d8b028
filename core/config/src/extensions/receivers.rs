//! `receivers`: campana's own keys for receivers of the main file, and further receivers.

use alloc::{collections::BTreeSet, format, string::String, vec::Vec};

use campana_client::schema::{Context, Warning};
use campana_model::on_call::Schedules;
use campana_yaml::{Abort, Cursor, Node, Out, Problem, Value, decode::SourceLocation};

use super::{
    optional::{self, Skipped},
    text::location,
};
use crate::{
    dump,
    raw::{self, receiver::Receiver},
    source::tag_as_extensions_file,
};

/// The keys of a receiver that Alertmanager has, besides `name`. They belong in the main file.
const ALERTMANAGER_KEYS: [&str; 19] = [
    "labels",
    "discord_configs",
    "email_configs",
    "incidentio_configs",
    "jira_configs",
    "mattermost_configs",
    "msteams_configs",
    "msteamsv2_configs",
    "opsgenie_configs",
    "pagerduty_configs",
    "pushover_configs",
    "rocketchat_configs",
    "slack_configs",
    "sns_configs",
    "telegram_configs",
    "victorops_configs",
    "webex_configs",
    "webhook_configs",
    "wechat_configs",
];

/// A receiver of the extensions file.
#[derive(Debug)]
pub(super) struct Addition {
    receiver: Receiver,
    /// The keys that it sets, besides `name`.
    keys: Vec<(String, SourceLocation)>,
    /// The keys that the main file sets for it; `None` if that file lacks the receiver.
    main_keys: Option<Vec<String>>,
}

impl Addition {
    /// Looks the receiver up in the main document. A parsed receiver does not show that a key is
    /// set to its default.
    pub(super) fn compare(&mut self, main: &Node) {
        let is_it =
            |it: &&Node| value_of(it, "name").and_then(Node::text) == Some(&self.receiver.name);
        self.main_keys = list_of(main).iter().find(is_it).map(|known| {
            let set = known.entries().iter().filter(|(_, value)| !value.is_null());
            set.filter_map(|(key, _)| key.text()).map(String::from).collect()
        });
    }

    /// Returns whether it is merged, which an optional one is only if the main file has it too.
    pub(super) fn applies(
        &self,
        skipped: &mut Skipped,
        warnings: &mut Vec<Warning>,
        problems: &mut Vec<Problem>,
    ) -> bool {
        let name = (self.receiver.name.clone(), self.receiver.spot.clone());
        match (self.receiver.is_optional, &self.main_keys) {
            (true, None) => {
                // These must not wait to become errors until a team creates the receiver.
                for (key, spot) in self.keys.iter().filter(|it| ALERTMANAGER_KEYS.contains(&&*it.0))
                {
                    let text = format!(
                        "an optional entry adds to a receiver of the main file; move {key} there, \
                         or remove optional"
                    );
                    problems.push(spot.problem(key, text));
                }
                skipped.add("addition to", &name);
                return false;
            }
            (false, Some(_)) => warnings.extend(optional::advice(&name)),
            _ => {}
        }
        true
    }

    /// Returns the name and the location of a receiver that the main file lacks.
    pub(super) fn as_new(&self) -> Option<(String, SourceLocation)> {
        self.main_keys.is_none().then(|| (self.receiver.name.clone(), self.receiver.spot.clone()))
    }
}

/// Returns the tagged line, the column and the path of each receiver of the extensions' document.
/// The channels come last, since the receivers of addresses begin where their channel does.
pub(super) fn starts(document: &Node) -> impl Iterator<Item = ((u32, u32), String)> {
    ["receivers", "channels"].into_iter().flat_map(|section| {
        document.items_of(section).iter().enumerate().map(move |(index, receiver)| {
            let mut line = receiver.line;
            tag_as_extensions_file(&mut line);
            ((line, receiver.column), format!("{section}[{index}]"))
        })
    })
}

pub(super) fn read(at: &Cursor<'_>, context: &Context<'_>) -> Result<Vec<Addition>, Abort> {
    let mut all = Vec::new();
    at.items(|_, at| {
        let before = at.complaints();
        let mut receiver = raw::receiver::read(&at, context)?;
        if at.complaints() > before || at.node.is_null() {
            return Ok(());
        }
        for spot in receiver.locations() {
            tag_as_extensions_file(&mut spot.line);
        }
        // The keys were checked above, so duplicates that merge keys cause are no errors here.
        let mut keys = Vec::new();
        for (key, value) in at.node.entries() {
            let name = key.text().unwrap_or_default();
            if name != "name" && !value.is_null() {
                let mut spot =
                    SourceLocation { line: key.line, column: key.column, ..location(&at) };
                tag_as_extensions_file(&mut spot.line);
                keys.push((name.into(), spot));
            }
        }
        all.push(Addition { receiver, keys, main_keys: None });
        Ok(())
    })?;
    Ok(all)
}

/// Adds the receivers to the main file, and returns them as they are printed.
pub(super) fn merge(
    additions: Vec<Addition>,
    people: &Schedules,
    main: &mut raw::File,
    problems: &mut Vec<Problem>,
) -> Vec<Out> {
    let (mut printed, mut names) = (Vec::new(), BTreeSet::new());
    let main_count = main.receivers.len();
    for Addition { mut receiver, keys, main_keys } in additions {
        let name = receiver.name.clone();
        if !names.insert(name.clone()) {
            let text = format!("receiver {name:?} is listed twice; keep one of them");
            problems.push(receiver.spot.problem("name", text));
            continue;
        }
        for entry in &mut receiver.entries {
            if let Err(text) = entry.kind.inherit(&main.global) {
                problems.push(entry.spot.problem("", text));
            }
        }
        let Some(known) = main.receivers[..main_count].iter_mut().find(|it| it.name == name) else {
            printed.push(dump::receiver(&receiver));
            main.receivers.push(receiver);
            continue;
        };
        // The main file lists the name of an address so that a route can have it.
        let is_only_named = known.entries.is_empty() && people.is_address(&name);
        for (key, spot) in &keys {
            let text = if ALERTMANAGER_KEYS.contains(&&**key) && !is_only_named {
                format!("receiver {name:?} is defined in the main file; move {key} there")
            } else if main_keys.iter().flatten().any(|it| it == key) {
                format!("{key} of receiver {name:?} is also set in the main file; remove one")
            } else {
                continue;
            };
            problems.push(spot.problem(key, text));
        }
        receiver.labels.clear();
        printed.push(dump::receiver(&receiver));
        known.extend(receiver);
    }
    printed
}

/// Adds the receivers of the extensions' document to the main document, as [`merge`] does, so that
/// warnings about them find their lines.
pub(crate) fn graft(main: &mut Node, extensions: &Node, is_defined: impl Fn(&str) -> bool) {
    let Value::Map(sections) = &mut main.value else { return };
    let found = sections.iter_mut().find(|(key, _)| key.text() == Some("receivers"));
    let Some((_, Node { value: Value::List(receivers), .. })) = found else { return };
    let main_count = receivers.len();
    for mut addition in list_of(extensions).iter().filter(|it| !it.is_null()).cloned() {
        tag_all_lines(&mut addition);
        let name = name_of(&addition);
        let known = receivers[..main_count].iter_mut().find(|own| name_of(own) == name);
        match known {
            Some(Node { value: Value::Map(own), .. }) => own.extend_from_slice(addition.entries()),
            _ if name.is_some_and(|it| !is_defined(it)) => {}
            _ => receivers.push(addition),
        }
    }
}

/// Returns the elements of a document's `receivers`.
fn list_of(document: &Node) -> &[Node] {
    match value_of(document, "receivers").map(|it| &it.value) {
        Some(Value::List(items)) => items,
        _ => &[],
    }
}

fn name_of(receiver: &Node) -> Option<&str> {
    receiver.get("name")?.text()
}

fn value_of<'a>(node: &'a Node, key: &str) -> Option<&'a Node> {
    node.entries().iter().find(|(name, _)| name.text() == Some(key)).map(|(_, value)| value)
}

fn tag_all_lines(node: &mut Node) {
    tag_as_extensions_file(&mut node.line);
    match &mut node.value {
        Value::Scalar(_) => {}
        Value::List(items) => items.iter_mut().for_each(tag_all_lines),
        Value::Map(entries) => {
            entries.iter_mut().flat_map(|(key, value)| [key, value]).for_each(tag_all_lines);
        }
    }
}
