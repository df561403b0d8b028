//! The player: runs a [`Schedule`] against simulated campana members.

mod attempts;
mod contacts;
mod pages;
mod replies;
mod requests;

use std::time::Duration;

use campana_base::event::{Event as LogEvent, Level};
use campana_config::join_extensions;
use campana_core::label::Labels;
use campana_sim_world::{Behaviour, Clock, Fault, Fleet, HostId, HostSpec, Link, START};

use self::requests::Requests;
use crate::{
    defaults::default_settings,
    run::{Flush, LoggedError, Run},
    schedule::{
        Alert, Config, Cut, Event, Outage, OutageKind, Responder, Schedule, Settings, Team,
    },
};

/// How many seconds after the end of a run the members must agree.
const AGREEMENT_TIMEOUT: u32 = 600;

/// Plays a schedule.
///
/// # Errors
/// A member does not start, has lost acknowledged state, or rejects a valid request.
pub fn play(schedule: &Schedule) -> Result<Run<'_>, String> {
    let (mut run, mut fleet) = play_on_fleet(schedule, false)?;
    run.disagreement = await_agreement(&mut fleet).err();
    Ok(run)
}

/// Plays a schedule, and also returns the members as they are at its end. With `traces`, their
/// trace keeps a line for every packet, log event and file.
///
/// # Errors
/// As [`play`].
pub fn play_on_fleet(schedule: &Schedule, traces: bool) -> Result<(Run<'_>, Fleet), String> {
    let mut fleet = start(schedule, traces)?;
    let mut requests = Requests::new(schedule);
    for (at, event) in schedule.events() {
        fleet.world.run_until(START + seconds(at));
        requests.collect(&mut fleet.world)?;
        inject(&mut fleet, schedule, at, event)?;
        requests.send(&mut fleet, at, event)?;
    }
    fleet.world.run_until(START + seconds(schedule.end));
    requests.collect(&mut fleet.world)?;
    let urls: Vec<String> = (0..schedule.webhooks.len()).map(|it| url(schedule, it)).collect();
    let requests_to_webhooks =
        attempts::attempts(fleet.world.receivers(), schedule, &urls).into_iter();
    let (old_summaries, attempts) = requests_to_webhooks.partition(|attempt| attempt.is_old);
    let run = Run {
        schedule,
        attempts,
        old_summaries,
        silences: requests.silences,
        acknowledgements: requests.acknowledgements,
        escalations: requests.escalations,
        pages: requests.pages.into_iter().map(|client| client.receipt).collect(),
        page_attempts: pages::attempts(fleet.world.receivers(), schedule),
        contact_attempts: contacts::attempts(fleet.world.receivers(), schedule),
        replies: replies::logged(&fleet, schedule),
        notices: attempts::notices(fleet.world.receivers()),
        substitute: requests.substitute,
        errors: errors(&fleet),
        flushes: flushes(&fleet),
        disagreement: None,
        digest: fleet.world.trace().digest(),
    };
    Ok((run, fleet))
}

/// Returns the alert of a schedule that has a fingerprint.
fn alert_of(schedule: &Schedule, fingerprint: &str) -> Option<usize> {
    let own = |alert: &Alert| Labels::from_pairs(alert.all_labels()).fingerprint().to_string();
    schedule.alerts.iter().position(|alert| own(alert) == fingerprint)
}

fn seconds(seconds: f64) -> Duration {
    Duration::from_secs_f64(seconds)
}

/// By default all webhooks share a host, so that a failure of one can wrongly affect another.
fn url(schedule: &Schedule, webhook: usize) -> String {
    schedule.webhooks[webhook].url.map_or_else(|| format!("http://pager/{webhook}"), String::from)
}

fn file(schedule: &Schedule, config: &Config) -> String {
    config.text.clone().unwrap_or_else(|| {
        let main = schedule.main_file(config, |it| url(schedule, it));
        let more = schedule.extensions_file(config);
        let joined = join_extensions(main.as_bytes(), "extensions.yml", more.as_bytes());
        if more.is_empty() { main } else { String::from_utf8_lossy_owned(joined) }
    })
}

