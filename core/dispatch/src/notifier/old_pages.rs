//! The life of old pages: how a page becomes one, and what ends or moves it while it waits for its
//! summary. `old_summary.rs` sends them.

use alloc::{
    boxed::Box,
    collections::{BTreeMap, BTreeSet, BinaryHeap},
    string::String,
    sync::Arc,
    vec::Vec,
};

use campana_base::time::{Timestamp, earliest};
use campana_integrations::NotificationAlert;
use campana_labels::Labels;
use campana_model::{
    health::RefusedPage,
    nflog::{IntegrationSlot, Key, KeyKind},
    on_call::message::Message,
};

use super::{
    Notifier,
    components::{
        messages::receipts::FailedReceipt,
        old_summaries::{Kind, Scope},
    },
    facts::{
        inheritance::HeldPage,
        limit_marks::{GATHER_TIME, SUMMARY_INTERVAL},
        messages::called_numbers,
        old_pages::{self, Arrivals},
        reached::{self, Firing},
        report::Report,
    },
};
use crate::{
    context::Context,
    delivery::{Plan, Role},
    notification_log::{
        Abandoned, Inheritance, OLD_PAGES_BYTES_MAX, OLD_PAGES_MAX, OldPage, Origin,
        RECIPIENT_IS_GONE, Stage,
    },
    sender::{is_sent_by, may_have_recipient},
    submission::side_plan,
};

const TOO_MANY: &str = "the integration has 1,000 more severe or newer undelivered alerts";
const TOO_OLD: &str = "resolved, and still undelivered after --data.retention";
const MISSED_TWICE: &str = "resolved, and its last message did not arrive either";
const TOO_LARGE: &str = "all undelivered resolved alerts together exceed 32 MiB";

/// What a review finds for one page.
enum Fate {
    /// It belongs in the next summary or resolution.
    Due,
    /// It is looked at again in a minute.
    Held,
    Ended,
    Abandoned(&'static str),
    /// These pages replace it.
    Moved(Vec<OldPage>),
}

// New old pages.
impl Notifier {
    /// Takes the pages of a plan that have been pending for too long. `recipients` are those that
    /// lack them, or none for all.
    #[cold]
    pub(super) fn on_aged(
        &mut self,
        cx: &mut Context<'_>,
        plan: &Plan,
        alerts: Vec<NotificationAlert>,
        recipients: &[String],
    ) {
        let life = self.page_life(cx, plan);
        let pending_since = cx.log.pending(&plan.log_key).map(|pending| pending.since);
        let lacks_peer = cx.cluster.is_some_and(|cluster| cluster.lacks_peer_state());
        for copy in alerts {
            let old_at = copy.alert.ends_at.at + life;
            let was_down = old_at < cx.state.downtime.resumed_at();
            let was_peer_unreachable = cx.has_peers() && (lacks_peer || was_down);
            // The notification has been pending since its first alert.
            let since = pending_since.unwrap_or_default().max(copy.alert.starts_at.at);
            let page = OldPage {
                key: plan.log_key.clone(),
                copy,
                group_labels: plan.notification.group_labels.clone(),
                route_labels: plan.notification.route_labels.clone(),
                since,
                recipients: recipients.into(),
                origin: Origin::Outage { old_at, was_peer_unreachable },
                stage: Stage::Due,
                refusal: None,
            };
            self.add_old_page(cx, page);
        }
    }

    /// Takes the `alerts` of a failed receipt under one key that no group will send again, because
    /// they have resolved.
    #[cold]
    pub(super) fn on_missed_resolved(
        &mut self,
        cx: &mut Context<'_>,
        failure: &FailedReceipt<'_>,
        key: &Key,
        alerts: &[u64],
    ) {
        let message = failure.message;
        let Some(recipients) = recipients_to_retry(cx, key, message, failure.number) else {
            return;
        };
        for (copy, stage) in failure.resolved_pages(cx, key, alerts) {
            let page = OldPage {
                key: key.clone(),
                copy,
                group_labels: Labels::empty(),
                route_labels: Labels::empty(),
                since: message.pending_since,
                recipients: recipients.clone(),
                origin: Origin::FailedReceipt { sent_at: message.as_of },
                stage,
                refusal: None,
            };
            // Its group may be gone, so the labels come from its digest or route.
            let labelled = self.fallbacks.in_digest(cx, &page).or_else(|| {
                let routes = Firing::of_copy(cx, &page.copy).routes.into_iter();
                let mut all = routes.map(|route| old_pages::in_group_of(cx, route, &page));
                all.find(|labelled| labelled.key == *key)
            });
            self.add_old_page(cx, labelled.unwrap_or(page));
        }
    }

