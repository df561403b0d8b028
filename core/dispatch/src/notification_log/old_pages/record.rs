//! The stored record of an old page: a log entry without alerts, which is never gossiped.
//!
//! Every record has the timestamp of a key without an entry. So the journal keeps the one that was
//! written last, whatever the clock did, and a version that does not know the record drops it.

use alloc::{collections::BTreeMap, format, string::String, vec::Vec};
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
    nflog::{Entry, Key, Value},
};
use serde::{Deserialize, Serialize};

use super::{OldPage, Origin, Stage};

/// The key of the format's number in the receiver data. Other formats are ignored.
const FORMAT_KEY: &str = "format";
const FORMAT: Value = Value::Int(1);

/// The key of the JSON text of [`Stored`].
const PAGE_KEY: &str = "page";

type Pairs = BTreeMap<String, String>;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Stored {
    group_key: String,
    group_labels: Pairs,
    route_labels: Pairs,
    labels: Pairs,
    annotations: Pairs,
    generator_url: String,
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

/// Returns the record of a page that has ended.
pub(super) fn removal() -> Entry {
    Entry::of_nothing(Timestamp::EPOCH, Timestamp::EPOCH)
}

pub(super) fn encode(page: &OldPage, retention: Duration) -> Entry {
    let pairs =
        |labels: &Labels| labels.iter().map(|(name, value)| (name.into(), value.into())).collect();
    let NotificationAlert { alert, fingerprint, hash, .. } = &page.copy;
    let stored = Stored {
        group_key: String::from(&*page.key.group_key),
        group_labels: pairs(&page.group_labels),
        route_labels: pairs(&page.route_labels),
        labels: pairs(&alert.labels),
        annotations: pairs(&alert.annotations),
        generator_url: String::from(&*alert.generator_url),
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
    };
    let text = serde_json::to_string(&stored).expect("plain data encodes");
    Entry {
        receiver_data: [(FORMAT_KEY.into(), FORMAT), (PAGE_KEY.into(), Value::Str(text))].into(),
        ..Entry::of_nothing(Timestamp::EPOCH, page.kept_until(retention))
    }
}

/// Returns `None` for a [`removal`], and for another format.
pub(super) fn decode(key: &Key, entry: &Entry) -> Option<OldPage> {
    let data = &entry.receiver_data;
    let Value::Str(text) = data.get(PAGE_KEY).filter(|_| data.get(FORMAT_KEY) == Some(&FORMAT))?
    else {
        return None;
    };
    let stored: Stored = serde_json::from_str(text).ok()?;
    let alert = Alert {
        labels: Labels::from_pairs(stored.labels),
        annotations: Labels::from_pairs(stored.annotations),
        generator_url: stored.generator_url.into(),
        starts_at: stored.starts_at,
        ends_at: stored.ends_at,
        updated_at: stored.updated_at,
        timeout: stored.timeout,
    };
    let Stored { fingerprint, hash, since, recipients, origin, stage, .. } = stored;
    Some(OldPage {
        key: Key { group_key: stored.group_key.into(), ..key.clone() },
        copy: NotificationAlert { alert, fingerprint, hash, resolved: true },
        group_labels: Labels::from_pairs(stored.group_labels),
        route_labels: Labels::from_pairs(stored.route_labels),
        since,
        recipients,
        origin,
        stage,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str = concat!(
        r#"{"group-key":"{}:{alertname=\"A\"}","group-labels":{"alertname":"A"},"#,
        r#""route-labels":{"team":"db"},"labels":{"alertname":"A","instance":"a"},"#,
        r#""annotations":{"summary":"full"},"generator-url":"http://prometheus/","#,
        r#""starts-at":{"at":1,"offset_minutes":60},"ends-at":{"at":4,"offset_minutes":0},"#,
        r#""updated-at":4,"timeout":false,"fingerprint":7,"hash":8,"since":2,"#,
        r#""recipients":["+15555550101"],"#,
    );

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
                r#""origin":{"failed-receipt":{"sent_at":6}},"stage":"exhausted"}"#,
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
            let text = Value::Str(format!("{PAGE}{rest}"));
            let sample = Entry {
                receiver_data: [("format".into(), Value::Int(1)), ("page".into(), text)].into(),
                ..Entry::of_nothing(Timestamp::EPOCH, Timestamp::from_nanos(14))
            };
            let page = decode(&key, &sample).expect("the format is known");
            assert_eq!((page.origin, &page.stage), (origin, &stage));
            assert_eq!((&*page.key.group_key, page.key.index), ("{}:{alertname=\"A\"}", 1));
            assert_eq!(encode(&page, Duration::from_nanos(10)), sample);
        }
        assert!(decode(&key, &removal()).is_none());
    }
}
