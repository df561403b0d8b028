//! A simulated cluster, with helpers to post alerts, create silences and inject faults.

use std::{collections::BTreeMap, time::Duration};

use campana_core::time::{Instant, Stamp, Timestamp, rfc3339::write_millis};
use campana_gossip::Status;

use crate::{
    host::{HostId, HostSpec},
    notification::Notification,
    world::World,
};

/// The receiver of [`Fleet::new`]'s configuration.
pub const PAGER: &str = "pager";

/// The hosts of a cluster and their simulation.
#[derive(Debug)]
pub struct Fleet {
    /// The simulation, for direct access.
    pub world: World,
    hosts: Vec<HostId>,
}

/// A configuration with one webhook, the receiver [`PAGER`], and groups by `alertname`.
pub fn config(group_wait: &str, group_interval: &str, repeat_interval: &str) -> String {
    format!(
        "
route:
  receiver: team
  group_by: [alertname]
  group_wait: {group_wait}
  group_interval: {group_interval}
  repeat_interval: {repeat_interval}
receivers:
- name: team
  webhook_configs: [{{url: 'http://{PAGER}/hook'}}]
"
    )
}

impl Fleet {
    /// Creates a cluster of hosts with the same configuration on a local network, and waits until
    /// it has settled. Host names sort by number, so host 0 is the first to send.
    ///
    /// # Errors
    /// The configuration is invalid, or the cluster does not settle.
    pub fn new(seed: u64, count: u32, config: &str) -> Result<Self, String> {
        Self::with_flags(seed, count, config, &[])
    }

    /// Creates a cluster like [`Self::new`], with flags for every host.
    ///
    /// # Errors
    /// The configuration or the flags are invalid, or the cluster does not settle.
    pub fn with_flags(seed: u64, count: u32, config: &str, flags: &[&str]) -> Result<Self, String> {
        let flags: Vec<String> = flags.iter().map(|&flag| flag.to_owned()).collect();
        let spec = |_| HostSpec { flags: flags.clone(), ..HostSpec::new(config) };
        let mut fleet = Self::unsettled(seed, count, spec)?;
        fleet.settle(count as usize, Duration::from_secs(120))?;
        Ok(fleet)
    }

    /// Creates a cluster without advancing time. The peer and name flags are added to each host's
    /// own.
    ///
    /// # Errors
    /// A host's flags or configuration are invalid.
    pub fn unsettled(
        seed: u64,
        count: u32,
        spec: impl Fn(u32) -> HostSpec,
    ) -> Result<Self, String> {
        let mut world = World::new(seed);
        world.network.link.delay = Duration::from_micros(200);
        world.network.link.jitter = Duration::from_micros(300);
        world.network.delay = Duration::from_millis(2);
        // In large clusters, hosts are given a few peers and discover the rest.
        let peers_max = 8;
        let hosts = (0..count).map(|number| {
            let peers = (0..count).filter(|peer| *peer != number).take(peers_max);
            world.add_host(member(spec(number), number, peers))
        });
        let hosts = hosts.collect::<Result<_, _>>()?;
        Ok(Self { world, hosts })
    }

    /// Creates a single host with clustering off.
    ///
    /// # Errors
    /// The host's flags or configuration are invalid.
    pub fn standalone(seed: u64, spec: HostSpec) -> Result<Self, String> {
        let mut world = World::new(seed);
        let hosts = vec![world.add_host(spec)?];
        Ok(Self { world, hosts })
    }

    /// Starts another host with an empty disk and all others as peers, and returns its number.
    ///
    /// # Errors
    /// The host's flags or configuration are invalid.
    pub fn join(&mut self, spec: HostSpec) -> Result<usize, String> {
        self.join_as(self.hosts.len(), spec)
    }

    /// Starts one more host, with an empty disk, under the name of host `namesake`; returns its
    /// number.
    ///
    /// # Errors
    /// The host's flags or configuration are invalid.
    pub fn join_as(&mut self, namesake: usize, spec: HostSpec) -> Result<usize, String> {
        let number = self.hosts.len();
        self.hosts.push(self.world.add_host(member(spec, namesake as u32, 0..number as u32))?);
        Ok(number)
    }

    /// Returns a host.
    pub fn host(&self, number: usize) -> HostId {
        self.hosts[number]
    }

    /// Returns all hosts.
    pub fn hosts(&self) -> &[HostId] {
        &self.hosts
    }

    /// Advances the simulation.
    pub fn run(&mut self, seconds: f64) {
        self.world.run_for(Duration::from_secs_f64(seconds));
    }

