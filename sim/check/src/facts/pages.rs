//! When each member has an alert of a page by hand as open, answered or ended.

use std::collections::BTreeSet;

use super::{Bounds, Facts, NEVER, PROCESSING};
use crate::{
    run::{PageAttempt, PageReceipt},
    schedule::{Page, Recipient, Span, Times},
};

/// The alert of a page with a text, or one copy. Lists are by member.
pub(crate) struct PageAlert<'a> {
    pub(crate) index: usize,
    pub(crate) page: &'a Page,
    pub(crate) original: Option<usize>,
    /// When the member must have the record.
    pub(crate) known: Vec<Times>,
    /// When the member has an answer. Unless it follows its original, that of an acknowledgement
    /// which has run out stays.
    pub(crate) answered: Vec<Bounds>,
    /// The earliest time at which any member has a cause to end it.
    pub(crate) may_end_at: f64,
    /// When the member must know that it has ended.
    pub(crate) ended: Vec<Times>,
    /// The attempts with it, in order.
    attempts: Vec<&'a PageAttempt>,
}

impl<'a> PageAlert<'a> {
    /// Returns when a member runs, and must have it as open.
    pub(crate) fn open(&self, facts: &Facts<'_>, member: usize) -> Times {
        let until = self.may_end_at.min(facts.schedule.end);
        self.known[member].and(&facts.cluster.running[member]).and(&Times::between(0.0, until))
    }

    /// Returns its attempts at a recipient.
    pub(crate) fn attempts(
        &self,
        recipient: Recipient,
    ) -> impl DoubleEndedIterator<Item = &'a PageAttempt> + Clone {
        self.attempts.iter().copied().filter(move |sent| sent.recipient == Some(recipient))
    }

    /// Returns the attempts that a recipient has accepted.
    pub(crate) fn deliveries(
        &self,
        recipient: Recipient,
    ) -> impl DoubleEndedIterator<Item = &'a PageAttempt> + Clone {
        self.attempts(recipient).filter(|sent| sent.response.is_success())
    }
}

