//! The state that cluster members exchange: notification log entries and silences, individually or
//! as a full state.

use alloc::{
    collections::VecDeque,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    hash::{xxh64, xxh64_seeded},
    time::Timestamp,
};
use campana_dispatch::{
    notifier::{LEASES, LeaseMessage},
    state::lapses::{LAPSES, LapseMessage},
};
use campana_gossip::{
    Record, RecordInfo, StateChunk, StateRequest,
    payload::{NFLOG_KEY, SILENCES_KEY},
};
use campana_model::{
    mesh,
    nflog::{self, Notified},
    on_call::{OnCallSnapshot, record},
    silence::{self, Silences},
};

/// The approximate minimum size of an encoded record.
const RECORD_BYTES: usize = 80;

/// Decoded records from a peer.
#[derive(Debug, Default)]
pub struct Records {
    pub(super) nflog: VecDeque<(nflog::Key, nflog::Entry)>,
    pub(super) silences: VecDeque<silence::Silence>,
    pub(super) leases: Vec<LeaseMessage>,
    pub(super) lapses: Vec<LapseMessage>,
    /// The error of the first invalid record.
    pub(super) error: Option<String>,
}

/// A snapshot of the state from which a peer gets the records that it lacks. It shares memory with
/// the running engine.
#[derive(Debug)]
pub struct FullState {
    pub(super) wanted: StateRequest,
    pub(super) now: Timestamp,
    pub(super) retention: Duration,
    pub(super) silences: Arc<silence::Table>,
    pub(super) nflog: nflog::Log,
    pub(super) records: OnCallSnapshot,
}

/// The encoded records that were selected from a [`FullState`].
#[derive(Debug)]
pub struct EncodedState(pub(super) StateChunk);

/// One record of the state.
#[derive(Clone, Copy, Debug)]
enum StateRecord<'a> {
    Silence(&'a silence::Silence, Timestamp),
    Sent(&'a nflog::Key, &'a Notified),
    OnCall(&'a record::Id, &'a record::Record),
}

/// The order in which the state is sent to peers. Without an active or pending silence a node sends
/// unwanted notifications; without a log entry it only sends a duplicate.
const RANK_ACTIVE_SILENCE: u8 = 0;
const RANK_NFLOG: u8 = 1;
const RANK_EXPIRED_SILENCE: u8 = 2;

impl Record for StateRecord<'_> {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Silence(silence, expires_at) => {
                silence::wire::to_wire(silence, *expires_at).encode(out);
            }
            Self::Sent(key, entry) => nflog::wire::to_wire(key, &entry.encode()).encode(out),
            Self::OnCall(id, record) => {
                nflog::wire::to_wire(&id.encode(), &record.encode()).encode(out)
            }
        }
    }

    fn name(&self) -> String {
        match self {
            Self::Silence(silence, _) => silence.id.to_string(),
            Self::Sent(key, _) => key.to_string(),
            Self::OnCall(id, _) => id.encode().to_string(),
        }
    }
}

impl FullState {
    /// Selects and encodes the records for the peer.
    pub fn encode(self) -> EncodedState {
        let mut records =
            Vec::with_capacity(self.silences.len() + self.nflog.len() + self.records.len());
        for (id, record) in self.records.iter().filter(|(_, record)| record.expires_at >= self.now)
        {
            let entry = Notified::empty(record.timestamp, record.expires_at);
            records.push(list_entry(&id.encode(), &entry, StateRecord::OnCall(id, record)));
        }
        for (key, entry) in self.nflog.all().filter(|(_, entry)| entry.expires_at >= self.now) {
            records.push(list_entry(key, entry, StateRecord::Sent(key, entry)));
        }
        for silence in self.silences.iter() {
            let expires_at = silence.ends_at + self.retention;
            if expires_at >= self.now {
                records.push(list_silence(silence, expires_at, self.now));
            }
        }
        EncodedState(self.wanted.give(&[NFLOG_KEY, SILENCES_KEY], records))
    }
}

