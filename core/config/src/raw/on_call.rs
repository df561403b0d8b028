//! `receivers[].on_call`: the schedule and the channel that a receiver notifies.

use campana_client::schema::keys;
use campana_model::on_call::OnCallTarget;
use campana_yaml::{Abort, Cursor, Out, emit::Fields};

keys! {
    /// Notifies the person who is on call at each attempt, or the fallback of the schedule.
    pub(super) OnCallKey as "on_call" {
        /// Name of a schedule of the extensions file.
        Schedule = "schedule": "string" => required().campana_only(),
        /// Name of a contact list, or else of an address. Everybody in the schedule's rotations
        /// must have it.
        Via = "via": "string" => required().campana_only(),
        /// Whether to notify the following person of the rotation instead.
        Next = "next": "boolean" => or(false).campana_only(),
    }
}

pub(super) fn read(at: &Cursor<'_>) -> Result<OnCallTarget, Abort> {
    let mut target = OnCallTarget { schedule: "".into(), via: "".into(), next: false };
    let before = at.complaints();
    at.section(|key: OnCallKey, at| {
        match key {
            OnCallKey::Schedule => target.schedule = at.text().unwrap_or_default().into(),
            OnCallKey::Via => target.via = at.text().unwrap_or_default().into(),
            OnCallKey::Next => target.next = at.boolean().unwrap_or_default(),
        }
        Ok(())
    })?;
    if (target.schedule.is_empty() || target.via.is_empty()) && at.complaints() == before {
        return Err(at.fail("on_call needs schedule and via; write {schedule: NAME, via: CHANNEL}"));
    }
    Ok(target)
}

pub(crate) fn print(target: &OnCallTarget) -> Out {
    let mut fields = Fields::default();
    fields.text("schedule", Some(&target.schedule));
    fields.text("via", Some(&target.via));
    fields.put("next", Out::boolean(target.next));
    fields.done()
}
