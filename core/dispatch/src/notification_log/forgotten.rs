//! The rule of a second migration: which stored alerts are forgotten, because they have ended under
//! Alertmanager or may have.
//!
//! It changes the recovered state before that is saved, and before an engine sees it. So no part of
//! the engine sends anything for such an alert, and a crash cannot leave half of the change.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use core::time::Duration;

use campana_base::{event::Event, id::AlertId, time::Timestamp};
use campana_config::{Config, settings::Settings};
use campana_integrations::{Incidents, NotificationAlert};
use campana_labels::Labels;
use campana_model::{
    alert::{
        Alert,
        firing::{Cause, End, Evidence},
    },
    inhibit::{Inhibitor, Scratch},
    nflog::{Entry, Key, Notified, Pending, codec, hashes::sorted, notified::next},
    on_call::{
        OnCallStore,
        heartbeat::{ALERT_NAME, NAME_LABEL, Sign},
    },
    page_label::is_page,
};
use campana_storage::persist::{Recovery, SecondMigration};

use super::{Abandoned, OldPage};

/// The age of campana's last state from which an alert needs an entry of Alertmanager to be kept.
const STATE_AGE_MAX: Duration = Duration::from_secs(3600);

/// For how long the incidents of forgotten alerts are remembered, unless their group fires again.
const OPEN_INCIDENTS_LIFE: Duration = Duration::from_hours(365 * 24);

/// Why the page of a forgotten alert is abandoned.
const MAY_HAVE_ENDED: &str = "it may have ended while Alertmanager ran";

/// What becomes of a stored alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    Kept,
    /// Alertmanager's entries show its end.
    Ended,
    /// Alertmanager may have resolved it, and forgotten that.
    Unknown,
}

/// The evidence about the alerts.
struct Rule<'a> {
    migration: &'a SecondMigration,
    config: &'a Config,
    now: Timestamp,
    /// The alerts whose page a recipient lacks.
    undelivered: BTreeSet<u64>,
}

/// Forgets the alerts that must not outlast a rollback. Returns their pages that are abandoned.
pub fn forget_alerts(
    recovery: &mut Recovery,
    migration: &SecondMigration,
    config: &Config,
    now: Timestamp,
    settings: &Settings,
) -> Vec<Abandoned> {
    let retention = *settings.data_retention();
    let saved = &mut recovery.saved;
    let mut records = OnCallStore::extract(&mut saved.nflog, retention);
    let undelivered = saved.nflog.iter().flat_map(|(_, record)| {
        let (entry, pending) = codec::decode_stored(record.clone(), false);
        pages(entry.as_ref(), pending.as_ref())
    });
    let rule = Rule { migration, config, now, undelivered: undelivered.collect() };

    let mut forgotten = BTreeMap::new();
    saved.alerts.retain(|alert| {
        let hash = alert.labels.nflog_hash();
        let is_own = is_raised_from_record(&alert.labels, config, &records);
        // It has fired again under Alertmanager, so this copy would send a false resolution.
        let is_outdated = alert.is_resolved(migration.left_at) && migration.firing.contains(&hash);
        if is_outdated && !is_own && !rule.undelivered.contains(&hash) {
            return false;
        }
        let fate = if is_own { Fate::Kept } else { rule.fate(hash, &alert.labels) };
        if fate != Fate::Kept {
            forgotten.insert(hash, (alert.clone(), fate));
        }
        fate == Fate::Kept
    });
    let fired = |alert: &Alert| !alert.is_resolved(migration.left_at);
    let sources = forgotten.values().map(|(alert, _)| alert).filter(|alert| fired(alert));
    let targets = rule.take_inhibited(&mut saved.alerts, sources, &saved.nflog);
    forgotten.extend(
        targets.into_iter().map(|alert| (alert.labels.nflog_hash(), (alert, Fate::Unknown))),
    );

    let mut abandoned = Vec::new();
    saved.nflog.retain_mut(|(key, record)| {
        let (key, lost, stays) = match OldPage::of_record(key, record) {
            // A summary that was sent still gets its own resolution.
            Some(page) if page.is_sent() || is_page(&page.copy.alert.labels) => return true,
            Some(OldPage { key, copy, .. }) => {
                let fate = rule.fate(copy.hash, &copy.alert.labels);
                (key, Vec::from_iter((fate == Fate::Unknown).then_some(copy)), fate == Fate::Kept)
            }
            None => {
                let lost = remove_pages(record, &forgotten, now, retention);
                leave_incidents(record, &forgotten, (migration.left_at, now), retention);
                (key.clone(), lost, true)
            }
        };
        if !lost.is_empty() {
            abandoned.push(Abandoned { key, alerts: lost.into(), reason: MAY_HAVE_ENDED });
        }
        stays
    });

    // Otherwise the next firing would be acknowledged, or continue an escalation. A post with the
    // old start revokes these ends. A peer may know that an alert still fires, and would page.
    let ended = Evidence::Ended(End::new(migration.left_at, now, Cause::Expired));
    let is_alone = settings.cluster().peers.is_empty();
    for (&hash, _) in forgotten.iter().filter(|(_, (_, fate))| is_alone || *fate == Fate::Ended) {
        records.update_acknowledgements(now, hash, ended, &(now..now));
        records.update_messages(now, hash, ended, |_, _, _| true);
        records.update_counts(now, hash, ended, |_, _, _| true);
    }
    saved.nflog.extend(records.snapshot().encode());
    saved.nflog.sort_by(|(one, _), (other, _)| one.cmp(other));

    let count = forgotten.values().filter(|(alert, _)| fired(alert)).count() as u64;
    recovery.events.extend((count > 0).then_some(Event::ImportEndedAlerts { count }));
    abandoned
}

