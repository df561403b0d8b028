//! Derives from the ground truth what a member could know and how long it could take.

use std::time::Duration;

use campana_core::time::Instant;

use super::{
    deliveries::{Deliveries, SentStatus},
    runner::Runner,
    truth::{Alert, Disruption, Span},
};
use crate::timing;

/// Returns a time as seconds since the start of the run.
pub(super) fn seconds(runner: &Runner, at: Instant) -> f64 {
    runner.fleet.world.age_at(at).as_secs_f64()
}

impl Runner {
    /// Returns a host's placement among the members that may count as alive during a period.
    pub(super) fn placement(
        &self,
        host: usize,
        deliveries: &Deliveries<'_>,
        span: Span,
    ) -> timing::Placement {
        let detection_time = self.mix.settings.detection_time;
        let around = span.widened(detection_time, Duration::ZERO);
        let is_there =
            |other: &usize| self.members[*other].runs.iter().any(|run| run.span.meets(around));
        let others = (0..self.members.len()).filter(|other| *other != host).filter(is_there);
        let others: Vec<usize> = others.collect();
        let before = others.iter().filter(|other| **other < host).count();
        timing::Placement {
            position: (!others.is_empty()).then_some(before as u32),
            groups: self.mix.groups,
            response_time: deliveries.integration.response_time + self.mix.to_receiver * 2,
        }
    }

    /// Returns the maximum age of a notification's content on arrival. It waits for a slot and for
    /// the network, and after a failure it is retried until its flush ends.
    pub(super) fn age_max(
        &self,
        deliveries: &Deliveries<'_>,
        host: usize,
        at: Instant,
    ) -> Duration {
        let now = Span { from: at, until: at };
        let placement = self.placement(host, deliveries, now);
        let flush = self.mix.settings.timing.flush_max(&placement);
        let is_repeated = deliveries.index == 0
            && self.truth.disruptions.iter().any(|(when, disruption)| {
                matches!(disruption, Disruption::Receiver)
                    && when.widened(Duration::ZERO, flush).meets(now)
            });
        if is_repeated {
            flush + timing::SLACK
        } else {
            timing::queue(&placement) + self.mix.to_receiver + Duration::from_secs(1)
        }
    }

    /// Returns whether no member knows of a notification at `at`. Every member that knew is down,
    /// or restarted from a disk without the entry while no informed peer was running.
    pub(super) fn is_forgotten(&self, sent: &SentStatus, at: Instant) -> bool {
        let changes = self.starts_and_ends(sent.at, at);
        let has_learned = |host: usize, peer: usize, since: Instant| {
            let is_end = |(when, host, begins): &&(Instant, usize, bool)| {
                *when > since && *host == peer && !begins
            };
            let speaks_until = changes.iter().find(is_end).map_or(at, |(when, _, _)| *when);
            let relayed = SentStatus { at: since, from: self.fleet.host(peer), ..*sent };
            self.can_know_from(host, &relayed) <= speaks_until
        };
        let mut knows: Vec<bool> = Vec::new();
        let mut is_saved = vec![false; self.members.len()];
        for (host, member) in self.members.iter().enumerate() {
            let is_up = member.runs.iter().any(|run| run.span.has(sent.at));
            knows.push(is_up && has_learned(host, sent.from.0 as usize, sent.at));
        }
        let mut learned = vec![sent.at; self.members.len()];
        for &(when, host, begins) in &changes {
            if begins {
                let mut peers = knows.iter().enumerate().filter(|(_, knows)| **knows);
                let is_informed = peers.any(|(peer, _)| has_learned(host, peer, when));
                knows[host] = is_saved[host] || is_informed;
                learned[host] = when;
            } else {
                is_saved[host] |= knows[host] && !self.members[host].may_forget(learned[host]);
                knows[host] = false;
            }
        }
        !knows.contains(&true)
    }

    /// Returns the starts (`true`) and stops of all hosts between two times, in order.
    fn starts_and_ends(&self, from: Instant, until: Instant) -> Vec<(Instant, usize, bool)> {
        let runs = self.members.iter().enumerate();
        let runs = runs.flat_map(|(host, member)| member.runs.iter().map(move |run| (host, run)));
        let both = runs
            .flat_map(|(host, run)| [(run.span.from, host, true), (run.span.until, host, false)]);
        let mut both: Vec<_> = both.filter(|(when, _, _)| from < *when && *when <= until).collect();
        both.sort_unstable();
        both
    }

    /// Returns the time from which a host can know of a peer's notification: not during a partition
    /// between them, and not while the sender is down.
    pub(super) fn can_know_from(&self, host: usize, sent: &SentStatus) -> Instant {
        let by = sent.from.0 as usize;
        if by == host {
            return sent.at;
        }
        let one = self.fleet.host(host);
        let other = sent.from;
        let is_between = |disruption: &Disruption| match disruption {
            Disruption::Cut(inside) => inside.contains(&one) != inside.contains(&other),
            Disruption::Down(id) => *id == other,
            _ => false,
        };
        let passes = self.mix.settings.gossip_interval * 5 + Duration::from_secs(3);
        let mut from = sent.at;
        // Disruptions can overlap.
        loop {
            let now = Span { from, until: from + passes };
            let disruptions = self.truth.disruptions.iter();
            let disruptions =
                disruptions.filter(|(when, what)| is_between(what) && when.meets(now));
            let ends = disruptions.map(|(when, _)| when.until + self.mix.settings.detection_time);
            match ends.max().filter(|ends| *ends > from) {
                Some(ends) => from = ends,
                None => return from,
            }
        }
    }

    /// Returns the index of the alert that inhibits this one while it fires.
    pub(super) fn source(&self, alert: &Alert) -> Option<usize> {
        let is_target = self.mix.inhibits && alert.name == "Group1";
        let is_source =
            |source: &Alert| source.name == "Group0" && source.instance == alert.instance;
        self.truth.alerts.iter().position(is_source).filter(|_| is_target)
    }

    /// Returns the periods in which a silence may mute an alert, or its inhibiting alert fires at
    /// any member.
    pub(super) fn mutings(&self, alert: &Alert) -> Vec<Span> {
        let skew = self.truth.skew;
        let silences = self.truth.silences.iter().filter(|silence| silence.name == alert.name);
        let silences = silences.map(|silence| silence.span.widened(Duration::ZERO, skew));
        let source = self.source(alert);
        let sources = self.members.iter().filter_map(|member| Some(member.firing(source?)));
        // One clock may be behind by as much as another is ahead.
        let sources = sources.flatten().map(|span| span.widened(Duration::ZERO, skew * 2));
        silences.chain(sources).collect()
    }
}
