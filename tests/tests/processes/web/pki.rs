//! CAs and certificates generated per test, and a TLS client that presents and verifies them.

use std::{
    fs, io,
    net::{SocketAddr, TcpStream},
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::Arc,
    time::Duration,
};

use campana_tests::http::{self, Response};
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

    /// Creates a CA: `NAME.pem` and `NAME.key`.
    pub(crate) fn authority(&self, name: &str) {
        let subject = format!("/CN={name}");
        self.openssl(&["req", "-x509", "-days", "3650", "-subj", &subject], name, &[]);
    }

    /// Creates a certificate signed by a CA: `NAME.pem` and `NAME.key`.
    pub(crate) fn issue(&self, authority: &str, name: &str, names: &str) {
        let pem = format!("{authority}.pem");
        let key = format!("{authority}.key");
        let names = format!("subjectAltName={names}");
        let subject = format!("/CN={name}");
        let first = ["req", "-x509", "-days", "3650", "-subj", &subject, "-CA", &pem, "-CAkey"];
        let constraint = ["-addext", "basicConstraints=critical,CA:FALSE", "-addext", &names];
        self.openssl(&[&first[..], &[&*key]].concat(), name, &constraint);
    }

    fn openssl(&self, first: &[&str], name: &str, more: &[&str]) {
        let pem = format!("{name}.new");
        let key = format!("{name}.key.new");
        let output = Command::new("openssl")
            .current_dir(self.0)
            .args(first)
            .args(["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"])
            .args(["-out", &pem, "-keyout", &key])
            .args(more)
            .stdin(Stdio::null())
            .output()
            .expect("openssl is there");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        // Replace the files atomically, as certificate renewal tools do.
        fs::rename(self.path(&pem), self.path(&format!("{name}.pem"))).expect("it was made");
        fs::rename(self.path(&key), self.path(&format!("{name}.key"))).expect("it was made");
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
                let key = fs::read(self.path(&format!("{name}.key"))).expect("it was made");
                let key = PrivateKeyDer::from_pem_slice(&key).expect("a key");
                let chain = vec![self.certificate(name)];
                builder.with_client_auth_cert(chain, key).expect("they fit")
            }
        };
        made.alpn_protocols = protocols.iter().map(|name| name.as_bytes().to_vec()).collect();
        Client(Arc::new(made))
    }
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
