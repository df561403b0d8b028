//! `.AcknowledgeURL` and `.SilenceURL`: links to the web UI for a notification, or for one alert.
//!
//! They are computed when a template asks for them, and are not among a value's fields, so that
//! printing the data gives the same text as in Alertmanager.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use super::value::{Data, Kv, Pair, Value};
use crate::{
    label::{Matcher, Op},
    wire::url::{escape, is_unreserved},
};

/// The names by which templates ask for the links.
pub(super) const FIELDS: [&str; 2] = ["AcknowledgeURL", SILENCE];
const SILENCE: &str = "SilenceURL";

/// The label that a fallback notification adds to its alerts. The stored alerts do not have it.
const FALLBACK_LABEL: &str = "undelivered";

/// Returns the link if `name` asks for it and `value` is a notification or an alert. `root` is the
/// data of the whole rendering, since an alert does not know the external URL.
pub(super) fn field(value: &Value, name: &str, root: &Value) -> Option<Value> {
    if !FIELDS.contains(&name) {
        return None;
    }
    let external_url = if let Value::Data(data) = root { &*data.external_url } else { "" };
    let labels = match value {
        Value::Alert(alert) => alert.labels.pairs().into(),
        // A silence also mutes future alerts, for which the group's labels would be too broad.
        Value::Data(data) if name == SILENCE => firing_labels(data, &data.common_labels),
        Value::Data(data) => firing_labels(data, &data.group_labels),
        _ => return None,
    };
    let matchers = matchers(&labels);
    if name == SILENCE {
        let filter = parameter("filter", &format!("{{{}}}", matchers.join(",")));
        return Some(Value::text(format!("{external_url}/silences/new?{filter}")));
    }
    let mut parameters: Vec<_> = matchers.iter().map(|it| parameter("filter", it)).collect();
    if let Value::Data(data) = value {
        parameters.push(parameter("receiver", &unquote_meta(&data.receiver)));
    }
    Some(Value::text(format!("{external_url}/acknowledge?{}", parameters.join("&"))))
}

/// Returns the labels that the firing alerts share, or `otherwise` if none fires.
fn firing_labels(data: &Data, otherwise: &Kv) -> Vec<Pair> {
    let alerts = data.alerts.as_deref().unwrap_or_default();
    let firing: Vec<_> = alerts.iter().filter(|alert| &*alert.status == "firing").collect();
    let Some(first) = firing.first() else { return otherwise.pairs().into() };
    if firing.len() == alerts.len() {
        // These also cover the alerts that were omitted to shorten a message.
        return data.common_labels.pairs().into();
    }
    let is_shared = |pair: &&Pair| {
        firing.iter().all(|alert| alert.labels.value_of(&pair.name) == Some(&pair.value))
    };
    first.labels.pairs().iter().filter(is_shared).cloned().collect()
}

fn matchers(labels: &[Pair]) -> Vec<String> {
    let labels = labels.iter().filter(|pair| &*pair.name != FALLBACK_LABEL);
    let matchers = labels.filter_map(|pair| Matcher::new(&pair.name, Op::Equal, &pair.value).ok());
    matchers.map(|matcher| matcher.to_string()).collect()
}

fn parameter(name: &str, value: &str) -> String {
    let mut out = format!("{name}=");
    escape(&mut out, value, is_unreserved);
    out
}

/// Reverses the escaping of regular expression metacharacters in `.Receiver`.
pub fn unquote_meta(text: &str) -> String {
    let mut chars = text.chars();
    core::iter::from_fn(|| {
        chars.next().and_then(|c| if c == '\\' { chars.next() } else { Some(c) })
    })
    .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::template::{Env, Set};

    const FIRING: &str = r#"{"status": "firing", "labels": {"a": "1", "b": "2", "c": "3"}}"#;
    const OTHER: &str = r#"{"status": "firing", "labels": {"a": "1", "b": "2", "c": "4"}}"#;
    const RESOLVED: &str = r#"{"status": "resolved", "labels": {"a": "1", "b": "9"}}"#;

    fn data(alerts: &[&str]) -> Value {
        let json = format!(
            r#"{{"externalURL": "http://h/am", "receiver": "db\\.x \\\\", "alerts": [{}],
            "groupLabels": {{"g": "1"}}, "commonLabels": {{"a": "1", "undelivered": "x"}}}}"#,
            alerts.join(",")
        );
        Value::Data(Data::from_json(&json).expect("valid data").into())
    }

    fn render(text: &str, alerts: &[&str]) -> String {
        let (set, data) = (Set::new(), data(alerts));
        assert_eq!(set.static_errors(text, false, &data), []);
        set.render(text, &data, &Env::default()).expect("it renders")
    }

    #[test]
    fn the_link_of_a_notification_selects_its_firing_alerts() {
        for (alerts, filters) in [
            (&[FIRING, OTHER, RESOLVED][..], "filter=a%3D%221%22&filter=b%3D%222%22"),
            (&[FIRING], "filter=a%3D%221%22"),
            (&[RESOLVED], "filter=g%3D%221%22"),
        ] {
            let expected = format!("http://h/am/acknowledge?{filters}&receiver=db.x%20%5C");
            assert_eq!(render("{{ .AcknowledgeURL }}", alerts), expected);
        }
    }

    #[test]
    fn the_link_of_an_alert_has_its_labels_as_matchers() {
        let alert = r#"{"labels": {"a": "\"&)\n", "b c": "盘", "undelivered": "x"}}"#;
        let text = r#"{{ define "one" }}{{ .AcknowledgeURL }}{{ end -}}
            {{ range .Alerts }}{{ template "one" . }}{{ end }}"#;
        let expected = "http://h/am/acknowledge?filter=a%3D%22%5C%22%26%29%5Cn%22\
                        &filter=%22b%20c%22%3D%22%E7%9B%98%22";
        assert_eq!(render(text, &[alert]), expected);
    }

    #[test]
    fn a_silence_link_has_labels_even_after_the_resolution() {
        for (text, alerts, filter) in [
            ("{{ .SilenceURL }}", &[FIRING, OTHER, RESOLVED][..], "a%3D%221%22%2Cb%3D%222%22"),
            ("{{ .SilenceURL }}", &[RESOLVED], "a%3D%221%22"),
            ("{{ (index .Alerts 0).SilenceURL }}", &[RESOLVED], "a%3D%221%22%2Cb%3D%229%22"),
        ] {
            let expected = format!("http://h/am/silences/new?filter=%7B{filter}%7D");
            assert_eq!(render(text, alerts), expected);
        }
    }

    #[test]
    fn printed_data_has_no_link() {
        let printed = render(r#"{{ toJson . }} {{ . }} {{ printf "%+v" .Alerts }}"#, &[FIRING]);
        assert!(printed.contains("http://h/am") && !printed.contains("cknowledge"), "{printed}");
    }
}
