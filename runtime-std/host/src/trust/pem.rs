//! Certificates and keys in PEM, with errors that name the file and the mistake.
//!
//! The parser's own errors quote their input, which may be a key, so they are never passed on.

use std::sync::Arc;

use campana_client::{SecretSource, http::TextSource};
use rustls::{
    crypto::aws_lc_rs::sign::any_supported_type,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _},
    sign::{CertifiedKey, SigningKey},
};

use crate::files;

/// The start of a PEM block.
const BEGIN: &str = "-----BEGIN ";

/// The content of a file or an inline setting.
#[derive(PartialEq, Eq)]
pub(super) struct Pem {
    /// How messages refer to the content, such as `key file /etc/tls.key`.
    pub(super) origin: String,
    bytes: Vec<u8>,
}

impl Pem {
    /// Wraps content that is already in memory.
    pub(super) fn new(origin: &str, text: &str) -> Self {
        Self { origin: origin.into(), bytes: text.into() }
    }

    /// Reads a file; `role` is "key", "certificate" or "CA".
    pub(super) fn file(role: &str, path: &str) -> Result<Self, String> {
        Ok(Self { origin: format!("{role} file {path}"), bytes: files::read_pem(path)? })
    }

    /// Reads certificates from their source.
    pub(super) fn read(role: &str, source: &TextSource) -> Result<Self, String> {
        match source {
            TextSource::Inline(text) => Ok(Self::new(&format!("the inline {role}"), text)),
            TextSource::File(path) => Self::file(role, path),
        }
    }

    /// Parses all certificates; there must be one.
    pub(super) fn certificates(&self) -> Result<Vec<CertificateDer<'static>>, String> {
        let parsed: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&self.bytes).collect();
        let mistake = match parsed {
            Ok(list) if !list.is_empty() => return Ok(list),
            Ok(_) if self.has("PRIVATE KEY-----") => {
                "contains a private key and no certificate; are certificate and key swapped?"
            }
            Ok(_) if self.has("CERTIFICATE REQUEST-----") => {
                "contains a certificate signing request, not a certificate"
            }
            Ok(_) if self.has(BEGIN) => "has no PEM block of type CERTIFICATE",
            _ => self.format_mistake(),
        };
        Err(format!("{} {mistake}", self.origin))
    }

    /// Parses a bundle of trusted certificates. As in Go, damaged blocks are skipped if another one
    /// is well-formed.
    pub(super) fn bundle(&self) -> Result<Vec<CertificateDer<'static>>, String> {
        let text = String::from_utf8_lossy(&self.bytes);
        // Each block on its own: a truncated one would take the next one with it.
        let blocks = text.split(BEGIN).skip(1).map(|block| format!("{BEGIN}{block}"));
        let list: Vec<_> =
            blocks.flat_map(|block| CertificateDer::from_pem_slice(block.as_bytes())).collect();
        if list.is_empty() { self.certificates() } else { Ok(list) }
    }

    /// Parses the first private key.
    pub(super) fn key(&self) -> Result<Arc<dyn SigningKey>, String> {
        let mistake = match PrivateKeyDer::from_pem_slice(&self.bytes) {
            Ok(der) => match any_supported_type(&der) {
                Ok(key) => return Ok(key),
                Err(_) => {
                    "contains a corrupt or unsupported key; use RSA with 2048 to 8192 bits, ECDSA \
                     with P-256, P-384 or P-521, or Ed25519"
                }
            },
            Err(_) if self.has("BEGIN ENCRYPTED PRIVATE KEY") || self.has("4,ENCRYPTED") => {
                "is encrypted; remove the passphrase with `openssl pkey`"
            }
            Err(_) if self.has("BEGIN OPENSSH PRIVATE KEY") => "contains an SSH key, not a TLS key",
            Err(_) if self.has("PRIVATE KEY-----") => self.format_mistake(),
            Err(_) if self.has("BEGIN CERTIFICATE-----") => {
                "contains a certificate and no private key; are certificate and key swapped?"
            }
            Err(_) if self.has(BEGIN) => "has no PEM block of type PRIVATE KEY",
            Err(_) => self.format_mistake(),
        };
        Err(format!("{} {mistake}", self.origin))
    }

    fn format_mistake(&self) -> &'static str {
        if self.bytes.trim_ascii().is_empty() {
            "is empty"
        } else if self.has(BEGIN) {
            "is not valid PEM: a block is truncated, or has lost its line breaks"
        } else {
            "is not PEM: it has no -----BEGIN line; convert DER or PKCS #12 with openssl"
        }
    }

    fn has(&self, text: &str) -> bool {
        self.bytes.windows(text.len()).any(|window| window == text.as_bytes())
    }
}

/// A certificate chain and its private key.
#[derive(PartialEq, Eq)]
pub(super) struct KeyPair {
    cert: Pem,
    key: Pem,
}

impl KeyPair {
    /// Reads both from their sources.
    pub(super) fn read(cert: &TextSource, key: &SecretSource) -> Result<Self, String> {
        let cert = Pem::read("certificate", cert)?;
        let key = match key {
            SecretSource::Inline(text) => Pem::new("the inline key", text.expose()),
            SecretSource::File(path) => Pem::file("key", path)?,
        };
        Ok(Self { cert, key })
    }

    /// Parses both, and checks that the key belongs to the first certificate.
    pub(super) fn parse(&self) -> Result<CertifiedKey, String> {
        let (chain, key) = (self.cert.certificates()?, self.key.key()?);
        let (cert_origin, key_origin) = (&self.cert.origin, &self.key.origin);
        // Unlike rustls' own check, this parser also reads version 1 certificates.
        let leaf = webpki::anchor_from_trusted_cert(&chain[0]).map_err(|e| {
            format!("{cert_origin} does not contain a valid X.509 certificate: {e}")
        })?;
        // The anchor has the public key without its outer SEQUENCE header.
        if !key.public_key().is_some_and(|public| public.ends_with(&leaf.subject_public_key_info)) {
            return Err(format!(
                "{key_origin} does not match the first certificate in {cert_origin}"
            ));
        }
        Ok(CertifiedKey::new(chain, key))
    }
}
