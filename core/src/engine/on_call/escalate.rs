//! Creates manual escalations.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};
use core::iter;

use super::{acknowledge, evidence};
use crate::{
    alert::firing::{Evidence, POST_SPREAD},
    engine::{context::Context, dispatcher, state::Hold},
    id::{AlertId, GroupId},
    nflog::hashes::sorted,
    on_call::{
        Acknowledgement, AcknowledgementError, EscalatedStep, EscalationDraft, EscalationError,
        ManualEscalation, acknowledgement::ACKNOWLEDGED_ALERTS_MAX, manual::MANUAL_ESCALATIONS_MAX,
    },
};

/// A manual escalation and its effects.
pub(in crate::engine) struct Created {
    pub(in crate::engine) record: Arc<ManualEscalation>,
    pub(in crate::engine) steps: Vec<EscalatedStep>,
    /// The acknowledgements that it has ended, for all of their alerts or for some.
    pub(in crate::engine) ended: Vec<Acknowledgement>,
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

/// Ends the acknowledgements of the matching alerts that have a next step, and makes that due. The
/// other alerts stay as they are.
pub(in crate::engine) fn create(
    cx: &mut Context<'_>,
    id: Arc<str>,
    EscalationDraft(draft): &EscalationDraft,
) -> Result<Created, EscalationError> {
    draft.check_texts()?;
    if cx.records.manual_escalations().len() >= MANUAL_ESCALATIONS_MAX {
        return Err(EscalationError::TooMany);
    }
    let now = cx.state.now.wall;
    let config = cx.state.config;
    let selected = cx.state.alerts.iter().filter(|(_, entry)| draft.selects(entry, now));
    let selected = Vec::from_iter(selected.map(|(id, _)| id));
    if selected.len() > ACKNOWLEDGED_ALERTS_MAX {
        return Err(AcknowledgementError::TooManyAlerts(selected.len()).into());
    }
    let mut unmuted = Unmuted::default();
    let mut moves = Vec::new();
    let mut steps = Vec::new();
    let mut obstacle = None;
    for &id in &selected {
        let sources = unmuted.sources(cx, id);
        let entry = cx.state.alert(id);
        let schedule = cx.schedule();
        let hash = entry.nflog_hash;
        let alert = &entry.alert;
        let members = |group| cx.state.members(group).iter().map(|member| cx.state.alert(*member));
        let sources = sources.into_iter().map(|(source, group)| (source, move || members(group)));
        // A form that is submitted twice must not skip a step.
        let earlier = cx.records.manual_escalations();
        let is_outdated = draft.seen_at.is_some_and(|seen_at| {
            earlier.since(hash, seen_at).any(|(_, escalation)| escalation.at > seen_at)
        });
        if is_outdated {
            obstacle = Some(EscalationError::Outdated);
        } else if let Some((next, moved)) = schedule.next_by_hand(sources, hash, alert) {
            moves.push((hash, moved));
            steps.extend(next.into_iter().map(|receiver| EscalatedStep {
                fingerprint: entry.fingerprint,
                person: schedule.roster().paged_by(&receiver, now).person,
                receiver,
            }));
        } else if obstacle.is_none() {
            // If the alert has a next step once its muted groups count too, the mute is the reason.
            let all =
                entry.routes.iter().map(|route| (&config.tree.route(*route).receiver, iter::empty));
            obstacle = schedule.next_by_hand(all, hash, alert).map(|_| EscalationError::Muted);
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
        moves: sorted(moves),
    });
    // The escalation is written before the acknowledgements end: a peer that has only the end of an
    // acknowledgement pages its author.
    cx.records.write_manual_escalation(&record, config.extensions().steps.longest);
    start_counts(cx, &record);
    let hashes = Vec::from_iter(record.moves.iter().map(|(hash, _)| *hash));
    let ended = end_acknowledgements(cx, &hashes);
    // A post with an earlier start must not bring back an acknowledgement, or an older count.
    for &hash in &hashes {
        evidence::apply(cx.records, now, hash, Evidence::Escalated);
    }
    Ok(Created { record, steps, ended })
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

/// Starts the counts of the alerts of a new manual escalation that wait for their first flush.
pub(in crate::engine) fn start_counts(cx: &mut Context<'_>, escalation: &ManualEscalation) {
    let now = cx.state.now.wall;
    if now > escalation.at + POST_SPREAD {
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
