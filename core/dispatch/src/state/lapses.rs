//! Alerts that expire here, but that a peer keeps because it got a later post.
//!
//! Members do not share alerts, so a member asks its peers about each one that is about to expire.
//! Only an answer is evidence. Messages have durations and the asker's time, since clocks differ.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};
use core::{ops::Range, time::Duration};

use campana_base::{hash::Fingerprint, id::AlertId, time::Timestamp};
use campana_model::alert::{
    Entry,
    firing::{self, POST_SPREAD, RESENT_VALIDITY_MAX},
};
use serde::{Deserialize, Serialize};

use super::{State, StateRef, downtime::Lapsing};

/// The gossip key of these messages, with the number of their format.
pub const LAPSES: &str = "campana/lapses/1";

/// Maximum alerts of one message, so that it fits into a packet. More take further messages.
const MESSAGE_ALERTS_MAX: usize = 24;

/// How long evidence outlasts the peer's end, at which the peer is asked again.
const ANSWER_WAIT: Duration = Duration::from_secs(2);

/// A query about alerts that expire at a member, or a peer's answer to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LapseMessage {
    asker: String,
    /// By the asker's clock.
    asked_at: Timestamp,
    body: Body,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Body {
    Query(Vec<Lapse>),
    /// The alerts that keep firing, and for how long without another post.
    Answer(Vec<(Subject, Duration)>),
}

/// An alert, by its fingerprint and its hash in the notification log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Subject {
    fingerprint: u64,
    hash: u64,
}

/// An alert that expires, or has expired, at the asker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lapse {
    subject: Subject,
    since_post: Duration,
    /// Zero if the end is ahead.
    since_end: Duration,
}

/// The evidence from peers.
#[derive(Debug, Default)]
pub(crate) struct Lapses {
    kept: BTreeMap<AlertId, Kept>,
    /// When to ask again about each alert.
    renewals: BTreeSet<(Timestamp, AlertId)>,
}

/// A peer's word that an alert keeps firing.
#[derive(Clone, Copy, Debug)]
struct Kept {
    /// The alert's last post here. The next one makes the evidence void.
    posted_at: Timestamp,
    until: Timestamp,
}

impl LapseMessage {
    /// Returns the queries of a member.
    pub fn queries(now: Timestamp, asker: &str, lapses: &[Lapse]) -> Vec<Self> {
        let query = |lapses: &[Lapse]| Self {
            asker: asker.into(),
            asked_at: now,
            body: Body::Query(lapses.to_vec()),
        };
        lapses.chunks(MESSAGE_ALERTS_MAX).map(query).collect()
    }

    /// Encodes the message for gossip, in the format that [`decode_all`](Self::decode_all) reads.
    pub fn encode(&self) -> Vec<u8> {
        postcard::to_vec(self).expect("plain data encodes")
    }

    /// Decodes consecutive messages; `None` if one is malformed.
    pub fn decode_all(mut data: &[u8]) -> Option<Vec<Self>> {
        let mut messages = Vec::new();
        while !data.is_empty() {
            let (message, rest) = postcard::take_from_bytes::<Self>(data).ok()?;
            messages.push(message);
            data = rest;
        }
        Some(messages)
    }
}

impl Lapse {
    /// Returns `None` if the alert was posted as resolved.
    fn of(now: Timestamp, entry: &Entry) -> Option<Self> {
        let alert = &entry.alert;
        (!firing::is_posted_resolved(alert)).then(|| Self {
            subject: Subject { fingerprint: entry.fingerprint.0, hash: entry.nflog_hash },
            since_post: now.since(alert.updated_at),
            since_end: now.since(alert.ends_at.at),
        })
    }

    /// Returns for how long a stored alert stays valid, if it has a later post than the asker's and
    /// has been firing since it expired there.
    fn kept_for(&self, now: Timestamp, entry: &Entry) -> Option<Duration> {
        let alert = &entry.alert;
        let is_kept = !alert.is_resolved(now)
            && !entry.restored.is_unconfirmed
            && now.since(alert.updated_at) + POST_SPREAD < self.since_post
            && now.since(firing::start(alert)) >= self.since_end;
        is_kept.then(|| alert.ends_at.at.since(now))
    }
}

impl Lapses {
    /// Returns whether a peer keeps an alert whose last post here is from `posted_at`.
    #[inline]
    pub(super) fn is_kept(&self, now: Timestamp, id: AlertId, posted_at: Timestamp) -> bool {
        let kept = self.kept.get(&id);
        kept.is_some_and(|kept| kept.posted_at == posted_at && now < kept.until + ANSWER_WAIT)
    }

    pub(super) fn remove(&mut self, id: AlertId) {
        if let Some(kept) = self.kept.remove(&id) {
            self.renewals.remove(&(kept.until, id));
        }
    }

