//! Checks the delivered notifications against the ground truth and the latency bound.

use std::{collections::BTreeMap, time::Duration};

use campana_core::time::Instant;

use super::{
    ground_truth::{Fact, GroundTruth, NEVER},
    scenario::{File, WEBHOOKS},
};
use crate::{
    fleet::Fleet,
    host::HostId,
    notification::Notification,
    receivers::Behaviour,
    timing::{Placement, SLACK, Settings},
};

/// The maximum time between the decision to send a request and its arrival.
const IN_FLIGHT: Duration = Duration::from_millis(500);
/// How long peers may still count a member that is down.
const MISSED_AFTER: Duration = Duration::from_secs(60);
/// The maximum time for a silence to reach the other members.
const SILENCE_PROPAGATION: Duration = Duration::from_secs(5);
/// The maximum time for a log entry to reach another member.
const GOSSIP_DELAY: Duration = Duration::from_millis(400);
/// How often senders post their alerts again.
const RESEND_INTERVAL: Duration = Duration::from_secs(60);
/// The default of `--cluster.settle-timeout`.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(60);

/// A violation of an invariant.
#[derive(Clone, Debug)]
pub(super) struct Problem {
    pub(super) at: Instant,
    pub(super) text: String,
}

/// The notification that a webhook is due for an alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Need {
    Firing,
    Resolved,
}

/// The notifications that one webhook accepted.
struct Deliveries<'a> {
    webhook: &'static str,
    notifications: Vec<Notification>,
    truth: &'a GroundTruth,
    labels: Vec<String>,
}

/// Returns all violations, in order of time.
pub(super) fn check(truth: &GroundTruth, fleet: &Fleet) -> Vec<Problem> {
    let mut problems = Vec::new();
    let end = fleet.world.now();
    for deliveries in all_deliveries(truth, fleet) {
        for alert in 0..truth.scenario.alerts.len() {
            deliveries.check_bound(alert, end, &mut problems);
            deliveries.check_content(alert, &mut problems);
        }
        deliveries.check_once(&mut problems);
    }
    problems.sort_by_key(|problem| problem.at);
    problems
}

/// Returns whether any notification is still owed.
pub(super) fn has_owed(truth: &GroundTruth, fleet: &Fleet) -> bool {
    let now = fleet.world.now();
    let hosts = 0..truth.scenario.setup.members as usize;
    all_deliveries(truth, fleet).iter().any(|deliveries| {
        (0..truth.scenario.alerts.len()).any(|alert| {
            let mut needs = hosts.clone().filter_map(|host| deliveries.need(host, alert, now));
            needs.any(|(need, since)| !deliveries.is_met(alert, need, since, now))
        })
    })
}

/// Returns the longest latency bound of any member after the last step.
pub(super) fn max_wait(truth: &GroundTruth) -> Duration {
    let last = truth.scenario.setup.members as usize - 1;
    let slowest = WEBHOOKS.iter().map(|webhook| truth.slowest(webhook)).max().unwrap_or_default();
    let settings = settings(truth);
    settings.start_max()
        + settings.bound(&placement(truth, last, slowest))
        + SLACK
        + skew_delay(truth)
}

fn all_deliveries<'a>(truth: &'a GroundTruth, fleet: &Fleet) -> Vec<Deliveries<'a>> {
    let deliveries = |webhook: &&'static str| Deliveries {
        webhook,
        notifications: fleet.notifications(webhook),
        truth,
        labels: truth.scenario.alerts.iter().map(|alert| alert.label()).collect(),
    };
    WEBHOOKS.iter().map(deliveries).collect()
}

