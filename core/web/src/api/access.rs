//! Applies the access rules to requests, and describes the caller (`GET /api/v2/whoami`).

use alloc::{boxed::Box, format, string::String};

use campana_base::json::{Escape, Json};
use campana_config::access::{Actor, Permission, Source};
use campana_storage::history::audit::{AuditRecord, Outcome};

use super::{
    Admit, Head, Response, Site,
    origin::CROSS_ORIGIN,
    previews::is_preview,
    route::{Endpoint, Target},
};
use crate::ui::Page;

/// Why a server refuses a request while the access rules of its last run are missing.
const RULES_MISSING: &str = "this server last ran with access rules, and has started without \
    their file; restore --config.extensions-file, or remove the rules on purpose by naming a file \
    with {}";

/// A request that the access rules refuse.
#[derive(Clone, Debug)]
pub struct Denial {
    /// The response to send without reading the body.
    pub response: Response,
    /// The audit record, which the runtime rate-limits and passes to the node.
    pub record: AuditRecord,
}

impl Site {
    /// Returns a site that ignores the access rules, for simulations, whose clients have no
    /// identity.
    #[must_use]
    pub const fn without_access_control(mut self) -> Self {
        self.ignores_rules = true;
        self
    }

    /// Like [`admit`](Self::admit), under access rules.
    ///
    /// # Errors
    /// The actor may not make this request.
    pub fn admit_as(&self, head: &Head<'_>, actor: &Actor) -> Result<Admit, Box<Denial>> {
        let target = self.target_for(head, Some(actor));
        self.authorize(head, &target, actor)?;
        Ok(target.map_or_else(Admit::Respond, |target| self.admit_target(head, &target)))
    }

    /// Checks a request. It has no target if the router responds itself, as with a redirect.
    pub(super) fn authorize(
        &self,
        head: &Head<'_>,
        target: &Result<Target<'_>, Response>,
        actor: &Actor,
    ) -> Result<(), Box<Denial>> {
        // A browser sends no credentials with a preflight.
        let is_preflight =
            head.method == "OPTIONS" && target.as_ref().is_err_and(|it| it.status == 204);
        if is_preflight
            && self.origins.allowed(head).is_some()
            && actor.invalid_identity().is_none()
        {
            return Ok(());
        }
        // A link preview has no credentials either, and its refusal reveals nothing.
        if target.as_ref().is_err_and(|refusal| refusal.status == 403) && is_preview(head) {
            return Ok(());
        }
        let target = target.as_ref().ok();
        let permission = target.map_or(Permission::Basic, |target| target.permission);
        let alternative = target.and_then(Target::alternative_permission);
        let is_write =
            || permission.is_for_senders() || !matches!(head.method, "GET" | "HEAD" | "OPTIONS");
        let (status, reason) = if let Some(invalid) = actor.invalid_identity() {
            (400, format!("{invalid}"))
        } else if actor.user().is_none() && target.is_some_and(|it| it.endpoint == Endpoint::SignIn)
        {
            (401, "sign in with a password, or open the web UI through the sign-in proxy".into())
        } else if !actor.may(permission) && !alternative.is_some_and(|other| actor.may(other)) {
            match (actor.user(), head.header("authorization")) {
                (Some(_), _) => (403, actor.lacks(permission)),
                (None, Some(_)) => {
                    (401, actor.lacks(permission) + "; the password or token is not valid")
                }
                (None, None) => (401, actor.lacks(permission)),
            }
        } else if actor.source().is_some_and(|it| it != Source::Token)
            && is_write()
            && self.origins.is_cross_origin(head)
        {
            // A browser adds cookies, passwords and certificates to the requests of any page.
            (403, format!("{CROSS_ORIGIN}; another application needs a token in access.tokens"))
        } else {
            return Ok(());
        };
        let response = self.refuse(head, target, status, &reason);
        let object = format!("{} {}", head.method, head.raw_path());
        let record = actor.audit("request", &object).ended(Outcome::Refused, &reason);
        Err(Box::new(Denial { response, record }))
    }

    /// Returns the refusal of a request if the access rules of the last run are missing. Alerts
    /// must still arrive then, and the server must still be monitored.
    pub(super) fn refuse_without_rules(
        &self,
        head: &Head<'_>,
        target: &Result<Target<'_>, Response>,
    ) -> Option<Response> {
        let is_served = || match target {
            Ok(Target { permission, .. }) => {
                matches!(permission, Permission::Post | Permission::Health | Permission::Metrics)
            }
            // The client repeats its request with the corrected path.
            Err(response) => response.status == 307,
        };
        (self.lacks_rules && !is_served())
            .then(|| self.refuse(head, target.as_ref().ok(), 403, RULES_MISSING))
    }

    /// Redirects a browser that has signed in to the page that it came from, or to the alerts.
    pub(super) fn return_from_sign_in(&self, head: &Head<'_>) -> Response {
        let prefix = self.mount.link_prefix(head);
        let page = head.header("referer").and_then(|url| {
            let (_, rest) = url.split_once("://")?;
            let page = rest[rest.find('/')?..].strip_prefix(&prefix)?;
            Page::find(page.split('?').next()?, &[])?;
            page.bytes().all(|byte| byte.is_ascii_graphic()).then_some(page)
        });
        Response::redirect(303, format!("{prefix}{}", page.unwrap_or("/")), false)
    }

    /// Returns a refusal: JSON in API v2, and text elsewhere.
    pub(super) fn refuse(
        &self,
        head: &Head<'_>,
        target: Option<&Target<'_>>,
        status: u16,
        reason: &str,
    ) -> Response {
        if target.is_some_and(|target| target.handler.starts_with("/api/v2/")) {
            return self.add_api_headers(Response::message(status, reason), head);
        }
        Response::text(status, format!("{reason}\n"))
    }
}

/// Returns the identity and the permissions of the caller. Without rules there is no actor.
pub(super) fn whoami(actor: Option<&Actor>) -> String {
    let mut json = Json::new(Escape::Separators);
    json.object(|json| {
        json.truth("accessControl", actor.is_some());
        if let Some(user) = actor.and_then(Actor::user) {
            json.text("user", user);
        }
        if let Some(source) = actor.and_then(Actor::source) {
            json.text("source", Source::as_str(source));
        }
        json.texts("groups", actor.into_iter().flat_map(Actor::groups).map(|it| &**it));
        let unmatched = actor.into_iter().flat_map(Actor::unmatched_groups);
        json.texts("unmatchedGroups", unmatched.map(|it| &**it));
        json.key("permissions");
        let granted = Permission::NAMED.into_iter().filter(|it| actor.is_none_or(|a| a.may(*it)));
        json.list(granted, |json, permission| {
            json.object(|json| {
                json.text("name", permission.as_str());
                json.key("scopes");
                let scopes = actor.into_iter().flat_map(|actor| actor.scopes(permission));
                json.list(scopes, |json, scope| json.string(&scope.describe()));
                let mut schedules = actor.into_iter().flat_map(Actor::schedules).peekable();
                if permission == Permission::Override && schedules.peek().is_some() {
                    json.texts("schedules", schedules);
                }
            });
        });
    });
    json.text
}
