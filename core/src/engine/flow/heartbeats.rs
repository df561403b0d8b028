//! The beats and reports of jobs, and the alerts for missing ones.

use alloc::{collections::BTreeSet, sync::Arc};

use campana_base::time::Now;
use campana_dispatch::on_call::{false_alarms, heartbeat_failures};
use campana_labels::Labels;
use campana_model::{
    alert::AlertBatch,
    on_call::{
        job_result::{JobReport, Outcome},
        record,
        record::Record,
    },
};
use campana_snapshot::request::{RequestError, Response};

use crate::engine::{Engine, Handled, observation::Observation, parts::Parts, phase::Scope};

impl Engine {
    pub(in crate::engine) fn report_job(
        &mut self,
        now: Now,
        report: &JobReport,
    ) -> Result<Handled, RequestError> {
        let heartbeats = &self.state.config().extensions().heartbeats;
        let judgement = heartbeats.judge(report).ok_or(RequestError::UnknownHeartbeat)?;
        let (state, mut posts) = (self.state.lend(now), AlertBatch::new());
        let has_cleared = self.on_call.on_report(&state, &mut self.records, &judgement, &mut posts);
        let fault = state.config.extensions().heartbeats.fault(&judgement, has_cleared);
        let response = fault.map_or(Response::BeatAccepted, Response::ReportFaulted);
        if judgement.outcome == Outcome::Nothing {
            return Ok(Handled::Done(response));
        }
        self.publish_heartbeats(now, &posts);
        Ok(Handled::Journaled(Ok(response), "the report was applied"))
    }

    pub(in crate::engine) fn clear_failures(
        &mut self,
        now: Now,
        name: &Arc<str>,
        sender: &Labels,
    ) -> Result<Handled, RequestError> {
        let heartbeats = &self.state.config().extensions().heartbeats;
        let failures = heartbeat_failures::select(heartbeats, &self.records, name, sender)
            .ok_or(RequestError::UnknownHeartbeat)?;
        if !failures.is_empty() {
            let state = self.state.lend(now);
            let posts = self.on_call.clear_failures(&state, &mut self.records, name, &failures);
            self.publish_heartbeats(now, &posts);
            self.auditor.on_failures_cleared(name, sender);
        }
        let alerts = BTreeSet::from_iter(failures.iter().map(|own| own.alert_labels.as_bytes()));
        Ok(Handled::Journaled(
            Ok(Response::FailuresCleared(alerts.len())),
            "the failures were cleared",
        ))
    }

    /// Raises, renews and resolves the alerts of a batch of the heartbeats whose timers are due.
    pub(in crate::engine) fn check_heartbeats(&mut self, now: Now) {
        let is_synced = self.is_synced();
        let count = self.scheduler.batch_size().timers();
        let state = self.state.lend(now);
        let records = &mut self.records;
        if let Some(posts) = self.on_call.check_heartbeats(&state, records, is_synced, count) {
            self.publish_heartbeats(now, &posts);
            for hash in self.on_call.take_false_alarms(now) {
                let Parts { mut cx, notifier, .. } = self.parts(now);
                notifier.withdraw_false_alarm(&mut cx, hash);
            }
        }
    }

    /// Withdraws the pages of a heartbeat if a peer's record shows that it was not missing.
    pub(super) fn check_false_alarm(&mut self, now: Now, id: &record::Id, theirs: &Record) {
        let Parts { mut cx, on_call, notifier, .. } = self.parts(now);
        let Some(entry) = false_alarms::refuted(&cx, id, theirs) else { return };
        let hash = entry.nflog_hash;
        if entry.alert.is_resolved(now.wall) {
            notifier.withdraw_false_alarm(&mut cx, hash);
        } else {
            on_call.add_false_alarm(hash);
        }
    }

    pub(super) fn record_beat_gaps(&mut self, now: Now) {
        for gap in self.on_call.take_beat_gaps() {
            self.report(now, &Observation::Noted(&gap));
        }
    }

    /// Journals and gossips the records of heartbeats, and then posts their alerts.
    pub(super) fn publish_heartbeats(&mut self, now: Now, posts: &AlertBatch) {
        self.record_beat_gaps(now);
        if !posts.is_empty() {
            self.drain(now, Scope::Changes);
            self.store_alerts(now, posts);
        }
    }
}
