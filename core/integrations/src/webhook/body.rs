//! The body of a webhook, version 4 of the format.

use alloc::{borrow::Cow, string::String, vec::Vec};
use core::fmt::Write as _;

use campana_base::{
    json::{push_packed, write_string},
    time::{Stamp, rfc3339::write_nanos},
};
use campana_labels::Labels;

use crate::{
    News, NotificationAlert,
    data::{Data, status},
};

/// The annotation with the author of a page by hand. A new field could fail a strict decoder.
const AUTHOR_ANNOTATION: &str = "paged_by";

/// Writes the body: the fields in Alertmanager's order, a line feed at the end. `version` is that
/// of the format.
pub fn write(data: &Data<'_>, news: &News, version: &str) -> String {
    let size = |entry: &&NotificationAlert| {
        let alert = &entry.alert;
        let labels = alert.labels.as_bytes().len() + alert.annotations.as_bytes().len();
        256 + 2 * labels + alert.generator_url.len()
    };
    let mut out = String::with_capacity(1024 + data.alerts.iter().map(size).sum::<usize>());
    let mut scratch = Vec::new();
    let author = |entry: &NotificationAlert| news.page_of(entry).map(|page| &*page.author);
    out.push_str("{\"receiver\":");
    write_string(&mut out, &data.receiver);
    field(&mut out, ",\"status\":", data.status());
    out.push_str(",\"alerts\":[");
    for (i, entry) in data.alerts.iter().enumerate() {
        if i > 0 {
            out.push(',');
        }
        alert(&mut out, entry, author(entry), &mut scratch);
    }
    out.push(']');
    field(&mut out, ",\"notification_reason\":", data.reason.as_str());
    object(&mut out, ",\"groupLabels\":", data.group_labels, &mut scratch);
    object(&mut out, ",\"commonLabels\":", &data.common_labels, &mut scratch);
    let first_author = data.alerts.first().and_then(|entry| author(entry));
    let is_common = |first: &&str| data.alerts.iter().all(|entry| author(entry) == Some(*first));
    let common = with_author(&data.common_annotations, first_author.filter(is_common));
    object(&mut out, ",\"commonAnnotations\":", &common, &mut scratch);
    object(&mut out, ",\"routeLabels\":", data.route_labels, &mut scratch);
    field(&mut out, ",\"externalURL\":", data.external_url);
    field(&mut out, ",\"version\":", version);
    field(&mut out, ",\"groupKey\":", data.group_key);
    writeln!(out, ",\"truncatedAlerts\":{}}}", data.truncated)
        .expect("writing to a String cannot fail");
    out
}

fn alert(out: &mut String, entry: &NotificationAlert, author: Option<&str>, scratch: &mut Vec<u8>) {
    let alert = &entry.alert;
    field(out, "{\"status\":", status(entry.resolved));
    object(out, ",\"labels\":", &alert.labels, scratch);
    object(out, ",\"annotations\":", &with_author(&alert.annotations, author), scratch);
    time(out, ",\"startsAt\":\"", alert.starts_at);
    time(out, "\",\"endsAt\":\"", alert.ends_at);
    field(out, "\",\"generatorURL\":", &alert.generator_url);
    write!(out, ",\"fingerprint\":\"{}\"}}", entry.fingerprint)
        .expect("writing to a String cannot fail");
}

fn with_author<'a>(annotations: &'a Labels, author: Option<&str>) -> Cow<'a, Labels> {
    let Some(author) = author else { return Cow::Borrowed(annotations) };
    let others = annotations.iter().filter(|(name, _)| *name != AUTHOR_ANNOTATION);
    Cow::Owned(Labels::from_pairs(others.chain([(AUTHOR_ANNOTATION, author)])))
}

fn field(out: &mut String, key: &str, value: &str) {
    out.push_str(key);
    write_string(out, value);
}

fn object(out: &mut String, key: &str, labels: &Labels, scratch: &mut Vec<u8>) {
    out.push_str(key);
    push_packed(out, labels.as_bytes(), scratch);
}

fn time(out: &mut String, key: &str, stamp: Stamp) {
    out.push_str(key);
    write_nanos(out, stamp);
}
