//! Access control: identities, permissions and scopes.
//!
//! A runtime turns a request into an [`Actor`] with the active [`Rules`]. The HTTP layer checks the
//! permission of the route, and the node checks scopes, because only it has the stored version of
//! a silence at the moment of the change.

mod actor;
pub(crate) mod identity;
mod names;
mod permission;
pub(crate) mod phone;
pub(crate) mod refusal_limit;
mod rules;
mod scope;
mod token;

pub use self::{
    actor::Actor, identity::Peer, permission::Permission, refusal_limit::RefusalLimit,
    rules::Rules, token::TokenError,
};
pub(crate) use self::{
    actor::ScopeError,
    identity::{InvalidIdentity, Source, is_valid_name},
    names::{fits_a_header, is_distinguished_name},
    permission::Permissions,
    rules::{ANY_USER, Grant, Grants, Proxy},
    scope::Scope,
    token::Token,
};

/// The error for a request that reaches a configuration with rules without having passed them.
pub(crate) const UNCHECKED: &str = "the access rules were not applied to this request; try again, \
    and if that fails, upgrade this server to a version that supports access rules";
