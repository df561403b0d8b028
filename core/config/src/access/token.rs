//! Bearer tokens, which identify machines. Only their digests are kept.

use alloc::{format, string::String, sync::Arc, vec::Vec};
use core::{fmt, hint::black_box};

use campana_base::text;
use campana_labels::quote::quote;
use sha2::{Digest as _, Sha256};

use super::{Actor, Peer, Rules, Source, identity::single};

/// Minimum characters of a token, because guesses are cheap and not rate-limited. A file with a
/// shorter one is an error.
const TOKEN_CHARACTERS_MIN: usize = 20;

/// Maximum characters of a token; proxies refuse much longer headers. A longer one is an error.
const TOKEN_CHARACTERS_MAX: usize = 4096;

/// An entry of `access.tokens`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Token {
    pub(crate) user: Arc<str>,
    pub(crate) file: String,
    /// `LINE:COLUMN: path` of the entry.
    location: String,
    /// `None` until the file has been read.
    digest: Option<Digest>,
}

impl Token {
    pub(crate) const fn new(user: Arc<str>, file: String, location: String) -> Self {
        Self { user, file, location, digest: None }
    }
}

/// Why a token file is unusable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenError {
    /// The path of the file.
    pub file: String,
    /// The message, with the location of the entry.
    pub text: String,
}

impl TokenError {
    /// Returns the messages, one on each line.
    pub fn join(errors: &[Self]) -> String {
        Vec::from_iter(errors.iter().map(|error| &*error.text)).join("\n")
    }
}

impl Rules {
    /// Returns the paths of the token files.
    pub fn token_files(&self) -> impl Iterator<Item = &str> {
        self.tokens.iter().map(|it| &*it.file)
    }

    /// Reads the token files, and returns an error for each unusable one, which keeps its previous
    /// token.
    pub fn read_tokens(
        &mut self,
        mut read: impl FnMut(&str) -> Result<Vec<u8>, String>,
    ) -> Vec<TokenError> {
        let mut errors = Vec::new();
        for index in 0..self.tokens.len() {
            let token = &self.tokens[index];
            let digest = read(&token.file)
                .map_err(|error| format!("{error}; create the file, or correct token_file"))
                .and_then(|content| self.check_token(token, &content));
            match digest {
                Ok(digest) => self.tokens[index].digest = Some(digest),
                Err(error) => errors.push(TokenError {
                    file: token.file.clone(),
                    text: format!("{}:{}: {error}", self.file, token.location),
                }),
            }
        }
        errors
    }

    /// Stops accepting the token of a file, until the file is read again.
    pub fn revoke_token(&mut self, file: &str) {
        let tokens = self.tokens.iter_mut().filter(|token| token.file == file);
        tokens.for_each(|token| token.digest = None);
    }

    /// Returns the user whose token a request has.
    pub fn identify_by_token(&self, peer: &Peer, headers: &[(&str, &str)]) -> Option<Actor> {
        self.tokens.first()?;
        let (scheme, sent) = single(headers, "authorization").ok()??.split_once(' ')?;
        let sent = scheme.eq_ignore_ascii_case("bearer").then(|| Digest::of(sent.trim_ascii()))?;
        let token = self.tokens.iter().find(|it| it.digest == Some(sent))?;
        Some(self.user(peer, Source::Token, &token.user))
    }

    fn check_token(&self, token: &Token, content: &[u8]) -> Result<Digest, String> {
        let (file, content) = (&token.file, text::decode(content).unwrap_or_default());
        let value = content.trim_ascii();
        if !(TOKEN_CHARACTERS_MIN..=TOKEN_CHARACTERS_MAX).contains(&value.len())
            || !value.bytes().all(|byte| byte.is_ascii_graphic())
        {
            return Err(format!(
                "{file} must contain one token of {TOKEN_CHARACTERS_MIN} to \
                 {TOKEN_CHARACTERS_MAX} printable ASCII characters without spaces; create one \
                 with `openssl rand -hex 32`"
            ));
        }
        if ["${", "$(", "{{", "<"].iter().any(|it| value.starts_with(it))
            && value.ends_with(['}', ')', '>'])
        {
            return Err(format!("{file} contains a placeholder; replace it with the token"));
        }
        let digest = Digest::of(value);
        match self.tokens.iter().find(|it| it.user != token.user && it.digest == Some(digest)) {
            Some(other) => Err(format!(
                "{file} contains the token of user {}; give each user a different token",
                quote(&other.user)
            )),
            None => Ok(digest),
        }
    }
}

/// The SHA-256 digest of a token. Comparisons take constant time.
#[derive(Clone, Copy, Eq)]
struct Digest([u8; 32]);

impl Digest {
    fn of(token: &str) -> Self {
        Self(Sha256::digest(token).into())
    }
}

impl PartialEq for Digest {
    fn eq(&self, other: &Self) -> bool {
        self.0.iter().zip(other.0).fold(0, |differs, (a, b)| black_box(differs | (a ^ b))) == 0
    }
}

impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Digest").finish_non_exhaustive()
    }
}
