//! The input and the result of regrouping on a worker.

use alloc::{sync::Arc, vec::Vec};

use campana_base::{event::Event, id::GroupId};
use campana_config::{Config, settings::Settings};
use campana_dispatch::notification_log::{NotificationLog, ReturnedEntries};
use campana_model::{group::Groups, inhibit::Inhibitor, nflog};
use campana_snapshot::View;

/// A job that rebuilds the groups and the inhibition index for a new configuration.
#[derive(Debug)]
pub struct Regroup {
    pub(super) view: Arc<View>,
    pub(super) settings: Arc<Settings>,
    pub(super) config: Arc<Config>,
    /// An empty group table that carries the start delay.
    pub(super) groups: Groups,
    pub(super) log: NotificationLog,
    pub(super) has_peers: bool,
}

/// The groups and the inhibition index for a new configuration.
#[derive(Debug)]
pub struct Regrouped {
    pub(super) config: Arc<Config>,
    /// The new inhibitor, if the inhibition rules changed.
    pub(super) inhibitor: Option<Inhibitor>,
    pub(super) groups: Option<NewGroups>,
}

/// The new groups, if the grouping changed.
#[derive(Debug)]
pub(super) struct NewGroups {
    pub(super) table: Groups,
    /// The old groups that no longer exist, ascending.
    pub(super) ended: Vec<GroupId>,
    /// The groups that were removed, created or rescheduled.
    pub(super) changed: Vec<GroupId>,
    /// The entries to add to the notification log.
    pub(super) log: Vec<(nflog::Key, nflog::Notified)>,
    pub(super) returned: ReturnedEntries,
    /// The log events about new groups.
    pub(super) events: Vec<Event>,
}