    /// Takes the failed receipt of a summary at one number of the integration of a key.
    #[cold]
    pub(super) fn on_missed_summary(
        &mut self,
        cx: &mut Context<'_>,
        key: &Key,
        message: &Message,
        number: &str,
    ) {
        let integration = &IntegrationSlot::of(key);
        let Some(recipients) = recipients_to_retry(cx, key, message, number) else {
            return;
        };
        let is_in_message = |page: &&Arc<OldPage>| {
            matches!(page.stage, Stage::Sent { at, .. } if at == message.as_of)
                && message.fingerprint(page.copy.hash).is_some()
        };
        for sent in
            Vec::from_iter(cx.log.old_pages().of(integration).filter(is_in_message).cloned())
        {
            reached::retract(cx, &sent.key, sent.copy.hash, message.as_of);
            let stage = match sent.origin {
                Origin::Outage { .. } => Stage::Due,
                Origin::FailedReceipt { .. } => Stage::Exhausted,
            };
            let origin = Origin::FailedReceipt { sent_at: message.as_of };
            let recipients = recipients.clone();
            self.add_old_page(cx, OldPage { recipients, origin, stage, ..(*sent).clone() });
        }
    }

    pub(super) fn add_old_page(&mut self, cx: &mut Context<'_>, page: OldPage) {
        // The other groups of a burst follow within this time.
        let at = cx.state.now.instant + GATHER_TIME;
        self.old_summaries.queue(&page.integration()).review_by(at);
        self.schedule_background_work(Some(at));
        cx.log.add_old_page(page);
    }
}

// Reviews.
impl Notifier {
    /// Ends, moves and forwards the old pages of an integration. Returns those that are due.
    pub(super) fn review_old_pages(
        &mut self,
        cx: &mut Context<'_>,
        integration: &IntegrationSlot,
    ) -> BTreeMap<Scope, Vec<Arc<OldPage>>> {
        let now = cx.state.now;
        let mut pages = Vec::from_iter(cx.log.old_pages().of(integration).cloned());
        pages.sort_by_cached_key(|page| page.rank());
        let mut arrivals = Arrivals::default();
        let mut due = BTreeMap::<_, Vec<_>>::new();
        let mut abandoned = BTreeMap::<_, Vec<_>>::new();
        let mut kept = BTreeSet::new();
        let mut refused = Vec::new();
        let (mut sent_count, mut unsent_count) = (0, 0);
        let mut next_at = None;
        for page in pages {
            let count = if page.is_sent() { &mut sent_count } else { &mut unsent_count };
            let mut fate = self.fate(cx, &page, &mut arrivals);
            if matches!(fate, Fate::Due | Fate::Held) && !page.is_sent() {
                let forwards_at = self.forward(cx, &page);
                next_at = earliest(next_at, forwards_at);
                if page.stage == Stage::Exhausted && forwards_at.is_none() {
                    let is_forwarded =
                        self.old_summaries.queue(integration).notes(&page).is_forwarded;
                    fate = if is_forwarded { Fate::Ended } else { Fate::Abandoned(MISSED_TWICE) };
                }
            }
            if matches!(fate, Fate::Due | Fate::Held) {
                *count += 1;
                if *count > OLD_PAGES_MAX {
                    fate = if page.is_sent() { Fate::Ended } else { Fate::Abandoned(TOO_MANY) };
                }
            }
            if let (Fate::Due | Fate::Held, Some(error)) = (&fate, &page.refusal) {
                refused.push(RefusedPage {
                    labels: page.copy.alert.labels.clone(),
                    error: error.clone(),
                });
            }
            match fate {
                Fate::Due => {
                    kept.insert(page.id());
                    next_at = earliest(next_at, Some(page.kept_until(cx.log.retention())));
                    due.entry(self.scope_of(cx, &page)).or_default().push(page);
                }
                Fate::Held => {
                    kept.insert(page.id());
                    next_at = earliest(next_at, Some(now.wall));
                }
                Fate::Ended => cx.log.remove_old_page(&page),
                Fate::Abandoned(reason) => {
                    cx.log.remove_old_page(&page);
                    abandoned.entry((page.key.clone(), reason)).or_default().push(page.as_firing());
                }
                Fate::Moved(successors) => {
                    successors.into_iter().for_each(|moved| self.add_old_page(cx, moved));
                    cx.log.remove_old_page(&page);
                }
            }
        }
        self.report_abandoned(abandoned);
        let queue = self.old_summaries.queue(integration);
        if queue.note_refused(!refused.is_empty()) {
            self.reports.push_back(Report::Refused(integration.old_pages_key(), refused.into()));
        }
        queue.retain_notes(&kept);
        if let Some(at) = next_at {
            queue.review_by(now.instant + at.since(now.wall).max(SUMMARY_INTERVAL));
        }
        due
    }