#[inline]
fn list_entry<'a>(
    key: &nflog::Key,
    entry: &Notified,
    record: StateRecord<'a>,
) -> RecordInfo<StateRecord<'a>> {
    let texts = [&key.group_key, &key.receiver, &key.integration];
    let name =
        texts.iter().fold(key.index.into(), |seed, text| xxh64_seeded(text.as_bytes(), seed));
    let times = [entry.timestamp, entry.expires_at].map(|time| time.as_nanos().cast_unsigned());
    // The lists are sorted, so the same alerts have the same hash.
    let alerts = entry.firing.iter().chain(&[0]).chain(entry.resolved.iter());
    let version =
        times.iter().chain(alerts).fold(0, |seed, n| xxh64_seeded(&n.to_le_bytes(), seed));
    RecordInfo {
        key: NFLOG_KEY,
        rank: RANK_NFLOG,
        name,
        version,
        changed_at: entry.timestamp,
        record,
    }
}

fn list_silence(
    silence: &silence::Silence,
    expires_at: Timestamp,
    now: Timestamp,
) -> RecordInfo<StateRecord<'_>> {
    let times = [silence.updated_at, silence.ends_at].map(|time| time.as_nanos().cast_unsigned());
    RecordInfo {
        key: SILENCES_KEY,
        rank: if silence.ends_at > now { RANK_ACTIVE_SILENCE } else { RANK_EXPIRED_SILENCE },
        name: xxh64(silence.id.0.as_bytes()),
        version: times.iter().fold(0, |seed, n| xxh64_seeded(&n.to_le_bytes(), seed)),
        changed_at: silence.updated_at,
        record: StateRecord::Silence(silence, expires_at),
    }
}

impl Records {
    /// Decodes the records of one state key. Records of an unknown key are ignored; an invalid
    /// record is skipped, and the first error is kept.
    pub fn decode(key: &str, data: &[u8]) -> Self {
        let mut records = Self::default();
        match key {
            NFLOG_KEY => {
                // Growing a large vector may copy it while other threads wait for the allocator.
                records.nflog.reserve(data.len() / RECORD_BYTES);
                for record in mesh::nflog_records(data) {
                    match record.map_err(|error| error.to_string()).and_then(|record| {
                        nflog::wire::from_wire(record).map_err(|error| error.to_string())
                    }) {
                        Ok(entry) => records.nflog.push_back(entry),
                        Err(error) => records.note_error(error),
                    }
                }
            }
            SILENCES_KEY => {
                records.silences.reserve(data.len() / RECORD_BYTES);
                for record in mesh::silence_records(data) {
                    match record.map_err(|error| error.to_string()).and_then(|record| {
                        silence::wire::from_wire(&record).map_err(|error| error.to_string())
                    }) {
                        Ok(silence) => records.silences.push_back(silence),
                        Err(error) => records.note_error(error),
                    }
                }
            }
            LEASES => match LeaseMessage::decode_all(data) {
                Some(leases) => records.leases = leases,
                None => records.note_error("malformed lease message".into()),
            },
            LAPSES => match LapseMessage::decode_all(data) {
                Some(lapses) => records.lapses = lapses,
                None => records.note_error("malformed lapse message".into()),
            },
            _ => {}
        }
        records
    }

    /// Sorts the entries in log order, so that consecutive lookups are close to each other.
    pub(crate) fn sorted(mut self) -> Self {
        self.nflog.make_contiguous().sort_by(|(a, _), (b, _)| a.cmp(b));
        self
    }

    fn note_error(&mut self, error: String) {
        self.error.get_or_insert(error);
    }
}

/// Encodes an entry of the log.
pub(super) fn encode_entry(key: &nflog::Key, entry: &nflog::Entry) -> Vec<u8> {
    let mut bytes = Vec::new();
    nflog::wire::to_wire(key, entry).encode(&mut bytes);
    bytes
}

/// Encodes a silence.
pub(super) fn encode_silence(silences: &Silences, id: &silence::Id) -> Option<Vec<u8>> {
    let table = silences.table();
    let silence = table.get(&id.0)?;
    let mut bytes = Vec::new();
    StateRecord::Silence(silence, silences.expires_at(silence)).encode(&mut bytes);
    Some(bytes)
}
