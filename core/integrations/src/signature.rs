//! The message authentication code with which integrations sign requests.

use alloc::string::String;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;

/// HMAC with SHA-256, as RFC 2104 defines it.
pub(super) fn hmac(key: &[u8], text: &[u8]) -> [u8; 32] {
    let mac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC accepts a key of any length");
    mac.chain_update(text).finalize().into_bytes().into()
}

/// Returns the [`hmac()`] of a text in Base64.
pub(super) fn hmac_base64(key: &str, text: &str) -> String {
    STANDARD.encode(hmac(key.as_bytes(), text.as_bytes()))
}
