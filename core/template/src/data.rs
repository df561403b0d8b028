//! Template data from JSON in the format of a webhook body.

use alloc::{
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use campana_base::json::Lenient;
use serde::Deserialize;

use crate::{Alert, Data, Kv, Text, Time};

const FIELDS: Lenient = Lenient::new(
    &[
        "receiver",
        "status",
        "alerts",
        "notification_reason",
        "externalURL",
        "groupKey",
        "aggregation",
        "startsAt",
        "endsAt",
        "generatorURL",
        "fingerprint",
    ],
    &["groupLabels", "commonLabels", "commonAnnotations", "routeLabels", "labels", "annotations"],
);

#[derive(Deserialize)]
#[serde(default, rename_all = "camelCase")]
#[derive(Default)]
struct RawData {
    receiver: String,
    status: String,
    alerts: Option<Vec<RawAlert>>,
    #[serde(rename = "notification_reason")]
    notification_reason: String,
    group_labels: RawKv,
    common_labels: RawKv,
    common_annotations: RawKv,
    route_labels: RawKv,
    #[serde(rename = "externalURL")]
    external_url: String,
    group_key: String,
    aggregation: String,
}

type RawKv = Option<alloc::collections::BTreeMap<String, String>>;

#[derive(Deserialize, Default)]
#[serde(default, rename_all = "camelCase")]
struct RawAlert {
    status: String,
    labels: RawKv,
    annotations: RawKv,
    starts_at: Option<String>,
    ends_at: Option<String>,
    #[serde(rename = "generatorURL")]
    generator_url: String,
    fingerprint: String,
}

fn kv(raw: RawKv) -> Kv {
    raw.map_or_else(Kv::default, Kv::new)
}

fn time(raw: Option<String>) -> Result<Time, String> {
    raw.map_or_else(|| Ok(Time::default()), |text| Time::parse_rfc3339(&text))
}

fn decode(text: &str) -> serde_json::Result<RawData> {
    let value = serde_json::from_str(text)?;
    FIELDS.decode(value).map_err(|error| {
        // Only the decoder that reads the text itself knows line and column.
        let located = serde_json::from_str::<RawData>(text).err();
        let message = error.to_string();
        located.filter(|located| located.to_string().starts_with(&message)).unwrap_or(error)
    })
}

impl Data {
    /// Reads the data from JSON; unknown fields are ignored, missing and `null` ones are empty.
    ///
    /// # Errors
    /// The input is not a JSON object of the expected shape, or has an invalid time.
    pub fn from_json(text: &str) -> Result<Self, String> {
        let raw = decode(text).map_err(|error| error.to_string())?;
        let alerts = match raw.alerts {
            None => None,
            Some(alerts) => {
                let alerts = alerts.into_iter().map(|raw| {
                    Ok(Arc::new(Alert {
                        status: raw.status.into(),
                        labels: kv(raw.labels),
                        annotations: kv(raw.annotations),
                        starts_at: time(raw.starts_at)?,
                        ends_at: time(raw.ends_at)?,
                        generator_url: raw.generator_url.into(),
                        fingerprint: raw.fingerprint.into(),
                    }))
                });
                Some(alerts.collect::<Result<_, String>>()?)
            }
        };
        Ok(Self {
            receiver: Text::from(raw.receiver),
            status: raw.status.into(),
            alerts,
            notification_reason: raw.notification_reason.into(),
            group_labels: kv(raw.group_labels),
            common_labels: kv(raw.common_labels),
            common_annotations: kv(raw.common_annotations),
            route_labels: kv(raw.route_labels),
            external_url: raw.external_url.into(),
            group_key: raw.group_key.into(),
            aggregation: raw.aggregation.into(),
        })
    }
}
