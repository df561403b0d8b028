//! Pages by hand: their requests, and the alerts that their records raise.

use alloc::{boxed::Box, sync::Arc};

use campana_base::time::Now;
use campana_config::access::Actor;
use campana_dispatch::on_call::hand_pages;
use campana_model::{
    alert::AlertBatch,
    on_call::{
        HandPage, PageDraft,
        record::{Content, Id},
    },
};
use campana_snapshot::request::{RequestError, Response};
use campana_storage::history::script::LONG;

use crate::engine::{
    Engine, Handled, access,
    parts::Parts,
    phase::{Phase, Scope},
};

impl Engine {
    pub(in crate::engine) fn create_page(
        &mut self,
        now: Now,
        draft: &PageDraft,
    ) -> Result<Handled, RequestError> {
        let uuid = draft.form_id.clone().unwrap_or_else(|| self.state.next_id());
        let created = hand_pages::create(&mut self.parts(now).cx, &uuid, draft);
        let paged = created.map_err(RequestError::Page)?;
        self.on_page_requested(now, access::PAGE, &paged.id);
        Ok(Handled::Journaled(Ok(Response::Paged(Box::new(paged))), "the receiver was paged"))
    }

    pub(in crate::engine) fn resolve_page(
        &mut self,
        now: Now,
        id: &Arc<str>,
        actor: Option<&Arc<Actor>>,
    ) -> Handled {
        let user = actor.and_then(|actor| actor.user()).map_or("", |user| user);
        let result = match hand_pages::resolve(now.wall, id, user, &mut self.records) {
            Ok(Some(_)) => {
                self.on_page_requested(now, access::RESOLVE_PAGE, id);
                Ok(Response::PageResolved)
            }
            Ok(None) => Ok(Response::AlreadyEnded),
            Err(_) => Err(RequestError::NotFound),
        };
        Handled::Journaled(result, "the page was resolved")
    }

    /// Stores a recorded page. It does not expire, since history has no renewals.
    pub(crate) fn replay_page(&mut self, now: Now, recorded: &HandPage) {
        let known = self.records.hand_pages().get(&recorded.id);
        let page = known.map_or_else(|| recorded.clone(), |known| known.merge(recorded));
        let id = Id::HandPage(page.id.clone());
        self.records.write(now.wall, id, now.wall + LONG, Content::HandPage(page.into()));
        self.drain(now, Scope::Changes);
    }

    /// Audits an `action` on a page, and brings its alerts up to date before the response.
    fn on_page_requested(&mut self, now: Now, action: &str, id: &Arc<str>) {
        let page = self.records.hand_pages().get(id).expect("the request has found or made it");
        self.auditor.on_page_changed(action, page);
        self.raise_page(now, id);
    }

    /// Brings the alerts of a page up to date. A regrouping has not seen them, so they wait for it.
    pub(super) fn raise_page(&mut self, now: Now, id: &Arc<str>) {
        self.drain(now, Scope::Changes);
        if self.phase() == Phase::Running {
            let Parts { mut cx, on_call, .. } = self.parts(now);
            let posts = on_call.check_page(&mut cx, id);
            self.post_pages(now, &posts);
        }
    }

    /// Raises, renews and resolves the alerts of a batch of the pages that are due.
    #[inline]
    pub(in crate::engine) fn check_pages(&mut self, now: Now) {
        if self.on_call.has_due_pages(now) {
            // The rest of a peer's state may have the answer to a page, or its delivery.
            let has_peers_state = self.is_synced() && !self.scheduler.is_merging();
            let count = self.scheduler.batch_size().items();
            let Parts { mut cx, on_call, .. } = self.parts(now);
            let posts = on_call.check_pages(&mut cx, has_peers_state, count);
            self.post_pages(now, &posts);
        }
    }

    /// Journals and gossips the records of pages, and then posts their alerts.
    fn post_pages(&mut self, now: Now, posts: &AlertBatch) {
        self.drain(now, Scope::Changes);
        if !posts.is_empty() {
            self.store_alerts(now, posts);
        }
    }
}