impl Deliveries<'_> {
    /// Returns whether an alert was firing in its last notification up to a time, and when that
    /// arrived.
    fn last(&self, alert: usize, at: Instant) -> Option<(bool, Instant)> {
        let label = &self.labels[alert];
        let before = self.notifications.iter().rev().filter(|notification| notification.at <= at);
        before.clone().find_map(|notification| {
            let fires = notification.firing.contains(label);
            (fires || notification.resolved.contains(label)).then_some((fires, notification.at))
        })
    }

    /// Returns the notification that a member must send for an alert, and since when.
    fn need(&self, host: usize, alert: usize, at: Instant) -> Option<(Need, Instant)> {
        let truth = self.truth;
        let setup = &truth.scenario.setup;
        let up = truth.up_since(host, at)?;
        let (file, loaded) = truth.file(at);
        let (fires, since) = truth.truth(alert, at);
        let reaches = matches!(
            truth.behaviour(host, self.webhook, at),
            Behaviour::Responds { status: 200..=299, .. }
        );
        let is_wanted = file.webhooks(setup).contains(&self.webhook);
        if !is_wanted || !reaches || truth.sees_firing(host, alert, at) != Some(fires) {
            return None;
        }
        let since = since.max(loaded).max(up);
        if fires {
            // A member that only got an earlier episode, whose resolution was delivered since, does
            // not know this one. An alert that is posted once may yield to a peer's resolution.
            let received_at = truth.last_post(host, alert, at)?.at;
            let is_old =
                received_at < truth.truth(alert, at).1 || !truth.scenario.alerts[alert].repeats;
            let is_outdated = is_old
                && self.last(alert, at).is_some_and(|(fires, notified_at)| {
                    // The log entry of a member whose clock is ahead looks newer.
                    !fires && received_at < notified_at + truth.skew()
                });
            // If the sender of the resolution died before the response, no other member knows of
            // it.
            let is_hidden = self.last(alert, at).is_some_and(|(fires, notified_at)| {
                let has_died =
                    self.notifier_died(notified_at).is_some_and(|notifier| notifier != host);
                !fires && (has_died || self.is_unknown_to(host, notified_at, at))
            });
            // A receiver does not know the notifications of another receiver.
            let is_hidden = is_hidden
                || self.last(alert, at).is_some_and(|(fires, notified_at)| {
                    !fires && self.is_other_receiver(notified_at, file)
                });
            let is_due = !is_outdated && !is_hidden && !truth.may_be_muted(alert, at);
            return is_due.then_some((Need::Firing, since));
        }
        let (_, notified_at) = self.last(alert, at).filter(|(fires, _)| *fires)?;
        // A removed receiver gets no resolution, even if another one has the same webhook.
        if !setup.sends_resolved || self.is_other_receiver(notified_at, file) {
            return None;
        }
        // No other member knows of the notification if its sender died before the response, or went
        // down before this member started.
        if self.notifier_died(notified_at).is_some_and(|notifier| notifier != host)
            || self.is_unknown_to(host, notified_at, at)
        {
            return None;
        }
        // If the resolution did not reach every member, one of them may still notify it as firing.
        let mut hosts = 0..setup.members as usize;
        if hosts.any(|other| truth.sees_firing(other, alert, at) == Some(true)) {
            return None;
        }
        // Without `resolve_muted`, the resolution of a muted alert may never be sent.
        let was_muted = self.was_muted_between(alert, truth.truth(alert, at).1, at);
        let is_held = if setup.resolves_muted { truth.is_quiet(at) } else { was_muted };
        (!is_held).then_some((Need::Resolved, since))
    }

    /// Returns whether a notification may belong to a different receiver than that of `file`.
    fn is_other_receiver(&self, notified_at: Instant, file: File) -> bool {
        let receiver = |file| matches!(file, File::Renamed | File::Elsewhere);
        let decided = Instant::from_nanos(notified_at.as_nanos() - IN_FLIGHT.as_nanos() as u64);
        let decided = decided.max(self.truth.began);
        let loads = self.truth.list.iter().filter_map(|(at, fact)| match fact {
            Fact::Load(file) if decided < *at && *at <= notified_at => Some(*file),
            _ => None,
        });
        let mut files = loads.chain([self.truth.file(decided).0]);
        files.any(|other| receiver(other) != receiver(file))
    }

    /// Returns the sender of a notification if it was killed before its peers could learn of it.
    fn notifier_died(&self, notified_at: Instant) -> Option<usize> {
        let notifier =
            self.notifications.iter().find(|notification| notification.at == notified_at)?.from;
        let notifier = self.host(notifier);
        let known_at = notified_at + self.truth.slowest(self.webhook) + IN_FLIGHT;
        let died = self.truth.list.iter().any(|(at, fact)| {
            let is_it = matches!(fact, Fact::Down { host, is_killed: true } if *host == notifier);
            is_it && *at + IN_FLIGHT >= notified_at && *at <= known_at
        });
        died.then_some(notifier)
    }

    /// Returns whether the webhook has received the notification that it is due.
    fn is_met(&self, alert: usize, need: Need, _since: Instant, at: Instant) -> bool {
        match (need, self.last(alert, at)) {
            (Need::Firing, Some((fires, notified_at))) => {
                fires && !self.is_outdated(alert, notified_at, at)
            }
            (Need::Resolved, Some((fires, _))) => !fires,
            (_, None) => false,
        }
    }

    /// Returns whether an alert stayed resolved for so long after its firing notification that the
    /// new episode must be notified.
    fn is_outdated(&self, alert: usize, notified_at: Instant, at: Instant) -> bool {
        let truth = self.truth;
        let (_, began) = truth.truth(alert, at);
        if notified_at >= began || began == truth.began {
            return false;
        }
        let ended = truth.truth(alert, before(began)).1.max(notified_at);
        (0..truth.scenario.setup.members as usize).any(|host| {
            let placement = placement(truth, host, truth.slowest(self.webhook));
            let up = truth.up_since(host, began).unwrap_or(NEVER).max(ended);
            let post = truth.last_post(host, alert, before(began));
            let received_at = post.filter(|post| !post.fires).map_or(NEVER, |post| post.at).max(up);
            settings(truth).deadline(&placement, up, received_at) < began
        })
    }

    /// Checks that every due notification is delivered within the latency bound.
    fn check_bound(&self, alert: usize, end: Instant, problems: &mut Vec<Problem>) {
        let truth = self.truth;
        let mut moments = truth.moments();
        moments.extend(self.notifications.iter().map(|notification| notification.at));
        moments.retain(|&moment| moment <= end);
        moments.sort_unstable();
        moments.dedup();
        for host in 0..truth.scenario.setup.members as usize {
            // The due notification, since when it is due, and whether it was checked.
            let mut open: Option<(Need, Instant, bool)> = None;
            for (index, &moment) in moments.iter().enumerate() {
                let next = moments.get(index + 1).copied().unwrap_or(end);
                let Some((need, since)) = self.need(host, alert, moment) else {
                    open = None;
                    continue;
                };
                let is_same =
                    |&(known, from, _): &(Need, Instant, bool)| known == need && from >= since;
                let (_, from, is_seen) = open.filter(is_same).unwrap_or((need, moment, false));
                open = Some((need, from, is_seen));
                if is_seen {
                    continue;
                }
                let up = truth.up_since(host, moment).unwrap_or(from);
                let placement = self.placement(host, from);
                let deadline = settings(truth).deadline(&placement, up, from) + skew_delay(truth);
                if deadline >= next {
                    continue;
                }
                open = Some((need, from, true));
                if !self.is_met(alert, need, since, deadline) {
                    let text = format!(
                        "UNTOLD: {} is {need:?} since {:.3} as host {host} knows, and {} was told {:?}",
                        self.labels[alert],
                        from.since(truth.began).as_secs_f64(),
                        self.webhook,
                        self.last(alert, deadline).map(|(fires, _)| fires)
                    );
                    problems.push(Problem { at: deadline, text });
                }
            }
        }
    }

    /// Returns a member's placement among the peers that may count as alive since a time.
    fn placement(&self, host: usize, since: Instant) -> Placement {
        let truth = self.truth;
        let is_counted = |other: &usize| {
            truth.up_since(*other, since).is_some()
                || truth.list.iter().any(|(at, fact)| {
                    let is_it =
                        matches!(fact, Fact::Up(it) | Fact::Down { host: it, .. } if it == other);
                    is_it && *at + MISSED_AFTER > since
                })
        };
        let position = (0..host).filter(is_counted).count();
        placement(truth, position, truth.slowest(self.webhook))
    }

    /// No notification has a firing alert as resolved, an alert that was muted all the time, or an
    /// alert as firing whose episode is complete.
    fn check_content(&self, alert: usize, problems: &mut Vec<Problem>) {
        let truth = self.truth;
        let label = &self.labels[alert];
        for notification in &self.notifications {
            let host = self.host(notification.from);
            let (fires, since) = truth.truth(alert, notification.at);
            let is_old = notification.at > since + IN_FLIGHT;
            let knows = |fires| {
                let then =
                    Instant::from_nanos(notification.at.as_nanos() - IN_FLIGHT.as_nanos() as u64);
                truth.sees_firing(host, alert, notification.at) == Some(fires)
                    && truth.sees_firing(host, alert, then) == Some(fires)
            };
            let text = if notification.resolved.contains(label) && fires && is_old && knows(true) {
                "FALSE END"
            } else if notification.firing.contains(label)
                && self.was_muted(host, alert, notification.at)
            {
                "MUTED ALL THE TIME"
            } else if notification.firing.contains(label)
                && !fires
                && self.is_revived(alert, notification)
            {
                "FIRING AFTER ITS RESOLUTION"
            } else {
                continue;
            };
            let text = format!("{text}: {label} by host {host} to {}", self.webhook);
            problems.push(Problem { at: notification.at, text });
        }
    }

    /// Returns whether a member must have known an alert as muted since it began to fire.
    fn was_muted(&self, host: usize, alert: usize, at: Instant) -> bool {
        let truth = self.truth;
        let began = match truth.truth(alert, at) {
            (true, began) => began,
            (false, ended) => truth.truth(alert, before(ended)).1,
        };
        // A flush from the previous episode may still be in progress.
        let placement = placement(truth, truth.scenario.setup.members as usize - 1, Duration::ZERO);
        let (_, ended) = truth.truth(alert, before(began));
        if ended > truth.began && ended + settings(truth).flush_max(&placement) > at {
            return false;
        }
        let all = &truth.list;
        if all.iter().any(|(_, fact)| matches!(fact, Fact::Clock(_) | Fact::Cut)) {
            return false;
        }
        let instance = truth.scenario.alerts[alert].instance;
        let is_silenced = all.iter().any(|(from, fact)| {
            let Fact::Silence(by, what, until) = fact else { return false };
            let received_at = if *by == host { *from } else { *from + SILENCE_PROPAGATION };
            let is_up = |host| truth.up_since(host, received_at).is_some_and(|up| up <= *from);
            let is_up = *by == host || is_up(host) && is_up(*by);
            *what == instance && received_at < began && at < *until && is_up
        });
        let (file, loaded) = truth.file(at);
        let is_loaded = loaded < began;
        let is_quiet = file == File::Quiet && truth.is_quiet(began) && truth.is_quiet(at);
        let is_inhibited = file == File::Inhibits
            && truth.cause(alert).is_some_and(|cause| {
                let (fires, since) = truth.truth(cause, at);
                let post = truth.last_post(host, cause, began);
                let is_known = post.is_some_and(|post| post.fires && post.at < began);
                fires
                    && since < began
                    && is_known
                    && truth.sees_firing(host, cause, at) == Some(true)
            });
        is_silenced || is_loaded && (is_quiet || is_inhibited)
    }

    /// Returns whether a member sends a resolved alert as firing although it was posted the
    /// resolution and has delivered that. Only an owed alert is sent as firing after it resolved.
    fn is_revived(&self, alert: usize, notification: &Notification) -> bool {
        let truth = self.truth;
        let (_, ended) = truth.truth(alert, notification.at);
        let post = truth.last_post(self.host(notification.from), alert, notification.at);
        let resolves = |earlier: &&Notification| {
            (earlier.from, &earlier.group) == (notification.from, &notification.group)
                && ended <= earlier.at
                && earlier.at < notification.at
                && earlier.resolved.contains(&self.labels[alert])
        };
        // A resolved notification for another alert can list one that was never due.
        let was_delivered = self.notifications.iter().any(|it| {
            it.at < notification.at
                && it.at >= truth.truth(alert, before(ended)).1
                && it.firing.contains(&self.labels[alert])
        });
        let resolution = self.notifications.iter().find(resolves);
        // A clock that was set back before the `endsAt` makes the alert fire again.
        was_delivered
            && notification.at > ended + truth.skew()
            && post.is_some_and(|post| !post.fires)
            && resolution
                .is_some_and(|it| !self.is_other_receiver(it.at, truth.file(notification.at).0))
    }

    /// Checks that no notification is duplicated unless a fault explains it.
    fn check_once(&self, problems: &mut Vec<Problem>) {
        let truth = self.truth;
        // For each alert, whether it was last notified as firing, and that notification.
        let mut known: BTreeMap<&str, (bool, &Notification)> = BTreeMap::new();
        for notification in &self.notifications {
            let alerts = notification.firing.iter().map(|alert| (alert, true));
            let alerts = alerts.chain(notification.resolved.iter().map(|alert| (alert, false)));
            let alerts: Vec<(&String, bool)> = alerts.collect();
            let before = alerts.iter().map(|(alert, fires)| {
                let (was_firing, by) = known.get(alert.as_str())?;
                (was_firing == fires && !self.has_changed(alert, by.at, notification.at))
                    .then_some(*by)
            });
            // The earlier notifications with the same statuses; `None` if any alert has changed.
            let before = before.collect::<Option<Vec<&Notification>>>();
            // One alert that had to be sent again justifies the whole notification.
            let before =
                before.filter(|all| !all.iter().any(|it| self.is_explained(it, notification)));
            let before =
                before.and_then(|all| all.into_iter().max_by_key(|notification| notification.at));
            // An alert that was omitted while it was muted is sent again afterwards.
            let was_muted = |before: &Notification| {
                // The first notification was decided shortly before it arrived.
                let from = Instant::from_nanos(before.at.as_nanos() - IN_FLIGHT.as_nanos() as u64);
                let labels = self.labels.iter().enumerate();
                let mut named =
                    labels.filter(|(_, label)| alerts.iter().any(|(it, _)| it == label));
                named.any(|(alert, _)| self.was_muted_between(alert, from, notification.at))
            };
            if let Some(before) = before
                && !was_muted(before)
            {
                let text = format!(
                    "TWICE: {} was told {:?}, {:?} by {:?} at {:.3}, and by {:?}",
                    self.webhook,
                    notification.firing,
                    notification.resolved,
                    before.from,
                    before.at.since(truth.began).as_secs_f64(),
                    notification.from
                );
                problems.push(Problem { at: notification.at, text });
            }
            // Rule 6: a resolved notification resolves the whole group at the receiver, so a member
            // that still has a firing alert in the group sends it again.
            if notification.firing.is_empty() {
                known.retain(|_, (fires, by)| !*fires || by.group != notification.group);
            }
            known.extend(
                alerts.into_iter().map(|(alert, fires)| (alert.as_str(), (fires, notification))),
            );
        }
    }

    /// Returns whether an alert may have been muted at any time in a period.
    fn was_muted_between(&self, alert: usize, from: Instant, until: Instant) -> bool {
        let from = from.max(self.truth.began);
        let moments = self.truth.moments().into_iter().chain([from]);
        let mut moments = moments.filter(|&moment| from <= moment && moment <= until);
        moments.any(|moment| self.truth.may_be_muted(alert, moment))
    }

    /// Returns whether an alert fired or resolved between two notifications.
    fn has_changed(&self, label: &str, from: Instant, until: Instant) -> bool {
        let alert = self.labels.iter().position(|known| known == label);
        let Some(alert) = alert else { return true };
        let since = self.truth.truth(alert, until).1;
        // The first one may have been decided before the change and have arrived after it.
        since + IN_FLIGHT > from && since > self.truth.began
    }

    /// Returns whether a fault, a reload or `repeat_interval` explains a repeated notification.
    fn is_explained(&self, before: &Notification, notification: &Notification) -> bool {
        let truth = self.truth;
        let setup = &truth.scenario.setup;
        let slowest = truth.slowest(self.webhook);
        let steps = truth.list.iter().filter(|(_, fact)| matches!(fact, Fact::Clock(_))).count();
        let is_slow = setup.members > 1
            && (slowest + GOSSIP_DELAY >= setup.peer_timeout
                || GOSSIP_DELAY * 2 > setup.peer_timeout);
        // The first notification may have been delayed by the peer wait since its flush.
        let placement = placement(truth, setup.members as usize - 1, slowest);
        let flush_max = settings(truth).flush_max(&placement);
        let is_repeat = steps > 0 && setup.repeat_interval < Duration::from_secs(3600)
            || notification.at.since(before.at) + IN_FLIGHT + flush_max >= setup.repeat_interval;
        let flushed = Instant::from_nanos(before.at.as_nanos() - flush_max.as_nanos() as u64);
        let is_another = truth.list.iter().any(|(at, fact)| match fact {
            // A new receiver or a new group has no log entry of earlier notifications.
            Fact::Load(file) if flushed < *at && *at <= notification.at => {
                is_other(*file, truth.file(flushed.max(truth.began)).0)
            }
            _ => false,
        });
        // A member that was down when an earlier configuration came back has the old log entries of
        // that configuration, but not those written since.
        let sender = self.host(notification.from);
        let has_missed = truth.list.iter().any(|(at, fact)| {
            matches!(fact, Fact::Load(_))
                && *at <= notification.at
                && truth.up_since(sender, *at).is_none()
        });
        let has_moved = truth.list.iter().any(|(_, fact)| matches!(fact, Fact::Load(File::Moved)));
        let is_back = has_missed && has_moved;
        // A member that was killed while sending does not know whether the request arrived.
        let mut own = self
            .notifications
            .iter()
            .filter(|it| it.from == notification.from && it.at < notification.at);
        let was_cut_off = own.any(|own| self.notifier_died(own.at) == Some(sender));
        // After such a kill it gossips unconfirmed deliveries: those it sent or was about to send.
        let has_unconfirmed = (0..setup.members as usize).any(|member| {
            let up = truth.up_since(member, notification.at);
            let is_back = up.is_some_and(|up| up + SILENCE_PROPAGATION > before.at);
            is_back && self.was_killed_while_sending(member, notification.at, flush_max)
        });
        // Members that could not reach each other sent opposite statuses, and only now sync.
        let is_contradicted =
            self.notifications.iter().filter(|it| it.at < before.at).any(|other| {
                let notifier = self.host(other.from);
                let is_opposite =
                    notification.firing.iter().any(|alert| other.resolved.contains(alert))
                        || notification.resolved.iter().any(|alert| other.firing.contains(alert));
                let up = truth.up_since(notifier, notification.at);
                is_opposite
                    && up.is_some_and(|up| up > before.at)
                    && !self.could_learn(self.host(before.from), other, before.at)
            });
        let mut cut = false;
        let mut is_cut = false;
        let mut is_cut_off = false;
        let ended = before.at + slowest + IN_FLIGHT;
        for (at, fact) in truth.list.iter().filter(|(at, _)| *at <= notification.at) {
            match fact {
                Fact::Cut => cut = true,
                Fact::Heal if cut => {
                    cut = false;
                    is_cut |= *at + MISSED_AFTER > before.at;
                }
                // Its last notification may be in no member's log.
                Fact::Down { host, is_killed: true } => {
                    let is_sender = *host == self.host(before.from);
                    is_cut_off |= is_sender && *at + IN_FLIGHT >= before.at && *at <= ended;
                }
                // A request in flight is cancelled when the webhook's URL changes.
                Fact::Load(File::Wrong) if *at + IN_FLIGHT >= before.at && *at <= ended => {
                    is_cut_off = true;
                }
                _ => {}
            }
        }
        is_repeat
            || is_slow
            || !self.have_met(before, notification)
            || cut
            || is_cut
            || is_cut_off
            || is_another
            || is_back
            || was_cut_off
            || has_unconfirmed
            || is_contradicted
    }

    /// Returns whether a member was killed before `until` while it was sending, or while it had a
    /// change that it may have been trying to send.
    fn was_killed_while_sending(&self, member: usize, until: Instant, flush_max: Duration) -> bool {
        let sent = self.notifications.iter().filter(|it| it.at < until);
        let mut notifiers = sent.filter_map(|it| self.notifier_died(it.at));
        let killed = self.truth.list.iter().filter_map(|(at, fact)| {
            let is_it = matches!(fact, Fact::Down { host, is_killed: true } if *host == member);
            (is_it && *at < until).then_some(*at)
        });
        let has_change = |killed: Instant| {
            self.truth.list.iter().any(|(at, fact)| {
                matches!(fact, Fact::Fires(..)) && *at <= killed && *at + flush_max > killed
            })
        };
        notifiers.any(|notifier| notifier == member) || killed.into_iter().any(has_change)
    }

    /// Returns whether the senders of two notifications were both running at some time between
    /// them, so that the second could learn of the first.
    fn have_met(&self, before: &Notification, notification: &Notification) -> bool {
        self.could_learn(self.host(notification.from), before, notification.at)
    }

    /// Returns whether a member and the sender of a notification were both running at some time
    /// before `until` and after the response, which is when the log entry is written.
    fn could_learn(&self, host: usize, notification: &Notification, until: Instant) -> bool {
        let notifier = self.host(notification.from);
        let known_at = notification.at + self.truth.slowest(self.webhook) + GOSSIP_DELAY;
        let moments = self.truth.moments().into_iter().chain([known_at]);
        let mut moments = moments.filter(|&at| known_at <= at && at <= until);
        moments.any(|at| {
            self.truth.up_since(notifier, at).is_some() && self.truth.up_since(host, at).is_some()
        })
    }

    /// Returns whether a member cannot know of the notification at `notified_at`.
    fn is_unknown_to(&self, host: usize, notified_at: Instant, until: Instant) -> bool {
        let sent = self.notifications.iter().filter(|notification| notification.at == notified_at);
        let mut others = sent.filter(|notification| self.host(notification.from) != host);
        others.any(|notification| {
            // A sender that is still running will gossip it.
            let is_there = self.truth.up_since(self.host(notification.from), until).is_some();
            !is_there && !self.could_learn(host, notification, until)
        })
    }

    fn host(&self, id: HostId) -> usize {
        id.0 as usize
    }
}

