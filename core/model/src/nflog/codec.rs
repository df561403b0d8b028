//! Converts between `Notified` and the entries that the journal, history and gossip carry.
//!
//! campana's own values are stored in the receiver data of an entry, under the keys below.
//! Implementations that do not know a key pass it on.

use alloc::{collections::BTreeMap, string::String, vec::Vec};
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_labels::nflog::DEFERRED;
use serde::{Serialize, Serializer};

use super::{
    Entry, Key, Notified, Pending, Value,
    hashes::{has, sorted, without},
    notified::{Deferred, NEVER_NOTIFIED, Notes, Reach, Resolution, next},
};

/// Hashes: `Notes::unconfirmed`.
pub const UNCONFIRMED: &str = "campana/unsure";
/// Times: [`Notes::lineage`].
pub const LINEAGE: &str = "campana/after";
/// Pairs of a hash and a time: [`Notes::kept`].
pub(crate) const KEPT: &str = "campana/kept";
/// Pairs of a hash and a time: [`Notes::carried`].
const CARRIED: &str = "campana/carried";
/// Pairs of a hash and a time: [`Notes::inherited`].
const INHERITED: &str = "campana/inherited";
/// Pairs of a hash and a time: [`Notes::muted`].
const MUTED: &str = "campana/muted";
/// Pairs of a hash and a time: [`Notes::resolutions`].
const RESOLUTIONS: &str = "campana/resolutions";
/// The hashes among them that may never have been delivered as firing.
const UNCONFIRMED_RESOLUTIONS: &str = "campana/resolutions-unsure";
/// One line for each recipient of [`DEFERRED`]: its two lists of hashes, separated by a comma.
const DEFERRED_ALERTS: &str = "campana/deferred-alerts";
/// The writer of [`Notes::reach`], then its places.
const REACH: &str = "campana/destinations";
/// Since when a notification is pending, then the hashes of its alerts. On disk only.
const PENDING: &str = "campana/pending";

/// The timestamp of a stored record for a key without an entry. Any entry replaces it.
pub const NO_ENTRY: Timestamp = Timestamp::EPOCH;

/// The group key of the stored record that describes the configuration.
const CONFIGURATION: &str = "campana/configuration";

/// Hexadecimal digits per number.
const DIGITS: usize = 16;

type Data = BTreeMap<String, Value>;

impl Notified {
    /// Takes campana's values out of an entry's receiver data.
    pub fn decode(mut entry: Entry) -> Self {
        let notes = (!entry.receiver_data.is_empty()).then(|| take_notes(&mut entry));
        let Entry { timestamp, expires_at, firing, resolved, receiver_data } = entry;
        let mut notified = Self::new(timestamp, expires_at, firing, resolved);
        // A map that was emptied keeps its allocation.
        if !receiver_data.is_empty() {
            notified.data = receiver_data;
        }
        notes.into_iter().for_each(|notes| notified.set_notes(notes));
        notified
    }

    /// Returns the entry for the disk and for peers.
    pub fn encode(&self) -> Entry {
        let mut receiver_data = self.data.clone();
        if self.has_notes() {
            put_notes(&mut receiver_data, self.notes());
        }
        Entry {
            timestamp: self.timestamp,
            expires_at: self.expires_at,
            firing: self.firing.clone(),
            resolved: self.resolved.clone(),
            receiver_data,
        }
    }
}

impl Serialize for Notified {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.encode().serialize(serializer)
    }
}

/// Returns the key of the stored record that describes the configuration.
pub fn configuration_key() -> Key {
    local_key(CONFIGURATION)
}

/// Returns the key of a stored record that belongs to no integration, and is never gossiped.
pub fn local_key(name: &str) -> Key {
    Key { group_key: name.into(), receiver: "-".into(), integration: "-".into(), index: 0 }
}

/// Returns whether a key is the [`configuration_key`].
pub fn is_configuration(key: &Key) -> bool {
    *key.group_key == *CONFIGURATION
}

/// Returns the record for the disk. It has the timestamp of the entry, so that the journal keeps
/// whichever of the two was written last.
pub fn encode_stored(
    entry: Option<&Notified>,
    pending: Option<&Pending>,
    retention: Duration,
) -> Entry {
    let Some(Pending { since, alerts, sent, .. }) = pending else {
        return entry.map_or_else(|| Entry::of_nothing(NO_ENTRY, NO_ENTRY), Notified::encode);
    };
    let mut record = match entry {
        Some(entry) => entry.with_unconfirmed(entry.timestamp, sent).encode(),
        None => {
            let mut record = Entry::of_nothing(NO_ENTRY, *since + retention);
            put_numbers(&mut record.receiver_data, UNCONFIRMED, sent.iter().copied());
            record
        }
    };
    let numbers = [number(*since)].into_iter().chain(alerts.iter().copied());
    put_numbers(&mut record.receiver_data, PENDING, numbers);
    record
}

