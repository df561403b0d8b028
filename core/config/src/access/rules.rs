//! The `access` section of the extensions file, resolved.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};

use campana_client::egress::Range;
use campana_labels::quote::quote;

use super::{Permission, Permissions, Scope, Token};

/// The name in a grant's `users` that stands for every client with an identity.
pub const ANY_USER: &str = "*";

/// The access rules of a configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rules {
    /// The name of the extensions file, and `LINE:COLUMN: path` of the section.
    pub(crate) file: String,
    pub(crate) location: String,
    pub(crate) tokens: Vec<Token>,
    pub(crate) proxy: Option<Arc<Proxy>>,
    /// The permissions of every client, with or without an identity.
    pub(crate) anonymous: Permissions,
    /// The grants of each user and of each group.
    pub(crate) users: Grants,
    pub(crate) groups: Grants,
    pub(crate) any_user: Vec<Arc<Grant>>,
}

/// The grants of each user or group, by name.
pub type Grants = BTreeMap<Arc<str>, Vec<Arc<Grant>>>;

/// A reverse proxy that authenticates users and names them in headers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Proxy {
    /// The networks that it connects from.
    pub(crate) from: Vec<Range>,
    /// The same networks as written.
    pub(crate) from_texts: BTreeSet<String>,
    pub(crate) user_header: String,
    pub(crate) groups_header: Option<String>,
    pub(crate) groups_separator: u8,
}

/// One entry of `grants`: permissions, and the scope and schedules that limit them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Grant {
    pub(crate) may: Permissions,
    pub(crate) scope: Option<Scope>,
    /// The schedules to which `override` is limited.
    pub(crate) schedules: Option<BTreeSet<Arc<str>>>,
}

impl Rules {
    /// Returns the ways in which the rules can be bypassed.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if self.proxy.as_ref().is_some_and(|proxy| Range::cover_a_family(&proxy.from)) {
            warnings.push(String::from(
                "access.proxy.from covers every address, so any client can claim any identity; \
                 list only the addresses of the proxy",
            ));
        }
        let is_limited = |grant: &Arc<Grant>| grant.schedules.is_some();
        if self.anonymous.has(Permission::Override) && self.grants().any(is_limited) {
            warnings.push(String::from(
                "access.anonymous allows override for all schedules, so the schedules of grants \
                 have no effect; remove it from that list",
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
    pub fn allows_anybody(&self, permission: Permission) -> bool {
        self.anonymous.has(permission) || self.grants().any(|it| it.may.has(permission))
    }

    /// Returns whether a client with a permission can prove its identity. `can_log_in` says whether
    /// the web configuration can identify a user or, for `None`, any user.
    pub(crate) fn has_sender(
        &self,
        permission: Permission,
        can_log_in: impl Fn(Option<&str>) -> bool,
    ) -> bool {
        let may_post = |grants: &[Arc<Grant>]| grants.iter().any(|grant| grant.may.has(permission));
        let has_identity = |user: Option<&str>| {
            can_log_in(user)
                || self.tokens.iter().any(|it| user.is_none_or(|user| *it.user == *user))
        };
        self.anonymous.has(permission)
            || (self.proxy.is_some() && self.allows_anybody(permission))
            || (may_post(&self.any_user) && has_identity(None))
            || self.users.iter().any(|(user, grants)| may_post(grants) && has_identity(Some(user)))
    }

    /// Describes the rules as statements that do not depend on their order in the file.
    pub fn statements(&self) -> BTreeSet<String> {
        let mut all = BTreeSet::new();
        if !self.anonymous.is_empty() {
            all.insert(format!("anonymous may {}", self.anonymous.describe()));
        }
        all.extend(self.proxy.as_deref().map(Proxy::describe));
        all.extend(
            self.tokens
                .iter()
                .map(|it| format!("user {} has the token in {}", quote(&it.user), it.file)),
        );
        let users = self.users.iter().map(|(name, it)| (format!("user {}", quote(name)), it));
        let groups = self.groups.iter().map(|(name, it)| (format!("group {}", quote(name)), it));
        for (holder, grants) in users.chain(groups).chain([("any user".into(), &self.any_user)]) {
            all.extend(grants.iter().map(|grant| {
                let scope = grant.scope.as_ref().map(|it| format!(" within {}", it.describe()));
                let schedules = grant.schedules.as_ref().map(|names| {
                    let names = Vec::from_iter(names.iter().map(|name| quote(name)));
                    format!(" for the schedules {}", names.join(", "))
                });
                let limits = String::from_iter(scope.into_iter().chain(schedules));
                format!("{holder} may {}{limits}", grant.may.describe())
            }));
        }
        all
    }

    pub(crate) fn grants(&self) -> impl Iterator<Item = &Arc<Grant>> {
        self.users.values().chain(self.groups.values()).flatten().chain(&self.any_user)
    }
}

impl Proxy {
    fn describe(&self) -> String {
        let from: Vec<&str> = self.from_texts.iter().map(|it| &**it).collect();
        let separator = char::from(self.groups_separator);
        let groups =
            self.groups_header.as_ref().map(|it| format!(" and {it} split at {separator:?}"));
        format!("proxy {} sets {}{}", from.join(", "), self.user_header, groups.unwrap_or_default())
    }
}