/// Returns the flags for the settings that differ from the defaults.
fn flags(settings: Settings) -> impl Iterator<Item = String> {
    let [own, defaults] = [settings, default_settings(settings.is_clustered)].map(|it| {
        [
            ("cluster.peer-timeout", it.peer_timeout),
            ("cluster.settle-timeout", it.settle_timeout),
            ("cluster.gossip-interval", it.gossip_interval),
            ("cluster.tcp-timeout", it.tcp_timeout),
            ("cluster.pushpull-interval", it.pushpull_interval),
            ("cluster.probe-interval", it.probe_interval),
            ("cluster.reconnect-interval", it.reconnect_interval),
            ("dispatch.start-delay", it.start_delay),
            ("dispatch.warm-up", it.warm_up),
        ]
    });
    let changed = own.into_iter().filter(move |it| !defaults.contains(it));
    changed.map(|(name, value)| format!("--{name}={}ms", (value * 1000.0).round()))
}

fn start(schedule: &Schedule, traces: bool) -> Result<Fleet, String> {
    let Settings { batch_size, keeps_history, is_clustered, .. } = schedule.settings;
    let spec = |member: u32| {
        let error = schedule.clocks.get(member as usize).copied().unwrap_or_default();
        let clock = Clock {
            offset_ns: (error.offset * 1e9 - error.drift * START.as_nanos() as f64) as i64,
            drift_ppm: (error.drift * 1e6).round() as i64,
            monotonic_ppm: (error.timer_drift * 1e6).round() as i64,
        };
        // The checker reads the times of the flushes from the log.
        let debug = ["--log.level=debug".to_owned()];
        let flags = flags(schedule.settings).chain(schedule.flags.clone()).chain(debug).collect();
        let plain = HostSpec::new(file(schedule, &schedule.config));
        HostSpec { flags, clock, batch_size, keeps_history, asserts: true, ..plain }
    };
    let mut fleet = if is_clustered {
        Fleet::unsettled(schedule.seed, schedule.members as u32, spec)?
    } else {
        Fleet::standalone(schedule.seed, spec(0))?
    };
    set_network(&mut fleet, schedule, 0.0);
    let world = &mut fleet.world;
    if traces {
        world.keep_trace_lines();
    }
    world.host_ids().for_each(|id| world.disk_mut(id).delay = seconds(schedule.disk_delay));
    world.receivers_mut().script_phones(&schedule.webhooks, &schedule.poll_faults);
    world.receivers_mut().set_behaviour("nobody", Behaviour::Refuses);
    for (index, webhook) in schedule.webhooks.iter().enumerate() {
        world.receivers_mut().script(url(schedule, index), Responder::new(webhook.clone()));
    }
    for (recipient, webhook) in schedule.paging.iter().flat_map(|paging| &paging.webhooks) {
        world.receivers_mut().script(recipient.url(), Responder::new(webhook.clone()));
    }
    for (contact, entry) in schedule.team.iter().flat_map(Team::entries) {
        world.receivers_mut().script(contact.url(), Responder::new(entry.webhook.clone()));
    }
    Ok(fleet)
}

/// Applies the effect of an event on processes, files, clocks and the network.
fn inject(fleet: &mut Fleet, schedule: &Schedule, at: f64, event: Event<'_>) -> Result<(), String> {
    let (world, id) = (&mut fleet.world, |member: usize| HostId(member as u32));
    match event {
        Event::Down(&Outage { member, kind, .. }) => match kind {
            OutageKind::Stop | OutageKind::Replace => world.begin_shutdown(id(member)),
            OutageKind::Kill | OutageKind::NewDisk => world.kill(id(member)),
            OutageKind::PowerCut => world.cut_power(id(member)),
            OutageKind::Pause => world.pause(id(member)),
        },
        Event::Up(&Outage { member, kind: OutageKind::Pause, .. }) => world.resume(id(member)),
        Event::Up(&Outage { member, kind, .. }) => {
            // A service manager kills a process that has not stopped in time.
            if world.node(id(member)).is_some() {
                world.kill(id(member));
            }
            if matches!(kind, OutageKind::NewDisk | OutageKind::Replace) {
                world.replace_disk(id(member));
            }
            world.start(id(member)).map_err(|it| format!("member {member} at {at:.3}: {it}"))?;
        }
        Event::Reload(config) => {
            world.host_ids().for_each(|id| world.write_config(id, &file(schedule, config)));
        }
        Event::Disk(member) => {
            let is_full = schedule.full_disks.iter().any(|it| it.0 == member && it.1.contains(at));
            world.disk_mut(id(member)).save_error = is_full.then(|| "no space left".to_owned());
        }
        Event::ClockStep(member, by) => world.clock_mut(id(member)).offset_ns += (by * 1e9) as i64,
        Event::Network => set_network(fleet, schedule, at),
        _ => {}
    }
    Ok(())
}

