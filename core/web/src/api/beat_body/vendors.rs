//! The formats of Uptime Kuma, Duplicati, Grafana and Alertmanager.

use alloc::{collections::BTreeMap, format, string::String};

use campana_labels::Labels;
use campana_model::on_call::job_result::{Claim, Statement, Statements, is_quotable};

use super::member;

/// The fields that any of the formats reads.
const NAMES: [&str; 9] =
    ["heartbeat", "monitor", "msg", "Data", "message", "receiver", "alerts", "status", "groupKey"];

/// The last value of each of the [`NAMES`] in a request.
#[derive(Default)]
pub(super) struct VendorFields(BTreeMap<&'static str, String>);

impl VendorFields {
    pub(super) fn add(&mut self, name: &str, value: &str) {
        if let Some(name) = NAMES.into_iter().find(|known| *known == name) {
            self.0.insert(name, value.into());
        }
    }

    /// Adds what the fields state in any of the formats. Returns the sender that they name.
    pub(super) fn finish(&self, statements: &mut Statements) -> Labels {
        duplicati(self, statements);
        let monitor = uptime_kuma(self, statements);
        Labels::from_pairs(alert_webhook(self, statements).or(monitor))
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }
}

/// The name and value of the label that names a sender.
type Sender = (&'static str, String);

/// Reads the webhook of Alertmanager, Grafana or campana. `firing` is a word in any format, but
/// `resolved` otherwise is a plain success.
fn alert_webhook(fields: &VendorFields, statements: &mut Statements) -> Option<Sender> {
    let has_alerts = fields.get("receiver").or(fields.get("alerts")).is_some();
    if has_alerts && fields.get("status") == Some("resolved") {
        statements.add(Statement { claim: Claim::Resolved, text: String::new() });
    }
    Some(("group_key", fields.get("groupKey")?.into()))
}

/// Reads the default webhook of Uptime Kuma.
fn uptime_kuma(fields: &VendorFields, statements: &mut Statements) -> Option<Sender> {
    let (beat, monitor) = (fields.get("heartbeat"), fields.get("monitor"));
    let of_beat = |name| member(beat?, name);
    let of_monitor = |name| member(monitor?, name);
    let is_notice = |text: &str| text.ends_with(" Testing") || text.contains(" will expire in ");
    let claim = match of_beat("status").as_deref() {
        Some("0") => Some(Claim::Failure),
        Some("1") => Some(Claim::Success),
        // Pending, or in maintenance.
        Some("2" | "3") => Some(Claim::Log),
        _ if beat == Some("null") && monitor.is_some() => Some(Claim::Log),
        // With GET, a test or a warning has nothing but its text.
        _ => fields.get("msg").is_some_and(is_notice).then_some(Claim::Notice),
    };
    let name = of_monitor("name");
    let text = name.as_ref().filter(|name| is_quotable(name)).map_or_else(
        || "the monitor is down".into(),
        |name| format!("the monitor \"{name}\" is down"),
    );
    statements.add(Statement { claim: claim?, text });
    // A name can change between a failure and its recovery, and two monitors can share one.
    let id = of_monitor("id").or_else(|| of_beat("monitorID"));
    id.map(|id| ("monitor_id", id)).or(name.map(|name| ("monitor", name)))
}

/// Reads the report of Duplicati, as JSON or as text.
fn duplicati(fields: &VendorFields, statements: &mut Statements) {
    if let Some(result) = fields.get("Data").and_then(|data| member(data, "ParsedResult")) {
        statements.add_field("ParsedResult", &result);
    }
    let text = fields.get("message").unwrap_or_default();
    let line = |start: &str| text.lines().find_map(|line| line.strip_prefix(start));
    if let Some(result) = line("ParsedResult:") {
        statements.add_field("ParsedResult", result);
    }
    // After an exception, the report has no result. `Failed: 0` is a count.
    let has_failed = line("Failed: ").is_some_and(|rest| rest.split(' ').next() != Some("0"));
    if has_failed && line("Details: ").is_some() {
        statements.add(Statement { claim: Claim::Failure, text: "an exception".into() });
    }
}
