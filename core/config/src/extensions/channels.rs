//! `channels` and the `addresses` of people: each pair of the two becomes an ordinary receiver.
//!
//! The document is rewritten before anything reads it. So an address is expanded, checked, linted
//! and hidden by the code of the key that it fills, and the printed file has only receivers.

mod origins;
mod recipient_key;
#[cfg(test)]
mod tests;

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};

pub(crate) use self::origins::Origins;

use campana_client::schema::{Context, keys, type_names};
use campana_integrations::integration::LISTS;
use campana_yaml::{
    Abort, Cursor, Form, Log, Node, Problem, Scalar, SectionKey as _, Value, decode::closest,
};

use self::recipient_key::RecipientKey;
use super::name;
use crate::raw::{self, receiver::ReceiverKey};

keys! {
    /// An address that is read from a file.
    AddressFileKey as "address_file" {
        /// File that contains the address, if the key that it fills has a `*_file` form.
        File = "file": "path" => required(),
    }
}

/// The declared type of an address.
pub(super) struct Address;

type_names! {
    Address => "address" with AddressFileKey,
}

/// An element of `channels`.
struct Channel<'a> {
    node: &'a Node,
    index: usize,
    /// The key of its only integration, such as `twilio_configs`.
    list: &'static str,
    recipient: RecipientKey,
}

/// The changes to a document.
#[derive(Default)]
struct Rewrite {
    /// The channels, each with a sample address, so that one without people is checked too.
    samples: Vec<Node>,
    receivers: Vec<Node>,
    /// The channels at which each element of `people` has an address.
    addresses: BTreeMap<usize, Vec<Node>>,
    origins: Origins,
}

/// Turns the addresses of a document into receivers and entries of `via`.
pub(crate) fn rewrite(root: &mut Node) -> Result<Origins, Vec<Problem>> {
    let has_addresses = root.items_of("people").iter().any(|own| own.get("addresses").is_some());
    if !has_addresses && root.get("channels").is_none() {
        return Ok(Origins::default());
    }
    let log = Log::default();
    let planned = plan(&Cursor::root(root, &log)).map_err(|Abort(problem)| Vec::from([*problem]));
    let problems = log.into_inner();
    if !problems.is_empty() {
        return Err(problems);
    }
    Ok(planned?.apply(root))
}

/// Checks the channels of a [rewritten](rewrite) document as receivers.
pub(super) fn check(at: &Cursor<'_>, context: &Context<'_>) -> Result<(), Abort> {
    at.items(|_, at| {
        let mut problems = Vec::new();
        raw::receiver::read(&at, context)?.check(&mut problems);
        problems.into_iter().next().map_or(Ok(()), |problem| Err(Abort(problem.into())))
    })
    .map(drop)
}

fn plan(root: &Cursor<'_>) -> Result<Rewrite, Abort> {
    let (mut channels, mut names, mut people) = (BTreeMap::new(), BTreeSet::new(), None);
    root.section(|key: super::ExtensionsKey, at| {
        if key == super::ExtensionsKey::Channels {
            at.items(|index, at| {
                channels.extend(read_channel(&at, index, &mut names)?);
                Ok(())
            })?;
        } else if key == super::ExtensionsKey::People {
            people = Some(at);
        }
        Ok(())
    })?;
    let mut rewrite = Rewrite::default();
    let mut in_order = Vec::from_iter(&channels);
    in_order.sort_by_key(|(_, channel)| channel.index);
    for (name, channel) in in_order {
        let sample = channel.recipient.sample(channel.node);
        rewrite.samples.push(channel.receiver(name, sample));
        rewrite.origins.add_channel(name);
    }
    if let Some(people) = people.filter(|_| root.complaints() == 0) {
        people.items(|index, at| rewrite.add_person(&at, index, &channels))?;
    }
    Ok(rewrite)
}

fn read_channel<'a>(
    at: &Cursor<'a>,
    index: usize,
    names: &mut BTreeSet<Arc<str>>,
) -> Result<Option<(Arc<str>, Channel<'a>)>, Abort> {
    let (mut name, mut integrations, before) = (None, Vec::new(), at.complaints());
    at.fields(ReceiverKey::NAMES, |key, at| {
        if key == "name" {
            name = name::read(&at, "channel", names)?;
        } else if matches!(key, "on_call" | "optional") && !at.node.is_null() {
            return Err(at.fail(format!("a channel cannot have {key}; remove it")));
        } else if let Some(list) = LISTS.iter().find(|list| **list == key) {
            at.items(|_, at| {
                integrations.push((*list, at));
                Ok(())
            })?;
        }
        Ok(())
    })?;
    if at.complaints() > before {
        return Ok(None);
    }
    let name = name.ok_or_else(|| at.fail("missing name in channel; add name: NAME"))?;
    let [(list, integration)] = &integrations[..] else {
        return Err(at.fail(format!(
            "a channel needs exactly one integration, and {name:?} has {}; write one channel for \
             each, such as {{name: push, ntfy_configs: [{{}}]}}",
            integrations.len()
        )));
    };
    let recipient = RecipientKey::of(list, integration)?;
    Ok(Some((name, Channel { node: at.node, index, list, recipient })))
}

