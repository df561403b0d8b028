//! The receivers of addresses, what is shown of them, and bad input.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use campana_integrations::integration::{LISTS, placeholder};
use campana_labels::Mode;
use campana_yaml::{Node, Out, Value};

use super::recipient_key::KEYS;
use crate::{
    Config, ConfigError, LoadOptions, Origin, connection::Syntax, load, shareable, walk::Schema,
};

const FILES: &str = "route: {receiver: duty}
receivers: [{name: duty}, {name: chat, log_configs: [{}]}]
--- # campana extensions file: more.yml
channels:
- name: sms
  limit: {notifications: 5, per: 15m}
  twilio_configs: [{account_sid: AC1, auth_token: hush, from: '+15555550100'}]
- {name: push, ntfy_configs: [{}]}
people:
- name: ann
  addresses: {push: ann-topic, sms: '+15555550101'}
  via: {urgent: [push, {after: 2m, receiver: sms}, {after: 5m, receiver: chat}]}
- name: bob
  addresses: {push: {file: bob.txt}, sms: '+15555550102'}
  via: {urgent: sms}
schedules:
- {name: db, location: UTC, fallback: chat,
   rotations: [{from: 2027-01-04, every: 1w, people: [ann, bob]}]}
receivers: [{name: duty, on_call: {schedule: db, via: urgent}}]
";

fn loaded(text: &str) -> Result<Config, ConfigError> {
    let options = LoadOptions { mode: Mode::Utf8, retention: Duration::MAX };
    load(text.as_bytes(), &Origin { file: "main.yml", directory: "" }, &options)
}

fn edited(edits: &[(&str, &str)]) -> Result<Config, ConfigError> {
    let edit = |text: String, (old, new): &(&str, &str)| {
        assert!(text.contains(old), "the files lack {old}");
        text.replace(old, new)
    };
    let config = loaded(&edits.iter().fold(String::from(FILES), edit))?;
    if config.templates.is_some() { Ok(config) } else { config.complete(&[]) }
}

/// Returns each contact list as `PERSON NAME: SECONDS RECEIVER ...`.
fn lists(config: &Config) -> Vec<String> {
    let mut all = Vec::new();
    for person in config.extensions.schedules.people() {
        for (name, list) in &person.via {
            let entries =
                list.iter().map(|own| format!(" {} {}", own.after.as_secs(), own.receiver));
            all.push(format!("{} {name}:{}", person.name, String::from_iter(entries)));
        }
    }
    all
}

fn missed(config: &Config) -> String {
    config.missed_notifications_text("main.yml")
}

#[test]
fn each_address_is_a_receiver_with_the_keys_of_its_channel() {
    let config = edited(&[]).unwrap();
    let expected = [
        "ann push: 0 ann/push",
        "ann sms: 0 ann/sms",
        "ann urgent: 0 ann/push 120 ann/sms 300 chat",
        "bob push: 0 bob/push",
        "bob sms: 0 bob/sms",
        "bob urgent: 0 bob/sms",
    ];
    assert_eq!(lists(&config), expected);
    let integration = |name| &config.receiver(name).unwrap().integrations[0];
    assert_eq!(*integration("bob/sms").destination.recipients, ["+15555550102"]);
    assert!(integration("bob/push").kind.files().contains(&("topic_file", "bob.txt")));
    assert!(config.limit("ann/sms").is_some() && config.limit("ann/push").is_none());
    assert!(config.receiver("sms").is_none());
    assert_eq!((&*config.warnings, &*missed(&config)), (&[][..], ""));
}

#[test]
fn a_list_hides_the_address_of_its_name_except_in_a_list() {
    let config = edited(&[("{urgent: sms}", "{urgent: sms, push: [sms, push]}")]).unwrap();
    assert!(lists(&config).contains(&"bob push: 0 bob/sms 0 bob/push".into()));
}

#[test]
fn the_printed_and_the_shared_files_hide_addresses_and_load_again() {
    let config = edited(&[]).unwrap();
    let printed = config.joined_original();
    assert!(!printed.contains("ann-topic") && !printed.contains("hush"), "{printed}");
    let shared = shareable(&printed).unwrap();
    assert!(!shared.contains("5555550101") && !shared.contains("bob.txt"), "{shared}");
    assert!(!config.public_error("+15555550101: failed").contains("5555550101"));
    for text in [&*printed, &shared] {
        assert_eq!(lists(&loaded(text).unwrap()), lists(&config));
    }
}

