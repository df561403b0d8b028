//! One day of the soak test. All days have the same events, with other names.

use std::{collections::BTreeSet, time::Duration};

use campana_core::{label::Labels, time::Timestamp};
use campana_sim_world::{Behaviour, HostId, Installation, Notification, chat_settings};

/// The time between two posts of an alert.
const ROUND: Duration = Duration::from_mins(10);
const ROUNDS_PER_DAY: u64 = 144;
/// How many rounds an alert fires, and how many lie between the starts of two waves of alerts.
const FIRES_FOR: u64 = 8;
const WAVE_EVERY: u64 = 6;

/// The names of the alerts, each with a webhook that must get every one of them.
const ALERTS: [(&str, Option<&str>); 7] = [
    ("Page", Some("pager")),
    ("Job", Some("pager")),
    ("Chat", Some("chat")),
    ("Refused", Some("fallback")),
    ("Acknowledged", Some("pager")),
    ("Silenced", None),
    ("Lost", None),
];

/// The receivers of the alerts that are sent by SMS.
const PHONE_RECEIVERS: &str = "\
- {name: sms-fallback, webhook_configs: [{url: 'http://sms-fallback/'}]}
- name: sms
  acknowledge_by_reply: true
  notify_acknowledged: true
  on_failure: {receiver: sms-fallback, after: 40s}
  twilio_configs:
  - {api_url: 'http://carrier/', account_sid: AC1, auth_token: s3cret, from: '+15555550100',
     to: ['+15555550101'], send_resolved: false,
     message: '{{ .CommonLabels.page }} {{ .CommonLabels.fate }} {{ .ReplyCode }}'}
";

/// Slow timers, because their constant work would take most of the CPU time and hide other traffic.
const FLAGS: [&str; 5] = [
    "--cluster.probe-interval=1m",
    "--cluster.gossip-interval=5s",
    "--cluster.pushpull-interval=1h",
    "--data.maintenance-interval=1h",
    "--cluster.reconnect-interval=5m",
];

/// Three members and their senders, users and receivers.
pub(super) struct Workload {
    pub(super) servers: Installation,
    began_at: Timestamp,
}

impl Workload {
    pub(super) fn new(retention: Duration) -> Self {
        let retention = format!("--data.retention={}s", retention.as_secs());
        let flags = [&FLAGS[..], &[&retention]].concat();
        let mut servers = Installation::new(3, &config(0, "job"), &flags);
        servers.world.receivers_mut().set_behaviour("refuses", Behaviour::responds(400));
        servers.world.receivers_mut().set_behaviour("hangs", Behaviour::Hangs);
        servers.world.run_for(Duration::from_mins(2));
        Self { began_at: servers.now(), servers }
    }

    /// Plays a day, counted from 1. Returns the number of notifications, or one that is missing.
    pub(super) fn play_day(&mut self, day: u64) -> Result<u64, String> {
        let (first, mut silence) = ((day - 1) * ROUNDS_PER_DAY, String::new());
        for round in 0..ROUNDS_PER_DAY {
            let ends = self.servers.world.now() + ROUND;
            self.post(first + round);
            let servers = &mut self.servers;
            servers.world.run_for(ROUND / 5);
            match round {
                10 => silence = servers.silence("Silenced"),
                20 | 80 => servers.acknowledge("Acknowledged"),
                30 => servers.reload(&config(day, "job, instance")),
                32 => servers.reload(&config(day, "job")),
                40 => servers.world.stop(HostId(1))?,
                50 => servers.world.cut_power(HostId(2)),
                41 | 56 => servers.start(),
                60 => servers.world.receivers_mut().set_behaviour("chat", Behaviour::responds(503)),
                61 => servers.world.receivers_mut().set_behaviour("chat", Behaviour::responds(200)),
                70 => servers.expire(&silence),
                _ => {}
            }
            servers.world.run_until(ends);
        }
        let count = self.check_notifications(first);
        self.servers.world.discard_records();
        count
    }

