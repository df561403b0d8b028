//! Peer certificates that Go accepts and webpki refuses for their form alone: X.509 version 1, and
//! end-entity certificates with `CA:TRUE` or with critical certificate policies.
//!
//! Such a certificate is re-encoded as a plain version 3 certificate, so that webpki still makes
//! every check. The issuer's signature is verified over the original bytes.

use std::net::IpAddr;

use der::{Decode as _, Encode as _, Tag, TagNumber, Tagged as _, asn1::AnyRef};
use rustls::pki_types::{
    AlgorithmIdentifier, CertificateDer, InvalidSignature, SignatureVerificationAlgorithm,
};

/// The `version` field of a version 3 certificate.
const VERSION_3: &[u8] = &[0xa0, 3, 2, 1, 2];

/// The number of fields that a version 1 certificate has: no version and no extensions.
const VERSION_1_FIELDS: usize = 6;

const EXTENSIONS: Tag = Tag::ContextSpecific { constructed: true, number: TagNumber(3) };

/// The object identifier 2.5.29.19.
const BASIC_CONSTRAINTS: &[u8] = &[0x55, 0x1d, 0x13];

/// The object identifier 2.5.29.15.
const KEY_USAGE: &[u8] = &[0x55, 0x1d, 0x0f];

/// The object identifier 2.5.29.17.
const SUBJECT_ALT_NAME: &[u8] = &[0x55, 0x1d, 0x11];

/// The tags of two kinds of subject alternative name.
const DNS_NAME: Tag = Tag::ContextSpecific { constructed: false, number: TagNumber(2) };
const IP_ADDRESS: Tag = Tag::ContextSpecific { constructed: false, number: TagNumber(7) };

/// The object identifier 2.5.29.32.
const CERTIFICATE_POLICIES: &[u8] = &[0x55, 0x1d, 0x20];

/// The bit `keyCertSign` in the first byte of a key usage.
const KEY_CERT_SIGN: u8 = 0x04;

/// A peer's certificate in a form that webpki accepts as an end entity.
pub(super) struct Leaf<'a> {
    /// The certificate to give to webpki.
    pub(super) der: CertificateDer<'a>,
    /// The signed part as webpki sees it and as the issuer signed it, if they differ.
    signed: Option<(Vec<u8>, Vec<u8>)>,
}

impl<'a> Leaf<'a> {
    /// Re-encodes a certificate if necessary. A malformed one is left for webpki to refuse.
    pub(super) fn new(original: &'a CertificateDer<'_>) -> Self {
        Self::reencode(original).unwrap_or_else(|| Self { der: (**original).into(), signed: None })
    }

    fn reencode(original: &[u8]) -> Option<Self> {
        let (mut parts, mut fields) = parse(original)?;
        let remaining;
        if is_version_1(&fields) {
            fields.insert(0, AnyRef::from_der(VERSION_3).ok()?);
        } else {
            let mut list = extensions(&fields)?;
            if !list.iter().any(|it| marks_ca(it) || is_critical_policy(it)) {
                return None;
            }
            list.retain(|it| !has_id(it, BASIC_CONSTRAINTS) && !is_critical_policy(it));
            remaining = list.to_der().ok()?;
            *fields.last_mut()? = AnyRef::new(EXTENSIONS, &remaining).ok()?;
        }
        let (seen, signed) = (fields.to_der().ok()?, parts.first()?.to_der().ok()?);
        parts[0] = AnyRef::from_der(&seen).ok()?;
        let der = parts.to_der().ok()?.into();
        Some(Self { der, signed: Some((seen, signed)) })
    }

