//! Receipts and replies: a reply acknowledges its own firing, once and in time, and only a message
//! that did not arrive is sent again and reaches the fallback receiver.

use super::Findings;
use crate::{
    facts::{Facts, PROCESSING},
    rules::POLL_ROUND as ROUND,
    schedule::{Page, PageLog, Span},
};

/// The seconds within which a reply acknowledges.
const REPLY_TIME: f64 = 15.0;
/// `group_interval` and `on_failure.after` of pages, and the pause between two digests.
const FLUSH: f64 = 30.0;
const FALLBACK_AFTER: f64 = 40.0;
const DIGEST_PAUSE: f64 = 60.0;

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for (page, log) in facts.schedule.pages.iter().zip(&facts.run.pages) {
        let mut case =
            |name, at, holds| found.case(name, at, holds, || format!("{page:?} {log:?}"));
        replies(facts, page, log, &mut case);
        receipts(facts, page, log, &mut case);
    }
}

type Case<'a> = &'a mut dyn FnMut(&'static str, f64, bool);

fn replies(facts: &Facts<'_>, page: &Page, log: &PageLog, case: Case<'_>) {
    let (cluster, [first, second]) = (&facts.cluster, page.firings);
    let Some(&(sent, sender)) = log.messages.first() else { return };
    let replied = page.reply_after.map_or(f64::INFINITY, |it| sent + it as f64);
    for (at, member, author) in &log.acknowledgements {
        let is_caused = at + cluster.skew >= replied && author == "+15555550101";
        case("replies: only the paged number acknowledges", *at, is_caused);
        let ended = latest_end(facts, first);
        let saw_end = cluster.running[*member].covers(Span::new(first.from, at + cluster.skew))
            && ended + 2.0 * cluster.skew < second.from;
        if sent + 2.0 * cluster.skew < first.until && saw_end {
            case("replies: no later firing", *at, *at <= ended + cluster.skew + PROCESSING);
        }
    }
    let by = |until: f64| log.acknowledgements.iter().any(|it| it.0 <= until + cluster.skew);
    let in_time = replied + REPLY_TIME;
    if in_time + cluster.skew < first.until && is_calm(facts, Span::new(first.from, in_time)) {
        case("replies: within 15 s", in_time, by(in_time));
        if is_calm(facts, first.widened(0.0, FLUSH)) && cluster.skew == 0.0 {
            let counts = (log.acknowledgements.len(), log.notices.len());
            case("replies: one acknowledgement and one notice", in_time, counts == (1, 1));
        }
    }
    // Any member that has the reference finds the reply, whatever happens to the others.
    let recorded = sent + facts.schedule.latency + PROCESSING;
    if !cluster.running[sender].covers(Span::new(sent - PROCESSING, recorded)) {
        return;
    }
    let needs =
        Page::RESEND + cluster.recovery_time() + 2.0 * ROUND * facts.schedule.members as f64;
    let faults = facts.schedule.poll_faults.iter().map(|it| it.widened(0.0, 3.0 * ROUND)).collect();
    for (known, ready) in cluster.spread(sender, recorded).iter().zip(&cluster.ready) {
        for span in known.and(ready).minus(&faults).iter() {
            let until = span.from.max(replied) + needs;
            if until < span.until.min(first.until - cluster.skew) {
                case("replies: references survive", until, by(until));
            }
        }
    }
}

fn receipts(facts: &Facts<'_>, page: &Page, log: &PageLog, case: Case<'_>) {
    let [first, second] = page.firings;
    let due = first.from + FALLBACK_AFTER + DIGEST_PAUSE + 2.0 * FLUSH + facts.lateness();
    if !is_calm(facts, first) {
        return;
    }
    let count = log.messages.iter().filter(|it| first.contains(it.0)).count();
    if page.status != "undelivered" {
        let is_once = count <= 1 && !log.fallbacks.iter().any(|at| first.contains(*at));
        return case("receipts: nothing is sent again without a failure", first.until, is_once);
    }
    let flushes = (first.length() / FLUSH).ceil() as usize + facts.schedule.reloads.len();
    case("receipts: one retry per flush", first.until, count <= flushes * facts.schedule.members);
    if due < first.until {
        let is_handled = count > 1 && log.fallbacks.iter().any(|at| *at <= due);
        case("receipts: a failure is retried and falls back", due, is_handled);
    }
    if is_calm(facts, Span::new(first.from, facts.schedule.end)) {
        let end = latest_end(facts, second) + 2.0 * FLUSH + facts.lateness() + facts.cluster.skew;
        case(
            "receipts: retries end with the firing",
            end,
            log.messages.iter().all(|it| it.0 < end),
        );
    }
}

/// Returns when a firing has ended on every member. By a clock that is behind, its only resolved
/// post ends in the future, so the later end of the post before it stays, as in Alertmanager.
fn latest_end(facts: &Facts<'_>, firing: Span) -> f64 {
    let is_behind =
        (0..facts.schedule.members).any(|it| facts.schedule.clock_offset(it, firing.until) < 0.0);
    firing.until + if is_behind { 4.0 * Page::RESEND } else { 0.0 }
}

/// Returns whether all members, their links and the polls work throughout a period.
pub(super) fn is_calm(facts: &Facts<'_>, span: Span) -> bool {
    let (schedule, cluster) = (facts.schedule, &facts.cluster);
    let (members, around) = (0..schedule.members, span.widened(3.0 * ROUND, 0.0));
    let works = |member: usize| {
        cluster.ready[member].covers(span)
            && members.clone().all(|peer| cluster.is_connected(member, peer, around))
    };
    members.clone().all(works)
        && (schedule.members == 1
            || cluster.gossip_time(span.from) < ROUND.min(facts.settings.peer_timeout))
        && !schedule.poll_faults.iter().any(|it| it.overlaps(around))
        && !schedule.clock_steps.iter().any(|it| around.contains(it.0))
}
