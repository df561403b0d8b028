//! When members run, which configuration they have, and how a record spreads between them.

use super::{Bounds, INSTANT, NEVER, PROCESSING};
use crate::{
    rules,
    schedule::{Config, Layout, Outage, OutageKind, Schedule, Span, Times},
};

/// The longest suspicion of a member, in probe intervals, with the probe before it.
const SUSPICION: f64 = 26.0;

/// The processes of a schedule and their links. Lists are by member.
pub(crate) struct Cluster<'a> {
    pub(crate) schedule: &'a Schedule,
    /// The maximum error of a wall clock.
    pub(crate) skew: f64,
    /// When the process accepts requests.
    pub(crate) running: Vec<Times>,
    /// When the process runs or, while it shuts down, may finish its requests.
    pub(crate) alive: Vec<Times>,
    /// When the process runs and has settled, and its start delay is over.
    pub(crate) ready: Vec<Times>,
    pub(crate) paused: Vec<Times>,
    /// When the process may have either of two configurations.
    pub(crate) reloading: Vec<Times>,
    /// When a reload gives the alerts other groups or receivers, with log entries of their own.
    pub(crate) regrouping: Times,
    /// Those of these times at which the name of the receiver changes.
    pub(crate) renaming: Times,
    /// When two members certainly exchange gossip.
    connected: Vec<Vec<Times>>,
}

impl<'a> Cluster<'a> {
    pub(super) fn new(schedule: &'a Schedule, skew: f64) -> Self {
        let (members, it) = (0..schedule.members, schedule.settings);
        let outages = |member, part: &dyn Fn(&Outage) -> Span| -> Times {
            schedule.outages_of(member).map(part).collect()
        };
        let outside = |member, from, part: &dyn Fn(&Outage) -> Span| {
            Times::between(from, NEVER).minus(&outages(member, part))
        };
        let exited = |it: &Outage| match it.kind {
            OutageKind::Stop | OutageKind::Replace => {
                it.span.widened(-rules::SHUTDOWN_WAIT - PROCESSING, 0.0)
            }
            _ => it.span.widened(-INSTANT, 0.0),
        };
        let start = it.start_delay.max(it.settle_timeout);
        // As in Alertmanager, the settle timeout starts when the first join has ended.
        let starting = |outage: &Outage| {
            let is_cut = schedule.partitions.iter().any(|it| it.span.contains(outage.span.until));
            let joining = if is_cut { it.tcp_timeout } else { 0.0 };
            outage.span.widened(0.0, start.max(joining + it.settle_timeout))
        };
        let pauses = |member| schedule.outages_of(member).filter(|it| it.kind == OutageKind::Pause);
        let mut cluster = Self {
            schedule,
            skew,
            running: members.clone().map(|it| outside(it, 0.0, &|it| it.span)).collect(),
            alive: members.clone().map(|it| outside(it, 0.0, &exited)).collect(),
            ready: members.clone().map(|it| outside(it, start, &starting)).collect(),
            paused: members.clone().map(|it| pauses(it).map(|it| it.span).collect()).collect(),
            reloading: Vec::new(),
            regrouping: Times::default(),
            renaming: Times::default(),
            connected: Vec::new(),
        };
        for member in members.clone() {
            cluster
                .reloading
                .push(schedule.reloads.iter().map(|it| cluster.reload(member, it.0)).collect());
            cluster
                .connected
                .push(members.clone().map(|peer| cluster.connection(member, peer)).collect());
            for layout in [Layout::Renamed, Layout::Regrouped, Layout::Elsewhere] {
                let Bounds { must, may } = cluster.with_config(member, |it| it.layout == layout);
                cluster.regrouping = cluster.regrouping.or(&may.minus(&must));
                if layout != Layout::Regrouped {
                    cluster.renaming = cluster.renaming.or(&may.minus(&must));
                }
            }
        }
        cluster
    }

