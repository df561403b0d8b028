//! Extracts the names that identify a client from its certificate.

use alloc::{
    string::{String, ToString as _},
    vec::Vec,
};
use core::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use x509_cert::{
    certificate::{CertificateInner, Raw},
    der::{Decode as _, Tag, Tagged as _, oid::db::rfc4519::COMMON_NAME},
    ext::pkix::{SubjectAltName, name::GeneralName},
};

/// A certificate whose serial number may be longer than RFC 5280 allows, as in Go.
type Certificate = CertificateInner<Raw>;

/// The string types whose content is read as UTF-8.
const STRINGS: [Tag; 4] =
    [Tag::Utf8String, Tag::PrintableString, Tag::TeletexString, Tag::Ia5String];

/// Returns the subject alternative names of a DER-encoded certificate: email addresses, DNS names,
/// URIs and IP addresses. A malformed certificate has none.
pub(super) fn alternative(certificate: &[u8]) -> Vec<String> {
    let extension = Certificate::from_der(certificate)
        .and_then(|certificate| certificate.tbs_certificate().get_extension());
    let Ok(Some((_is_critical, SubjectAltName(names)))) = extension else { return Vec::new() };
    names.iter().filter_map(text).collect()
}

/// Returns the last common name of the subject, which is the most specific.
pub(super) fn common(certificate: &[u8]) -> Option<String> {
    let certificate = Certificate::from_der(certificate).ok()?;
    let attributes = certificate.tbs_certificate().subject().iter();
    let name = &attributes.filter(|attribute| attribute.oid == COMMON_NAME).last()?.value;
    let text = str::from_utf8(name.value()).ok()?;
    STRINGS.contains(&name.tag()).then(|| text.into())
}

fn text(name: &GeneralName) -> Option<String> {
    match name {
        GeneralName::Rfc822Name(text)
        | GeneralName::DnsName(text)
        | GeneralName::UniformResourceIdentifier(text) => Some(text.to_string()),
        GeneralName::IpAddress(bytes) => address(bytes.as_bytes()).map(|ip| ip.to_string()),
        GeneralName::OtherName(_)
        | GeneralName::DirectoryName(_)
        | GeneralName::EdiPartyName(_)
        | GeneralName::RegisteredId(_) => None,
    }
}

fn address(body: &[u8]) -> Option<IpAddr> {
    if let Ok(bytes) = <[u8; 4]>::try_from(body) {
        return Some(Ipv4Addr::from(bytes).into());
    }
    Some(Ipv6Addr::from(<[u8; 16]>::try_from(body).ok()?).to_canonical())
}

#[cfg(test)]
mod tests {
    use base64::{Engine as _, engine::general_purpose::STANDARD};
    use proptest::prelude::*;

    use super::*;

    /// A certificate for the subject `c`, with the names that the test expects.
    const CERTIFICATE: &str = "MIIBzDCCAXGgAwIBAgIUcMjioQwp0kKcnn9WV/zeQw7tenAwCgYIKoZIzj0EAwIwDDEKMAgGA1UEAwwBYzAgFw0y\
         NjExMjIxMjA3NDVaGA8yMTI2MTAyOTEyMDc0NVowDDEKMAgGA1UEAwwBYzBZMBMGByqGSM49AgEGCCqGSM49AwEH\
         A0IABDThx+BdY8rdWTU4RX6O1EPvTDXm11yyD0JDrEYCmzVwljXg1ejDpkZ6f7J/szYScQ+E4+wYDe2UbnvVmQ14\
         L46jga4wgaswHQYDVR0OBBYEFH5PIUGicgEo1l/Suy18PD+vPDhVMB8GA1UdIwQYMBaAFH5PIUGicgEo1l/Suy18\
         PD+vPDhVMA8GA1UdEwEB/wQFMAMBAf8wWAYDVR0RAQH/BE4wTIIJYS5leGFtcGxlggsqLmIuZXhhbXBsZYEMbWVA\
         eC5leGFtcGxlhwTAAAIHhxAgAQ24AAAAAAAAAAAAAAABhgxzcGlmZmU6Ly94L3kwCgYIKoZIzj0EAwIDSQAwRgIh\
         AMQ/OQJEv203Ws1KYRHhADBjbKXaa8nK4NccjtzLQPYQAiEAzS07yJz1xP5KoM93I/ia7T25qJdCDCY103slTkew\
         8zA=";

    /// A version 1 certificate for the subject `/CN=team/CN=ann`, with a serial number of 24 bytes.
    const VERSION_1: &str = "\
         MIIBOTCB4QIYenp6enp6enp6enp6enp6enp6enp6enp6MAoGCCqGSM49BAMCMB0xDTALBgNVBAMMBHRlYW0xDDAK\
         BgNVBAMMA2FubjAgFw0yNzAxMDUwNjI1MzZaGA8yMTI2MTIxMjA2MjUzNlowHTENMAsGA1UEAwwEdGVhbTEMMAoG\
         A1UEAwwDYW5uMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEDTfvJigSO+cEVbXCae0FTidDs1P9//m+q6018C3X\
         Mn8DmI/wnozfcMW6pXVTpkxxtE0Ej0xgpHrLeSSpf0iBCzAKBggqhkjOPQQDAgNHADBEAiAONj6cAhrhD2UfEqQN\
         jQJ2kQSmphEfqHUFJv2XeZhSvwIgK1phawejnWzFuVdPm6veDMzfjtm29PDgfz87vOUL8xI=";

    #[test]
    fn the_last_common_name_is_found_in_any_version() {
        for (certificate, name) in [(CERTIFICATE, "c"), (VERSION_1, "ann")] {
            let der = STANDARD.decode(certificate).expect("it is Base64");
            assert_eq!(common(&der).as_deref(), Some(name));
        }
    }

    #[test]
    fn names_are_found() {
        let der = STANDARD.decode(CERTIFICATE).expect("it is Base64");
        let names = ["a.example", "*.b.example", "me@x.example", "192.0.2.7", "2001:db8::1"];
        let mut names = names.map(String::from).to_vec();
        names.push("spiffe://x/y".into());
        assert_eq!(alternative(&der), names);
        for end in 0..der.len() {
            assert!(alternative(&der[..end]).len() <= names.len());
        }
        assert!(alternative(b"").is_empty());
    }

    proptest! {
        #[test]
        fn nothing_panics(bytes: Vec<u8>, at: usize, byte: u8) {
            alternative(&bytes);
            let mut der = STANDARD.decode(CERTIFICATE).expect("it is Base64");
            let at = at % der.len();
            der[at] = byte;
            alternative(&der);
        }
    }
}
