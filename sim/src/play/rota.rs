//! The receivers of a rota: their faults, and the requests that they got.

use std::time::Duration;

use crate::{
    Behaviour, Fleet, Notification,
    clock::START,
    schedule::{Rota, RotaMessage},
};

pub(super) fn set_reachable(fleet: &mut Fleet, person: usize, works: bool) {
    for names in Rota::CHANNELS {
        let status = if works { 200 } else { 500 };
        let behaviour = Behaviour::Responds { status, headers: Vec::new(), after: Duration::ZERO };
        fleet.world.receivers_mut().set_behaviour(names[person], behaviour);
    }
}

pub(super) fn messages(fleet: &Fleet) -> Vec<RotaMessage> {
    let numbers = |names: &[String]| {
        names.iter().map(|it| it["Duty/d".len()..].parse().expect("a number")).collect()
    };
    let mut all = Vec::new();
    for receiver in Rota::receivers() {
        let received = fleet.world.receivers().received(receiver).iter().map(Notification::read);
        all.extend(received.map(|it| RotaMessage {
            at: it.at.since(START).as_secs_f64(),
            receiver,
            is_accepted: it.accepted,
            firing: numbers(&it.firing),
            resolved: numbers(&it.resolved),
        }));
    }
    all.sort_by(|a, b| a.at.total_cmp(&b.at));
    all
}
