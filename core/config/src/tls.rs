//! Server TLS settings, and the file of `--cluster.tls-config`, which configures TLS for gossip.

mod names;

use alloc::{borrow::ToOwned as _, format, string::String, sync::Arc, vec::Vec};

use campana_base::event::Event;
use campana_client::{
    Secret, SecretSource,
    http::{TextSource, TlsConfig, TlsVersion, read as http},
    schema::{Context, keys},
};
use campana_labels::Mode;
use campana_yaml::{Abort, Cursor, Log, Problem};

use crate::{ConfigError, Origin, invisible, source::file_problem};

/// The TLS settings of gossip.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GossipTls {
    /// The settings for connections from peers.
    pub server: ServerTls,
    /// The settings for connections to peers.
    pub client: TlsConfig,
}

/// The TLS settings of a server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerTls {
    /// Its certificate.
    pub cert: TextSource,
    /// Its key.
    pub key: SecretSource,
    /// The CAs that verify client certificates; always set if the policy verifies them.
    pub client_ca: Option<TextSource>,
    /// Whether clients need a certificate.
    pub client_auth: ClientAuth,
    /// The SANs of which a client certificate must have one; empty allows any.
    pub client_allowed_sans: Vec<Arc<str>>,
    /// The allowed suites, by Go's names; empty means the defaults. The list restricts TLS 1.2
    /// only, so one with nothing but TLS 1.3 suites turns TLS 1.2 off.
    pub cipher_suites: Vec<Arc<str>>,
    /// The key exchange groups, by Go's names; empty means the defaults.
    pub curves: Vec<Arc<str>>,
    /// The configured cipher suites and groups that campana does not support.
    pub unspoken: Vec<Arc<str>>,
    /// The minimum TLS version; TLS 1.2 unless configured.
    pub min_version: Option<TlsVersion>,
    /// The maximum TLS version.
    pub max_version: Option<TlsVersion>,
}

/// The policy for client certificates.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ClientAuth {
    /// No certificate is requested.
    #[default]
    None,
    /// A certificate is requested, but neither required nor verified.
    Request,
    /// A certificate is required, but not verified.
    RequireAny,
    /// A certificate is optional, and verified if presented.
    VerifyIfGiven,
    /// A certificate is required and verified.
    Require,
}

impl GossipTls {
    /// Returns whether only a peer with a verified certificate can connect.
    pub fn verifies_clients(&self) -> bool {
        self.server.client_auth == ClientAuth::Require
    }
}

impl ClientAuth {
    /// Returns whether a client without a certificate is refused.
    pub fn is_mandatory(self) -> bool {
        matches!(self, Self::RequireAny | Self::Require)
    }

    /// Returns whether client certificates are verified against the CAs.
    pub fn is_verified(self) -> bool {
        matches!(self, Self::VerifyIfGiven | Self::Require)
    }
}

impl ServerTls {
    /// Returns a warning about the configured suites and versions that campana does not support.
    pub fn event(&self) -> Option<Event> {
        let mut settings = Vec::new();
        let mut reasons = Vec::new();
        if !self.unspoken.is_empty() {
            settings.push(self.unspoken.join(", "));
            let used = match &self.cipher_suites[..] {
                [] => "TLS 1.3".to_owned(),
                suites => suites.join(", "),
            };
            reasons.push(format!("{OLD_SUITES}; using: {used}"));
        }
        if let Some(min) = self.min_version.filter(|min| *min < TlsVersion::Tls12) {
            settings.push(format!("min_version: {}", min.as_str()));
            reasons.push(format!("{}; clients must offer TLS 1.2", http::OLD_VERSIONS));
        }
        let event =
            Event::SettingIgnored { setting: settings.join(", "), reason: reasons.join("; ") };
        (!settings.is_empty()).then_some(event)
    }

    /// Returns the user that a DER-encoded client certificate names: the subject's common name, or
    /// else the first subject alternative name.
    pub fn user_name(certificate: &[u8]) -> Option<String> {
        names::common(certificate).or_else(|| names::alternative(certificate).into_iter().next())
    }

