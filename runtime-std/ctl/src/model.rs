//! The API's data types, with fields in the order in which amtool prints them.

use std::collections::BTreeMap;

use campana_base::json::Lenient;
use campana_config::{SERVER_EXTENSIONS, join_extensions, main_of_status_text};
use campana_core::time::{
    Stamp,
    rfc3339::{parse_api, write_millis},
};
use campana_template::Time;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};

/// A timestamp in the API.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ApiTime(pub(crate) Stamp);

impl ApiTime {
    /// Formats the time with a Go layout, in its own zone.
    pub(crate) fn format(self, layout: &str) -> String {
        Time::from(self.0).format(layout)
    }

    /// Formats the time as the API does.
    pub(crate) fn text(self) -> String {
        let mut text = String::new();
        write_millis(&mut text, self.0);
        text
    }
}

impl<'de> Deserialize<'de> for ApiTime {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        parse_api(&text).map(Self).map_err(D::Error::custom)
    }
}

impl Serialize for ApiTime {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.text())
    }
}

/// Reads null as the default.
fn nullable<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    deserializer: D,
) -> Result<T, D::Error> {
    Ok(Option::deserialize(deserializer)?.unwrap_or_default())
}

/// Label or annotation names and values.
pub(crate) type Pairs = BTreeMap<String, String>;

/// An alert of the server.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Alert {
    #[serde(deserialize_with = "nullable")]
    pub(crate) annotations: Pairs,
    pub(crate) ends_at: ApiTime,
    pub(crate) fingerprint: String,
    #[serde(deserialize_with = "nullable")]
    pub(crate) receivers: Vec<Receiver>,
    pub(crate) starts_at: ApiTime,
    pub(crate) status: AlertStatus,
    pub(crate) updated_at: ApiTime,
    #[serde(rename = "generatorURL", skip_serializing_if = "String::is_empty")]
    pub(crate) generator_url: String,
    #[serde(deserialize_with = "nullable")]
    pub(crate) labels: Pairs,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Receiver {
    pub(crate) name: String,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct AlertStatus {
    #[serde(deserialize_with = "nullable")]
    pub(crate) inhibited_by: Vec<String>,
    #[serde(deserialize_with = "nullable")]
    pub(crate) muted_by: Vec<String>,
    #[serde(deserialize_with = "nullable")]
    pub(crate) silenced_by: Vec<String>,
    pub(crate) state: String,
}

/// A silence of the server.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Silence {
    pub(crate) id: String,
    #[serde(default)]
    pub(crate) status: SilenceStatus,
    #[serde(default)]
    pub(crate) updated_at: ApiTime,
    #[serde(flatten)]
    pub(crate) body: SilenceBody,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct SilenceStatus {
    pub(crate) state: String,
}

/// The fields of a silence that a user sets.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SilenceBody {
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Pairs::is_empty")]
    pub(crate) annotations: Pairs,
    #[serde(default)]
    pub(crate) comment: String,
    #[serde(default)]
    pub(crate) created_by: String,
    pub(crate) ends_at: ApiTime,
    pub(crate) matchers: Vec<SilenceMatcher>,
    pub(crate) starts_at: ApiTime,
}

/// An acknowledgement of the server.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Acknowledgement {
    pub(crate) id: String,
    pub(crate) status: SilenceStatus,
    /// The fingerprints of the firing alerts that it covers.
    pub(crate) alerts: Vec<String>,
    pub(crate) comment: String,
    pub(crate) created_by: String,
    pub(crate) ends_at: ApiTime,
    pub(crate) matchers: Vec<SilenceMatcher>,
    /// All matcher sets, if there is more than one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) matcher_sets: Vec<Vec<SilenceMatcher>>,
    pub(crate) starts_at: ApiTime,
}

/// An open page by hand.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Page {
    pub(crate) id: String,
    pub(crate) receiver: String,
    /// The person whom the receiver pages now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) person: Option<String>,
    /// Its text, or the comment on its copies.
    pub(crate) summary: String,
    pub(crate) created_by: String,
    pub(crate) starts_at: ApiTime,
    pub(crate) status: SilenceStatus,
    /// The fingerprints of its open alerts.
    pub(crate) alerts: Vec<String>,
}