impl Channel<'_> {
    /// Returns the channel as a receiver with a name, whose integration also has a `recipient`.
    fn receiver(&self, name: &str, recipient: Option<(Node, Node)>) -> Node {
        let mut node = self.node.clone();
        let own_name = value_mut(&mut node, "name").expect("a channel has a name");
        *own_name = text_at(own_name, name);
        let integrations = value_mut(&mut node, self.list).map(|list| &mut list.value);
        // An integration that is no map is left to the reader's error.
        if let Some(Value::List(integrations)) = integrations
            && let Value::Map(settings) = &mut integrations[0].value
        {
            settings.extend(recipient);
        }
        node
    }
}

impl Rewrite {
    fn add_person(
        &mut self,
        at: &Cursor<'_>,
        index: usize,
        channels: &BTreeMap<Arc<str>, Channel<'_>>,
    ) -> Result<(), Abort> {
        let person = at.node.get("name").and_then(Node::text).unwrap_or_default();
        at.fields(super::schedules::PersonKey::NAMES, |key, at| {
            if key != "addresses" {
                return Ok(());
            }
            at.entries(|name, at| {
                let Some(channel) = channels.get(name) else {
                    let known = Vec::from_iter(channels.keys().map(|name| &**name));
                    let fix = closest(name, &known).map_or_else(
                        || "define it under channels".into(),
                        |similar| format!("did you mean {similar}?"),
                    );
                    // Without a space after its colon, an address is a part of its key.
                    let shown = name.split([':', ' ']).next().unwrap_or_default();
                    let path = format!("people[{index}].addresses");
                    let problem = at.problem(format!("unknown channel {shown:?}; {fix}"));
                    return Err(Abort(Problem { path, ..problem }.into()));
                };
                let address = channel.recipient.fill(&at)?;
                self.receivers.push(channel.receiver(&receiver_name(person, name), address));
                self.addresses.entry(index).or_default().push(text_at(at.node, name));
                self.origins.add_receiver(channel.index, &at);
                Ok(())
            })
        })
    }

    fn apply(mut self, root: &mut Node) -> Origins {
        self.origins.set_written_count(root.items_of("receivers").len());
        if let Some(Value::List(people)) = value_mut(root, "people").map(|own| &mut own.value) {
            for (index, person) in people.iter_mut().enumerate() {
                name_receivers(person, self.addresses.get(&index).map_or(&[], |own| own));
            }
        }
        if let Value::List(receivers) = &mut collection_mut(root, "receivers", Value::List).value {
            receivers.append(&mut self.receivers);
        }
        collection_mut(root, "channels", Value::List).value = Value::List(self.samples);
        // The channels are read first, so that a later error in a receiver is about its address.
        if let Value::Map(sections) = &mut root.value {
            sections.sort_by_key(|(key, _)| key.text() != Some("channels"));
        }
        self.origins
    }
}

/// Replaces the addresses of a person by entries of `via`, and the names of those `channels` in
/// `via` by the names of their receivers.
fn name_receivers(person: &mut Node, channels: &[Node]) {
    let name = String::from(person.get("name").and_then(Node::text).unwrap_or_default());
    let Value::Map(fields) = &mut person.value else { return };
    fields.retain(|(key, _)| key.text() != Some("addresses"));
    let Value::Map(via) = &mut collection_mut(person, "via", Value::Map).value else { return };
    for channel in channels {
        if via.iter().all(|(key, _)| key.text() != channel.text()) {
            via.push((channel.clone(), channel.clone()));
        }
    }
    let rename = |entry: &mut Node| {
        let entry = if entry.text().is_some() { Some(entry) } else { value_mut(entry, "receiver") };
        if let Some(entry) = entry
            && let Some(channel) = entry.text()
            && channels.iter().any(|own| own.text() == Some(channel))
        {
            *entry = text_at(entry, &receiver_name(&name, channel));
        }
    };
    for (_, list) in via {
        match &mut list.value {
            Value::List(entries) => entries.iter_mut().for_each(rename),
            Value::Scalar(_) | Value::Map(_) => rename(list),
        }
    }
}

fn receiver_name(person: &str, channel: &str) -> String {
    format!("{person}/{channel}")
}

/// Returns a string at the location of another node.
fn text_at(location: &Node, text: &str) -> Node {
    node_at(location, Value::Scalar(Scalar { text: text.into(), form: Form::Text }))
}

const fn node_at(location: &Node, value: Value) -> Node {
    Node { value, line: location.line, column: location.column, is_merged: false }
}

fn value_mut<'a>(map: &'a mut Node, key: &str) -> Option<&'a mut Node> {
    let Value::Map(entries) = &mut map.value else { return None };
    entries.iter_mut().rfind(|(name, _)| name.text() == Some(key)).map(|(_, value)| value)
}

/// Returns the value of a key in a map. If that is missing or null, it becomes an empty collection.
fn collection_mut<'a, T>(map: &'a mut Node, key: &str, empty: fn(Vec<T>) -> Value) -> &'a mut Node {
    let entry = (text_at(map, key), node_at(map, empty(Vec::new())));
    let is_missing = map.get(key).is_none();
    if let Value::Map(entries) = &mut map.value {
        entries.extend(is_missing.then_some(entry));
    }
    let value = value_mut(map, key).expect("the caller has found a map");
    if value.is_null() {
        value.value = empty(Vec::new());
    }
    value
}