    fn on_answer(&mut self, id: AlertId, new: Kept) {
        // The same end, measured again, would cause one query after the other.
        let is_known =
            |old: &Kept| old.posted_at == new.posted_at && new.until < old.until + ANSWER_WAIT;
        if !self.kept.get(&id).is_some_and(is_known) {
            self.remove(id);
            self.kept.insert(id, new);
            self.renewals.insert((new.until, id));
        }
    }
}

impl StateRef<'_> {
    /// Returns whether an alert that has expired here keeps firing at a peer.
    #[inline]
    pub(crate) fn is_kept_by_peer(&self, id: AlertId) -> bool {
        !self.lapses.kept.is_empty()
            && self.lapses.is_kept(self.now.wall, id, self.alert(id).alert.updated_at)
    }
}

impl State {
    /// Returns the alerts at these indexes that are `lapsing`.
    pub fn find_lapses(&self, now: Timestamp, lapsing: Lapsing, indexes: Range<u32>) -> Vec<Lapse> {
        let entries = indexes.filter_map(|index| self.alerts.get(AlertId(index)));
        let entries = entries.filter(|entry| lapsing.contains(entry.alert.ends_at.at));
        entries.filter_map(|entry| Lapse::of(now, entry)).collect()
    }

    /// Returns when the peers are to be asked again about an alert.
    pub(super) fn next_lapse_renewal(&self) -> Option<Timestamp> {
        self.lapses.renewals.first().map(|(at, _)| *at)
    }

    /// Takes up to `count` alerts whose evidence is running out.
    pub fn take_lapse_renewals(&mut self, now: Timestamp, count: usize) -> Vec<Lapse> {
        let mut lapses = Vec::new();
        for _ in 0..count {
            let Some(&(at, id)) = self.lapses.renewals.first().filter(|(at, _)| *at <= now) else {
                break;
            };
            self.lapses.renewals.remove(&(at, id));
            let entry = self.alerts.get(id).expect("evidence goes with its alert");
            if self.lapses.is_kept(now, id, entry.alert.updated_at) {
                lapses.extend(Lapse::of(now, entry));
            } else {
                self.lapses.remove(id);
            }
        }
        lapses
    }

    /// Takes a peer's message at the member `name`. Returns the answer, if one is due.
    pub fn on_lapse_message(
        &mut self,
        now: Timestamp,
        name: &str,
        message: LapseMessage,
    ) -> Option<LapseMessage> {
        let find = |subject: Subject| {
            let id = self.alerts.find_hashed(Fingerprint(subject.fingerprint), subject.hash)?;
            Some((id, self.alerts.get(id)?))
        };
        match &message.body {
            Body::Query(lapses) if message.asker != name => {
                let kept = Vec::from_iter(lapses.iter().filter_map(|lapse| {
                    let (_, entry) = find(lapse.subject)?;
                    Some((lapse.subject, lapse.kept_for(now, entry)?))
                }));
                (!kept.is_empty()).then_some(LapseMessage { body: Body::Answer(kept), ..message })
            }
            Body::Answer(kept) if message.asker == name => {
                let asked_at = message.asked_at.min(now);
                for &(subject, valid_for) in kept {
                    if let Some((id, entry)) = find(subject)
                        && entry.alert.updated_at < asked_at
                    {
                        let until = asked_at + valid_for.min(RESENT_VALIDITY_MAX);
                        self.lapses
                            .on_answer(id, Kept { posted_at: entry.alert.updated_at, until });
                    }
                }
                None
            }
            Body::Query(_) | Body::Answer(_) => None,
        }
    }

    /// Drops all evidence after the loss of a member, which may be the one that kept the alerts.
    /// The others are asked again.
    pub fn doubt_lapses(&mut self, now: Timestamp) {
        let Lapses { kept, renewals } = &mut self.lapses;
        kept.retain(|_, kept| now < kept.until + ANSWER_WAIT);
        renewals.clear();
        for (id, kept) in kept {
            kept.until = kept.until.min(now);
            renewals.insert((kept.until, *id));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_in_format_1_are_read_and_written() {
        let subject = Subject { fingerprint: 7, hash: 8 };
        let message =
            |body| LapseMessage { asker: "a".into(), asked_at: Timestamp::from_nanos(3), body };
        let (since_post, since_end) = (Duration::new(20, 1), Duration::from_secs(2));
        let messages = [
            message(Body::Query(Vec::from([Lapse { subject, since_post, since_end }]))),
            message(Body::Answer(Vec::from([(subject, Duration::from_secs(9))]))),
        ];
        let sample = [1, b'a', 6, 0, 1, 7, 8, 20, 1, 2, 0, 1, b'a', 6, 1, 1, 7, 8, 9, 0];
        assert_eq!(LapseMessage::decode_all(&sample), Some(messages.to_vec()));
        assert_eq!(messages.map(|message| message.encode()).concat(), sample);
    }
}
