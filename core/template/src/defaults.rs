//! The default templates, which integrations use unless the receiver sets its own. Users override
//! them by name, so their names and output equal Alertmanager's, except in a step, a summary
//! or a page by hand.

use alloc::{
    format,
    string::{String, ToString as _},
    vec,
    vec::Vec,
};

/// The shared templates that the others call.
const SHARED: &str = include_str!("notifications.tmpl");

/// The templates of campana's own integrations: short enough for a phone, and one per format.
const COMPACT: &str = concat!(include_str!("compact.tmpl"), include_str!("summary.tmpl"));

/// The email template. Its design derives from Mailgun's transactional templates, whose licence it
/// carries. Repeated markup is abbreviated; see [`EMAIL_PARTS`].
const EMAIL: &str = include_str!("email.tmpl");

/// The abbreviations in the email template and their expansions, in order of replacement.
const EMAIL_PARTS: [(&str, &str); 6] = [
    (
        "%BLOCK%",
        r#"<td class="content-block" style="%S% vertical-align: top; padding: 0 0 20px;" valign="top">"#,
    ),
    ("%TR%", r#"<tr style="%S%">"#),
    ("%BR%", r#"<br style="%S%">"#),
    ("%B%", r#"<strong style="%S%">"#),
    ("%S%", "%F% font-size: 14px;"),
    (
        "%F%",
        "margin: 0; font-family: 'Helvetica Neue', Helvetica, Arial, sans-serif; \
         box-sizing: border-box;",
    ),
];

/// Templates that are aliases of others.
const ALIASES: [(&str, &str); 38] = [
    ("slack.default.title", "__subject"),
    ("slack.default.username", "__alertmanager"),
    ("slack.default.titlelink", "__alertmanagerURL"),
    ("pagerduty.default.description", "__campana_subject_with_note"),
    ("pagerduty.default.client", "__alertmanager"),
    ("pagerduty.default.clientURL", "__alertmanagerURL"),
    ("pagerduty.default.instances", "__text_alert_list"),
    ("opsgenie.default.message", "__campana_subject_with_note"),
    ("opsgenie.default.source", "__alertmanagerURL"),
    ("victorops.default.entity_display_name", "__campana_subject_with_note"),
    ("victorops.default.monitoring_tool", "__alertmanager"),
    ("pushover.default.title", "__subject"),
    ("pushover.default.url", "__alertmanagerURL"),
    ("sns.default.subject", "__campana_subject_with_note"),
    ("discord.default.title", "__subject"),
    ("msteams.default.summary", "__campana_subject_with_note"),
    ("msteams.default.title", "__subject"),
    ("msteamsv2.default.title", "__subject"),
    ("jira.default.summary", "__campana_subject_with_note"),
    ("rocketchat.default.title", "__subject"),
    ("rocketchat.default.alias", "__alertmanager"),
    ("rocketchat.default.titlelink", "__alertmanagerURL"),
    ("mattermost.default.username", "__alertmanager"),
    ("mattermost.default.title", "__subject"),
    ("mattermost.default.titlelink", "__alertmanagerURL"),
    ("slack.default.callbackid", ""),
    ("slack.default.iconemoji", ""),
    ("slack.default.iconurl", ""),
    ("slack.default.text", ""),
    ("slack.default.footer", ""),
    ("wechat.default.to_user", ""),
    ("wechat.default.to_party", ""),
    ("wechat.default.to_tag", ""),
    ("wechat.default.agent_id", ""),
    ("discord.default.content", ""),
    ("rocketchat.default.emoji", ""),
    ("rocketchat.default.iconurl", ""),
    ("rocketchat.default.text", "__campana_step_markdown"),
];

const VALUES: &str = r#"{{ join " " .CommonAnnotations.SortedPairs.Values }}"#;

/// Returns the sources of all default templates.
pub(super) fn sources() -> Vec<String> {
    let mut email = EMAIL.to_string();
    for (short, long) in EMAIL_PARTS {
        email = email.replace(short, long);
    }
    vec![SHARED.into(), aliases(), bodies(), email, COMPACT.into()]
}

fn aliases() -> String {
    let alias = |(name, of): &(&str, &str)| match *of {
        "" => define(name, ""),
        of => define(name, &format!("{{{{ template \"{of}\" . }}}}")),
    };
    ALIASES.iter().map(alias).collect()
}

fn define(name: &str, body: &str) -> String {
    format!("{{{{ define \"{name}\" }}}}{body}{{{{ end }}}}\n")
}

/// Returns the section for firing or resolved alerts: heading, list and trailer.
fn section(which: &str, heading: &str, list: &str, end: &str) -> String {
    let title = format!("{heading}Alerts {which}:\n");
    format!(
        "{{{{ if .Alerts.{which} }}}}{title}{{{{ template \"{list}\" .Alerts.{which} }}}}{end}{{{{ end }}}}"
    )
}

fn bodies() -> String {
    let both = |between: &str, heading: &str, list: &str, end: &str| {
        let firing = section("Firing", heading, list, end);
        let resolved = section("Resolved", heading, list, end);
        format!("{firing}{between}{resolved}")
    };
    let plain = "__text_alert_list";
    let color = r#"{{ if eq .Status "firing" }}danger{{ else }}good{{ end }}"#;
    let discord_color = r#"{{ if eq .Status "firing" }}red{{ else }}green{{ end }}"#;
    let described = format!("{VALUES}\n{}", both("\n", "", plain, ""));
    let wechat = format!(
        "{{{{ template \"__subject\" . }}}}\n{described}\nAlertmanagerUrl:\n\
         {{{{ template \"__alertmanagerURL\" . }}}}"
    );
    let body = format!("\n{}\n", both("\n", "\n", plain, "\n"));
    let markdown = format!("\n{}\n", both("\n", "\n# ", "__text_alert_list_markdown", "\n"));
    let step = |format: &str, body: &str| {
        format!(
            "{{{{ template \"__campana_step_{format}\" . }}}}\
             {{{{ with or .WithoutPageNote . }}}}{body}{{{{ end }}}}"
        )
    };
    let mut out = String::new();
    for (names, body) in [
        (
            &["opsgenie.default.description", "victorops.default.state_message"][..],
            &step("by_hand", &described),
        ),
        (&["wechat.default.message"], &step("text", &wechat)),
        (&["telegram.default.message"], &step("text", &body)),
        (&["discord.default.message"], &step("markdown", &body)),
        (
            &["pushover.default.message", "sns.default.message"],
            &step("by_hand", &format!("{VALUES}{body}")),
        ),
        (&["webex.default.message"], &step("markdown", &format!("{VALUES}{body}"))),
        (&["jira.default.description"], &step("of_page", &markdown)),
        (
            &["msteams.default.text", "msteamsv2.default.text", "mattermost.default.text"],
            &step("markdown", &markdown),
        ),
        (&["slack.default.color", "mattermost.default.color"], &color.into()),
        (&["discord.default.color"], &discord_color.into()),
        (&["jira.default.priority"], &priority()),
    ] {
        out.extend(names.iter().map(|name| define(name, body)));
    }
    out
}

/// Returns the template for the highest severity of the firing alerts, or else of the resolved
/// ones.
fn priority() -> String {
    let worst = |alerts: &str| {
        format!(
            "{{{{ $worst := 0 }}}}{{{{ range {alerts} }}}}\
             {{{{ $s := .Labels.severity }}}}\
             {{{{ if eq $s \"critical\" }}}}{{{{ $worst = 3 }}}}\
             {{{{ else if and (eq $s \"warning\") (lt $worst 2) }}}}{{{{ $worst = 2 }}}}\
             {{{{ else if and (eq $s \"info\") (lt $worst 1) }}}}{{{{ $worst = 1 }}}}{{{{ end }}}}\
             {{{{ end }}}}\
             {{{{ if eq $worst 3 }}}}High{{{{ else if eq $worst 2 }}}}Medium\
             {{{{ else if eq $worst 1 }}}}Low{{{{ end }}}}"
        )
    };
    format!(
        "{{{{ if .Alerts.Firing }}}}{}{{{{ else }}}}{}{{{{ end }}}}",
        worst(".Alerts.Firing"),
        worst(".Alerts.Resolved")
    )
}
