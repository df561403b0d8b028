//! SMTP authentication: the AUTH mechanisms.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::fmt::Write as _;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use hmac::{Hmac, KeyInit as _, Mac as _};
use md5::Md5;

use crate::{Secret, redactor::Redactor};

/// An account at a mail server.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Login {
    /// The user.
    pub username: String,
    /// The authorization identity for PLAIN; usually empty.
    pub identity: String,
    /// The password for PLAIN and LOGIN, and the access token for XOAUTH2.
    pub password: Secret,
    /// The shared secret for CRAM-MD5.
    pub secret: Secret,
    /// The only mechanism to use; `None` takes the first usable one of the server's list.
    pub only: Option<Mechanism>,
}

/// A SASL authentication mechanism.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mechanism {
    /// `CRAM-MD5`: proves knowledge of a secret without sending it.
    CramMd5,
    /// `LOGIN`: user and password, one after the other.
    Login,
    /// `PLAIN`: user and password at once.
    Plain,
    /// `XOAUTH2`: an access token.
    Xoauth2,
}

impl Mechanism {
    /// All supported mechanisms.
    pub const ALL: [Self; 4] = [Self::CramMd5, Self::Login, Self::Plain, Self::Xoauth2];

    /// Reads a mechanism as servers and the configuration name it.
    pub fn parse(text: &str) -> Option<Self> {
        Some(match text {
            "CRAM-MD5" => Self::CramMd5,
            "LOGIN" => Self::Login,
            "PLAIN" => Self::Plain,
            "XOAUTH2" => Self::Xoauth2,
            _ => return None,
        })
    }

    /// Returns the mechanism as servers name it.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::CramMd5 => "CRAM-MD5",
            Self::Login => "LOGIN",
            Self::Plain => "PLAIN",
            Self::Xoauth2 => "XOAUTH2",
        }
    }
}

impl Login {
    /// Adds the secrets to redact from error messages.
    pub(super) fn hide(&self, redactor: &mut Redactor) {
        for secret in [&self.password, &self.secret] {
            redactor.add(secret.expose());
            redactor.add(&STANDARD.encode(secret.expose()));
        }
    }

    /// Chooses a mechanism of those that the server offers, in its order.
    pub(super) fn choose<'a>(
        &self,
        offered: &'a [String],
    ) -> Result<Mechanism, MechanismError<'a>> {
        if let Some(only) = self.only {
            return if offered.iter().any(|word| word == only.as_str()) {
                self.check(only).map(|()| only)
            } else {
                Err(MechanismError::NotOffered { only, offered })
            };
        }
        let mut reasons = Vec::new();
        for word in offered {
            match Mechanism::parse(word) {
                // An access token looks like a password; only the operator knows which one it is.
                None | Some(Mechanism::Xoauth2) => {
                    reasons.push(MechanismError::Unknown(word));
                }
                Some(mechanism) => match self.check(mechanism) {
                    Ok(()) => return Ok(mechanism),
                    Err(reason) => reasons.push(reason),
                },
            }
        }
        if reasons.is_empty() {
            Err(MechanismError::NoneOffered)
        } else {
            Err(MechanismError::NoneUsable(reasons))
        }
    }

    fn check(&self, mechanism: Mechanism) -> Result<(), MechanismError<'static>> {
        let (credential, secret) = match mechanism {
            Mechanism::CramMd5 => ("secret", &self.secret),
            Mechanism::Login | Mechanism::Plain => ("password", &self.password),
            Mechanism::Xoauth2 => ("password (the access token)", &self.password),
        };
        if secret.is_empty() {
            Err(MechanismError::MissingCredential { credential, mechanism })
        } else {
            Ok(())
        }
    }
}

/// Why no mechanism, or a particular one, can be used.
#[derive(Debug, thiserror::Error)]
pub(super) enum MechanismError<'a> {
    #[error("the server offers no auth mechanism")]
    NoneOffered,
    #[error(
        "auth_mechanism is {}, but the server offers only: {}", .only.as_str(), .offered.join(" ")
    )]
    NotOffered { only: Mechanism, offered: &'a [String] },
    #[error("unknown auth mechanism: {0}")]
    Unknown(&'a str),
    #[error("missing {credential} for {} auth mechanism", .mechanism.as_str())]
    MissingCredential { credential: &'static str, mechanism: Mechanism },
    /// The reason for each offered mechanism.
    #[error("{}", .0.iter().map(Self::to_string).collect::<Vec<_>>().join("; "))]
    NoneUsable(Vec<Self>),
}

/// An authentication exchange in progress.
#[derive(Clone, Debug)]
pub(super) struct AuthExchange {
    pub(super) mechanism: Mechanism,
    /// How many challenges were answered.
    answered: usize,
}

impl AuthExchange {
    /// Starts the exchange, and returns it with the AUTH command.
    pub(super) fn begin(
        mechanism: Mechanism,
        login: &Login,
        is_private: bool,
    ) -> Result<(Self, String), &'static str> {
        let name = mechanism.as_str();
        let user = &login.username;
        let command = match mechanism {
            Mechanism::Plain | Mechanism::Xoauth2 if !is_private => {
                return Err("unencrypted connection");
            }
            Mechanism::CramMd5 | Mechanism::Login => format!("AUTH {name}"),
            Mechanism::Plain => {
                let identity = &login.identity;
                let password = login.password.expose();
                let blob = STANDARD.encode(format!("{identity}\0{user}\0{password}"));
                format!("AUTH {name} {blob}")
            }
            Mechanism::Xoauth2 => {
                let token = login.password.expose();
                let blob = format!("user={user}\x01auth=Bearer {token}\x01\x01");
                format!("AUTH {name} {}", STANDARD.encode(blob))
            }
        };
        Ok((Self { mechanism, answered: 0 }, command))
    }

    /// Returns the response to a challenge. Both are in base64.
    pub(super) fn respond(
        &mut self,
        challenge: &str,
        login: &Login,
    ) -> Result<String, &'static str> {
        const UNEXPECTED: &str = "unexpected server challenge";
        let challenge = STANDARD
            .decode(challenge.trim())
            .map_err(|_| "the server challenge is not valid base64")?;
        self.answered += 1;
        match (self.mechanism, self.answered) {
            (Mechanism::CramMd5, 1) => {
                let code = hmac_md5(login.secret.expose().as_bytes(), &challenge);
                let mut response = format!("{} ", login.username);
                for byte in code {
                    write!(response, "{byte:02x}").expect("writing to a String cannot fail");
                }
                Ok(STANDARD.encode(response))
            }
            // Most servers prompt with `Username:` and `Password:`. Some follow the expired draft:
            // `User Name` and `Password`, with a trailing zero byte.
            (Mechanism::Login, 1 | 2) => match challenge.to_ascii_lowercase().trim_ascii_end() {
                b"username:" | b"user name\0" => Ok(STANDARD.encode(&login.username)),
                b"password:" | b"password\0" => Ok(STANDARD.encode(login.password.expose())),
                _ => Err(UNEXPECTED),
            },
            // The challenge says why the token was rejected; an empty response elicits the final
            // reply.
            (Mechanism::Xoauth2, 1) => Ok(String::new()),
            _ => Err(UNEXPECTED),
        }
    }
}

/// HMAC-MD5 (RFC 2104), as required by RFC 2195.
pub(super) fn hmac_md5(key: &[u8], message: &[u8]) -> [u8; 16] {
    let hmac = Hmac::<Md5>::new_from_slice(key).expect("HMAC accepts keys of any length");
    hmac.chain_update(message).finalize().into_bytes().into()
}
