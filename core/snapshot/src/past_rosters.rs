//! Goes through a past period with the configuration and the overrides of each time.

use alloc::{string::String, vec::Vec};
use core::ops::Range;

use campana_base::time::{Timestamp, zone::LocalZone};
use campana_config::{
    Config,
    recorded::{load_roster, roster_sections},
};
use campana_model::on_call::Overrides;
use campana_storage::history::{RecordedHistory, local_zone, periods::Periods};

/// Maximum configurations that a query on a server loads, newest first. The times of the older ones
/// are unknown to it.
const LOADS_MAX: usize = 200;

/// What decides who is on call under a configuration: its sections, and the zone of `Local`.
type RosterKey = (String, LocalZone);

/// Calls `visit` for the parts of a period that have people, in no particular order. Each time
/// comes from the first member that has recorded it. A part without overrides is only good for its
/// configuration, and may be visited again.
///
/// Returns the parts in which it is unknown who was on call. `loaded` saves loading itself again.
pub fn visit_rosters(
    members: &[&RecordedHistory],
    period: Range<Timestamp>,
    loaded: Option<&Config>,
    mut visit: impl FnMut(Range<Timestamp>, &Config, Option<&Overrides>),
) -> Periods {
    let mut unknown = Periods::of(period.clone());
    let loaded = loaded.and_then(|config| {
        Some(((roster_sections(&config.joined_original())?, config.local.clone()), config))
    });
    // Only one recorded configuration is in memory at a time.
    let mut last: Option<(RosterKey, Option<Config>)> = None;
    for history in members {
        let mut recorded = unknown.clone();
        for gap in history.gaps(period.start, period.end) {
            recorded.take(gap.from..gap.until);
        }
        let mut loads_left = if history.is_limited() { LOADS_MAX } else { usize::MAX };
        for roster in history.rosters().into_iter().rev() {
            let parts: Vec<_> = recorded.take(roster.period);
            if parts.is_empty() {
                continue;
            }
            let text = history.text(roster.config);
            let Some(sections) = roster_sections(&text) else {
                parts.into_iter().for_each(|part| _ = unknown.take(part));
                continue;
            };
            let zone = local_zone(&history.text(roster.flags));
            let key = (sections, zone.clone());
            let config = match &loaded {
                Some((own, config)) if *own == key => Some(*config),
                _ => {
                    last.take_if(|(own, _)| *own != key);
                    if last.is_none() {
                        let Some(left) = loads_left.checked_sub(1) else { break };
                        loads_left = left;
                        last = Some((key, load_roster(&text).ok().map(|new| new.in_zone(&zone))));
                    }
                    last.as_ref().and_then(|(_, config)| config.as_ref())
                }
            };
            let Some(config) = config else { continue };
            for part in parts {
                if roster.overrides.is_some() {
                    unknown.take(part.clone());
                }
                visit(part, config, roster.overrides.as_ref());
            }
        }
    }
    unknown
}
