//! Compares forecasts with the notifications that the simulated server then sends, for random
//! configurations and alerts.

use std::{collections::BTreeSet, time::Duration};

use campana_core::time::{Instant, rfc3339};
use campana_sim_world::{Behaviour, Fleet, HostSpec, Notification, SimRng};
use serde_json::{Value, json};

use crate::seeds::for_each_seed;

/// The webhooks, by receiver and integration. The last one has outages.
const HOOKS: [(&str, &str, &str); 3] =
    [("a", "webhook[0]", "a0"), ("b", "webhook[0]", "b0"), ("a", "webhook[1]", "a1")];
const UNRELIABLE: &str = "a1";

/// How long the server is observed after the forecast, in seconds.
const WATCHED: f64 = 5400.0;
const FAR: f64 = 1e6;

/// A server at the moment of the forecast.
struct Server {
    fleet: Fleet,
    rng: SimRng,
    alerts: Vec<Value>,
    queried_at: Instant,
}

/// A notification, predicted or received.
#[derive(Clone, Debug)]
struct Sent {
    /// Seconds after the forecast.
    at: f64,
    hook: &'static str,
    group: String,
    counts: (u64, u64),
    /// Empty for a predicted one.
    alerts: Vec<String>,
}

impl Sent {
    fn is(&self, other: &Self) -> bool {
        (self.hook, &self.group, self.counts) == (other.hook, &other.group, other.counts)
            && (self.at - other.at).abs() < 0.1
    }
}

fn config(rng: &mut SimRng) -> String {
    let mut timers = || {
        format!(
            "group_by: [{}], group_wait: {}, group_interval: {}, repeat_interval: {}",
            rng.pick(&["alertname", "team", "alertname, instance"]),
            rng.pick(&["1s", "10s", "30s"]),
            rng.pick(&["20s", "1m", "5m"]),
            rng.pick(&["330s", "1250s", "4h"]),
        )
    };
    let (root, child) = (timers(), timers());
    let first = rng.below(45);
    let times = (0..24).map(|hour| {
        format!("{{start_time: '{hour:02}:{first:02}', end_time: '{hour:02}:{:02}'}}", first + 14)
    });
    format!(
        "route:\n  {{receiver: a, {root}, routes: [\
           {{matchers: [team=db], receiver: b, {child}, {}: [window], continue: {}}}, {{}}]}}\n\
         time_intervals: [{{name: window, time_intervals: [{{times: [{}]}}]}}]\n\
         inhibit_rules:\n\
         - {{source_matchers: [severity=high], target_matchers: [severity=low], equal: [team]}}\n\
         receivers:\n\
         - {{name: a, webhook_configs: [{{url: 'http://a0/', send_resolved: {}}}, {{url: 'http://a1/'}}]}}\n\
         - {{name: b, webhook_configs: [{{url: 'http://b0/'}}]}}\n",
        rng.pick(&["mute_time_intervals", "active_time_intervals"]),
        rng.happens(0.5),
        times.collect::<Vec<_>>().join(", "),
        rng.happens(0.5),
    )
}

fn name(labels: &Value) -> String {
    format!("{}/{}", text(&labels["alertname"]), text(&labels["instance"]))
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a string")
}

fn responds(status: u16) -> Behaviour {
    Behaviour::Responds { status, headers: Vec::new(), after: Duration::ZERO }
}

impl Server {
    /// Plays the past of a seed. The same seed gives the same server.
    fn new(seed: u64) -> Self {
        let mut rng = SimRng::new(seed, 0);
        let flags = rng.happens(0.3).then(|| "--no-dispatch.flush-on-unmute".to_owned());
        let spec = HostSpec { flags: Vec::from_iter(flags), ..HostSpec::new(config(&mut rng)) };
        let fleet = Fleet::standalone(seed, spec).expect("it starts");
        let alerts = (0..9).map(|n| {
            json!({
                "alertname": format!("A{}", n / 3),
                "instance": format!("i{}", n % 3),
                "team": rng.pick(&["db", "web"]),
                "severity": rng.pick(&["high", "low", "low", "other"]),
            })
        });
        let (alerts, queried_at) = (alerts.collect(), fleet.world.now());
        let mut server = Self { fleet, rng, alerts, queried_at };
        server.fleet.run(20.0);
        let steps = 3 + server.rng.below(15);
        let outage = server.rng.below(2 * steps);
        for step in 0..steps {
            if step == outage {
                let status = *server.rng.pick(&[400, 503]);
                server.fleet.world.receivers_mut().set_behaviour(UNRELIABLE, responds(status));
            }
            server.step();
        }
        server.fleet.world.receivers_mut().set_behaviour(UNRELIABLE, responds(200));
        server.queried_at = server.fleet.world.now();
        server
    }

