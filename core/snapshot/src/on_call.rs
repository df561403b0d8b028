//! The acknowledgements, escalations and heartbeats of a view.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};

use campana_base::{id::AlertId, time::Timestamp};
use campana_config::Receiver;
use campana_model::{
    alert::{Entry, Watch},
    on_call::{
        Acknowledgement, Acknowledgements, DueStep, HeartbeatStatus, Overrides, Roster,
        escalation::Schedule, hand_page::HandPages,
    },
};

use crate::View;

impl View {
    /// Returns the heartbeats with their state, sorted by name.
    pub fn heartbeats(&self) -> &[HeartbeatStatus] {
        &self.heartbeats
    }

    /// Returns all known overrides, including ended ones.
    pub const fn overrides(&self) -> &Overrides {
        self.records.overrides()
    }

    /// Returns the function that says who is on call.
    pub fn roster(&self) -> Roster<'_> {
        self.config.roster(self.overrides())
    }

    /// Returns all known acknowledgements.
    pub const fn acknowledgements(&self) -> &Acknowledgements {
        self.records.acknowledgements()
    }

    /// Returns the active acknowledgement of an alert that fires.
    pub fn acknowledgement(&self, entry: &Entry, now: Timestamp) -> Option<&Arc<Acknowledgement>> {
        let active = self.acknowledgements().active(entry.nflog_hash, now);
        active.filter(|_| !entry.alert.is_resolved(now))
    }

    /// Returns the firing alerts that each active acknowledgement covers, by its ID.
    pub fn acknowledged_alerts(&self, now: Timestamp) -> BTreeMap<&str, Vec<&Entry>> {
        let (all, mut covered) = (self.acknowledgements(), BTreeMap::<_, Vec<_>>::new());
        if all.is_empty() {
            return covered;
        }
        for (_, entry) in self.alerts.iter().filter(|(_, it)| !it.alert.is_resolved(now)) {
            for acknowledgement in all.all_active(entry.nflog_hash, now) {
                covered.entry(&*acknowledgement.id).or_default().push(entry);
            }
        }
        covered
    }

    /// Returns all stored pages by hand, including those that have ended.
    pub const fn hand_pages(&self) -> &HandPages {
        self.records.hand_pages()
    }

    /// Returns the receivers that a route or a page by hand can notify, in the order of the file.
    pub fn receivers_in_use(&self) -> impl Iterator<Item = &Receiver> {
        self.config.receivers_in_use(&self.records)
    }

    /// Returns the state that determines when escalation steps are due, as of `now`.
    pub fn schedule(&self, now: Timestamp) -> Schedule<'_> {
        self.config.step_schedule(&self.records, now)
    }

    /// Returns the past and future steps of a firing alert, earliest first. Before its first flush,
    /// or if its last flush found it muted, it has none. The steps of an acknowledged alert count
    /// from the end of the acknowledgement.
    pub fn escalation_steps(&self, id: AlertId, entry: &Entry, now: Timestamp) -> Vec<DueStep> {
        let mut steps = self.all_steps(id, entry, now);
        steps.retain(|it| !it.is_first());
        steps
    }

    /// Returns those of an alert's steps that reach a receiver, by name or through a schedule. They
    /// include the first notification of a person.
    pub fn steps_to(
        &self,
        receiver: &str,
        (id, entry): (AlertId, &Entry),
        now: Timestamp,
    ) -> Vec<DueStep> {
        let mut steps = self.all_steps(id, entry, now);
        steps.retain(|step| self.is_step_to(step, receiver, now));
        steps
    }

    /// Returns whether a step reaches a receiver, by name or through a schedule.
    pub fn is_step_to(&self, step: &DueStep, receiver: &str, now: Timestamp) -> bool {
        *step.receiver == *receiver && !step.is_first()
            || self
                .roster()
                .contacts(&step.receiver, step.due_at.max(now))
                .any(|(delay, name)| delay.is_zero() && **name == *receiver)
    }

    /// As [`escalation_steps`](Self::escalation_steps), with the first notifications of people.
    pub fn all_steps(&self, id: AlertId, entry: &Entry, now: Timestamp) -> Vec<DueStep> {
        if !self.schedule(now).has_steps() || entry.alert.is_resolved(now) {
            return Vec::new();
        }
        let mut steps = Vec::new();
        for route in self.routes(id, entry).iter().map(|it| self.config.tree.route(*it)) {
            steps.extend(self.steps_of(&route.receiver, entry, now));
        }
        steps.sort_by(|a, b| (a.due_at, &a.receiver).cmp(&(b.due_at, &b.receiver)));
        steps.dedup_by(|a, b| (a.due_at, &a.receiver) == (b.due_at, &b.receiver));
        steps
    }

    /// Returns the steps of an alert under the receiver of one of its routes, in no order.
    pub(crate) fn steps_of(
        &self,
        source: &Arc<str>,
        entry: &Entry,
        now: Timestamp,
    ) -> Vec<DueStep> {
        let mut steps = self.schedule(now).steps(source, entry.nflog_hash, &entry.alert);
        // A single post has no further round after its last step.
        steps.retain(|step| entry.watch != Watch::Lingering || step.due_at <= now);
        steps.retain(|step| !self.is_cancelled(step, now));
        steps
    }

    /// Returns whether a step is a later entry of a contact list whose person's shift ends first.
    pub(crate) fn is_cancelled(&self, step: &DueStep, now: Timestamp) -> bool {
        step.entry.as_ref().filter(|_| now < step.due_at).is_some_and(|run| {
            let person_at = |at| self.roster().paged_by(&run.step.receiver, at).person;
            person_at(run.start.max(now)) != person_at(step.due_at)
        })
    }
}