    /// Runs until every running host sees `count` members and is ready to notify.
    ///
    /// # Errors
    /// The timeout expired. The error lists each host's view.
    pub fn settle(&mut self, count: usize, timeout: Duration) -> Result<Duration, String> {
        let began = self.world.now();
        loop {
            if self.views().all(|(_, members, ready)| members == count && ready) {
                return Ok(self.world.now().since(began));
            }
            if self.world.now().since(began) > timeout {
                return Err(format!("not settled: {:?}", self.views().collect::<Vec<_>>()));
            }
            self.world.run_for(Duration::from_millis(100));
        }
    }

    /// Returns, for each running host, how many members it sees and whether it is ready to notify.
    pub fn views(&self) -> impl Iterator<Item = (HostId, usize, bool)> {
        self.hosts.iter().filter_map(|&id| {
            let view = self.world.node(id)?.snapshot().view();
            let cluster = view.cluster.as_ref()?;
            Some((id, cluster.peers.len(), cluster.status == Status::Ready))
        })
    }

    /// Posts an alert to one host. `ends` is its `endsAt`, in seconds from now.
    ///
    /// # Errors
    /// The host is down or rejects the request.
    pub fn post(
        &mut self,
        number: usize,
        name: &str,
        instance: &str,
        ends: Option<f64>,
    ) -> Result<(), String> {
        let id = self.hosts[number];
        let end = ends.map(|seconds| self.stamp(Instant::from_nanos(0), seconds));
        let body = body(&[(name, instance, None, end.as_deref())]);
        expect_ok(self.world.request(id, "POST", "/api/v2/alerts", body.as_bytes())?)
    }

    /// Posts an alert to every running host, like [`Self::post`].
    ///
    /// # Errors
    /// A host rejects the request.
    pub fn post_all(
        &mut self,
        name: &str,
        instance: &str,
        ends: Option<f64>,
    ) -> Result<(), String> {
        for number in 0..self.hosts.len() {
            if self.world.node(self.hosts[number]).is_some() {
                self.post(number, name, instance, ends)?;
            }
        }
        Ok(())
    }

    /// Formats the time `plus` seconds after `at` as RFC 3339. An `at` of zero means now.
    pub fn stamp(&self, at: Instant, plus: f64) -> String {
        let at = if at.as_nanos() == 0 { self.world.now() } else { at };
        let wall = crate::Clock::default().now(at).wall.as_nanos() + (plus * 1e9) as i64;
        let mut text = String::new();
        write_millis(&mut text, Stamp::utc(Timestamp::from_nanos(wall)));
        text
    }

    /// Replaces the configuration file of every host, and reloads the running ones.
    ///
    /// # Errors
    /// A host rejects the configuration.
    pub fn reload(&mut self, config: &str) -> Result<(), String> {
        for id in self.hosts.clone() {
            self.world.write_config(id, config);
            if self.world.node(id).is_none() {
                continue;
            }
            let response = self.world.request(id, "POST", "/-/reload", b"")?;
            // A host that is shutting down reads the file at its next start.
            if response.status != 503 {
                expect_ok(response)?;
            }
        }
        Ok(())
    }

    /// Silences an alert name on one host and returns the silence's id.
    ///
    /// # Errors
    /// The host is down or rejects the request.
    pub fn silence(&mut self, number: usize, name: &str, seconds: f64) -> Result<String, String> {
        self.silence_label(number, ("alertname", name), seconds)
    }

    /// Silences alerts with a label on one host and returns the silence's id.
    ///
    /// # Errors
    /// The host is down or rejects the request.
    pub fn silence_label(
        &mut self,
        number: usize,
        label: (&str, &str),
        seconds: f64,
    ) -> Result<String, String> {
        self.silence_with_comment(number, label, seconds, "quiet")
    }