    fn step(&mut self) {
        let labels = self.rng.pick(&self.alerts).clone();
        match self.rng.below(6) {
            0 => {
                let silence = self.silence(&labels);
                self.request("POST", "/api/v2/silences", &silence);
            }
            1 => self.post(&labels, 0.0),
            _ => self.post(&labels, FAR),
        }
        self.fleet.run(0.5 + self.rng.unit() * *self.rng.pick(&[5.0, 100.0]));
    }

    fn post(&mut self, labels: &Value, lasts: f64) {
        let stamp = |after| self.fleet.stamp(self.fleet.world.now(), after);
        let mut alert = json!({"labels": labels, "endsAt": stamp(lasts)});
        if labels["instance"] != "i0" {
            alert["startsAt"] = stamp(0.0).into();
        }
        self.request("POST", "/api/v2/alerts", &json!([alert]));
    }

    fn silence(&mut self, labels: &Value) -> Value {
        let (now, label) = (self.fleet.world.now(), *self.rng.pick(&["alertname", "instance"]));
        json!({
            "matchers": [{"name": label, "value": labels[label], "isRegex": false}],
            "startsAt": self.fleet.stamp(now, 0.0),
            "endsAt": self.fleet.stamp(now, 60.0 + self.rng.unit() * 1800.0),
            "createdBy": "test",
            "comment": "test",
        })
    }

    fn request(&mut self, method: &str, path: &str, body: &Value) -> Value {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let response = self.fleet.world.request(self.fleet.host(0), method, path, body.as_bytes());
        let response = response.expect("it runs");
        assert_eq!(response.status, 200, "{}", String::from_utf8_lossy(&response.body));
        serde_json::from_slice(&response.body).unwrap_or_default()
    }

    fn seconds(&self, time: &Value) -> f64 {
        let world = &self.fleet.world;
        let queried_at = world.wall(self.fleet.host(0)) - world.now().since(self.queried_at);
        rfc3339::parse_api(text(time)).expect("a time").at.since(queried_at).as_secs_f64()
    }

    fn predicted(&self, list: &Value) -> Vec<Sent> {
        let read = |item: &Value| {
            let is_it = |it: &&(_, _, _)| item["receiver"] == it.0 && item["integration"] == it.1;
            let count = |key: &str| item[key].as_u64().expect("a count");
            Sent {
                at: self.seconds(&item["at"]),
                hook: HOOKS.iter().find(is_it).expect("a webhook").2,
                group: text(&item["groupKey"]).to_owned(),
                counts: (count("firing"), count("resolved")),
                alerts: Vec::new(),
            }
        };
        list.as_array().expect("a list").iter().map(read).collect()
    }

    /// Lets the server continue, and returns what it sent.
    fn watch(mut self) -> Vec<Sent> {
        self.fleet.run(WATCHED);
        let read = |hook, it: Notification| Sent {
            at: it.at.since(self.queried_at).as_secs_f64(),
            hook,
            counts: (it.firing.len() as u64, it.resolved.len() as u64),
            alerts: [it.firing, it.resolved].concat(),
            group: it.group,
        };
        let of = |(_, _, hook)| {
            let new =
                self.fleet.notifications(hook).into_iter().filter(|it| it.at > self.queried_at);
            new.map(move |it| read(hook, it))
        };
        HOOKS.into_iter().flat_map(of).collect()
    }
}

