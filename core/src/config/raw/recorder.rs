//! `event_recorder`: where events are recorded. It has no effect without the feature of that name.

use alloc::{collections::BTreeSet, format, string::String, vec::Vec};

use crate::{
    client::{HttpConfig, http::TlsConfig, secret::SecretUrl},
    schema::{Context, PromDuration, schema},
    yaml::{Abort, Cursor},
};

schema! {
    /// The outputs of the event recorder.
    ///
    /// Alertmanager 0.35 added output names and changed the event format. A configuration with
    /// named outputs therefore gets the new format, and any other the old one.
    pub struct EventRecorder check Self::check {
        /// File outputs.
        pub file_outputs: Vec<FileOutput>,
        /// Webhook outputs.
        pub webhook_outputs: Vec<WebhookOutput>,
        /// Kafka outputs.
        pub kafka_outputs: Vec<KafkaOutput>,
        /// Outputs to standard output.
        pub stdout_outputs: Vec<StdoutOutput>,
    }
}

schema! {
    /// A file that receives one event per line.
    pub struct FileOutput check Self::check {
        /// The name of the output in metrics.
        pub name: String,
        /// Its path.
        pub path: String; always,
    }
}

schema! {
    /// A URL that events are posted to.
    pub struct WebhookOutput check Self::check {
        /// The name of the output in metrics.
        pub name: String,
        /// The URL.
        pub url: SecretUrl,
        /// The HTTP client settings.
        pub http_config: Option<HttpConfig>,
        /// The timeout of one request.
        pub timeout: PromDuration,
        /// The maximum number of concurrent requests.
        pub workers: i64,
        /// The maximum number of attempts per request.
        pub max_retries: i64,
        /// The delay before the first retry.
        pub retry_backoff: PromDuration,
        /// Whether events are posted in batches.
        pub batch: bool,
        /// The maximum number of events per batch.
        pub batch_max_events: i64,
        /// The maximum size of a batch, in bytes.
        pub batch_max_bytes: i64,
        /// The maximum time that an event waits for its batch to fill.
        pub batch_flush_interval: PromDuration,
    }
}

schema! {
    /// A Kafka topic.
    pub struct KafkaOutput check Self::check {
        /// The name of the output in metrics.
        pub name: String,
        /// The addresses of the bootstrap brokers.
        pub brokers: Vec<String>,
        /// The topic.
        pub topic: String,
        /// The client ID.
        pub client_id: String,
        /// `json` or `protobuf`.
        pub format: String,
        /// The required acknowledgements: `none`, `leader` or `all`.
        pub acks: String,
        /// How messages are compressed.
        pub compression: String,
        /// The maximum number of queued events.
        pub buffer_size: i64,
        /// The TLS settings.
        pub tls_config: Option<TlsConfig>,
    }
}

schema! {
    /// The standard output.
    pub struct StdoutOutput {
        /// The name of the output in metrics.
        pub name: String,
    }
}

/// The maximum length of an output's name, in characters.
const NAME_MAX: usize = 128;

impl EventRecorder {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        let names = self.names();
        if names.iter().all(|(_, name)| name.is_empty()) {
            return Ok(());
        }
        let mut known = BTreeSet::new();
        for (kind, name) in names {
            let fail = |what: &str| {
                let text = format!("event_recorder {kind} output {what}");
                Err(at.fail(text))
            };
            if name.is_empty() {
                return fail("requires a name");
            }
            if name.chars().count() > NAME_MAX {
                return fail("name must not exceed 128 characters");
            }
            if !name.bytes().all(|b| b.is_ascii_alphanumeric() || b"-_.".contains(&b)) {
                return fail(
                    "name must contain only letters, digits, hyphens, underscores, and periods",
                );
            }
            if !known.insert((kind, name)) {
                return Err(at.fail(format!(
                    "event_recorder output name {name:?} is duplicated for type {kind}"
                )));
            }
        }
        Ok(())
    }

    /// Returns whether the outputs have names.
    pub fn is_named(&self) -> bool {
        self.names().iter().any(|(_, name)| !name.is_empty())
    }

    /// Returns the type and the name of each output.
    fn names(&self) -> Vec<(&'static str, &str)> {
        let files = self.file_outputs.iter().map(|it| ("file", &*it.name));
        let webhooks = self.webhook_outputs.iter().map(|it| ("webhook", &*it.name));
        let kafka = self.kafka_outputs.iter().map(|it| ("kafka", &*it.name));
        let stdout = self.stdout_outputs.iter().map(|it| ("stdout", &*it.name));
        files.chain(webhooks).chain(kafka).chain(stdout).collect()
    }
}

impl FileOutput {
    fn check(&mut self, at: &Cursor<'_>, context: &Context<'_>) -> Result<(), Abort> {
        if self.path.is_empty() {
            return Err(at.fail("event_recorder file output requires a path"));
        }
        self.path = context.join(&self.path);
        Ok(())
    }
}

impl WebhookOutput {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        let fail = |text: &str| Err(at.fail(format!("event_recorder webhook output {text}")));
        if self.url.0.is_empty() {
            return fail("requires a url");
        }
        if self.url.0.is_masked() {
            return fail("requires an absolute http(s) url");
        }
        if self.batch_max_events < 0 || self.batch_max_bytes < 0 {
            return Err(at.fail("event_recorder webhook batch settings cannot be negative"));
        }
        let is_set = self.batch_max_events != 0
            || self.batch_max_bytes != 0
            || !self.batch_flush_interval.0.is_zero();
        if is_set && !self.batch {
            return Err(at.fail("event_recorder webhook batch settings require batch: true"));
        }
        Ok(())
    }
}

impl KafkaOutput {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        let fail = |text: String| Err(at.fail(format!("event_recorder kafka: {text}")));
        if self.brokers.is_empty() {
            return fail("at least one broker is required".into());
        }
        if self.brokers.iter().any(String::is_empty) {
            return fail("broker entries must be non-empty".into());
        }
        if self.topic.is_empty() {
            return Err(at.fail("event_recorder kafka output requires a topic"));
        }
        if !matches!(&*self.acks, "" | "none" | "leader" | "all") {
            let text = "must be \"none\", \"leader\", or \"all\"";
            return fail(format!("unknown acks {:?}, {text}", self.acks));
        }
        if !matches!(&*self.compression, "" | "none" | "gzip" | "snappy" | "lz4" | "zstd") {
            return fail(format!("unknown compression {:?}", self.compression));
        }
        if !matches!(&*self.format, "" | "json" | "protobuf") {
            let text = "must be \"json\" or \"protobuf\"";
            return fail(format!("unknown format {:?}, {text}", self.format));
        }
        Ok(())
    }
}