    /// Returns when a member's configuration has a property.
    pub(crate) fn with_config(&self, member: usize, has: impl Fn(&Config) -> bool) -> Bounds {
        let Schedule { config, reloads, .. } = self.schedule;
        let [may, may_not] = [true, false].map(|wanted| -> Times {
            let starts = [(0.0, config)].into_iter().chain(reloads.iter().map(|it| (it.0, &it.1)));
            let ends = reloads.iter().map(|it| self.reload(member, it.0).until).chain([NEVER]);
            let all = starts.zip(ends).filter(|((_, config), _)| has(config) == wanted);
            all.map(|((from, _), until)| Span::new(from, until)).collect()
        });
        Bounds { must: may.minus(&may_not), may }
    }

    /// Returns the time after which writes may be missing when a member returns from an outage.
    pub(crate) fn durable_until(&self, outage: &Outage) -> f64 {
        // The write in flight, the rest of a journal that a checkpoint closes, and its own write.
        let delay = 3.0 * self.schedule.disk_delay;
        let unsynced = match outage.kind {
            OutageKind::Pause => return NEVER,
            OutageKind::NewDisk | OutageKind::Replace => return -NEVER,
            OutageKind::Stop if outage.span.length() > rules::SHUTDOWN_WAIT + delay => {
                -rules::SHUTDOWN_WAIT
            }
            OutageKind::Stop | OutageKind::Kill => delay,
            OutageKind::PowerCut => delay + rules::SYNC_INTERVAL + PROCESSING,
        };
        let full = self.schedule.full_disks.iter().filter(|it| it.0 == outage.member);
        let failed: Times = full
            .map(|it| {
                it.1.widened(rules::SYNC_INTERVAL + delay, rules::DISK_RETRY_INTERVAL + delay)
            })
            .collect();
        let exit = Span::new(outage.span.from, outage.span.from + rules::SHUTDOWN_WAIT);
        failed
            .iter()
            .filter(|it| it.overlaps(exit))
            .fold(exit.from - unsynced, |at, it| at.min(it.from))
    }

    /// Returns the start of the first outage that may lose a write which a member made at a time.
    pub(crate) fn lost_at(&self, member: usize, written: f64) -> f64 {
        let mut later = self.schedule.outages_of(member).filter(|it| it.span.until > written);
        later.find(|it| self.durable_until(it) < written).map_or(NEVER, |it| it.span.from)
    }

    /// Returns the least and the most of a warm-up or grace `period` that is left for a process
    /// that starts `at` a time. The runs that it continues began after some time `since`.
    pub(crate) fn left_of(&self, member: usize, at: f64, period: f64, since: Span) -> Span {
        let schedule = self.schedule;
        let stops = Vec::from_iter(
            schedule
                .outages_of(member)
                .filter(|it| it.kind != OutageKind::Pause && it.span.until <= at),
        );
        let starts = [0.0].into_iter().chain(stops.iter().map(|it| it.span.until));
        let runs = Vec::from_iter(starts.zip(&stops));
        let is_counted = schedule.settings.heartbeat_timeout.is_some();
        let is_counted = self.with_config(member, |it| it.inhibits || is_counted).must;
        let (mut least, mut most) = (period, period);
        // Whether the runs so far may continue each other, and whether they must.
        let (mut may, mut must) = (true, true);
        for (from, stop) in runs.into_iter().rev() {
            let exit = if stop.kind == OutageKind::Stop { rules::SHUTDOWN_WAIT } else { 0.0 };
            let longest = (stop.span.from - from + exit) * 1.002 + PROCESSING;
            let durable = self.durable_until(stop).min(stop.span.from);
            let is_paused = self.paused[member].overlaps(Span::new(from, stop.span.from));
            let shortest =
                if is_paused { 0.0 } else { (durable - from) * 0.998 - rules::RUN_PRECISION };
            may &= durable > -NEVER && shortest < period && from + self.skew > since.from;
            must &= durable > -NEVER && longest < period && from - self.skew > since.until;
            must &= is_counted.contains(from);
            least -= if may { longest.max(period * rules::RUN_SHARE_MIN) } else { 0.0 };
            most -= if must { shortest.max(0.0) } else { 0.0 };
        }
        Span::new(least.max(0.0), most.max(0.0))
    }

