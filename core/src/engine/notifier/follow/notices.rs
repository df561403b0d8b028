//! `notify_acknowledged`: one message about an acknowledgement to each integration that has got
//! its alerts. The member that created it sends first, and a shared record stops the others.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use super::{handoffs, has_ended, hash_of};
use crate::{
    delivery::{Basis, End, Failure, Finished, Plan},
    engine::{context::Context, notifier::Notifier, submission::side_plan},
    id::{AlertId, DeliveryId},
    label::{Labels, Severity},
    nflog::{Decision, Key, Reason, SkipReason, Value, hashes::has},
    notify::{Integration, News, NewsKind, NotificationAlert, notice},
    on_call::{
        Acknowledgement,
        record::{Content, Id},
    },
    template::subject_of,
    time::Instant,
};

/// How long after an acknowledgement its notices are tried. Their records last four times as long.
pub(super) const NOTICE_TIMEOUT: Duration = Duration::from_secs(15 * 60);

/// Maximum characters of an author in a text. The rest is cut off.
const NAME_CHARS_MAX: usize = 64;

/// The notices that wait, and those that are being sent.
#[derive(Debug, Default)]
pub(super) struct Notices {
    /// The IDs of acknowledgements, by the time of this member's turn.
    due: BTreeSet<(Instant, Arc<str>)>,
    running: BTreeMap<DeliveryId, Notice>,
}

#[derive(Debug)]
pub(super) enum Subject {
    /// The acknowledgement with this ID.
    Acknowledgement(Arc<str>),
    Handoff {
        schedule: Arc<str>,
        person: Arc<str>,
    },
}

#[derive(Debug)]
struct Notice {
    subject: Subject,
    record: Id,
    /// The integration's data, which names the recipients that an attempt has missed.
    stored: BTreeMap<String, Value>,
}

impl Notifier {
    pub(super) fn schedule_notices(
        &mut self,
        cx: &Context<'_>,
        of: &Acknowledgement,
        is_own: bool,
    ) {
        let now = cx.state.now;
        if cx.state.config.has_notices() && now.wall.since(of.starts_at) < NOTICE_TIMEOUT {
            let turn =
                cx.cluster.filter(|it| !is_own && it.has_company()).map(|it| it.position() + 1);
            let at = now.instant + self.peer_timeout.saturating_mul(turn.unwrap_or(0) as u32);
            self.following.notices.due.insert((at, of.id.clone()));
            self.following.wake_at(at);
        }
    }

    /// Opens the notices of one acknowledgement that is due.
    pub(super) fn send_notices(&mut self, cx: &mut Context<'_>) {
        let (now, due) = (cx.state.now.instant, &mut self.following.notices.due);
        if due.first().is_some_and(|it| it.0 <= now)
            && let Some((_, id)) = due.pop_first()
        {
            if !cx.is_synced {
                due.insert((now + Duration::from_secs(1), id));
            } else if let Some(acknowledgement) = cx.records.acknowledgements().get(&id).cloned() {
                self.open_notices(cx, &acknowledgement);
            }
        }
        if let Some(&(at, _)) = self.following.notices.due.first() {
            self.following.wake_at(at.max(now));
        }
    }

    fn open_notices(&mut self, cx: &mut Context<'_>, of: &Acknowledgement) {
        let (now, config) = (cx.state.now, cx.state.config);
        let mut notices = BTreeMap::new();
        for (key, alerts) in self.informed(cx, of) {
            let own = config.integration(&key);
            let Some((own, settings)) = own.and_then(|it| Some((it, notice::settings(&it.kind)?)))
            else {
                continue;
            };
            let group = if settings.is_per_group { &key.group_key } else { "" };
            let hash =
                hash_of(&[&key.receiver, &key.integration, &format!("{}", key.index), group]);
            let integration = Integration { kind: settings.kind, ..Integration::clone(own) };
            notices.entry(hash).or_insert((key, integration, BTreeSet::new())).2.extend(alerts);
        }
        let timeout = (of.starts_at + NOTICE_TIMEOUT).since(now.wall).min(NOTICE_TIMEOUT);
        for (hash, (key, integration, alerts)) in notices {
            let record = Id::Notice(hash, of.id.clone());
            if cx.records.get(&record).is_some() || timeout.is_zero() {
                continue;
            }
            let mut notification = self.notification_of(cx, &key, &Vec::from_iter(alerts));
            notification.alerts = annotate(&notification.alerts, of);
            // Services that drop duplicates then drop those of other members too.
            notification.tick = of.starts_at;
            let plan = side_plan(now, notification, Arc::new(integration), timeout);
            self.open_notice(plan, Subject::Acknowledgement(of.id.clone()), record);
        }
    }

    /// Opens the delivery of a notice, which writes `record` when it succeeds.
    pub(super) fn open_notice(&mut self, plan: Plan, subject: Subject, record: Id) {
        let notice = Notice { subject, record, stored: BTreeMap::new() };
        self.following.notices.running.insert(self.deliveries.open(plan.due, plan), notice);
    }

