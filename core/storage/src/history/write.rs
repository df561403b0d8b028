//! Writes history: records are buffered and periodically taken as a block.

use alloc::{string::String, vec::Vec};
use core::{ops::Range, time::Duration};

use campana_base::{hash::xxh64, map::Map, time::Timestamp};
use campana_labels::Labels;
use campana_model::{
    alert::{Alert, firing},
    nflog,
    silence::Silence,
};

use super::{
    chain::CHAIN_DELTAS_MAX,
    detail::Detail,
    format::{Change, Lifecycle, Resolution, block, put, put_bytes, put_signed, tag},
    recent::Recent,
};
use crate::persist::{GroupMark, GroupState, delta};

/// The bytes that a delta must save. Reading it needs its base too, so small configurations and
/// short annotations stay complete.
const CONFIG_SAVING_MIN: usize = 4096;
const ANNOTATIONS_SAVING_MIN: usize = 256;

/// The capacity that stays allocated after a block, which a large configuration exceeds by far.
const BUFFER_KEPT_MAX: usize = 1 << 20;

/// The configuration that was recorded last.
#[derive(Debug, Default)]
struct LastConfig {
    text: String,
    number: u32,
    /// The number of deltas between a complete text and this one.
    deltas: usize,
}

/// The state of an alert as recorded in the current file.
#[derive(Clone, Copy, Debug, Default)]
struct KnownAlert {
    /// When it started firing, in microseconds; `None` if it is not firing.
    fires: Option<i64>,
    /// The hash and the set number of its last recorded annotations.
    words: (u64, u32),
}

/// The fields of a notification record.
#[derive(Clone, Copy, Debug)]
pub struct NotificationFields<'a> {
    /// The receiver.
    pub receiver: &'a str,
    /// The integration, such as `webhook[0]`.
    pub integration: &'a str,
    /// The group's key.
    pub group_key: &'a str,
    /// Why it was sent.
    pub reason: &'a str,
    /// Why delivery failed; empty if it succeeded.
    pub error: &'a str,
    /// How many attempts it took.
    pub attempts: u32,
    /// How long they took, in microseconds.
    pub took_us: u64,
}

/// The kind of a set of pairs.
#[derive(Clone, Copy, Debug)]
enum Kind {
    Labels,
    Annotations,
}

/// A set with the numbers of its pairs. The next set usually shares most of them.
#[derive(Debug, Default)]
struct NumberedSet {
    set: Labels,
    /// The byte range and the number of each pair.
    pairs: Vec<(Range<usize>, u32)>,
}

/// Writes one file.
#[derive(Debug)]
pub struct Writer {
    records: Vec<u8>,
    /// How many pairs, sets and texts there are.
    counts: Counts,
    pairs: Recent,
    /// Recent annotation sets. Label sets need no cache, since each belongs to one alert.
    annotations: Recent,
    texts: Recent,
    config: LastConfig,
    /// For the firing alerts whose long annotations have changed: a complete set and its number.
    bases: Map<u32, (Labels, u32)>,
    /// The base that was used last. The next alert is often of the same rule, and can share it.
    last_base: Option<(Labels, u32)>,
    /// The sets that were written last.
    last: [NumberedSet; 2],
    /// A reusable buffer for the pairs of the next set.
    spare: Vec<(Range<usize>, u32)>,
    /// The alerts of the file, by their numbers, which begin with 1.
    alerts: Vec<KnownAlert>,
    /// The numbers of alerts, by the notification log's hashes.
    by_hash: Map<u64, u32>,
    /// The notifications of a cluster that are known, so that a copied log entry is not a new one.
    notifications: Map<u64, ()>,
    /// The time of the last record, in microseconds.
    time: i64,
    /// The lateness to write with the next event, in microseconds.
    late: u64,
}

#[derive(Debug, Default)]
struct Counts {
    pairs: u32,
    sets: u32,
    texts: u32,
}

