//! The steps that manual escalations make due or skip, and the request behind a step.

use alloc::{sync::Arc, vec::Vec};
use core::{ops::RangeInclusive, time::Duration};

use campana_base::time::Timestamp;

use super::{Count, DueStep, Schedule};
use crate::{
    alert::{Alert, Entry},
    nflog::hashes::sorted,
    on_call::{Escalation, ManualEscalation, Per, manual::Move},
};

/// How far an alert has come in one escalation, as [positions](Move).
#[derive(Default)]
struct Progress {
    /// The position of its count; zero if that does not run.
    position: Duration,
    /// The lead of that count.
    lead: Duration,
    /// The furthest position, also before an acknowledgement.
    reached: Duration,
}

/// The next time at which a step falls due.
struct Ahead<'a> {
    receiver: &'a Arc<str>,
    /// Whether the alert has had this step, before an acknowledgement or in an earlier round.
    was_reached: bool,
    wait: Duration,
    /// The move that makes it due now.
    moved: Move,
}

impl<'a> Schedule<'a> {
    /// Returns the receivers of an alert's next step under some `sources`, and the move that makes
    /// it due now. That is the first step which the alert has not reached, or else the next one of
    /// its count, unless it would page only the `author`. Acknowledgements are taken to end, and a
    /// count that does not run to start.
    ///
    /// Each source comes with the alerts of the group, which matter before the alert's first flush.
    pub fn next_by_hand<'g, G: Iterator<Item = &'g Entry>>(
        &self,
        sources: impl Iterator<Item = (&'a Arc<str>, impl Fn() -> G)>,
        hash: u64,
        alert: &'a Alert,
        author: Option<&str>,
    ) -> Option<(Vec<Arc<str>>, Move)> {
        let mut ahead = Vec::new();
        for (source, group) in sources {
            let count = self.records.count(source, hash).unwrap_or_default();
            for escalation in self.escalations.matching(source, &alert.labels) {
                let progress = match count.since {
                    Some(since) => self.progress(hash, (count, since), escalation),
                    None if escalation.per == Per::Group => {
                        self.progress_of_group(source, group(), escalation)
                    }
                    None => Progress::default(),
                };
                ahead.extend(progress.ahead(escalation));
            }
        }
        let is_help =
            |step: &&Ahead<'_>| author.is_none_or(|author| !self.pages_only(step.receiver, author));
        let next = ahead
            .iter()
            .filter(is_help)
            .min_by_key(|step| (step.was_reached, step.wait, step.moved))?;
        let passed = ahead.iter().filter(|step| step.wait < next.wait);
        let from = passed.map(|step| step.moved.to).fold(next.moved.to, Ord::min);
        let receivers = ahead.iter().filter(|step| step.wait == next.wait);
        let receivers = sorted(receivers.map(|step| step.receiver.clone()).collect());
        Some((receivers, Move { from, ..next.moved }))
    }

    /// Returns the manual escalation that has made a step of an alert due, itself or through the
    /// alert whose count it has taken over.
    pub fn request_of(&self, hash: u64, step: &DueStep) -> Option<&'a ManualEscalation> {
        let manual = self.records.manual_escalations();
        if manual.is_empty() {
            return None;
        }
        let counts = self.records.counts(hash).filter_map(|(_, count, _)| {
            let own = self.start(hash, count.since?);
            Some([
                Some((hash, own)),
                count.inherited(Per::Group, own).map(|moved| (moved.alert, moved.to)),
            ])
        });
        let all = counts.flatten().flatten().flat_map(|(alert, start)| manual.since(alert, start));
        let own = all.filter(|(moved, _)| moved.to == step.position);
        let requests = own.map(|(_, request)| &**request);
        requests.max_by_key(|request| (request.at, &request.id)).filter(|_| step.is_escalation())
    }

    /// Returns whether a manual escalation has ended the acknowledgement that lasted `until` a
    /// time. Whoever calls for help is not paged by that end.
    pub(super) fn is_call_for_help(&self, hash: u64, until: Timestamp) -> bool {
        self.records.manual_escalations().since(hash, until).any(|(_, request)| request.at == until)
    }

