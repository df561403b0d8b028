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
struct Unmuted(BTreeMap<GroupId, Vec<AlertId>>);

impl Unmuted {
    /// Returns an alert's groups in which it is not muted, each with its receiver that has steps.
    fn sources<'c>(&mut self, cx: &mut Context<'c>, id: AlertId) -> Vec<(&'c Arc<str>, GroupId)> {
        let (config, now, entry) = (cx.state.config, cx.state.now.wall, cx.state.alert(id));
        if cx.state.hold(entry) == Some(Hold::Muted) {
            return Vec::new();
        }
        let (routes, labels) = (entry.routes.clone(), entry.alert.labels.clone());
        let mut sources = Vec::new();
        for route in routes.iter().map(|it| config.tree.route(*it)) {
            let Some(group) = cx.state.groups.find(route, &labels) else { continue };
            let preview = || dispatcher::preview(&mut cx.state, cx.log, config, group, now).alerts;
            if config.extensions().escalates(&route.receiver)
                && self.0.entry(group).or_insert_with(preview).binary_search(&id).is_ok()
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
    let (now, config) = (cx.state.now.wall, cx.state.config);
    let selected = cx.state.alerts.iter().filter(|it| draft.selects(it.1, now));
    let selected = Vec::from_iter(selected.map(|it| it.0));
    if selected.len() > ACKNOWLEDGED_ALERTS_MAX {
        return Err(AcknowledgementError::TooManyAlerts(selected.len()).into());
    }
    let (mut unmuted, mut moves, mut steps) = (Unmuted::default(), Vec::new(), Vec::new());
    let mut obstacle = None;
    for &id in &selected {
        let sources = unmuted.sources(cx, id);
        let (entry, schedule) = (cx.state.alert(id), cx.schedule());
        let (hash, alert) = (entry.nflog_hash, &entry.alert);
        let members = |group| cx.state.members(group).iter().map(|it| cx.state.alert(*it));
        let sources = sources.into_iter().map(|(source, group)| (source, move || members(group)));
        // A form that is submitted twice must not skip a step.
        let earlier = cx.records.manual_escalations();
        if draft.seen_at.is_some_and(|at| earlier.since(hash, at).any(|it| it.1.at > at)) {
            obstacle = Some(EscalationError::Outdated);
        } else if let Some((next, moved)) = schedule.next_by_hand(sources, hash, alert) {
            moves.push((hash, moved));
            steps.extend(next.into_iter().map(|receiver| EscalatedStep {
                fingerprint: entry.fingerprint,
                person: schedule.roster().paged_by(&receiver, now).person,
                receiver,
            }));
        } else if obstacle.is_none() {
            let all = entry.routes.iter().map(|it| (&config.tree.route(*it).receiver, iter::empty));
            obstacle = schedule.next_by_hand(all, hash, alert).map(|_| EscalationError::Muted);
        }
    }
    if moves.is_empty() {
        let plain = if selected.is_empty() {
            EscalationError::NoAlerts
        } else {
            EscalationError::NoNextStep
        };
        return Err(obstacle.unwrap_or(plain));
    }
    let record = Arc::new(ManualEscalation {
        id,
        matcher_sets: draft.matcher_sets.clone(),
        created_by: draft.created_by.clone(),
        comment: draft.comment.clone(),
        at: now,
        moves: sorted(moves),
    });
    // It goes first: a peer that has only the end of an acknowledgement pages its author.
    cx.records.write_manual_escalation(&record, config.extensions().steps.longest);
    start_counts(cx, &record);
    let hashes = Vec::from_iter(record.moves.iter().map(|it| it.0));
    let active = hashes.iter().flat_map(|it| cx.records.acknowledgements().all_active(*it, now));
    let ids = sorted(active.map(|it| it.id.clone()).collect());
    let end = |id: &Arc<str>| acknowledge::expire(now, id, Some(&hashes), cx.records).ok()?;
    let ended = ids.iter().filter_map(end).collect();
    // A post with an earlier start must not bring back an acknowledgement, or an older count.
    hashes.iter().for_each(|it| evidence::apply(cx.records, now, *it, Evidence::Escalated));
    Ok(Created { record, steps, ended })
}

/// Starts the counts of the alerts of a new manual escalation that wait for their first flush.
pub(in crate::engine) fn start_counts(cx: &mut Context<'_>, of: &ManualEscalation) {
    let now = cx.state.now.wall;
    if now > of.at + POST_SPREAD {
        return;
    }
    let is_its = |hash: u64| of.moves.binary_search_by_key(&hash, |it| it.0).is_ok();
    let own = cx.state.alerts.iter().filter(|it| is_its(it.1.nflog_hash));
    let mut unmuted = Unmuted::default();
    for (id, hash) in Vec::from_iter(own.map(|it| (it.0, it.1.nflog_hash))) {
        for (source, _) in unmuted.sources(cx, id) {
            let count = cx.records.count(source, hash).unwrap_or_default();
            if count.since.is_none_or(|at| at > of.at) {
                cx.records.write_count(now, source, hash, count.started(of.at));
            }
        }
    }
}