/// The fields of a [`NewSilence`] in a file.
pub(crate) const SILENCE_FIELDS: Lenient = Lenient::new(
    &[
        "id",
        "comment",
        "createdBy",
        "startsAt",
        "endsAt",
        "matchers",
        "name",
        "value",
        "isEqual",
        "isRegex",
    ],
    &["annotations"],
);

/// A silence to post.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct NewSilence {
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) id: String,
    #[serde(flatten)]
    pub(crate) body: SilenceBody,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SilenceMatcher {
    /// Old servers omit this field.
    #[serde(default = "equal")]
    pub(crate) is_equal: bool,
    pub(crate) is_regex: bool,
    pub(crate) name: String,
    pub(crate) value: String,
}

const fn equal() -> bool {
    true
}

impl SilenceMatcher {
    /// The operator.
    pub(crate) const fn op(&self) -> &'static str {
        match (self.is_equal, self.is_regex) {
            (true, false) => "=",
            (false, false) => "!=",
            (true, true) => "=~",
            (false, true) => "!~",
        }
    }
}

/// A notification in a forecast.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ForecastNotification {
    pub(crate) at: ApiTime,
    pub(crate) receiver: String,
    pub(crate) integration: String,
    pub(crate) group_key: String,
    pub(crate) status: String,
    pub(crate) reason: String,
    pub(crate) firing: u64,
    pub(crate) resolved: u64,
    /// The last error, if the integration is failing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) error: Option<String>,
}

/// The forecast effect of a silence.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SilenceForecast {
    pub(crate) alerts: u64,
    pub(crate) until: ApiTime,
    /// Whether it covers the whole silence.
    pub(crate) complete: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) held_back_count: Option<usize>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) at_its_end_count: Option<usize>,
    pub(crate) held_back: Vec<ForecastNotification>,
    pub(crate) at_its_end: Vec<ForecastNotification>,
}

/// The response to posting a silence.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Posted {
    #[serde(rename = "silenceID")]
    pub(crate) silence_id: String,
}

/// The response to a bulk import of silences.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Imported {
    /// The ids in request order; empty for a rejected silence.
    #[serde(rename = "silenceIDs")]
    pub(crate) silence_ids: Vec<String>,
    pub(crate) errors: Vec<Refused>,
}

/// Why one silence of a bulk import was rejected.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Refused {
    /// Its index in the request.
    pub(crate) index: usize,
    pub(crate) message: String,
}

/// The server's status.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Status {
    pub(crate) cluster: Cluster,
    pub(crate) config: Config,
    pub(crate) uptime: ApiTime,
    pub(crate) version_info: Version,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Cluster {
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) name: String,
    #[serde(deserialize_with = "nullable")]
    pub(crate) peers: Vec<Peer>,
    pub(crate) status: String,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Peer {
    pub(crate) address: String,
    pub(crate) name: String,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Config {
    pub(crate) original: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) extensions: Option<String>,
}

impl Config {
    /// Returns the main file, without the names of the extensions' receivers.
    pub(crate) fn main(&self) -> String {
        main_of_status_text(&self.original)
    }

    /// Returns the main file and the extensions as one text.
    pub(crate) fn joined(&self) -> String {
        let Some(extensions) = &self.extensions else { return self.original.clone() };
        let text =
            join_extensions(self.main().as_bytes(), SERVER_EXTENSIONS, extensions.as_bytes());
        String::from_utf8_lossy(&text).into()
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Version {
    pub(crate) branch: String,
    pub(crate) build_date: String,
    pub(crate) build_user: String,
    pub(crate) go_version: String,
    pub(crate) revision: String,
    pub(crate) version: String,
}

/// Returns JSON as Go writes it, with HTML-sensitive characters escaped and a trailing newline.
pub(crate) fn to_json(value: &impl Serialize) -> String {
    let plain = serde_json::to_string(value).expect("maps here have texts as keys");
    let mut out = String::with_capacity(plain.len() + 1);
    for c in plain.chars() {
        // None of these characters occurs outside a JSON string.
        match c {
            '<' | '>' | '&' | '\u{2028}' | '\u{2029}' => {
                out.push_str(&format!("\\u{:04x}", u32::from(c)));
            }
            c => out.push(c),
        }
    }
    out.push('\n');
    out
}
