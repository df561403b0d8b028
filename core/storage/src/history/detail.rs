//! Records that were added to format 1 later. Each states its length, so that earlier versions skip
//! it. They are not events: they describe the coverage of history and the state that an exact
//! replay needs.
//!
//! The encoding is postcard, so variants are only ever appended and their fields never change.
//! Alerts are identified by their hashes in the notification log.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_labels::{Labels, quote::quote};
use campana_model::{
    alert::{Alert, Entry, Restored, Watch, firing::Cause},
    nflog::{self, Notified, Value, codec, group_key},
    on_call::{
        Acknowledgement, Duty,
        hand_page::PageAlert,
        message::IgnoreReason,
        record::{Content, Id, OUTPUT_FIELD, Record},
    },
};
use serde::{Deserialize, Serialize};

use super::{
    audit::AuditRecord,
    format::{HEADER, block, is_torn, next_block, put_bytes, tag},
    page_update::PageUpdate,
};
use crate::persist::{GroupMark, GroupState};

/// How long history is buffered before it is written. A crash loses that much history, and nothing
/// else.
pub const HISTORY_WAIT: Duration = Duration::from_secs(2);

/// A length-prefixed record that describes history coverage or state for an exact replay.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Detail {
    /// The server was recording at this time.
    Alive,
    /// The server was still recording when the file was read; it is complete up to this time.
    /// Never on disk.
    Live(Timestamp),
    /// Records before this file were lost, although the process kept running.
    AfterGap,
    /// The process did not run for this many microseconds although work was due.
    Paused(u64),
    /// More about the notification that follows.
    Outcome(Outcome),
    /// A notification failed or was rate limited this many microseconds ago, and will be retried.
    Retrying(Target, u64),
    /// The state in which the file begins. It follows all other records of the opening.
    State(State),
    /// The firing alerts after a pause, and whether any end was extended.
    Extended(Vec<AlertState>, bool),
    /// A firing alert was posted again, and that had an effect beyond its renewal.
    Posted(Post),
    /// The start of the resolved alert that follows or, after [`NewStart`](Self::NewStart), its
    /// last post if it has fired for longer.
    Began(Timestamp),
    /// The post of the resolved alert that follows only changed its times.
    Repeated,
    /// A reload changed the integrations of these receivers, perhaps only in masked secrets.
    Reloaded(Vec<Arc<str>>),
    /// The wait for the cluster at the start is over.
    Settled,
    /// A shutdown begins.
    Stopping,
    /// An action of a user, or a refusal. Queries skip it, so only admins can read it.
    Audit(AuditRecord),
    /// A log record was written: an acknowledgement, or a peer's note that one of its alerts has
    /// resolved. The record has its own format number.
    Acknowledgement(nflog::Key, nflog::Entry),
    /// A heartbeat, given by the key of its record, had no beat between these times. Only gaps of
    /// more than half its timeout are recorded.
    BeatGap(nflog::Key, Timestamp, Timestamp),
    /// The expiry and the start that follow separate two firings around a time in which no member
    /// ran, or at the post of an alert that lingered. The server never had the alert as resolved.
    NewStart,
    /// An acknowledgement stopped covering some of its alerts, or covers them again.
    Coverage(Coverage),
    /// An override was created or ended. The record has its own format number.
    Override(nflog::Key, nflog::Entry),
    /// A reply has acknowledged nothing.
    IgnoredReply(IgnoredReply),
    /// A manual escalation. The record has its own format number.
    ManualEscalation(nflog::Key, nflog::Entry),
    /// The person or the duty behind the notification that follows.
    Duty(Duty),
    /// A flush found these alerts muted. Silences have their own records.
    Muted(MuteCause, Vec<u64>),
    /// A reload or a start gave these integrations new destinations, which masking may hide.
    Redirected(Vec<Redirected>),
    /// The overrides that have not ended when the file begins. Each record has its own format
    /// number. A [`State`] has them too, but queries skip it, and a large server writes none.
    Overrides(Vec<(nflog::Key, nflog::Entry)>),
    /// Some alerts of a page by hand have begun or ended.
    Page(PageUpdate),
    /// The hold of the alert with this hash has changed. A replay cannot derive that, because it
    /// does not know which alerts their senders renew.
    Hold(u64, SinglePostHold),
    /// A post that can decide whether an alert without an end is a single post, and whether its
    /// next post is recorded too. Only a comparison with another configuration needs it.
    OpenPost(Post, bool),
    /// A call waits for its turn at a phone. A replay delays it likewise, but it is no failure.
    Queued(Target),
}