    /// Checks the subject alternative names of a DER-encoded client certificate.
    ///
    /// # Errors
    /// The certificate has none of the allowed names.
    pub fn check_names(&self, certificate: &[u8]) -> Result<(), String> {
        let allowed = &self.client_allowed_sans;
        let names = names::alternative(certificate);
        let fits = |name: &String| allowed.iter().any(|allowed| **allowed == **name);
        if allowed.is_empty() || names.iter().any(fits) {
            return Ok(());
        }
        let allowed = allowed.join(" ");
        Err(format!("could not find allowed SANs in client cert, found: [{allowed}]"))
    }
}

/// Reads the TLS settings of gossip.
///
/// # Errors
/// The file is invalid (see [`load`](crate::load())), lacks a section, or requires a feature that
/// this version does not support.
pub fn gossip_tls(text: &[u8], origin: &Origin<'_>) -> Result<GossipTls, ConfigError> {
    invisible::read(text, |text| read(text, origin))
        .map_err(|problems| ConfigError { file: origin.file.to_owned(), problems })
}

keys! {
    /// The top level of the file of `--cluster.tls-config`, which makes cluster members gossip over
    /// TLS.
    pub(super) GossipTlsKey as "cluster_tls_config" {
        /// TLS settings of connections from peers.
        TlsServerConfig = "tls_server_config": ServerTlsKey => required(),
        /// TLS settings of connections to peers.
        TlsClientConfig = "tls_client_config": TlsConfig => required(),
    }
}

fn read(text: &str, origin: &Origin<'_>) -> Result<GossipTls, Vec<Problem>> {
    let one = |problem| Vec::from([problem]);
    let root = campana_yaml::load(text).map_err(one)?;
    let context = Context::new(Mode::Utf8, origin.directory);
    let log = Log::default();
    let mut server = None;
    let mut client = None;
    if let Some(root) = &root {
        let read = Cursor::root(root, &log).section(|key: GossipTlsKey, at| {
            if at.node.is_null() {
                return Ok(());
            }
            match key {
                GossipTlsKey::TlsServerConfig => server = Some(read_server(&at, &context)?),
                GossipTlsKey::TlsClientConfig => client = Some(http::read_tls(&at, &context)?),
            }
            Ok(())
        });
        read.map_err(|Abort(problem)| one(*problem))?;
    }
    let problems = log.into_inner();
    if !problems.is_empty() {
        return Err(problems);
    }
    let missing =
        |name| one(file_problem(format!("missing '{name}' entry in the TLS configuration")));
    Ok(GossipTls {
        server: server.ok_or_else(|| missing("tls_server_config"))?,
        client: client.ok_or_else(|| missing("tls_client_config"))?,
    })
}

keys! {
    /// TLS settings of a server. A certificate and its key are required.
    pub(super) ServerTlsKey as "tls_server_config" {
        /// Server certificate chain in PEM format.
        Cert = "cert": "string",
        /// File that contains the value of `cert`. Set only one of the two.
        CertFile = "cert_file": "path",
        /// Private key in PEM format.
        Key = "key": "secret",
        /// File that contains the value of `key`. Set only one of the two.
        KeyFile = "key_file": "path",
        /// CA certificates in PEM format that verify clients. Required by the policies that verify.
        ClientCa = "client_ca": "string",
        /// File that contains the value of `client_ca`. Set only one of the two.
        ClientCaFile = "client_ca_file": "path",
        /// Policy for client certificates (mutual TLS).
        ClientAuthType = "client_auth_type": "string" => or("NoClientCert").one_of(&[
            "NoClientCert",
            "RequestClientCert",
            "RequireAnyClientCert",
            "VerifyClientCertIfGiven",
            "RequireAndVerifyClientCert",
        ]),
        /// Subject alternative names, one of which a client certificate must have.
        ClientAllowedSans = "client_allowed_sans": ["string"],
        /// Minimum TLS version. campana never uses a version below 1.2.
        MinVersion = "min_version": "string" => or("TLS12").one_of(TlsVersion::NAMES),
        /// Maximum TLS version. A version below 1.2 is rejected.
        MaxVersion = "max_version": "string" => or("TLS13").one_of(TlsVersion::NAMES),
        /// Allowed TLS 1.2 cipher suites, by their IANA names. CBC suites and RSA key exchange are
        /// dropped with a warning; a list of only those is rejected.
        CipherSuites = "cipher_suites": ["string"],
        /// Allowed key exchange groups: `X25519`, `X25519MLKEM768`, `CurveP256`, `CurveP384`,
        /// `CurveP521`.
        CurvePreferences = "curve_preferences": ["string"],
        /// Accepted, but has no effect.
        PreferServerCipherSuites = "prefer_server_cipher_suites": "boolean",
    }
}

