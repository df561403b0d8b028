//! Collects what happened to the pages of a run.

use campana_core::event::Event;

use crate::{Clock, Fleet, clock::START, schedule::PageLog};

pub(super) fn log(fleet: &Fleet, page: usize) -> PageLog {
    let (name, mut log) = (format!("p{page:06}"), PageLog::default());
    for (at, member, words) in &fleet.world.receivers().carrier.sent {
        log.messages.extend((words[0] == name).then_some((*at, *member)));
        log.notices.extend((words[1] == "acknowledged" && words.contains(&name)).then_some(*at));
    }
    let fallbacks = fleet.notifications("sms-fallback").into_iter();
    let fallbacks = fallbacks.filter(|it| it.firing.contains(&format!("Phone/{name}")));
    log.fallbacks.extend(fallbacks.map(|it| it.at.since(START).as_secs_f64()));
    for (member, id) in fleet.world.host_ids().enumerate() {
        for (at, event) in fleet.world.log(id) {
            if let Event::UserActionSucceeded { user, object, .. } = event
                && object.contains(&name)
            {
                let at = at.since(Clock::default().now(START).wall).as_secs_f64();
                log.acknowledgements.push((at, member, user.to_string()));
            }
        }
    }
    log.acknowledgements.sort_by(|a, b| a.0.total_cmp(&b.0));
    log
}