impl Default for Writer {
    fn default() -> Self {
        Self {
            records: Vec::new(),
            counts: Counts::default(),
            pairs: Recent::new(2048),
            annotations: Recent::new(512),
            texts: Recent::new(512),
            config: LastConfig::default(),
            bases: Map::default(),
            last_base: None,
            last: Default::default(),
            spare: Vec::new(),
            alerts: Vec::new(),
            by_hash: Map::default(),
            notifications: Map::default(),
            time: 0,
            late: 0,
        }
    }
}

impl Writer {
    /// Returns whether no records are buffered.
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// Takes the buffered records as a block.
    pub fn take(&mut self) -> Vec<u8> {
        let block = block(&self.records);
        self.records.clear();
        self.records.shrink_to(BUFFER_KEPT_MAX);
        block
    }

    /// Records that an alert fires; `is_known` if it already did when the file began. Changed
    /// annotations are recorded only when a receiver is notified, by [`reworded`](Self::reworded).
    pub fn fires(&mut self, now: Timestamp, alert: &Alert, hash: u64, is_known: bool) {
        let number = self.alert(alert, hash);
        let starts_at = alert.starts_at.at.as_micros();
        if self.alerts[number as usize - 1].fires.is_some() {
            return;
        }
        let hash = xxh64(alert.annotations.as_bytes());
        let words = (hash, self.annotations(&alert.annotations, hash));
        self.alerts[number as usize - 1] = KnownAlert { fires: Some(starts_at), words };
        self.fire(now, number, is_known);
    }

    /// Records the current annotations of an alert, if they have changed.
    pub fn reworded(&mut self, now: Timestamp, hash: u64, annotations: &Labels) {
        let Some(&number) = self.by_hash.get(&hash) else { return };
        let index = number as usize - 1;
        if self.alerts[index].fires.is_none() {
            return;
        }
        let hash = xxh64(annotations.as_bytes());
        if self.alerts[index].words.0 != hash {
            self.alerts[index].words = (hash, self.changed_annotations(number, annotations, hash));
            self.fire(now, number, false);
        }
    }

    /// As [`annotations`](Self::annotations), as a delta if the alert has a similar base.
    fn changed_annotations(&mut self, alert: u32, annotations: &Labels, hash: u64) -> u32 {
        let packed = annotations.as_bytes();
        if packed.len() < ANNOTATIONS_SAVING_MIN || self.annotations.get(hash).is_some() {
            return self.annotations(annotations, hash);
        }
        let mut bases = self.bases.get(&alert).into_iter().chain(&self.last_base);
        let similar = bases.find_map(|base| {
            let delta = delta::encode(base.0.as_bytes(), packed);
            let delta_max = (packed.len() - ANNOTATIONS_SAVING_MIN).min(packed.len() / 8);
            (delta.len() <= delta_max).then(|| (base.clone(), delta))
        });
        let (base, number) = match similar {
            Some((base, delta)) => {
                self.delta(tag::SET_DELTA, base.1, &delta);
                (base, self.new_set(&Labels::empty(), Kind::Annotations))
            }
            None => {
                let number = self.new_set(annotations, Kind::Annotations);
                ((annotations.clone(), number), number)
            }
        };
        self.annotations.insert(hash, number);
        self.bases.insert(alert, base.clone());
        self.last_base = Some(base);
        number
    }

    fn delta(&mut self, tag: u8, base: u32, delta: &[u8]) {
        let mut body = Vec::new();
        put(&mut body, u64::from(base));
        put_bytes(&mut body, delta);
        self.records.push(tag);
        put_bytes(&mut self.records, &body);
    }

    fn fire(&mut self, now: Timestamp, number: u32, is_known: bool) {
        let KnownAlert { fires, words } = self.alerts[number as usize - 1];
        self.begin(tag::FIRES, now);
        put(&mut self.records, u64::from(number));
        put(&mut self.records, u64::from(words.1));
        put_signed(&mut self.records, now.as_micros() - fires.unwrap_or_default());
        self.records.push(u8::from(is_known));
    }

