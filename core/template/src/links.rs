//! `.AcknowledgeURL` and `.SilenceURL`: links to the web UI for a notification, or for one alert.
//!
//! They are computed when a template asks for them, and are not among a value's fields, so that
//! printing the data gives the same text as in Alertmanager.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_base::{
    time::Timestamp,
    url::{COMPONENT, escape},
};
use campana_labels::{Matcher, Op};

use crate::{
    changes::fingerprint,
    short_link::{self, LinkStamp, ShortLink},
    subject::FALLBACK_LABEL,
    value::{Alert, Data, Pair, Value},
};

/// Returns the link if `name` asks for it and `value` is a notification or an alert. `root` is the
/// data of the whole rendering, since an alert does not know the external URL.
pub(super) fn field(
    value: &Value,
    name: &str,
    root: &Value,
    tick: Option<Timestamp>,
) -> Option<Value> {
    let path = match (value, name) {
        (Value::Alert(alert), "SilenceURL") => silence(alert.labels.pairs()),
        (Value::Data(data), "SilenceURL") => silence(&firing_labels(data)),
        (Value::Alert(alert), "AcknowledgeURL") => acknowledge(&[&**alert], "", &[], tick),
        (Value::Data(data), "AcknowledgeURL") => {
            let alerts = data.alerts.as_deref().unwrap_or_default().iter();
            let alerts =
                Vec::from_iter(alerts.filter(|it| it.status == data.status).map(|it| &**it));
            let mut labels = firing_labels(data);
            labels.sort_by_key(|it| {
                let is_selective = matches!(&*it.name, "alertname" | "namespace" | "severity");
                (data.group_labels.value_of(&it.name).is_none(), !is_selective)
            });
            acknowledge(&alerts, &unquote_meta(&data.receiver), &labels, tick)
        }
        _ => return None,
    };
    let external_url = if let Value::Data(data) = root { &*data.external_url } else { "" };
    Some(Value::text(format!("{external_url}{path}")))
}

fn acknowledge(
    alerts: &[&Alert],
    receiver: &str,
    labels: &[Pair],
    tick: Option<Timestamp>,
) -> String {
    let fingerprints = Vec::from_iter(alerts.iter().map(|it| fingerprint(it)));
    let labels = labels.iter().map(|it| (&*it.name, &*it.value));
    let labels = labels.filter(|it| it.0 != FALLBACK_LABEL);
    let path = format!("{}{}", ShortLink::PATH, short_link::token(&fingerprints, receiver, labels));
    let Some(tick) = tick else { return path };
    let starts =
        alerts.iter().map(|it| Timestamp::from_parts(it.starts_at.secs, it.starts_at.nanos));
    let started_at = starts.fold(tick, Ord::max);
    format!(
        "{path}?{}={}",
        LinkStamp::PARAMETER,
        short_link::stamp(&fingerprints, tick, started_at)
    )
}

fn silence(labels: &[Pair]) -> String {
    let mut path = String::from("/silences/new?filter=");
    escape(&mut path, &format!("{{{}}}", matchers(labels).join(",")), COMPONENT);
    path
}

/// Returns the labels that the firing alerts share, or all alerts if none fires.
fn firing_labels(data: &Data) -> Vec<Pair> {
    let alerts = data.alerts.as_deref().unwrap_or_default();
    let firing: Vec<_> = alerts.iter().filter(|alert| &*alert.status == "firing").collect();
    let Some(first) = firing.first() else { return data.common_labels.pairs().into() };
    if firing.len() == alerts.len() {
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
    use crate::{Env, Set};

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
    fn the_link_of_an_alert_encodes_its_fingerprint() {
        let text = r#"{{ define "one" }}{{ .AcknowledgeURL }}{{ end -}}
            {{ range .Alerts }}{{ template "one" . }}{{ end }}"#;
        assert_eq!(render(text, &[r#"{"fingerprint": "7b"}"#]), "http://h/am/a/z1000000");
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