fn read_server(at: &Cursor<'_>, context: &Context<'_>) -> Result<ServerTls, Abort> {
    let value = |at: &Cursor<'_>| at.text().filter(|text| !text.is_empty()).map(Arc::<str>::from);
    let inline = |at: &Cursor<'_>| value(at).map(TextSource::Inline);
    let file = |at: &Cursor<'_>| value(at).map(|path| TextSource::File(context.join(&path).into()));
    let mut certs = Vec::new();
    let mut keys = Vec::new();
    let mut cas = Vec::new();
    let mut client_auth = ClientAuth::None;
    let mut min_version = None;
    let mut max_version = None;
    let mut cipher_suites = Vec::new();
    let mut curves = Vec::new();
    let mut sans = Vec::new();
    let mut unspoken = Vec::new();
    at.section(|key: ServerTlsKey, at| {
        match key {
            ServerTlsKey::Cert => certs.extend(inline(&at)),
            ServerTlsKey::CertFile => certs.extend(file(&at)),
            ServerTlsKey::Key => {
                keys.extend(value(&at).map(|key| SecretSource::Inline(Secret::new(&*key))))
            }
            ServerTlsKey::KeyFile => {
                keys.extend(value(&at).map(|path| SecretSource::File(context.join(&path).into())));
            }
            ServerTlsKey::ClientCa => cas.extend(inline(&at)),
            ServerTlsKey::ClientCaFile => cas.extend(file(&at)),
            ServerTlsKey::ClientAuthType => client_auth = read_auth(&at)?,
            ServerTlsKey::MinVersion => min_version = http::version(&at)?,
            ServerTlsKey::MaxVersion => max_version = http::version(&at)?,
            // Go ignores the preference too.
            ServerTlsKey::PreferServerCipherSuites => drop(at.boolean()),
            ServerTlsKey::CipherSuites => cipher_suites = SUITES.read(&at, &mut unspoken)?,
            ServerTlsKey::CurvePreferences => curves = CURVES.read(&at, &mut unspoken)?,
            ServerTlsKey::ClientAllowedSans => {
                let list = at.texts().unwrap_or_default();
                sans = list.iter().filter_map(|item| item.text().map(Arc::from)).collect();
            }
        }
        Ok(())
    })?;
    if cipher_suites.is_empty() && !unspoken.is_empty() && min_version != Some(TlsVersion::Tls13) {
        let (listed, known) = (unspoken.join(", "), SUITES.supported.join(", "));
        let text = format!("no supported cipher suite in [{listed}]: {OLD_SUITES}; use {known}");
        return Err(at.fail(text));
    }
    if let Some(max) = max_version.filter(|max| *max < TlsVersion::Tls12) {
        let (max, cause) = (max.as_str(), http::OLD_VERSIONS);
        return Err(at.fail(format!("no usable TLS version with max_version {max}: {cause}")));
    }
    let wrong = if certs.len() > 1 || keys.len() > 1 || cas.len() > 1 {
        "at most one of cert and cert_file, of key and key_file, and of client_ca and \
         client_ca_file may be set"
    } else if certs.is_empty() {
        "missing one of cert or cert_file"
    } else if keys.is_empty() {
        "missing one of key or key_file"
    } else if client_auth == ClientAuth::None && !cas.is_empty() {
        "Client CA's have been configured without a Client Auth Policy"
    } else if client_auth.is_verified() && cas.is_empty() {
        "client_auth_type verifies client certificates, but no CA is set; add client_ca_file"
    } else if matches!((min_version, max_version), (Some(min), Some(max)) if max < min) {
        "max_version is lower than min_version"
    } else {
        let (Some(cert), Some(key)) = (certs.pop(), keys.pop()) else {
            return Err(at.fail("missing certificate"));
        };
        let client_ca = cas.pop();
        return Ok(ServerTls {
            cert,
            key,
            client_ca,
            client_auth,
            client_allowed_sans: sans,
            cipher_suites,
            curves,
            unspoken,
            min_version,
            max_version,
        });
    };
    Err(at.fail(wrong))
}

