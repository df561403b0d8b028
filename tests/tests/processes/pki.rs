//! CAs and certificates generated per test, and a TLS client that presents and verifies them.

use std::{
    fs, io,
    net::{SocketAddr, TcpStream},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use campana_tests::http::{self, Response};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, IsCa, Issuer, KeyPair, SanType,
};
use rustls::{
    ClientConfig, ClientConnection, RootCertStore, StreamOwned, SupportedProtocolVersion,
    crypto::aws_lc_rs,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _},
};

/// The timeout for connecting, writing and reading.
const TIMEOUT: Duration = Duration::from_secs(20);

/// A directory with certificates.
pub(crate) struct Pki<'a>(pub(crate) &'a Path);

impl Pki<'_> {
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.join(name)
    }

    /// Creates a CA, which is also a certificate for 127.0.0.1: `NAME.pem` and `NAME.key`.
    pub(crate) fn authority(&self, name: &str) {
        let mut params = params(name, &["127.0.0.1"]);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().expect("a key");
        self.write(name, params.self_signed(&key).expect("a certificate").der(), &key);
    }

    /// Creates a certificate for IP addresses, DNS names and URIs: `NAME.pem` and `NAME.key`.
    pub(crate) fn issue(&self, authority: &str, name: &str, names: &[&str]) {
        let signer = KeyPair::try_from(&self.key(authority)).expect("a supported key");
        let issuer = Issuer::new(params(authority, &[]), signer);
        let key = KeyPair::generate().expect("a key");
        let certificate = params(name, names).signed_by(&key, &issuer).expect("a certificate");
        self.write(name, certificate.der(), &key);
    }

    /// Replaces the files atomically, as certificate renewal tools do.
    fn write(&self, name: &str, certificate: &[u8], key: &KeyPair) {
        for (extension, label, der) in
            [("pem", "CERTIFICATE", certificate), ("key", "PRIVATE KEY", key.serialized_der())]
        {
            let lines: String = der.chunks(48).map(|line| STANDARD.encode(line) + "\n").collect();
            let pem = format!("-----BEGIN {label}-----\n{lines}-----END {label}-----\n");
            fs::write(self.path("new"), pem).expect("the directory is writable");
            fs::rename(self.path("new"), self.path(&format!("{name}.{extension}"))).expect("moved");
        }
    }

    fn key(&self, name: &str) -> PrivateKeyDer<'static> {
        PrivateKeyDer::from_pem_file(self.path(&format!("{name}.key"))).expect("a key")
    }

    pub(crate) fn certificate(&self, name: &str) -> CertificateDer<'static> {
        let pem = fs::read(self.path(&format!("{name}.pem"))).expect("it was made");
        CertificateDer::from_pem_slice(&pem).expect("a certificate")
    }

    /// Creates a client that trusts the CA `ca` and optionally presents a certificate.
    pub(crate) fn client(&self, shown: Option<&str>) -> Client {
        let versions = [&rustls::version::TLS13, &rustls::version::TLS12];
        self.client_of(shown, &versions, &[])
    }

    pub(crate) fn client_of(
        &self,
        shown: Option<&str>,
        versions: &[&'static SupportedProtocolVersion],
        protocols: &[&str],
    ) -> Client {
        let mut roots = RootCertStore::empty();
        roots.add(self.certificate("ca")).expect("a root");
        let builder = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
            .with_protocol_versions(versions)
            .expect("versions")
            .with_root_certificates(roots);
        let mut made = match shown {
            None => builder.with_no_client_auth(),
            Some(name) => {
                let chain = vec![self.certificate(name)];
                builder.with_client_auth_cert(chain, self.key(name)).expect("they fit")
            }
        };
        made.alpn_protocols = protocols.iter().map(|name| name.as_bytes().to_vec()).collect();
        Client(Arc::new(made))
    }
}

fn params(subject: &str, names: &[&str]) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::ExplicitNoCa;
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, subject);
    params.subject_alt_names.extend(names.iter().map(|name| match name.parse() {
        Ok(address) => SanType::IpAddress(address),
        Err(_) if name.contains("://") => SanType::URI(name.parse().expect("ASCII")),
        Err(_) => SanType::DnsName(name.parse().expect("ASCII")),
    }));
    params
}

/// An HTTPS client.
pub(crate) struct Client(Arc<ClientConfig>);

pub(crate) type Connection = StreamOwned<ClientConnection, TcpStream>;

impl Client {
    /// Returns the TLS configuration.
    pub(crate) fn settings(&self) -> Arc<ClientConfig> {
        self.0.clone()
    }

    /// Connects, and completes the client's side of the TLS handshake.
    pub(crate) fn connect(&self, to: SocketAddr) -> io::Result<Connection> {
        let stream = TcpStream::connect_timeout(&to, TIMEOUT)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.set_write_timeout(Some(TIMEOUT))?;
        let name = to.ip().into();
        let session = ClientConnection::new(self.0.clone(), name).map_err(io::Error::other)?;
        let mut connection = StreamOwned::new(session, stream);
        while connection.conn.is_handshaking() {
            connection.conn.complete_io(&mut connection.sock)?;
        }
        Ok(connection)
    }

    /// Makes a request. Each line of `headers` must end with CRLF.
    pub(crate) fn ask(&self, to: SocketAddr, line: &str, headers: &str) -> io::Result<Response> {
        let text = format!("{line} HTTP/1.1\r\nHost: {to}\r\nConnection: close\r\n{headers}\r\n");
        http::round_trip(&mut self.connect(to)?, text.as_bytes())
    }

    /// Returns the status of a health check, or the connection error.
    pub(crate) fn status(&self, to: SocketAddr) -> Result<u16, String> {
        let response = self.ask(to, "GET /-/healthy", "");
        response.map(|response| response.status).map_err(|e| e.to_string())
    }
}