    /// Records that an alert resolved; `is_explicit` if its sender resolved it, as opposed to
    /// expiry.
    pub fn ends(&mut self, now: Timestamp, hash: u64, ended_at: Timestamp, is_explicit: bool) {
        if let Some(&number) = self.by_hash.get(&hash)
            && self.alerts[number as usize - 1].fires.is_some()
        {
            let how = if is_explicit { Resolution::Said } else { Resolution::Silent };
            self.end(now, number, ended_at, how);
        }
    }

    /// Records that an alert was posted as resolved again, which matters because a resolved
    /// notification is still pending.
    pub fn ends_again(&mut self, now: Timestamp, alert: &Alert, hash: u64) {
        let number = self.alert(alert, hash);
        if self.alerts[number as usize - 1].fires.is_none() {
            if firing::has_start(alert) {
                self.detail(now, &Detail::Began(alert.starts_at.at));
            }
            self.end(now, number, alert.ends_at.at, Resolution::Again);
        }
    }

    /// Records a post that resolves a known alert, or changes the times of a resolved one. The
    /// latter may have an effect under another configuration.
    pub fn resolves(&mut self, now: Timestamp, alert: &Alert, hash: u64) {
        let number = self.by_hash.get(&hash);
        if number.is_some_and(|number| self.alerts[*number as usize - 1].fires.is_some()) {
            return self.ends(now, hash, alert.ends_at.at, true);
        }
        self.detail(now, &Detail::Repeated);
        self.ends_again(now, alert, hash);
    }

    fn end(&mut self, now: Timestamp, number: u32, ended_at: Timestamp, how: Resolution) {
        self.alerts[number as usize - 1].fires = None;
        if self.last_base.is_some() {
            self.bases.remove(&number);
        }
        self.begin(tag::ENDS, now);
        put(&mut self.records, u64::from(number));
        put_signed(&mut self.records, now.as_micros() - ended_at.as_micros());
        self.records.push(how as u8);
    }

    /// Records a notification. Each alert is given by its notification log hash and whether it was
    /// resolved.
    pub fn notified(
        &mut self,
        now: Timestamp,
        words: &NotificationFields<'_>,
        alerts: impl Iterator<Item = (u64, bool)>,
    ) {
        let texts = [words.receiver, words.integration, words.group_key, words.reason, words.error];
        let texts = texts.map(|text| self.text(text));
        let alerts: Vec<u64> = alerts
            .filter_map(|(hash, resolved)| {
                Some(u64::from(*self.by_hash.get(&hash)?) << 1 | u64::from(resolved))
            })
            .collect();
        self.begin(tag::NOTIFICATION, now);
        for text in texts {
            put(&mut self.records, u64::from(text));
        }
        put(&mut self.records, u64::from(words.attempts));
        put(&mut self.records, words.took_us);
        put(&mut self.records, alerts.len() as u64);
        for alert in alerts {
            put(&mut self.records, alert);
        }
    }

    /// Records the current version of a silence.
    pub fn silence(&mut self, now: Timestamp, silence: &Silence, change: Change) {
        let bytes = postcard::to_vec(silence).expect("plain data encodes");
        self.begin(tag::SILENCE, now);
        self.records.push(u8::from(change == Change::Known));
        put_bytes(&mut self.records, &bytes);
    }

    /// Records a configuration, with its secrets masked.
    pub fn config(&mut self, now: Timestamp, hash: u64, text: &str) {
        if text != self.config.text {
            let (number, deltas) = self.changed_config(text);
            self.config = LastConfig { text: text.into(), number, deltas };
        }
        self.begin(tag::CONFIG, now);
        self.records.extend_from_slice(&hash.to_le_bytes());
        put(&mut self.records, u64::from(self.config.number));
    }

