//! `tracing`: how spans of notifications are exported.

use alloc::{collections::BTreeMap, format, string::String, string::ToString as _, vec::Vec};

use crate::{
    client::{Secret, http::TlsConfig},
    schema::{Context, PromDuration, schema},
    yaml::{Abort, Cursor},
};

schema! {
    /// How traces are exported.
    pub struct Tracing check Self::check {
        /// The protocol: `grpc` or `http`.
        pub client_type: String = "grpc".to_string(),
        /// The collector's address, as `host:port`.
        pub endpoint: String,
        /// The fraction of traces that are sampled.
        pub sampling_fraction: f64,
        /// Whether to connect without TLS.
        pub insecure: bool,
        /// The TLS settings.
        pub tls_config: Option<TlsConfig>,
        /// Request headers, by name.
        pub headers: Option<BTreeMap<String, TracingHeader>>,
        /// `gzip`, or empty for no compression.
        pub compression: String,
        /// How long an export may take.
        pub timeout: PromDuration,
    }
}

schema! {
    /// The values of one request header.
    pub struct TracingHeader {
        /// Literal values.
        pub values: Vec<String>,
        /// Values that are hidden when the configuration is shown.
        pub secrets: Vec<Secret>,
        /// Files that contain values; not supported for tracing.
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
