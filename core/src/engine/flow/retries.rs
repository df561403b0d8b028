//! Retries between flushes.

use campana_base::time::Now;
use campana_config::Config;
use campana_dispatch::{
    delivery::Finished,
    dispatcher,
    dispatcher::retries::{Retry, Subject},
    on_call,
};
use campana_model::{alert::firing, nflog, on_call::record};

use super::FLUSHES_PER_CALL_MAX;
use crate::engine::{Engine, parts::Parts, phase::Scope};

impl Engine {
    /// Tries the notification of a group or a fallback digest again.
    fn retry(&mut self, now: Now, key: nflog::Key) {
        self.notifier.hasten_digest(now.instant, &key);
        self.dispatcher.retries.add(now.instant, Subject::Notification(key));
    }

    /// Retries all failed requests after a reload. Even with the same configuration, the
    /// correction can be in a template or a secret file.
    pub(in crate::engine) fn retry_failed(&mut self, now: Now, old: &Config) {
        let Parts { cx, notifier, .. } = self.parts(now);
        for key in notifier.retry_failed(&cx, old) {
            self.dispatcher.retries.add(now.instant, Subject::Step(key.clone()));
            self.retry(now, key);
        }
        self.drain(now, Scope::Deliveries);
    }

    /// Notes a refusal, or retries the earlier ones of an account that has accepted a message.
    #[inline]
    pub(super) fn retry_refused(&mut self, now: Now, finished: &Finished) {
        let job = || self.notifier.deliveries().job_for(&finished.plan);
        let account = || job().rate_limit_scope(now.wall);
        if let Some(keys) = self.dispatcher.retries.on_finished(finished, account) {
            for key in keys {
                self.retry(now, key);
            }
        }
    }

    /// Resumes the calls that an acknowledgement has suspended, if a record is about its end.
    pub(super) fn resume_calls(&mut self, now: Now, id: &record::Id) {
        if self.state.config().limits.is_empty() {
            return;
        }
        let Some(record) = self.records.get(id) else { return };
        let (end, alerts) = match (id, &record.content) {
            (_, record::Content::Acknowledgement(acknowledgement)) => {
                (acknowledgement.ends_at, &*acknowledgement.alerts)
            }
            (record::Id::AcknowledgedFiring(hash, _), record::Content::AcknowledgedFiring(end))
                if end.cause == firing::Cause::Released =>
            {
                (now.wall, core::slice::from_ref(hash))
            }
            _ => return,
        };
        // By the clock of a peer, the end can lie a moment ahead.
        let at = now.instant + end.since(now.wall);
        for &hash in alerts {
            self.dispatcher.retries.add(at, Subject::Calls(hash));
        }
    }

    /// Submits a batch of the retries that are due.
    #[cold]
    pub(super) fn retry_due(&mut self, now: Now) {
        let config = self.state.config().clone();
        for _ in 0..FLUSHES_PER_CALL_MAX {
            let Parts { mut cx, dispatcher, notifier, .. } = self.parts(now);
            let Some(Retry { group: id, key, is_redial }) = dispatcher.retries.pop_due(&cx.state)
            else {
                break;
            };
            // A later group with the same key keeps its `group_wait`.
            let is_due = cx.state.groups.has_flushed(id) || !cx.log.backlog(&key).is_empty();
            let is_current =
                is_due && cx.has_group(id, &key) && !cx.is_left_to_twin(id, &key.receiver);
            if !is_current {
                continue;
            }
            let Some(receiver) = config.receiver(&key.receiver) else { continue };
            let Some(integration) = config.integration(&key) else { continue };
            cx.mark_refired(id);
            let flush = dispatcher::preview(&mut cx.state, cx.log, &config, id, now.wall);
            let alerts = on_call::select(&mut cx, id, receiver, now.wall);
            if !alerts.is_empty() {
                let submission =
                    dispatcher.step_notification(&cx.state, id, &flush, receiver, &alerts);
                if is_redial {
                    notifier.submit_redial(&mut cx, &key, &submission, integration);
                } else {
                    notifier.submit(&mut cx, &submission, integration);
                }
            }
        }
    }
}