    /// Like [`Self::silence_label`], with a comment that must need no JSON escaping.
    ///
    /// # Errors
    /// The host is down or rejects the request.
    pub fn silence_with_comment(
        &mut self,
        number: usize,
        (label, value): (&str, &str),
        seconds: f64,
        comment: &str,
    ) -> Result<String, String> {
        let id = self.hosts[number];
        let start = self.stamp(Instant::from_nanos(0), -3600.0);
        let end = self.stamp(Instant::from_nanos(0), seconds);
        let body = format!(
            r#"{{"matchers":[{{"name":"{label}","value":"{value}","isRegex":false}}],
            "startsAt":"{start}","endsAt":"{end}","createdBy":"sim","comment":"{comment}"}}"#
        );
        let response = self.world.request(id, "POST", "/api/v2/silences", body.as_bytes())?;
        let text = String::from_utf8_lossy(&response.body).into_owned();
        let value: serde_json::Value = serde_json::from_str(&text).map_err(|e| e.to_string())?;
        value["silenceID"].as_str().map(str::to_owned).ok_or(text)
    }

    /// Expires a silence on one host.
    ///
    /// # Errors
    /// The host is down or rejects the request.
    pub fn expire(&mut self, number: usize, silence: &str) -> Result<(), String> {
        let target = format!("/api/v2/silence/{silence}");
        expect_ok(self.world.request(self.hosts[number], "DELETE", &target, b"")?)
    }

    /// Returns whether a host has a silence.
    pub fn has_silence(&self, number: usize, silence: &str) -> bool {
        let node = self.world.node(self.hosts[number]);
        node.is_some_and(|node| node.snapshot().view().silences.get(silence).is_some())
    }

    /// Partitions hosts from all others, in both directions.
    pub fn cut(&mut self, numbers: &[usize]) {
        let (inside, outside): (Vec<usize>, Vec<usize>) =
            (0..self.hosts.len()).partition(|number| numbers.contains(number));
        let ids = |numbers: Vec<usize>| numbers.iter().map(|&n| self.hosts[n]).collect::<Vec<_>>();
        let inside = ids(inside);
        let outside = ids(outside);
        self.world.network.cut(&inside, &outside);
    }

    /// Returns the notifications that a receiver accepted, in order.
    pub fn notifications(&self, receiver: &str) -> Vec<Notification> {
        let notifications =
            self.world.receivers().received(receiver).iter().map(Notification::read);
        notifications.filter(|notification| notification.accepted).collect()
    }

    /// Compares the silences and notification logs of all running hosts, ignoring expired entries.
    ///
    /// # Errors
    /// The first difference.
    pub fn compare(&self) -> Result<(), String> {
        let mut first: Option<(HostId, BTreeMap<String, String>)> = None;
        for &id in &self.hosts {
            let Some(state) = self.state(id) else { continue };
            let Some((other, known)) = &first else {
                first = Some((id, state));
                continue;
            };
            let keys = known.keys().chain(state.keys());
            for key in keys {
                if known.get(key) != state.get(key) {
                    return Err(format!(
                        "{other:?} and {id:?} differ in {key}:\n  {:?}\n  {:?}",
                        known.get(key),
                        state.get(key)
                    ));
                }
            }
        }
        Ok(())
    }

    fn state(&self, id: HostId) -> Option<BTreeMap<String, String>> {
        let node = self.world.node(id)?;
        // The margin exceeds any clock skew, so that all hosts agree on which entries have expired.
        let soon = self.world.wall(self.hosts[0]) + Duration::from_secs(600);
        let view = node.snapshot().view();
        let silences = view.silences.iter().filter(|silence| silence.ends_at > soon);
        let silences = silences.map(|silence| (silence.id.to_string(), format!("{silence:?}")));
        let records = node.on_call_records();
        let log = node.nflog().iter().chain(records.iter().map(|(key, entry)| (key, entry)));
        let log = log.filter(|(_, entry)| entry.expires_at > soon);
        // Each member keeps its own escalation counts.
        let log = log.filter(|(key, _)| *key.group_key != *"campana/escalation");
        let log = log.map(|(key, entry)| (key.to_string(), format!("{entry:?}")));
        Some(silences.chain(log).collect())
    }
}

/// Adds the clustering flags to a host: its name and its peers.
fn member(mut spec: HostSpec, number: u32, peers: impl Iterator<Item = u32>) -> HostSpec {
    spec.gossips = true;
    spec.flags.extend(peers.map(|peer| format!("--cluster.peer=host{peer}:9094")));
    spec.flags.push(format!("--cluster.peer-name=n{number:04}"));
    spec
}

/// An alert to post: name, instance, start, end.
pub(crate) type Posted<'a> = (&'a str, &'a str, Option<&'a str>, Option<&'a str>);

/// Makes the body of a post.
pub(crate) fn body(alerts: &[Posted<'_>]) -> String {
    let mut text = String::from("[");
    for (index, (name, instance, start, end)) in alerts.iter().enumerate() {
        let comma = if index == 0 { "" } else { "," };
        text += &format!(r#"{comma}{{"labels":{{"alertname":"{name}","instance":"{instance}"}}"#);
        for (key, time) in [("startsAt", start), ("endsAt", end)] {
            if let Some(time) = time {
                text += &format!(r#","{key}":"{time}""#);
            }
        }
        text.push('}');
    }
    text + "]"
}

/// Returns whether a host took the alerts of a post. A 503 can mean that they are not durable yet.
pub fn has_taken_alerts(response: &campana_web::api::Response) -> bool {
    let is_taken = || String::from_utf8_lossy(&response.body).contains("the alerts were accepted");
    response.status == 200 || response.status == 503 && is_taken()
}

fn expect_ok(response: campana_web::api::Response) -> Result<(), String> {
    match response.status {
        200 => Ok(()),
        status => Err(format!("{status}: {}", String::from_utf8_lossy(&response.body))),
    }
}
