//! The stored records of old pages and of their texts: log entries without alerts, which are never
//! gossiped.
//!
//! Every record has the timestamp of a key without an entry. So the journal keeps the one that was
//! written last, whatever the clock did, and a version that does not know the record drops it.

use alloc::{collections::BTreeMap, format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{
    hash::Fingerprint,
    time::{Stamp, Timestamp},
};
use campana_integrations::NotificationAlert;
use campana_labels::Labels;
use campana_model::{
    alert::Alert,
    digest_key::OLD_PAGE_RECORD_PREFIX,
    nflog::{Entry, Key, Value, codec},
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{OldPage, Origin, Stage, texts};

/// The key of the format's number in the receiver data. Other formats are ignored.
const FORMAT_KEY: &str = "format";
const FORMAT: Value = Value::Int(1);

/// The key of the JSON text of [`Stored`].
const PAGE_KEY: &str = "page";

/// The key of the JSON text of [`StoredText`].
const TEXT_KEY: &str = "text";

/// What follows [`OLD_PAGE_RECORD_PREFIX`] in the group key of a text, before its ID.
const TEXT_KIND: &str = "text/";

type Pairs = BTreeMap<String, String>;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Stored {
    group_key: String,
    group_labels: Pairs,
    route_labels: Pairs,
    labels: Pairs,
    /// These two are empty if the page has a `text`.
    annotations: Pairs,
    generator_url: String,
    /// The ID of the record with the alert's text. 0.7.0 neither writes nor reads it.
    #[serde(default)]
    text: Option<u64>,
    starts_at: Stamp,
    ends_at: Stamp,
    updated_at: Timestamp,
    timeout: bool,
    /// The two hashes lack the label that a fallback digest adds.
    fingerprint: Fingerprint,
    hash: u64,
    since: Timestamp,
    recipients: Vec<String>,
    origin: Origin,
    stage: Stage,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    refusal: Option<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
struct StoredText {
    annotations: Pairs,
    generator_url: String,
}

/// The parts of an alert that the records of its pages leave out.
pub(super) struct Text {
    pub(super) annotations: Labels,
    pub(super) generator_url: Arc<str>,
}

pub(super) fn text_key(id: u64) -> Key {
    codec::local_key(&format!("{OLD_PAGE_RECORD_PREFIX}{TEXT_KIND}{id:016x}"))
}

/// Returns the ID of the text whose record has a key; `None` for any other key.
#[inline]
pub(super) fn text_id(key: &Key) -> Option<u64> {
    let digits = key.group_key.strip_prefix(OLD_PAGE_RECORD_PREFIX)?.strip_prefix(TEXT_KIND)?;
    u64::from_str_radix(digits, 16).ok()
}

pub(super) fn encode_text(alert: &Alert) -> Entry {
    let generator_url = String::from(&*alert.generator_url);
    let stored = StoredText { annotations: pairs(&alert.annotations), generator_url };
    record(TEXT_KEY, &stored, Timestamp::MAX)
}

/// Returns `None` for a [`removal`], and for another format.
pub(super) fn decode_text(entry: &Entry) -> Option<Text> {
    let StoredText { annotations, generator_url } = read(entry, TEXT_KEY)?;
    Some(Text { annotations: Labels::from_pairs(annotations), generator_url: generator_url.into() })
}

pub(super) fn key(page: &OldPage) -> Key {
    let group_key = format!("{OLD_PAGE_RECORD_PREFIX}{:016x}", page.id()).into();
    Key { group_key, ..page.key.clone() }
}

/// Returns the ID of the page whose record has a key; `None` for any other key.
#[inline]
pub(super) fn id(key: &Key) -> Option<u64> {
    u64::from_str_radix(key.group_key.strip_prefix(OLD_PAGE_RECORD_PREFIX)?, 16).ok()
}

/// Returns the record of a page or a text that has ended.
pub(super) fn removal() -> Entry {
    Entry::of_nothing(Timestamp::EPOCH, Timestamp::EPOCH)
}

pub(super) fn encode(page: &OldPage, retention: Duration) -> Entry {
    let NotificationAlert { alert, fingerprint, hash, .. } = &page.copy;
    let stored = Stored {
        group_key: String::from(&*page.key.group_key),
        group_labels: pairs(&page.group_labels),
        route_labels: pairs(&page.route_labels),
        labels: pairs(&alert.labels),
        annotations: Pairs::new(),
        generator_url: String::new(),
        text: Some(texts::id(alert)),
        starts_at: alert.starts_at,
        ends_at: alert.ends_at,
        updated_at: alert.updated_at,
        timeout: alert.timeout,
        fingerprint: *fingerprint,
        hash: *hash,
        since: page.since,
        recipients: page.recipients.clone(),
        origin: page.origin,
        stage: page.stage.clone(),
        refusal: page.refusal.as_deref().map(String::from),
    };
    record(PAGE_KEY, &stored, page.kept_until(retention))
}

/// Returns a page, and the ID of the text that it lacks. It is `None` for a [`removal`], and for
/// another format.
pub(super) fn decode(key: &Key, entry: &Entry) -> Option<(OldPage, Option<u64>)> {
    let stored: Stored = read(entry, PAGE_KEY)?;
    let alert = Alert {
        labels: Labels::from_pairs(stored.labels),
        annotations: Labels::from_pairs(stored.annotations),
        generator_url: stored.generator_url.into(),
        starts_at: stored.starts_at,
        ends_at: stored.ends_at,
        updated_at: stored.updated_at,
        timeout: stored.timeout,
    };
    let Stored { fingerprint, hash, since, recipients, origin, stage, text, .. } = stored;
    let page = OldPage {
        key: Key { group_key: stored.group_key.into(), ..key.clone() },
        copy: NotificationAlert { alert, fingerprint, hash, resolved: true },
        group_labels: Labels::from_pairs(stored.group_labels),
        route_labels: Labels::from_pairs(stored.route_labels),
        since,
        recipients,
        origin,
        stage,
        refusal: stored.refusal.map(Arc::from),
    };
    Some((page, text))
}

fn record(name: &str, stored: &impl Serialize, expires_at: Timestamp) -> Entry {
    let json = serde_json::to_string(stored).expect("plain data encodes");
    Entry {
        receiver_data: [(FORMAT_KEY.into(), FORMAT), (name.into(), Value::Str(json))].into(),
        ..Entry::of_nothing(Timestamp::EPOCH, expires_at)
    }
}

fn read<T: DeserializeOwned>(entry: &Entry, name: &str) -> Option<T> {
    let data = &entry.receiver_data;
    match data.get(name).filter(|_| data.get(FORMAT_KEY) == Some(&FORMAT))? {
        Value::Str(json) => serde_json::from_str(json).ok(),
        _ => None,
    }
}

fn pairs(labels: &Labels) -> Pairs {
    labels.iter().map(|(name, value)| (name.into(), value.into())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const LABELS: &str = concat!(
        r#"{"group-key":"{}:{alertname=\"A\"}","group-labels":{"alertname":"A"},"#,
        r#""route-labels":{"team":"db"},"labels":{"alertname":"A","instance":"a"},"#,
    );
    const TEXT: &str = r#""annotations":{"summary":"full"},"generator-url":"http://prometheus/""#;
    const TEXT_ID: &str = r#""annotations":{},"generator-url":"","text":10694754386070500788"#;
    const TIMES: &str = concat!(
        r#""starts-at":{"at":1,"offset_minutes":60},"ends-at":{"at":4,"offset_minutes":0},"#,
        r#""updated-at":4,"timeout":false,"fingerprint":7,"hash":8,"since":2,"#,
        r#""recipients":["+15555550101"],"#,
    );

    fn sample(name: &str, json: String, expires_at: Timestamp) -> Entry {
        let data = [("format".into(), Value::Int(1)), (name.into(), Value::Str(json))];
        Entry { receiver_data: data.into(), ..Entry::of_nothing(Timestamp::EPOCH, expires_at) }
    }

    #[test]
    fn a_sample_of_format_1_is_read_and_written_in_each_state() {
        let key = Key {
            group_key: "campana/old-page/00000000000000ff".into(),
            receiver: "team".into(),
            integration: "twilio".into(),
            index: 1,
        };
        assert_eq!(id(&key), Some(255));
        let [five, six] = [5, 6].map(Timestamp::from_nanos);
        let missed = Origin::FailedReceipt { sent_at: six };
        for (rest, origin, stage) in [
            (
                r#""origin":{"outage":{"old_at":5,"was_peer_unreachable":true}},"stage":"due"}"#,
                Origin::Outage { old_at: five, was_peer_unreachable: true },
                Stage::Due,
            ),
            (
                r#""origin":{"failed-receipt":{"sent_at":6}},"stage":"exhausted","refusal":"404"}"#,
                missed,
                Stage::Exhausted,
            ),
            (
                concat!(
                    r#""origin":{"failed-receipt":{"sent_at":6}},"#,
                    r#""stage":{"sent":{"summary":"s","at":5,"is_resolved":false}}}"#,
                ),
                missed,
                Stage::Sent { summary: "s".into(), at: five, is_resolved: false },
            ),
        ] {
            let [with_text, with_id] = [TEXT, TEXT_ID].map(|text| {
                sample("page", format!("{LABELS}{text},{TIMES}{rest}"), Timestamp::from_nanos(14))
            });
            let (page, _) = decode(&key, &with_text).expect("the format is known");
            assert_eq!((page.origin, &page.stage), (origin, &stage));
            assert_eq!((&*page.key.group_key, page.key.index), ("{}:{alertname=\"A\"}", 1));
            assert_eq!(encode(&page, Duration::from_nanos(10)), with_id);

            let (_, id) = decode(&key, &with_id).expect("the format is known");
            assert_eq!(id, Some(texts::id(&page.copy.alert)));
            let text = sample("text", format!("{{{TEXT}}}"), Timestamp::MAX);
            assert_eq!(encode_text(&page.copy.alert), text);
            let text = decode_text(&text).expect("the format is known");
            assert_eq!(text.annotations, page.copy.alert.annotations);
        }
        assert!(decode(&key, &removal()).is_none());
    }
}
