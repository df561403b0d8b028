//! `tracing` and `event_recorder`.

use campana_core::limits::{
    EVENT_BATCH_BYTES, EVENT_BATCH_MAX, EVENT_BATCH_WAIT, EVENT_POST_TIMEOUT, EVENT_POST_TRIES,
    EVENT_POST_WAIT, EVENT_WORKERS,
};

use crate::schema::model::{Key, Section, key, typed};

#[rustfmt::skip]
pub(super) fn sections() -> Vec<Section> {
    vec![
        Section::declared("tracing", "Tracing", "Exports traces of API requests, flushes and notifications over OTLP.", vec![
            key("client_type", "OTLP transport.").one_of(&["grpc", "http"]),
            key("endpoint", "Address of the collector, as `host:port`.").required(),
            key("sampling_fraction", "Fraction of traces that are sampled, from 0 to 1."),
            key("insecure", "Whether to connect without TLS."),
            key("tls_config", "TLS settings of the connection."),
            key("headers", "Further request headers, by name."),
            key("compression", "Compression of export requests.").one_of(&["gzip", ""]),
            key("timeout", "Timeout of one export request.").or("10s"),
        ]),
        Section::declared("tracing_header", "TracingHeader", "The value of one header of trace exports. Only the first value is sent.", vec![
            key("values", "Literal values."),
            key("secrets", "Values that are hidden when the configuration is shown."),
            key("files", "Not supported: a value is rejected."),
        ]),
        Section::declared("event_recorder", "EventRecorder", "Writes events as JSON. Requires `--enable-feature=event-recorder`. Either all outputs have a `name` and get the format of Alertmanager 0.35, or none has and they get that of 0.33.", vec![
            key("file_outputs", "Files to append events to."),
            key("webhook_outputs", "URLs to post events to."),
            key("kafka_outputs", "Not supported: rejected if the event recorder is enabled. Forward events with `webhook_outputs`."),
            key("stdout_outputs", "Outputs to standard output."),
        ]),
        Section::declared("file_output", "FileOutput", "Appends one event per line to a file.", vec![
            output_name(),
            typed("path", "path", "Path of the file.").required(),
        ]),
        Section::declared("webhook_output", "WebhookOutput", "Posts events to a URL. The `batch_*` keys require `batch: true`.", vec![
            output_name(),
            key("url", "URL that receives the POST requests.").required(),
            key("http_config", "HTTP client settings."),
            key("timeout", "Timeout of one request.").or_duration(EVENT_POST_TIMEOUT),
            key("workers", "Maximum number of concurrent requests.").or(EVENT_WORKERS),
            key("max_retries", "Maximum number of attempts, after which the events are dropped.").or(EVENT_POST_TRIES),
            key("retry_backoff", "Delay before the first retry. It doubles with each retry.").or_duration(EVENT_POST_WAIT),
            key("batch", "Whether events are posted in batches, as a JSON array."),
            key("batch_max_events", "Maximum number of events per batch.").or(EVENT_BATCH_MAX),
            key("batch_max_bytes", "Maximum size of a batch. A larger event is posted alone.").or(EVENT_BATCH_BYTES),
            key("batch_flush_interval", "Maximum time that an event waits for its batch to fill.").or_duration(EVENT_BATCH_WAIT),
        ]),
        Section::declared("stdout_output", "StdoutOutput", "Prints one event per line to standard output.", vec![
            output_name(),
        ]),
        Section::declared("kafka_output", "KafkaOutput", "Alertmanager's Kafka output. campana checks these keys but cannot write to Kafka.", vec![
            output_name(),
            key("brokers", "Addresses of the bootstrap brokers.").required(),
            key("topic", "Topic to write to.").required(),
            key("client_id", "Kafka client ID."),
            key("format", "Encoding of events.").one_of(&["json", "protobuf", ""]),
            key("acks", "Replicas that must acknowledge a write.").one_of(&["none", "leader", "all", ""]),
            key("compression", "Compression codec.").one_of(&["none", "gzip", "snappy", "lz4", "zstd", ""]),
            key("buffer_size", "Maximum number of queued events."),
            key("tls_config", "TLS settings of broker connections."),
        ]),
    ]
}

fn output_name() -> Key {
    key("name", "Name of the output in metrics: up to 128 letters, digits, `-`, `_` and `.`.")
}
