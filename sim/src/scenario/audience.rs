//! Restricts steps and expectations to campana or to Alertmanager.

/// The drivers that a step or an expectation applies to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Audience {
    /// Every driver.
    #[default]
    All,
    /// campana's binaries and the simulator.
    Ours,
    /// Alertmanager.
    Oracle,
}

impl Audience {
    /// Returns whether a driver is included. `oracle` is `true` for Alertmanager.
    pub fn includes(self, oracle: bool) -> bool {
        match self {
            Self::All => true,
            Self::Ours => !oracle,
            Self::Oracle => oracle,
        }
    }
}