/// Compares a forecast with what was sent before `until`. `required` selects the notifications that
/// must be predicted. Returns how many were compared.
///
/// A notification that is predicted for "now" is in progress. It must arrive within the longest
/// backoff, and the manual announces that later ones of its group move with it.
fn compare(
    what: &str,
    predicted: &[Sent],
    sent: &[Sent],
    required: impl Fn(&Sent) -> bool,
    (until, retried): (f64, &[Sent]),
) -> usize {
    let until = until.min(WATCHED) - 0.1;
    let is_exact = |it: &&Sent| {
        it.at < until && !retried.iter().any(|by| (by.hook, &by.group) == (it.hook, &it.group))
    };
    for it in predicted.iter().filter(is_exact) {
        let is_sent = sent.iter().any(|real| real.is(it) && required(real));
        assert!(is_sent, "{what}: not sent: {it:?}\n{}", of_group(sent, it));
    }
    for it in sent.iter().filter(is_exact).filter(|it| required(it)) {
        let is_predicted = predicted.iter().any(|one| one.is(it));
        assert!(is_predicted, "{what}: not predicted: {it:?}\n{}", of_group(predicted, it));
    }
    predicted.iter().filter(is_exact).count()
}

fn of_group(all: &[Sent], like: &Sent) -> String {
    let same = all.iter().filter(|it| (it.hook, &it.group) == (like.hook, &like.group));
    let lines = same.map(|it| format!("{:.1} {:?} {:?}", it.at, it.counts, it.alerts));
    lines.collect::<Vec<_>>().join("\n")
}

/// Returns the retries, and the notifications of their groups that follow them at once.
fn in_progress(predicted: &[Sent]) -> Vec<Sent> {
    let now = || predicted.iter().filter(|it| it.at < 0.001);
    let has_retry = |it: &&Sent| now().any(|by| by.hook == UNRELIABLE && by.group == it.group);
    now().filter(has_retry).cloned().collect()
}

/// Returns the sums of pairs of counts.
fn sums(counts: Vec<[usize; 2]>) -> [usize; 2] {
    [0, 1].map(|index| counts.iter().map(|pair| pair[index]).sum())
}

#[test]
#[ignore = "needs an optimized build"]
fn the_forecast_of_an_alert_is_what_the_server_sends() {
    fn check(seed: u64, ends: bool) -> [usize; 2] {
        let mut server = Server::new(seed);
        let firing = server.request("GET", "/api/v2/alerts", &Value::Null);
        let Some(firing) = firing.as_array().filter(|all| !all.is_empty()) else { return [0, 0] };
        let alert = server.rng.pick(firing);
        let path = format!("/api/v2/alerts/{}/explain", text(&alert["fingerprint"]));
        let forecast = &server.request("GET", &path, &Value::Null)["forecast"];
        let case = if ends { "ifItEndsNow" } else { "ifNothingChanges" };
        let (predicted, until) =
            (server.predicted(&forecast[case]), server.seconds(&forecast["until"]));
        assert!(until > 600.0, "seed {seed}: {forecast}");
        if ends {
            server.post(&alert["labels"], 0.0);
        }
        let (sent, name) = (server.watch(), name(&alert["labels"]));
        let (what, retried) = (format!("seed {seed}, {name} {case}"), in_progress(&predicted));
        for it in &retried {
            let is_it = |real: &Sent| (real.hook, &real.group) == (it.hook, &it.group);
            assert!(sent.iter().any(|real| is_it(real) && real.at < 10.0), "{what}: {it:?}");
        }
        let has_alert = |it: &Sent| it.alerts.contains(&name);
        [compare(&what, &predicted, &sent, has_alert, (until, &retried)), retried.len()]
    }
    let both = |seed| sums(vec![check(seed, false), check(seed, true)]);
    let [compared, retries] = sums(for_each_seed(20, &[572], both));
    assert!(compared > 50 && retries > 0, "{compared} notifications, {retries} retries");
}

#[test]
#[ignore = "needs an optimized build"]
fn the_forecast_of_a_silence_is_the_difference_that_it_makes() {
    let [held_back, at_its_end] = sums(for_each_seed(20, &[], |seed| {
        let (mut server, without) = (Server::new(seed), Server::new(seed).watch());
        let labels = server.rng.pick(&server.alerts).clone();
        let silence = server.silence(&labels);
        let forecast = server.request("POST", "/api/v2/silences/forecast", &silence);
        let (held, after) =
            (server.predicted(&forecast["heldBack"]), server.predicted(&forecast["atItsEnd"]));
        let (until, end) = (server.seconds(&forecast["until"]), server.seconds(&silence["endsAt"]));
        assert!(until > end, "seed {seed}: {forecast}");
        server.request("POST", "/api/v2/silences", &silence);
        let (with, value) = (server.watch(), text(&silence["matchers"][0]["value"]));
        let is_matched = |it: &Sent| it.alerts.iter().any(|alert| alert.contains(value));
        let retried = in_progress(&held);
        // A silence does not hold back a resolution.
        let is_held = |sent: &Sent| {
            is_matched(sent) && sent.at < end && !with.iter().any(|other| other.is(sent))
        };
        let held_back =
            compare(&format!("seed {seed}"), &held, &without, is_held, (until, &retried));
        let is_after = |it: &Sent| is_matched(it) && it.at >= end;
        let what = format!("seed {seed}, end");
        [held_back, compare(&what, &after, &with, is_after, (until, &retried))]
    }));
    assert!(held_back > 10 && at_its_end > 10, "{held_back} held back, {at_its_end} at the end");
}

