//! Tries single notifications again between the flushes of their groups.

use super::FLUSHES_PER_CALL_MAX;
use crate::{
    alert::firing::Cause,
    delivery::Finished,
    engine::{
        Engine,
        dispatcher::{self, retries::Subject},
        on_call,
        parts::Parts,
    },
    nflog::Key,
    on_call::record::{Content, Id},
    time::Now,
};

impl Engine {
    /// Tries the notification of a group or a fallback digest again.
    pub(super) fn retry(&mut self, now: Now, key: Key) {
        self.notifier.hasten_digest(now.instant, &key);
        self.dispatcher.retries.add(now.instant, Subject::Notification(key));
    }

    /// Notes a refusal, or retries the earlier ones of an account that has accepted a message.
    #[inline]
    pub(super) fn retry_refused(&mut self, now: Now, finished: &Finished) {
        let job = || self.notifier.deliveries().job_for(&finished.plan);
        let account = || job().rate_limit_scope(now.wall);
        if let Some(keys) = self.dispatcher.retries.on_finished(finished, account) {
            keys.into_iter().for_each(|key| self.retry(now, key));
        }
    }

    /// Resumes the calls that an acknowledgement has suspended, if a record is about its end.
    pub(super) fn resume_calls(&mut self, now: Now, id: &Id) {
        let record = self.records.get(id).filter(|_| !self.state.config().limits.is_empty());
        let (end, alerts) = match (id, record.map(|it| &it.content)) {
            (_, Some(Content::Acknowledgement(it))) => (it.ends_at, &*it.alerts),
            (Id::AcknowledgedFiring(hash, _), Some(Content::AcknowledgedFiring(end)))
                if end.cause == Cause::Released =>
            {
                (now.wall, core::slice::from_ref(hash))
            }
            _ => return,
        };
        // By the clock of a peer, the end can lie a moment ahead.
        let at = now.instant + end.since(now.wall);
        alerts.iter().for_each(|hash| self.dispatcher.retries.add(at, Subject::Calls(*hash)));
    }

    /// Submits a batch of the retries that are due.
    #[cold]
    pub(super) fn retry_due(&mut self, now: Now) {
        let config = self.state.config().clone();
        for _ in 0..FLUSHES_PER_CALL_MAX {
            let Parts { mut cx, dispatcher, .. } = self.parts(now);
            let Some((id, key)) = dispatcher.retries.pop_due(&cx.state) else { break };
            let is_current = cx.has_group(id, &key) && !cx.is_left_to_twin(id, &key.receiver);
            let to = config.receiver(&key.receiver).zip(config.integration(&key));
            let Some((receiver, integration)) = to.filter(|_| is_current) else { continue };
            cx.mark_refired(id);
            let flush = dispatcher::preview(&mut cx.state, cx.log, &config, id, now.wall);
            let alerts = on_call::select(&mut cx, id, receiver, now.wall);
            if !alerts.is_empty() {
                let submission =
                    dispatcher.step_notification(&cx.state, (id, &flush), receiver, &alerts);
                self.submit(now, &submission, core::slice::from_ref(integration));
            }
        }
    }
}
