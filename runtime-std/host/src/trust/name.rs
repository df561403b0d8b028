//! The name that a server's certificate must have, and the name that goes into SNI.
//!
//! Go takes any string as a server name. One that is neither a host name nor an IP address, such as
//! `hook:443` or `*.example.org`, must equal a DNS name of the certificate, apart from case. rustls
//! cannot carry such a name, so it gets a placeholder that is never compared with a certificate.

use std::{
    fmt,
    net::{IpAddr, Ipv6Addr},
    sync::Arc,
};

use rustls::{
    CertificateError, Error, OtherError,
    client::verify_server_name,
    pki_types::{CertificateDer, DnsName, ServerName},
    server::ParsedCertificate,
};

use super::leaf::{self, Leaf};

/// The placeholder for a name that resembles no host name. An address is not sent in SNI, and no
/// server has this one, which is in the discard prefix of RFC 6666.
const NO_NAME: Ipv6Addr = Ipv6Addr::new(0x100, 0, 0, 0, 0, 0, 0, 0);

/// Replaces `*.` in a placeholder, so that a server selects its wildcard certificate.
const WILDCARD_PREFIX: &str = "campana-wildcard.";

/// Returns the name to open a TLS connection with, for a `server_name` or else the host. The
/// connection must use the [`client`](super::client) settings that have this `server_name`.
pub fn server_name(name: &str) -> ServerName<'static> {
    parse(name).unwrap_or_else(|| placeholder(name))
}

/// Why a certificate is refused for a name, if rustls has no error that says so.
#[derive(Debug)]
pub(crate) enum NameError {
    /// A `server_name` that is not a host name equals no name of the certificate.
    NotListed(String),
    /// The certificate covers the host only with this wildcard, such as `*.svc`.
    TopLevelWildcard(String),
    /// The host of a URL is not a host name, and there is no `server_name`.
    InvalidHost,
}

impl fmt::Display for NameError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotListed(name) => write!(
                f,
                "certificate not valid for name {name:?} (a server_name that is not a valid host \
                 name must equal a DNS name of the certificate)"
            ),
            Self::TopLevelWildcard(name) => write!(
                f,
                "campana does not expand the wildcard {name} directly below a top-level name; \
                 add the host to the certificate, or set server_name to '{name}'"
            ),
            Self::InvalidHost => f.write_str(
                "the host is not a valid DNS name; set server_name to a name of the certificate",
            ),
        }
    }
}

impl std::error::Error for NameError {}

impl From<NameError> for Error {
    fn from(error: NameError) -> Self {
        CertificateError::Other(OtherError(Arc::new(error))).into()
    }
}

/// Verifies the name of a certificate. `connected` is a result of [`server_name`], and `configured`
/// the `server_name` of the settings.
pub(super) fn verify(
    certificate: &CertificateDer<'_>,
    connected: &ServerName<'_>,
    configured: Option<&str>,
) -> Result<(), Error> {
    let lists = |name: &str| {
        leaf::dns_names(certificate).any(|listed| listed.eq_ignore_ascii_case(name.as_bytes()))
    };
    let literal =
        configured.filter(|name| parse(name).is_none() && placeholder(name) == *connected);
    if let Some(name) = literal {
        return if lists(name) { Ok(()) } else { Err(NameError::NotListed(name.into()).into()) };
    }
    let name = connected.to_str();
    if *connected == NO_NAME.into() || name.starts_with(WILDCARD_PREFIX) {
        return Err(NameError::InvalidHost.into());
    }
    let leaf = Leaf::new(certificate);
    let Err(mismatch) = verify_server_name(&ParsedCertificate::try_from(&leaf.der)?, connected)
    else {
        return Ok(());
    };
    if let Ok(address) = name.parse::<IpAddr>() {
        // An IPv4-mapped host is its IPv4 address. The reverse does not hold for a listed address,
        // because a CA's constraints on IPv4 addresses were not applied to that form.
        let is_same = |listed: IpAddr| listed == address.to_canonical();
        return if leaf::addresses(certificate).any(is_same) { Ok(()) } else { Err(mismatch) };
    }
    // webpki skips a certificate's names that end in a dot, and rustls removes it from `connected`.
    let as_configured = configured.filter(|name| parse(name).as_ref() == Some(connected));
    if lists(as_configured.unwrap_or(&name)) {
        return Ok(());
    }
    match top_level_wildcard(&name).filter(|wildcard| lists(wildcard)) {
        Some(wildcard) => Err(NameError::TopLevelWildcard(wildcard).into()),
        None => Err(mismatch),
    }
}

/// Parses a host name, or an IP address with or without brackets.
fn parse(name: &str) -> Option<ServerName<'static>> {
    match name.strip_circumfix('[', ']') {
        Some(address) => address.parse::<IpAddr>().ok().map(ServerName::from),
        None => ServerName::try_from(name.to_owned()).ok(),
    }
}

/// Returns the host name that an invalid name resembles, because a server with several sites needs
/// one in SNI.
fn placeholder(name: &str) -> ServerName<'static> {
    let name = name.trim();
    let host = match name.rsplit_once(':') {
        Some((host, port)) if port.parse::<u16>().is_ok() => host,
        _ => name,
    };
    let host = match host.strip_prefix("*.") {
        Some(domain) => format!("{WILDCARD_PREFIX}{domain}"),
        None => host.to_owned(),
    };
    DnsName::try_from(host).map_or(NO_NAME.into(), ServerName::DnsName)
}

/// Returns the wildcard that would cover a host name of two labels.
fn top_level_wildcard(host: &str) -> Option<String> {
    let (_, domain) = host.trim_end_matches('.').split_once('.')?;
    (!domain.contains('.')).then(|| format!("*.{domain}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sni_gets_the_nearest_host_name() {
        for (name, sent) in [
            ("hook.example.org", "hook.example.org"),
            ("hook.example.org:443", "hook.example.org"),
            (" hook.example.org ", "hook.example.org"),
            ("*.example.org", "campana-wildcard.example.org"),
            ("[::1]", "::1"),
            ("[127.0.0.1]", "127.0.0.1"),
            ("127.0.0.1:443", "100::"),
            ("[hook]", "100::"),
            ("My Server", "100::"),
            ("", "100::"),
        ] {
            assert_eq!(server_name(name).to_str(), sent, "{name}");
        }
    }
}
