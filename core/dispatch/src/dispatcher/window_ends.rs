//! Notices when maintenance windows end, which the engine treats like the expiry of a silence.

use alloc::{sync::Arc, vec::Vec};
use core::ops::Range;

use campana_base::time::{Deadline, Now, Reason, Timestamp};
use campana_config::Config;
use campana_model::{on_call::MaintenanceWindow, silence::Silence};

/// The windows that were active at the last check.
#[derive(Debug, Default)]
pub(super) struct WindowEnds {
    active: Vec<Arc<MaintenanceWindow>>,
    /// The time from the last check to the next one, in which no window starts or ends.
    unchanged: Option<Range<Timestamp>>,
}

impl WindowEnds {
    /// Checks the windows at the next input, because the configuration has changed.
    pub(super) fn recheck(&mut self, now: Timestamp, config: &Config) {
        if !self.active.is_empty() || !config.extensions().maintenance_windows.is_empty() {
            self.unchanged = Some(now..now);
        }
    }

    pub(super) fn deadline(&self, now: Now) -> Option<Deadline> {
        let next =
            self.unchanged.as_ref().map(|period| period.end).filter(|end| *end < Timestamp::MAX)?;
        Some(Deadline { at: now.instant + next.since(now.wall), reason: Reason::Group })
    }

    /// Adds a silence to `ended` for each window that has ended, or was changed or removed.
    #[inline]
    pub(super) fn take_ended(
        &mut self,
        now: Timestamp,
        config: &Config,
        ended: &mut Vec<Arc<Silence>>,
    ) {
        // The wall clock may also have been set back.
        if let Some(unchanged) = &self.unchanged
            && !unchanged.contains(&now)
        {
            self.check(now, unchanged.end.min(now), config, ended);
        }
    }

    fn check(
        &mut self,
        now: Timestamp,
        changed_at: Timestamp,
        config: &Config,
        ended: &mut Vec<Arc<Silence>>,
    ) {
        let windows = &config.extensions().maintenance_windows;
        let intervals = &config.intervals;
        let mut active: Vec<_> = windows
            .with_prolonged()
            .filter(|window| window.is_active(intervals, now))
            .cloned()
            .collect();
        active.sort_by(|a, b| (&a.name, a.grace).cmp(&(&b.name, b.grace)));
        let continues = |old: &MaintenanceWindow| {
            let found = active.binary_search_by(|window| {
                (&window.name, window.grace).cmp(&(&old.name, old.grace))
            });
            found.is_ok_and(|at| active[at].matchers == old.matchers)
        };
        let over = self.active.iter().filter(|window| !continues(window));
        ended.extend(over.map(|window| Arc::new(window.as_ended_silence(changed_at))));
        let next = windows
            .with_prolonged()
            .filter_map(|window| window.next_boundary(intervals, now))
            .min();
        self.unchanged = (!windows.is_empty()).then_some(now..next.unwrap_or(Timestamp::MAX));
        self.active = active;
    }
}