    fn post(&mut self, round: u64) {
        let now = self.servers.now();
        let valid_until = now + ROUND * 2;
        for wave in (round.saturating_sub(FIRES_FOR)..=round).filter(|it| it % WAVE_EVERY == 0) {
            let alerts = ALERTS.map(|(name, _)| {
                // The other groups never end.
                let job = if name == "Job" { wave } else { 0 };
                let [job, instance] = [job, wave].map(|it| format!("{it:06}"));
                Labels::from_pairs([("alertname", name), ("job", &job), ("instance", &instance)])
            });
            // Undeliverable alerts take the most CPU time, so only some waves have one.
            let alerts = &alerts[..ALERTS.len() - usize::from(wave % (6 * WAVE_EVERY) > 0)];
            let alerts = &[alerts, page(wave).as_slice()].concat();
            let starts_at = self.began_at + ROUND * wave as u32;
            if round < wave + FIRES_FOR {
                self.servers.post(alerts, starts_at, valid_until);
            } else if (wave / WAVE_EVERY).is_multiple_of(2) {
                // The other waves expire.
                self.servers.post(alerts, starts_at, now);
            }
        }
        if !(100..106).contains(&(round % ROUNDS_PER_DAY)) {
            let beat = Labels::from_pairs([("alertname", "Watchdog")]);
            self.servers.post(&[beat], self.began_at, valid_until);
        }
    }

    /// Checks that each alert of the day that begins with round `first` was delivered.
    fn check_notifications(&self, first: u64) -> Result<u64, String> {
        let (mut delivered, mut count) = (BTreeSet::new(), 0);
        for webhook in ["pager", "chat", "fallback", "phone"] {
            let all = self.servers.world.receivers().received(webhook).iter();
            for notification in all.map(Notification::read).filter(|it| it.accepted) {
                delivered.extend(notification.firing.into_iter().map(|it| (webhook, it)));
                count += 1;
            }
        }
        for wave in (first..first + ROUNDS_PER_DAY).step_by(WAVE_EVERY as usize) {
            for (name, webhook) in ALERTS.into_iter().chain([("Page", Some("phone"))]) {
                let alert = format!("{name}/{wave:06}");
                if let Some(it) = webhook.filter(|it| !delivered.contains(&(*it, alert.clone()))) {
                    return Err(format!("{alert} was not delivered to {it}"));
                }
            }
        }
        let texts = &self.servers.world.receivers().carrier.sent;
        if !texts.iter().any(|it| it.2[1] == "acknowledged") {
            return Err("no reply has acknowledged a page".into());
        }
        Ok(count + texts.len() as u64)
    }
}

/// Returns the alert of a wave that is sent by SMS. Every fourth wave has one.
fn page(wave: u64) -> Option<Labels> {
    let fates = ["delivered 60", "undelivered never", "sent 600"];
    let (fate, name) =
        (fates[(wave / (4 * WAVE_EVERY)) as usize % fates.len()], format!("p{wave:06}"));
    let labels = [("alertname", "Phone"), ("fate", fate), ("instance", &name), ("page", &name)];
    wave.is_multiple_of(4 * WAVE_EVERY).then(|| Labels::from_pairs(labels))
}

/// Returns the configuration files of a day. Two receivers get a new name every day.
fn config(day: u64, group_by: &str) -> [String; 2] {
    let phone = chat_settings("http://phone/", "t", true);
    let main = format!(
        "
route:
  receiver: pager
  group_by: [alertname, {group_by}]
  group_interval: 10m
  routes:
  - {{matchers: [alertname=Chat], receiver: chat{day:03}}}
  - {{matchers: [alertname=Refused], receiver: refuses, group_by: [alertname]}}
  - {{matchers: [alertname=Phone], receiver: sms, group_by: [page]}}
  - {{matchers: [alertname=Lost], receiver: hangs, group_by: [alertname]}}
receivers:
{PHONE_RECEIVERS}- {{name: pager, webhook_configs: [{{url: 'http://pager/'}}]}}
- {{name: phone{day:03}, limit: {{notifications: 1, per: 3h}}, slack_configs: [{phone}]}}
- {{name: chat{day:03}, webhook_configs: [{{url: 'http://chat/', send_resolved: false}}]}}
- {{name: fallback, webhook_configs: [{{url: 'http://fallback/'}}]}}
- {{name: hangs-too, webhook_configs: [{{url: 'http://hangs/', max_alerts: 1}}]}}
- name: refuses
  on_failure: {{receiver: fallback, after: 2m}}
  webhook_configs: [{{url: 'http://refuses/', max_alerts: 1}}]
- name: hangs
  on_failure: {{receiver: hangs-too, after: 2m}}
  webhook_configs: [{{url: 'http://hangs/', max_alerts: 1}}]
"
    );
    let extensions = format!(
        "escalations: [{{receiver: pager, matchers: ['alertname=~Page|Acknowledged'], \
         steps: [{{after: 15m, receiver: phone{day:03}}}]}}]\n\
         heartbeats: [{{name: prometheus, matchers: [alertname=Watchdog], timeout: 25m}}]\n"
    );
    [main, extensions]
}
