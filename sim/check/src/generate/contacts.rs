//! Adds a team with contact lists, its handoffs, and the faults of its channels.

use campana_sim_world::SimRng;

use crate::schedule::{Entry, Fault, Response, Role, Schedule, Span, Team, Webhook};

const PEOPLE: usize = 3;

/// Gives a schedule a team in place of its other steps. It draws from a stream of its own.
pub(super) fn add(mut schedule: Schedule) -> Schedule {
    let mut rng = SimRng::new(schedule.seed, 4821);
    // The invariants of steps know only the flushes of their own route, which alone ends a count.
    schedule.webhooks.retain(|own| !matches!(own.role, Role::Step(_) | Role::StepFallback));
    schedule.escalations.clear();
    let episodes = schedule.alerts.iter().flat_map(|alert| &alert.episodes);
    let starts = Vec::from_iter(episodes.map(|episode| episode.from).chain([0.0]));
    // Most handoffs and faults come while a list runs.
    let time = |rng: &mut SimRng| rng.pick(&starts) + 300.0 * rng.unit();
    let mut handoffs = Vec::from_iter((1..PEOPLE).map(|_| time(&mut rng).ceil()));
    handoffs.sort_by(f64::total_cmp);
    handoffs[1] = handoffs[1].max(handoffs[0] + 1.0);
    let lists = (0..PEOPLE).map(|_| {
        let from = time(&mut rng) - 300.0;
        list(&mut rng, from)
    });
    let lists = lists.collect();
    let step = *rng.pick(&[50.0, 200.0]);
    let repeat = rng.happens(0.4).then(|| step + rng.pick(&[30.0, 400.0]));
    schedule.team = Some(Team { lists, handoffs, step, repeat });
    schedule
}

/// Returns a list, of which some channels or all may fail `from` a time.
fn list(rng: &mut SimRng, from: f64) -> Vec<Entry> {
    let share_of_faulty = *rng.pick(&[0.0, 0.0, 0.4, 1.0]);
    let outage = Span::new(from, from + rng.pick(&[100.0, 1500.0, 1500.0]));
    let mut after = *rng.pick(&[0.0, 0.0, 0.0, 20.0]);
    let entry = |_| {
        let mut webhook = Webhook { send_resolved: true, ..Webhook::default() };
        if rng.happens(share_of_faulty) {
            let response =
                *rng.pick(&[Response::Refused, Response::status(500), Response::status(401)]);
            webhook.faults.push(Fault::new(outage, response));
        }
        let entry = Entry { after, webhook };
        after += rng.pick(&[0.0, 40.0, 90.0, 90.0, 150.0]);
        entry
    };
    (0..3).map(entry).collect()
}