#[test]
fn a_silence_that_would_be_refused_has_no_forecast() {
    let mut server = Server::new(1);
    let silence = server.silence(&json!({"alertname": "", "instance": ""})).to_string();
    let host = server.fleet.host(0);
    let [forecast, put] = ["/api/v2/silences/forecast", "/api/v2/silences"].map(|path| {
        let response = server.fleet.world.request(host, "POST", path, silence.as_bytes());
        response.map(|it| (it.status, String::from_utf8_lossy(&it.body).trim().to_owned()))
    });
    assert_eq!(put.as_ref().map(|it| it.0), Ok(400));
    assert_eq!(forecast, put);
}

#[test]
fn a_notification_that_is_being_retried_is_not_shown_as_delivered() {
    let mut server = Server::new(1);
    let config = campana_sim_world::fleet::config("1s", "5m", "4h");
    server.fleet = Fleet::standalone(1, HostSpec::new(&config)).expect("it starts");
    server.fleet.world.receivers_mut().set_behaviour("pager", responds(503));
    server.post(&json!({"alertname": "A"}), 300.0);
    server.fleet.run(30.0);
    server.queried_at = server.fleet.world.now();
    let fingerprint =
        server.request("GET", "/api/v2/alerts", &Value::Null)[0]["fingerprint"].take();
    let path = format!("/alerts/{}", text(&fingerprint));
    let explained = server.request("GET", &format!("/api/v2{path}/explain"), &Value::Null);
    let words = explained["decisions"].as_array().expect("a list").iter();
    let words: BTreeSet<&str> = words.map(|it| text(&it["what"])).collect();
    assert_eq!(words, BTreeSet::from(["decided", "flushed", "retried"]));
    let next = &explained["forecast"]["ifNothingChanges"][0];
    assert!(server.seconds(&next["at"]) < 0.001 && text(&next["error"]).contains("503"), "{next}");
    assert_eq!(explained["groups"][0]["nextNotification"], next["at"]);
    let page =
        server.fleet.world.request(server.fleet.host(0), "GET", &path, b"").expect("it runs");
    let page = String::from_utf8_lossy(&page.body);
    assert!(page.contains("the notification is being retried") && !page.contains("repeat, if"));
}

#[test]
#[ignore = "needs an optimized build"]
fn a_forecast_says_whether_it_was_cut_short() {
    let config = campana_sim_world::fleet::config("1s", "5m", "4h");
    let mut server = Server::new(1);
    server.fleet = Fleet::standalone(1, HostSpec::new(&config)).expect("it starts");
    for n in 0..60 {
        server.post(&json!({"alertname": format!("G{n}"), "instance": "x"}), 300.0);
        server.fleet.run(0.1);
    }
    server.fleet.run(5.0);
    for (hours, is_complete) in [(12.0, true), (2400.0, false)] {
        let mut silence = server.silence(&json!({"alertname": "", "instance": ""}));
        silence["matchers"] = json!([{"name": "instance", "value": "x", "isRegex": false}]);
        silence["endsAt"] = server.fleet.stamp(server.fleet.world.now(), hours * 3600.0).into();
        let forecast = server.request("POST", "/api/v2/silences/forecast", &silence);
        assert_eq!(forecast["complete"], is_complete);
        assert_eq!(forecast["heldBack"].as_array().expect("a list").len(), 100);
        // Each group repeats after 4 h 5 min and after 8 h 10 min.
        assert!(!is_complete || forecast["heldBackCount"] == 120, "{}", forecast["heldBackCount"]);
        assert_eq!(forecast["atItsEndCount"], if is_complete { 60 } else { 0 });
    }
}
