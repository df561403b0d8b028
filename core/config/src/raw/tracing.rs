//! `tracing`: how spans of notifications are exported.

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_client::{
    Secret,
    http::TlsConfig,
    schema::{Context, PromDuration, schema},
};
use campana_yaml::{Abort, Cursor};

schema! {
    /// Exports traces of API requests, flushes and notifications over OTLP.
    pub struct Tracing as "tracing" check Self::check {
        /// OTLP transport.
        pub client_type: String = "grpc".to_string() => one_of(&["grpc", "http"]),
        /// Address of the collector, as `host:port`.
        pub endpoint: String => required(),
        /// Fraction of traces that are sampled, from 0 to 1.
        pub sampling_fraction: f64,
        /// Whether to connect without TLS.
        pub insecure: bool,
        /// TLS settings of the connection.
        pub tls_config: Option<TlsConfig>,
        /// Further request headers, by name.
        pub headers: Option<BTreeMap<String, TracingHeader>>,
        /// Compression of export requests.
        pub compression: String => one_of(&["gzip", ""]),
        /// Timeout of one export request.
        pub timeout: PromDuration => or("10s"),
    }
}

schema! {
    /// The value of one header of trace exports. Only the first value is sent.
    pub struct TracingHeader as "tracing_header" {
        /// Literal values.
        pub values: Vec<String>,
        /// Values that are hidden when the configuration is shown.
        pub secrets: Vec<Secret>,
        /// Not supported: a value is rejected.
        pub files: Vec<String>,
    }
}

impl Tracing {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        if !matches!(&*self.client_type, "grpc" | "http") {
            return Err(at.fail(format!(
                "expected tracing client type to be http or grpc, but got {:?}",
                self.client_type
            )));
        }
        if self.endpoint.is_empty() {
            return Err(at.fail("tracing endpoint must be set; write for example localhost:4317"));
        }
        if !matches!(&*self.compression, "" | "gzip") {
            return Err(at.fail(format!(
                "invalid compression type {} provided, valid options: gzip",
                self.compression
            )));
        }
        if self.headers.iter().flatten().any(|(_, header)| !header.files.is_empty()) {
            return Err(at.fail("header files are not supported for tracing configuration"));
        }
        Ok(())
    }
}
