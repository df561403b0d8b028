//! The generator: turns a profile and a seed into a [`Schedule`].

mod alerts;
mod contacts;
mod faults;
mod flushes;
mod grid;
mod pages;
mod random;
mod side_paths;
pub mod workload;

pub use self::{faults::FaultKind, grid::grid};
pub use crate::defaults::default_settings;
use crate::schedule::{Link, Schedule};

/// A family of schedules.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Profile {
    /// Any feature with any fault.
    Mixed,
    /// Up to six members with unusual flags, a Prometheus pair and many faults.
    Swarm,
    /// Short alerts, storms, failing webhooks and fallback receivers.
    Delivery,
    /// Escalations, acknowledgements, heartbeats, and pages by hand.
    OnCall,
    /// Short runs with events just before, during or after a flush.
    Flushes,
    /// Routing trees on a server that records history; see [`workload`].
    Workload,
    /// As `Mixed`, but always with an on-call schedule.
    Schedules,
    /// Contact lists with handoffs, and people who cannot be reached.
    Lists,
}

/// Restrictions on the schedules of all profiles but `Flushes` and `Workload`.
#[derive(Clone, Debug)]
pub struct Bounds {
    /// The number of members; random if `None`.
    pub members: Option<usize>,
    /// Whether all flags have their defaults.
    pub has_default_flags: bool,
    /// For how many seconds alerts and faults begin.
    pub duration: f64,
    /// The faults that may occur.
    pub faults: Vec<FaultKind>,
    /// Whether on-call schedules, phones, flaps, crash loops and long outages may occur.
    pub has_side_paths: bool,
}

impl Profile {
    /// All profiles, with their names on the command line.
    pub const ALL: [(&str, Self); 8] = [
        ("mixed", Self::Mixed),
        ("swarm", Self::Swarm),
        ("delivery", Self::Delivery),
        ("on-call", Self::OnCall),
        ("flushes", Self::Flushes),
        ("workload", Self::Workload),
        ("schedules", Self::Schedules),
        ("lists", Self::Lists),
    ];
}

impl Default for Bounds {
    fn default() -> Self {
        let faults = FaultKind::ALL.map(|(_, kind)| kind).to_vec();
        Self {
            members: None,
            has_default_flags: false,
            duration: 1800.0,
            faults,
            has_side_paths: true,
        }
    }
}

/// Generates the schedule of a seed.
pub fn generate(profile: Profile, seed: u64) -> Schedule {
    generate_within(profile, seed, &Bounds::default())
}

/// Generates the schedule of a seed within bounds.
pub fn generate_within(profile: Profile, seed: u64, bounds: &Bounds) -> Schedule {
    let (schedule, rota) = match profile {
        Profile::Mixed => (random::generate(&random::MIXED, seed, bounds), 1.0 / 3.0),
        Profile::Schedules => (random::generate(&random::MIXED, seed, bounds), 1.0),
        Profile::Swarm => (random::generate(&random::SWARM, seed, bounds), 0.1),
        Profile::Delivery => (random::generate(&random::DELIVERY, seed, bounds), 0.1),
        Profile::OnCall => (random::generate(&random::ON_CALL, seed, bounds), 1.0 / 3.0),
        Profile::Flushes => (flushes::generate(seed), 0.1),
        Profile::Lists => return contacts::add(random::generate(&random::LISTS, seed, bounds)),
        Profile::Workload => {
            return workload::Workload::new(seed, workload::Faults::ALL)
                .with_on_call()
                .schedule(None);
        }
    };
    // An outage of hours makes a run many times longer, and those of `Flushes` are to be short.
    let hours = if profile == Profile::Flushes { 0.0 } else { 0.025 };
    if !bounds.has_side_paths {
        return schedule;
    }
    let schedule = side_paths::add(schedule, bounds, rota, hours);
    if profile == Profile::OnCall {
        pages::add(side_paths::add_timers(schedule, bounds))
    } else {
        schedule
    }
}

/// Returns a schedule without events for a cluster with default settings on a local network.
pub fn empty(seed: u64, members: usize) -> Schedule {
    let link = Link { delay: 0.0002, jitter: 0.0003, ..Link::default() };
    let settings = default_settings(true);
    Schedule { seed, members, settings, link, latency: 0.002, ..Schedule::default() }
}

/// Returns the end of a run: after its last fault and after `busy_until`, there is time for a
/// start or a retry, a flush, and the turns of all members.
fn end(schedule: &Schedule, busy_until: f64) -> f64 {
    let spans = (schedule.outages.iter().map(|it| it.span))
        .chain(schedule.partitions.iter().map(|it| it.span))
        .chain(schedule.full_disks.iter().map(|it| it.1))
        .chain(schedule.webhooks.iter().flat_map(|it| &it.faults).map(|it| it.span));
    let last = spans.map(|it| it.until).filter(|it| it.is_finite()).fold(busy_until, f64::max);
    let it = schedule.settings;
    let start = it.warm_up.max(it.settle_timeout).max(crate::rules::RETRY_INTERVAL_MAX);
    let turns = crate::rules::LATENESS_MAX + schedule.members as f64 * it.peer_timeout;
    last + start + it.group_wait.max(it.group_interval) + 2.0 * turns
}
