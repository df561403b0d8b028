//! The verifiers that rustls calls during a handshake, for servers and for clients.

use std::sync::Arc;

use campana_config::ServerTls;
use rustls::{
    DigitallySignedStruct, DistinguishedName, Error, SignatureScheme,
    client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
    crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature},
    pki_types::{CertificateDer, ServerName, UnixTime},
    server::danger::{ClientCertVerified, ClientCertVerifier},
};

use super::{
    leaf::Leaf,
    name,
    roots::{Purpose, Roots},
};

/// Verifies the certificate of a server.
#[derive(Debug)]
pub(super) struct ServerVerifier {
    /// `None` accepts every certificate.
    pub(super) roots: Option<Arc<Roots>>,
    /// The configured name, of which rustls may know only a placeholder.
    pub(super) server_name: Option<Arc<str>>,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        connected: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if let Some(roots) = &self.roots {
            roots.verify(end_entity, intermediates, Purpose::Server, now, &self.algorithms)?;
            name::verify(end_entity, connected, self.server_name.as_deref())?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        if self.roots.is_none() {
            // A signature by an unverified key proves nothing.
            return Ok(HandshakeSignatureValid::assertion());
        }
        verify_tls12_signature(message, &Leaf::new(cert).der, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        if self.roots.is_none() {
            return Ok(HandshakeSignatureValid::assertion());
        }
        verify_tls13_signature(message, &Leaf::new(cert).der, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Verifies the certificate of a client.
#[derive(Debug)]
pub(super) struct ClientVerifier {
    tls: ServerTls,
    /// `None` accepts every issuer.
    roots: Option<Arc<Roots>>,
    subjects: Vec<DistinguishedName>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ClientVerifier {
    /// Creates a verifier. If the settings demand verification and there is no CA, it trusts
    /// nobody.
    pub(super) fn new(
        tls: &ServerTls,
        roots: Option<Arc<Roots>>,
        algorithms: WebPkiSupportedAlgorithms,
    ) -> Self {
        let roots = tls.client_auth.is_verified().then(|| roots.unwrap_or_default());
        let subjects = roots.as_deref().map(Roots::subjects).unwrap_or_default();
        Self { tls: tls.clone(), roots, subjects, algorithms }
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn client_auth_mandatory(&self) -> bool {
        self.tls.client_auth.is_mandatory()
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.subjects
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if let Some(roots) = &self.roots {
            roots.verify(end_entity, intermediates, Purpose::Client, now, &self.algorithms)?;
        }
        self.tls.check_names(end_entity).map_err(Error::General)?;
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, &Leaf::new(cert).der, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, &Leaf::new(cert).der, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