/// Whether an alert fires only because it was posted once and has escalation steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SinglePostHold {
    /// It has the end that its sender gave it.
    None,
    /// Its end was moved.
    Held,
    /// Its end was moved, and its last step is over.
    Lingering,
}

impl SinglePostHold {
    /// Returns the hold of a stored alert.
    pub fn of(entry: &Entry, resolve_timeout: Duration) -> Self {
        if entry.watch == Watch::Lingering {
            Self::Lingering
        } else if entry.was_held(resolve_timeout) {
            Self::Held
        } else {
            Self::None
        }
    }
}

/// An integration that has kept none of its destinations.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Redirected {
    /// The name of the receiver.
    pub receiver: Arc<str>,
    /// The name of the integration's kind, such as `webhook`.
    pub kind: Arc<str>,
    /// The zero-based index among the receiver's integrations of the same kind.
    pub index: u32,
}

/// Why alerts are muted, other than by a silence.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum MuteCause {
    /// The fingerprint and the subject of the inhibiting alert.
    Inhibition(u64, String),
    /// The name of a maintenance window.
    Window(Arc<str>),
    /// The time intervals of the route to a receiver.
    Intervals {
        /// The route's receiver.
        receiver: Arc<str>,
        /// The names of the intervals.
        names: Vec<Arc<str>>,
        /// Whether they are active intervals that do not apply.
        is_outside: bool,
    },
}

/// A reply that has acknowledged nothing, with the alerts that it may have been about.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct IgnoredReply {
    /// Who sent the reply.
    pub author: Arc<str>,
    /// The name of the receiver that the reply came through.
    pub receiver: Arc<str>,
    /// The integration that the reply came through, such as `slack[0]`.
    pub integration: Arc<str>,
    /// The hashes of the alerts that the reply may have been about.
    pub alerts: Vec<u64>,
    /// Why the reply has acknowledged nothing.
    pub reason: IgnoreReason,
}

/// A change of the alerts that an acknowledgement covers.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Coverage {
    /// The ID of the acknowledgement.
    pub id: Arc<str>,
    /// The author of the acknowledgement.
    pub created_by: Arc<str>,
    /// The hashes of the affected alerts.
    pub alerts: Vec<u64>,
    /// Why the acknowledgement stopped covering the alerts, or covers them again.
    pub change: CoverageChange,
}

/// Why an acknowledgement stopped covering some alerts, or covers them again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CoverageChange {
    /// The firing ended.
    Ended(Cause),
    /// That end was revoked.
    Resumed,
    /// The duration of the acknowledgement ran out.
    TimedOut,
}

/// Properties of a notification for which its record has no field.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    /// Microseconds since the notification became due.
    pub waited_us: u64,
    /// The duration of the last attempt, in microseconds.
    pub last_attempt_us: u64,
    /// Whether it failed permanently.
    pub is_final: bool,
}

/// A group's notifications to one integration.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Target {
    /// The name of the receiver.
    pub receiver: String,
    /// The integration, such as `webhook[0]`.
    pub integration: String,
    /// The key of the alert group.
    pub group_key: String,
}

/// A post of a firing alert, with its times as the client gave them.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Post {
    /// The alert's hash in the notification log.
    pub hash: u64,
    /// The posted start and end; `None` for one that the client omitted.
    pub times: (Option<Timestamp>, Option<Timestamp>),
    /// The start of the stored alert afterwards.
    pub starts_at: Timestamp,
}

/// The state read from disk at a start or, in a later file, the state of the running process.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct State {
    /// The times of the stored alerts.
    pub alerts: Vec<AlertState>,
    /// The records of the notification log as they are stored, pending alerts included.
    pub nflog: Vec<(nflog::Key, nflog::Entry)>,
    /// Whether the process starts or is running, with the timers of its groups.
    pub process: Process,
    /// Whether notifications wait for [`Detail::Settled`].
    pub awaits_cluster: bool,
}

/// The part of a [`State`] that depends on whether the process starts.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Process {
    /// The process starts, and has read its state from disk.
    Starts {
        /// The stored timers of the groups.
        groups: Vec<(GroupMark, GroupState)>,
        /// Whether a journal was replayed, so that a checkpoint is due soon.
        has_read_journal: bool,
    },
    /// The process was already running when the file began.
    Runs(Running),
}

