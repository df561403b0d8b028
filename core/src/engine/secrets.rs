//! The check of the receivers' secret files: at a start, after a reload, and once a minute.

use alloc::{boxed::Box, collections::BTreeMap, sync::Arc};
use core::time::Duration;

use campana_base::{
    id::{Counter, ReadId},
    time::{Deadline, Instant, Reason},
};
use campana_config::Config;
use campana_dispatch::naming::integration_id;
use campana_integrations::secret_check::{self, Content};
use campana_model::health::{self, IntegrationKey};

const CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// A job that reads the secret files of the integrations in use.
#[derive(Debug)]
pub struct SecretCheck {
    id: ReadId,
    config: Arc<Config>,
    in_use: health::Table,
}

/// The result of a [`SecretCheck`].
#[derive(Debug)]
pub struct SecretErrors {
    id: ReadId,
    /// Whether any receiver has a secret file, even one that is not in use yet.
    has_files: bool,
    /// Why the attempts of an integration would fail without a request.
    pub(super) errors: BTreeMap<IntegrationKey, Arc<str>>,
}

impl SecretCheck {
    /// Runs the check. `read` is called once for each file, and returns `None` for one that only an
    /// attempt may read, such as a pipe.
    pub fn run(self, mut read: impl FnMut(&str) -> Option<Content>) -> SecretErrors {
        let Self { id, config, in_use } = self;
        let (templates, mut contents) = (config.template_set(), BTreeMap::new());
        let mut read = |path: &str| {
            contents.entry(Arc::<str>::from(path)).or_insert_with(|| read(path)).clone()
        };
        let mut found = SecretErrors { id, has_files: false, errors: BTreeMap::new() };
        for receiver in config.receivers.iter() {
            for integration in &receiver.integrations {
                found.has_files |= secret_check::files(integration).missing().is_some();
                let name = &receiver.name;
                let key = IntegrationKey {
                    receiver: name.clone(),
                    integration: integration_id(integration),
                };
                if in_use.contains_key(&key)
                    && let Some(error) =
                        secret_check::failure(name, integration, &templates, &mut read)
                {
                    found.errors.insert(key, config.expanded.hide(&error).into());
                }
            }
        }
        found
    }
}

/// Decides when the files are checked. A check that hangs is followed only by that of a reload.
#[derive(Debug, Default)]
pub(super) struct SecretWatch {
    is_enabled: bool,
    due: Option<Instant>,
    awaited: Option<ReadId>,
    ids: Counter,
}

impl SecretWatch {
    pub(super) const fn enable(&mut self, now: Instant) {
        self.is_enabled = true;
        self.on_configured(now);
    }

    /// Makes a check due. The result of an earlier one may be about other integrations.
    pub(super) const fn on_configured(&mut self, now: Instant) {
        if self.is_enabled {
            (self.due, self.awaited) = (Some(now), None);
        }
    }

    /// Takes the check that is due, if any.
    pub(super) fn pop_due(
        &mut self,
        now: Instant,
        config: &Arc<Config>,
        health: &health::HealthTracker,
    ) -> Option<Box<SecretCheck>> {
        self.due.take_if(|due| *due <= now)?;
        let id = *self.awaited.insert(ReadId(self.ids.next()));
        Some(Box::new(SecretCheck { id, config: config.clone(), in_use: health.table() }))
    }

    /// Returns whether a result is that of the latest check.
    pub(super) fn on_checked(&mut self, now: Instant, result: &SecretErrors) -> bool {
        let is_latest = self.awaited.take_if(|awaited| *awaited == result.id).is_some();
        if is_latest && result.has_files {
            self.due = Some(now + CHECK_INTERVAL);
        }
        is_latest
    }

    pub(super) fn deadline(&self) -> Option<Deadline> {
        Some(Deadline { at: self.due?, reason: Reason::Maintenance })
    }
}
