//! Plays a schedule against simulated campana members.

use std::time::Duration;

use super::test_case::TestCase;
use crate::{
    clock::START,
    fleet::{self, Fleet},
    host::{HostId, HostSpec},
    schedule::{Attempt, Event, Outage, OutageKind, Post, Responder, Schedule},
    world::World,
};

/// The URL of the fallback receiver's webhook.
const FALLBACK: &str = "http://fallback/";

/// The world after a schedule, and campana's attempts in order.
pub(super) struct Played {
    pub(super) world: World,
    pub(super) attempts: Vec<Attempt>,
    /// The attempts at the fallback receiver, whose webhook has the index after the others.
    pub(super) fallback: Vec<Attempt>,
}

/// All webhooks share a host, so that a failure of one can wrongly affect another.
fn url(webhook: usize) -> String {
    format!("http://pager/{webhook}")
}

pub(super) fn play(test_case: &TestCase, seed: u64, traces: bool) -> Result<Played, String> {
    let schedule = &test_case.schedule;
    let mut fleet = start(test_case, seed, traces)?;
    let time = |at: f64| START + Duration::from_secs_f64(at);
    for (at, event) in schedule.events() {
        fleet.world.run_until(time(at));
        match event {
            Event::Post(post) => send(&mut fleet, schedule, post)?,
            Event::Down(outage) => down(&mut fleet.world, outage),
            Event::Up(outage) => up(&mut fleet.world, outage)?,
            Event::Reload => {
                for member in (0..schedule.members).filter(|it| schedule.is_running(*it, at)) {
                    request(&mut fleet, member, "/-/reload", "")?;
                }
            }
            Event::Silence(group, until) => {
                fleet.silence(0, &format!("Group{group}"), until - at)?;
            }
        }
    }
    fleet.world.run_until(time(schedule.end));
    let urls: Vec<String> =
        (0..schedule.webhooks.len()).map(url).chain([FALLBACK.into()]).collect();
    let attempts = fleet.world.receivers().attempts(schedule, &urls);
    let (attempts, fallback) = attempts.into_iter().partition(|it| it.webhook < urls.len() - 1);
    Ok(Played { world: fleet.world, attempts, fallback })
}

fn start(test_case: &TestCase, seed: u64, traces: bool) -> Result<Fleet, String> {
    let schedule = &test_case.schedule;
    let mut config = schedule.config(url);
    if let Some(after) = test_case.fallback_after {
        config += &format!(
            "  on_failure: {{receiver: fallback, after: {after}s}}\n\
             - {{name: fallback, webhook_configs: [{{url: '{FALLBACK}'}}]}}\n"
        );
    }
    let settings = schedule.settings;
    let mut spec = HostSpec::new(config);
    spec.flags = vec![
        format!("--cluster.peer-timeout={}s", settings.peer_timeout),
        format!("--cluster.settle-timeout={}s", settings.settle_timeout),
        format!("--dispatch.warm-up={}s", settings.warm_up),
        format!("--log.level={}", if traces { "debug" } else { "info" }),
    ];
    let mut fleet = match schedule.members {
        1 => Fleet::standalone(seed, spec)?,
        members => Fleet::unsettled(seed, members as u32, |_| spec.clone())?,
    };
    if traces {
        fleet.world.keep_trace_lines();
    }
    fleet.world.network.delay = Duration::from_secs_f64(schedule.latency);
    for (index, webhook) in schedule.webhooks.iter().enumerate() {
        fleet.world.receivers_mut().script(url(index), Responder::new(webhook.clone()));
    }
    Ok(fleet)
}

fn send(fleet: &mut Fleet, schedule: &Schedule, post: &Post) -> Result<(), String> {
    // Half a millisecond keeps rounding errors from changing the timestamp.
    let stamp = |at: f64| fleet.stamp(START, at + 0.0005);
    let texts = post.alerts.iter().map(|(alert, times)| {
        let alert = &schedule.alerts[*alert];
        let (name, instance) = (format!("Group{}", alert.group), format!("i{}", alert.instance));
        [name, instance, stamp(times.from), stamp(times.until)]
    });
    let texts: Vec<[String; 4]> = texts.collect();
    let alerts = texts.iter().map(|[name, instance, start, end]| {
        (name.as_str(), instance.as_str(), Some(start.as_str()), Some(end.as_str()))
    });
    request(fleet, post.member, "/api/v2/alerts", &fleet::body(&alerts.collect::<Vec<_>>()))
}

fn request(fleet: &mut Fleet, member: usize, path: &str, body: &str) -> Result<(), String> {
    let response = fleet.world.request(fleet.host(member), "POST", path, body.as_bytes())?;
    match response.status {
        200 => Ok(()),
        status => Err(format!("member {member} responded to POST {path} with {status}")),
    }
}

fn down(world: &mut World, outage: &Outage) {
    let id = HostId(outage.member as u32);
    match outage.kind {
        OutageKind::Stop => world.begin_shutdown(id),
        OutageKind::Kill | OutageKind::NewDisk => world.kill(id),
        OutageKind::Pause => world.pause(id),
    }
}

fn up(world: &mut World, outage: &Outage) -> Result<(), String> {
    let id = HostId(outage.member as u32);
    if outage.kind == OutageKind::Pause {
        world.resume(id);
        return Ok(());
    }
    // A service manager kills a process that has not stopped in time.
    if world.node(id).is_some() {
        world.kill(id);
    }
    if outage.kind == OutageKind::NewDisk {
        world.replace_disk(id);
    }
    world.start(id)
}