/// The in-memory state of a running process, in addition to its stored state.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Running {
    /// When the process started.
    pub started_at: Timestamp,
    /// Only earlier versions set this.
    pub crashed_after: Option<Timestamp>,
    /// Those of the groups, and the lengths of the earlier runs in the form that the disk has.
    pub timers: Vec<Timer>,
    /// When the next alert garbage collection and the next maintenance are due.
    pub next_rounds: [Timestamp; 2],
}

/// When a group of a running process flushes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Timer {
    /// The group's identity across restarts.
    pub mark: GroupMark,
    /// The group's next regular tick.
    pub next_flush: Timestamp,
    /// A flush that is scheduled before that tick.
    pub extra_flush: Option<Timestamp>,
    /// The number of flushes that the group has started.
    pub flushes: u64,
    /// Whether a flush of the group is in progress.
    pub is_flushing: bool,
    /// The time intervals that muted it at its last flush.
    pub muted_by: Vec<Arc<str>>,
    /// The resolved alerts that are still in the group.
    pub resolved: Vec<u64>,
    /// Set if the group was restored at the start: Alertmanager's first tick, once it has one.
    pub other_phase: Option<Option<Timestamp>>,
}

/// The times of a stored alert.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct AlertState {
    /// The alert's hash in the notification log.
    pub hash: u64,
    /// When the alert started firing.
    pub starts_at: Timestamp,
    /// When the alert resolves or has resolved.
    pub ends_at: Timestamp,
    /// When the alert was last posted.
    pub updated_at: Timestamp,
    /// Whether `ends_at` comes from `resolve_timeout` and not from the client.
    pub timeout: bool,
    /// The alert's state if it has not been posted since a restart or a process pause.
    pub restored: Restored,
    /// Whether its last flush found it muted.
    pub is_muted: bool,
}

impl Detail {
    /// Appends the record.
    pub(super) fn write(&self, records: &mut Vec<u8>) {
        let is_for_queries = matches!(
            self,
            Self::Alive
                | Self::Live(_)
                | Self::AfterGap
                | Self::Paused(_)
                | Self::Outcome(_)
                | Self::Acknowledgement(..)
                | Self::Coverage(_)
                | Self::IgnoredReply(_)
                | Self::Override(..)
                | Self::Overrides(_)
                | Self::ManualEscalation(..)
                | Self::Duty(_)
                | Self::Muted(..)
                | Self::Page(_)
        );
        records.push(if is_for_queries { tag::DETAIL } else { tag::REPLAY_DETAIL });
        put_bytes(records, &postcard::to_vec(self).expect("plain data encodes"));
    }
}

impl AlertState {
    /// Returns the times of an alert, with `is_muted` unset.
    pub const fn of(alert: &Alert, hash: u64, restored: Restored) -> Self {
        let (starts_at, ends_at) = (alert.starts_at.at, alert.ends_at.at);
        let (updated_at, timeout) = (alert.updated_at, alert.timeout);
        Self { hash, starts_at, ends_at, updated_at, timeout, restored, is_muted: false }
    }
}

impl Timer {
    /// Returns a timer of which only the stored part is known.
    pub const fn of_stored((mark, state): (GroupMark, GroupState)) -> Self {
        Self {
            mark,
            next_flush: state.next_flush,
            extra_flush: None,
            flushes: state.flushes,
            is_flushing: false,
            resolved: Vec::new(),
            other_phase: None,
            muted_by: Vec::new(),
        }
    }

    /// Returns the part of the timer that a checkpoint stores.
    pub const fn stored(&self) -> (GroupMark, GroupState) {
        (self.mark, GroupState { next_flush: self.next_flush, flushes: self.flushes })
    }
}

/// Returns the alerts that a receiver may consider firing, according to some log records.
pub fn open_alerts(nflog: &[(nflog::Key, nflog::Entry)]) -> BTreeSet<u64> {
    nflog.iter().flat_map(|(_, it)| open(it)).collect()
}

fn open(entry: &nflog::Entry) -> Vec<u64> {
    Notified::decode(entry.clone()).open().collect()
}

/// Reduces the record of a page to some of its alerts, without its texts and without the user who
/// has resolved it. Returns whether an alert is left.
fn reduce_page(id: &Id, entry: &mut nflog::Entry, is_kept: impl Fn(&PageAlert) -> bool) -> bool {
    let mut record = Record::decode(id, entry);
    let Content::HandPage(page) = &mut record.content else { return false };
    let page = Arc::make_mut(page);
    let kept = page.alerts.iter().filter(|alert| is_kept(alert));
    page.alerts = kept
        .map(|alert| PageAlert::of_labels(alert.labels.clone(), alert.follows_original))
        .collect();
    page.text = Arc::default();
    if page.alerts.is_empty() {
        return false;
    }
    *entry = record.encode();
    true
}

