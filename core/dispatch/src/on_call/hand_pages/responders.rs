//! Makes pages of the responders that 0.7.0 has stored.
//!
//! A responder was one more recipient of somebody else's alert, with log entries under that alert's
//! group keys. The responders of one request become one page without steps. Each member makes it
//! under the same ID, and their versions merge.

use alloc::{collections::BTreeMap, format, sync::Arc, vec::Vec};

use campana_base::{hash::xxh64, time::Timestamp};
use campana_integrations::Incidents;
use campana_labels::{Matcher, Matchers, Op};
use campana_model::{
    alert::Entry,
    nflog::{Key, Notified, hashes::sorted},
    on_call::{
        Acknowledgement, HandPage,
        escalation::is_delivered,
        hand_page::{COPIES_MAX, PageAlert},
    },
    page_label::{self, PAGE_LABEL},
};

use super::copies_of;
use crate::{
    context::Context,
    notification_log::{Cause, Change, group_key, group_key_of},
};

/// The author of a page whose request is no longer stored.
const UNKNOWN_AUTHOR: &str = "unknown";

/// The firing alerts of each request, which is known by its receiver and its time.
type Requests = BTreeMap<(Arc<str>, Timestamp), Vec<Entry>>;

fn requests(cx: &Context<'_>) -> Requests {
    let mut by_alert = BTreeMap::<u64, Vec<(Arc<str>, Timestamp)>>::new();
    for (hash, receiver, responder) in cx.records.responders() {
        if responder.is_active() {
            by_alert.entry(hash).or_default().push((receiver.clone(), responder.added_at));
        }
    }
    let mut requests = Requests::new();
    let alerts = cx.state.alerts.iter().take_while(|_| !by_alert.is_empty());
    for (_, entry) in alerts.filter(|(_, entry)| !entry.alert.is_resolved(cx.state.now.wall)) {
        for request in by_alert.get(&entry.nflog_hash).into_iter().flatten() {
            requests.entry(request.clone()).or_default().push(entry.clone());
        }
    }
    requests
}

/// Returns the keys under which 0.7.0 has notified a responder of an alert, or has tried to.
fn former_keys(cx: &Context<'_>, receiver: &str, original: &Entry) -> Vec<Key> {
    let config = cx.state.config;
    let reach = config.extensions().schedules.reach([receiver]);
    let mut keys = Vec::new();
    for route in original.routes.iter().map(|id| config.tree.route(*id)) {
        let group_key = group_key(route, original);
        let used = cx.log.receivers_among(&group_key, |name| {
            let found = config.receiver(name).map(|found| &found.name);
            found.filter(|_| name == receiver || reach.contains(name))
        });
        let used = used.into_iter().filter_map(|name| config.receiver(name));
        keys.extend(used.flat_map(|found| found.log_keys(group_key.clone())));
    }
    keys
}

/// Ends the pending notifications of the stored responders, which their pages take over. No route
/// leads to them, so the alerts' own receivers would otherwise inherit them.
pub fn withdraw_pending(cx: &mut Context<'_>) {
    for ((receiver, _), originals) in requests(cx) {
        for original in &originals {
            for key in former_keys(cx, &receiver, original) {
                if !cx.can_notify_for(&key, &key.receiver) {
                    cx.log.apply(cx.state.now.wall, &key, Cause::Withdrawn(&[original.nflog_hash]));
                }
            }
        }
    }
}

/// Makes pages of the responders whose alerts fire.
pub(in crate::on_call) fn convert(cx: &mut Context<'_>) {
    let now = cx.state.now.wall;
    for ((receiver, added_at), originals) in requests(cx) {
        let id = page_label::former_responder_id(added_at.as_nanos().cast_unsigned(), &receiver);
        let known = cx.records.hand_pages().get(&id).cloned();
        let manual = cx.records.manual_escalations();
        let earlier = manual.since(originals[0].nflog_hash, Timestamp::EPOCH);
        let own = earlier.map(|(_, request)| request);
        let request = own.filter(|own| own.receiver.as_ref() == Some(&receiver));
        let request = request.max_by_key(|request| request.at);
        let comment = request.map(|request| request.comment.clone()).unwrap_or_default();
        let mut alerts = copies_of(&id, originals.iter().collect(), &comment, now);
        if let Some(known) = &known {
            // The records of one request can arrive apart. An ended page takes no more of them.
            alerts.retain(|new| {
                known.is_open() && known.alerts.iter().all(|old| old.hash != new.hash)
            });
            alerts.truncate(COPIES_MAX.saturating_sub(known.alerts.len()));
        }
        if alerts.is_empty() {
            continue;
        }
        alerts.sort_by_key(|alert| alert.hash);
        let page = HandPage {
            id,
            created_by: request.map_or(UNKNOWN_AUTHOR.into(), |request| request.created_by.clone()),
            receiver,
            text: comment,
            created_at: now,
            selection: 0,
            alerts,
        };
        let pairs = Vec::from_iter(page.alerts.iter().map(|copy| {
            let hash = copy.original.expect("it is a copy").hash;
            (copy, originals.iter().find(|entry| entry.nflog_hash == hash).expect("it was copied"))
        }));
        for (key, entry) in delivered(cx, &page, &pairs, added_at) {
            cx.log.put(now, &key, entry, Change::Shared);
        }
        answer(cx, &page, &pairs, added_at);
        let page = known.map_or_else(|| page.clone(), |known| known.merge(&page));
        cx.records.write_hand_page(now, page);
    }
}

