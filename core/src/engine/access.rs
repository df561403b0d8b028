//! Scope checks and the audit trail for requests that have an actor.

mod own_tests;

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use campana_base::{
    event::SilenceChange,
    id::CallId,
    time::{Instant, Now, Timestamp, rfc3339::utc_millis},
};
use campana_config::{
    Config,
    access::{Actor, Permission, RefusalLimit, ScopeError},
    is_reader,
};
use campana_dispatch::{on_call::heartbeat_failures, state::State};
use campana_labels::{Labels, Matchers, quote::quote};
use campana_model::{
    alert::Entry,
    nflog::hashes::{has, sorted},
    on_call::{
        Acknowledgement, AcknowledgementDraft, EscalationDraft, HandPage, OnCallStore, Override,
    },
    page_label::{is_page, names_page},
    silence::{Draft, Silence, Table, wire::OTHERS},
};
use campana_snapshot::{
    paged::Pages,
    request::{IntegrationTestResult, Request, RequestError, Response},
};
use campana_storage::history::audit::{ACKNOWLEDGE, AuditRecord, Outcome, describe};

pub(super) const EXPIRE_ACKNOWLEDGEMENT: &str = "acknowledgement.expire";
const CLEAR_FAILURES: &str = "heartbeat.clear";
const ESCALATE: &str = "escalation.create";
pub(super) const OVERRIDE: &str = "override.create";
pub(super) const END_OVERRIDE: &str = "override.end";
pub(super) const PAGE: &str = "page.create";
pub(super) const RESOLVE_PAGE: &str = "page.resolve";

/// Maximum statements of the access rules that one reload records as added, and as removed. A last
/// record counts the others.
const RULE_CHANGES_MAX: usize = 100;

/// The actor of the request that is being handled, and the records that the request has produced.
#[derive(Debug, Default)]
pub(super) struct Auditor {
    /// Whether the runtime applies the access rules, so that a request without an actor is allowed.
    trusts_requests: bool,
    actor: Option<Arc<Actor>>,
    records: Vec<AuditRecord>,
    /// The actions that the request asks for: one, or one per silence of an import. `None` stands
    /// for a refused or undecodable one.
    attempts: Vec<Option<AuditRecord>>,
    /// The reloads and receiver tests in progress, which are recorded with their outcomes.
    deferred: BTreeMap<CallId, DeferredAction>,
    /// The alerts for which the request may end an acknowledgement, if not for all.
    releasable: Option<Vec<u64>>,
    refusals: RefusalLimit,
    failures: RefusalLimit,
}

/// An action whose result comes later.
#[derive(Debug)]
struct DeferredAction {
    record: AuditRecord,
    /// Whether its actor may see only what readers do.
    is_by_reader: bool,
}

/// The silence, acknowledgement, escalation or override that a request has changed.
struct ChangedObject {
    description: String,
    ends_at: Option<Timestamp>,
}

/// An actor who acknowledges or escalates, and the state that says which alerts have paged them.
#[derive(Clone, Copy)]
struct Answerer<'a> {
    actor: &'a Actor,
    state: &'a State,
    pages: Pages<'a>,
    now: Timestamp,
}

