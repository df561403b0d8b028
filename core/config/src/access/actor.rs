//! The sender of a request, with the permissions and scopes that the rules give it.

use alloc::{
    collections::BTreeSet,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::net::IpAddr;

use campana_labels::{Matchers, quote::quote};
use campana_storage::history::audit::AuditRecord;

use super::{Grant, InvalidIdentity, Permission, Permissions, Proxy, Scope, Source};

/// The reason why an actor may not create or change a silence, an acknowledgement or an
/// override.
#[derive(Debug, thiserror::Error)]
pub enum ScopeError {
    /// With the message of [`Actor::lacks`].
    #[error("{0}")]
    NoPermission(String),
    /// The matchers select alerts outside each of the actor's scopes.
    #[error(
        "{subject} is outside the scope of {actor}: it needs the matcher {}",
        missing.join(", or ")
    )]
    Outside {
        /// The thing to be created or changed, as the message names it.
        subject: &'static str,
        /// The description of the actor.
        actor: String,
        /// For each scope, the matchers that are missing.
        missing: Vec<String>,
    },
    /// The matchers select an alert that has paged the actor, but also one that is off limits.
    #[error(
        "{subject} also selects {alert}, which is outside your scope and has not paged you; add a \
         matcher that excludes it"
    )]
    NotPaged {
        /// The thing to be created or changed, as the message names it.
        subject: &'static str,
        /// The alert that is outside the actor's scopes and has not paged the actor.
        alert: String,
    },
    /// The actor may only page, and the page is somebody else's.
    #[error("only its author, or a user with the permission acknowledge, may resolve this page")]
    OthersPage,
    /// The actor may only override other schedules.
    #[error("{actor} may not override the schedule {schedule}, only {allowed}")]
    OtherSchedule {
        /// The description of the actor.
        actor: String,
        /// The quoted name of the requested schedule.
        schedule: String,
        /// The quoted names of the allowed schedules, separated by commas.
        allowed: String,
    },
    /// The actor may only test their own receivers. Holds the quoted names of those.
    #[error(
        "without the permission admin, you may test only the receivers that are yours alone: {}",
        if .0.is_empty() { "you have none".into() } else { .0.join(", ") }
    )]
    OthersReceiver(Vec<String>),
    /// The actor may only send the standard test alert.
    #[error("only an admin may add labels to a test alert; remove them")]
    TestLabels,
    /// The request sets this annotation, which is reserved for admins.
    #[error("only an admin may set the annotation {0}; remove it")]
    ReservedAnnotation(&'static str),
}

/// A user or an anonymous client, as the rules saw it when its request arrived.
#[derive(Clone, Debug)]
pub struct Actor {
    address: Option<IpAddr>,
    user: Option<(Arc<str>, Source)>,
    /// The user's groups that have a grant.
    groups: Vec<Arc<str>>,
    unmatched_groups: Vec<String>,
    permissions: Permissions,
    /// The subset of the permissions that no scope limits.
    unscoped: Permissions,
    scoped: Vec<Arc<Grant>>,
    /// The schedules that it may override; `None` stands for all.
    schedules: Option<BTreeSet<Arc<str>>>,
    invalid: Option<InvalidIdentity>,
    /// The proxy of the rules that have identified it.
    proxy: Option<Arc<Proxy>>,
}

impl Actor {
    pub(super) fn new(
        address: Option<IpAddr>,
        user: Option<(Arc<str>, Source)>,
        permissions: Permissions,
    ) -> Self {
        let (groups, scoped) = (Vec::new(), Vec::new());
        Self {
            address,
            user,
            groups,
            unmatched_groups: Vec::new(),
            permissions,
            unscoped: permissions,
            scoped,
            schedules: (!permissions.has(Permission::Override)).then(BTreeSet::new),
            invalid: None,
            proxy: None,
        }
    }

    pub(super) fn invalid(address: Option<IpAddr>, reason: InvalidIdentity) -> Self {
        Self { invalid: Some(reason), ..Self::new(address, None, Permissions::default()) }
    }

    pub(super) fn under(self, proxy: Option<Arc<Proxy>>) -> Self {
        Self { proxy, ..self }
    }

    /// Returns the names of the headers from which the rules take a proxy's user and groups.
    pub fn identity_headers(&self) -> impl Iterator<Item = &str> {
        self.proxy
            .iter()
            .flat_map(|it| it.groups_header.as_deref().into_iter().chain([&*it.user_header]))
    }

    pub(super) fn add_grant(&mut self, grant: &Arc<Grant>) {
        self.permissions.extend(grant.may);
        match (&mut self.schedules, &grant.schedules) {
            _ if !grant.may.has(Permission::Override) => {}
            (Some(allowed), Some(more)) => allowed.extend(more.iter().cloned()),
            _ => self.schedules = None,
        }
        if grant.scope.is_none() {
            self.unscoped.extend(grant.may);
        } else if !self.scoped.contains(grant) {
            self.scoped.push(grant.clone());
        }
    }

