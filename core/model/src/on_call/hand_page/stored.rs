//! The alerts of a page as its record has them: a JSON array.

use alloc::{collections::BTreeMap, string::String, vec::Vec};

use campana_base::{hash::Fingerprint, time::Timestamp};
use campana_labels::Labels;
use serde::{Deserialize, Serialize};

use super::{Original, PageAlert, PageEnd};

#[derive(Serialize, Deserialize)]
struct StoredAlert {
    labels: BTreeMap<String, String>,
    annotations: BTreeMap<String, String>,
    url: String,
    /// The original's hash and fingerprint, and when it was last noted to fire.
    original: Option<(u64, u64, Timestamp)>,
    end: Option<PageEnd>,
}

impl PageAlert {
    pub(in crate::on_call) fn encode_all(alerts: &[Self]) -> String {
        let map =
            |set: &Labels| set.iter().map(|(name, value)| (name.into(), value.into())).collect();
        let stored = alerts.iter().map(|alert| StoredAlert {
            labels: map(&alert.labels),
            annotations: map(&alert.annotations),
            url: String::from(&*alert.generator_url),
            original: alert.original.map(|own| (own.hash, own.fingerprint.0, own.fired_at)),
            end: alert.recorded_end.clone(),
        });
        serde_json::to_string(&Vec::from_iter(stored)).expect("plain data encodes")
    }

    /// Returns `None` if the text is damaged or has no alert. `following` has the hashes of the
    /// copies that follow their originals.
    pub(in crate::on_call) fn decode_all(json: &str, following: &[u64]) -> Option<Vec<Self>> {
        let stored: Vec<StoredAlert> = serde_json::from_str(json).ok()?;
        let mut alerts = Vec::from_iter(stored.into_iter().map(|alert| Self {
            original: alert.original.map(|(hash, fingerprint, fired_at)| Original {
                fired_at,
                hash,
                fingerprint: Fingerprint(fingerprint),
            }),
            recorded_end: alert.end,
            ..Self::new(
                Labels::from_pairs(alert.labels),
                Labels::from_pairs(alert.annotations),
                alert.url.into(),
            )
        }));
        for alert in &mut alerts {
            alert.follows_original = alert.original.is_some() && following.contains(&alert.hash);
        }
        alerts.sort_by_key(|alert| alert.hash);
        (!alerts.is_empty()).then_some(alerts)
    }
}
