//! Creates manual escalations.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};
use core::iter;

use campana_base::id::{AlertId, GroupId};
use campana_model::{
    alert::firing::{Evidence, POST_SPREAD},
    nflog::hashes::sorted,
    on_call::{
        Acknowledgement, AcknowledgementDraft, AcknowledgementError, EscalatedStep,
        EscalationError, ManualEscalation,
        acknowledgement::ACKNOWLEDGED_ALERTS_MAX,
        manual::{MANUAL_ESCALATIONS_MAX, Move},
    },
};

use super::{
    acknowledge, evidence,
    hand_pages::{self, Copied},
};
use crate::{context::Context, dispatcher, state::Hold};

/// A manual escalation and its effects.
pub struct Created {
    /// The escalation, as written to the on-call store.
    pub record: Arc<ManualEscalation>,
    /// The steps that the escalation has made due, each with its alert.
    pub steps: Vec<EscalatedStep>,
    /// The acknowledgements that it has ended, for all of their alerts or for some.
    pub ended: Vec<Acknowledgement>,
}

/// The unmuted alerts of the groups that were examined, ascending.
#[derive(Default)]
struct Unmuted {
    by_group: BTreeMap<GroupId, Vec<AlertId>>,
}

impl Unmuted {
    /// Returns an alert's groups in which it is not muted, each with its receiver that has steps.
    fn sources<'c>(&mut self, cx: &mut Context<'c>, id: AlertId) -> Vec<(&'c Arc<str>, GroupId)> {
        let config = cx.state.config;
        let now = cx.state.now.wall;
        let entry = cx.state.alert(id);
        if cx.state.hold(entry) == Some(Hold::Muted) {
            return Vec::new();
        }
        let routes = entry.routes.clone();
        let labels = entry.alert.labels.clone();
        let mut sources = Vec::new();
        for route in routes.iter().map(|route| config.tree.route(*route)) {
            let Some(group) = cx.state.groups.find(route, &labels) else { continue };
            let preview = || dispatcher::preview(&mut cx.state, cx.log, config, group, now).alerts;
            if config.extensions().escalates(&route.receiver)
                && self.by_group.entry(group).or_insert_with(preview).binary_search(&id).is_ok()
            {
                sources.push((&route.receiver, group));
            }
        }
        sources
    }
}

/// Returns the alerts that a draft selects, ascending.
fn select(cx: &Context<'_>, draft: &AcknowledgementDraft) -> Result<Vec<AlertId>, EscalationError> {
    draft.check_texts()?;
    let selected =
        cx.state.alerts.iter().filter(|(_, entry)| draft.selects(entry, cx.state.now.wall));
    let selected = Vec::from_iter(selected.map(|(id, _)| id));
    if selected.len() > ACKNOWLEDGED_ALERTS_MAX {
        return Err(AcknowledgementError::TooManyAlerts(selected.len()).into());
    }
    Ok(selected)
}

/// Pages a receiver with copies of the unmuted matching alerts, which stay as they are.
pub fn page(
    cx: &mut Context<'_>,
    uuid: &str,
    draft: &AcknowledgementDraft,
    receiver: &Arc<str>,
) -> Result<Copied, EscalationError> {
    let selected = select(cx, draft)?;
    hand_pages::copy(cx, uuid, (draft, receiver), selected)
}

