//! Contact lists: an entry is sent once the alert has been due for its person for its `after`, and
//! only then. The fallback of the schedule gets the alerts that no entry of the backup, who is the
//! last step, has delivered.

use super::{Findings, findings::describe};
use crate::{
    facts::{Facts, PROCESSING},
    rules,
    run::ContactAttempt,
    schedule::{Contact, Entry, Rota, Span, Team, Times},
};

/// How long after the final entry the fallback of a schedule gets an alert.
const FALLBACK_AFTER: f64 = 300.0;

/// One alert at the list of one person.
#[derive(Clone, Copy)]
struct List<'a> {
    facts: &'a Facts<'a>,
    team: &'a Team,
    alert: usize,
    person: usize,
}

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    let Some(team) = &facts.schedule.team else { return };
    let is_routed = |alert: &usize| facts.schedule.alerts[*alert].group < Rota::GROUPS;
    for alert in (0..facts.states.len()).filter(is_routed) {
        let people = 0..team.lists.len();
        let lists = Vec::from_iter(people.map(|person| List { facts, team, alert, person }));
        for list in &lists {
            for index in 0..list.entries().len() {
                list.check_cause(index, found);
                list.check_resolution(index, found);
            }
            (0..facts.schedule.members).for_each(|member| list.check_deadlines(member, found));
        }
        if let Some(sent) = pages(facts, Contact::Fallback, alert).next() {
            let holds = lists.iter().any(|list| list.may_be_unreached(sent.at));
            let counted = facts.anywhere(alert, |state| &state.notifiable.may).next(0.0);
            let fires = facts.states[alert].iter().all(|state| {
                state.firing.valid.must.covers(Span::new(counted + PROCESSING, sent.at))
            });
            let last_step =
                counted + (team.step + FALLBACK_AFTER) * 0.998 - 2.0 * facts.cluster.skew;
            let name = "contact lists: the fallback waits for the last step";
            let is_early = fires && sent.at < last_step - PROCESSING;
            found.case(name, sent.at, !is_early, || describe(facts, alert, sent.member));
            let name = "contact lists: only an unreached person's alert goes to the fallback";
            found.case(name, sent.at, holds, || describe(facts, alert, sent.member));
        }
    }
}

/// Returns the attempts to send an alert as firing to a receiver.
fn pages<'a>(
    facts: &'a Facts<'_>,
    contact: Contact,
    alert: usize,
) -> impl DoubleEndedIterator<Item = &'a ContactAttempt> {
    let all = facts.run.contact_attempts.iter();
    all.filter(move |sent| sent.contact == contact && sent.alert == alert && sent.fires)
}