    /// Writes the text of a configuration. Returns its number, and the length of its delta chain.
    fn changed_config(&mut self, text: &str) -> (u32, usize) {
        let LastConfig { number: base, deltas, .. } = self.config;
        if base > 0 && deltas < CHAIN_DELTAS_MAX {
            let delta = delta::encode(self.config.text.as_bytes(), text.as_bytes());
            if delta.len() + CONFIG_SAVING_MIN <= text.len() {
                self.delta(tag::TEXT_DELTA, base, &delta);
                return (self.new_text(""), deltas + 1);
            }
        }
        (self.text(text), 0)
    }

    /// Records that a cluster member joined or left.
    pub fn member(&mut self, now: Timestamp, name: &str, is_there: bool) {
        let name = self.text(name);
        self.begin(tag::MEMBER, now);
        put(&mut self.records, u64::from(name));
        self.records.push(u8::from(is_there));
    }

    /// Records that the process starts, stops or begins a new file, with the flags that affect
    /// notifications.
    pub fn run(&mut self, now: Timestamp, version: &str, flags: &str, life: Lifecycle) {
        let texts = [version, flags].map(|text| self.text(text));
        self.begin(tag::RUN, now);
        for text in texts {
            put(&mut self.records, u64::from(text));
        }
        self.records.push(life as u8);
    }

    /// Records when a group flushes next, at the beginning of a file.
    pub fn group(&mut self, now: Timestamp, mark: GroupMark, state: &GroupState) {
        self.begin(tag::GROUP, now);
        self.records.extend_from_slice(&mark.0.to_le_bytes());
        put_signed(&mut self.records, state.next_flush.as_micros() - now.as_micros());
        put(&mut self.records, state.flushes);
    }

    /// Records a notification log entry, at the beginning of a file.
    pub fn log(&mut self, now: Timestamp, key: &nflog::Key, entry: &nflog::Entry) {
        let texts = [&key.group_key, &key.receiver, &key.integration].map(|text| self.text(text));
        let known = |hashes: &[u64]| -> Vec<u32> {
            hashes.iter().filter_map(|hash| self.by_hash.get(hash).copied()).collect()
        };
        let lists = [known(&entry.firing), known(&entry.resolved)];
        if lists[0].is_empty() {
            // The entry lists no known alert as firing, so it cannot affect a replay.
            return;
        }
        self.begin(tag::LOG, now);
        for text in texts {
            put(&mut self.records, u64::from(text));
        }
        put(&mut self.records, u64::from(key.index));
        put_signed(&mut self.records, now.as_micros() - entry.timestamp.as_micros());
        put_signed(&mut self.records, entry.expires_at.as_micros() - now.as_micros());
        for list in lists {
            put(&mut self.records, list.len() as u64);
            for alert in list {
                put(&mut self.records, u64::from(alert));
            }
        }
    }

    /// Records that the initial state of the file is complete.
    pub fn whole(&mut self, now: Timestamp) {
        self.begin(tag::WHOLE, now);
    }

    /// Records that the wall clock jumped by this many microseconds.
    pub fn clock_set(&mut self, now: Timestamp, by: i64) {
        self.begin(tag::CLOCK, now);
        put_signed(&mut self.records, by);
    }

    /// Records that a flush had been due for this long before the next event but runs after it,
    /// because queued inputs are processed before due timers.
    pub fn late(&mut self, late: Duration) {
        self.late = u64::try_from(late.as_micros()).unwrap_or(0);
    }

    /// Writes a record that earlier versions skip.
    pub fn detail(&mut self, now: Timestamp, detail: &Detail) {
        self.set_time(now);
        detail.write(&mut self.records);
    }

    /// Remembers a notification by a hash. Returns whether it is new to this file.
    pub fn is_new_notification(&mut self, identity: u64) -> bool {
        self.notifications.insert(identity, ()).is_none()
    }

    fn set_time(&mut self, now: Timestamp) {
        let now = now.as_micros();
        if now != self.time {
            self.records.push(tag::TIME);
            put_signed(&mut self.records, now - self.time);
            self.time = now;
        }
    }