impl Rule<'_> {
    fn fate(&self, hash: u64, labels: &Labels) -> Fate {
        // That an entry omits an alert is no evidence: Alertmanager may never have had it.
        let SecondMigration { left_at, is_overlap, firing, resolved } = self.migration;
        if firing.contains(&hash) {
            Fate::Kept
        } else if resolved.contains(&hash) {
            Fate::Ended
        } else if *is_overlap
            || self.now.since(*left_at) < STATE_AGE_MAX.min(self.resolution_life(labels))
        {
            Fate::Kept
        } else {
            Fate::Unknown
        }
    }

    /// Returns for how long an entry of Alertmanager has the resolution of an alert.
    fn resolution_life(&self, labels: &Labels) -> Duration {
        let mut ids = Vec::new();
        self.config.tree.matches(labels, &mut ids);
        let notifying = ids.into_iter().map(|id| self.config.tree.route(id)).filter(|route| {
            self.config.receiver(&route.receiver).is_some_and(|own| !own.integrations.is_empty())
        });
        let longest = notifying.map(|route| route.repeat_interval).max();
        longest.map_or(Duration::MAX, |interval| interval.saturating_mul(2))
    }

    /// Takes the expired alerts that were never due, and that one of the `sources` inhibited.
    /// Without it they would count as undelivered, and be notified.
    fn take_inhibited<'a>(
        &self,
        alerts: &mut Vec<Alert>,
        sources: impl Iterator<Item = &'a Alert>,
        log: &[(Key, Entry)],
    ) -> Vec<Alert> {
        let mut inhibitor = Inhibitor::new(self.config.inhibit_rules.to_vec());
        for (id, source) in (0..).zip(sources) {
            inhibitor.on_alert(AlertId(id), &source.labels);
        }
        let (index, mut scratch) = (inhibitor.index(), Scratch::default());
        let mut sources = index.query(|_| true, &mut scratch);
        let delivered = BTreeSet::from_iter(log.iter().flat_map(|(_, entry)| &*entry.firing));
        let is_target = |alert: &mut Alert| {
            let hash = alert.labels.nflog_hash();
            alert.is_resolved(self.now)
                && !delivered.contains(&hash)
                && !self.undelivered.contains(&hash)
                && !is_page(&alert.labels)
                && sources.inhibited_by(&alert.labels).is_some()
        };
        alerts.extract_if(.., is_target).collect()
    }
}

