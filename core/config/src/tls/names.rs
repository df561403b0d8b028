//! Extracts the names that identify a client from its certificate.

use alloc::{
    string::{String, ToString as _},
    vec::Vec,
};
use core::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The object identifier 2.5.29.17, `subjectAltName`.
const ALTERNATIVE_NAME: &[u8] = &[0x55, 0x1d, 0x11];

/// The object identifier 2.5.4.3, `commonName`.
const COMMON_NAME: &[u8] = &[0x55, 0x04, 0x03];

const SEQUENCE: u8 = 0x30;
const OBJECT: u8 = 0x06;
const OCTETS: u8 = 0x04;
/// The tags of `UTF8String`, `PrintableString`, `TeletexString` and `IA5String`.
const STRINGS: [u8; 4] = [0x0c, 0x13, 0x14, 0x16];
/// The tag of a certificate's `extensions` field.
const EXTENSIONS: u8 = 0xa3;

/// Returns the subject alternative names of a DER-encoded certificate: email addresses, DNS names,
/// URIs and IP addresses. A malformed certificate has none.
pub(super) fn alternative(certificate: &[u8]) -> Vec<String> {
    find(certificate).unwrap_or_default()
}

/// Returns the last common name of the subject, which is the most specific.
pub(super) fn common(certificate: &[u8]) -> Option<String> {
    let fields = Der(Der(Der(certificate).expect_tag(SEQUENCE)?).expect_tag(SEQUENCE)?);
    // The signature algorithm, the issuer and the validity precede the subject.
    let (_, subject) = fields.filter(|(tag, _)| *tag == SEQUENCE).nth(3)?;
    let values = Der(subject).flat_map(|(_, set)| Der(set)).filter_map(|(_, attribute)| {
        let mut attribute = Der(attribute);
        (attribute.expect_tag(OBJECT)? == COMMON_NAME).then(|| attribute.next())?
    });
    let (_, name) = values.last().filter(|(tag, _)| STRINGS.contains(tag))?;
    str::from_utf8(name).ok().map(String::from)
}

fn find(certificate: &[u8]) -> Option<Vec<String>> {
    let mut outer = Der(Der(certificate).expect_tag(SEQUENCE)?);
    let mut parts = Der(outer.expect_tag(SEQUENCE)?);
    let extensions = parts.find_map(|(tag, body)| (tag == EXTENSIONS).then_some(body))?;
    for (_, extension) in Der(Der(extensions).expect_tag(SEQUENCE)?) {
        let mut extension = Der(extension);
        if extension.expect_tag(OBJECT)? != ALTERNATIVE_NAME {
            continue;
        }
        // The `critical` flag may precede the value.
        let octets = extension.find_map(|(tag, body)| (tag == OCTETS).then_some(body))?;
        let names = Der(Der(octets).expect_tag(SEQUENCE)?);
        return Some(names.filter_map(|(tag, body)| name(tag, body)).collect());
    }
    None
}

fn name(tag: u8, body: &[u8]) -> Option<String> {
    match tag & 0x1f {
        // An email address, a DNS name or a URI.
        1 | 2 | 6 if body.is_ascii() => str::from_utf8(body).ok().map(String::from),
        7 => address(body).map(|ip| ip.to_string()),
        _ => None,
    }
}

fn address(body: &[u8]) -> Option<IpAddr> {
    if let Ok(bytes) = <[u8; 4]>::try_from(body) {
        return Some(Ipv4Addr::from(bytes).into());
    }
    Some(Ipv6Addr::from(<[u8; 16]>::try_from(body).ok()?).to_canonical())
}

/// An iterator over consecutive DER elements. It stops at the end or at a malformed element.
struct Der<'a>(&'a [u8]);

impl<'a> Der<'a> {
    fn expect_tag(&mut self, tag: u8) -> Option<&'a [u8]> {
        self.next().filter(|(found, _)| *found == tag).map(|(_, body)| body)
    }
}

impl<'a> Iterator for Der<'a> {
    type Item = (u8, &'a [u8]);

    fn next(&mut self) -> Option<Self::Item> {
        let (&tag, rest) = self.0.split_first()?;
        let (&first, rest) = rest.split_first()?;
        let (length, rest) = match first {
            0..=0x7f => (usize::from(first), rest),
            0x81..=0x84 => {
                let (digits, rest) = rest.split_at_checked(usize::from(first - 0x80))?;
                let length = digits.iter().fold(0_usize, |n, digit| n << 8 | usize::from(*digit));
                (length, rest)
            }
            _ => return None,
        };
        let (body, rest) = rest.split_at_checked(length)?;
        self.0 = rest;
        Some((tag, body))
    }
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

    /// A certificate for `ann` and `prom.example`, with an extension of the identifier 2.999.1.
    const UNUSUAL_EXTENSION: &str = "\
         MIIBFzCByqADAgECAhRzDxi2Kr1fqbnOW9vARbrCAq80ITAFBgMrZXAwDjEMMAoGA1UEAwwDYW5uMCAXDTI3MDEw\
         NTA4NTIwN1oYDzIxMjYxMjEyMDg1MjA3WjAOMQwwCgYDVQQDDANhbm4wKjAFBgMrZXADIQBH3eADoLrwU5/WMv6C\
         Eu4rQSZbQu8mFqfefILO3V0lnaM4MDYwDwYDVR0TAQH/BAUwAwEB/zAXBgNVHREEEDAOggxwcm9tLmV4YW1wbGUw\
         CgYDiDcBBAMMAXgwBQYDK2VwA0EArGBdUMCS7d1/Z8tGxohCmwDdf1bNhhk6AM+IfToEqnyaHFgUVG8i+cwT1Vrq\
         R/Cn8xTfx1CdI83c4506/JwlBw==";

    #[test]
    fn other_fields_do_not_hide_the_names() {
        let der = STANDARD.decode(UNUSUAL_EXTENSION).expect("it is Base64");
        assert_eq!(alternative(&der), ["prom.example"]);
        assert_eq!(common(&der).as_deref(), Some("ann"));
    }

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
