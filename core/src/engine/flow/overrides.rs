//! Overrides of on-call schedules.

use alloc::string::ToString as _;

use campana_base::time::Now;
use campana_dispatch::on_call::submissions;
use campana_model::on_call::OverrideDraft;
use campana_snapshot::request::{RequestError, Response};

use crate::engine::{Engine, Handled, access};

impl Engine {
    pub(in crate::engine) fn create_override(
        &mut self,
        now: Now,
        draft: &OverrideDraft,
    ) -> Result<Handled, RequestError> {
        if let Some(earlier) = submissions::screen_shift(now.wall, draft, &self.records)? {
            return Ok(Handled::Journaled(Ok(earlier), "the form was applied"));
        }
        let id =
            draft.submission.as_ref().map_or_else(|| self.state.next_id(), |form| form.id.clone());
        let schedules = &self.state.config().extensions().schedules;
        let new = draft.accept(now.wall, schedules, self.records.overrides(), id.clone());
        let new = new.map_err(|error| RequestError::Invalid(error.to_string()))?;
        self.auditor.on_override_changed(access::OVERRIDE, &new);
        self.records.write_override(now.wall, new);
        Ok(Handled::Journaled(Ok(Response::OverrideCreated(id)), "the override was created"))
    }

    pub(in crate::engine) fn end_override(
        &mut self,
        now: Now,
        id: &str,
    ) -> Result<Handled, RequestError> {
        let old = self.records.overrides().get(id).ok_or(RequestError::NotFound)?;
        let Some(ended) = old.ended(now.wall) else {
            return Ok(Handled::Journaled(Ok(Response::AlreadyEnded), "the override was ended"));
        };
        self.auditor.on_override_changed(access::END_OVERRIDE, &ended);
        self.records.write_override(now.wall, ended);
        Ok(Handled::Journaled(Ok(Response::OverrideEnded), "the override was ended"))
    }
}
