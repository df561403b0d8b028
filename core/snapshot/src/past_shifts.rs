//! The timelines that begin in the past. History decides who was on call, and nothing is guessed.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};
use core::ops::Range;

use campana_base::time::Timestamp;
use campana_model::on_call::{
    Roster, Shift,
    timeline::{Listing, TIMELINE},
};
use campana_storage::history::{RecordedHistory, periods::Periods};

use crate::{View, past_rosters::visit_rosters};

const NO_HISTORY: &str = "the server has no history";

const NOT_READ: &str = "the overrides or the configuration of that time cannot be read";

const NOT_DEFINED: &str = "the schedule does not exist at that time";

impl View {
    /// Returns the timelines from a past time. From `present` on, the current settings apply.
    pub fn past_listings(
        &self,
        history: &RecordedHistory,
        at: Timestamp,
        present: Timestamp,
    ) -> Vec<Listing> {
        let (whole, mut all) = (at..at + TIMELINE, BTreeMap::<Arc<str>, Listing>::new());
        let past = at..present.min(whole.end);
        let mut add = |part: Range<Timestamp>, roster: Roster<'_>| {
            for schedule in roster.schedules.iter() {
                let listing = all.entry(schedule.name.clone());
                let listing = listing.or_insert_with(|| Listing::new(schedule));
                if part.contains(&at) {
                    listing.select(roster, schedule, at);
                }
                listing.shifts.extend(roster.clipped_shifts(schedule, part.clone()));
            }
        };
        add(past.end..whole.end, self.roster());
        let unread = visit_rosters(
            &[history],
            past.clone(),
            Some(&self.config),
            |part, config, overrides| {
                overrides.inspect(|overrides| add(part, config.roster(overrides)));
            },
        );
        // The first cause of a time is the most specific.
        let mut causes =
            Vec::from_iter(history.spans().is_empty().then(|| (past.clone(), NO_HISTORY)));
        let gaps = history.gaps(past.start, past.end).into_iter();
        causes.extend(gaps.map(|gap| (gap.from..gap.until, gap.cause.describe())));
        causes.extend(unread.iter().map(|part| (part, NOT_READ)));
        causes.push((whole.clone(), NOT_DEFINED));
        for listing in all.values_mut() {
            join(&mut listing.shifts);
            let mut open = Periods::of(whole.clone());
            listing.shifts.iter().for_each(|shift| _ = open.take(shift.starts_at..shift.ends_at));
            for (period, cause) in &causes {
                listing
                    .unknown
                    .extend(open.take(period.clone()).into_iter().map(|part| (part, *cause)));
            }
        }
        all.into_values().collect()
    }
}

/// Sorts shifts, and joins those that a reload or a new history file has divided.
fn join(shifts: &mut Vec<Shift>) {
    shifts.sort_by_key(|shift| shift.starts_at);
    shifts.dedup_by(|later, earlier| {
        let continues = earlier.ends_at == later.starts_at
            && (&earlier.person, &earlier.override_id, &earlier.away)
                == (&later.person, &later.override_id, &later.away);
        if continues {
            earlier.ends_at = later.ends_at;
        }
        continues
    });
}
