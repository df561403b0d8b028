//! Finds the integration that has sent a tracked message, or that has a recipient.
//!
//! A message's record names a position in its receiver. A reload or a restart may since have moved
//! or edited the integration, and the members of a cluster reload at different times. So the record
//! never changes, and each member looks the sender up in its own configuration.

use alloc::{string::String, sync::Arc};

use campana_base::hash::xxh64_seeded;
use campana_config::Config;
use campana_integrations::{Integration, Kind};
use campana_model::{nflog::Key, on_call::message::Message};

/// How well an integration matches a message. The best match has the greatest value.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Match {
    /// How many of the following hold.
    count: u8,
    has_all_numbers: bool,
    has_number: bool,
    has_origin: bool,
    has_position: bool,
}

/// Returns the integration that has sent a message, unless it was removed.
///
/// A chat integration with another channel or room counts as another one. A phone integration with
/// another account or sender does not, because its missed calls must still be repeated.
pub fn sender_of<'a>(config: &'a Config, message: &Message) -> Option<&'a Arc<Integration>> {
    let integrations = config.receiver(&message.key.receiver)?.integrations.iter();
    let candidates = integrations
        .filter(|integration| *integration.name == *message.key.integration)
        .filter_map(|integration| Some((compare(integration, message)?, integration)));
    // Of equal matches, the first wins.
    let best = candidates.rev().max_by(|(one, _), (other, _)| one.cmp(other));
    best.map(|(_, integration)| integration)
}

/// Returns the key of a message, with the position that its sender has now.
pub(super) fn current_key(config: &Config, message: &Message) -> Key {
    Key { index: current_index(config, message), ..message.key.clone() }
}

/// Returns whether the integration that has a key now is the sender of a message.
pub(super) fn is_sent_by(config: &Config, message: &Message, key: &Key) -> bool {
    message.key.receiver == key.receiver
        && message.key.integration == key.integration
        && current_index(config, message) == key.index
}

/// Returns whether an integration still has the account and the sender, channel or room of a
/// message. Only then can it read the replies, and rely on finding the receipts.
pub fn has_origin(integration: &Integration, message: &Message) -> bool {
    integration
        .kind
        .follower()
        .is_some_and(|follower| hash_of(&follower.origin()) == message.origin)
}

/// Returns whether an integration reaches one of the phone numbers of a message in the same way:
/// by a call or by an SMS.
pub fn has_number(integration: &Integration, message: &Message) -> bool {
    message.copies.iter().any(|copy| may_have_sent(integration, &copy.to, &copy.id))
}

/// Returns whether an integration may notify a phone number or a mailbox. The addresses of an email
/// are unknown if they are templates.
pub(super) fn may_have_recipient(integration: &Integration, recipient: &str) -> bool {
    let known = &integration.destination.recipients;
    known.iter().any(|own| own.eq_ignore_ascii_case(recipient))
        || (known.is_empty() && matches!(integration.kind, Kind::Email(_)))
}

/// Returns the hash that stands for an account, an origin or a notice in shared records.
pub(super) fn hash_of(parts: &[&str]) -> u64 {
    parts.iter().fold(0, |hash, part| xxh64_seeded(part.as_bytes(), hash))
}

fn numbers(integration: &Integration) -> impl Iterator<Item = &String> {
    let follower = integration.kind.follower().into_iter();
    follower.flat_map(|follower| follower.called_numbers().iter().chain(follower.texted_numbers()))
}

fn may_have_sent(integration: &Integration, number: &str, id: &str) -> bool {
    numbers(integration).any(|own| own == number)
        && integration.kind.follower().is_some_and(|follower| follower.may_have_issued(id))
}

fn current_index(config: &Config, message: &Message) -> u32 {
    sender_of(config, message).map_or(message.key.index, |sender| sender.index)
}

/// Returns `None` if an integration cannot be the sender of a message.
fn compare(integration: &Integration, message: &Message) -> Option<Match> {
    let has_number = has_number(integration, message);
    let has_origin = has_origin(integration, message);
    let has_position = integration.index == message.key.index;
    let has_all_numbers = has_number
        && message.copies.iter().all(|copy| may_have_sent(integration, &copy.to, &copy.id));
    // Its numbers or its account may have been edited, but if both differ it is another phone.
    let is_possible = has_number || has_origin;
    let criteria = [has_all_numbers, has_number, has_origin, has_position];
    let count = criteria.into_iter().map(u8::from).sum();
    is_possible.then_some(Match { count, has_all_numbers, has_number, has_origin, has_position })
}
