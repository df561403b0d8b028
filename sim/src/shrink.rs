//! Shrinks a failing schedule to the events that its failure needs.

use crate::schedule::{Role, Schedule};

/// Removes the item with an index from a schedule. Returns `None` if there is no such item.
type Removal = fn(&mut Schedule, usize) -> Option<()>;

const REMOVALS: [Removal; 15] = [
    |it, index| {
        let mut rules: Vec<usize> = it.posts.iter().map(|post| post.alerts[0].0).collect();
        rules.sort_unstable_by(|a, b| b.cmp(a));
        rules.dedup();
        rules.get(index).map(|first| it.posts.retain(|post| post.alerts[0].0 != *first))
    },
    |it, index| remove(&mut it.reloads, index),
    |it, index| {
        remove(&mut it.webhooks, index + 1)?;
        if it.webhooks_of(Role::Step(0)).next().is_none() {
            it.webhooks.retain(|it| !matches!(it.role, Role::Step(_) | Role::StepFallback));
        }
        Some(())
    },
    |it, index| remove(&mut it.outages, index),
    |it, index| remove(&mut it.pages, index),
    |it, index| remove(&mut it.rota.as_mut()?.alerts, index),
    |it, index| remove(&mut it.poll_faults, index),
    |it, index| remove(&mut it.partitions, index),
    |it, index| remove(&mut it.silences, index),
    |it, index| remove(&mut it.acknowledgements, index),
    |it, index| remove(&mut it.withdrawals, index),
    |it, index| remove(&mut it.clock_steps, index),
    |it, index| remove(&mut it.full_disks, index),
    |it, index| remove(&mut it.flags, index),
    |it, index| {
        let all = it.webhooks.iter().enumerate();
        let mut all = all.flat_map(|(at, it)| (0..it.faults.len()).map(move |fault| (at, fault)));
        let (webhook, fault) = all.nth(index)?;
        remove(&mut it.webhooks[webhook].faults, fault)
    },
];

const SIMPLIFICATIONS: [fn(&mut Schedule); 10] = [
    |it| it.rota = None,
    |it| (it.settings.heartbeat_timeout, it.beats) = (None, Vec::new()),
    |it| it.clocks.clear(),
    |it| it.disk_delay = 0.0,
    |it| (it.link.lossy_until, it.link.jitter) = (0.0, 0.0),
    |it| it.config.inhibits = false,
    |it| it.config.quiet = None,
    |it| it.config.window = None,
    |it| it.silences.iter_mut().for_each(|it| it.edits.clear()),
    |it| it.webhooks.iter_mut().for_each(|it| (it.rate_limit, it.response_time) = (None, 0.0)),
];

/// Removes one item after the other, and keeps each removal after which the schedule still `fails`.
pub fn shrink(mut schedule: Schedule, fails: impl Fn(&Schedule) -> bool) -> Schedule {
    for removal in REMOVALS {
        let (mut smaller, mut index) = (schedule.clone(), 0);
        while removal(&mut smaller, index).is_some() {
            if fails(&smaller) {
                schedule = smaller
            } else {
                index += 1
            }
            smaller = schedule.clone();
        }
    }
    SIMPLIFICATIONS.iter().fold(schedule, |schedule, simplify| {
        let mut simpler = schedule.clone();
        simplify(&mut simpler);
        if fails(&simpler) { simpler } else { schedule }
    })
}

fn remove<T>(items: &mut Vec<T>, index: usize) -> Option<()> {
    (index < items.len()).then(|| drop(items.remove(index)))
}
