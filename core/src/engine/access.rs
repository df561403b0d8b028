//! Scope checks and the audit trail for requests that have an actor.

use alloc::{
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use super::state::State;
use crate::{
    access::{Actor, Permission, RefusalLimit, ScopeError},
    event::SilenceChange,
    history::audit::AuditRecord,
    label::Matchers,
    on_call::{Acknowledgement, OnCallStore},
    request::Request,
    silence::{Draft, Silence, Table, wire::OTHERS},
    time::Instant,
};

pub(super) const ACKNOWLEDGE: &str = "acknowledgement.create";
pub(super) const EXPIRE_ACKNOWLEDGEMENT: &str = "acknowledgement.expire";

/// The actor of the request that is being handled, and the records that the request has produced.
#[derive(Debug, Default)]
pub(super) struct Auditor {
    /// Whether the runtime applies the access rules, so that a request without an actor is allowed.
    trusts_requests: bool,
    actor: Option<Arc<Actor>>,
    records: Vec<AuditRecord>,
    refusals: RefusalLimit,
}

impl Auditor {
    /// Allows requests without an actor from now on.
    pub(super) const fn trust_requests(&mut self) {
        self.trusts_requests = true;
    }

    pub(super) const fn trusts_requests(&self) -> bool {
        self.trusts_requests
    }

    /// Checks a request against the scopes of its actor, and makes the actor its author. The
    /// refused silences of an import become errors. [`end`](Self::end) must follow.
    ///
    /// # Errors
    /// The whole request is refused.
    pub(super) fn begin(
        &mut self,
        now: Instant,
        actor: &Arc<Actor>,
        request: &mut Request,
        state: &State,
        on_call: &OnCallStore,
    ) -> Result<(), ScopeError> {
        self.actor = Some(actor.clone());
        let silences = state.silences().table();
        match request {
            Request::PutSilence(draft) => self.check_draft(now, actor, draft, &silences, false)?,
            Request::PutSilences(drafts) => {
                let keeps_author = actor.may(Permission::Admin);
                for item in drafts {
                    if let Ok(draft) = item
                        && let Err(error) =
                            self.check_draft(now, actor, draft, &silences, keeps_author)
                    {
                        *item = Err(error.to_string());
                    }
                }
            }
            Request::ExpireSilence(id) => {
                if let Some(stored) = silences.get(id.0.as_ref()) {
                    let object = describe(&id.0, &stored.matcher_sets);
                    self.refuse_on(now, check_stored(actor, stored), "silence.expire", &object)?;
                }
            }
            Request::TestReceiver(test) => self.record("receiver.test", || test.receiver.clone()),
            Request::Reload { dry_run: false } => self.record("reload", String::new),
            Request::Acknowledge(draft) => {
                actor.user().inspect(|user| draft.created_by = Arc::clone(user));
                self.check_acknowledgement(now, actor, ACKNOWLEDGE, ("", &draft.matcher_sets))?;
            }
            Request::ExpireAcknowledgement(id) => {
                if let Some(it) = on_call.acknowledgements().get(id) {
                    self.check_acknowledgement(
                        now,
                        actor,
                        EXPIRE_ACKNOWLEDGEMENT,
                        (id, &it.matcher_sets),
                    )?;
                }
            }
            Request::PostAlerts(_)
            | Request::Beat { .. }
            | Request::Reload { dry_run: true }
            | Request::WhatIf(_) => {}
        }
        Ok(())
    }

    /// Returns the records of the request.
    pub(super) fn end(&mut self) -> Vec<AuditRecord> {
        self.actor = None;
        core::mem::take(&mut self.records)
    }

    /// Records a change of a silence, if a request with an actor has caused it.
    pub(super) fn on_silence_changed(&mut self, state: &State, id: &str, change: SilenceChange) {
        let action = match change {
            SilenceChange::Create => "silence.create",
            SilenceChange::Update => "silence.update",
            SilenceChange::Expire => "silence.expire",
        };
        self.record(action, || {
            let silences = state.silences().table();
            describe(id, silences.get(id).map_or(&[], |it| &it.matcher_sets))
        });
    }

    /// Records a change of an acknowledgement, if a request with an actor has caused it.
    pub(super) fn on_acknowledgement_changed(&mut self, action: &str, changed: &Acknowledgement) {
        self.record(action, || describe(&changed.id, &changed.matcher_sets));
    }

    fn record(&mut self, action: &str, object: impl FnOnce() -> String) {
        if let Some(actor) = &self.actor {
            self.records.push(actor.audit(action, &object(), None));
        }
    }

    /// Records the error of a check, and passes it on.
    fn refuse_on(
        &mut self,
        now: Instant,
        checked: Result<(), ScopeError>,
        action: &str,
        object: &str,
    ) -> Result<(), ScopeError> {
        if let (Err(reason), Some(actor)) = (&checked, &self.actor) {
            let record = actor.audit(action, object, Some(&reason.to_string()));
            self.records.extend(self.refusals.admit(now, record));
        }
        checked
    }

    fn check_acknowledgement(
        &mut self,
        now: Instant,
        actor: &Actor,
        action: &str,
        (id, sets): (&str, &[Matchers]),
    ) -> Result<(), ScopeError> {
        let checked = actor.check_scope(Permission::Acknowledge, "the acknowledgement", sets);
        self.refuse_on(now, checked, action, &describe(id, sets))
    }

    fn check_draft(
        &mut self,
        now: Instant,
        actor: &Actor,
        draft: &mut Draft,
        silences: &Table,
        keeps_author: bool,
    ) -> Result<(), ScopeError> {
        if let Some(user) = actor.user().filter(|_| !keeps_author) {
            draft.created_by = user.clone();
        }
        let stored = draft.id.as_deref().and_then(|id| silences.get(id)).map(|it| &**it);
        let checked = stored
            .map_or(Ok(()), |stored| check_stored(actor, stored))
            .and_then(|()| {
                actor.check_scope(Permission::Silence, "the silence", &draft.matcher_sets)
            })
            .and_then(|()| check_raw_fields(actor, draft, stored));
        let action = if stored.is_some() { "silence.update" } else { "silence.create" };
        let object = describe(stored.map_or("", |it| &it.id.0), &draft.matcher_sets);
        self.refuse_on(now, checked, action, &object)
    }
}

fn check_stored(actor: &Actor, stored: &Silence) -> Result<(), ScopeError> {
    actor.check_scope(Permission::Silence, "the stored silence", &stored.matcher_sets)
}

/// Peers decode the bytes of this annotation as fields of the silence, so it could add a matcher
/// set or replace the author there.
fn check_raw_fields(
    actor: &Actor,
    draft: &Draft,
    stored: Option<&Silence>,
) -> Result<(), ScopeError> {
    let posted = draft.annotations.get(OTHERS);
    let is_unchanged =
        posted.is_none() || posted == stored.and_then(|it| it.annotations.get(OTHERS));
    if is_unchanged || actor.may(Permission::Admin) {
        return Ok(());
    }
    Err(ScopeError::ReservedAnnotation(OTHERS))
}

/// Returns the object of an audit record: the ID, if there is one, and the matcher sets.
fn describe(id: &str, sets: &[Matchers]) -> String {
    let sets: Vec<String> = sets.iter().map(|set| set.to_string()).collect();
    format!("{id} {}", sets.join(" or ")).trim_start().into()
}