    /// Abandons the least important pages of the integrations that have the most, until all old
    /// pages together are within their memory.
    pub(super) fn limit_old_pages(&mut self, cx: &mut Context<'_>) {
        if cx.log.old_pages().bytes() <= OLD_PAGES_BYTES_MAX {
            return;
        }
        let all = cx.log.old_pages();
        let mut tables = Vec::from_iter(all.integrations().map(|integration| {
            let mut pages = Vec::from_iter(all.of(integration).cloned());
            // A page that was sent goes last, because its incident would stay open.
            pages.sort_by_cached_key(|page| (!page.is_sent(), page.rank()));
            pages
        }));
        let bytes_of =
            |pages: &Vec<Arc<OldPage>>| pages.iter().map(|page| page.bytes()).sum::<usize>();
        let mut largest = BinaryHeap::from_iter(tables.iter().map(bytes_of).zip(0..));
        let mut abandoned = BTreeMap::<_, Vec<_>>::new();
        while cx.log.old_pages().bytes() > OLD_PAGES_BYTES_MAX {
            let (bytes, index): (usize, usize) = largest.pop().expect("only pages take memory");
            let page = tables[index].pop().expect("the largest table has a page");
            cx.log.remove_old_page(&page);
            largest.push((bytes - page.bytes(), index));
            self.old_summaries
                .queue(&page.integration())
                .review_by(cx.state.now.instant + SUMMARY_INTERVAL);
            if !page.is_sent() {
                abandoned.entry((page.key.clone(), TOO_LARGE)).or_default().push(page.as_firing());
            }
        }
        self.report_abandoned(abandoned);
    }