fn set_network(fleet: &mut Fleet, schedule: &Schedule, at: f64) {
    let (hosts, link) = (fleet.hosts().to_vec(), schedule.link);
    let network = &mut fleet.world.network;
    let (loss, breaks) = if at < link.lossy_until { (link.loss, link.breaks) } else { (0.0, 0.0) };
    let (delay, jitter) = (seconds(link.delay), seconds(link.jitter));
    network.link = Link { delay, jitter, loss, repeat: link.repeat, breaks };
    network.delay = seconds(schedule.latency);
    network.heal();
    for partition in schedule.partitions.iter().filter(|it| it.span.contains(at)) {
        let (inside, outside): (Vec<HostId>, Vec<HostId>) =
            hosts.iter().partition(|id| partition.inside.contains(&(id.0 as usize)));
        match partition.cut {
            Cut::Both => _ = network.cut(&inside, &outside),
            Cut::Outbound => _ = network.inject(Fault::Cut(inside, outside)),
            Cut::Clog => _ = network.inject(Fault::Clog(inside, outside)),
        }
    }
}

/// Returns the log events of all members, each with its time by the member's clock.
fn log(fleet: &Fleet) -> impl Iterator<Item = (f64, usize, &LogEvent)> {
    let began = Clock::default().now(START).wall;
    fleet.world.host_ids().enumerate().flat_map(move |(member, id)| {
        fleet.world.log(id).iter().map(move |(at, it)| (at.since(began).as_secs_f64(), member, it))
    })
}

fn flushes(fleet: &Fleet) -> Vec<Flush> {
    let mut last = std::collections::BTreeMap::new();
    let flushes = log(fleet).filter_map(|(at, member, event)| match event {
        LogEvent::GroupFlushing { group_key, alerts } => {
            // Without its resolved alerts, a group can flush again at once. That is not its twin.
            let before = last.insert((member, group_key), (at, alerts));
            let is_follow_up = before.is_some_and(|it| it.0 == at && alerts < it.1);
            (!is_follow_up).then(|| Flush { at, member, key: group_key.clone() })
        }
        _ => None,
    });
    flushes.collect()
}

fn errors(fleet: &Fleet) -> Vec<(f64, usize, LoggedError)> {
    let mut errors = Vec::new();
    for (at, member, event) in log(fleet).filter(|it| it.2.level() == Level::Error) {
        let error = match event {
            LogEvent::NotifyFailed { .. } => LoggedError::Notification,
            LogEvent::NotifyAbandoned { .. } => LoggedError::Abandoned,
            LogEvent::MaintenanceFailed { .. } | LogEvent::AppendFailed { .. } => LoggedError::Disk,
            other => LoggedError::Other(format!("{other:?}")),
        };
        errors.push((at, member, error));
    }
    errors
}

/// Runs until all members see each other and have the same silences and notification log.
fn await_agreement(fleet: &mut Fleet) -> Result<(), String> {
    let agree = |fleet: &Fleet| match fleet.views().find(|it| it.1 != fleet.hosts().len() || !it.2)
    {
        Some((id, members, ready)) => Err(format!("{id:?} sees {members} members, ready: {ready}")),
        None => fleet.compare(),
    };
    for _ in 0..AGREEMENT_TIMEOUT {
        if agree(fleet).is_ok() {
            return Ok(());
        }
        // Not a whole second, which could keep pace with a group's timer.
        fleet.run(0.97);
    }
    agree(fleet)
}