/// Returns whether an alert is that of a page by hand or of a job's reported failure. Alertmanager
/// cannot have ended either.
fn is_raised_from_record(labels: &Labels, config: &Config, records: &OnCallStore) -> bool {
    let is_of_heartbeat = labels.get("alertname") == Some(ALERT_NAME)
        && labels.get(NAME_LABEL).is_some_and(|name| records.has_heartbeat(name));
    // The other alerts of a heartbeat's name are those of senders that have failed.
    let is_failure = || {
        let mut heartbeats = config.extensions().heartbeats.as_slice().iter();
        heartbeats.find(|heartbeat| heartbeat.alert_labels == *labels).is_none_or(|heartbeat| {
            records.get(&heartbeat.id()).and_then(Sign::of).is_some_and(Sign::is_failure)
        })
    };
    is_page(labels) || (is_of_heartbeat && is_failure())
}

/// Returns the alerts whose page any recipient under a key lacks, ascending.
fn pages(entry: Option<&Notified>, pending: Option<&Pending>) -> Vec<u64> {
    let common = pending.into_iter().flat_map(|pending| &*pending.alerts);
    let deferred = entry.into_iter().flat_map(|entry| &entry.notes().deferred);
    sorted(common.chain(deferred.flat_map(|deferred| &deferred.pending)).copied().collect())
}

/// Removes all that the recipients of a stored record lack about the forgotten alerts. Returns the
/// pages that thereby count as abandoned.
fn remove_pages(
    record: &mut Entry,
    forgotten: &BTreeMap<u64, (Alert, Fate)>,
    now: Timestamp,
    retention: Duration,
) -> Vec<NotificationAlert> {
    let (mut entry, mut pending) = codec::decode_stored(record.clone(), false);
    let mut lost = pages(entry.as_ref(), pending.as_ref());
    lost.retain(|hash| forgotten.contains_key(hash));
    let mut deferred = entry.iter().flat_map(|entry| &entry.notes().deferred);
    let is_outdated =
        deferred.any(|deferred| deferred.outdated.iter().any(|hash| forgotten.contains_key(hash)));
    if lost.is_empty() && !is_outdated {
        return Vec::new();
    }
    let stays = |hash: u64| !forgotten.contains_key(&hash);
    if let Some(entry) = &mut entry {
        entry.notes_mut().deferred.retain_mut(|deferred| deferred.retain(stays));
    }
    if let Some(pending) = &mut pending {
        pending.alerts = pending.alerts.iter().copied().filter(|hash| stays(*hash)).collect();
    }
    let pending = pending.filter(|pending| !pending.alerts.is_empty());
    *record = codec::encode_stored(entry.as_ref(), pending.as_ref(), retention);
    let abandoned = lost.into_iter().filter_map(|hash| {
        let (alert, fate) = &forgotten[&hash];
        (*fate == Fate::Unknown)
            .then(|| NotificationAlert::new(alert.clone(), alert.labels.fingerprint(), hash, now))
    });
    abandoned.collect()
}

/// Keeps a record whose steps have opened incidents for nothing but forgotten alerts. Alertmanager
/// has not resolved those, so the group's next page needs another one. Its resolution closes all.
fn leave_incidents(
    record: &mut Entry,
    forgotten: &BTreeMap<u64, (Alert, Fate)>,
    (left_at, now): (Timestamp, Timestamp),
    retention: Duration,
) {
    let Some(incidents) = Incidents::read(&record.receiver_data) else { return };
    let (Some(entry), pending) = codec::decode_stored(record.clone(), false) else { return };
    // Alertmanager passes the data on, and resolves only the incident with the group's own key.
    let is_partly_resolved = entry.timestamp > left_at && incidents.has_numbered();
    let resolved = entry.resolved.iter().copied().filter(|_| is_partly_resolved);
    let open = sorted(entry.open().chain(resolved).collect());
    if open.is_empty() || !open.iter().all(|hash| forgotten.contains_key(hash)) {
        return;
    }
    let mut entry = entry.with_unconfirmed(next(entry.timestamp), &open);
    entry.expires_at = now + OPEN_INCIDENTS_LIFE;
    incidents.and_another().write(&mut entry.data);
    *record = codec::encode_stored(Some(&entry), pending.as_ref(), retention);
}
