//! Converts a swarm run to a [`Schedule`], which the reference model then plays.

use super::{
    record::{seconds, span},
    runner::Runner,
    truth::{Disruption, NEVER},
};
use crate::schedule::{Alert, Fault, Outage, OutageKind, Schedule, Settings, Span, Webhook};

impl Runner {
    /// Returns what has happened to the cluster from outside.
    pub(super) fn schedule(&self) -> Schedule {
        let settings = &self.mix.settings;
        let number = |name: &str| {
            let digits = name.trim_start_matches(char::is_alphabetic);
            digits.parse::<usize>().expect("group and instance names end with a number")
        };
        let alerts = self.truth.alerts.iter().map(|alert| Alert {
            group: number(&alert.name),
            instance: number(&alert.instance),
            source: self.source(alert),
            episodes: alert.fires.iter().copied().map(span).collect(),
        });
        let partitions = self.truth.disruptions.iter().filter_map(|(when, disruption)| {
            let Disruption::Cut(inside) = disruption else { return None };
            let until = seconds(when.until).min(self.recording.healed_at);
            Some((inside.iter().map(|id| id.0 as usize).collect(), Span { until, ..span(*when) }))
        });
        Schedule {
            settings: Settings {
                group_wait: settings.timing.group_wait.as_secs_f64(),
                group_interval: settings.timing.group_interval.as_secs_f64(),
                repeat_interval: settings.repeat_interval.as_secs_f64(),
                peer_timeout: settings.timing.peer_timeout.as_secs_f64(),
                settle_timeout: settings.timing.settle_timeout.as_secs_f64(),
                gossip_interval: settings.gossip_interval.as_secs_f64(),
                tcp_timeout: settings.tcp_timeout.as_secs_f64(),
                start_delay: settings.timing.start_delay.as_secs_f64(),
                warm_up: settings.timing.warm_up.as_secs_f64(),
            },
            members: self.members.len(),
            webhooks: self.webhooks(),
            latency: self.mix.to_receiver.as_secs_f64(),
            alerts: alerts.collect(),
            posts: self.recording.posts.clone(),
            silences: self
                .truth
                .silences
                .iter()
                .map(|it| (number(&it.name), span(it.span)))
                .collect(),
            outages: self.outages(),
            reloads: Vec::new(),
            partitions: partitions.collect(),
            clock_skew: self.truth.skew.as_secs_f64(),
            timer_drift: self.recording.timer_drift.clone(),
            end: seconds(self.fleet.world.now()),
        }
    }

    fn webhooks(&self) -> Vec<Webhook> {
        let webhooks = self.mix.settings.integrations.iter().map(|integration| {
            let faults = integration.fault.iter().map(|(behaviour, member)| Fault {
                member: member.map(|member| member as usize),
                ..Fault::new(Span::ALWAYS, behaviour.response())
            });
            Webhook {
                send_resolved: integration.send_resolved,
                response_time: integration.response_time.as_secs_f64(),
                faults: faults.collect(),
                rate_limit: None,
            }
        });
        let mut webhooks: Vec<Webhook> = webhooks.collect();
        webhooks[0].faults.extend(self.recording.faults.iter().cloned());
        webhooks
    }

    fn outages(&self) -> Vec<Outage> {
        let mut outages = Vec::new();
        for (member, state) in self.members.iter().enumerate() {
            for (index, run) in
                state.runs.iter().enumerate().filter(|(_, it)| it.span.until < NEVER)
            {
                let until = state.runs.get(index + 1).map_or(NEVER, |next| next.span.from);
                outages.push(Outage {
                    member,
                    span: Span::new(seconds(run.span.until), seconds(until)),
                    kind: if run.was_stopped { OutageKind::Stop } else { OutageKind::Kill },
                    durable_until: seconds(run.safe_until),
                });
            }
        }
        outages.sort_by(|a, b| a.span.from.total_cmp(&b.span.from));
        outages
    }
}
