//! Peer certificates that Go accepts and webpki refuses for their form alone: X.509 version 1, and
//! end-entity certificates with `CA:TRUE`.
//!
//! Such a certificate is re-encoded as a plain version 3 certificate, so that webpki still makes
//! every check. The issuer's signature is verified over the original bytes.

use der::{Decode as _, Encode as _, Tag, TagNumber, Tagged as _, asn1::AnyRef};
use rustls::pki_types::{
    AlgorithmIdentifier, CertificateDer, InvalidSignature, SignatureVerificationAlgorithm,
};

/// The `version` field of a version 3 certificate.
const VERSION_3: &[u8] = &[0xa0, 3, 2, 1, 2];

/// The number of fields that a version 1 certificate has: no version and no extensions.
const VERSION_1_FIELDS: usize = 6;

const EXTENSIONS: Tag = Tag::ContextSpecific { constructed: true, number: TagNumber::N3 };

/// The object identifier 2.5.29.19.
const BASIC_CONSTRAINTS: &[u8] = &[0x55, 0x1d, 0x13];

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
            if !list.iter().any(|extension| marks_ca(extension)) {
                return None;
            }
            list.retain(|extension| !is_basic_constraints(extension));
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

fn is_basic_constraints(extension: &[AnyRef<'_>]) -> bool {
    extension.first().is_some_and(|id| id.value() == BASIC_CONSTRAINTS)
}

fn marks_ca(extension: &[AnyRef<'_>]) -> bool {
    let flag = || {
        let constraints = Vec::<AnyRef<'_>>::from_der(extension.last()?.value()).ok()?;
        constraints.first()?.decode_as::<bool>().ok()
    };
    is_basic_constraints(extension) && flag() == Some(true)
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