impl State {
    /// Keeps the log records that matter to some alerts or, with `keeps_open`, have any alert that
    /// the receiver may consider firing. Removes the data of integrations, such as message ids,
    /// and the output of jobs.
    pub fn reduce_log(&mut self, alerts: &BTreeMap<u64, &Labels>, keeps_open: bool) {
        let superseding = self.superseding_keys(alerts);
        self.nflog.retain_mut(|(key, entry)| {
            if let Some(id) = Id::decode(key) {
                if matches!(id, Id::HandPage(_)) {
                    return reduce_page(&id, entry, |alert| {
                        alerts.contains_key(&alert.hash) || keeps_open && alert.end().is_none()
                    });
                }
                if matches!(id, Id::Heartbeat(..) | Id::Sender(..)) {
                    entry.receiver_data.remove(OUTPUT_FIELD);
                }
                return keeps_open
                    || match id {
                        Id::AcknowledgedFiring(hash, _) | Id::Count(hash, _) => {
                            alerts.contains_key(&hash)
                        }
                        Id::Override(_) | Id::ManualEscalation(_) => true,
                        _ => Acknowledgement::from_entry(key, entry).is_some_and(|it| {
                            it.alerts.iter().any(|hash| alerts.contains_key(hash))
                        }),
                    };
            }
            let is_numbers = |text: &str| text.bytes().all(|byte| byte.is_ascii_hexdigit());
            entry.receiver_data.retain(|name, value| {
                name.starts_with("campana/") && matches!(value, Value::Str(it) if is_numbers(it))
            });
            codec::mask_reach(&mut entry.receiver_data);
            let data = &entry.receiver_data;
            let others = data.keys().flat_map(|name| codec::numbers(data, name));
            let mut named = entry.firing.iter().chain(&*entry.resolved).copied().chain(others);
            keeps_open && !open(entry).is_empty()
                || named.any(|hash| alerts.contains_key(&hash))
                || superseding.contains(key)
        });
    }

    /// Returns the keys of entries that may supersede one from an earlier grouping, in which an
    /// alert is still open. Without them, a replayed start would mark that alert as unconfirmed.
    /// They are recognized by their group labels, because the routes are unknown here.
    fn superseding_keys(&self, alerts: &BTreeMap<u64, &Labels>) -> BTreeSet<nflog::Key> {
        // Since when each integration has had an open alert with a label, as a group key prints it.
        let mut open_since = BTreeMap::new();
        for (key, entry) in &self.nflog {
            for labels in open(entry).into_iter().filter_map(|hash| alerts.get(&hash)) {
                let pairs = labels.iter().map(|(name, value)| format!("{name}={}", quote(value)));
                for pair in pairs.chain([String::new()]) {
                    let label = (&key.receiver, &key.integration, key.index, pair);
                    let since = open_since.entry(label).or_insert(entry.timestamp);
                    *since = entry.timestamp.min(*since);
                }
            }
        }
        let is_later = |(key, entry): &&(nflog::Key, nflog::Entry)| {
            group_key::labels(&key.group_key).is_some_and(|labels| {
                group_key::pairs(labels).all(|pair| {
                    let label = (&key.receiver, &key.integration, key.index, pair.into());
                    open_since.get(&label).is_some_and(|since| *since <= entry.timestamp)
                })
            })
        };
        self.nflog.iter().filter(is_later).map(|(key, _)| key.clone()).collect()
    }
}

/// Marks the last history file of a server as still being written at `now`.
pub fn mark_live(files: &mut [(String, Vec<u8>)], now: Timestamp) {
    let Some((_, bytes)) = files.last_mut() else { return };
    let Some(mut rest) = bytes.get(HEADER..) else { return };
    while next_block(&mut rest).is_some() {}
    if is_torn(rest) {
        // The rest is a write in progress.
        bytes.truncate(bytes.len() - rest.len());
        let mark = live_block(now);
        bytes.reserve_exact(mark.len());
        bytes.extend(mark);
    }
}

/// Returns the block that ends a file which is still being written at `now`.
pub(super) fn live_block(now: Timestamp) -> Vec<u8> {
    let mut records = Vec::new();
    // Records take up to this long to reach their file.
    Detail::Live(now - HISTORY_WAIT - Duration::from_secs(1)).write(&mut records);
    block(&records)
}