    /// Adapts a signature algorithm to this certificate.
    pub(super) fn adapt(&self, inner: &'static dyn SignatureVerificationAlgorithm) -> Adapter<'_> {
        Adapter { inner, signed: self.signed.as_ref() }
    }
}

/// Returns whether a trusted certificate may issue others: it has `CA:TRUE`, or is of version 1,
/// which cannot say so.
pub(super) fn can_issue(certificate: &[u8]) -> bool {
    parse(certificate).is_some_and(|(_, fields)| {
        is_version_1(&fields)
            || extensions(&fields).is_some_and(|list| list.iter().any(|it| marks_ca(it)))
    })
}

/// Returns whether a certificate has no key usage, or one that allows signing certificates.
pub(super) fn may_sign(certificate: &[u8]) -> bool {
    // The content of a bit string begins with the number of unused bits.
    let allows = |usage: AnyRef<'_>| usage.value().get(1).is_some_and(|it| it & KEY_CERT_SIGN != 0);
    extension(certificate, KEY_USAGE).is_none_or(allows)
}

/// Returns how many intermediate CAs a certificate allows below it, if it sets a limit.
pub(super) fn path_length(certificate: &[u8]) -> Option<usize> {
    let constraints: Vec<AnyRef<'_>> =
        extension(certificate, BASIC_CONSTRAINTS)?.decode_as().ok()?;
    usize::try_from(constraints.get(1)?.decode_as::<u32>().ok()?).ok()
}

/// Returns the DNS names of a certificate, including those that are not valid host names.
pub(super) fn dns_names(certificate: &[u8]) -> impl Iterator<Item = &[u8]> {
    alternative_names(certificate, DNS_NAME)
}

/// Returns the IP addresses of a certificate.
pub(super) fn addresses(certificate: &[u8]) -> impl Iterator<Item = IpAddr> {
    alternative_names(certificate, IP_ADDRESS).filter_map(|bytes| {
        let version_4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
        version_4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
    })
}

fn alternative_names(certificate: &[u8], kind: Tag) -> impl Iterator<Item = &[u8]> {
    let names: Option<Vec<AnyRef<'_>>> =
        extension(certificate, SUBJECT_ALT_NAME).and_then(|names| names.decode_as().ok());
    names.into_iter().flatten().filter(move |name| name.tag() == kind).map(AnyRef::value)
}

/// Returns the value of an extension.
fn extension<'a>(certificate: &'a [u8], id: &[u8]) -> Option<AnyRef<'a>> {
    let found = extensions(&parse(certificate)?.1)?.into_iter().find(|it| has_id(it, id))?;
    AnyRef::from_der(found.last()?.value()).ok()
}

/// Returns the parts of a certificate, and the fields of the first, its `TBSCertificate`.
fn parse(certificate: &[u8]) -> Option<(Vec<AnyRef<'_>>, Vec<AnyRef<'_>>)> {
    let parts = Vec::<AnyRef<'_>>::from_der(certificate).ok()?;
    let fields = parts.first()?.decode_as().ok()?;
    Some((parts, fields))
}

fn is_version_1(fields: &[AnyRef<'_>]) -> bool {
    fields.len() == VERSION_1_FIELDS && fields[0].tag() == Tag::Integer
}

/// Returns the extensions, each as its identifier, optional critical flag and value.
fn extensions<'a>(fields: &[AnyRef<'a>]) -> Option<Vec<Vec<AnyRef<'a>>>> {
    let field = fields.last().filter(|field| field.tag() == EXTENSIONS)?;
    Vec::from_der(field.value()).ok()
}

fn has_id(extension: &[AnyRef<'_>], id: &[u8]) -> bool {
    extension.first().is_some_and(|it| it.value() == id)
}

/// No policy is ever required, so any is acceptable.
fn is_critical_policy(extension: &[AnyRef<'_>]) -> bool {
    has_id(extension, CERTIFICATE_POLICIES) && extension.len() == 3
}

fn marks_ca(extension: &[AnyRef<'_>]) -> bool {
    let flag = || {
        let constraints = Vec::<AnyRef<'_>>::from_der(extension.last()?.value()).ok()?;
        constraints.first()?.decode_as::<bool>().ok()
    };
    has_id(extension, BASIC_CONSTRAINTS) && flag() == Some(true)
}

/// A signature algorithm that verifies the original bytes in place of the re-encoded ones.
#[derive(Debug)]
pub(super) struct Adapter<'a> {
    inner: &'static dyn SignatureVerificationAlgorithm,
    signed: Option<&'a (Vec<u8>, Vec<u8>)>,
}

impl SignatureVerificationAlgorithm for Adapter<'_> {
    fn verify_signature(
        &self,
        public_key: &[u8],
        message: &[u8],
        signature: &[u8],
    ) -> Result<(), InvalidSignature> {
        // The re-encoded certificate has no basic constraints, so it cannot pass as an issuer.
        let message = match self.signed {
            Some((seen, signed)) if seen == message => signed,
            _ => message,
        };
        self.inner.verify_signature(public_key, message, signature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.inner.public_key_alg_id()
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.inner.signature_alg_id()
    }
}
