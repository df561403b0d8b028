//! Acknowledgements and escalations.

use alloc::{boxed::Box, string::ToString as _, vec::Vec};

use campana_base::{id::GroupId, time::Now};
use campana_config::Receiver;
use campana_dispatch::{
    dispatcher,
    on_call::{Selection, acknowledge, escalate, submissions},
    pipeline::Flush,
    submission::Submission,
};
use campana_gossip::Source;
use campana_model::{
    nflog,
    on_call::{AcknowledgementDraft, AcknowledgementError, Escalated, EscalationDraft, record},
};
use campana_snapshot::request::{RequestError, Response};
use campana_storage::history::audit::ACKNOWLEDGE;

use super::FLUSHES_PER_CALL_MAX;
use crate::engine::{
    Engine, Handled, access, observation::Observation, parts::Parts, phase::Scope,
};

/// The notification for the receiver of an escalation step.
pub(super) struct StepSubmission<'c> {
    pub(super) submission: Submission,
    pub(super) receiver: &'c Receiver,
}

impl Engine {
    pub(in crate::engine) fn acknowledge(
        &mut self,
        now: Now,
        draft: &AcknowledgementDraft,
    ) -> Result<Handled, RequestError> {
        if let Some(earlier) =
            submissions::screen_alerts(now.wall, draft, &self.state, &self.records)?
        {
            return Ok(Handled::Journaled(Ok(earlier), "the form was applied"));
        }
        let created = acknowledge::create(now.wall, draft, &mut self.state, &mut self.records);
        let new = created.map_err(|error| match error {
            AcknowledgementError::NoAlerts => RequestError::NothingToAcknowledge,
            error => RequestError::Invalid(error.to_string()),
        })?;
        self.auditor.on_acknowledgement_changed(ACKNOWLEDGE, &new);
        Ok(Handled::Journaled(Ok(Response::Acknowledged(new.id)), "the alerts were acknowledged"))
    }

    pub(in crate::engine) fn expire_acknowledgement(&mut self, now: Now, id: &str) -> Handled {
        let only = self.auditor.take_releasable();
        let result = acknowledge::expire(now.wall, id, only.as_deref(), &mut self.records);
        if let Ok(Some(ended)) = &result {
            self.auditor.on_acknowledgement_changed(access::EXPIRE_ACKNOWLEDGEMENT, ended);
        }
        let result = match result {
            Ok(Some(_)) => Ok(Response::AcknowledgementExpired),
            Ok(None) => Ok(Response::AlreadyEnded),
            Err(_) => Err(RequestError::NotFound),
        };
        Handled::Journaled(result, "the acknowledgement was expired")
    }

    pub(in crate::engine) fn escalate(
        &mut self,
        now: Now,
        draft: &EscalationDraft,
    ) -> Result<Handled, RequestError> {
        let alerts = &draft.selection;
        if let Some(earlier) =
            submissions::screen_alerts(now.wall, alerts, &self.state, &self.records)?
        {
            return Ok(Handled::Journaled(Ok(earlier), "the form was applied"));
        }
        let id =
            alerts.submission.as_ref().map_or_else(|| self.state.next_id(), |form| form.id.clone());
        let created = escalate::create(&mut self.parts(now).cx, id, draft);
        let escalate::Created { record, steps, ended } =
            created.map_err(RequestError::Escalation)?;
        self.auditor.on_escalated(&record);
        for acknowledgement in &ended {
            self.auditor
                .on_acknowledgement_changed(access::EXPIRE_ACKNOWLEDGEMENT, acknowledgement);
        }
        let response = Response::Escalated(Box::new(Escalated { id: record.id.clone(), steps }));
        Ok(Handled::Journaled(Ok(response), "the alerts were escalated"))
    }

    /// Merges a recorded on-call record, as if a peer had sent it.
    pub(crate) fn replay_record(&mut self, now: Now, key: &nflog::Key, entry: &nflog::Entry) {
        self.merge_entry(now, key.clone(), entry.clone(), Source::Stream);
        // History does not record the counts and responders that a manual escalation starts.
        let stored = record::Id::decode(key).and_then(|id| self.records.get(&id));
        let content = stored.map(|record| record.content.clone());
        if let Some(record::Content::ManualEscalation(escalation)) = content {
            escalate::start(&mut self.parts(now).cx, &escalation);
        }
        self.drain(now, Scope::Changes);
    }

    /// Withdraws the pages of alerts that were just acknowledged, and records the acknowledgements
    /// that have run out.
    pub(in crate::engine) fn follow_acknowledgements(&mut self, now: Now) {
        if let Some(hashes) = self.on_call.take_acknowledged() {
            self.nflog.mark_refired(now.wall, |_| true);
            let Parts { mut cx, notifier, .. } = self.parts(now);
            notifier.withdraw_acknowledged(&mut cx, hashes);
        }
        while let Some(expired) = self.on_call.pop_expired(now.wall, &self.records) {
            self.report(now, &Observation::AcknowledgementEnded(&expired));
            self.resume_calls(now, &record::Id::Acknowledgement(expired.id.clone()));
        }
    }

    /// Submits a batch of the escalation steps that fall due between flushes.
    pub(in crate::engine) fn escalate_due(&mut self, now: Now) {
        let config = self.state.config().clone();
        for _ in 0..FLUSHES_PER_CALL_MAX {
            let Parts { mut cx, on_call, .. } = self.parts(now);
            let Some(id) = on_call.pop_due(&mut cx.state, cx.records) else { break };
            self.check_held_members(now, id);
            let Parts { mut cx, on_call, .. } = self.parts(now);
            // The group's own flush is due and will send the steps. If they were submitted here,
            // that flush would find them in flight, and the group would flush once more.
            if cx.state.groups.is_due(now.instant, id) {
                continue;
            }
            cx.mark_refired(id);
            let flush = dispatcher::preview(&mut cx.state, cx.log, &config, id, now.wall);
            let steps = on_call.overdue_steps(&mut cx, &config, id, &flush);
            // An alert that has expired gets no step, which a replay must know even after a crash.
            let resolved = dispatcher::resolved_members(&cx.state, id, now.wall);
            self.report(now, &Observation::Resolved(&resolved));
            for step in self.step_submissions(now, id, &flush, steps) {
                self.submit(now, &step.submission, &step.receiver.integrations);
            }
        }
    }

    /// Builds the notifications of the receivers of steps, and withdraws those without alerts.
    pub(super) fn step_submissions<'c>(
        &mut self,
        now: Now,
        id: GroupId,
        flush: &Flush<'_>,
        steps: Vec<Selection<'c>>,
    ) -> Vec<StepSubmission<'c>> {
        let mut submissions = Vec::new();
        for Selection { receiver, alerts } in steps {
            if alerts.is_empty() || receiver.integrations.is_empty() {
                self.withdraw(now, id, Some(receiver));
                continue;
            }
            let Parts { cx, dispatcher, .. } = self.parts(now);
            let submission = dispatcher.step_notification(&cx.state, id, flush, receiver, &alerts);
            submissions.push(StepSubmission { submission, receiver });
        }
        submissions
    }
}
