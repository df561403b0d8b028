//! The contact lists in a person's `via`.

use alloc::{format, string::String, sync::Arc, vec::Vec};

use campana_base::time::duration::format_prometheus;
use campana_client::schema::{keys, read_duration, type_names};
use campana_model::on_call::Contact;
use campana_yaml::{Abort, Cursor, Value, decode::SourceLocation};

use crate::extensions::text::location;

/// Maximum entries of a contact list, each of which is a step of every alert that pages the person.
/// A configuration with more is rejected.
const CONTACTS_MAX: usize = 10;

keys! {
    /// An entry of a contact list.
    ContactKey as "contact_step" {
        /// Time from when the alert became due for the person. Cannot be less than that of the
        /// entry before.
        After = "after": "duration" => or("0s"),
        /// Name of one of the person's addresses, or else of a receiver.
        Receiver = "receiver": "string" => required(),
    }
}

/// The declared type of a contact list.
pub(super) struct ContactList;

type_names! {
    ContactList => "contact_list" with ContactKey,
}

/// Reads a list, or a single entry. The names of its receivers are added to `names`.
pub(super) fn read(
    at: &Cursor<'_>,
    names: &mut Vec<(String, SourceLocation)>,
) -> Result<Arc<[Contact]>, Abort> {
    let (mut list, before) = (Vec::new(), at.complaints());
    if matches!(at.node.value, Value::List(_)) {
        at.items(|_, at| add_entry(&at, &mut list, names))?;
    } else {
        add_entry(at, &mut list, names)?;
    }
    if list.is_empty() && at.complaints() == before {
        return Err(at.fail("the contact list is empty; name an address or a receiver"));
    }
    Ok(list.into())
}

fn add_entry(
    at: &Cursor<'_>,
    list: &mut Vec<Contact>,
    names: &mut Vec<(String, SourceLocation)>,
) -> Result<(), Abort> {
    let name_at = |at: &Cursor<'_>| Some((String::from(at.text()?), location(at)));
    let (mut after, mut name, before) = (None, None, at.complaints());
    if matches!(at.node.value, Value::Map(_)) {
        at.section(|key: ContactKey, at| {
            match key {
                ContactKey::After => after = read_duration(&at)?,
                ContactKey::Receiver => name = name_at(&at),
            }
            Ok(())
        })?;
    } else {
        name = name_at(at);
    }
    if at.complaints() > before {
        return Ok(());
    }
    let Some((name, name_location)) = name else {
        return Err(
            at.fail("an entry needs a receiver; write NAME, or {after: 2m, receiver: NAME}")
        );
    };
    let contact = Contact { after: after.unwrap_or_default(), receiver: (*name).into() };
    if let Some(last) = list.last().filter(|last| last.after > contact.after) {
        let (after, last) = (format_prometheus(contact.after), format_prometheus(last.after));
        return Err(at.fail(format!(
            "entries are out of order: {after} follows {last}; each after counts from the start \
             of the list, so list the entries from the shortest to the longest"
        )));
    }
    if list.contains(&contact) {
        return Err(at.fail("this entry is listed twice; remove it or change its after"));
    }
    if list.len() == CONTACTS_MAX {
        return Err(at.fail(format!("too many entries: the limit is {CONTACTS_MAX}; remove some")));
    }
    list.push(contact);
    names.push((name, name_location));
    Ok(())
}