    pub(super) fn add_group(&mut self, group: &Arc<str>, grants: &[Arc<Grant>]) {
        if !self.groups.contains(group) {
            self.groups.push(group.clone());
            grants.iter().for_each(|grant| self.add_grant(grant));
        }
    }

    pub(super) fn add_unmatched_group(&mut self, group: &str) {
        self.unmatched_groups.push(group.into());
    }

    /// Returns the user's name; `None` for an anonymous client.
    pub fn user(&self) -> Option<&Arc<str>> {
        self.user.as_ref().map(|(name, _)| name)
    }

    /// Returns where the user's identity comes from; `None` if there is no user.
    pub fn source(&self) -> Option<Source> {
        self.user.as_ref().map(|(_, source)| *source)
    }

    /// Returns the user's groups that have a grant.
    pub fn groups(&self) -> &[Arc<str>] {
        &self.groups
    }

    /// Returns the user's groups that no grant names.
    pub fn unmatched_groups(&self) -> &[String] {
        &self.unmatched_groups
    }

    /// Returns why the request's identity is unusable, if it is.
    pub const fn invalid_identity(&self) -> Option<InvalidIdentity> {
        self.invalid
    }

    /// Returns whether the actor has a permission, if only within a scope.
    pub fn may(&self, permission: Permission) -> bool {
        match permission {
            Permission::Basic => self.user.is_some() || self.permissions.has(Permission::Read),
            _ => self.permissions.has(permission),
        }
    }

    /// Returns the scopes that limit a permission, of which one must fit. There are none if the
    /// actor has it for all alerts, or not at all.
    pub fn scopes(&self, permission: Permission) -> impl Iterator<Item = &Scope> {
        let is_limited = Permission::SCOPED.contains(&permission) && !self.unscoped.has(permission);
        let grants = self.scoped.iter().filter(move |it| is_limited && it.may.has(permission));
        grants.filter_map(|grant| grant.scope.as_ref())
    }

    /// Checks that every matcher set is within one of the scopes of a permission. `subject` names
    /// the silence or acknowledgement in the error.
    pub fn check_scope(
        &self,
        permission: Permission,
        subject: &'static str,
        sets: &[Matchers],
    ) -> Result<(), ScopeError> {
        if self.unscoped.has(permission) {
            return Ok(());
        }
        if !self.may(permission) {
            return Err(ScopeError::NoPermission(self.lacks(permission)));
        }
        // A damaged silence without matchers belongs to no team.
        let none = [Matchers::new(Vec::new())];
        for set in if sets.is_empty() { &none[..] } else { sets } {
            let missing: Option<Vec<String>> =
                self.scopes(permission).map(|scope| scope.missing(set)).collect();
            if let Some(missing) = missing {
                return Err(ScopeError::Outside { subject, actor: self.describe(), missing });
            }
        }
        Ok(())
    }

    /// Returns the schedules that limit the permission `override`. There are none if the actor has
    /// it for all schedules, or not at all.
    pub fn schedules(&self) -> impl Iterator<Item = &str> {
        self.schedules.iter().flatten().map(|name| &**name)
    }

    /// Checks that the actor may create and end the overrides of a schedule.
    pub fn check_schedule(&self, schedule: &str) -> Result<(), ScopeError> {
        if !self.may(Permission::Override) {
            return Err(ScopeError::NoPermission(self.lacks(Permission::Override)));
        }
        if self.schedules.as_ref().is_none_or(|allowed| allowed.contains(schedule)) {
            return Ok(());
        }
        let allowed = Vec::from_iter(self.schedules().map(quote)).join(", ");
        Err(ScopeError::OtherSchedule {
            actor: self.describe(),
            schedule: quote(schedule),
            allowed,
        })
    }

    /// Returns the message that refuses a request for lack of a permission.
    pub fn lacks(&self, permission: Permission) -> String {
        match (&self.user, permission) {
            (None, Permission::Basic) => "authentication required".into(),
            (None, _) => format!("authentication required for the permission {permission}"),
            (Some(_), _) => format!(
                "{} lacks the permission {permission}, which is needed to {}",
                self.describe(),
                permission.describe()
            ),
        }
    }

    fn describe(&self) -> String {
        self.user().map_or("an anonymous client".into(), |name| format!("user {}", quote(name)))
    }

    /// Returns the audit record of an action.
    pub fn audit(&self, action: &str, object: &str) -> AuditRecord {
        let address = self.address.map(|it| it.to_string()).unwrap_or_default();
        AuditRecord::new(self.user().map(|it| &**it), address, action, object)
    }
}