/// Removes the pending notification from a record that another process has stored or passed on.
pub fn remove_pending(record: &mut Entry) {
    record.receiver_data.remove(PENDING);
}

/// Splits a stored record into its entry and its pending notification. An attempt that was in
/// flight leaves its alerts unconfirmed.
pub fn decode_stored(mut record: Entry, has_peers: bool) -> (Option<Notified>, Option<Pending>) {
    let numbers = take_numbers(&mut record.receiver_data, PENDING);
    let mut entry = Notified::decode(record);
    let pending = numbers.split_first().and_then(|(since, alerts)| {
        let since = time(*since);
        if entry.notes().unconfirmed.is_empty() {
            // The entry is unchanged.
        } else if entry.timestamp != NO_ENTRY {
            entry.timestamp = next(entry.timestamp);
        } else {
            entry.timestamp = since;
            entry.notes_mut().lineage.extend(has_peers.then_some(NEVER_NOTIFIED));
        }
        let alerts = without(&sorted(alerts.to_vec()).into(), &entry.firing);
        (!alerts.is_empty()).then(|| Pending::new(since, alerts))
    });
    ((entry.timestamp != NO_ENTRY).then_some(entry), pending)
}

fn take_notes(entry: &mut Entry) -> Notes {
    let data = &mut entry.receiver_data;
    let unsure = sorted(take_numbers(data, UNCONFIRMED_RESOLUTIONS));
    let resolution = |(hash, at)| Resolution { hash, at, was_delivered: !has(&unsure, hash) };
    let [recipients, alerts] = [DEFERRED, DEFERRED_ALERTS].map(|name| take_text(data, name));
    // A released version changes the recipients and passes the other key on.
    let is_aligned = recipients.lines().count() == alerts.lines().count();
    let mut alerts = alerts.lines().filter(|_| is_aligned);
    let deferred = recipients.lines().map(|recipient| {
        let (pending, outdated) = match alerts.next().and_then(|it| it.split_once(',')) {
            Some((pending, outdated)) => (parse(pending), parse(outdated)),
            None => (Vec::new(), [&*entry.firing, &entry.resolved].concat()),
        };
        Deferred {
            recipient: recipient.into(),
            pending: sorted(pending),
            outdated: sorted(outdated),
        }
    });
    Notes {
        unconfirmed: sorted(take_numbers(data, UNCONFIRMED)),
        kept: take_pairs(data, KEPT),
        carried: take_pairs(data, CARRIED),
        inherited: take_pairs(data, INHERITED),
        muted: take_pairs(data, MUTED),
        lineage: take_numbers(data, LINEAGE).into_iter().map(time).collect(),
        resolutions: take_pairs(data, RESOLUTIONS).into_iter().map(resolution).collect(),
        deferred: deferred.collect(),
        reach: take_numbers(data, REACH)
            .split_first()
            .map(|(&writer, places)| Reach { writer, places: sorted(places.to_vec()) }),
    }
}

fn put_notes(data: &mut Data, notes: &Notes) {
    let Notes {
        unconfirmed,
        kept,
        carried,
        inherited,
        muted,
        lineage,
        resolutions,
        deferred,
        reach,
    } = notes;
    put_numbers(data, UNCONFIRMED, unconfirmed.iter().copied());
    for (name, pairs) in [(KEPT, kept), (CARRIED, carried), (INHERITED, inherited), (MUTED, muted)]
    {
        put_numbers(data, name, pairs.iter().flat_map(|(hash, at)| [*hash, number(*at)]));
    }
    put_numbers(data, LINEAGE, lineage.iter().copied().map(number));
    put_numbers(data, RESOLUTIONS, resolutions.iter().flat_map(|it| [it.hash, number(it.at)]));
    let unsure = resolutions.iter().filter(|it| !it.was_delivered);
    put_numbers(data, UNCONFIRMED_RESOLUTIONS, unsure.map(|it| it.hash));
    if let Some(Reach { writer, places }) = reach {
        put_numbers(data, REACH, [*writer].into_iter().chain(places.iter().copied()));
    }
    if !deferred.is_empty() {
        let lines = |line: fn(&Deferred) -> String| {
            Value::Str(deferred.iter().map(line).collect::<Vec<_>>().join("\n"))
        };
        data.insert(DEFERRED.into(), lines(|it| it.recipient.clone()));
        let alerts =
            lines(|it| [&it.pending, &it.outdated].map(|it| print(it.iter().copied())).join(","));
        data.insert(DEFERRED_ALERTS.into(), alerts);
    }
}