/// Returns the log entries of a page for the integrations that have got its originals as its
/// responder. Each keeps the integration's data, so that the same incident or thread is resolved.
fn delivered(
    cx: &Context<'_>,
    page: &HandPage,
    pairs: &[(&PageAlert, &Entry)],
    added_at: Timestamp,
) -> BTreeMap<Key, Notified> {
    let now = cx.state.now.wall;
    let route = cx.state.config.tree.page_route(&page.id);
    let mut entries = BTreeMap::<Key, Notified>::new();
    for (copy, original) in pairs {
        for former in former_keys(cx, &page.receiver, original) {
            let is_got = |old: &&Notified| is_delivered(Some(old), original.nflog_hash, added_at);
            let Some(old) = cx.log.get(&former).filter(is_got) else { continue };
            let key = Key { group_key: group_key_of(route, &copy.labels), ..former.clone() };
            let current = cx.log.get(&key).map(|current| current.firing.clone());
            let entry = entries.entry(key).or_insert_with(|| {
                let firing = current.unwrap_or_default();
                let mut entry = Notified::new(now, old.expires_at, firing, Arc::default());
                entry.data = old.data.clone();
                let integration = cx.state.config.integration(&former);
                // A receiver that the group notifies anyway has the original's own incident.
                if cx.can_notify_for(&former, &former.receiver) {
                    entry.data.clear();
                } else if integration.is_some_and(|own| own.kind.pages_once_per_key()) {
                    let incidents = Incidents::read(&old.data).unwrap_or(Incidents::GROUP_KEY);
                    incidents.opened_under(&former.group_key).write(&mut entry.data);
                }
                entry
            });
            entry.firing = sorted([&entry.firing[..], &[copy.hash]].concat()).into();
        }
    }
    entries
}

/// Acknowledges the copies whose originals are acknowledged or muted, which has kept their
/// responder quiet.
fn answer(
    cx: &mut Context<'_>,
    page: &HandPage,
    pairs: &[(&PageAlert, &Entry)],
    added_at: Timestamp,
) {
    let (config, now) = (cx.state.config, cx.state.now.wall);
    let ids = pairs
        .iter()
        .filter_map(|(_, entry)| cx.state.alerts.find_hashed(entry.fingerprint, entry.nflog_hash));
    let ids = sorted(ids.collect());
    let unmuted = cx.state.mute(config.tree.page_route(&page.id), now, ids, Vec::new()).alerts;
    let unmuted = Vec::from_iter(unmuted.into_iter().map(|id| cx.state.alert(id).nflog_hash));
    let mut answered = BTreeMap::<(Timestamp, Arc<str>), Vec<u64>>::new();
    for (copy, original) in pairs {
        let mut routes = original.routes.iter().map(|id| config.tree.route(*id));
        let is_muted = !unmuted.contains(&original.nflog_hash)
            || routes.all(|route| !config.muted_by(route, now).is_empty());
        let by = match cx.records.acknowledgements().active(original.nflog_hash, now) {
            Some(active) => (active.ends_at, active.created_by.clone()),
            None if is_muted => {
                (now + config.extensions().acknowledgements.duration, page.created_by.clone())
            }
            None => continue,
        };
        answered.entry(by).or_default().push(copy.hash);
    }
    let names_page = Matcher::new(PAGE_LABEL, Op::Equal, &page.id).expect("it is no expression");
    for ((ends_at, author), hashes) in answered {
        let acknowledgement = Acknowledgement::adopted(
            uuid_of(xxh64(page.id.as_bytes()), hashes[0]),
            Matchers::new([names_page.clone()].into()),
            author,
            added_at.min(now)..ends_at,
            hashes.into(),
        );
        cx.records.write_acknowledgement(now, &acknowledgement, config.extensions().steps.longest);
    }
}

/// Formats two numbers as a UUID.
fn uuid_of(high: u64, low: u64) -> Arc<str> {
    let hex = format!("{high:016x}{low:016x}");
    [0..8, 8..12, 12..16, 16..20, 20..32].map(|part| &hex[part]).join("-").into()
}
