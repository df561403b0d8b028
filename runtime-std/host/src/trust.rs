//! TLS settings for clients and servers, built from the configured certificates, keys and CAs.

mod cache;
mod leaf;
mod name;
mod pem;
mod provider;
mod report;
mod roots;
pub(crate) mod system;
mod verify;

use std::{fs, sync::Arc};

use campana_base::event::Event;
use campana_client::{
    SecretSource,
    exchange::Signing,
    http::{TextSource, TlsConfig, TlsVersion},
};
use campana_config::{ClientAuth, RequiredFiles, ServerTls, TemplateFile};
use rustls::{
    ClientConfig, ServerConfig, SignatureScheme, SupportedProtocolVersion,
    sign::{CertifiedKey, SingleCertAndKey},
    version::{TLS12, TLS13},
};

pub(crate) use self::name::NameError;
use self::{
    cache::Cache,
    pem::{KeyPair, Pem},
    roots::Roots,
    verify::{ClientVerifier, ServerVerifier},
};
pub use self::{name::server_name, report::Report};
use crate::files;

/// The ALPN identifier of HTTP/1.1.
pub const HTTP1: &[u8] = b"http/1.1";

// The caches belong to the process: loading a configuration fills them, so that a file that breaks
// before its first use has a previous content, and all users of a file share one log line.
static CAS: Cache<TextSource, Pem, Roots> = Cache::new();
static KEY_PAIRS: Cache<(TextSource, SecretSource), KeyPair, CertifiedKey> = Cache::new();
static CLIENTS: Cache<(TlsConfig, Vec<Vec<u8>>), Parts, ClientConfig> = Cache::new();
static SERVERS: Cache<(ServerTls, Vec<Vec<u8>>), Parts, ServerConfig> = Cache::new();

/// Returns client settings that offer the ALPN protocols, best first. Reads the configured files
/// each time and may block. The `Arc` stays the same until one of them changes; a file that has
/// become unusable keeps its previous content.
pub fn client(
    tls: &TlsConfig,
    protocols: &[&[u8]],
    report: Report<'_>,
) -> Result<Arc<ClientConfig>, String> {
    let system_roots = uses_system_roots(tls).then(|| system::roots(report));
    client_with(system_roots, tls, protocols, report)
}

/// As [`client`], but returns `None` instead of reading a file.
pub fn client_from_memory(
    tls: &TlsConfig,
    protocols: &[&[u8]],
    report: Report<'_>,
) -> Option<Result<Arc<ClientConfig>, String>> {
    let is_file = |source: &Option<TextSource>| matches!(source, Some(TextSource::File(_)));
    if is_file(&tls.ca) || is_file(&tls.cert) || matches!(tls.key, Some(SecretSource::File(_))) {
        return None;
    }
    let system_roots = if uses_system_roots(tls) { Some(system::recent_roots()?) } else { None };
    Some(client_with(system_roots, tls, protocols, report))
}

const fn uses_system_roots(tls: &TlsConfig) -> bool {
    !tls.insecure_skip_verify && tls.ca.is_none()
}

fn client_with(
    system_roots: Option<Arc<Roots>>,
    tls: &TlsConfig,
    protocols: &[&[u8]],
    report: Report<'_>,
) -> Result<Arc<ClientConfig>, String> {
    let versions = versions(tls.min_version, tls.max_version)?;
    let ca = tls.ca.as_ref().filter(|_| !tls.insecure_skip_verify);
    let mut parts = Parts::current(ca, pair(tls), report)?;
    parts.roots = parts.roots.or(system_roots);
    let protocols: Vec<_> = protocols.iter().map(|name| name.to_vec()).collect();
    let key = (tls.clone(), protocols.clone());
    let build = |parts: &Parts| {
        let provider = provider::complete();
        let algorithms = provider.signature_verification_algorithms;
        let server_name = tls.server_name.clone();
        let verifier = ServerVerifier { roots: parts.roots.clone(), server_name, algorithms };
        let builder = ClientConfig::builder_with_provider(Arc::new(provider))
            .with_protocol_versions(&versions)
            .map_err(|e| e.to_string())?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier));
        let mut config = match parts.resolver() {
            Some(resolver) => builder.with_client_cert_resolver(resolver),
            None => builder.with_no_client_auth(),
        };
        config.alpn_protocols = protocols;
        Ok(config)
    };
    CLIENTS.current(key, Ok(parts), build, report)
}

/// Returns server settings that offer the ALPN protocols, best first. Reads and keeps files as
/// [`client`] does.
pub fn server(
    tls: &ServerTls,
    protocols: &[&[u8]],
    report: Report<'_>,
) -> Result<Arc<ServerConfig>, String> {
    let roots = Parts::current(tls.client_ca.as_ref(), None, report)?.roots;
    let own = Parts::current(None, Some((&tls.cert, &tls.key)), report)
        .map_err(|e| format!("unable to use the server certificate: {e}"))?;
    let protocols: Vec<_> = protocols.iter().map(|name| name.to_vec()).collect();
    let key = (tls.clone(), protocols.clone());
    let build = |parts: &Parts| {
        let mut config = build_server(tls, parts)?;
        config.alpn_protocols = protocols;
        Ok(config)
    };
    SERVERS.current(key, Ok(Parts { roots, ..own }), build, report)
}

