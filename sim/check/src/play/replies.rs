//! Collects the replies that the members of a run have read.

use campana_base::event::Event;
use campana_core::label::Labels;
use campana_sim_world::Fleet;

use crate::{
    run::Reply,
    schedule::{Alert, Role, Schedule, Selector},
};

pub(super) fn logged(fleet: &Fleet, schedule: &Schedule) -> Vec<Reply> {
    let index_of = |text: &str| schedule.alerts.iter().position(|it| fingerprint(it) == text);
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

fn fingerprint(alert: &Alert) -> String {
    let own = [Selector::Group(alert.group), Selector::Instance(alert.instance)];
    let more = alert.labels.iter().map(|(name, value)| (*name, (*value).to_owned()));
    Labels::from_pairs(own.into_iter().map(Selector::label).chain(more)).fingerprint().to_string()
}
