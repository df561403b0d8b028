//! The state of an engine at one instant, for readers on any thread.

use alloc::sync::Arc;

use campana_base::time::Now;
use campana_config::Config;
use campana_model::{
    alert::Alert,
    on_call::{Acknowledgement, HeartbeatStatus, Overrides},
    silence::Silence,
};
use campana_snapshot::View;

/// An immutable copy of an engine's state. It shares its parts with the engine until they change.
#[derive(Clone, Debug)]
pub struct Snapshot(pub(super) Arc<View>);

impl Snapshot {
    /// Returns when it was taken.
    pub fn at(&self) -> Now {
        self.0.at
    }

    /// Returns the active configuration.
    pub fn config(&self) -> &Config {
        &self.0.config
    }

    /// Returns all alerts, including resolved ones that are still stored.
    pub fn alerts(&self) -> impl Iterator<Item = &Alert> {
        self.0.alerts.iter().map(|(_, entry)| -> &Alert { &entry.alert })
    }

    /// Returns all silences, including expired ones.
    pub fn silences(&self) -> impl Iterator<Item = &Silence> {
        self.0.silences.iter().map(|silence| &**silence)
    }

    /// Returns all acknowledgements, including ended ones.
    pub fn acknowledgements(&self) -> impl Iterator<Item = &Acknowledgement> {
        self.0.acknowledgements().iter().map(|acknowledgement| &**acknowledgement)
    }

    /// Returns all overrides of schedules, including ended ones.
    pub fn overrides(&self) -> &Overrides {
        self.0.overrides()
    }

    /// Returns the heartbeats, sorted by name.
    pub fn heartbeats(&self) -> &[HeartbeatStatus] {
        self.0.heartbeats()
    }

    /// Returns the tables that the HTTP layer queries.
    #[doc(hidden)]
    pub fn view(&self) -> Arc<View> {
        self.0.clone()
    }
}