impl Answerer<'_> {
    /// Checks the matchers of a draft against the actor's scopes. Other matchers will do if they
    /// select an alert that has paged the actor, and besides only alerts within the scopes.
    /// Any scope allows matchers that name a page by hand.
    fn check(
        self,
        subject: &'static str,
        draft: &AcknowledgementDraft,
        selects: impl Fn(&Entry) -> bool,
    ) -> Result<(), ScopeError> {
        let scoped = draft.matcher_sets.iter().filter(|set| !names_page(set));
        let scoped = Vec::from_iter(scoped.cloned());
        if scoped.len() < draft.matcher_sets.len()
            && scoped.is_empty()
            && self.actor.may(Permission::Acknowledge)
        {
            return Ok(());
        }
        let checked = self.actor.check_scope(Permission::Acknowledge, subject, &scoped);
        let Err(error @ ScopeError::Outside { .. }) = checked else { return checked };
        let selected = self.state.alerts().iter().map(|(_, entry)| entry);
        let selected = selected.filter(|entry| selects(entry));
        let (paged, others): (Vec<_>, Vec<_>) = selected.partition(|entry| self.was_paged(entry));
        match others.into_iter().find(|entry| !self.is_in_scope(entry)) {
            _ if paged.is_empty() => Err(error),
            Some(other) => {
                Err(ScopeError::NotPaged { subject, alert: other.alert.labels.to_string() })
            }
            None => Ok(()),
        }
    }

    /// Checks that the actor may acknowledge each of some alerts, even one that is not raised yet.
    fn check_each<'l>(
        self,
        mut alerts: impl Iterator<Item = &'l Labels>,
    ) -> Result<(), ScopeError> {
        let everything = self.actor.check_scope(Permission::Acknowledge, "the request", &[]);
        let Err(ScopeError::Outside { .. }) = everything else { return everything };
        let stored = self.state.alerts();
        let is_open = |labels: &Labels| {
            let id = stored.find(labels.fingerprint(), labels.as_bytes());
            self.actor.scopes(Permission::Acknowledge).any(|scope| scope.contains(labels))
                || id.and_then(|id| stored.get(id)).is_some_and(|entry| self.was_paged(entry))
        };
        match alerts.find(|labels| !is_open(labels)) {
            Some(labels) => {
                Err(ScopeError::NotPaged { subject: "the request", alert: labels.to_string() })
            }
            None => Ok(()),
        }
    }

    fn is_in_scope(self, entry: &Entry) -> bool {
        let labels = &entry.alert.labels;
        self.actor
            .scopes(Permission::Acknowledge)
            .any(|scope| scope.contains(labels) || is_page(labels))
    }

    fn was_paged(self, entry: &Entry) -> bool {
        self.actor.may(Permission::Acknowledge)
            && !entry.alert.is_resolved(self.now)
            && self.actor.user().is_some_and(|user| self.pages.have_reached(user, entry))
    }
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
    /// refused silences of an import become errors. [`end`](Self::end) or
    /// [`defer`](Self::defer) must follow.
    ///
    /// # Errors
    /// The whole request is refused.
    pub(super) fn begin(
        &mut self,
        Now { instant: now, wall }: Now,
        actor: &Arc<Actor>,
        request: &mut Request,
        state: &State,
        on_call: &OnCallStore,
        pages: Pages<'_>,
    ) -> Result<(), ScopeError> {
        self.actor = Some(actor.clone());
        let silences = state.silences().table();
        let answerer = Answerer { actor, state, pages, now: wall };
        #[deny(clippy::wildcard_enum_match_arm, reason = "a new request needs its own arm")]
        match request {
            Request::PutSilence(draft) => self.check_draft(now, actor, draft, &silences, false)?,
            Request::PutSilences(drafts) => {
                let keeps_author = actor.may(Permission::Admin);
                for item in drafts {
                    let Ok(draft) = item else {
                        self.attempts.push(None);
                        continue;
                    };
                    if let Err(error) = self.check_draft(now, actor, draft, &silences, keeps_author)
                    {
                        *item = Err(error.to_string());
                    }
                }
            }
            Request::ExpireSilence(id) => {
                let stored = silences.get(id.0.as_ref());
                let object = describe(&id.0, stored.map_or(&[], |silence| &silence.matcher_sets));
                let checked = stored.map_or(Ok(()), |silence| check_stored(actor, silence));
                self.attempt(now, actor.audit("silence.expire", &object), checked)?;
            }
            Request::TestReceiver(test) => {
                let checked = own_tests::admit(actor, test, state.config());
                self.attempt(now, actor.audit("receiver.test", &test.receiver), checked)?;
            }
            Request::Reload { dry_run } => {
                if !*dry_run {
                    self.attempts.push(Some(actor.audit("reload", "")));
                }
            }
            Request::Acknowledge(draft) => {
                let mut record = actor.audit(ACKNOWLEDGE, &describe("", &draft.matcher_sets));
                replace_author(actor, &mut draft.created_by, &mut record);
                let covers = |entry: &Entry| pages.is_answered_by(draft, entry, wall);
                self.attempt(now, record, answerer.check("the acknowledgement", draft, covers))?;
            }
            Request::Escalate(draft) => {
                let EscalationDraft { selection: draft, receiver } = &mut **draft;
                let sets = &draft.matcher_sets;
                let mut record =
                    actor.audit(ESCALATE, &describe_escalation("", sets, receiver.as_deref()));
                replace_author(actor, &mut draft.created_by, &mut record);
                let selects = |entry: &Entry| draft.selects(entry, wall);
                self.attempt(now, record, answerer.check("the escalation", draft, selects))?;
            }
            Request::ExpireAcknowledgement(id) | Request::ExpireAcknowledgementParts { id, .. } => {
                let stored = on_call.acknowledgements().get(id);
                let object = describe(id, stored.map_or(&[], |stored| &stored.matcher_sets));
                let checked = stored.map_or(Ok(()), |stored| self.check_expiry(answerer, stored));
                self.attempt(now, actor.audit(EXPIRE_ACKNOWLEDGEMENT, &object), checked)?;
            }
            Request::ClearFailures { name, sender } => {
                let heartbeats = &state.config().extensions().heartbeats;
                let failures = heartbeat_failures::select(heartbeats, on_call, name, sender);
                let alerts = failures.iter().flatten().map(|failure| &failure.alert_labels);
                let record = actor.audit(CLEAR_FAILURES, &describe_failures(name, sender));
                self.attempt(now, record, answerer.check_each(alerts))?;
            }
            Request::CreatePage(draft) => {
                let mut record = actor.audit(PAGE, &describe_page("", &draft.receiver));
                replace_author(actor, &mut draft.created_by, &mut record);
                self.attempt(now, record, check_page(actor, None))?;
            }
            Request::ResolvePage(id) => {
                let checked = if actor.may(Permission::Acknowledge) {
                    Ok(())
                } else {
                    check_page(actor, on_call.hand_pages().get(id).map(|page| &**page))
                };
                self.attempt(now, actor.audit(RESOLVE_PAGE, id), checked)?;
            }
            Request::CreateOverride(draft) => {
                let mut record =
                    actor.audit(OVERRIDE, &format!("{}: {}", draft.schedule, draft.person));
                replace_author(actor, &mut draft.created_by, &mut record);
                self.attempt(now, record, actor.check_schedule(&draft.schedule))?;
            }
            Request::EndOverride(id) => {
                let stored = on_call.overrides().get(id);
                let checked =
                    stored.map_or(Ok(()), |stored| actor.check_schedule(&stored.schedule));
                self.attempt(now, actor.audit(END_OVERRIDE, id), checked)?;
            }
            Request::PostAlerts(_)
            | Request::Beat { .. }
            | Request::JobFailed(..)
            | Request::JobStarted(..)
            | Request::ReportJob(_)
            | Request::WhatIf(_) => {}
            _ => unreachable!("every request has an arm, as the lint above checks"),
        }
        Ok(())
    }

    /// Takes the alerts to which the expiry of an acknowledgement is limited.
    pub(super) const fn take_releasable(&mut self) -> Option<Vec<u64>> {
        self.releasable.take()
    }

    /// Ends a request: records its failures, and adds the named authors to its changes.
    pub(super) fn end(&mut self, now: Instant, result: Result<&Response, &RequestError>) {
        self.actor = None;
        let results: Vec<Result<&str, String>> = match result {
            Ok(Response::SilenceStored(id)) => [Ok(&*id.0)].into(),
            Ok(
                Response::Acknowledged(id)
                | Response::AcknowledgedWithoutPages { id, .. }
                | Response::OverrideCreated(id),
            ) => [Ok(&**id)].into(),
            Ok(Response::Paged(paged)) => [Ok(&*paged.id)].into(),
            Ok(Response::Escalated(escalated)) => [Ok(&*escalated.id)].into(),
            Ok(Response::SilencesImported(all)) => all
                .iter()
                .map(|result| result.as_ref().map(|id| &*id.0).map_err(String::clone))
                .collect(),
            Ok(_) => Vec::new(),
            Err(error) => [Err(error.to_string())].into(),
        };
        let mut authors = BTreeMap::new();
        for (attempt, result) in core::mem::take(&mut self.attempts).into_iter().zip(results) {
            match (attempt, result) {
                (Some(attempt), Ok(id)) => {
                    if let Some(author) = attempt.facts.author {
                        authors.insert(id, author);
                    }
                }
                (Some(attempt), Err(error)) => self.fail(now, attempt, &error),
                (None, _) => {}
            }
        }
        for record in self.records.iter_mut().filter(|record| record.refusal.is_none()) {
            // The object of a change starts with its ID.
            let id = record.object.split(' ').next().unwrap_or_default();
            record.facts.author = authors.get(id).cloned();
        }
    }

    /// Ends a request whose result comes later.
    pub(super) fn defer(&mut self, call: CallId) {
        let is_by_reader = is_reader(self.actor.take().as_deref());
        if let Some(record) = self.attempts.pop().flatten() {
            self.deferred.insert(call, DeferredAction { record, is_by_reader });
        }
    }

    /// Returns the records that are complete.
    pub(super) fn take_records(&mut self) -> Vec<AuditRecord> {
        core::mem::take(&mut self.records)
    }

    /// Records the outcome of a reload for each of its callers.
    pub(super) fn on_reloaded(
        &mut self,
        now: Instant,
        calls: &[CallId],
        result: &Result<(), String>,
    ) {
        for call in calls {
            match (self.deferred.remove(call).map(|action| action.record), result) {
                (Some(record), Ok(())) => self.records.push(record),
                // The error can quote the configuration, which history stores only in masked form.
                (Some(record), Err(_)) => self.fail(now, record, "the configuration is invalid"),
                (None, _) => {}
            }
        }
    }

    /// Records how a reload has changed the access rules, in the name of its first caller.
    pub(super) fn on_configured(&mut self, calls: &[CallId], old: &Config, new: &Config) {
        let caller = calls.iter().find_map(|call| Some(&self.deferred.get(call)?.record));
        let mut record = |action, object: &str| {
            let address = caller.map(|caller| caller.address.clone()).unwrap_or_default();
            let user = caller.and_then(|caller| caller.user.as_deref());
            self.records.push(AuditRecord::new(user, address, action, object));
        };
        let old = old.access_rules().map(|rules| rules.statements());
        let new = new.access_rules().map(|rules| rules.statements());
        match (&old, &new) {
            (Some(_), None) => return record("access.disable", ""),
            (None, Some(_)) => record("access.enable", ""),
            _ => {}
        }
        let old = old.unwrap_or_default();
        let new = new.unwrap_or_default();
        for (action, mut changes) in
            [("access.remove", old.difference(&new)), ("access.add", new.difference(&old))]
        {
            for statement in changes.by_ref().take(RULE_CHANGES_MAX) {
                record(action, statement);
            }
            let more = changes.count();
            if more > 0 {
                record(action, &format!("and {more} more"));
            }
        }
    }

    /// Records the outcome of a receiver test, and masks its results if a reader has asked for it.
    /// Even a failed one may have paged somebody, so no rate limit applies to the record.
    pub(super) fn on_tested(
        &mut self,
        call: CallId,
        results: &mut [IntegrationTestResult],
        config: &Config,
    ) {
        let Some(DeferredAction { record, is_by_reader }) = self.deferred.remove(&call) else {
            return;
        };
        let error = results
            .iter()
            .find_map(|result| Some(format!("{}: {}", result.integration, result.error()?)));
        self.records.push(match error {
            Some(error) => record.ended(Outcome::Failed, &error),
            None if results.is_empty() => record.ended(Outcome::Failed, "it has no integrations"),
            None => record,
        });
        if is_by_reader {
            own_tests::mask(results, config);
        }
    }

    /// Records the actions that are still in progress.
    pub(super) fn on_shutdown(&mut self) {
        let open = core::mem::take(&mut self.deferred).into_values().map(|action| action.record);
        let interrupt =
            |record: AuditRecord| record.ended(Outcome::Failed, "interrupted by a shutdown");
        self.records.extend(open.map(interrupt));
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
            let stored = silences.get(id);
            ChangedObject {
                description: describe(id, stored.map_or(&[], |silence| &silence.matcher_sets)),
                ends_at: stored.map(|silence| silence.ends_at),
            }
        });
    }

    /// Records a change of an acknowledgement, if a request with an actor has caused it.
    pub(super) fn on_acknowledgement_changed(&mut self, action: &str, changed: &Acknowledgement) {
        self.record(action, || ChangedObject {
            description: describe(&changed.id, &changed.matcher_sets),
            ends_at: Some(changed.ends_at),
        });
    }

    /// Records a manual escalation, if a request with an actor has caused it.
    pub(super) fn on_escalated(&mut self, id: &str, sets: &[Matchers], receiver: Option<&str>) {
        self.record(ESCALATE, || ChangedObject {
            description: describe_escalation(id, sets, receiver),
            ends_at: None,
        });
    }

    /// Records a change of a page by hand, if a request with an actor has caused it.
    pub(super) fn on_page_changed(&mut self, action: &str, changed: &HandPage) {
        self.record(action, || ChangedObject {
            description: describe_page(&changed.id, &changed.receiver),
            ends_at: None,
        });
    }

    /// Records that failures of a heartbeat were cleared, if a request with an actor has caused it.
    pub(super) fn on_failures_cleared(&mut self, name: &str, sender: &Labels) {
        self.record(CLEAR_FAILURES, || ChangedObject {
            description: describe_failures(name, sender),
            ends_at: None,
        });
    }

    /// Records a change of an override, if a request with an actor has caused it.
    pub(super) fn on_override_changed(&mut self, action: &str, changed: &Override) {
        let Override { id, schedule, person, starts_at, ends_at, .. } = changed;
        self.record(action, || ChangedObject {
            description: format!("{id} {schedule}: {person} from {}", utc_millis(*starts_at)),
            ends_at: Some(*ends_at),
        });
    }

    /// Records a change, if a request with an actor has caused it.
    fn record(&mut self, action: &str, changed: impl FnOnce() -> ChangedObject) {
        if let Some(actor) = &self.actor {
            let ChangedObject { description, ends_at } = changed();
            let mut record = actor.audit(action, &description);
            record.facts.ends_at = ends_at;
            self.records.push(record);
        }
    }

    fn fail(&mut self, now: Instant, record: AuditRecord, error: &str) {
        self.records.extend(self.failures.admit(now, record.ended(Outcome::Failed, error)));
    }

    /// Notes an action of the request, records its refusal, and passes the check on.
    fn attempt(
        &mut self,
        now: Instant,
        record: AuditRecord,
        checked: Result<(), ScopeError>,
    ) -> Result<(), ScopeError> {
        self.attempts.push(match &checked {
            Ok(()) => Some(record),
            Err(reason) => {
                let record = record.ended(Outcome::Refused, &reason.to_string());
                self.records.extend(self.refusals.admit(now, record));
                None
            }
        });
        checked
    }

    /// Checks whether the actor may end an acknowledgement. A reply or another user may have
    /// acknowledged the actor's alerts with matchers beyond the actor's scopes. The actor may then
    /// end it for those alerts only, and for those that have paged the actor.
    fn check_expiry(
        &mut self,
        answerer: Answerer<'_>,
        stored: &Acknowledgement,
    ) -> Result<(), ScopeError> {
        let Answerer { actor, state, .. } = answerer;
        let sets = &stored.matcher_sets;
        let Err(error) = actor.check_scope(Permission::Acknowledge, "the acknowledgement", sets)
        else {
            return Ok(());
        };
        let own = state.alerts().iter().filter(|(_, entry)| {
            has(&stored.alerts, entry.nflog_hash)
                && (answerer.is_in_scope(entry) || answerer.was_paged(entry))
        });
        let own = sorted(own.map(|(_, entry)| entry.nflog_hash).collect());
        self.releasable = (!own.is_empty()).then_some(own);
        if self.releasable.is_some() { Ok(()) } else { Err(error) }
    }

    fn check_draft(
        &mut self,
        now: Instant,
        actor: &Actor,
        draft: &mut Draft,
        silences: &Table,
        keeps_author: bool,
    ) -> Result<(), ScopeError> {
        let stored = draft.id.as_deref().and_then(|id| silences.get(id)).map(|silence| &**silence);
        let checked = stored
            .map_or(Ok(()), |stored| check_stored(actor, stored))
            .and_then(|()| {
                actor.check_scope(Permission::Silence, "the silence", &draft.matcher_sets)
            })
            .and_then(|()| check_raw_fields(actor, draft, stored));
        let action = if stored.is_some() { "silence.update" } else { "silence.create" };
        let object = describe(stored.map_or("", |silence| &silence.id.0), &draft.matcher_sets);
        let mut record = actor.audit(action, &object);
        record.facts.ends_at = Some(draft.ends_at);
        record.set_author(&draft.created_by);
        if !keeps_author && let Some(user) = actor.user() {
            draft.created_by = user.clone();
        }
        self.attempt(now, record, checked)
    }
}

