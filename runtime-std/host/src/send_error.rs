//! Constructors and messages for `SendError`.

use std::io;

use campana_client::{SendError, SendErrorKind};

use crate::trust::NameError;

/// Returns the error for an unreachable peer or a broken connection.
pub fn connection(message: impl Into<String>) -> SendError {
    SendError { kind: SendErrorKind::Connection, message: message.into() }
}

/// Returns the error for a request that is invalid and cannot be sent.
pub fn invalid(message: impl Into<String>) -> SendError {
    SendError { kind: SendErrorKind::Invalid, message: message.into() }
}

/// Returns the error for an exceeded deadline.
pub fn deadline_exceeded() -> SendError {
    let message = "context deadline exceeded".into();
    SendError { kind: SendErrorKind::Timeout, message }
}

/// Returns an I/O error's message without the `(os error N)` suffix.
pub fn io_message(e: &io::Error) -> String {
    let text = e.to_string();
    match text.split_once(" (os error") {
        Some((plain, _)) => plain.to_lowercase(),
        None => text,
    }
}

/// Returns the error for a failed DNS lookup.
pub fn lookup(host: &str, port: u16, e: &io::Error) -> SendError {
    let text = io_message(e);
    let cause = text.trim_prefix("failed to lookup address information: ");
    connection(format!("dial tcp {}: lookup failed: {cause}", endpoint(host, port)))
}

/// Returns the error for a host none of whose addresses accepts a connection.
pub fn connect(host: &str, port: u16, e: &io::Error) -> SendError {
    connection(format!("dial tcp {}: connect: {}", endpoint(host, port), io_message(e)))
}

/// Prefixes a connection error or timeout with the host and port of the request, unless it starts
/// with them already.
pub fn at(host: &str, port: u16, mut error: SendError) -> SendError {
    let prefix = format!("{}: ", endpoint(host, port));
    let is_named = error.message.strip_prefix("dial tcp ").is_some_and(|m| m.starts_with(&prefix));
    if matches!(error.kind, SendErrorKind::Connection | SendErrorKind::Timeout) && !is_named {
        error.message.insert_str(0, &prefix);
    }
    error
}

fn endpoint(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// Describes a failed TLS handshake. Peers report a missing protocol version or cipher suite only
/// as an alert code or by closing the connection, so the text adds the probable cause.
#[allow(deprecated, reason = "the verifier can only build the deprecated variant")]
pub fn handshake(e: &io::Error) -> String {
    use io::ErrorKind::{ConnectionReset, UnexpectedEof};
    use rustls::{
        AlertDescription as Alert, CertificateError, Error, InvalidMessage,
        PeerIncompatible as Peer,
    };
    const VERSIONS: &str = "campana supports TLS 1.2 and 1.3, not TLS 1.0 or 1.1";
    const SUITES: &str = "campana supports ECDHE with AES-GCM or ChaCha20, not CBC cipher suites \
                          or RSA key exchange";
    let text = io_message(e);
    match e.get_ref().and_then(|inner| inner.downcast_ref::<Error>()) {
        Some(
            Error::AlertReceived(Alert::ProtocolVersion)
            | Error::PeerIncompatible(
                Peer::ServerDoesNotSupportTls12Or13
                | Peer::ServerTlsVersionIsDisabledByOurConfig
                | Peer::SignatureAlgorithmsExtensionRequired
                | Peer::SupportedVersionsExtensionRequired
                | Peer::Tls12NotOffered
                | Peer::Tls12NotOfferedOrEnabled,
            ),
        ) => format!("{text} (no common TLS version: {VERSIONS})"),
        Some(Error::PeerIncompatible(Peer::NoCipherSuitesInCommon)) => format!("{text} ({SUITES})"),
        Some(Error::AlertReceived(Alert::HandshakeFailure | Alert::InsufficientSecurity)) => {
            format!(
                "{text} (the peer requires a client certificate, or has no cipher suite or \
                 version in common: {SUITES}; {VERSIONS})"
            )
        }
        Some(Error::InvalidCertificate(CertificateError::UnknownIssuer)) => {
            format!("{text} (the certificate is not signed by a trusted CA)")
        }
        Some(Error::InvalidCertificate(CertificateError::BadSignature)) => {
            format!(
                "{text} (the peer or its CA has an RSA key below 2048 bits, which campana does not \
                 support, or the signature is wrong)"
            )
        }
        Some(Error::InvalidCertificate(CertificateError::UnsupportedSignatureAlgorithm)) => {
            format!("{text} (campana does not support signatures with SHA-1 or MD5)")
        }
        Some(Error::InvalidCertificate(CertificateError::Other(other))) => {
            let cause = match other.0.downcast_ref::<NameError>() {
                Some(error) => Some(error.to_string()),
                None => other.0.downcast_ref().and_then(chain_defect).map(str::to_owned),
            };
            cause.map_or(text, |cause| format!("invalid peer certificate: {cause}"))
        }
        Some(Error::InvalidMessage(InvalidMessage::InvalidContentType)) => {
            format!("{text} (the peer does not use TLS on this port)")
        }
        None if matches!(e.kind(), UnexpectedEof | ConnectionReset) => format!(
            "the peer closed the connection during the handshake (its TLS versions or cipher \
             suites may be outdated: {VERSIONS}; {SUITES})"
        ),
        _ => text,
    }
}

/// Explains an error about a certificate chain for which rustls prints only an identifier.
fn chain_defect(error: &webpki::Error) -> Option<&'static str> {
    use webpki::Error as Pki;
    Some(match error {
        Pki::EndEntityUsedAsCa => "an issuer lacks CA:TRUE or the key usage keyCertSign",
        Pki::PathLenConstraintViolated => "the chain is longer than a CA's pathlen allows",
        Pki::MaximumPathDepthExceeded => {
            "the chain is too long: campana follows at most 6 intermediate CAs; add the issuer of \
             the peer's certificate to ca_file"
        }
        Pki::UnsupportedCriticalExtension => {
            "the chain has an unsupported critical extension, such as certificatePolicies, \
             policyConstraints or inhibitAnyPolicy in an intermediate CA"
        }
        Pki::NameConstraintViolation => {
            "a CA's name constraints exclude a name in the chain, or restrict directory names, \
             email addresses or URIs, which campana does not support"
        }
        _ => return None,
    })
}
