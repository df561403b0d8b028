//! `event_recorder`: where events are recorded. It has no effect without the feature of that name.

use alloc::{collections::BTreeSet, format, string::String, vec::Vec};

use campana_client::{
    HttpConfig,
    http::TlsConfig,
    schema::{Context, PromDuration, schema},
    secret::SecretUrl,
};
use campana_yaml::{Abort, Cursor};

schema! {
    /// Writes events as JSON. Requires `--enable-feature=event-recorder`. Either all outputs have a
    /// `name` and get the format of Alertmanager 0.35, or none has and they get that of 0.33.
    pub struct EventRecorder as "event_recorder" check Self::check {
        /// Files to append events to.
        pub file_outputs: Vec<FileOutput>,
        /// URLs to post events to.
        pub webhook_outputs: Vec<WebhookOutput>,
        /// Not supported: rejected if the event recorder is enabled. Forward events with
        /// `webhook_outputs`.
        pub kafka_outputs: Vec<KafkaOutput>,
        /// Outputs to standard output.
        pub stdout_outputs: Vec<StdoutOutput>,
    }
}

schema! {
    /// Appends one event per line to a file.
    pub struct FileOutput as "file_output" check Self::check {
        /// Name of the output in metrics, unique within its type.
        pub name: String,
        /// Path of the file.
        pub path: String; always => path().required(),
    }
}

schema! {
    /// Posts events to a URL. The `batch_*` keys require `batch: true`.
    pub struct WebhookOutput as "webhook_output" check Self::check {
        /// Name of the output in metrics, unique within its type.
        pub name: String,
        /// URL that receives the POST requests.
        pub url: SecretUrl => required(),
        /// HTTP client settings.
        pub http_config: Option<HttpConfig>,
        /// Timeout of one request.
        pub timeout: PromDuration => or("10s"),
        /// Maximum number of concurrent requests.
        pub workers: i64 => or(4),
        /// Maximum number of attempts, after which the events are dropped.
        pub max_retries: i64 => or(3),
        /// Delay before the first retry. It doubles with each retry.
        pub retry_backoff: PromDuration => or("500ms"),
        /// Whether events are posted in batches, as a JSON array.
        pub batch: bool,
        /// Maximum number of events per batch.
        pub batch_max_events: i64 => or(100),
        /// Maximum size of a batch. A larger event is posted alone.
        pub batch_max_bytes: i64 => or(1 << 20),
        /// Maximum time that an event waits for its batch to fill.
        pub batch_flush_interval: PromDuration => or("100ms"),
    }
}

schema! {
    /// Alertmanager's Kafka output. campana checks these keys but cannot write to Kafka.
    pub struct KafkaOutput as "kafka_output" check Self::check {
        /// Name of the output in metrics, unique within its type.
        pub name: String,
        /// Addresses of the bootstrap brokers.
        pub brokers: Vec<String> => required(),
        /// Topic to write to.
        pub topic: String => required(),
        /// Kafka client ID.
        pub client_id: String,
        /// Encoding of events.
        pub format: String => one_of(&["json", "protobuf", ""]),
        /// Replicas that must acknowledge a write.
        pub acks: String => one_of(&["none", "leader", "all", ""]),
        /// Compression codec.
        pub compression: String => one_of(&["none", "gzip", "snappy", "lz4", "zstd", ""]),
        /// Maximum number of queued events.
        pub buffer_size: i64,
        /// TLS settings of broker connections.
        pub tls_config: Option<TlsConfig>,
    }
}

schema! {
    /// Prints one event per line to standard output.
    pub struct StdoutOutput as "stdout_output" {
        /// Name of the output in metrics, unique within its type.
        pub name: String,
    }
}

impl EventRecorder {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        let names = self.names();
        if names.iter().all(|(_, name)| name.is_empty()) {
            return Ok(());
        }
        let mut known = BTreeSet::new();
        for (kind, name) in names {
            if name.is_empty() {
                return Err(at.fail(format!("event_recorder {kind} output requires a name")));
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