#[test]
fn an_address_is_usable_wherever_a_receiver_is() {
    let config = edited(&[
        (
            "route: {receiver: duty}",
            "route: {receiver: duty, routes: [{receiver: ann/push, matchers: [a=b]}]}",
        ),
        ("[{name: duty}, ", "[{name: duty}, {name: ann/push}, "),
        ("ntfy_configs: [{}]", "pushover_configs: [{token: t}]"),
        ("fallback: chat", "fallback: bob/sms"),
        (
            "schedules:",
            "escalations: [{receiver: duty, steps: [{after: 1m, receiver: ann/sms}]}]\nschedules:",
        ),
    ]);
    let config = config.unwrap();
    assert_eq!(config.receiver("ann/push").unwrap().integrations.len(), 1);
    assert_eq!(lists(&loaded(&config.joined_original()).unwrap()), lists(&config));
}

#[test]
fn every_integration_is_a_channel_or_says_why_not() {
    for list in LISTS {
        let kind = list.trim_suffix("_configs");
        let key = KEYS.iter().find(|(known, _)| *known == kind).map(|(_, key)| *key);
        let mut settings: Node =
            campana_yaml::load(&format!("{{{}}}", placeholder(list).unwrap())).unwrap().unwrap();
        let Value::Map(entries) = &mut settings.value else { panic!("it is a map") };
        entries.retain(|(name, _)| name.text() != key);
        let settings = Out::from(&settings).emit().replace('\n', "\n    ");
        let section = format!("{kind}_config");
        let declared = key.and_then(|key| Schema::shared().key(&section, key));
        let syntax = declared.and_then(|key| Syntax::of(&section, key)).unwrap_or(Syntax::Text);
        let quote = if syntax == Syntax::Integer { "" } else { "'" };
        let address = |id| format!("{quote}{}{quote}", syntax.placeholder(id));
        let result = edited(&[
            (
                "- {name: push, ntfy_configs: [{}]}",
                &format!("- name: push\n  {list}:\n  - {settings}"),
            ),
            ("ann-topic", &address(11)),
            ("{file: bob.txt}", &address(12)),
        ]);
        let is_incident_system =
            ["incidentio", "jira", "opsgenie", "pagerduty", "victorops"].contains(&kind);
        match result {
            Ok(config) => {
                let [ann, bob] = ["ann/push", "bob/push"]
                    .map(|name| &config.receiver(name).unwrap().integrations[0].destination.places);
                assert!(!is_incident_system && (ann != bob || kind == "log"), "{kind}");
            }
            Err(error) => {
                let error = error.to_string();
                assert!(is_incident_system && error.contains("cannot be a channel"), "{error}");
            }
        }
    }
}