/// Makes the next step of the unmuted matching alerts due, and ends their acknowledgements. The
/// other alerts stay as they are.
pub fn create(
    cx: &mut Context<'_>,
    id: Arc<str>,
    draft: &AcknowledgementDraft,
) -> Result<Created, EscalationError> {
    let selected = select(cx, draft)?;
    if cx.records.manual_escalations().len() >= MANUAL_ESCALATIONS_MAX {
        return Err(EscalationError::TooMany);
    }
    let now = cx.state.now.wall;
    let config = cx.state.config;
    let mut unmuted = Unmuted::default();
    let mut moves = Vec::new();
    let mut steps = Vec::new();
    let mut obstacle = None;
    for &id in &selected {
        let hash = cx.state.alert(id).nflog_hash;
        // A form that is submitted twice must not skip a step.
        let earlier = cx.records.manual_escalations();
        let is_outdated = draft.seen_at.is_some_and(|seen_at| {
            earlier.since(hash, seen_at).any(|(_, escalation)| escalation.at > seen_at)
        });
        if is_outdated {
            obstacle = Some(EscalationError::Outdated);
            continue;
        }
        match next_step(cx, &mut unmuted, id, &draft.created_by) {
            Ok((receivers, moved)) => {
                moves.push((hash, moved));
                steps.extend(receivers.into_iter().map(|receiver| EscalatedStep {
                    fingerprint: cx.state.alert(id).fingerprint,
                    person: cx.schedule().roster().paged_by(&receiver, now).person,
                    receiver,
                }));
            }
            // Any other reason says more.
            Err(EscalationError::NoNextStep) => {}
            Err(reason) => obstacle = obstacle.or(Some(reason)),
        }
    }
    if moves.is_empty() {
        let general = if selected.is_empty() {
            EscalationError::NoAlerts
        } else {
            EscalationError::NoNextStep
        };
        return Err(obstacle.unwrap_or(general));
    }
    let record = Arc::new(ManualEscalation {
        id,
        matcher_sets: draft.matcher_sets.clone(),
        created_by: draft.created_by.clone(),
        comment: draft.comment.clone(),
        at: now,
        receiver: None,
        moves: sorted(moves),
    });
    // The escalation is written before the acknowledgements end: a peer that has only the end of an
    // acknowledgement pages its author.
    cx.records.write_manual_escalation(&record, config.extensions().steps.longest);
    start(cx, &record);
    let hashes = Vec::from_iter(record.moves.iter().map(|(hash, _)| *hash));
    let ended = end_acknowledgements(cx, &hashes);
    // A post with an earlier start must not bring back an acknowledgement, or an older count.
    for &hash in &hashes {
        evidence::apply(cx.records, now, hash, Evidence::Escalated);
    }
    Ok(Created { record, steps, ended })
}

/// Returns the receivers of an alert's next step for an `author`, and the move that makes it due.
fn next_step(
    cx: &mut Context<'_>,
    unmuted: &mut Unmuted,
    id: AlertId,
    author: &str,
) -> Result<(Vec<Arc<str>>, Move), EscalationError> {
    let sources = unmuted.sources(cx, id);
    let (state, schedule) = (&cx.state, cx.schedule());
    let entry = state.alert(id);
    let members = |group| state.members(group).iter().map(|member| state.alert(*member));
    let next = |author| {
        let sources = sources.iter().map(|&(source, group)| (source, move || members(group)));
        schedule.next_by_hand(sources, entry.nflog_hash, &entry.alert, author)
    };
    next(Some(author)).ok_or_else(|| {
        let routes = entry.routes.iter().map(|route| state.config.tree.route(*route));
        let with_muted = routes.map(|route| (&route.receiver, iter::empty));
        if next(None).is_some() {
            EscalationError::OnlyAuthor
        } else if schedule.next_by_hand(with_muted, entry.nflog_hash, &entry.alert, None).is_some()
        {
            EscalationError::Muted
        } else {
            EscalationError::NoNextStep
        }
    })
}

/// Ends the active acknowledgements of the alerts with these hashes, and returns them.
fn end_acknowledgements(cx: &mut Context<'_>, hashes: &[u64]) -> Vec<Acknowledgement> {
    let now = cx.state.now.wall;
    let active =
        hashes.iter().flat_map(|hash| cx.records.acknowledgements().all_active(*hash, now));
    let ids = sorted(active.map(|acknowledgement| acknowledgement.id.clone()).collect());
    let mut ended = Vec::new();
    for id in &ids {
        if let Ok(Some(acknowledgement)) = acknowledge::expire(now, id, Some(hashes), cx.records) {
            ended.push(acknowledgement);
        }
    }
    ended
}

/// Starts the counts of those alerts of a new manual escalation that wait for their first flush.
///
/// A replay calls this too, because history lacks this effect. A record that it meets more than
/// `POST_SPREAD` after its creation is not new, and starts nothing.
pub fn start(cx: &mut Context<'_>, escalation: &ManualEscalation) {
    let now = cx.state.now.wall;
    if now > escalation.at + POST_SPREAD || escalation.receiver.is_some() {
        return;
    }
    let is_escalated =
        |hash: u64| escalation.moves.binary_search_by_key(&hash, |(moved, _)| *moved).is_ok();
    let escalated = cx.state.alerts.iter().filter(|(_, entry)| is_escalated(entry.nflog_hash));
    let mut unmuted = Unmuted::default();
    for (id, hash) in Vec::from_iter(escalated.map(|(id, entry)| (id, entry.nflog_hash))) {
        for (source, _) in unmuted.sources(cx, id) {
            let count = cx.records.count(source, hash).unwrap_or_default();
            if count.since.is_none_or(|at| at > escalation.at) {
                cx.records.write_count(now, source, hash, count.started(escalation.at));
            }
        }
    }
}
