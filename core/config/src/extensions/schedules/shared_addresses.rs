//! Finds two people of a rotation with the same phone number, mailbox or user key. One of them has
//! most likely copied it, and their pages would go to a colleague who is off duty.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};

use campana_client::{schema::Warning, secret::MASK};
use campana_integrations::{Integration, Kind};
use campana_model::on_call::Person;

use super::Sections;
use crate::Config;

/// An address of a person.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Address {
    /// What it is, in words.
    noun: &'static str,
    value: String,
}

impl Sections {
    /// Returns one warning for each person who has the address of an earlier one in a rotation.
    pub(in crate::extensions) fn shared_addresses(&self, config: &Config) -> Vec<Warning> {
        let schedules = &config.extensions().schedules;
        let addresses = BTreeMap::from_iter(
            schedules.people().map(|person| (&*person.name, addresses_of(config, person))),
        );
        let (mut found, mut pairs) = (Vec::new(), BTreeSet::new());
        for schedule in schedules.iter() {
            let mut members = self.members[&schedule.name].iter();
            for rotation in &schedule.rotations {
                let mut holders = BTreeMap::<&Address, &str>::new();
                for (name, at) in members.by_ref().take(rotation.people.len()) {
                    for address in addresses.get(&**name).into_iter().flatten() {
                        let first = *holders.entry(address).or_insert(name);
                        if first != name && pairs.insert((first.min(name), first.max(name))) {
                            let text = format!(
                                "{first:?} and {name:?} have the same {}, so one gets the pages of \
                                 the other; give each their own",
                                address.noun
                            );
                            found.push(Warning(at.problem("", text)));
                        }
                    }
                }
            }
        }
        found
    }
}

/// Returns the addresses of a person. A later entry that several people name, such as the team's
/// phone at the end of each list, is nobody's.
fn addresses_of(config: &Config, person: &Person) -> BTreeSet<Address> {
    let schedules = &config.extensions().schedules;
    let is_own = |name: &Arc<str>| schedules.owner(name) == Some(&person.name);
    let contacts = person.via.values().flat_map(|list| {
        list.iter().filter(|contact| contact.after == list[0].after || is_own(&contact.receiver))
    });
    let receivers = contacts.filter_map(|contact| config.receiver(&contact.receiver));
    receivers.flat_map(|receiver| &receiver.integrations).flat_map(|own| addresses(own)).collect()
}

fn addresses(integration: &Integration) -> Vec<Address> {
    let listed = || integration.destination.recipients.iter().map(|to| to.to_lowercase()).collect();
    // A template selects the recipient by the alert, and a printed file has no secrets.
    let is_known = |text: &str| !text.is_empty() && !text.contains("{{") && text != MASK;
    let (noun, values): (_, Vec<String>) = match &integration.kind {
        Kind::Twilio(_) => ("phone number", listed()),
        Kind::Email(_) => ("mailbox", listed()),
        Kind::Sns(sns) if is_known(&sns.phone_number) => {
            ("phone number", [sns.phone_number.clone()].into())
        }
        Kind::Pushover(own) if is_known(own.user_key.expose()) || is_known(&own.user_key_file) => {
            let key = [own.user_key.expose(), &own.user_key_file, &own.device].join("\n");
            ("user key", [key].into())
        }
        _ => return Vec::new(),
    };
    values.into_iter().map(|value| Address { noun, value }).collect()
}