/// Returns whether two configurations differ in their receivers or grouping.
fn is_other(file: File, before: File) -> bool {
    let kind = |file| match file {
        File::Renamed => 1,
        File::Regrouped => 2,
        File::Elsewhere => 3,
        _ => 0,
    };
    kind(file) != kind(before)
}

fn before(at: Instant) -> Instant {
    Instant::from_nanos(at.as_nanos() - 1)
}

/// Returns the extra delay of a resolution under clock skew: it takes effect when the sender
/// repeats it after the member's clock has passed its `endsAt`.
fn skew_delay(truth: &GroundTruth) -> Duration {
    if truth.skew().is_zero() { Duration::ZERO } else { truth.skew() + RESEND_INTERVAL }
}

/// Returns the settings that determine the latency bound.
fn settings(truth: &GroundTruth) -> Settings {
    let setup = &truth.scenario.setup;
    Settings {
        group_wait: setup.group_wait,
        group_interval: setup.group_interval,
        peer_timeout: setup.peer_timeout,
        start_delay: setup.start_delay,
        warm_up: setup.warm_up,
        settle_timeout: SETTLE_TIMEOUT,
    }
}

/// Returns the placement of a member at a position among the live ones.
fn placement(truth: &GroundTruth, position: usize, response_time: Duration) -> Placement {
    let position = (truth.scenario.setup.members > 1).then_some(position as u32);
    Placement { position, groups: truth.scenario.alerts.len() as u64, response_time }
}

