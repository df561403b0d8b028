//! Reads the web UI's plain forms, and shows a refused one again.

use alloc::{boxed::Box, string::String};

use campana_config::access::{Actor, Permission};
use campana_snapshot::request::Request;

use super::{
    Head, Next, Query, Site, acknowledge_form,
    form::{as_text, path_of},
    hand_page_form,
    head::parse_query,
    heartbeat_failures, override_form, page,
    query::QueryKind,
    route::{Endpoint, Target},
};
use crate::ui::{Page, RefusedForm};

impl Site {
    /// Turns a submitted form into its request, or else into its page with the reason.
    pub(super) fn submit(
        &self,
        head: &Head<'_>,
        body: &[u8],
        target: &Target<'_>,
        actor: Option<&Actor>,
    ) -> Next {
        let fields = parse_query(&String::from_utf8_lossy(body));
        let mut query = parse_query(head.raw_query().unwrap_or_default());
        let refused = query.extract_if(.., |(name, _)| name == RefusedForm::PARAMETER).last();
        let request = match (refused, target.endpoint) {
            (Some((_, reason)), _) => Err(reason),
            (None, Endpoint::AcknowledgeForm) => acknowledge_form::read(&fields),
            (None, Endpoint::ClearFailuresForm) => heartbeat_failures::read_form(&fields),
            (None, Endpoint::HandPageForm) => hand_page_form::read(&fields),
            (None, Endpoint::OverrideForm) => override_form::read(&fields),
            (None, _) => page::what_if(&fields).map(Request::WhatIf),
        };
        let reason = match request {
            Ok(request) => return Next::Request(None, request),
            Err(reason) => reason,
        };
        // The form of the status page has no field that a user could correct.
        if !head.wants_page()
            || target.endpoint == Endpoint::ClearFailuresForm
            || actor.is_some_and(|actor| !actor.may(Permission::Read))
        {
            return Next::Respond(as_text(&reason).handler(target.handler));
        }
        let page = Page::find(path_of(target.endpoint), &query).expect("every form has a page");
        Next::Query(Query {
            kind: QueryKind::Page(Box::new(page), page::zone(head), self.mount.link_prefix(head)),
            handler: target.handler,
            allowed: None,
            history: None,
            actor: None,
            refused_form: Some(Box::new(RefusedForm { reason, fields })),
        })
    }
}