/// The values that a list of cipher suites or curves may contain.
struct KnownNames {
    what: &'static str,
    supported: &'static [&'static str],
    /// The values that Alertmanager supports and campana does not implement.
    unsupported: &'static [&'static str],
}

/// Why the suites in `SUITES.unsupported` cannot be used.
const OLD_SUITES: &str = "campana does not support CBC suites and RSA key exchange";

/// The cipher suites, by Go's names.
const SUITES: KnownNames = KnownNames {
    what: "cipher suite",
    supported: &[
        "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
        "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
        "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
        "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
        "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
        "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
        "TLS_AES_128_GCM_SHA256",
        "TLS_AES_256_GCM_SHA384",
        "TLS_CHACHA20_POLY1305_SHA256",
    ],
    unsupported: &[
        "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
        "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
        "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
        "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
        "TLS_RSA_WITH_AES_128_CBC_SHA",
        "TLS_RSA_WITH_AES_128_GCM_SHA256",
        "TLS_RSA_WITH_AES_256_CBC_SHA",
        "TLS_RSA_WITH_AES_256_GCM_SHA384",
    ],
};

/// The key exchange groups, by Go's names.
const CURVES: KnownNames = KnownNames {
    what: "curve",
    supported: &["X25519", "CurveP256", "CurveP384", "CurveP521", "X25519MLKEM768"],
    unsupported: &[],
};

impl KnownNames {
    fn read(&self, at: &Cursor<'_>, unspoken: &mut Vec<Arc<str>>) -> Result<Vec<Arc<str>>, Abort> {
        let mut accepted = Vec::new();
        for item in at.texts().unwrap_or_default() {
            let text = item.text().unwrap_or_default();
            if self.supported.contains(&text) {
                accepted.push(Arc::from(text));
            } else if self.unsupported.contains(&text) {
                unspoken.push(Arc::from(text));
            } else {
                let what = self.what;
                let known = self.supported.join(", ");
                let text = format!("{what} {text:?} is not supported; use one of {known}");
                return Err(item.fail(text));
            }
        }
        Ok(accepted)
    }
}

/// Reads the settings of a server for which TLS is optional. Returns `None`, which means plain
/// text, if no certificate setting is given.
///
/// # Errors
/// A value is invalid; parsing stops at the first one.
pub(super) fn read_optional_server(
    at: &Cursor<'_>,
    context: &Context<'_>,
) -> Result<Option<ServerTls>, Abort> {
    let mut is_wanted = !matches!(at.node.value, campana_yaml::Value::Map(_));
    at.section(|key: ServerTlsKey, at| {
        let enables_tls = match key {
            ServerTlsKey::Cert
            | ServerTlsKey::CertFile
            | ServerTlsKey::Key
            | ServerTlsKey::KeyFile
            | ServerTlsKey::ClientCa
            | ServerTlsKey::ClientCaFile
            | ServerTlsKey::ClientAuthType => true,
            ServerTlsKey::ClientAllowedSans
            | ServerTlsKey::MinVersion
            | ServerTlsKey::MaxVersion
            | ServerTlsKey::CipherSuites
            | ServerTlsKey::CurvePreferences
            | ServerTlsKey::PreferServerCipherSuites => false,
        };
        is_wanted |= enables_tls && at.node.text() != Some("");
        Ok(())
    })?;
    if is_wanted { read_server(at, context).map(Some) } else { Ok(None) }
}

