//! An installation that is driven directly, without a schedule, to measure its costs.

use std::time::Duration;

use campana_config::join_extensions;
use campana_core::{
    label::Labels,
    time::{Stamp, Timestamp, rfc3339::write_millis},
};
use campana_model::alert::AlertBatch;
use serde_json::{Value, json};

use crate::{HostId, HostSpec, World};

/// The member that gets the requests of users.
const FIRST: HostId = HostId(0);

/// A server or a cluster that records history. The methods panic if a request or a start fails.
#[derive(Debug)]
pub struct Installation {
    /// The simulation.
    pub world: World,
}

impl Installation {
    /// Starts the members with a main configuration file and an extensions file.
    pub fn new(members: u32, files: &[String; 2], flags: &[&str]) -> Self {
        let mut world = World::new(1);
        for member in 0..members {
            let mut spec =
                HostSpec::in_cluster(join(files), (0..members).filter(|it| *it != member));
            (spec.gossips, spec.keeps_history) = (members > 1, true);
            spec.flags.extend(flags.iter().map(|it| (*it).to_owned()));
            world.add_host(spec).expect("the settings are valid");
            // Generated names begin with the time, so this fixes the order of the members.
            world.run_for(Duration::from_millis(10));
        }
        Self { world }
    }

    /// Returns the wall clock time.
    pub fn now(&self) -> Timestamp {
        self.world.wall(FIRST)
    }

    /// Returns the members that are running.
    pub fn running(&self) -> Vec<HostId> {
        self.world.host_ids().filter(|it| self.world.node(*it).is_some()).collect()
    }

    /// Posts alerts to all running members, without the cost of JSON.
    pub fn post(&mut self, alerts: &[Labels], starts_at: Timestamp, ends_at: Timestamp) {
        let times = (Some(Stamp::utc(starts_at)), Some(Stamp::utc(ends_at)));
        let mut batch = AlertBatch::new();
        for labels in alerts {
            batch.push_labels(labels, &Labels::empty(), "", times);
        }
        self.running().into_iter().for_each(|id| self.world.post(id, batch.clone()));
    }

    /// Silences the alerts of a name for a year, and returns the ID.
    pub fn silence(&mut self, alertname: &str) -> String {
        let mut body = matching(alertname);
        for (field, hours) in [("startsAt", 0), ("endsAt", 365 * 24)] {
            let mut text = String::new();
            write_millis(&mut text, Stamp::utc(self.now() + Duration::from_hours(hours)));
            body[field] = text.into();
        }
        let response = self.request(FIRST, "POST", "/api/v2/silences", &body.to_string());
        response["silenceID"].as_str().expect("a new silence has an ID").to_owned()
    }

    /// Expires a silence.
    pub fn expire(&mut self, id: &str) {
        self.request(FIRST, "DELETE", &format!("/api/v2/silence/{id}"), "");
    }

    /// Acknowledges the alerts of a name for an hour.
    pub fn acknowledge(&mut self, alertname: &str) {
        let mut body = matching(alertname);
        body["duration"] = "1h".into();
        self.request(FIRST, "POST", "/api/v2/acknowledgements", &body.to_string());
    }

    /// Replaces the configuration files of all members.
    pub fn write_config(&mut self, files: &[String; 2]) {
        self.world.host_ids().for_each(|id| self.world.write_config(id, &join(files)));
    }

    /// Replaces the configuration files, and reloads the running members.
    pub fn reload(&mut self, files: &[String; 2]) {
        self.write_config(files);
        for id in self.running() {
            self.request(id, "POST", "/-/reload", "");
        }
    }

    /// Starts the members that are down.
    pub fn start(&mut self) {
        for id in self.world.host_ids() {
            if self.world.node(id).is_none() {
                self.world.start(id).expect("the stored state is complete");
                self.world.run_for(Duration::from_millis(10));
            }
        }
    }

    /// Returns the bytes that all members have written, and those that they have gossiped.
    pub fn traffic(&self) -> [u64; 2] {
        let world = &self.world;
        [
            world.host_ids().map(|id| world.bytes_written(id)).sum(),
            world.host_ids().map(|id| world.gossip_sent(id).0).sum(),
        ]
    }

    fn request(&mut self, id: HostId, method: &str, target: &str, body: &str) -> Value {
        let response = self.world.request(id, method, target, body.as_bytes()).expect("it runs");
        assert_eq!(response.status, 200, "{target}: {}", String::from_utf8_lossy(&response.body));
        serde_json::from_slice(&response.body).unwrap_or_default()
    }
}

fn join([main, extensions]: &[String; 2]) -> String {
    let joined = join_extensions(main.as_bytes(), "extensions.yml", extensions.as_bytes());
    String::from_utf8_lossy_owned(joined)
}

fn matching(alertname: &str) -> Value {
    let matcher = json!({"name": "alertname", "value": alertname, "isRegex": false});
    json!({"matchers": [matcher], "createdBy": "sim", "comment": "planned"})
}
