//! Secret values: passwords, tokens and URLs that contain a key.

use alloc::{borrow::ToOwned as _, collections::BTreeMap, format, string::String, sync::Arc};
use core::fmt;

use campana_yaml::{Abort, Cursor, Out};
use serde::{Serialize, Serializer};

use crate::schema::{Context, Field, url};

/// What every printed form of a secret shows.
pub const MASK: &str = "<secret>";

/// A string that formats and serializes as `<secret>`. Only [`Secret::expose`] reveals it.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Secret(Arc<str>);

impl Secret {
    /// Creates a secret.
    pub fn new(text: impl Into<Arc<str>>) -> Self {
        Self(text.into())
    }

    /// Returns the plaintext value.
    pub fn expose(&self) -> &str {
        &self.0
    }

    /// Returns whether the value is empty.
    pub fn is_empty(&self) -> bool {
        self.expose().is_empty()
    }

    /// Returns whether the value is the mask itself, read back from a printed configuration.
    pub fn is_masked(&self) -> bool {
        self.expose() == MASK
    }
}

impl fmt::Display for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(MASK)
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(MASK)
    }
}

impl Serialize for Secret {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(MASK)
    }
}

crate::schema::type_names! {
    Secret => "secret",
    SecretUrl => "secret_url",
    TemplateUrl => "secret_url",
}

impl Field for Secret {
    fn read(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        if let Some(text) = at.text() {
            *self = Self::new(text);
        }
        Ok(())
    }

    fn print(&self) -> Out {
        if self.is_empty() { Out::text("") } else { Out::Text(MASK.to_owned()) }
    }

    fn is_zero(&self) -> bool {
        self.is_empty()
    }
}

/// The environment variables that affect requests, by name.
pub type Environment = BTreeMap<String, Secret>;

/// A URL that carries a key; empty when it is not set.
///
/// The mask itself is accepted, so that a printed configuration can be read again; nothing can be
/// sent to it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SecretUrl(pub Secret);

impl Field for SecretUrl {
    fn read(&mut self, at: &Cursor<'_>, context: &Context<'_>) -> Result<(), Abort> {
        let Some(text) = at.text() else { return Ok(()) };
        if text == MASK {
            let why = "the URL is the placeholder <secret>; nothing can be sent to it";
            context.warn_missed_notifications(at, why);
            self.0 = Secret::new(text);
            return Ok(());
        }
        self.0 = Secret::new(url::parse(text).map_err(|error| at.fail(error))?);
        Ok(())
    }

    fn print(&self) -> Out {
        self.0.print()
    }

    fn is_zero(&self) -> bool {
        self.0.is_empty()
    }
}

/// A URL that carries a key, or the template of one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TemplateUrl(pub Secret);

impl Field for TemplateUrl {
    fn read(&mut self, at: &Cursor<'_>, context: &Context<'_>) -> Result<(), Abort> {
        match at.text() {
            None => Ok(()),
            Some("") => {
                self.0 = Secret::default();
                Ok(())
            }
            Some(text) if text.contains("{{") => {
                // The error message could quote the template, and so a key in it.
                campana_template::Set::check_syntax(text).map_err(|_| {
                    at.fail(
                        "invalid template syntax: the URL is not a valid template; check its \
                         {{ }} actions and the names of its functions",
                    )
                })?;
                self.0 = Secret::new(text);
                Ok(())
            }
            Some(_) => {
                let mut plain = SecretUrl::default();
                plain.read(at, context).map_err(|Abort(mut problem)| {
                    problem.text = format!("invalid URL: {}", problem.text);
                    Abort(problem)
                })?;
                self.0 = plain.0;
                Ok(())
            }
        }
    }

    fn print(&self) -> Out {
        self.0.print()
    }

    fn is_zero(&self) -> bool {
        self.0.is_empty()
    }
}

/// Serializes a secret in plaintext, for binary formats: `#[serde(with = "secret::exposed")]`.
///
/// The attribute makes every place that stores a secret explicit.
pub mod exposed {
    use alloc::string::String;

    use serde::{Deserialize as _, Deserializer, Serializer};

    use super::Secret;

    /// Serializes the plaintext value.
    ///
    /// # Errors
    /// The serializer's.
    pub fn serialize<S: Serializer>(secret: &Secret, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(secret.expose())
    }

    /// Deserializes the plaintext value.
    ///
    /// # Errors
    /// The deserializer's.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Secret, D::Error> {
        String::deserialize(deserializer).map(Secret::new)
    }
}

/// A secret written in the configuration, or the file that holds it.
///
/// A file is read for every attempt, so that a rotated secret is picked up without a reload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SecretSource {
    /// The secret itself.
    Inline(Secret),
    /// The path of a file, whose content is trimmed of whitespace.
    File(Arc<str>),
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use super::*;

    #[test]
    fn a_secret_prints_as_its_mask() {
        let secret = SecretSource::Inline(Secret::new("hunter2"));
        assert_eq!(format!("{secret:?}"), "Inline(<secret>)");
        let json = serde_json::to_string(&Secret::new("hunter2")).expect("a string");
        assert_eq!(json, "\"<secret>\"");
        assert!(Secret::new("<secret>").is_masked());
    }
}