    /// Returns how long a record takes to a connected peer. If its packets are lost, it needs a
    /// state exchange.
    pub(crate) fn gossip_time(&self, at: f64) -> f64 {
        let Schedule { link, settings, .. } = self.schedule;
        let hops = 5.0 * settings.gossip_interval + 4.0 * (link.delay + link.jitter);
        if at < link.lossy_until { hops + self.recovery_time() } else { hops }
    }

    /// Returns how long members need to notice a failure or a return, and to exchange their state.
    /// A reconnect and a push/pull may each fail once.
    pub(crate) fn recovery_time(&self) -> f64 {
        let it = self.schedule.settings;
        let retries = 2.0 * it.reconnect_interval.max(it.pushpull_interval);
        retries.max(SUSPICION * it.probe_interval) + it.tcp_timeout
    }

    /// Returns when the suspicions from lost packets have ended.
    pub(crate) fn losses_settled_at(&self) -> f64 {
        let Schedule { link, settings, .. } = self.schedule;
        if link.lossy_until > 0.0 {
            link.lossy_until + SUSPICION * settings.probe_interval
        } else {
            0.0
        }
    }

    /// Returns whether a round trip fits into a probe. Otherwise members take each other for dead.
    pub(crate) fn probes_succeed(&self) -> bool {
        let Schedule { link, settings, .. } = self.schedule;
        2.0 * (link.delay + link.jitter) < settings.probe_interval
    }

    /// Returns whether two members certainly exchange gossip throughout a period.
    pub(crate) fn is_connected(&self, member: usize, peer: usize, span: Span) -> bool {
        self.connected[member][peer].covers(span)
    }

    /// Returns when each member must have a record that one of them wrote at a time.
    pub(crate) fn spread(&self, writer: usize, at: f64) -> Vec<Times> {
        let mut known = vec![Times::default(); self.schedule.members];
        let mut queue = vec![(writer, Span::new(at, self.lost_at(writer, at)))];
        while let Some((member, span)) = queue.pop() {
            if known[member].covers(span) {
                continue;
            }
            let held = Times::from_iter([span]);
            known[member] = known[member].or(&held);
            for peer in (0..known.len()).filter(|it| *it != member) {
                for both in held.and(&self.connected[member][peer]).iter() {
                    let arrives = both.from + self.gossip_time(both.from);
                    // A member that joins decides nothing until it has the state of its peers.
                    let waits = arrives < both.from + self.schedule.settings.settle_timeout
                        && self.schedule.outages_of(peer).any(|it| it.span.until == both.from);
                    let from = if waits { both.from } else { arrives };
                    if arrives < both.until {
                        queue.insert(0, (peer, Span::new(from, self.lost_at(peer, arrives))));
                    }
                }
            }
        }
        known
    }

    /// Returns the period from the change of the configuration file until a member has applied it.
    fn reload(&self, member: usize, at: f64) -> Span {
        let takes = 2.0 * self.schedule.disk_delay + 0.05;
        Span::new(at, self.running[member].widened(0.0, -takes).next(at) + takes)
    }

    fn connection(&self, member: usize, peer: usize) -> Times {
        let cuts = self.schedule.partitions.iter().filter(|it| it.separates(member, peer));
        let cuts = Times::from_iter(cuts.map(|it| it.span))
            .or(&self.paused[member])
            .or(&self.paused[peer]);
        let recovery = if member == peer { 0.0 } else { self.recovery_time() };
        self.running[member].and(&self.running[peer]).minus(&cuts.widened(0.0, recovery))
    }
}
