//! Redaction of secrets in error messages, including secrets that a server echoes.

use alloc::{string::String, vec::Vec};

use campana_base::url::{decode, escape_query, split_authority, split_userinfo};

use crate::Secret;

/// Maximum bytes of a receiver's response in an error message; the rest is replaced by an ellipsis.
/// Responses usually state the cause first, and the message is stored per delivery and logged.
pub const ERROR_DETAIL_BYTES_MAX: usize = 1024;

/// The minimum length of a redacted secret. Redacting shorter ones would garble harmless text.
const SECRET_BYTES_MIN: usize = 4;
/// The minimum length of a redacted URL path and query, which may be as harmless as `/alerts`.
const PATH_BYTES_MIN: usize = 8;

/// The lengths from which a word may be a key: any word, and one that is not only letters.
const WORD_BYTES_MIN: usize = 12;
const MIXED_WORD_BYTES_MIN: usize = 6;

/// Returns whether a part of a setting may be a key, and is not a word that any error can have.
pub fn may_be_key(word: &str) -> bool {
    let is_mixed = !word.bytes().all(|byte| byte.is_ascii_lowercase());
    word.len() >= if is_mixed { MIXED_WORD_BYTES_MIN } else { WORD_BYTES_MIN }
}

/// The secrets to redact from the errors of one request.
#[derive(Clone, Debug, Default)]
pub struct Redactor(Vec<Secret>);

impl Redactor {
    /// Adds a secret.
    pub fn add(&mut self, secret: &str) {
        if secret.len() >= SECRET_BYTES_MIN && self.0.iter().all(|s| s.expose() != secret) {
            self.0.push(Secret::new(secret));
        }
    }

    /// Adds a URL, and separately the parts that servers tend to echo: its path with the query, its
    /// credentials, and the values of its query.
    pub fn add_url(&mut self, url: &str) {
        self.add(url);
        let Some((_, rest)) = url.split_once("://") else { return };
        if let Some(at) = rest.find(['/', '?'])
            && rest.len() - at >= PATH_BYTES_MIN
        {
            self.add(&rest[at..]);
        }
        let (authority, tail) = split_authority(rest);
        let (userinfo, _) = split_userinfo(authority);
        let query = tail.split_once('?').map(|(_, query)| query);
        if userinfo.is_none() && query.is_none() {
            return;
        }
        let credentials = userinfo.into_iter().flat_map(|userinfo| userinfo.splitn(2, ':'));
        let pairs = query.into_iter().flat_map(|query| query.split(['&', '#']));
        let values = pairs.map(|pair| pair.split_once('=').map_or(pair, |(_, value)| value));
        for part in credentials.chain(values.filter(|value| may_be_key(value))) {
            self.add(part);
            self.add(&decode(part.as_bytes()));
        }
    }

    /// Adds the segments of a URL's path that may be keys, as the last one of a webhook is.
    pub(crate) fn add_path_keys(&mut self, url: &str) {
        let Some((_, rest)) = url.split_once("://") else { return };
        let (authority, tail) = split_authority(rest);
        let path = tail.split(['?', '#']).next().unwrap_or_default();
        // The host is no secret, and connection errors need it.
        let is_key = |segment: &&str| may_be_key(segment) && !authority.contains(*segment);
        for segment in path.split('/').filter(is_key) {
            self.add(segment);
            if segment.contains('%') {
                self.add(&decode(segment.as_bytes()));
            }
        }
    }

    /// Adds the words of a header value that may be keys, such as the one after `Bearer`.
    pub(crate) fn add_header_keys(&mut self, value: &str) {
        let words = value.split([' ', ',', ';', '=', '"']).filter(|word| may_be_key(word));
        words.filter(|word| *word != "Bearer").for_each(|word| self.add(word));
    }

    /// Adds the secrets of another redactor.
    pub fn add_all(&mut self, other: &Self) {
        other.0.iter().for_each(|secret| self.add(secret.expose()));
    }

    /// Returns whether there is no secret.
    #[inline]
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns `text` with every secret replaced by `<redacted>`, also where it is form-encoded.
    pub fn hide(&self, text: &str) -> String {
        // Longer ones first, since one secret may be a part of another.
        let forms = |it: &Secret| [it.expose().into(), escape_query(it.expose())];
        let mut secrets: Vec<String> = self.0.iter().flat_map(forms).collect();
        secrets.sort_by_key(|secret| core::cmp::Reverse(secret.len()));
        secrets.iter().fold(String::from(text), |text, secret| {
            if text.contains(secret) { text.replace(secret, "<redacted>") } else { text }
        })
    }
}

/// Truncates `text` to at most `max` bytes at a character boundary, ending with an ellipsis.
pub fn shorten(mut text: String, max: usize) -> String {
    if text.len() > max {
        let marker = "…";
        text.truncate(text.floor_char_boundary(max.saturating_sub(marker.len())));
        text.push_str(marker);
    }
    text
}
