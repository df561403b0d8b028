//! `notify_acknowledged`: one message about an acknowledgement to each integration that has got
//! its alerts. The member that created it sends first.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{id::AlertId, time::Instant};
use campana_integrations::{Integration, NotificationAlert, notice};
use campana_labels::{Labels, Severity};
use campana_model::{
    nflog::{Key, hashes::has},
    on_call::{Acknowledgement, record::Id},
};
use campana_template::subject_of;

use super::running::{NOTICE_TIMEOUT, Notice, Subject};
use crate::{
    context::Context,
    delivery::Role,
    notifier::facts::{
        due::DigestKey,
        messages::{has_ended, notification_of, printable},
    },
    sender::hash_of,
    submission::side_plan,
};

/// How often a notice checks whether the state of the peers has arrived.
const SYNC_RECHECK: Duration = Duration::from_secs(1);

/// The acknowledgements whose notices wait for this member's turn.
#[derive(Debug, Default)]
pub(crate) struct Announcements {
    /// Their IDs, by the time of that turn.
    due: BTreeSet<(Instant, Arc<str>)>,
}

/// The acknowledged alerts that one message names.
struct Addressed {
    /// A key under which the integration has got some of them.
    key: Key,
    /// The integration, with the settings for notices.
    integration: Integration,
    alerts: BTreeSet<AlertId>,
}

impl Announcements {
    pub(crate) fn next_at(&self) -> Option<Instant> {
        self.due.first().map(|(at, _)| *at)
    }

    /// Schedules the notices of a recent acknowledgement, and returns their time. `is_own` says
    /// that this member has created it.
    pub(crate) fn schedule(
        &mut self,
        cx: &Context<'_>,
        acknowledgement: &Acknowledgement,
        is_own: bool,
        peer_timeout: Duration,
    ) -> Option<Instant> {
        let now = cx.state.now;
        let is_recent = now.wall.since(acknowledgement.starts_at) < NOTICE_TIMEOUT;
        if !cx.state.config.has_notices() || !is_recent {
            return None;
        }
        let members_before = match cx.cluster {
            Some(cluster) if !is_own && cluster.has_company() => cluster.position() + 1,
            _ => 0,
        };
        let at = now.instant + peer_timeout.saturating_mul(members_before as u32);
        self.due.insert((at, acknowledgement.id.clone()));
        Some(at)
    }

    /// Takes one acknowledgement whose notices are due.
    pub(crate) fn take_due(&mut self, cx: &Context<'_>) -> Option<Arc<Acknowledgement>> {
        let now = cx.state.now.instant;
        if self.next_at()? > now {
            return None;
        }
        let (_, id) = self.due.pop_first()?;
        if !cx.is_synced {
            self.due.insert((now + SYNC_RECHECK, id));
            return None;
        }
        cx.records.acknowledgements().get(&id).cloned()
    }
}

/// Returns the acknowledged alerts that were delivered under each key that wants notices.
///
/// A person can be faster than the response to the notification, so the alerts of a delivery that
/// `is_in_first_attempt` count too.
pub(crate) fn informed(
    cx: &Context<'_>,
    acknowledgement: &Acknowledgement,
    digests: &[DigestKey<'_>],
    is_in_first_attempt: impl Fn(&Key) -> bool,
) -> BTreeMap<Key, Vec<AlertId>> {
    let config = cx.state.config;
    let mut found = BTreeMap::<Key, Vec<AlertId>>::new();
    for (id, entry) in cx.state.alerts.iter() {
        let hash = entry.nflog_hash;
        let is_covered = has(&acknowledgement.alerts, hash)
            && !entry.alert.is_resolved(cx.state.now.wall)
            && !has_ended(cx, &acknowledgement.id, hash);
        if !is_covered {
            continue;
        }
        let digest_keys = digests.iter().map(|digest| digest.key.clone());
        for key in cx.log.alert_keys(config, entry).chain(digest_keys) {
            let is_in_flight = is_in_first_attempt(&key)
                && cx.log.pending(&key).is_some_and(|pending| has(&pending.sent, hash));
            let has_alert = is_in_flight || cx.log.get(&key).is_some_and(|last| last.fires(hash));
            if has_alert && config.wants_notices(&key.receiver) {
                found.entry(key).or_default().push(id);
            }
        }
    }
    found
}

/// Returns the notices of an acknowledgement that no member has sent to the [`informed`] keys.
pub(crate) fn notices(
    cx: &mut Context<'_>,
    acknowledgement: &Acknowledgement,
    informed: BTreeMap<Key, Vec<AlertId>>,
    external_url: &Arc<str>,
) -> Vec<Notice> {
    let now = cx.state.now;
    let mut messages = BTreeMap::new();
    for (key, alerts) in informed {
        let Some(own) = cx.state.config.integration(&key) else { continue };
        let Some(settings) = notice::settings(&own.kind) else { continue };
        let group = if settings.is_per_group { &key.group_key } else { "" };
        let hash = hash_of(&[&key.receiver, &key.integration, &format!("{}", key.index), group]);
        let integration = Integration { kind: settings.kind, ..Integration::clone(own) };
        let message = Addressed { key, integration, alerts: BTreeSet::new() };
        messages.entry(hash).or_insert(message).alerts.extend(alerts);
    }
    let timeout = (acknowledgement.starts_at + NOTICE_TIMEOUT).since(now.wall).min(NOTICE_TIMEOUT);
    let mut notices = Vec::new();
    for (hash, Addressed { key, integration, alerts }) in messages {
        let record = Id::Notice(hash, acknowledgement.id.clone());
        if cx.records.get(&record).is_some() || timeout.is_zero() {
            continue;
        }
        let mut notification = notification_of(cx, &key, &Vec::from_iter(alerts), external_url);
        notification.alerts = annotate(&notification.alerts, acknowledgement);
        // Services that drop duplicates then drop those of other members too.
        notification.tick = acknowledgement.starts_at;
        let plan = side_plan(now, Role::Notice, notification, Arc::new(integration), timeout);
        let subject = Subject::Acknowledgement(acknowledgement.id.clone());
        notices.push(Notice { plan, subject, record });
    }
    notices
}

/// Adds the author and the text of the notice to the annotations of alerts.
fn annotate(
    alerts: &[NotificationAlert],
    acknowledgement: &Acknowledgement,
) -> Arc<[NotificationAlert]> {
    let author = &*acknowledgement.created_by;
    let labels = alerts.iter().map(|copy| &copy.alert.labels);
    let most_severe = labels.min_by_key(|labels| Severity::of(labels));
    let subject = most_severe.map(subject_of).unwrap_or_default();
    let mut text = format!("{} acknowledged {subject}", printable(author));
    if alerts.len() > 1 {
        text += &format!(" and {} more", alerts.len() - 1);
    }
    text += ".";
    let added = [(notice::TEXT_ANNOTATION, &*text), ("acknowledged_by", author)];
    let annotated = alerts.iter().cloned().map(|mut copy| {
        let all: BTreeMap<_, _> = copy.alert.annotations.iter().chain(added).collect();
        copy.alert.annotations = Labels::from_pairs(all);
        copy
    });
    annotated.collect()
}