    fn report_abandoned(&mut self, all: BTreeMap<(Key, &'static str), Vec<NotificationAlert>>) {
        for ((key, reason), alerts) in all {
            let abandoned = Abandoned { key, alerts: alerts.into(), reason };
            self.reports.push_back(Report::Abandoned(Box::new(abandoned)));
        }
    }

    /// Decides about one page. The first rule that applies gives the answer.
    fn fate(&self, cx: &mut Context<'_>, page: &OldPage, arrivals: &mut Arrivals) -> Fate {
        let config = cx.state.config;
        let key = &page.key;
        let hash = page.copy.hash;
        let is_too_old = cx.state.now.wall >= page.kept_until(cx.log.retention());

        // 1. It was sent, and is kept only for its resolution and its receipt.
        if let Stage::Sent { at, is_resolved, .. } = page.stage {
            let awaits_receipt = cx.records.messages().naming(hash).any(|(_, message)| {
                message.as_of == at && message.awaits_receipt() && is_sent_by(config, message, key)
            });
            let lacks_resolution = !is_resolved && config.sends_resolved(key) && !is_too_old;
            return match (lacks_resolution, awaits_receipt) {
                (true, _) => Fate::Due,
                (false, true) => Fate::Held,
                (false, false) => Fate::Ended,
            };
        }

        // 2. A peer or a later firing has delivered it, or a fallback receiver has got it.
        let fallbacks = self.fallbacks.keys_behind(cx, key);
        let firing = &Firing::of_copy(cx, &page.copy);
        firing.watch(cx);
        if let Some(to) =
            [key].into_iter().chain(&fallbacks).find(|key| arrivals.has(cx, key, page))
        {
            reached::note(cx, to, hash, page.copy.alert.ends_at.at);
            return Fate::Ended;
        }

        // 3. A peer that was cut off from this member could reach the integration. It has then
        // delivered the page or its summary, although its log may no longer show that.
        if let Origin::Outage { old_at, was_peer_unreachable: true } = page.origin
            && self.old_summaries.notified_apart_at(&page.integration()) > Some(old_at)
        {
            return Fate::Ended;
        }

        // 4. It is muted, or would wake the fallback of a schedule for nothing.
        if old_pages::is_muted(cx, &page.copy.alert.labels) || self.fallbacks.declines(cx, page) {
            return Fate::Ended;
        }
        if is_too_old {
            return Fate::Abandoned(TOO_OLD);
        }

        // 5. A reload or a handoff has made it somebody else's.
        let held = HeldPage { key, firing, is_over: true };
        let heirs = if key.kind() == KeyKind::Digest {
            self.fallbacks.heirs(cx, key)
        } else {
            held.heirs_by_configuration(cx).or_else(|| held.heirs_if_off_duty(cx, page.since))
        };
        // What only one mailbox or number lacks does not go to other people.
        let has_recipient = |page: &OldPage| {
            let Some(integration) = config.integration(&page.key) else { return false };
            page.recipients.is_empty()
                || page.recipients.iter().any(|to| may_have_recipient(integration, to))
        };
        let yielded = |cx: &_| if held.awaits_pending_page(cx) { Fate::Held } else { Fate::Ended };
        match held.bequeath(cx, heirs, &[]) {
            Inheritance::Stays if has_recipient(page) => {}
            Inheritance::Stays => return Fate::Abandoned(RECIPIENT_IS_GONE),
            Inheritance::Moves(keys) => {
                let pages = keys.into_iter().map(|to| old_pages::moved(cx, page, firing, to));
                let pages = Vec::from_iter(pages.filter(has_recipient));
                return if pages.is_empty() {
                    Fate::Abandoned(RECIPIENT_IS_GONE)
                } else {
                    Fate::Moved(pages)
                };
            }
            Inheritance::Delivered => return yielded(cx),
            Inheritance::Abandoned(reason) => return Fate::Abandoned(reason),
        }

        // 6. Nobody is to be paged on its route now. It waits only if it may be the alert's last
        // page, or a night pager would ring at the next midnight for what chat had in the morning.
        if old_pages::is_outside_hours(cx, page, &firing.routes) {
            return if held.is_redundant_outside_hours(cx) { yielded(cx) } else { Fate::Held };
        }

        // 7. It is left to a fallback, or a later firing is pending and must not be called over.
        let is_held = page.stage == Stage::Exhausted || cx.log.backlog(key).has_page(hash);
        if is_held { Fate::Held } else { Fate::Due }
    }

    /// Gives the fallback receivers a copy of a page that every integration of its receiver has
    /// lacked for their `after`. Returns when that will be, if it is still ahead.
    fn forward(&mut self, cx: &mut Context<'_>, page: &OldPage) -> Option<Timestamp> {
        let integration = page.integration();
        if self.old_summaries.queue(&integration).notes(page).is_forwarded {
            return None;
        }
        let (due_at, copies) = self.fallbacks.copies(cx, page)?;
        let hash = page.copy.hash;
        let mut all =
            cx.state.config.receiver(&page.key.receiver)?.log_keys(page.key.group_key.clone());
        let lacks = |key: Key| {
            old_pages::is_undelivered(cx, &key, hash)
                || cx.lost_messages(&key, hash).next().is_some()
        };
        if !page.recipients.is_empty() || !all.all(lacks) {
            return None;
        }
        if cx.state.now.wall < due_at {
            return Some(due_at);
        }
        self.old_summaries.queue(&integration).notes(page).is_forwarded = true;
        for copy in copies {
            if cx.log.old_pages().unsent(&copy.key, hash).is_none() {
                self.add_old_page(cx, copy);
            }
        }
        None
    }

    fn scope_of(&mut self, cx: &Context<'_>, page: &OldPage) -> Scope {
        let kind = match &page.stage {
            Stage::Sent { summary, .. } => Kind::Resolution { summary: summary.clone() },
            Stage::Due | Stage::Exhausted => {
                let notes = self.old_summaries.queue(&page.integration()).notes(page);
                let destination = *notes.destination.get_or_insert_with(|| {
                    let settings = cx.state.config.integration(&page.key);
                    let settings = settings.expect("a page without an integration is not due");
                    let alone = old_pages::notification_of(page, self.external_url.clone());
                    let plan = side_plan(
                        cx.state.now,
                        Role::OldSummary,
                        alone,
                        settings.clone(),
                        GATHER_TIME,
                    );
                    self.deliveries.job_for(&plan).destination(cx.state.now.wall)
                });
                Kind::Pages { destination }
            }
        };
        Scope { kind, recipients: page.recipients.clone() }
    }
}

/// Returns who gets a message again after it has failed at one `number`; none stands for all. A
/// call that another number has answered is not repeated.
fn recipients_to_retry(
    cx: &Context<'_>,
    key: &Key,
    message: &Message,
    number: &str,
) -> Option<Vec<String>> {
    if message.has_reached_nobody() {
        return Some(Vec::new());
    }
    called_numbers(cx.state.config.integration(key)?).is_empty().then(|| [number.into()].into())
}