    /// Returns the acknowledged alerts that were delivered under each key that wants notices.
    fn informed(&self, cx: &Context<'_>, of: &Acknowledgement) -> BTreeMap<Key, Vec<AlertId>> {
        let (config, mut found) = (cx.state.config, BTreeMap::<Key, Vec<AlertId>>::new());
        let digests = self.digest_keys(cx);
        for (id, entry) in cx.state.alerts.iter().filter(|it| has(&of.alerts, it.1.nflog_hash)) {
            let hash = entry.nflog_hash;
            if entry.alert.is_resolved(cx.state.now.wall) || has_ended(cx, &of.id, hash) {
                continue;
            }
            for key in cx.log.alert_keys(config, entry).chain(digests.iter().map(|it| it.1.clone()))
            {
                // A person can be faster than the response to the notification.
                let is_in_flight = self.open.get(&key).is_some_and(|it| it.failed_at.is_none())
                    && cx.log.pending(&key).is_some_and(|it| has(&it.sent, hash));
                let has_got = is_in_flight || cx.log.get(&key).is_some_and(|it| it.fires(hash));
                if has_got && config.wants_notices(&key.receiver) {
                    found.entry(key).or_default().push(id);
                }
            }
        }
        found
    }

    pub(in crate::engine::notifier) fn is_notice(&self, id: DeliveryId) -> bool {
        self.following.notices.running.contains_key(&id)
    }

    pub(super) fn is_handoff(&self, id: DeliveryId) -> bool {
        let notice = self.following.notices.running.get(&id);
        notice.is_some_and(|it| matches!(it.subject, Subject::Handoff { .. }))
    }

    /// Sends a notice, unless it is out of date or a peer has sent it.
    #[cold]
    pub(in crate::engine::notifier) fn decide_notice(&mut self, cx: &Context<'_>, id: DeliveryId) {
        let (now, all) = (cx.state.now, cx.records.acknowledgements());
        let (notice, Some(plan)) = (&self.following.notices.running[&id], self.deliveries.plan(id))
        else {
            return;
        };
        let mut news = News::default();
        let is_current = match &notice.subject {
            Subject::Acknowledgement(id) => all.get(id).is_some_and(|it| {
                news.kind = NewsKind::Acknowledgement;
                news.acknowledged =
                    it.alerts.iter().map(|hash| (*hash, it.created_by.clone())).collect();
                cx.state.config.wants_notices(&plan.log_key.receiver) && all.is_active(it, now.wall)
            }),
            Subject::Handoff { schedule, person } => {
                news.kind = NewsKind::Handoff;
                let roster = cx.schedule().roster();
                roster.schedules.get(schedule).and_then(|it| roster.on_call(it, now.wall))
                    == Some(person)
            }
        };
        let is_sent = match notice.subject {
            Subject::Acknowledgement(_) => cx.records.get(&notice.record).is_some(),
            Subject::Handoff { .. } => {
                handoffs::is_sent(cx, &notice.record, plan.notification.tick)
            }
        };
        let is_due = is_current && !self.is_stopping && !is_sent;
        let decision = match is_due {
            true => Decision::Notify(Reason::Unknown),
            false => Decision::Skip(SkipReason::NothingFiring),
        };
        self.deliveries.set_news(id, news);
        let basis = Basis { wall: now.wall, entry: None };
        self.deliveries.decided(now.instant, id, basis, decision, notice.stored.clone());
    }

    /// Keeps a retry from the recipients that have got the notice.
    pub(in crate::engine::notifier) fn on_notice_failed(
        &mut self,
        id: DeliveryId,
        failure: Failure,
    ) {
        if let Some((notice, partial)) =
            self.following.notices.running.get_mut(&id).zip(failure.partial)
        {
            notice.stored = partial.1;
        }
    }

    #[cold]
    pub(in crate::engine::notifier) fn end_notice(&mut self, cx: &mut Context<'_>, it: &Finished) {
        let (now, notice) = (cx.state.now.wall, self.following.notices.running.remove(&it.id));
        if let (Some(notice), End::Delivered(_)) = (notice, &it.end) {
            cx.records.write(now, notice.record, now + NOTICE_TIMEOUT * 4, Content::Notice);
        }
    }

    /// Ends the notices that wait for a retry. The next process continues them.
    pub(super) fn stop_notices(&mut self) {
        self.following.notices.running.keys().for_each(|id| self.deliveries.decide_now(*id));
    }
}

/// Adds the author and the text of the notice to the annotations of alerts.
fn annotate(alerts: &[NotificationAlert], of: &Acknowledgement) -> Arc<[NotificationAlert]> {
    let first = alerts.iter().map(|it| &it.alert.labels).min_by_key(|it| Severity::of(it));
    let subject = first.map(subject_of).unwrap_or_default();
    let mut text = format!("{} acknowledged {subject}", printable(&of.created_by));
    if alerts.len() > 1 {
        text += &format!(" and {} more", alerts.len() - 1);
    }
    text += ".";
    let added = [(notice::TEXT_ANNOTATION, &*text), ("acknowledged_by", &*of.created_by)];
    let annotated = alerts.iter().cloned().map(|mut copy| {
        let all: BTreeMap<_, _> = copy.alert.annotations.iter().chain(added).collect();
        copy.alert.annotations = Labels::from_pairs(all);
        copy
    });
    annotated.collect()
}

/// Returns the start of a name, without control characters.
pub(super) fn printable(name: &str) -> String {
    name.trim().chars().filter(|it| !it.is_control()).take(NAME_CHARS_MAX).collect()
}
