//! The `access` section of the extensions file, resolved.

use alloc::{collections::BTreeMap, format, string::String, sync::Arc, vec::Vec};

use super::{Permission, Permissions, Scope};
use crate::client::egress::Range;

/// The access rules of a configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rules {
    pub(crate) proxy: Option<Proxy>,
    /// The permissions of every client, with or without an identity.
    pub(crate) anonymous: Permissions,
    /// The grants of each user and of each group.
    pub(crate) users: Grants,
    pub(crate) groups: Grants,
}

pub(crate) type Grants = BTreeMap<Arc<str>, Vec<Arc<Grant>>>;

/// A reverse proxy that authenticates users and names them in headers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Proxy {
    /// The networks that it connects from.
    pub(crate) from: Vec<Range>,
    pub(crate) user_header: String,
    pub(crate) groups_header: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Grant {
    pub(crate) may: Permissions,
    pub(crate) scope: Option<Scope>,
}

impl Rules {
    /// Returns the ways in which the rules can be bypassed. `is_gossip_open` is whether
    /// the server accepts gossip without TLS.
    pub fn warnings(&self, is_gossip_open: bool) -> Vec<String> {
        let mut warnings = Vec::new();
        if is_gossip_open {
            warnings.push(String::from(
                "gossip has no TLS, so any host that reaches the cluster port can bypass the \
                 access rules; set --cluster.tls-config with client verification, or disable \
                 clustering with --cluster.listen-address=",
            ));
        }
        if self.proxy.as_ref().is_some_and(|proxy| Range::cover_a_family(&proxy.from)) {
            warnings.push(String::from(
                "access.proxy.from covers every address, so any client can claim any identity; \
                 list only the addresses of the proxy",
            ));
        }
        for permission in Permission::SCOPED {
            let is_scoped = |grant: &Arc<Grant>| grant.scope.is_some() && grant.may.has(permission);
            if self.anonymous.has(permission) && self.grants().any(is_scoped) {
                warnings.push(format!(
                    "access.anonymous allows {permission} for all alerts, so its scopes have no \
                     effect; remove it from that list"
                ));
            }
        }
        warnings
    }

    /// Returns whether any client has a permission.
    pub(crate) fn allows_anybody(&self, permission: Permission) -> bool {
        self.anonymous.has(permission) || self.grants().any(|it| it.may.has(permission))
    }

    fn grants(&self) -> impl Iterator<Item = &Arc<Grant>> {
        self.users.values().chain(self.groups.values()).flatten()
    }
}
