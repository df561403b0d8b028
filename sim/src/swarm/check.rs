//! The checkers, which test the notifications against the ground truth.

mod muted;
mod repeats;
mod resolutions;
mod story;

use std::{collections::BTreeMap, time::Duration};

use campana_core::{
    event::{Event, Level},
    time::Instant,
};

pub(super) use self::story::story;
use super::{
    causes::Cause,
    run::Runner,
    settings::Integration,
    truth::{Alert, Disruption, Span},
};
use crate::{
    compare::{Comparison, Report},
    host::HostId,
    notice::Notice,
    timing,
};

/// The results of the checkers.
#[derive(Clone, Debug, Default)]
pub struct Findings {
    /// The number of notifications that the receivers accepted.
    pub delivered: usize,
    /// The counts of the comparison with the reference model.
    pub comparison: Report,
    /// Duplicate notifications, by cause.
    pub duplicates: BTreeMap<Cause, usize>,
    /// Alerts notified as firing after their resolution without a new episode, by cause.
    pub flaps: BTreeMap<Cause, usize>,
    /// Firing alerts that were notified as resolved, although the sender must have known better.
    pub false_resolutions: usize,
    /// Firing alerts that were notified as resolved by a sender that could not know better.
    pub uninformed_resolutions: usize,
    /// A description of each violation.
    pub problems: Vec<String>,
}

/// The notifications that one integration received.
pub(super) struct Deliveries<'a> {
    pub(super) integration: &'a Integration,
    /// The index of the integration.
    pub(super) index: usize,
    /// The accepted notifications.
    pub(super) notices: Vec<Notice>,
    /// The requests that got an error or no response, so that their delivery is unconfirmed.
    pub(super) unconfirmed: Vec<Notice>,
    /// The notified statuses of each alert, by its label, in order.
    statuses: BTreeMap<String, Vec<SentStatus>>,
}

/// The status of one alert in a notification.
#[derive(Clone, Copy, Debug)]
pub(super) struct SentStatus {
    pub(super) at: Instant,
    pub(super) from: HostId,
    pub(super) fires: bool,
}

impl Deliveries<'_> {
    pub(super) fn statuses(&self, label: &str) -> &[SentStatus] {
        self.statuses.get(label).map_or(&[], Vec::as_slice)
    }
}

pub(super) fn check(runner: &Runner) -> Findings {
    let mut findings = Findings { problems: runner.problems.clone(), ..Findings::default() };
    let schedule = runner.schedule();
    let urls: Vec<String> = runner.mix.settings.integrations.iter().map(Integration::url).collect();
    let attempts = runner.fleet.world.receivers().attempts(&schedule, &urls);
    findings.comparison = Comparison::new(&schedule, &attempts, runner.plan.seed).check();
    findings.problems.append(&mut findings.comparison.problems);
    for (index, integration) in runner.mix.settings.integrations.iter().enumerate() {
        let received = runner.fleet.world.receivers().received(&integration.server);
        let (notices, unconfirmed): (Vec<Notice>, Vec<Notice>) =
            received.iter().map(Notice::read).partition(|notice| notice.accepted);
        let mut statuses: BTreeMap<String, Vec<SentStatus>> = BTreeMap::new();
        for notice in &notices {
            let at = notice.at;
            let from = notice.from;
            for (labels, fires) in [(&notice.firing, true), (&notice.resolved, false)] {
                for label in labels {
                    statuses.entry(label.clone()).or_default().push(SentStatus { at, from, fires });
                }
            }
        }
        let deliveries = Deliveries { integration, index, notices, unconfirmed, statuses };
        findings.delivered += deliveries.notices.len();
        resolutions::check(runner, &deliveries, &mut findings);
        repeats::check(runner, &deliveries, &mut findings);
        muted::check(runner, &deliveries, &mut findings);
    }
    check_log(runner, &mut findings);
    findings
}

fn seconds(runner: &Runner, at: Instant) -> f64 {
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
        let notices = self.mix.settings.notices;
        let around = span.widened(notices, Duration::ZERO);
        let is_there =
            |other: &usize| self.members[*other].runs.iter().any(|run| run.span.meets(around));
        let others = (0..self.members.len()).filter(|other| *other != host).filter(is_there);
        let others: Vec<usize> = others.collect();
        let before = others.iter().filter(|other| **other < host).count();
        timing::Placement {
            position: (!others.is_empty()).then_some(before as u32),
            groups: self.mix.groups,
            response_time: deliveries.integration.answer + self.mix.to_receiver * 2,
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
            let ends = disruptions.map(|(when, _)| when.until + self.mix.settings.notices);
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

/// Checks that no error is logged unless a fault explains it.
fn check_log(runner: &Runner, findings: &mut Findings) {
    let is_faulty = |it: &Integration| it.fault.is_some();
    let has_faulty = runner.mix.settings.integrations.iter().any(is_faulty);
    for id in runner.fleet.world.host_ids() {
        let log = runner.fleet.world.log(id);
        for (_, event) in log.iter().filter(|(_, event)| event.level() == Level::Error) {
            let is_explained = runner.truth.disruptions.iter().any(|(_, disruption)| match event {
                Event::NotifyFailed { .. } => match disruption {
                    Disruption::Receiver => true,
                    // A member without peers cancels its pending notifications when it is stopped.
                    Disruption::Down(host) => *host == id,
                    _ => false,
                },
                Event::MaintenanceFailed { .. } | Event::AppendFailed { .. } => {
                    matches!(disruption, Disruption::Disk)
                }
                _ => false,
            });
            let is_settings = has_faulty && matches!(event, Event::NotifyFailed { .. });
            // Rule 1: only an integration that a member cannot reach fails for 15 minutes.
            let is_given_up = matches!(event, Event::NotifyAbandoned { integration, .. } if {
                let mut all = runner.mix.settings.integrations.iter().enumerate();
                all.any(|(index, it)| **integration == format!("webhook[{index}]") && !it.is_reached_by(id.0))
            });
            if !is_explained && !is_settings && !is_given_up {
                findings.problems.push(format!("ERROR at {id:?}: {event:?}"));
            }
        }
    }
}
