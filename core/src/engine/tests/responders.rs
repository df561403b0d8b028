//! The responders that 0.7.0 has stored become pages.

use campana_labels::{Labels, Matcher, Matchers, Op};
use campana_model::{
    nflog::{self, Value},
    on_call::AcknowledgementDraft,
};

use super::*;

/// The receiver `net` has a step, which a former responder does not get.
const FILES: &str = "
route: {receiver: hook, group_by: [alertname], group_wait: 2s, group_interval: 5s}
receivers:
- {name: hook, webhook_configs: [{url: 'http://127.0.0.1:1/'}]}
- {name: net, pagerduty_configs: [{url: 'http://127.0.0.1:1/', routing_key: a}]}
--- # campana extensions file: more.yml
escalations:
- {receiver: net, optional: true, steps: [{after: 10s, receiver: hook}]}
";

const LABELS: [(&str, &str); 1] = [("alertname", "A")];

const END_MS: u64 = 900_000;

/// Returns a server that has just started on the data of one whose responder `net` got a `status`,
/// and the first request to `net`. A step leaves the same log as a responder did.
fn upgraded(status: u16, prepare: fn(&mut Rig)) -> (Rig, String) {
    let with_step = format!("{FILES}- {{receiver: hook, steps: [{{after: 3s, receiver: net}}]}}\n");
    let mut old = Rig::new(&with_step);
    old.post(&LABELS, Some(END_MS));
    old.until(4000);
    old.world.status = status;
    old.until(6000);
    prepare(&mut old);
    let mut saved = persist::decode(&old.engine.state_to_save(old.now, 0).encode()).expect("valid");
    let key = nflog::Key {
        group_key: "campana/responder".into(),
        receiver: "net".into(),
        integration: format!("{:016x}", Labels::from_pairs(LABELS).nflog_hash()).into(),
        index: 0,
    };
    let mut record = nflog::Entry::of_nothing(at(5000).wall, at(END_MS).wall);
    let fields = [("format", 1), ("added", at(5000).wall.as_nanos())];
    record.receiver_data.extend(fields.map(|(name, value)| (name.into(), Value::Int(value))));
    saved.nflog.push((key, record));
    let new = Rig::with(FILES, saved, 7000);
    let (_, request) = &old.world.sent[1];
    (new, request.clone())
}

/// Returns the action of each request, or `webhook`.
fn actions(rig: &Rig) -> Vec<String> {
    let action =
        |(_, body): &(u64, String)| field(body, "event_action").unwrap_or("webhook".into());
    rig.world.sent.iter().map(action).collect()
}

fn field(body: &str, name: &str) -> Option<String> {
    let body: serde_json::Value = serde_json::from_str(body).expect("JSON");
    body[name].as_str().map(String::from)
}

#[test]
fn a_delivered_responder_is_not_paged_again_and_its_incident_is_resolved() {
    let (mut rig, opening) = upgraded(200, |_| {});
    rig.until(60_000);
    assert_eq!(actions(&rig), [""; 0]);
    rig.post(&LABELS, Some(60_000));
    rig.until(120_000);
    let mut sent = actions(&rig);
    sent.sort();
    assert_eq!(sent, ["resolve", "webhook"]);
    let keys = rig.world.sent.iter().filter_map(|(_, body)| field(body, "dedup_key"));
    assert_eq!(Vec::from_iter(keys), Vec::from_iter(field(&opening, "dedup_key")));
}

#[test]
fn a_pending_responder_is_paged_and_nobody_else() {
    let (mut rig, _) = upgraded(503, |_| {});
    rig.until(60_000);
    assert_eq!(actions(&rig), ["trigger"]);
}

#[test]
fn the_responder_of_an_acknowledged_alert_counts_as_answered() {
    let (mut rig, _) = upgraded(503, |rig| {
        let matchers =
            Matchers::new([Matcher::new("alertname", Op::Equal, "A").expect("valid")].into());
        let draft = AcknowledgementDraft::new([matchers].into(), "ann".into(), "".into(), None);
        rig.engine.handle(rig.now, Input::request(CallId(9), Request::Acknowledge(draft.into())));
    });
    rig.until(60_000);
    assert_eq!(actions(&rig), [""; 0]);
    let records = &rig.engine.records;
    let states = records
        .hand_pages()
        .iter()
        .map(|page| (page.is_open(), records.is_unanswered(page, rig.now.wall)));
    assert_eq!(Vec::from_iter(states), [(true, false)]);
}
