//! The TLS crypto provider: AWS-LC, and the cipher suites and groups that settings select.

use aws_lc_rs::{
    agreement::{self, ECDH_P521, EphemeralPrivateKey, PublicKey, UnparsedPublicKey},
    rand::SystemRandom,
};
use campana_config::ServerTls;
use rustls::{
    Error, NamedGroup, PeerMisbehaved,
    crypto::{ActiveKeyExchange, CryptoProvider, SharedSecret, SupportedKxGroup},
};

/// Returns a provider with every supported suite and group.
pub(super) fn complete() -> CryptoProvider {
    let mut provider = rustls::crypto::aws_lc_rs::default_provider();
    provider.kx_groups.push(&P521);
    provider
}

/// Returns a provider with only the suites and groups that a server's settings list.
pub(super) fn restricted(tls: &ServerTls) -> CryptoProvider {
    let mut provider = complete();
    if !tls.cipher_suites.is_empty() {
        let is_listed = |name: Option<&str>| tls.cipher_suites.iter().any(|n| Some(&**n) == name);
        // As in Go, the list does not apply to TLS 1.3.
        provider
            .cipher_suites
            .retain(|suite| suite.tls13().is_some() || is_listed(suite.suite().as_str()));
    }
    if !tls.curves.is_empty() {
        let listed = tls.curves.iter().filter_map(|curve| {
            let name = match &**curve {
                "X25519" => NamedGroup::X25519,
                "X25519MLKEM768" => NamedGroup::X25519MLKEM768,
                "CurveP256" => NamedGroup::secp256r1,
                "CurveP384" => NamedGroup::secp384r1,
                "CurveP521" => NamedGroup::secp521r1,
                _ => return None,
            };
            provider.kx_groups.iter().copied().find(|group| group.name() == name)
        });
        provider.kx_groups = listed.collect();
    }
    provider
}

/// ECDHE on P-521, which AWS-LC has and rustls does not expose. A TLS 1.2 server presents a P-521
/// certificate only to clients that offer this group.
#[derive(Debug)]
struct P521;

impl SupportedKxGroup for P521 {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, Error> {
        let failed = |_| Error::FailedToGetRandomBytes;
        let private =
            EphemeralPrivateKey::generate(&ECDH_P521, &SystemRandom::new()).map_err(failed)?;
        let public = private.compute_public_key().map_err(failed)?;
        Ok(Box::new(KeyShare { private, public }))
    }

    fn name(&self) -> NamedGroup {
        NamedGroup::secp521r1
    }
}

struct KeyShare {
    private: EphemeralPrivateKey,
    public: PublicKey,
}

impl ActiveKeyExchange for KeyShare {
    fn complete(self: Box<Self>, peer: &[u8]) -> Result<SharedSecret, Error> {
        /// The first byte of an uncompressed point, the only encoding that TLS allows.
        const UNCOMPRESSED: u8 = 4;
        let invalid = Error::from(PeerMisbehaved::InvalidKeyShare);
        if peer.first() != Some(&UNCOMPRESSED) {
            return Err(invalid);
        }
        let peer = UnparsedPublicKey::new(&ECDH_P521, peer);
        agreement::agree_ephemeral(self.private, peer, invalid, |secret| Ok(secret.into()))
    }

    fn pub_key(&self) -> &[u8] {
        self.public.as_ref()
    }

    fn group(&self) -> NamedGroup {
        NamedGroup::secp521r1
    }
}
