//! Collects the replies that the members of a run have read.

use campana_base::event::Event;

use campana_sim_world::Fleet;

use crate::{
    run::Reply,
    schedule::{Role, Schedule},
};

pub(super) fn logged(fleet: &Fleet, schedule: &Schedule) -> Vec<Reply> {
    let index_of = |text: &str| super::alert_of(schedule, text);
    let replies = super::log(fleet).filter_map(|(at, member, event)| {
        let (receiver, id, alerts) = match event {
            Event::ReplyAccepted { receiver, id, alerts } => (receiver, id.clone(), &alerts[..]),
            Event::ReplyIgnored { receiver, .. } => (receiver, "".into(), &[][..]),
            _ => return None,
        };
        let person = receiver.strip_prefix("person").and_then(|it| it.parse().ok());
        let role = Role::Person(person.expect("only people answer"));
        let alerts = alerts.iter().map(|it| index_of(it).expect("a known alert")).collect();
        Some(Reply { at, member, role, id, alerts })
    });
    replies.collect()
}