#[test]
fn an_error_names_the_address_or_the_channel_once() {
    let eleven = String::from_iter((1..11).map(|at| format!(", {{after: {at}m, receiver: sms}}")));
    let eleven = format!("{{urgent: [sms{eleven}]}}");
    for (old, new, expected) in [
        ("'+15555550102'", "ask bob", "11:43: people[1].addresses.sms: \"ask bob\" in to is not a"),
        ("'+15555550102'", "''", "people[1].addresses.sms: the address is empty"),
        ("'+15555550102'", "{file: n}", "people[1].addresses.sms: to cannot be read from a file"),
        (
            "schedules:",
            "people: [{name: cem, addresses: {push: c}}]\nschedules:",
            "people already set",
        ),
        ("ann-topic", "[a, b]", "8:21: people[0].addresses.push: cannot unmarshal"),
        ("{file: bob.txt}", "{flie: b}", "people[1].addresses.push: field flie not found"),
        ("push: ann-topic", "psh: t", "people[0].addresses: unknown channel \"psh\"; did you mean"),
        ("push: ann-topic", "push:hush", "people[0].addresses: unknown channel \"push\";"),
        ("push: ann-topic, ", "", "undefined receiver \"push\"; define it under receivers, or"),
        ("AC1,", "AC1, mod: call,", "4:39: channels[0].twilio_configs[0]: field mod not found"),
        ("AC1,", "AC1, mode: fax,", "channels[0].twilio_configs[0]: unknown mode"),
        (
            "AC1,",
            "AC1, to: ['+1555'],",
            "channels[0].twilio_configs[0]: a channel has no recipient",
        ),
        (
            "ntfy_configs: [{}]",
            "ntfy_configs: [{}, {}]",
            "channels[1]: a channel needs exactly one",
        ),
        ("ntfy_configs: [{}]", "resolve_muted: true", "channels[1]: a channel needs exactly one"),
        ("ntfy_configs: [{}]", "pushover_configs: [{}]", "channels[1].pushover_configs[0]: "),
        (
            "ntfy_configs: [{}]",
            "slack_configs: [{}]",
            "addresses.push: channel cannot be read from",
        ),
        ("{name: push,", "{name: push, on_failure: {receiver: x},", "channels[1].on_failure.rec"),
        ("{name: push,", "{name: push, on_call: {},", "channels[1].on_call: a channel cannot have"),
        ("{name: push,", "{name: sms,", "channels[1].name: channel \"sms\" is not unique"),
        ("after: 5m", "after: 1m", "people[0].via.urgent[2]: entries are out of order: 1m follows"),
        ("{urgent: sms}", "{urgent: []}", "people[1].via.urgent: the contact list is empty"),
        ("{urgent: sms}", "{urgent: [sms, sms]}", "people[1].via.urgent[1]: this entry is listed"),
        ("{urgent: sms}", "{urgent: [{after: 1m}]}", "people[1].via.urgent[0]: an entry needs a"),
        ("{urgent: sms}", &eleven, "people[1].via.urgent[10]: too many entries: the limit is 10"),
    ] {
        let error = edited(&[(old, new)]).expect_err(new).to_string();
        assert!(error.contains(expected) && error.lines().count() == 1, "{new}: {error}");
        assert!(!error.contains("hush"), "{error}");
    }
}

#[test]
fn a_warning_names_the_channel_once() {
    let text =
        missed(&edited(&[("from: '+15555550100'", "from: 'a name that is too long'")]).unwrap());
    assert_eq!(text.lines().count(), 1, "{text}");
    assert!(
        text.contains("more.yml:4:20: channels[0].twilio_configs[0]: Twilio rejects"),
        "{text}"
    );
}

#[test]
fn two_people_of_a_rotation_with_one_address_cause_a_warning_without_it() {
    const PUSHOVER: (&str, &str) = ("ntfy_configs: [{}]", "pushover_configs: [{token: t}]");
    const EMAIL: (&str, &str) =
        ("ntfy_configs: [{}]", "email_configs: [{from: a@x.org, smarthost: 'x.org:25'}]");
    for (edits, noun) in [
        (&[("0102", "0101")][..], "phone number"),
        (&[("{urgent: sms}", "{urgent: ann/sms}")], "phone number"),
        (&[PUSHOVER, ("{file: bob.txt}", "ann-topic")], "user key"),
        (&[EMAIL, ("ann-topic", "Ann@x.org"), ("{file: bob.txt}", "ann@x.org")], "mailbox"),
    ] {
        let expected = format!(
            "more.yml:15:60: schedules[0].rotations[0].people[1]: \"ann\" and \"bob\" have the \
             same {noun}, so one gets the pages of the other; give each their own"
        );
        assert_eq!(missed(&edited(edits).unwrap()), expected);
    }
    let apart =
        ("people: [ann, bob]}", "people: [ann]}, {from: 2028-01-03, every: 1w, people: [bob]}");
    assert_eq!(missed(&edited(&[("0102", "0101"), apart]).unwrap()), "");
    let last = ("{urgent: sms}", "{urgent: [sms, {after: 9m, receiver: ann/sms}]}");
    assert_eq!(missed(&edited(&[last]).unwrap()), "");
}

#[test]
fn a_twilio_account_behind_an_anchor_loads_for_calls() {
    let call = "- {name: call, twilio_configs: [{<<: *twilio, mode: call, from: '+15555550109'}]}";
    let config = edited(&[
        ("[{account_sid", "[&twilio {account_sid"),
        ("people:\n", &format!("{call}\npeople:\n")),
        ("push: ann-topic", "push: ann-topic, call: '+15555550101'"),
    ]);
    assert!(!config.unwrap().receiver("ann/call").unwrap().integrations[0].send_resolved);
}
