//! The token of a short acknowledge link.
//!
//! It consists of hashes of the alerts, so every member can read it without any stored state. For a
//! few alerts, it has eight characters for each. For more, it has the first alert, four characters
//! for the receiver and for each of some shared labels, a hyphen and the number of alerts. Links
//! that were sent must keep working, so this format cannot change.
//!
//! The [`LinkStamp`] is in the query, which released versions ignore.

use alloc::{format, string::String, vec::Vec};

use campana_base::{
    hash::{xxh64, xxh64_seeded},
    time::Timestamp,
};

const DIGITS: &[u8; 62] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
/// The maximum number of alerts that a token lists. More are selected by their labels.
const ALERTS_MAX: usize = 4;
/// The maximum number of labels in a token. Without the others, it may select more alerts.
const LABELS_MAX: usize = 5;

/// A decoded token.
#[derive(Clone, Debug)]
pub struct ShortLink<'a> {
    alerts: &'a [[u8; 8]],
    /// The receiver and the labels, unless all alerts are listed.
    group: Option<(&'a [u8; 4], &'a [[u8; 4]])>,
    /// The number of alerts in the notification.
    pub count: usize,
}

/// When a link was sent, and with which alerts. It has seven characters for each time, in
/// milliseconds, and six for the digest.
#[derive(Clone, Copy, Debug)]
pub struct LinkStamp {
    /// The time of the notification. A retry can deliver it later.
    pub sent_at: Timestamp,
    /// A firing that started later is not in the notification. It is left out if it is `sent_at`.
    pub covers_until: Timestamp,
    /// The digest of the fingerprints, unless the token lists them all.
    digest: Option<[u8; 6]>,
}

impl LinkStamp {
    /// The name of the query parameter.
    pub const PARAMETER: &'static str = "t";

    /// Decodes a stamp; `None` if it is malformed.
    pub fn parse(text: &str) -> Option<Self> {
        let (times, digest) = text.as_bytes().as_chunks::<7>();
        let digest = if digest.is_empty() { None } else { Some(digest.try_into().ok()?) };
        let time = |text: &[u8; 7]| {
            let value = |it: &u8| DIGITS.iter().position(|digit| digit == it);
            let millis =
                text.iter().rev().try_fold(0, |sum, it| Some(sum * 62 + value(it)? as i64));
            millis.map(|it| Timestamp::from_micros(it * 1000))
        };
        let (sent_at, covers_until) = (time(times.first()?)?, time(times.last()?)?);
        (times.len() <= 2).then_some(Self { sent_at, covers_until, digest })
    }

    /// Returns an alert's part of a digest, which is the exclusive or of the parts.
    pub fn part(fingerprint: u64) -> u64 {
        xxh64(&fingerprint.to_le_bytes())
    }

    /// Returns whether a digest is that of the alerts of a token which does not list them all.
    pub fn has_digest(&self, digest: u64) -> bool {
        self.digest == Some(digits(digest))
    }
}

impl<'a> ShortLink<'a> {
    /// The path of a link, without its token.
    pub const PATH: &'static str = "/a/";

    /// Decodes a token; `None` if it is malformed.
    pub fn parse(token: &'a str) -> Option<Self> {
        let Some((hashes, count)) = token.split_once('-') else {
            let (alerts, rest) = token.as_bytes().as_chunks();
            let is_valid = rest.is_empty() && (1..=ALERTS_MAX).contains(&alerts.len());
            return is_valid.then_some(Self { alerts, group: None, count: alerts.len() });
        };
        let (first, hashes) = hashes.as_bytes().split_first_chunk()?;
        let (receiver, hashes) = hashes.split_first_chunk()?;
        let (labels, rest) = hashes.as_chunks();
        (rest.is_empty() && labels.len() <= LABELS_MAX).then_some(Self {
            alerts: core::slice::from_ref(first),
            group: Some((receiver, labels)),
            count: count.parse().ok()?,
        })
    }

    /// Returns whether the token lists the alert with this fingerprint.
    pub fn lists(&self, fingerprint: u64) -> bool {
        self.alerts.contains(&digits(fingerprint))
    }

    /// Returns whether the token lists all of its alerts.
    pub const fn is_complete(&self) -> bool {
        self.group.is_none()
    }

    /// Returns whether the token selects alerts by labels, and a label set has them all.
    pub fn matches(&self, labels: &campana_labels::Labels) -> bool {
        let has = |hash: &[u8; 4]| labels.iter().any(|it| label_digits(it) == *hash);
        self.group.is_some_and(|(_, hashes)| hashes.iter().all(has))
    }

    /// Returns whether the token names a receiver.
    pub fn has_receiver(&self, name: &str) -> bool {
        self.group.is_some_and(|(hash, _)| *hash == digits(xxh64(name.as_bytes())))
    }
}

/// Encodes the token of some alerts. `labels` are those that they share, the most important first.
pub(super) fn token<'a>(
    fingerprints: &[u64],
    receiver: &str,
    labels: impl Iterator<Item = (&'a str, &'a str)>,
) -> String {
    if fingerprints.len() <= ALERTS_MAX {
        return fingerprints.iter().flat_map(|it| digits::<8>(*it)).map(char::from).collect();
    }
    let mut hashes = Vec::from(digits::<8>(fingerprints[0]));
    hashes.extend(digits::<4>(xxh64(receiver.as_bytes())));
    hashes.extend(labels.take(LABELS_MAX).flat_map(label_digits));
    format!("{}-{}", String::from_utf8_lossy(&hashes), fingerprints.len())
}

/// Encodes the stamp of some alerts, the latest of which `started_at` a time.
pub(super) fn stamp(fingerprints: &[u64], tick: Timestamp, started_at: Timestamp) -> String {
    let time = |at: Timestamp| digits::<7>(at.as_nanos().unsigned_abs().div_ceil(1_000_000));
    let mut text = Vec::from(time(tick));
    text.extend((started_at > tick).then(|| time(started_at)).into_iter().flatten());
    if fingerprints.len() > ALERTS_MAX {
        text.extend(digits::<6>(fingerprints.iter().fold(0, |sum, it| sum ^ LinkStamp::part(*it))));
    }
    text.into_iter().map(char::from).collect()
}

fn label_digits((name, value): (&str, &str)) -> [u8; 4] {
    digits(xxh64_seeded(value.as_bytes(), xxh64(name.as_bytes())))
}

fn digits<const N: usize>(mut hash: u64) -> [u8; N] {
    core::array::from_fn(|_| {
        let digit = DIGITS[(hash % 62) as usize];
        hash /= 62;
        digit
    })
}
