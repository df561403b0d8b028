//! A set of trusted certificates, and the verification of a chain against it.

use std::{ptr, sync::Arc};

use rustls::{
    CertificateError, DistinguishedName, Error, OtherError,
    crypto::WebPkiSupportedAlgorithms,
    pki_types::{CertificateDer, SignatureVerificationAlgorithm, TrustAnchor, UnixTime},
};
use webpki::{
    EndEntityCert, ExtendedKeyUsageValidator, KeyPurposeId, KeyPurposeIdIter, VerifiedPath,
    anchor_from_trusted_cert,
};

use super::{
    leaf::{self, Leaf},
    pem::Pem,
};

/// Trusted certificates. As in Go, a peer may present one of them, or a chain that leads to one.
#[derive(Debug, Default)]
pub(super) struct Roots {
    certificates: Vec<CertificateDer<'static>>,
    issuers: Vec<TrustAnchor<'static>>,
    /// For each issuer, the index of its certificate.
    issuer_indexes: Vec<usize>,
}

impl Roots {
    /// Collects certificates, without duplicates and malformed ones.
    pub(super) fn new<'a>(given: impl IntoIterator<Item = &'a CertificateDer<'static>>) -> Self {
        let mut roots = Self::default();
        for certificate in given {
            let Ok(anchor) = anchor_from_trusted_cert(certificate) else { continue };
            if !roots.certificates.contains(certificate) {
                if leaf::can_issue(certificate) {
                    roots.issuers.push(anchor.to_owned());
                    roots.issuer_indexes.push(roots.certificates.len());
                }
                roots.certificates.push(certificate.clone());
            }
        }
        roots
    }

    /// Parses a configured CA.
    pub(super) fn parse(pem: &Pem) -> Result<Self, String> {
        let roots = Self::new(&pem.bundle()?);
        if roots.certificates.is_empty() {
            return Err(format!("{} does not contain a valid X.509 certificate", pem.origin));
        }
        Ok(roots)
    }

    /// Returns the subjects, by which a client selects its certificate.
    pub(super) fn subjects(&self) -> Vec<DistinguishedName> {
        let anchors = self.certificates.iter().flat_map(anchor_from_trusted_cert);
        anchors.map(|anchor| DistinguishedName::in_sequence(&anchor.subject)).collect()
    }

    /// Verifies the dates, the purpose and the issuers of a peer's certificate, but not its name.
    pub(super) fn verify(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        purpose: Purpose,
        now: UnixTime,
        algorithms: &WebPkiSupportedAlgorithms,
    ) -> Result<(), Error> {
        let leaf = Leaf::new(certificate);
        let parsed = EndEntityCert::try_from(&leaf.der).map_err(convert)?;
        let adapted: Vec<_> = algorithms.all.iter().map(|inner| leaf.adapt(*inner)).collect();
        let adapted: Vec<&dyn SignatureVerificationAlgorithm> =
            adapted.iter().map(|algorithm| algorithm as _).collect();
        let check_path = |path: &VerifiedPath<'_>| self.check_issuers(path, purpose, now);
        let check = |issuers, chain| {
            parsed
                .verify_for_usage(&adapted, issuers, chain, now, purpose, None, Some(&check_path))
                .map(drop)
        };
        if !self.certificates.iter().any(|trusted| trusted == certificate) {
            return check(&self.issuers, intermediates).map_err(convert);
        }
        // A trusted certificate needs no issuer, and webpki looks for one only after every check
        // of the certificate itself has passed.
        match check(&[], &[]) {
            Err(webpki::Error::UnknownIssuer) => Ok(()),
            result => result.map_err(convert),
        }
    }

    /// Creates the checks of Go that webpki leaves out: the key usage of all issuers, and the
    /// dates, the purpose and the path length of the trusted one.
    #[allow(deprecated, reason = "see `Purpose::validate`")]
    fn check_issuers(
        &self,
        path: &VerifiedPath<'_>,
        purpose: Purpose,
        now: UnixTime,
    ) -> Result<(), webpki::Error> {
        use webpki::Error as Pki;
        let index = self.issuers.iter().position(|issuer| ptr::eq(issuer, path.anchor()));
        let root = &self.certificates[self.issuer_indexes[index.ok_or(Pki::UnknownIssuer)?]];
        if !leaf::may_sign(root)
            || path.intermediate_certificates().any(|it| !leaf::may_sign(&it.der()))
        {
            return Err(Pki::EndEntityUsedAsCa);
        }
        if leaf::path_length(root).is_some_and(|max| path.intermediate_certificates().count() > max)
        {
            return Err(Pki::PathLenConstraintViolated);
        }
        // As for a trusted peer, these checks come before the search for an issuer.
        let root = Leaf::new(root);
        let Ok(root) = EndEntityCert::try_from(&root.der) else { return Ok(()) };
        match root.verify_for_usage(&[], &[], &[], now, purpose, None, None) {
            Err(
                error @ (Pki::CertExpired { .. }
                | Pki::CertNotValidYet { .. }
                | Pki::RequiredEkuNotFound),
            ) => Err(error),
            _ => Ok(()),
        }
    }
}

/// The extended key usage that a chain must allow.
#[derive(Clone, Copy)]
pub(super) enum Purpose {
    Server,
    Client,
}

impl ExtendedKeyUsageValidator for Purpose {
    #[allow(deprecated, reason = "the variant that replaces it has no public constructor")]
    fn validate(&self, listed: KeyPurposeIdIter<'_, '_>) -> Result<(), webpki::Error> {
        // The object identifiers of anyExtendedKeyUsage, serverAuth and clientAuth.
        let any = KeyPurposeId::new(&[0x55, 0x1d, 0x25, 0]);
        let required = KeyPurposeId::new(match self {
            Self::Server => &[0x2b, 6, 1, 5, 5, 7, 3, 1],
            Self::Client => &[0x2b, 6, 1, 5, 5, 7, 3, 2],
        });
        let listed = listed.collect::<Result<Vec<_>, _>>()?;
        if listed.is_empty() || listed.contains(&required) || listed.contains(&any) {
            return Ok(());
        }
        Err(webpki::Error::RequiredEkuNotFound)
    }
}

/// Converts to the error from which rustls derives its alert and message.
#[allow(deprecated, reason = "see `Purpose::validate`")]
fn convert(error: webpki::Error) -> Error {
    use webpki::Error as Pki;
    Error::InvalidCertificate(match error {
        Pki::CertExpired { time, not_after } => {
            CertificateError::ExpiredContext { time, not_after }
        }
        Pki::CertNotValidYet { time, not_before } => {
            CertificateError::NotValidYetContext { time, not_before }
        }
        Pki::UnknownIssuer => CertificateError::UnknownIssuer,
        Pki::InvalidSignatureForPublicKey => CertificateError::BadSignature,
        Pki::RequiredEkuNotFound => CertificateError::InvalidPurpose,
        Pki::UnsupportedSignatureAlgorithmContext(_) => {
            CertificateError::UnsupportedSignatureAlgorithm
        }
        other => CertificateError::Other(OtherError(Arc::new(other))),
    })
}
