//! Parses `tls_config`.

use alloc::format;

use campana_yaml::{Abort, Cursor};

use super::value::{Pair, path, refuse_ref, value};
use crate::{
    http::{TlsConfig, TlsVersion},
    schema::{Context, keys},
};

/// The start of every message about a configured version below TLS 1.2.
pub const OLD_VERSIONS: &str = "campana does not support TLS 1.0 and 1.1";

keys! {
    /// TLS settings of a client. A client certificate and its key must be set together.
    pub(super) TlsKey as "tls_config" {
        /// CA certificates in PEM format that verify the server.
        Ca = "ca": "string" => or_derived("the system's CAs"),
        /// File that contains the value of `ca`. Set only one of the two.
        CaFile = "ca_file": "path",
        /// Not supported: a value is rejected. Use `ca` or `ca_file`.
        CaRef = "ca_ref": "string",
        /// Client certificate in PEM format, for mutual TLS.
        Cert = "cert": "string",
        /// File that contains the value of `cert`. Set only one of the two.
        CertFile = "cert_file": "path",
        /// Not supported: a value is rejected. Use `cert` or `cert_file`.
        CertRef = "cert_ref": "string",
        /// Private key of the client certificate, in PEM format.
        Key = "key": "secret",
        /// File that contains the value of `key`. Set only one of the two.
        KeyFile = "key_file": "path",
        /// Not supported: a value is rejected. Use `key` or `key_file`.
        KeyRef = "key_ref": "string",
        /// Name sent in SNI and expected in the server's certificate.
        ServerName = "server_name": "string" => or_derived("the host connected to"),
        /// Whether to accept any server certificate without verification.
        InsecureSkipVerify = "insecure_skip_verify": "boolean" => or(false),
        /// Minimum TLS version. campana never uses a version below 1.2.
        MinVersion = "min_version": "string" => or("TLS12").one_of(TlsVersion::NAMES),
        /// Maximum TLS version. Below 1.2, every connection fails.
        MaxVersion = "max_version": "string" => or("TLS13").one_of(TlsVersion::NAMES),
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
    at.section(|name: TlsKey, at| {
        match name {
            TlsKey::Ca => ca.inline = value(&at),
            TlsKey::CaFile => ca.file = path(&at, context),
            TlsKey::Cert => cert.inline = value(&at),
            TlsKey::CertFile => cert.file = path(&at, context),
            TlsKey::Key => key.inline = value(&at),
            TlsKey::KeyFile => key.file = path(&at, context),
            TlsKey::ServerName => tls.server_name = value(&at),
            TlsKey::InsecureSkipVerify => tls.insecure_skip_verify = at.boolean().unwrap_or(false),
            TlsKey::MinVersion => {
                tls.min_version = version(&at)?;
                if tls.min_version.is_some_and(|min| min < TlsVersion::Tls12) {
                    context.warn(&at, format!("{OLD_VERSIONS}; the server must offer TLS 1.2"));
                }
            }
            TlsKey::MaxVersion => {
                tls.max_version = version(&at)?;
                if tls.max_version.is_some_and(|max| max < TlsVersion::Tls12) {
                    let text = format!("{OLD_VERSIONS}, so every TLS connection will fail");
                    context.warn_missed_notifications(&at, text);
                }
            }
            TlsKey::CaRef | TlsKey::CertRef | TlsKey::KeyRef => refuse_ref(&at),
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
