//! The key of an integration that a person's address fills in.

use alloc::{boxed::Box, format, vec::Vec};

use campana_client::schema::{DeclaredKey, Describe as _, Section};
use campana_yaml::{Abort, Cursor, Form, Node, Scalar, Value};
use once_cell::race::OnceBox;

use super::{AddressFileKey, node_at, text_at};
use crate::{connection::Syntax, raw::receiver::ReceiverKey};

/// The integrations that can be channels, with the key that names their recipient. The incident
/// systems are missing, because they page a team.
pub(super) const KEYS: [(&str, &str); 18] = [
    ("dingtalk", "webhook_url"),
    ("discord", "webhook_url"),
    ("email", "to"),
    ("feishu", "webhook_url"),
    ("matrix", "room_id"),
    ("mattermost", "channel"),
    ("msteams", "webhook_url"),
    ("msteamsv2", "webhook_url"),
    ("ntfy", "topic"),
    ("pushover", "user_key"),
    ("rocketchat", "channel"),
    ("slack", "channel"),
    ("sns", "phone_number"),
    ("telegram", "chat_id"),
    ("twilio", "to"),
    ("webex", "room_id"),
    ("webhook", "url"),
    ("wechat", "to_user"),
];

/// Where the addresses of a channel go.
pub(super) enum RecipientKey {
    Key {
        name: &'static str,
        /// Its `*_file` form, if it has one.
        file_name: Option<&'static str>,
        syntax: Syntax,
    },
    /// The log has no recipient, so a channel can be tried without an account.
    Ignored,
}

impl RecipientKey {
    /// Returns the key for the `integration` of a channel, which is an element of `list`.
    pub(super) fn of(list: &str, integration: &Cursor<'_>) -> Result<Self, Abort> {
        let kind = list.trim_suffix("_configs");
        if kind == "log" {
            return Ok(Self::Ignored);
        }
        let Some((_, name)) = KEYS.into_iter().find(|(known, _)| *known == kind) else {
            return Err(integration.fail(format!(
                "{kind} has no address for a person, so it cannot be a channel; move it to \
                 receivers, and name that receiver in the person's via"
            )));
        };
        let section = format!("{kind}_config");
        let file_name = declared(&section, &format!("{name}_file")).map(|key| key.name);
        let mut keys = [name].into_iter().chain(file_name);
        if let Some(key) = keys.find(|key| integration.node.get(key).is_some()) {
            return Err(integration.fail(format!(
                "a channel has no recipient; remove {key}, and give each person an address"
            )));
        }
        let syntax = declared(&section, name).and_then(|key| Syntax::of(&section, key));
        Ok(Self::Key {
            name,
            file_name,
            syntax: syntax.expect("a recipient is a connection setting"),
        })
    }

    /// Returns the key with a valid address that reaches nobody, at the location of a node.
    pub(super) fn sample(&self, location: &Node) -> Option<(Node, Node)> {
        let Self::Key { name, syntax, .. } = *self else { return None };
        let form = if syntax == Syntax::Integer { Form::Plain } else { Form::Text };
        let address = Value::Scalar(Scalar { text: syntax.placeholder(1).into(), form });
        Some((text_at(location, name), node_at(location, address)))
    }

    /// Returns the key with the address at a cursor.
    pub(super) fn fill(&self, at: &Cursor<'_>) -> Result<Option<(Node, Node)>, Abort> {
        let is_file = matches!(at.node.value, Value::Map(_));
        if is_file {
            at.section(|_: AddressFileKey, _| Ok(()))?;
        }
        let value = if is_file { at.node.get("file") } else { Some(at.node) };
        let is_set = |value: &&Node| {
            !value.is_null() && value.text().is_none_or(|text| !text.trim().is_empty())
        };
        let Some(value) = value.filter(is_set) else {
            return Err(at.fail("the address is empty; write one, or remove the channel here"));
        };
        let Self::Key { name, file_name, .. } = *self else { return Ok(None) };
        let key = if is_file { file_name } else { Some(name) };
        let key = key.ok_or_else(|| {
            at.fail(format!("{name} cannot be read from a file; write the address itself"))
        })?;
        Ok(Some((text_at(value, key), value.clone())))
    }
}

/// Returns the declaration of a key in the section of an integration.
fn declared(section: &str, name: &str) -> Option<&'static DeclaredKey> {
    static SECTIONS: OnceBox<Vec<Section>> = OnceBox::new();
    let sections = SECTIONS.get_or_init(|| {
        let mut sections = Vec::new();
        ReceiverKey::describe(&mut sections);
        Box::new(sections)
    });
    sections.iter().find(|own| own.name == section)?.keys.iter().find(|key| key.name == name)
}
