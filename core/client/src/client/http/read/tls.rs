//! Parses `tls_config`.

use alloc::format;

use super::value::{Pair, path, refuse_ref, value};
use crate::{
    client::http::{TlsConfig, TlsVersion},
    schema::{Context, keys},
    yaml::{Abort, Cursor},
};

/// The start of every message about a configured version below TLS 1.2.
#[doc(hidden)]
pub const OLD_VERSIONS: &str = "campana does not support TLS 1.0 and 1.1";

keys! {
    /// TLS settings of a client. A client certificate and its key must be set together.
    pub(super) TlsKeys as "tls_config" {
        /// CA certificates in PEM format that verify the server.
        "ca": "string" => or_derived("the system's CAs"),
        /// File that contains the value of `ca`. Set only one of the two.
        "ca_file": "path",
        /// Not supported: a value is rejected. Use `ca` or `ca_file`.
        "ca_ref": "string",
        /// Client certificate in PEM format, for mutual TLS.
        "cert": "string",
        /// File that contains the value of `cert`. Set only one of the two.
        "cert_file": "path",
        /// Not supported: a value is rejected. Use `cert` or `cert_file`.
        "cert_ref": "string",
        /// Private key of the client certificate, in PEM format.
        "key": "secret",
        /// File that contains the value of `key`. Set only one of the two.
        "key_file": "path",
        /// Not supported: a value is rejected. Use `key` or `key_file`.
        "key_ref": "string",
        /// Name sent in SNI and expected in the server's certificate.
        "server_name": "string" => or_derived("the host connected to"),
        /// Whether to accept any server certificate without verification.
        "insecure_skip_verify": "boolean" => or(false),
        /// Minimum TLS version. campana never uses a version below 1.2.
        "min_version": "string" => or("TLS12").one_of(TlsVersion::NAMES),
        /// Maximum TLS version. Below 1.2, every connection fails.
        "max_version": "string" => or("TLS13").one_of(TlsVersion::NAMES),
    }
}

/// Reads a client's `tls_config`.
///
/// # Errors
/// The first invalid value.
pub fn read_tls(at: &Cursor<'_>, context: &Context<'_>) -> Result<TlsConfig, Abort> {
    let mut ca = Pair::default();
    let mut cert = Pair::default();
    let mut key = Pair::default();
    let mut tls = TlsConfig::default();
    at.fields(TlsKeys::NAMES, |name, at| {
        match name {
            "ca" => ca.inline = value(&at),
            "ca_file" => ca.file = path(&at, context),
            "cert" => cert.inline = value(&at),
            "cert_file" => cert.file = path(&at, context),
            "key" => key.inline = value(&at),
            "key_file" => key.file = path(&at, context),
            "server_name" => tls.server_name = value(&at),
            "insecure_skip_verify" => tls.insecure_skip_verify = at.boolean().unwrap_or(false),
            "min_version" => {
                tls.min_version = version(&at)?;
                if tls.min_version.is_some_and(|min| min < TlsVersion::Tls12) {
                    context.warn(&at, format!("{OLD_VERSIONS}; the server must offer TLS 1.2"));
                }
            }
            "max_version" => {
                tls.max_version = version(&at)?;
                if tls.max_version.is_some_and(|max| max < TlsVersion::Tls12) {
                    let text = format!("{OLD_VERSIONS}, so every TLS connection will fail");
                    context.warn_missed_notifications(&at, text);
                }
            }
            _ => refuse_ref(&at),
        }
        Ok(())
    })?;
    let wrong = if ca.both() {
        "at most one of ca, ca_file & ca_ref must be configured"
    } else if cert.both() {
        "at most one of cert, cert_file & cert_ref must be configured"
    } else if key.both() {
        "at most one of key and key_file must be configured"
    } else if cert.any() && !key.any() {
        "exactly one of key or key_file must be configured when a client certificate is configured"
    } else if key.any() && !cert.any() {
        "exactly one of cert or cert_file must be configured when a client key is configured"
    } else if matches!((tls.min_version, tls.max_version), (Some(min), Some(max)) if max < min) {
        "tls_config.max_version must be greater than or equal to tls_config.min_version if both \
         are specified"
    } else {
        (tls.ca, tls.cert, tls.key) = (ca.text(), cert.text(), key.secret());
        return Ok(tls);
    };
    Err(at.fail(wrong))
}

/// Reads the name of a TLS version.
///
/// # Errors
/// The value is not a known TLS version.
pub fn version(at: &Cursor<'_>) -> Result<Option<TlsVersion>, Abort> {
    let Some(text) = at.text() else { return Ok(None) };
    match TlsVersion::parse(text) {
        Some(version) => Ok(Some(version)),
        None => {
            Err(at.fail(format!("unknown TLS version: {text}; write TLS10, TLS11, TLS12 or TLS13")))
        }
    }
}