#[cfg(test)]
mod tests {
    use super::{super::ground_truth::AlertPost, *};
    use crate::fault_scenarios::{Alert, FaultScenario, grid};

    /// Returns a ground truth that claims that one alert fires from the start. Nothing is posted,
    /// except by the test itself.
    fn firing_truth(fleet: &mut Fleet, scenario: &FaultScenario) -> GroundTruth {
        let began = fleet.world.now();
        let mut truth = GroundTruth::new(scenario.clone(), began);
        let post = AlertPost { at: began, fires: true, until: NEVER };
        truth.note(began, Fact::Fires(0, true));
        truth.note(began, Fact::AlertPost { host: 0, alert: 0, post });
        truth
    }

    fn alone() -> (Fleet, FaultScenario) {
        let scenario = grid().into_iter().next().expect("the grid is not empty");
        let fleet = Fleet::new(1, 1, &scenario.setup.write(File::Plain)).expect("it settles");
        (fleet, scenario)
    }

    fn kinds(truth: &GroundTruth, fleet: &Fleet) -> Vec<String> {
        let kind = |problem: Problem| problem.text.split(':').next().unwrap_or_default().to_owned();
        check(truth, fleet).into_iter().map(kind).collect()
    }

    #[test]
    fn a_missing_notification_is_detected() {
        let (mut fleet, scenario) = alone();
        let truth = firing_truth(&mut fleet, &scenario);
        assert!(has_owed(&truth, &fleet));
        fleet.world.run_for(max_wait(&truth) + Duration::from_secs(1));
        assert_eq!(kinds(&truth, &fleet), ["UNTOLD"]);
    }