impl List<'_> {
    fn entries(&self) -> &[Entry] {
        &self.team.lists[self.person]
    }

    /// Returns the time from the start of the list to its last entry.
    fn length(&self) -> f64 {
        self.entries().last().expect("a list has an entry").after
    }

    const fn contact(&self, index: usize) -> Contact {
        Contact::Entry { person: self.person, index }
    }

    fn pages(&self, index: usize) -> impl DoubleEndedIterator<Item = &ContactAttempt> {
        pages(self.facts, self.contact(index), self.alert)
    }

    fn failing(&self, index: usize) -> Times {
        self.entries()[index].webhook.faults.iter().map(|fault| fault.span).collect()
    }

    fn case(
        &self,
        found: &mut Findings,
        name: &'static str,
        (member, at): (usize, f64),
        holds: bool,
    ) {
        let text = || format!("l{}: {}", self.person, describe(self.facts, self.alert, member));
        found.case(name, at, holds, text);
    }

    /// Checks that the first attempt at an entry is neither early nor canceled.
    fn check_cause(&self, index: usize, found: &mut Findings) {
        let Self { facts, alert, .. } = *self;
        let Some(sent) = self.pages(index).next() else { return };
        let (state, after) = (&facts.states[alert][sent.member], self.entries()[index].after);
        let slack = 2.0 * facts.cluster.skew + PROCESSING;
        let decided @ Span { until: sent_at, .. } = facts.decided_for_contact(sent);
        let at = (sent.member, sent.at);
        // A flush can coincide with the end of a mute, and only its arrival is known exactly.
        let attended = state.acknowledged.must.or(&state.muted.must);
        let is_attended = attended.covers(Span::new(decided.from, sent.at));
        self.case(found, "contact lists: only an unattended alert is sent", at, !is_attended);

        // A page can wait for the member's turn, and is then sent even if its alert has resolved.
        let waited = Span::new(decided.from - facts.lateness(), sent_at);
        let is_inherited = facts.run.contact_attempts.iter().any(|other| {
            other.alert == alert && other.at < sent.at && !other.response.is_success()
        }) || !facts.is_calm(Span::new(0.0, sent_at));
        let may_be_over = !state.firing.valid.must.covers(waited);
        if may_be_over && is_inherited {
            // A page that nobody has got moves on, at times that depend on the failures.
            return;
        }
        let counted = facts.anywhere(alert, |state| &state.notifiable.may).next(0.0);
        // The end of an acknowledgement starts the count again, unless the firing ends too.
        let interruptions = facts.anywhere(alert, |state| &state.firing.valid.must).complement();
        let resumed = (state.acknowledged.must.last(decided.from))
            .filter(|last| !interruptions.overlaps(Span::new(last.from, sent_at)))
            .filter(|last| facts.cluster.lost_at(sent.member, last.from) > sent_at);
        let started = resumed.map_or(counted, |last| last.until);
        let is_due = self.team.shifts(self.person).any(|(shift, step)| {
            // The list of a backup who comes on call runs to its end.
            let is_promoted = step > 0.0 && self.person > 0;
            let rest = if is_promoted { self.length() } else { 0.0 };
            shift.widened(slack, slack + rest).overlaps(waited)
                && (started + step).max(shift.from) + after - slack <= sent_at
        });
        let is_firing = state.firing.kept.may.overlaps(waited);
        self.case(found, "contact lists: only a due entry is sent", at, is_due && is_firing);
    }

    /// Checks that an entry which has got the alert gets its resolution.
    fn check_resolution(&self, index: usize, found: &mut Findings) {
        let Self { facts, alert, .. } = *self;
        let Some(page) = self.pages(index).rfind(|sent| sent.response.is_success()) else { return };
        let group =
            facts.siblings(alert).map(|own| facts.anywhere(own, |state| &state.firing.kept.may));
        // A shorter pause can pass before its resolution is sent.
        let delay = 2.0 * facts.tick() + facts.lateness();
        let over = Times::from_iter(group).complement().lasting(delay).next(page.at);
        let waiting = Span::new(page.at, over + delay);
        let muted = facts.anywhere(alert, |state| &state.muted.may);
        if waiting.until < facts.schedule.end
            && facts.is_calm(waiting)
            && !muted.or(&self.failing(index)).overlaps(waiting)
        {
            let is_resolved = facts.run.contact_attempts.iter().any(|sent| {
                (sent.contact, sent.alert, sent.fires) == (page.contact, alert, false)
                    && waiting.contains(sent.at)
            });
            let name = "contact lists: a sent entry gets the resolution";
            self.case(found, name, (page.member, waiting.until), is_resolved);
        }
    }

    /// Checks the entries and the fallback in each period in which a member's count must run.
    fn check_deadlines(&self, member: usize, found: &mut Findings) {
        let Self { facts, alert, .. } = *self;
        let (state, cluster) = (&facts.states[alert][member], &facts.cluster);
        let skew = 2.0 * cluster.skew;
        // A peer that has missed some posts ends the count on every member.
        let ends = (facts.states[alert].iter().enumerate()).flat_map(|(peer, own)| {
            let new_starts = cluster.new_starts(peer, &own.firing);
            let new_starts = new_starts.map(|post| Span::new(post.at, post.at + PROCESSING));
            Vec::from_iter(own.firing.ends().iter().chain(new_starts))
        });
        let unattended = (state.notifiable.must.and(&cluster.ready[member]))
            .minus(&cluster.reloading[member])
            .minus(&state.warming.may)
            .minus(&state.acknowledged.may)
            .minus(&Times::from_iter(ends).widened(0.0, facts.tick()));
        // An end that no flush has seen starts no list again.
        let firings = facts.anywhere(alert, |state| &state.firing.kept.may);
        let firings = firings.widened(0.0, facts.tick() + skew);
        for (span, (shift, step)) in unattended
            .iter()
            .flat_map(|span| self.team.shifts(self.person).map(move |shift| (span, shift)))
        {
            let start = (span.from + facts.tick() + step).max(shift.from) + skew;
            let until = span.until.min(shift.until - skew).min(facts.schedule.end);
            let began = firings.around(span.from).unwrap_or(span).from;
            let is_paged = |contact, by: f64| {
                pages(facts, contact, alert).any(|sent| (began..=by).contains(&sent.at))
            };
            for (index, entry) in self.entries().iter().enumerate() {
                let deadline = start + entry.after * 1.002 + facts.lateness();
                // A channel that has just failed for another alert can wait for its retry.
                let retrying =
                    self.failing(index).widened(0.0, facts.tick() + rules::RETRY_INTERVAL_MAX);
                if deadline < until && !retrying.overlaps(Span::new(span.from, deadline)) {
                    let holds = is_paged(self.contact(index), deadline);
                    self.case(
                        found,
                        "contact lists: a due entry is sent",
                        (member, deadline),
                        holds,
                    );
                }
            }
            // The round ends with the longest list. After a handoff, its step can still be ahead.
            let lengths =
                (0..self.team.lists.len()).map(|person| Self { person, ..*self }.length());
            let ahead = self.team.repeat.filter(|_| span.from < shift.from).map_or(0.0, |_| step);
            let round = lengths.fold(0.0, f64::max) + ahead;
            let overdue = start + (round + FALLBACK_AFTER) * 1.002 + rules::FALLBACK_INTERVAL;
            let deadline = overdue + 2.0 * facts.lateness();
            let is_cut_off = |index| self.failing(index).covers(Span::new(began, deadline));
            if step > 0.0 && deadline < until && (0..self.entries().len()).all(is_cut_off) {
                let name = "contact lists: a due page that no channel takes goes to the fallback";
                self.case(found, name, (member, deadline), is_paged(Contact::Fallback, deadline));
            }
        }
    }

    /// Returns whether every entry may have failed for long enough before a time.
    fn may_be_unreached(&self, at: f64) -> bool {
        let facts = self.facts;
        // The wait of a key counts from its first failure, which can be that of another alert.
        let by = at - FALLBACK_AFTER * 0.998 + 2.0 * facts.cluster.skew + facts.lateness();
        (0..self.entries().len()).all(|index| {
            let is_failure = |sent: &ContactAttempt| {
                sent.contact == self.contact(index) && sent.at <= by && !sent.response.is_success()
            };
            facts.run.contact_attempts.iter().any(is_failure)
                && self.failing(index).overlaps(Span::new(by - facts.tick(), at))
        })
    }
}
