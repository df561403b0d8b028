//! Shrinks a failing schedule to the events that its failure needs.

use crate::schedule::{Role, Schedule, Webhook};

/// Removes the item with an index from a schedule. Returns `None` if there is no such item.
type Removal = fn(&mut Schedule, usize) -> Option<()>;

const REMOVALS: [Removal; 17] = [
    |it, index| {
        let mut rules: Vec<usize> = it.posts.iter().map(|post| post.alerts[0].0).collect();
        rules.sort_unstable_by(|a, b| b.cmp(a));
        rules.dedup();
        rules.get(index).map(|first| it.posts.retain(|post| post.alerts[0].0 != *first))
    },
    |it, index| remove(&mut it.reloads, index),
    |it, index| {
        // A person keeps a channel.
        let role = it.webhooks.get(index + 1)?.role;
        if it.rota.is_some() && matches!(role, Role::Person(_)) && it.webhooks_of(role).count() < 2
        {
            it.webhooks[index + 1] = Webhook::new(role, true);
            return Some(());
        }
        it.webhooks.remove(index + 1);

        if it.webhooks_of(Role::Step(0)).next().is_none() {
            it.webhooks.retain(|it| !matches!(it.role, Role::Step(_) | Role::StepFallback));
        }
        Some(())
    },
    |it, index| remove(&mut it.outages, index),
    |it, index| remove_nested(it, index, |it| &mut it.answers),
    |it, index| remove_nested(it, index, |it| &mut it.losses),
    |it, index| remove(&mut it.poll_faults, index),
    |it, index| remove(&mut it.partitions, index),
    |it, index| remove(&mut it.silences, index),
    |it, index| remove(&mut it.acknowledgements, index),
    |it, index| remove(&mut it.withdrawals, index),
    |it, index| remove(&mut it.escalations, index),
    |schedule, index| remove(&mut schedule.paging.as_mut()?.pages, index),
    |it, index| remove(&mut it.clock_steps, index),
    |it, index| remove(&mut it.full_disks, index),
    |it, index| remove(&mut it.flags, index),
    |it, index| remove_nested(it, index, |it| &mut it.faults),
];

const SIMPLIFICATIONS: [fn(&mut Schedule); 14] = [
    |schedule| schedule.paging = None,
    |schedule| schedule.rota.iter_mut().for_each(|rota| rota.absences.clear()),
    |it| it.rota.iter_mut().for_each(|it| it.substitute = None),
    |it| it.rota.iter_mut().for_each(|it| (it.repeat, it.is_per_group) = (None, false)),
    |it| it.settings.limit = None,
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
    let mut without_rota = Schedule { rota: None, ..schedule.clone() };
    without_rota.webhooks.retain(|it| !it.role.is_in_rota());
    if schedule.rota.is_some() && fails(&without_rota) {
        schedule = without_rota;
    }
    for removal in REMOVALS {
        let (mut smaller, mut index) = (schedule.clone(), 0);
        while removal(&mut smaller, index).is_some() {
            let is_shorter = size(&smaller) < size(&schedule);
            let keeps = fails(&smaller);
            index += usize::from(!keeps || !is_shorter);
            if keeps {
                schedule = smaller;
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

fn size(schedule: &Schedule) -> usize {
    serde_json::to_string(schedule).map_or(0, |it| it.len())
}

fn remove<T>(items: &mut Vec<T>, index: usize) -> Option<()> {
    (index < items.len()).then(|| drop(items.remove(index)))
}

/// Removes an item from the lists of all webhooks, taken as one.
fn remove_nested<T>(
    schedule: &mut Schedule,
    mut index: usize,
    list: fn(&mut Webhook) -> &mut Vec<T>,
) -> Option<()> {
    for items in schedule.webhooks.iter_mut().map(list) {
        match index.checked_sub(items.len()) {
            Some(rest) => index = rest,
            None => return remove(items, index),
        }
    }
    None
}
