//! The notices that are being sent.

use alloc::{collections::BTreeMap, sync::Arc};
use core::time::Duration;

use campana_base::{id::DeliveryId, time::Timestamp};
use campana_integrations::{News, NewsKind};
use campana_model::{
    alert::firing::POST_SPREAD,
    nflog::{Decision, Reason, SkipReason},
    on_call::record::{Content, Id},
};

use crate::{
    context::Context,
    delivery::{Basis, Deliveries, End, Failure, Finished, Plan},
    notifier::facts::audience::IntegrationData,
};

/// How long after its event a notice is tried. Its record lasts four times as long.
pub(super) const NOTICE_TIMEOUT: Duration = Duration::from_secs(15 * 60);

/// The open deliveries of notices.
#[derive(Debug, Default)]
pub(crate) struct Notices {
    running: BTreeMap<DeliveryId, Running>,
}

/// A notice to one integration that is to be sent.
pub(crate) struct Notice {
    pub(super) plan: Plan,
    pub(super) subject: Subject,
    /// The record that says that a member has sent it.
    pub(super) record: Id,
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
struct Running {
    subject: Subject,
    record: Id,
    /// The integration's data, which names the recipients that an attempt has missed.
    data: IntegrationData,
}

impl Notices {
    pub(crate) fn open(&mut self, deliveries: &mut Deliveries, notice: Notice) {
        let Notice { plan, subject, record } = notice;
        let id = deliveries.open(plan.due, plan);
        self.running.insert(id, Running { subject, record, data: IntegrationData::new() });
    }

    /// Sends a notice, unless it is out of date or a peer has sent it.
    #[cold]
    pub(crate) fn decide(
        &self,
        cx: &Context<'_>,
        deliveries: &mut Deliveries,
        id: DeliveryId,
        is_stopping: bool,
    ) {
        let now = cx.state.now;
        let Some(plan) = deliveries.plan(id) else { return };
        let Running { subject, record, data } = &self.running[&id];
        let mut news = News::default();
        let is_due = match subject {
            Subject::Acknowledgement(id) => {
                let all = cx.records.acknowledgements();
                let is_active = all.get(id).is_some_and(|acknowledgement| {
                    let author = &acknowledgement.created_by;
                    news.kind = NewsKind::Acknowledgement;
                    news.acknowledged =
                        acknowledgement.alerts.iter().map(|hash| (*hash, author.clone())).collect();
                    all.is_active(acknowledgement, now.wall)
                });
                is_active
                    && cx.state.config.wants_notices(&plan.log_key.receiver)
                    && cx.records.get(record).is_none()
            }
            Subject::Handoff { schedule, person } => {
                news.kind = NewsKind::Handoff;
                let roster = cx.schedule().roster();
                let schedule = roster.schedules.get(schedule);
                let on_call = schedule.and_then(|schedule| roster.on_call(schedule, now.wall));
                on_call == Some(person) && !is_handoff_sent(cx, record, plan.notification.tick)
            }
        };
        let decision = if is_due && !is_stopping {
            Decision::Notify(Reason::Unknown)
        } else {
            Decision::Skip(SkipReason::ObsoleteNotice)
        };
        deliveries.set_news(id, news);
        let basis = Basis { wall: now.wall, entry: None };
        deliveries.decided(now.instant, id, basis, decision, data.clone());
    }

    /// Keeps a retry from the recipients that have got the notice.
    pub(crate) fn on_failed_attempt(&mut self, id: DeliveryId, failure: Failure) {
        if let Some(notice) = self.running.get_mut(&id)
            && let Some((_, data)) = failure.partial
        {
            notice.data = data;
        }
    }

    /// Writes the record of a notice that was delivered.
    #[cold]
    pub(crate) fn on_finished(&mut self, cx: &mut Context<'_>, finished: &Finished) {
        let now = cx.state.now.wall;
        if let Some(notice) = self.running.remove(&finished.id)
            && matches!(finished.end, End::Delivered(_))
        {
            cx.records.write(now, notice.record, now + NOTICE_TIMEOUT * 4, Content::Notice);
        }
    }

    /// Has the notices that wait for a retry decided, which ends them at a shutdown. The next
    /// process continues them.
    pub(crate) fn stop(&self, deliveries: &mut Deliveries) {
        for id in self.running.keys() {
            deliveries.decide_now(*id);
        }
    }
}

/// Returns whether a member has sent the message of a handoff `at` a time.
///
/// Unscheduled handoffs to one person share a record, so one from before this handoff does not
/// count. Members may see the handoff up to `POST_SPREAD` apart.
pub(super) fn is_handoff_sent(cx: &Context<'_>, record: &Id, at: Timestamp) -> bool {
    cx.records.get(record).is_some_and(|record| record.timestamp + POST_SPREAD >= at)
}
