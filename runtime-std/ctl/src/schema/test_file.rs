//! The files of `campanactl test`. The tests compare these keys with the simulator's reader.

use campana_client::schema::{DeclaredKey, Section};

/// The top-level section of a test file.
pub(super) const TEST_FILE: &str = "test_file";

#[rustfmt::skip]
pub(super) fn sections() -> Vec<Section> {
    let typed = DeclaredKey::typed;
    vec![
        Section::new(TEST_FILE, "Tests of a configuration, run by `campanactl test`.", vec![
            typed("config", "test_config", "The configuration under test: a path relative to this file, or the configuration itself."),
            typed("extensions", "test_extensions", "The extensions under test: a path relative to this file, or the extensions themselves."),
            typed("templates", "strings", "Glob patterns of template files that replace those of the configuration."),
            typed("flags", "strings", "Server flags for all tests, such as `--enable-feature=utf8-strict-mode`."),
            typed("timezone", "string", "Time zone that `Local` stands for, such as `Europe/Berlin`.").or_derived("the zone of the host"),
            typed("routes", "map of strings", "Routing tests: labels such as `team=db, severity=page`, and the receivers that they must be routed to."),
            typed("tests", "tests", "Tests of notifications over time."),
        ]),
        Section::new("test", "One test. It needs `expect` or `alerts`.", vec![
            typed("name", "string", "Name of the test in reports and for `--run`.").or("test"),
            typed("config", "test_config", "The configuration for this test.").or_derived("the file's `config`"),
            typed("extensions", "test_extensions", "The extensions for this test; `{}` for none.").or_derived("the file's `extensions`"),
            typed("flags", "strings", "Further server flags for this test."),
            typed("timezone", "string", "Time zone that `Local` stands for.").or_derived("the file's `timezone`"),
            typed("begins", "string", "Start of the test, as an RFC 3339 timestamp.").or("2026-01-05T00:00:00Z"),
            typed("members", "unsigned", "Number of cluster members, from 1 to 9.").or(1),
            typed("heartbeats", "strings", "Heartbeats that can go missing in this test, besides those that get a `beat`."),
            typed("events", "events", "The events of the test."),
            typed("alerts", "routing_checks", "Alerts that fire together, each with its expected receivers or inhibition."),
            typed("expect", "expectations", "The notifications that must be sent. `[]` means that none may be sent."),
            typed("others", "string", "Allows notifications that `expect` does not list.").one_of(&["allowed"]),
            typed("until", "time", "End of the test.").or_derived("when nothing new can be sent"),
        ]),
        Section::new("test_event", "One action, and optionally its time.", vec![
            typed("at", "time", "Time of the event: a duration after the start, or an RFC 3339 timestamp.").or_derived("the time of the previous event"),
            typed("post", "alerts", "Fires alerts: each is an alert name, a map of labels, or a map with `labels`, `annotations` and `for`."),
            typed("resolve", "alerts", "Resolves all posted alerts that have this name or these labels. `Page` and the label `campana_page` select pages by hand."),
            typed("silence", "silence", "Creates a silence."),
            typed("ack", "ack", "Acknowledges the matching alerts that fire."),
            typed("escalate", "escalate", "Makes the next escalation step of the matching alerts due, or pages a receiver with copies of them."),
            typed("page", "test_page", "Pages a receiver with a text. The alert is named `Page`, and in a test its label `campana_page` is the receiver's name."),
            typed("beat", "beat", "Sends a beat. The heartbeat can go missing in this test."),
            typed("override", "test_override", "Puts a person on call."),
            typed("expire", "string", "Ends the silence, acknowledgement or override with this name."),
            typed("fails", "string", "Makes the integrations of this receiver respond with status 503."),
            typed("works", "string", "Makes the integrations of this receiver succeed again."),
            typed("reload", "reload", "Reloads with another configuration, other extensions, or both."),
            typed("restart", "string", "Restarts the server: gracefully without a value, or after a crash with `kill`."),
            typed("lose", "unsigned", "Takes down the cluster member with this number, counted from 1."),
            typed("return", "unsigned", "Brings back the cluster member with this number."),
        ]),
        Section::new("test_alert", "An alert to post.", vec![
            typed("labels", "map of string", "Labels of the alert.").required(),
            typed("annotations", "map of string", "Annotations of the alert."),
            typed("for", "duration", "How long the alert fires.").or_derived("until it is resolved"),
            typed("age", "duration", "How long the alert has been firing when it is posted. An alert that is older than `group_wait` flushes a new group at once.").or("0s"),
        ]),
        Section::new("test_silence", "A silence to create.", vec![
            typed("name", "string", "Name that `expire` refers to.").or_derived("the matchers"),
            typed("matchers", "strings", "Matchers of the silence, such as `team=\"db\"`.").required(),
            typed("starts", "time", "Start of the silence.").or_derived("the time of the event"),
            typed("for", "duration", "Duration of the silence. Excludes `until`.").or("1h"),
            typed("until", "time", "End of the silence. Excludes `for`."),
        ]),
        Section::new("test_acknowledgement", "An acknowledgement to create.", vec![
            typed("name", "string", "Name that `expire` refers to.").or_derived("the matchers"),
            typed("matchers", "strings", "Matchers that select the firing alerts, such as `team=\"db\"`.").required(),
            typed("for", "duration", "Duration of the acknowledgement.").or_derived("`acknowledgements.duration`"),
        ]),
        Section::new("test_escalation", "An escalation by hand.", vec![
            typed("matchers", "strings", "Matchers that select the firing alerts, such as `team=\"db\"`.").required(),
            typed("receiver", "string", "The receiver to page with copies of the alerts.").or_derived("the next step"),
            typed("author", "string", "The person who escalates. Steps that would page only them are skipped."),
        ]),
        Section::new("test_page", "A page by hand.", vec![
            typed("receiver", "string", "The receiver to page.").required(),
            typed("summary", "string", "The text of the page.").required(),
            typed("author", "string", "The person who pages."),
        ]),
        Section::new("test_override", "An override to create. It needs `for` or `until`.", vec![
            typed("name", "string", "Name that `expire` refers to.").or_derived("the person"),
            typed("schedule", "string", "Name of the schedule.").required(),
            typed("person", "string", "Name of the person.").required(),
            typed("starts", "time", "Start of the override.").or_derived("the time of the event"),
            typed("for", "duration", "Duration of the override. Excludes `until`."),
            typed("until", "time", "End of the override. Excludes `for`."),
        ]),
        Section::new("test_beat", "A beat to send.", vec![
            typed("name", "string", "Name of the heartbeat.").required(),
            typed("labels", "map of string", "One of the label sets under its `expect`."),
        ]),
        Section::new("test_reload", "The files of a reload. A file that is not given stays as it is.", vec![
            typed("config", "test_config", "The new configuration."),
            typed("extensions", "test_extensions", "The new extensions; `{}` for none."),
        ]),
        Section::new("test_routing", "An alert and its expected routing.", vec![
            typed("labels", "map of string", "Labels of the alert."),
            typed("annotations", "map of string", "Annotations of the alert."),
            typed("expected_receivers", "strings", "The receivers that the alert must be routed to."),
            typed("expected_inhibited", "boolean", "Whether the alert must be inhibited.").or(false),
        ]),
        Section::new("test_expectation", "A notification that must be sent. It needs `firing` or `resolved`.", vec![
            typed("receiver", "string", "The receiver that is notified. Required without `person`."),
            typed("person", "string", "The person who is notified. Excludes `receiver`."),
            typed("via", "string", "An address or an entry of a contact list of that person. The name of a list means its first entry.").or_derived("the only one"),
            typed("integration", "strings", "The integrations of the receiver that must get it, each by kind (`slack`) or by kind and position (`slack[1]`).").or_derived("any"),
            typed("firing", "alerts", "All firing alerts of the notification, each by name or by some of its labels."),
            typed("resolved", "alerts", "All resolved alerts of the notification, each by name or by some of its labels."),
            typed("at", "time", "Time of the notification. Excludes `between`.").or_derived("any time"),
            typed("between", "list of time", "Earliest and latest time of the notification, such as `[5m, 10m]`."),
            typed("group", "map of string", "Group labels of the notification."),
            typed("reason", "string", "Reason for the notification, such as `first notification` or `repeat interval elapsed`."),
            typed("times", "count", "How often it is sent: a number, or `[minimum, maximum]`.").or(1),
        ]),
    ]
}
