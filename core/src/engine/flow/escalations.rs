//! Acknowledgements and escalations.

use alloc::{boxed::Box, string::ToString as _, sync::Arc, vec::Vec};

use campana_base::{id::GroupId, time::Now};
use campana_config::Receiver;
use campana_dispatch::{
    dispatcher, notifier,
    on_call::{Selection, acknowledge, escalate, hand_pages, submissions},
    pipeline::Flush,
    submission::Submission,
};
use campana_gossip::Source;
use campana_model::{
    nflog,
    on_call::{
        AcknowledgementDraft, AcknowledgementError, Escalated, EscalatedStep, EscalationDraft,
        EscalationError, record,
    },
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
        let id = self.request_id(draft);
        let mut cx = self.parts(now).cx;
        let created = acknowledge::create(&mut cx, id, draft);
        let open_pages = hand_pages::passed_over(&cx, draft);
        let new = match created {
            Ok(new) => new,
            Err(AcknowledgementError::NoAlerts) if open_pages.is_empty() => {
                return Err(RequestError::NothingToAcknowledge);
            }
            Err(AcknowledgementError::NoAlerts) => {
                return Err(RequestError::OnlyPagesMatch(open_pages));
            }
            Err(error) => return Err(RequestError::Invalid(error.to_string())),
        };
        self.auditor.on_acknowledgement_changed(ACKNOWLEDGE, &new);
        let response = if open_pages.is_empty() {
            Response::Acknowledged(new.id)
        } else {
            Response::AcknowledgedWithoutPages { id: new.id, open_pages }
        };
        Ok(Handled::Journaled(Ok(response), "the alerts were acknowledged"))
    }

    /// Returns the ID of the form that has sent a request, or else a new one.
    fn request_id(&mut self, draft: &AcknowledgementDraft) -> Arc<str> {
        draft.submission.as_ref().map_or_else(|| self.state.next_id(), |form| form.id.clone())
    }

    /// Ends an acknowledgement, or only its `parts`: see `Request::ExpireAcknowledgementParts`.
    pub(in crate::engine) fn expire_acknowledgement(
        &mut self,
        now: Now,
        id: &str,
        parts: Option<&[Option<Arc<str>>]>,
    ) -> Handled {
        let mut only = self.auditor.take_releasable();
        if let Some((parts, stored)) = parts.zip(self.records.acknowledgements().get(id)) {
            let pages = self.records.hand_pages();
            only.get_or_insert_with(|| stored.alerts.to_vec())
                .retain(|hash| parts.contains(&pages.of_alert(*hash).map(|page| page.id.clone())));
        }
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
        let EscalationDraft { selection, receiver } = draft;
        // A page leaves the acknowledgements alone, so a new one does not outdate its form.
        if receiver.is_none()
            && let Some(earlier) =
                submissions::screen_alerts(now.wall, selection, &self.state, &self.records)?
        {
            return Ok(Handled::Journaled(Ok(earlier), "the form was applied"));
        }
        let id = self.request_id(selection);
        let mut open_pages = hand_pages::passed_over(&self.parts(now).cx, selection);
        let escalated = match receiver {
            Some(receiver) => self.page_for_alerts(now, &id, selection, receiver),
            None => self.make_step_due(now, id, selection),
        };
        let (id, steps) = match escalated {
            Ok(escalated) => escalated,
            Err(EscalationError::NoAlerts) if !open_pages.is_empty() => {
                return Err(RequestError::OnlyPagesMatch(open_pages));
            }
            Err(error) => return Err(RequestError::Escalation(error)),
        };
        open_pages.retain(|other| *other != id);
        let response = Response::Escalated(Box::new(Escalated { id, steps, open_pages }));
        Ok(Handled::Journaled(Ok(response), "the alerts were escalated"))
    }

    /// Returns the ID of the page, and whom it reaches.
    fn page_for_alerts(
        &mut self,
        now: Now,
        uuid: &str,
        selection: &AcknowledgementDraft,
        receiver: &Arc<str>,
    ) -> Result<(Arc<str>, Vec<EscalatedStep>), EscalationError> {
        let copied = escalate::page(&mut self.parts(now).cx, uuid, selection, receiver)?;
        let hand_pages::Copied { page, steps } = copied;
        self.auditor.on_escalated(&page.id, &selection.matcher_sets, Some(receiver));
        self.raise_page(now, &page.id);
        Ok((page.id.clone(), steps))
    }

    /// Returns the ID of the manual escalation, and the steps that it has made due.
    fn make_step_due(
        &mut self,
        now: Now,
        id: Arc<str>,
        selection: &AcknowledgementDraft,
    ) -> Result<(Arc<str>, Vec<EscalatedStep>), EscalationError> {
        let created = escalate::create(&mut self.parts(now).cx, id, selection)?;
        let escalate::Created { record, steps, ended } = created;
        self.auditor.on_escalated(&record.id, &record.matcher_sets, None);
        for acknowledgement in &ended {
            self.auditor
                .on_acknowledgement_changed(access::EXPIRE_ACKNOWLEDGEMENT, acknowledgement);
        }
        Ok((record.id.clone(), steps))
    }

    /// Merges a recorded on-call record, as if a peer had sent it.
    pub(crate) fn replay_record(&mut self, now: Now, key: &nflog::Key, entry: &nflog::Entry) {
        self.merge_entry(now, key.clone(), entry.clone(), Source::Stream);
        // History does not record the counts that a manual escalation starts.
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
            hand_pages::copies::on_acknowledgement_ended(&mut self.parts(now).cx, &expired.alerts);
        }
    }

    /// Submits a batch of the escalation steps that fall due between flushes.
    pub(in crate::engine) fn escalate_due(&mut self, now: Now) {
        let config = self.state.config().clone();
        for _ in 0..FLUSHES_PER_CALL_MAX {
            let Parts { mut cx, on_call, .. } = self.parts(now);
            let Some(id) = on_call.pop_due(&mut cx.state) else { break };
            self.check_held_members(now, id);
            let Parts { mut cx, on_call, .. } = self.parts(now);
            // The group's own flush is due and will send the steps. If they were submitted here,
            // that flush would find them in flight, and the group would flush once more.
            if cx.state.groups.is_due(now.instant, id) {
                continue;
            }
            cx.mark_refired(id);
            // Only a flush sends a resolved alert, and keeps it in its group meanwhile.
            if notifier::continue_lists(&mut cx, id) {
                cx.state.groups.schedule_flush(id, now.instant);
            }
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