impl<'a> Facts<'a> {
    /// Returns the alerts of the pages that were confirmed or sent.
    pub(crate) fn page_alerts(&self) -> Vec<PageAlert<'a>> {
        let pages = self.schedule.paging.iter().flat_map(|paging| &paging.pages);
        let mut all = Vec::new();
        for (index, (page, receipt)) in pages.zip(&self.run.pages).enumerate() {
            let attempts = self.run.page_attempts.iter().filter(|sent| sent.page == Some(index));
            let mut originals = BTreeSet::from_iter(attempts.clone().map(|sent| sent.original));
            originals.extend(receipt.originals.iter().copied().map(Some));
            originals.extend(page.copies.is_none().then_some(None));
            all.extend(originals.into_iter().map(|original| {
                let own = attempts.clone().filter(|sent| sent.original == original).collect();
                self.page_alert((index, page), receipt, original, own)
            }));
        }
        all
    }

    fn page_alert(
        &self,
        (index, page): (usize, &'a Page),
        receipt: &PageReceipt,
        original: Option<usize>,
        attempts: Vec<&'a PageAttempt>,
    ) -> PageAlert<'a> {
        let (cluster, skew) = (&self.cluster, 2.0 * self.cluster.skew + 0.002);
        let members = 0..self.schedule.members;
        let spread = |write: Option<(usize, f64)>| match write {
            Some((member, at)) => cluster.spread(member, at),
            None => vec![Times::default(); self.schedule.members],
        };
        let known = spread(receipt.page.is_confirmed.then_some((page.member, page.at)));
        let resolved = spread(page.resolution.filter(|_| receipt.page.is_expiry_confirmed));

        let answer = page.answer.filter(|_| receipt.answer.may_exist);
        let taken_back_at = receipt.answer.expired_at.unwrap_or(NEVER);
        let confirmed = answer.filter(|_| receipt.answer.is_confirmed);
        let has_answer = spread(confirmed.map(|(member, span)| (member, span.from)));
        let take_back = answer.filter(|_| receipt.answer.is_expiry_confirmed);
        let taken_back = spread(take_back.map(|(member, _)| (member, taken_back_at)));
        let answer = answer.map_or(Span::new(NEVER, NEVER), |(_, span)| span);
        // A member that lacks the take-back sees the acknowledgement run out.
        let is_taken_back = |known: &Times| known.covers(Span::new(answer.until - skew, NEVER));
        let must_follow = original.is_some_and(|alert| self.has_only_ends(alert, page));
        let may_run_out = !must_follow && !taken_back.iter().all(is_taken_back);
        let may_run_out_at = if may_run_out { answer.until - skew } else { NEVER };

        let original_may_end_at = original.map_or(NEVER, |alert| self.may_end_at(alert, page.at));
        let may_end_at =
            receipt.page.expired_at.unwrap_or(NEVER).min(may_run_out_at).min(original_may_end_at);
        // The end of a copy ends its acknowledgement, even if a peer then refutes that end.
        let may_resume_at = if original.is_some() { answer.until - skew } else { NEVER };
        let kept =
            Times::between(answer.from, taken_back_at.min(original_may_end_at).min(may_resume_at));
        // A copy that follows its original pages again, unless that is muted.
        let quiet = match original.filter(|_| must_follow) {
            Some(alert) => (self.anywhere(alert, |state| &state.muted.may))
                .and(&Times::between(answer.from, NEVER))
                .or(&Times::between(answer.from, answer.until + skew)),
            None => Times::between(answer.from, NEVER),
        };
        let answered = Vec::from_iter(members.clone().map(|member| Bounds {
            must: has_answer[member].and(&kept),
            may: quiet.minus(&taken_back[member].widened(-skew, 0.0)),
        }));

        let has_run_out = Times::between(answer.until + skew, NEVER);
        let with_original =
            original.map_or_else(Vec::new, |alert| self.found_gone(alert, page, &known));
        let ended = members.map(|member| {
            let is_answered =
                answered[member].must.contains(answer.until + skew) && taken_back_at == NEVER;
            let run_out =
                if is_answered { has_answer[member].and(&has_run_out) } else { Times::default() };
            let with_original = with_original.iter().map(|spread| spread[member].clone());
            with_original.chain([resolved[member].clone(), run_out]).collect()
        });
        let ended = ended.collect();
        PageAlert { index, page, original, known, answered, may_end_at, ended, attempts }
    }

    /// Returns whether an alert is no single post when a page copies it, by the posts until then.
    fn has_only_ends(&self, alert: usize, page: &Page) -> bool {
        let posts = self.states[alert].iter().flat_map(|state| &state.firing.posts);
        posts.filter(|post| post.at <= page.at + PROCESSING).all(|post| post.has_end)
    }

    /// Returns the first time from `at` on at which some member may see an alert end.
    fn may_end_at(&self, alert: usize, at: f64) -> f64 {
        let ends = self.anywhere_ended(alert);
        ends.next(at - 2.0 * self.cluster.skew - PROCESSING) - 2.0 * self.cluster.skew
    }

    fn anywhere_ended(&self, alert: usize) -> Times {
        self.states[alert].iter().map(|state| state.firing.ends()).collect()
    }

    /// Returns the spread of each end that a member must have written for the copy of an alert,
    /// because a flush has found the alert gone. The copy of a single post outlasts its expiry.
    fn found_gone(&self, alert: usize, page: &Page, known: &[Times]) -> Vec<Vec<Times>> {
        let after_page = Times::between(page.at, NEVER);
        let gone = self.anywhere(alert, |state| &state.firing.kept.may);
        let gone = gone.or(&self.anywhere(alert, |state| &state.firing.kept_by_peer)).complement();
        let takes = self.tick() + self.lateness();
        let mut spreads = Vec::new();
        for gap in gone.and(&after_page).lasting(takes).iter() {
            for (member, state) in self.states[alert].iter().enumerate() {
                let Some(firing) = state.firing.valid.must.last(gap.from) else { continue };
                let found = Span::new(firing.until - PROCESSING, gap.from + takes);
                let flushing = self.cluster.ready[member].minus(&self.cluster.reloading[member]);
                let is_resolved =
                    state.firing.last_post(gap.from).is_some_and(|post| !post.fires());
                if (is_resolved || self.has_only_ends(alert, page))
                    && known[member].and(&flushing).covers(found)
                    && !state.firing.held.overlaps(found)
                {
                    spreads.push(self.cluster.spread(member, found.until));
                }
            }
        }
        spreads
    }
}
