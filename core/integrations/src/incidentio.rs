//! incident.io: posts a notification as JSON to an alert source.

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_client::{
    HttpConfig, Outcome, Request, Secret,
    http::Auth,
    schema::{Context, GoDuration, Url, schema},
};
use campana_labels::Labels;
use campana_template::truncate_bytes;
use campana_yaml::{Abort, Cursor};
use serde_json::Value as Json;

use crate::{
    News,
    data::{AlertLimit, Data},
    destination::Identity,
    json::Object,
    pair,
    service::{AttemptContext, NextAction, Service},
    webhook::body,
};

/// The maximum size of a body in bytes, as documented by incident.io.
const BODY_MAX: usize = 512 * 1024;
/// The maximum size of an annotation or metadata value in a body that is otherwise too large.
const VALUE_BYTES_MAX: usize = 4096;

schema! {
    /// Posts to an incident.io alert source. Either `url` or `url_file` is required, and a token
    /// here or in `http_config.authorization`.
    pub struct IncidentioConfig as "incidentio_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// URL of the alert source.
        pub url: Option<Url>; always,
        /// File that contains the value of `url`. Set only one of the two.
        pub url_file: String; always,
        /// Bearer token of the alert source.
        pub alert_source_token: Secret,
        /// File that contains the value of `alert_source_token`. Set only one of the two.
        pub alert_source_token_file: String,
        /// Maximum number of alerts per request; the rest are omitted. 0: no limit.
        pub max_alerts: u64; always,
        /// Timeout of one attempt. With 0, an attempt may run until its flush ends.
        pub timeout: GoDuration; always => or("0s"),
        /// Further values sent with the alerts.
        pub metadata: BTreeMap<String, String> => templated(),
    }
}

impl IncidentioConfig {
    fn has_token(&self) -> bool {
        !self.alert_source_token.is_empty() || !self.alert_source_token_file.is_empty()
    }

    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        pair::exactly_one(at, "url", self.url.is_some(), !self.url_file.is_empty())?;
        let inline = &self.alert_source_token;
        let file = &self.alert_source_token_file;
        pair::at_most_one(at, "alert_source_token", !inline.is_empty(), !file.is_empty())?;
        let Some(http) = &self.http_config else { return Ok(()) };
        match (matches!(http.auth, Auth::Scheme { .. }), self.has_token()) {
            (true, true) => Err(at.fail(
                "cannot specify alert_source_token or alert_source_token_file when using \
                 http_config.authorization",
            )),
            (false, false) => Err(at.fail(
                "at least one of alert_source_token, alert_source_token_file or \
                 http_config.authorization must be configured",
            )),
            _ => Ok(()),
        }
    }
}

// It has no field constraints: only the size of the whole body is limited.
impl Service for IncidentioConfig {
    const NAME: &'static str = "incidentio";

    const PAGES_ONCE_PER_KEY: bool = true;

    const PLACEHOLDER: &'static str = "url: 'http://x.invalid/', alert_source_token: <secret>";
    const PAGES: bool = true;

    fn files(&self) -> Vec<(&'static str, &str)> {
        [("url_file", &*self.url_file), ("alert_source_token_file", &*self.alert_source_token_file)]
            .into()
    }

    fn identify_address(&self, id: &mut Identity<'_>) {
        id.literal(&[self.url.as_ref().map_or("", |url| &url.0), &self.url_file]);
    }

    fn identify_target(&self, id: &mut Identity<'_>) {
        id.literal(&[self.alert_source_token.expose(), &self.alert_source_token_file]);
    }

    fn identify_destination(&self, id: &mut Identity<'_>) {
        id.host_and_path(self.url.as_ref().map_or("", |url| &url.0));
        id.literal(&[&self.url_file]);
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        if let [response, ..] = context.answers {
            return Ok(context.judge(response, &[], &detail(&response.body)).into());
        }
        let mut render = context.render_limited(AlertLimit::of_setting(self.max_alerts));
        let mut metadata = render.texts(&self.metadata);
        render.finish()?;
        let mut json = write_body(&render.data, context.news, &metadata);
        if json.len() > BODY_MAX {
            // As in Alertmanager: keep only one alert, and leave the common labels unchanged.
            render.data = render.ranked();
            render.data.truncated += render.data.alerts.len() as u64 - 1;
            render.data.alerts.truncate(1);
            json = write_body(&render.data, context.news, &metadata);
            render.warn(format!("the body must be at most {BODY_MAX} bytes; sent the first alert"));
        }
        if json.len() > BODY_MAX {
            render.warn("the first alert is too large; truncated its annotations and the metadata");
            for value in metadata.values_mut() {
                let cut = render.cut_with_answers(value, &|text| text.len() <= VALUE_BYTES_MAX);
                *value = cut.unwrap_or_else(|| shorten(value));
            }
            let mut first = render.data.alerts[0].clone();
            first.alert.annotations = shorten_all(&first.alert.annotations);
            let mut data = render.data;
            data.alerts = [&first].into();
            data.common_annotations = shorten_all(&data.common_annotations);
            json = write_body(&data, context.news, &metadata);
        }
        let url = match &self.url {
            Some(url) => &*url.0,
            None => context.file(&self.url_file),
        };
        let mut request = Request::post_json(url, json);
        if self.has_token() {
            let token =
                context.inline_or_file(&self.alert_source_token, &self.alert_source_token_file);
            request = request.header("Authorization", format!("Bearer {token}"));
        }
        request.timeout = self.timeout.limit();
        Ok(request.into())
    }
}

fn shorten(value: &str) -> String {
    truncate_bytes(value, VALUE_BYTES_MAX).0.into_owned()
}

fn shorten_all(annotations: &Labels) -> Labels {
    Labels::from_pairs(annotations.iter().map(|(name, value)| (name, shorten(value))))
}

/// Writes a webhook body with the metadata added.
fn write_body(data: &Data<'_>, news: &News, metadata: &BTreeMap<String, String>) -> String {
    let mut json = body::write(data, news, "1");
    if !metadata.is_empty() {
        let mut object = Object::new();
        for (name, value) in metadata {
            object.text(name, value);
        }
        // The body is an object followed by a line feed.
        json.truncate(json.len() - "}\n".len());
        json.push_str(&format!(",\"metadata\":{}}}\n", object.done()));
    }
    json
}

/// Extracts the error from an incident.io response: `message: error: e1, e2`.
fn detail(body: &[u8]) -> String {
    let Ok(json) = serde_json::from_slice::<Json>(body) else { return String::new() };
    let text = |value: &Json| value.as_str().unwrap_or_default().to_string();
    let errors = json["errors"].as_array().into_iter().flatten();
    let errors = errors.map(|it| text(it.get("message").or(it.get("code")).unwrap_or(it)));
    let parts =
        [text(&json["message"]), text(&json["error"]), errors.collect::<Vec<_>>().join(", ")];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(": ")
}