    /// Begins the record of an event.
    fn begin(&mut self, tag: u8, now: Timestamp) {
        self.set_time(now);
        if self.late > 0 {
            self.records.push(tag::LATE);
            put(&mut self.records, self.late);
            self.late = 0;
        }
        self.records.push(tag);
    }

    /// Returns the number of an alert, and writes its labels if the file does not have them.
    pub fn alert(&mut self, alert: &Alert, hash: u64) -> u32 {
        if let Some(number) = self.by_hash.get(&hash) {
            return *number;
        }
        // No other alert has these labels.
        let labels = self.new_set(&alert.labels, Kind::Labels);
        let generator = self.text(&alert.generator_url);
        self.records.push(tag::ALERT);
        put(&mut self.records, u64::from(labels));
        put(&mut self.records, u64::from(generator));
        if self.alerts.len() == self.alerts.capacity() {
            // A reallocation may copy the list while other threads wait for memory.
            let mut wider = Vec::with_capacity(2 * self.alerts.len().max(64));
            wider.append(&mut self.alerts);
            self.alerts = wider;
        }
        self.alerts.push(KnownAlert::default());
        let number = self.alerts.len() as u32;
        self.by_hash.insert(hash, number);
        number
    }

    /// Returns the number of a set of annotations, from 1; 0 is the empty one.
    fn annotations(&mut self, annotations: &Labels, hash: u64) -> u32 {
        if annotations.is_empty() {
            return 0;
        }
        if let Some(number) = self.annotations.get(hash) {
            return number;
        }
        let number = self.new_set(annotations, Kind::Annotations);
        self.annotations.insert(hash, number);
        number
    }

    /// Writes a set and returns its number.
    fn new_set(&mut self, set: &Labels, kind: Kind) -> u32 {
        let last = core::mem::take(&mut self.last[kind as usize]);
        let mut before = last.pairs.iter();
        let mut pairs = core::mem::take(&mut self.spare);
        let packed = set.as_bytes();
        let mut rest = set.iter_bytes();
        let mut at = 0;
        loop {
            // The name and value of a pair are adjacent, each followed by a separator byte.
            let (length, number) = match before.next() {
                Some((range, number)) if rest.pass(&last.set.as_bytes()[range.clone()]) => {
                    (range.len(), *number)
                }
                _ => {
                    let Some((name, value)) = rest.next() else { break };
                    let length = name.len() + value.len() + 2;
                    (length, self.pair(&packed[at..at + length], name, value))
                }
            };
            pairs.push((at..at + length, number));
            at += length;
        }
        self.records.push(tag::SET);
        put(&mut self.records, pairs.len() as u64);
        for (_, number) in &pairs {
            put(&mut self.records, u64::from(*number));
        }
        self.last[kind as usize] = NumberedSet { set: set.clone(), pairs };
        self.spare = last.pairs;
        self.spare.clear();
        self.counts.sets += 1;
        self.counts.sets
    }

    fn pair(&mut self, packed: &[u8], name: &[u8], value: &[u8]) -> u32 {
        let hash = xxh64(packed);
        if let Some(number) = self.pairs.get(hash) {
            return number;
        }
        self.records.push(tag::PAIR);
        put_bytes(&mut self.records, name);
        put_bytes(&mut self.records, value);
        self.counts.pairs += 1;
        self.pairs.insert(hash, self.counts.pairs);
        self.counts.pairs
    }

    /// Returns the number of a string, from 1; 0 is the empty string.
    fn text(&mut self, text: &str) -> u32 {
        if text.is_empty() {
            return 0;
        }
        let hash = xxh64(text.as_bytes());
        if let Some(number) = self.texts.get(hash) {
            return number;
        }
        let number = self.new_text(text);
        self.texts.insert(hash, number);
        number
    }

    /// Writes a string and returns its number.
    fn new_text(&mut self, text: &str) -> u32 {
        self.records.push(tag::TEXT);
        put_bytes(&mut self.records, text.as_bytes());
        self.counts.texts += 1;
        self.counts.texts
    }
}
