//! The permissions that routes require and that grants give.

use alloc::{string::String, vec::Vec};
use core::fmt;

/// A class of requests. Every row of the route table names one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Permission {
    /// The liveness and readiness checks.
    Health,
    /// The metrics.
    Metrics,
    /// The web UI, and the API's queries.
    Read,
    /// Posting alerts. It includes [`Beat`](Self::Beat).
    Post,
    /// Creating and expiring acknowledgements.
    Acknowledge,
    /// Creating, changing, importing and expiring silences.
    Silence,
    /// Reloading the configuration.
    Reload,
    /// Everything, including receiver tests, what-if and the history files.
    Admin,
    /// Responses that reveal no state, such as redirects. It is not granted by name: every user
    /// has it, and so do anonymous clients that may read.
    Basic,
    /// Creating and ending overrides of schedules.
    Override,
    /// Reporting to heartbeats.
    Beat,
    /// Paging a receiver by hand, and resolving one's own pages.
    Page,
}

impl Permission {
    /// The permissions that a configuration can name.
    pub const NAMED: [Self; 11] = [
        Self::Health,
        Self::Metrics,
        Self::Read,
        Self::Post,
        Self::Beat,
        Self::Page,
        Self::Acknowledge,
        Self::Silence,
        Self::Override,
        Self::Reload,
        Self::Admin,
    ];

    /// The permissions that a scope limits.
    pub(crate) const SCOPED: [Self; 2] = [Self::Acknowledge, Self::Silence];

    /// Returns whether it is for the posts of programs, which are neither scoped nor audited.
    pub const fn is_for_senders(self) -> bool {
        matches!(self, Self::Post | Self::Beat)
    }

    /// Returns the name of the permission in the configuration, such as `read`.
    pub const fn as_str(self) -> &'static str {
        self.texts().0
    }

    /// Returns what the permission allows, as a verb phrase.
    pub const fn describe(self) -> &'static str {
        self.texts().1
    }

    const fn texts(self) -> (&'static str, &'static str) {
        match self {
            Self::Health => ("health", "run health checks"),
            Self::Metrics => ("metrics", "read the metrics"),
            Self::Read => ("read", "view alerts, silences and the status"),
            Self::Post => ("post", "post alerts"),
            Self::Beat => ("beat", "report to heartbeats"),
            Self::Page => ("page", "page a receiver by hand"),
            Self::Acknowledge => ("acknowledge", "acknowledge alerts"),
            Self::Silence => ("silence", "create, edit or expire silences"),
            Self::Override => ("override", "create or end overrides of schedules"),
            Self::Reload => ("reload", "reload the configuration"),
            Self::Admin => ("admin", "test receivers, run what-if jobs or download history files"),
            Self::Basic => ("basic", "make requests"),
        }
    }
}

impl fmt::Display for Permission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// A set of permissions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Permissions(u16);

impl Permissions {
    /// Returns the set that a permission stands for; `admin` stands for all.
    pub(crate) const fn of(permission: Permission) -> Self {
        match permission {
            Permission::Admin => Self(u16::MAX),
            Permission::Post => Self(1 << Permission::Post as u16 | 1 << Permission::Beat as u16),
            _ => Self(1 << permission as u16),
        }
    }

    pub(crate) const fn extend(&mut self, other: Self) {
        self.0 |= other.0;
    }

    pub(crate) const fn has(self, permission: Permission) -> bool {
        self.0 & (1 << permission as u16) != 0
    }

    /// Returns the names of the permissions, separated by commas.
    pub(crate) fn describe(self) -> String {
        if self.has(Permission::Admin) {
            return Permission::Admin.as_str().into();
        }
        let is_implied = |named| named == Permission::Beat && self.has(Permission::Post);
        let held =
            Permission::NAMED.into_iter().filter(|named| self.has(*named) && !is_implied(*named));
        held.map(Permission::as_str).collect::<Vec<_>>().join(", ")
    }

    pub(crate) const fn is_empty(self) -> bool {
        self.0 == 0
    }
}
