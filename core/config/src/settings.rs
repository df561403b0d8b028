//! The server's settings, which come from Alertmanager's flags and from campana's own.
//!
//! [`Settings::parse`] turns the arguments into settings or into text to print. It does no I/O: the
//! caller reads the files of `@file` arguments. Both runtimes use it, so they accept the same
//! flags.

pub(crate) mod activation;
mod completion;
mod flags;
mod help;
mod parse;
pub(crate) mod parsers;
mod parts;
mod program;
mod recorded;
mod startup;
#[cfg(test)]
mod tests;
mod url;
mod value;

pub use self::{
    activation::activation_fds,
    flags::{FEATURES, server_flags},
    help::version,
    parse::Parsed,
    parts::{Capability, Cluster, Features, MetricLabels, Settings},
    startup::has_invalid_port,
    url::{ExternalUrl, unused_config_message, welcome},
    value::parse_integer,
};

/// The environment variables that the core reads. Runtimes pass no others.
pub const ENVIRONMENT: &[&str] = &[
    "AWS_ACCESS_KEY",
    "AWS_ACCESS_KEY_ID",
    "AWS_CONFIG_FILE",
    "AWS_CONTAINER_AUTHORIZATION_TOKEN",
    "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
    "AWS_DEFAULT_PROFILE",
    "AWS_DEFAULT_REGION",
    "AWS_EC2_METADATA_DISABLED",
    "AWS_EC2_METADATA_SERVICE_ENDPOINT",
    "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE",
    "AWS_ENDPOINT_URL",
    "AWS_ENDPOINT_URL_SNS",
    "AWS_ENDPOINT_URL_STS",
    "AWS_PROFILE",
    "AWS_REGION",
    "AWS_ROLE_ARN",
    "AWS_ROLE_SESSION_NAME",
    "AWS_SECRET_ACCESS_KEY",
    "AWS_SECRET_KEY",
    "AWS_SESSION_TOKEN",
    "AWS_SHARED_CREDENTIALS_FILE",
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "HOME",
    "HTTPS_PROXY",
    "HTTP_PROXY",
    "NO_PROXY",
    "OTEL_EXPORTER_OTLP_COMPRESSION",
    "OTEL_EXPORTER_OTLP_HEADERS",
    "OTEL_EXPORTER_OTLP_TIMEOUT",
    "OTEL_EXPORTER_OTLP_TRACES_COMPRESSION",
    "OTEL_EXPORTER_OTLP_TRACES_HEADERS",
    "OTEL_EXPORTER_OTLP_TRACES_TIMEOUT",
    "OTEL_RESOURCE_ATTRIBUTES",
    "OTEL_SERVICE_NAME",
    "http_proxy",
    "https_proxy",
    "no_proxy",
];