    #[test]
    fn a_false_resolution_is_detected() {
        let (mut fleet, scenario) = alone();
        let Alert { name, instance, .. } = scenario.alerts[0];
        let truth = firing_truth(&mut fleet, &scenario);
        fleet.post_all(name, instance, Some(60.0)).expect("posted");
        fleet.run(5.0);
        assert!(!has_owed(&truth, &fleet));
        fleet.post_all(name, instance, Some(0.0)).expect("posted");
        fleet.run(5.0);
        assert_eq!(kinds(&truth, &fleet), ["FALSE END"]);
    }

    #[test]
    fn a_duplicate_is_detected() {
        let (mut fleet, mut scenario) = alone();
        // The node repeats every 20 s, while the checker assumes one hour.
        scenario.setup.repeat_interval = Duration::from_secs(20);
        fleet.reload(&scenario.setup.write(File::Plain)).expect("a good configuration");
        scenario.setup.repeat_interval = Duration::from_secs(3600);
        let Alert { name, instance, .. } = scenario.alerts[0];
        let truth = firing_truth(&mut fleet, &scenario);
        fleet.post_all(name, instance, Some(600.0)).expect("posted");
        fleet.run(30.0);
        assert_eq!(kinds(&truth, &fleet), ["TWICE"]);
    }
}