/// Removes the hashes of destinations, against which a guessed address could be checked.
pub fn mask_reach(data: &mut Data) {
    if take_numbers(data, REACH).contains(&Reach::FORMER) {
        put_numbers(data, REACH, [Reach::FORMER; 2].into_iter());
    }
}

/// Stores a list of numbers in the receiver data; an empty list removes the key.
pub fn put_numbers(data: &mut Data, name: &str, numbers: impl Iterator<Item = u64>) {
    match print(numbers) {
        text if text.is_empty() => data.remove(name),
        text => data.insert(name.into(), Value::Str(text)),
    };
}

/// Removes a list of numbers from the receiver data.
pub(crate) fn take_numbers(data: &mut Data, name: &str) -> Vec<u64> {
    parse(&take_text(data, name))
}

/// Reads a list of numbers from the receiver data.
pub fn numbers(data: &Data, name: &str) -> Vec<u64> {
    if let Some(Value::Str(text)) = data.get(name) { parse(text) } else { Vec::new() }
}

fn take_text(data: &mut Data, name: &str) -> String {
    if let Some(Value::Str(text)) = data.remove(name) { text } else { String::new() }
}

fn take_pairs(data: &mut Data, name: &str) -> Vec<(u64, Timestamp)> {
    let numbers = take_numbers(data, name);
    sorted(numbers.as_chunks().0.iter().map(|[hash, at]| (*hash, time(*at))).collect())
}

fn parse(text: &str) -> Vec<u64> {
    let digits = text.as_bytes().as_chunks::<DIGITS>().0.iter();
    digits.filter_map(|it| u64::from_str_radix(core::str::from_utf8(it).ok()?, 16).ok()).collect()
}

/// Returns the text of a list of numbers.
pub fn print(numbers: impl Iterator<Item = u64>) -> String {
    let mut text = String::with_capacity(numbers.size_hint().0 * DIGITS);
    for number in numbers {
        // This runs before every notification, and `format!` is slower.
        let digits = (0..DIGITS).rev().map(|index| (number >> (4 * index)) as usize & 15);
        text.extend(digits.map(|digit| char::from(b"0123456789abcdef"[digit])));
    }
    text
}

/// Encodes a time as nanoseconds since 1970; an earlier time becomes 0.
pub fn number(at: Timestamp) -> u64 {
    at.as_nanos().max(0).unsigned_abs()
}

/// Decodes a time from nanoseconds since 1970.
pub const fn time(number: u64) -> Timestamp {
    Timestamp::from_nanos(number.cast_signed())
}

#[cfg(test)]
mod tests {
    use alloc::{format, vec};

    use super::*;

    fn entry(data: &[(&str, &str)]) -> Entry {
        let data = data.iter().map(|(name, text)| ((*name).into(), Value::Str((*text).into())));
        Entry::new(time(9), time(99), vec![1], vec![2], data.collect())
    }

    #[test]
    fn a_sample_with_every_key_is_read_and_written() {
        let [one, two, three, nine] = [1, 2, 3, 9].map(|it| format!("{it:016x}"));
        let sample = entry(&[
            ("campana/after", &nine),
            ("campana/carried", &format!("{one}{two}")),
            ("campana/deferred", "a@x\nb@x"),
            ("campana/deferred-alerts", &format!("{one},\n,{two}")),
            ("campana/destinations", &format!("{nine}{one}{two}")),
            ("campana/inherited", &format!("{three}{two}")),
            ("campana/kept", &format!("{one}{three}")),
            ("campana/muted", &format!("{three}{one}")),
            ("campana/resolutions", &format!("{two}{nine}")),
            ("campana/resolutions-unsure", &two),
            ("campana/unsure", &three),
            ("thread", "7"),
        ]);
        let expected = Notes {
            unconfirmed: vec![3],
            kept: vec![(1, time(3))],
            carried: vec![(1, time(2))],
            inherited: vec![(3, time(2))],
            muted: vec![(3, time(1))],
            lineage: vec![time(9)],
            resolutions: vec![Resolution { hash: 2, at: time(9), was_delivered: false }],
            deferred: vec![
                Deferred { recipient: "a@x".into(), pending: vec![1], outdated: vec![] },
                Deferred { recipient: "b@x".into(), pending: vec![], outdated: vec![2] },
            ],
            reach: Some(Reach { writer: 9, places: vec![1, 2] }),
        };
        let read = Notified::decode(sample.clone());
        assert_eq!((read.notes(), read.data.len()), (&expected, 1));
        assert_eq!(read.encode(), sample);
    }

    #[test]
    fn a_recipient_that_a_released_version_deferred_lacks_the_last_notification() {
        let read = Notified::decode(entry(&[("campana/deferred", "a@x")]));
        let expected = Deferred { recipient: "a@x".into(), pending: vec![], outdated: vec![1, 2] };
        assert_eq!(read.notes().deferred, [expected]);
    }
}
