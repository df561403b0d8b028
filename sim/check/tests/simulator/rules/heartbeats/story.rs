//! Plays events at given minutes after a Monday midnight in UTC, and lists the notifications.

use std::time::Duration;

use campana_config::join_extensions;
use campana_core::time::Timestamp;
use campana_sim_world::{Clock, Fleet, HostSpec};

use super::{Test, call, config};
use crate::rules::old_pages::SLOW_GOSSIP;

pub(super) const HOUR: u32 = 60;
pub(super) const DAY: u32 = 24 * HOUR;

/// 2027-01-11T00:00:00Z.
const MONDAY: Timestamp = Timestamp::from_parts(1_799_625_600, 0);

const INTERVALS: &str = "time_intervals:
- {name: tuesday, time_intervals: [{days_of_month: ['12'], months: [january]}]}
- {name: midweek, time_intervals: [{weekdays: ['tuesday:wednesday']}]}
- {name: two-dates, time_intervals: [{days_of_month: ['12:13']}]}
- {name: other-dates, time_intervals: [{days_of_month: ['1:11', '14:31']}]}
- {name: date-and-weekday, time_intervals: [{days_of_month: ['12']}, {weekdays: [wednesday]}]}
- {name: january-tuesdays, time_intervals: [{weekdays: [tuesday], months: [january]}]}
- {name: mornings, time_intervals: [{times: [{start_time: '06:00', end_time: '12:00'}]}]}
- name: noon-to-noon
  time_intervals:
  - {days_of_month: ['11'], times: [{start_time: '12:00', end_time: '24:00'}]}
  - {days_of_month: ['12'], times: [{start_time: '00:00', end_time: '12:00'}]}
";

/// What happens to a member, given by its number.
#[derive(Clone, Copy, Debug)]
pub(super) enum Event<'a> {
    /// The rest of the URL after the heartbeat's name.
    Report(usize, &'a str),
    /// The query of the request.
    Clear(usize, &'a str),
    /// The new extensions file.
    Reload(usize, &'a str),
    Kill(usize),
    /// The extensions file of the new process.
    Start(usize, &'a str),
    /// As `Start`, with an empty disk, in place of a running member.
    Replace(usize, &'a str),
    /// The minutes by which its wall clock jumps forward.
    Jump(usize, u32),
}

/// Returns an extensions file with the heartbeat `job`, which has these keys, and `windows`.
pub(super) fn extensions(keys: &str, windows: &str) -> String {
    format!("heartbeats: [{{name: job, {keys}}}]\nmaintenance_windows: [{windows}]")
}

/// Returns the minutes of the firing notifications until the minute `end`.
pub(super) fn pages(members: u32, first: &str, events: &[(u32, Event<'_>)], end: u32) -> Vec<u32> {
    let all = notifications(members, first, events, end).into_iter();
    all.filter(|(_, alerts)| alerts.starts_with('+')).map(|(minute, _)| minute).collect()
}

/// Returns the notifications until the minute `end`. `group_wait` and `group_interval` are 30 s.
pub(super) fn notifications(
    members: u32,
    first: &str,
    events: &[(u32, Event<'_>)],
    end: u32,
) -> Vec<(u32, String)> {
    let clock = Clock::showing(MONDAY, Duration::ZERO);
    let spec = HostSpec { clock, asserts: true, ..HostSpec::new(joined(first)) };
    let fleet = match members {
        1 => Fleet::standalone(1, spec),
        _ => {
            // A story lasts for days, and its times are whole minutes.
            let flags = SLOW_GOSSIP.map(String::from).into();
            let spec = HostSpec { flags, ..spec };
            Fleet::unsettled(1, members, |_| spec.clone())
        }
    };
    let fleet = fleet.expect("it starts");
    let mut test = Test { began: fleet.world.now(), fleet };
    for (minute, event) in events {
        test.until(f64::from(minute * 60));
        play(&mut test, *event);
    }
    test.until(f64::from(end * 60));
    let all = test.delivered("pager").into_iter();
    all.map(|(second, alerts)| (second as u32 / 60, alerts.replace("HeartbeatMissing/", "")))
        .collect()
}

fn joined(extensions: &str) -> String {
    let main = config("group_interval: 30s, repeat_interval: 4d", INTERVALS);
    let main = main.replace("group_wait: 1s", "group_wait: 30s");
    let joined = join_extensions(main.as_bytes(), "extensions.yml", extensions.as_bytes());
    String::from_utf8(joined).expect("UTF-8")
}

fn play(test: &mut Test, event: Event<'_>) {
    if let Event::Reload(member, text) | Event::Start(member, text) | Event::Replace(member, text) =
        event
    {
        test.fleet.world.write_config(test.fleet.host(member), &joined(text));
    }
    let mut send = |member, method, path: &str| {
        let (status, body) = call(test, member, method, path);
        assert_eq!(status, 200, "{path}: {body}");
    };
    match event {
        Event::Report(member, rest) => {
            send(member, "POST", &format!("/api/v2/heartbeats/job{rest}"))
        }
        Event::Clear(member, query) => {
            send(member, "DELETE", &format!("/api/v2/heartbeat-failures/job{query}"));
        }
        Event::Reload(member, _) => send(member, "POST", "/-/reload"),
        Event::Kill(member) => test.kill(member),
        Event::Start(member, _) => test.start(member),
        Event::Replace(member, _) => {
            test.kill(member);
            test.fleet.world.replace_disk(test.fleet.host(member));
            test.start(member);
        }
        Event::Jump(member, minutes) => {
            let host = test.fleet.host(member);
            test.fleet.world.clock_mut(host).forward(Duration::from_mins(minutes.into()));
        }
    }
    // The next event of this minute follows two seconds later.
    test.fleet.run(2.0);
}