/// Keeps the author that a request names in its audit record, and replaces that author with the
/// actor's user, if there is one.
fn replace_author(actor: &Actor, created_by: &mut Arc<str>, record: &mut AuditRecord) {
    record.set_author(created_by);
    if let Some(user) = actor.user() {
        *created_by = Arc::clone(user);
    }
}

/// Checks that an actor may page, and is the author of the `stored` page, if there is one.
fn check_page(actor: &Actor, stored: Option<&HandPage>) -> Result<(), ScopeError> {
    if !actor.may(Permission::Page) {
        return Err(ScopeError::NoPermission(actor.lacks(Permission::Page)));
    }
    stored.is_none_or(|page| actor.user() == Some(&page.created_by)).ok_or(ScopeError::OthersPage)
}

fn check_stored(actor: &Actor, stored: &Silence) -> Result<(), ScopeError> {
    actor.check_scope(Permission::Silence, "the stored silence", &stored.matcher_sets)
}

/// Lets only an administrator change the annotation [`OTHERS`]. Peers decode its bytes as fields of
/// the silence, so it could add a matcher set or replace the author there.
fn check_raw_fields(
    actor: &Actor,
    draft: &Draft,
    stored: Option<&Silence>,
) -> Result<(), ScopeError> {
    let posted = draft.annotations.get(OTHERS);
    let is_unchanged =
        posted.is_none() || posted == stored.and_then(|silence| silence.annotations.get(OTHERS));
    if is_unchanged || actor.may(Permission::Admin) {
        return Ok(());
    }
    Err(ScopeError::ReservedAnnotation(OTHERS))
}

/// As [`describe`], with the receiver that an escalation names.
fn describe_escalation(id: &str, sets: &[Matchers], receiver: Option<&str>) -> String {
    let to = receiver.map(|receiver| format!(" to {}", quote(receiver)));
    describe(id, sets) + &to.unwrap_or_default()
}

fn describe_failures(name: &str, sender: &Labels) -> String {
    if sender.is_empty() { name.into() } else { format!("{name} {sender}") }
}

fn describe_page(id: &str, receiver: &str) -> String {
    format!("{id} to {}", quote(receiver)).trim_start().into()
}