/// Checks that the files that a configuration needs are usable, and reads its templates. Reports
/// secret files that are missing.
pub fn check_and_read_files(
    needs: &RequiredFiles,
    report: impl Fn(&Event),
) -> Result<Vec<TemplateFile>, String> {
    for path in &needs.secrets {
        // Some are pipes, which can be read only once.
        if let Err(err) = fs::metadata(path) {
            let err = err.to_string();
            report(&Event::FileReadFailed { path: path.clone(), err });
        }
    }
    for tls in &needs.tls {
        load(tls, &report).map_err(|e| format!("tls_config: {e}"))?;
    }
    for path in &needs.files {
        files::read(path)?;
    }
    files::glob(&needs.globs)
}

/// Signs a JWT client assertion.
pub fn sign(signing: &Signing) -> Result<Vec<u8>, String> {
    let scheme = match &*signing.algorithm {
        "RS384" => SignatureScheme::RSA_PKCS1_SHA384,
        "RS512" => SignatureScheme::RSA_PKCS1_SHA512,
        _ => SignatureScheme::RSA_PKCS1_SHA256,
    };
    let key = Pem::new("client_certificate_key", signing.key.expose()).key()?;
    let signer = key.choose_scheme(&[scheme]).ok_or("client_certificate_key is not an RSA key")?;
    signer.sign(signing.input.as_bytes()).map_err(|e| e.to_string())
}

/// Checks a client's files without falling back to their previous content, and caches them.
fn load(tls: &TlsConfig, report: Report<'_>) -> Result<(), String> {
    if let Some(source) = &tls.ca {
        let pem = Pem::read("CA", source)?;
        if !tls.insecure_skip_verify {
            let roots = Roots::parse(&pem)?;
            CAS.current(source.clone(), Ok(pem), |_| Ok(roots), report)?;
        }
    }
    if let Some((cert, key)) = pair(tls) {
        let pair = KeyPair::read(cert, key)?;
        let parsed = pair.parse()?;
        KEY_PAIRS.current((cert.clone(), key.clone()), Ok(pair), |_| Ok(parsed), report)?;
    }
    Ok(())
}

fn pair(tls: &TlsConfig) -> Option<(&TextSource, &SecretSource)> {
    tls.cert.as_ref().zip(tls.key.as_ref())
}

/// The parsed CA and key pair of one side of a connection. Compared by identity.
struct Parts {
    roots: Option<Arc<Roots>>,
    pair: Option<Arc<CertifiedKey>>,
}

impl Parts {
    /// Reads both. Each falls back on its own, so a broken key does not hold back a new CA.
    fn current(
        ca: Option<&TextSource>,
        pair: Option<(&TextSource, &SecretSource)>,
        report: Report<'_>,
    ) -> Result<Self, String> {
        let roots = ca.map(|ca| CAS.current(ca.clone(), Pem::read("CA", ca), Roots::parse, report));
        let pair = pair.map(|(cert, key)| {
            let read = KeyPair::read(cert, key);
            KEY_PAIRS.current((cert.clone(), key.clone()), read, KeyPair::parse, report)
        });
        Ok(Self { roots: roots.transpose()?, pair: pair.transpose()? })
    }

    fn resolver(&self) -> Option<Arc<SingleCertAndKey>> {
        self.pair.clone().map(|pair| Arc::new(pair.into()))
    }
}

impl PartialEq for Parts {
    fn eq(&self, other: &Self) -> bool {
        let addresses =
            |it: &Self| (it.roots.as_ref().map(Arc::as_ptr), it.pair.as_ref().map(Arc::as_ptr));
        addresses(self) == addresses(other)
    }
}

fn build_server(tls: &ServerTls, parts: &Parts) -> Result<ServerConfig, String> {
    let provider = provider::restricted(tls);
    let algorithms = provider.signature_verification_algorithms;
    let builder = ServerConfig::builder_with_provider(Arc::new(provider))
        .with_protocol_versions(&versions(tls.min_version, tls.max_version)?)
        .map_err(|e| format!("cipher_suites, curve_preferences and max_version conflict: {e}"))?;
    let builder = match tls.client_auth {
        ClientAuth::None => builder.with_no_client_auth(),
        _ => {
            let verifier = ClientVerifier::new(tls, parts.roots.clone(), algorithms);
            builder.with_client_cert_verifier(Arc::new(verifier))
        }
    };
    let resolver = parts.resolver().ok_or("a server needs a certificate and a key")?;
    Ok(builder.with_cert_resolver(resolver))
}

/// Returns the supported versions between the configured bounds.
fn versions(
    min: Option<TlsVersion>,
    max: Option<TlsVersion>,
) -> Result<Vec<&'static SupportedProtocolVersion>, String> {
    let min = min.unwrap_or(TlsVersion::Tls12);
    let max = max.unwrap_or(TlsVersion::Tls13);
    let allowed: Vec<_> = [(TlsVersion::Tls13, &TLS13), (TlsVersion::Tls12, &TLS12)]
        .into_iter()
        .filter_map(|(name, version)| (min..=max).contains(&name).then_some(version))
        .collect();
    if allowed.is_empty() {
        return Err(format!(
            "no usable TLS version with max_version {}: campana does not support TLS 1.0 and 1.1",
            max.as_str()
        ));
    }
    Ok(allowed)
}
