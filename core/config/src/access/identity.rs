//! Establishes who sent a request: from a proxy's headers, a password or a client certificate.

use alloc::sync::Arc;
use core::net::IpAddr;

use thiserror::Error;

use super::{Actor, Rules, fits_a_header, names};

/// Maximum bytes of a user or group name; an email address has at most 254. A longer name is an
/// error in the configuration, and gets status 400 in a request.
pub(crate) const ACCESS_NAME_BYTES_MAX: usize = 256;

/// The facts about a client's connection that its headers cannot change.
#[derive(Clone, Debug, Default)]
pub struct Peer {
    address: Option<IpAddr>,
    certificate_name: Option<Arc<str>>,
}

impl Peer {
    /// Takes the remote address of the socket, and the name in the client's certificate if the
    /// handshake verified one.
    pub fn new(address: Option<IpAddr>, certificate_name: Option<&str>) -> Self {
        // A dual-stack listener reports IPv4 clients as IPv4-mapped addresses.
        let address = address.map(|it| it.to_canonical());
        Self { address, certificate_name: certificate_name.map(Arc::from) }
    }
}

/// Where an identity comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// The user header of a trusted proxy.
    Proxy,
    /// An access token.
    Token,
    /// A user name and password.
    Password,
    /// A TLS client certificate.
    Certificate,
}

impl Source {
    /// Returns the name of the source in lowercase.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Proxy => "proxy",
            Self::Token => "token",
            Self::Password => "password",
            Self::Certificate => "certificate",
        }
    }
}

/// Why the identity of a request is unusable. Such a request is refused whatever it asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum InvalidIdentity {
    /// The request has the user header or the groups header more than once.
    #[error("the user or groups header is repeated; the proxy must replace it, not add to it")]
    Repeated,
    /// The user header does not hold exactly one name in UTF-8.
    #[error(
        "the user header must hold one name in UTF-8 without `?`; only an LDAP distinguished \
         name may have commas"
    )]
    Header,
    /// The user name is empty, is too long or has control characters.
    #[error("the user name must have 1 to {ACCESS_NAME_BYTES_MAX} bytes and no control characters")]
    Name,
}

/// Returns whether a string can name a user or a group.
pub fn is_valid_name(name: &str) -> bool {
    (1..=ACCESS_NAME_BYTES_MAX).contains(&name.len()) && !name.chars().any(char::is_control)
}

impl Rules {
    /// Returns the user that a trusted proxy names. `None` if the connection is not from the proxy,
    /// or the request has no user header.
    pub fn identify_by_proxy(&self, peer: &Peer, headers: &[(&str, &str)]) -> Option<Actor> {
        let (proxy, address) = (self.proxy.as_ref()?, peer.address?);
        if !proxy.from.iter().any(|range| range.contains(address)) {
            return None;
        }
        let identified = (|| {
            let Some(user) = single(headers, &proxy.user_header)? else { return Ok(None) };
            // A comma joins repeated headers.
            if !fits_a_header(user, b',') {
                return Err(InvalidIdentity::Header);
            }
            let groups = proxy.groups_header.as_ref().map(|name| single(headers, name));
            Ok(Some((user, groups.transpose()?.flatten().unwrap_or_default())))
        })();
        Some(match identified.transpose()? {
            Ok((user, groups)) => {
                let mut actor = self.user(peer, Source::Proxy, user);
                if actor.user().is_some() {
                    for name in names::split(groups, proxy.groups_separator) {
                        match self.groups.get_key_value(name) {
                            Some((group, grants)) => actor.add_group(group, grants),
                            None => actor.add_unmatched_group(name),
                        }
                    }
                }
                actor
            }
            Err(reason) => Actor::invalid(peer.address, reason),
        })
    }

    /// Returns the user whose password was verified, else the one of the client certificate, else
    /// an anonymous client.
    pub fn identify(&self, peer: &Peer, password_user: Option<&str>) -> Actor {
        match (password_user, &peer.certificate_name) {
            (Some(user), _) => self.user(peer, Source::Password, user),
            (None, Some(user)) => self.user(peer, Source::Certificate, user),
            (None, None) => {
                Actor::new(peer.address, None, self.anonymous).under(self.proxy.clone())
            }
        }
    }

    pub(super) fn user(&self, peer: &Peer, source: Source, name: &str) -> Actor {
        if !is_valid_name(name) {
            return Actor::invalid(peer.address, InvalidIdentity::Name);
        }
        let known = self.users.get_key_value(name);
        let name = known.map_or_else(|| Arc::from(name), |(name, _)| name.clone());
        let mut actor = Actor::new(peer.address, Some((name, source)), self.anonymous)
            .under(self.proxy.clone());
        known.into_iter().flat_map(|(_, grants)| grants).for_each(|grant| actor.add_grant(grant));
        self.any_user.iter().for_each(|grant| actor.add_grant(grant));
        actor
    }
}

/// Returns the value of a header that may occur once; `None` if it is missing or empty.
pub(super) fn single<'a>(
    headers: &[(&str, &'a str)],
    name: &str,
) -> Result<Option<&'a str>, InvalidIdentity> {
    let mut values = headers.iter().filter(|(it, _)| it.eq_ignore_ascii_case(name));
    match (values.next(), values.next()) {
        (_, Some(_)) => Err(InvalidIdentity::Repeated),
        (first, None) => Ok(first.map(|(_, it)| it.trim_ascii()).filter(|it| !it.is_empty())),
    }
}
