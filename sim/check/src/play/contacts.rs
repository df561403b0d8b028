//! The notifications to the team with contact lists.

use campana_sim_world::{Receivers, Request, START};
use serde_json::Value;

use crate::{
    run::ContactAttempt,
    schedule::{Alert, Contact, Schedule},
};

/// Returns each alert of the requests to the team's receivers, in order.
pub(super) fn attempts(receivers: &Receivers, schedule: &Schedule) -> Vec<ContactAttempt> {
    let Some(team) = &schedule.team else { return Vec::new() };
    let contacts = team.entries().map(|(contact, _)| contact).chain([Contact::Fallback]);
    let urls = Vec::from_iter(contacts.map(|contact| (contact, contact.url())));
    let mut attempts = Vec::new();
    for Request { at, from, url, body, response, is_answered } in receivers.requests() {
        let Some((contact, _)) = urls.iter().find(|(_, own)| own == url) else { continue };
        let body: Value = serde_json::from_slice(body).expect("a webhook gets JSON");
        for sent in body["alerts"].as_array().into_iter().flatten() {
            let is_sent =
                |own: &Alert| own.all_labels().all(|(name, value)| sent["labels"][name] == value);
            attempts.push(ContactAttempt {
                at: at.since(START).as_secs_f64(),
                member: from.0 as usize,
                contact: *contact,
                alert: schedule
                    .alerts
                    .iter()
                    .position(is_sent)
                    .expect("the schedule has the alert"),
                fires: sent["status"] == "firing",
                response: *response,
                is_answered: *is_answered,
            });
        }
    }
    attempts
}