    /// Returns whether a manual escalation has gone past a step that would page only its author.
    /// After a handoff, the step is due for the successor.
    pub(super) fn is_skipped(
        &self,
        hash: u64,
        (count, start): (Count, Timestamp),
        step: &DueStep,
    ) -> bool {
        let manual = self.records.manual_escalations();
        let inherited =
            count.inherited(Per::Group, start).map(|moved| manual.since(moved.alert, moved.to));
        manual.since(hash, start).chain(inherited.into_iter().flatten()).any(|(moved, request)| {
            moved.passes(step.position) && self.pages_only(&step.receiver, &request.created_by)
        })
    }

    /// Returns whether a receiver notifies nobody but one person now.
    fn pages_only(&self, receiver: &Arc<str>, person: &str) -> bool {
        let roster = self.roster();
        let mut chain = roster.selected(receiver, self.now).chain([receiver]);
        let paged = roster.paged_by(receiver, self.now).person;
        paged.is_some_and(|paged| paged.eq_ignore_ascii_case(person))
            && chain.all(|name| !self.escalations.team_channels.contains(name))
    }

    /// Returns the progress that a new alert will take over: that of the furthest unattended alert
    /// of its group, which may have resolved since the last flush.
    fn progress_of_group<'g>(
        &self,
        source: &'a str,
        group: impl Iterator<Item = &'g Entry>,
        escalation: &Escalation,
    ) -> Progress {
        let of_member = |Entry { alert, nflog_hash: hash, .. }: &Entry| {
            let count = self.records.count(source, *hash)?;
            let since =
                count.since.or(count.ended_since.filter(|_| alert.is_resolved(self.now)))?;
            let is_unattended = self.start(*hash, since) <= self.now.min(alert.ends_at.at);
            let mut own = self.escalations.matching(source, &alert.labels);
            (is_unattended && own.any(|matching| core::ptr::eq(matching, escalation)))
                .then(|| self.progress(*hash, (count, since), escalation))
        };
        let furthest =
            group.filter_map(of_member).max_by_key(|member| member.position).unwrap_or_default();
        // The alert's own count starts now, so all of the way is its lead.
        Progress { lead: furthest.position, ..furthest }
    }

    fn progress(
        &self,
        hash: u64,
        (count, mut start): (Count, Timestamp),
        escalation: &Escalation,
    ) -> Progress {
        let during = |period: RangeInclusive<Timestamp>| {
            let lead = self.records.manual_escalations().lead(hash, count, period.clone());
            count.start_and_origin(escalation, *period.start(), lead)
        };
        let mut reached = Duration::ZERO;
        // Each acknowledgement stops the count, and its end starts the next one.
        for (from, until) in
            sorted(self.records.acknowledgements().periods(hash, self.now).collect())
        {
            if start <= from {
                let (_, origin) = during(start..=from);
                reached = reached.max(from.since(origin));
            }
            start = start.max(until);
        }
        if start > self.now {
            return Progress { reached, ..Progress::default() };
        }
        let (since, origin) = during(start..=Timestamp::MAX);
        let position = self.now.since(origin);
        Progress { position, lead: since.since(origin), reached: reached.max(position) }
    }
}

impl Progress {
    fn ahead(self, escalation: &Escalation) -> impl Iterator<Item = Ahead<'_>> {
        escalation.steps.iter().filter_map(move |step| {
            let wait = match self.position.checked_sub(step.after) {
                None => step.after - self.position,
                Some(past) => {
                    let round = escalation.repeat?;
                    round - Duration::from_nanos((past.as_nanos() % round.as_nanos()) as u64)
                }
            };
            // The step at the end of a round is the first notification again.
            let is_repeat = escalation.repeat.is_some_and(|round| step.after >= round);
            let to = self.position + wait;
            Some(Ahead {
                receiver: &step.receiver,
                was_reached: step.after <= self.reached || is_repeat,
                wait,
                moved: Move { lead: self.lead + wait, from: to, to },
            })
        })
    }
}
