//! Access control: identities, permissions and scopes.
//!
//! A runtime turns a request into an [`Actor`] with the active [`Rules`]. The HTTP layer checks the
//! permission of the route, and the node checks scopes, because only it has the stored version of
//! a silence at the moment of the change.

mod actor;
pub(crate) mod identity;
mod names;
mod permission;
pub mod phone;
pub mod refusal_limit;
mod rules;
mod scope;
mod token;

pub use self::{
    actor::{Actor, ScopeError},
    identity::{InvalidIdentity, Peer, Source, is_valid_name},
    names::{fits_a_header, is_distinguished_name},
    permission::{Permission, Permissions},
    refusal_limit::RefusalLimit,
    rules::{ANY_USER, Grant, Grants, Proxy, Rules},
    scope::Scope,
    token::{Token, TokenError},
};

/// The error for a request that reaches a configuration with rules without having passed them.
pub const UNCHECKED: &str = "the access rules were not applied to this request; try again, \
    and if that fails, upgrade this server to a version that supports access rules";