fn read_auth(at: &Cursor<'_>) -> Result<ClientAuth, Abort> {
    Ok(match at.text().unwrap_or_default() {
        "" | "NoClientCert" => ClientAuth::None,
        "RequestClientCert" => ClientAuth::Request,
        "VerifyClientCertIfGiven" => ClientAuth::VerifyIfGiven,
        "RequireAndVerifyClientCert" => ClientAuth::Require,
        "RequireAnyClientCert" | "RequireClientCert" => ClientAuth::RequireAny,
        other => return Err(at.fail(format!("invalid ClientAuth: {other}"))),
    })
}

#[cfg(test)]
mod tests {
    use alloc::string::{String, ToString as _};

    use super::*;

    fn error(text: &str) -> String {
        let origin = Origin { file: "f", directory: "d" };
        gossip_tls(text.as_bytes(), &origin).expect_err("it is refused").to_string()
    }

    #[test]
    fn both_sides_are_read() {
        let text = "tls_server_config: {cert_file: a, key_file: /b, client_ca_file: c, \
                    client_auth_type: VerifyClientCertIfGiven, min_version: TLS13}\n\
                    tls_client_config: {ca_file: e, server_name: n}";
        let origin = Origin { file: "f", directory: "d" };
        let read = gossip_tls(text.as_bytes(), &origin).expect("it is fine");
        assert_eq!(read.server.cert, TextSource::File("d/a".into()));
        assert_eq!(read.server.key, SecretSource::File("/b".into()));
        assert_eq!(read.server.client_ca, Some(TextSource::File("d/c".into())));
        assert_eq!(read.server.client_auth, ClientAuth::VerifyIfGiven);
        assert_eq!(read.server.min_version, Some(TlsVersion::Tls13));
        assert_eq!(read.client.ca, Some(TextSource::File("d/e".into())));
        assert_eq!(read.client.server_name.as_deref(), Some("n"));
        assert_eq!(read.server.event(), None);
    }

    #[test]
    fn the_supported_part_of_a_list_is_used_with_a_warning() {
        let (cbc, gcm) =
            ("TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256");
        let text = format!(
            "tls_server_config: {{cert: a, key: b, curve_preferences: [CurveP521, X25519], \
             cipher_suites: [{cbc}, {gcm}], min_version: TLS10}}\ntls_client_config: {{}}"
        );
        let origin = Origin { file: "f", directory: "d" };
        let server = gossip_tls(text.as_bytes(), &origin).expect("it is fine").server;
        assert_eq!(server.cipher_suites, [Arc::from(gcm)]);
        assert_eq!(server.curves, ["CurveP521", "X25519"].map(Arc::from));
        let setting = format!("{cbc}, min_version: TLS10");
        let reason = format!(
            "campana does not support CBC suites and RSA key exchange; using: {gcm}; \
             campana does not support TLS 1.0 and 1.1; clients must offer TLS 1.2"
        );
        assert_eq!(server.event(), Some(Event::SettingIgnored { setting, reason }));
    }

    #[test]
    fn invalid_settings_are_reported() {
        let client = "tls_client_config: {insecure_skip_verify: true}\n";
        let server = |keys: &str| error(&format!("{client}tls_server_config: {{{keys}}}"));
        assert!(error("").contains("missing 'tls_server_config'"));
        assert!(error("tls_server_config: {cert: a, key: b}").contains("'tls_client_config'"));
        assert!(error("a: b").contains("field a not found"));
        assert!(server("cert: a").contains("missing one of key or key_file"));
        assert!(server("cert: a, cert_file: b, key: c").contains("at most one of cert"));
        assert!(server("cert: a, key: b, client_ca: c").contains("without a Client Auth Policy"));
        let auth = |kind: &str| server(&format!("cert: a, key: b, client_auth_type: {kind}"));
        assert!(auth("RequireAndVerifyClientCert").contains("add client_ca_file"));
        assert!(auth("x").contains("invalid ClientAuth: x"));
        let suites = server("cert: a, key: b, cipher_suites: [TLS_RSA_WITH_RC4_128_SHA]");
        assert!(suites.contains("is not supported"), "{suites}");
    }
}
