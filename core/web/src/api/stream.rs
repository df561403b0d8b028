//! Streams lists of alerts, groups and silences in chunks.
//!
//! A response with 100,000 alerts is 100 MB. It is never held in memory at once: the runtime
//! requests the next chunk after it has sent the previous one. Only the list (about 24 bytes per
//! alert) and its view are retained in the meantime.

use alloc::{sync::Arc, vec::Vec};
use core::ops::Range;

use campana_base::{
    json::{Escape, Json, write_bytes, write_packed},
    map::Map,
    time::{Stamp, Timestamp, rfc3339::Millis},
};
use campana_integrations::route_labels::is_template;
use campana_labels::Matchers;
use campana_model::{alert::Entry, group::Group, silence::Silence};
use campana_snapshot::{AlertFilter, ListedGroups, Muting, Row, Rows, View};

/// The approximate JSON size of an alert or a silence. Used to preallocate, which avoids copying.
pub(super) const ITEM_BYTES: usize = 1024;

/// The maximum size of the cache of serialized receiver lists, in bytes.
const RECEIVER_CACHE_BYTES_MAX: usize = 64 * 1024;

/// The part of a streamed response that has not been written yet.
#[derive(Debug)]
pub struct ResponseStream {
    list: List,
    /// The number of alerts, groups or silences written so far.
    done: usize,
    /// The number of alerts written from the current group.
    within: usize,
    caches: Caches,
}

#[derive(Debug)]
enum List {
    Alerts(Arc<View>, Rows),
    Groups(Arc<View>, ListedGroups, Timestamp),
    Silences(Vec<Arc<Silence>>, Timestamp),
}

impl ResponseStream {
    pub(super) fn alerts(
        view: Arc<View>,
        filter: &AlertFilter,
        now: Timestamp,
        yield_now: fn(),
    ) -> Self {
        let rows = view.list_alerts(filter, now, yield_now);
        Self::new(List::Alerts(view, rows))
    }

    pub(super) fn groups(
        view: Arc<View>,
        filter: &AlertFilter,
        now: Timestamp,
        yield_now: fn(),
    ) -> Self {
        let groups = view.list_groups(filter, now, yield_now);
        Self::new(List::Groups(view, groups, now))
    }

    pub(super) fn silences(list: Vec<Arc<Silence>>, now: Timestamp) -> Self {
        Self::new(List::Silences(list, now))
    }

    fn new(list: List) -> Self {
        Self { list, done: 0, within: 0, caches: Caches::default() }
    }

    /// Returns the estimated size of the whole body in bytes.
    pub(super) fn likely_len(&self) -> usize {
        let items = match &self.list {
            List::Alerts(_, rows) => rows.as_slice().len(),
            List::Groups(_, listed, _) => listed.rows.as_slice().len() + listed.groups.len() / 2,
            List::Silences(silences, _) => silences.len(),
        };
        ITEM_BYTES * items + 3
    }

    /// Appends the next chunk of the body and returns whether more remains. The chunk ends with the
    /// alert or silence that brings `out` to `bytes` bytes (at least 1), or with the body.
    pub fn write(&mut self, out: &mut Vec<u8>, bytes: usize) -> bool {
        let Self { list, done, within, caches } = self;
        match list {
            List::Alerts(view, rows) => {
                for row in rows.as_slice().get(*done..).unwrap_or_default() {
                    if out.len() >= bytes {
                        return true;
                    }
                    separator(out, *done);
                    alert(out, view, (rows, row), &[], caches);
                    *done += 1;
                }
            }
            List::Groups(view, listed, now) => {
                caches.names.is_sorted = true;
                while let Some(one) = listed.groups.get(*done) {
                    let Some(group) = view.groups.get(one.id.0) else { break };
                    for row in listed.alerts(one).skip(*within) {
                        if out.len() >= bytes {
                            return true;
                        }
                        if *within == 0 {
                            separator(out, *done);
                            out.extend_from_slice(b"{\"alerts\":");
                        }
                        separator(out, *within);
                        alert(out, view, (&listed.rows, row), &one.muted_by, caches);
                        *within += 1;
                    }
                    end_of_group(out, view, group, *now, &mut caches.rest_of_group);
                    (*done, *within) = (*done + 1, 0);
                }
            }
            List::Silences(silences, now) => {
                for it in silences.get(*done..).unwrap_or_default() {
                    if out.len() >= bytes {
                        return true;
                    }
                    separator(out, *done);
                    silence(out, it, *now, caches);
                    *done += 1;
                }
            }
        }
        out.extend_from_slice(if *done == 0 { b"[]\n" } else { b"]\n" });
        false
    }
}

/// Caches and buffers that are reused from one alert to the next.
#[derive(Debug)]
struct Caches {
    starts_at: Millis,
    ends_at: Millis,
    updated_at: Millis,
    names: ReceiverCache,
    /// A buffer for the fields that follow a group's alerts.
    rest_of_group: Json,
}

impl Default for Caches {
    fn default() -> Self {
        Self {
            starts_at: Millis::default(),
            ends_at: Millis::default(),
            updated_at: Millis::default(),
            names: ReceiverCache::default(),
            rest_of_group: Json::new(Escape::Separators),
        }
    }
}

/// A cache of receiver lists, so that each is serialized only once.
#[derive(Debug, Default)]
struct ReceiverCache {
    is_sorted: bool,
    bytes: Vec<u8>,
    known: Map<u32, Range<usize>>,
}

impl ReceiverCache {
    /// Returns the JSON between an alert's `fingerprint` and `startsAt` values.
    fn of(&mut self, view: &View, rows: &Rows, row: &Row) -> &[u8] {
        if self.bytes.len() > RECEIVER_CACHE_BYTES_MAX {
            (self.bytes, self.known) = Default::default();
        }
        let Self { is_sorted, bytes, known } = self;
        let range = known.get_or_insert_with(row.path, || {
            let tree = &view.config.tree;
            let mut names: Vec<_> =
                rows.routes_backwards(row).map(|id| &tree.route(id).receiver).collect();
            names.reverse();
            if *is_sorted {
                names.sort_unstable();
            }
            let begin = bytes.len();
            bytes.extend_from_slice(b"\",\"receivers\":");
            list(bytes, &names, |bytes, name| {
                bytes.extend_from_slice(b"{\"name\":");
                write_bytes(bytes, name.as_bytes());
                bytes.push(b'}');
            });
            bytes.extend_from_slice(b",\"startsAt\":\"");
            begin..bytes.len()
        });
        &bytes[range.clone()]
    }
}

fn alert(
    out: &mut Vec<u8>,
    view: &View,
    (rows, row): (&Rows, &Row),
    muted_by: &[Arc<str>],
    caches: &mut Caches,
) {
    let Entry { alert, fingerprint, .. } =
        view.alerts.get(row.id.0).expect("the list comes from this view");
    out.extend_from_slice(b"{\"annotations\":");
    write_packed(out, alert.annotations.as_bytes());
    out.extend_from_slice(b",\"endsAt\":\"");
    out.extend_from_slice(caches.ends_at.text(alert.ends_at));
    out.extend_from_slice(b"\",\"fingerprint\":\"");
    out.extend_from_slice(&fingerprint.digits());
    out.extend_from_slice(caches.names.of(view, rows, row));
    out.extend_from_slice(caches.starts_at.text(alert.starts_at));
    out.extend_from_slice(b"\",\"status\":{\"inhibitedBy\":[");
    let muting = rows.muting(row);
    if muting.is_muted() || !muted_by.is_empty() {
        suppressed(out, view, muting, muted_by);
    } else {
        out.extend_from_slice(b"],\"mutedBy\":[],\"silencedBy\":[],\"state\":\"active");
    }
    out.extend_from_slice(b"\"},\"updatedAt\":\"");
    out.extend_from_slice(caches.updated_at.text(Stamp::utc(alert.updated_at)));
    out.push(b'"');
    if !alert.generator_url.is_empty() {
        out.extend_from_slice(b",\"generatorURL\":");
        write_bytes(out, alert.generator_url.as_bytes());
    }
    out.extend_from_slice(b",\"labels\":");
    write_packed(out, alert.labels.as_bytes());
    out.push(b'}');
}

/// Writes the status of a suppressed alert, starting inside the `inhibitedBy` array.
fn suppressed(out: &mut Vec<u8>, view: &View, muting: &Muting, muted_by: &[Arc<str>]) {
    if let Some(source) = muting.inhibited_by.and_then(|id| view.alerts.get(id.0)) {
        out.push(b'"');
        out.extend_from_slice(&source.fingerprint.digits());
        out.push(b'"');
    }
    out.extend_from_slice(b"],\"mutedBy\":");
    list(out, muted_by, |out, name| write_bytes(out, name.as_bytes()));
    out.extend_from_slice(b",\"silencedBy\":");
    list(out, &muting.silenced_by, |out, id| write_bytes(out, id.0.as_bytes()));
    out.extend_from_slice(b",\"state\":\"suppressed");
}

/// Writes the fields that follow a group's alerts.
fn end_of_group(out: &mut Vec<u8>, view: &View, group: &Group, now: Timestamp, json: &mut Json) {
    let route = view.config.tree.route(group.route);
    json.text.clear();
    json.map("labels", group.labels.iter());
    json.key("receiver");
    json.object(|json| json.text("name", &route.receiver));
    if route.labels.values().any(|it| is_template(it)) {
        json.map("routeLabels", view.render_route_labels(group, now).iter());
    } else {
        json.map("routeLabels", route.labels.iter().map(|(name, value)| (&**name, &**value)));
    }
    out.extend_from_slice(b"],");
    out.extend_from_slice(json.text.as_bytes());
    out.push(b'}');
}

/// Serializes a single silence, with a trailing newline.
pub(super) fn one_silence(it: &Silence, now: Timestamp) -> Vec<u8> {
    let mut out = Vec::with_capacity(ITEM_BYTES);
    silence(&mut out, it, now, &mut Caches::default());
    out.push(b'\n');
    out
}

fn silence(out: &mut Vec<u8>, silence: &Silence, now: Timestamp, caches: &mut Caches) {
    let field = |out: &mut Vec<u8>, key: &[u8], value: &str| {
        out.extend_from_slice(key);
        write_bytes(out, value.as_bytes());
    };
    field(out, b"{\"id\":", &silence.id.0);
    field(out, b",\"status\":{\"state\":", silence.state(now).as_str());
    out.extend_from_slice(b"},\"updatedAt\":\"");
    out.extend_from_slice(caches.updated_at.text(Stamp::utc(silence.updated_at)));
    out.push(b'"');
    if !silence.annotations.is_empty() {
        out.extend_from_slice(b",\"annotations\":");
        for (i, (name, value)) in silence.annotations.iter().enumerate() {
            field(out, if i == 0 { b"{" } else { b"," }, name);
            field(out, b":", value);
        }
        out.push(b'}');
    }
    field(out, b",\"comment\":", &silence.comment);
    field(out, b",\"createdBy\":", &silence.created_by);
    out.extend_from_slice(b",\"endsAt\":\"");
    out.extend_from_slice(caches.ends_at.text(Stamp::utc(silence.ends_at)));
    // The schema has only one matcher set, but peers can gossip a silence with several. `matchers`
    // holds the first, so that clients can parse the list, and the extension `matcherSets` all.
    out.extend_from_slice(b"\",\"matchers\":");
    let sets = &silence.matcher_sets;
    matcher_set(out, sets.first().unwrap_or(&Matchers::default()));
    if sets.len() > 1 {
        out.extend_from_slice(b",\"matcherSets\":");
        list(out, sets, matcher_set);
    }
    out.extend_from_slice(b",\"startsAt\":\"");
    out.extend_from_slice(caches.starts_at.text(Stamp::utc(silence.starts_at)));
    out.extend_from_slice(b"\"}");
}

pub(super) fn matcher_set(out: &mut Vec<u8>, set: &Matchers) {
    list(out, set.as_slice(), |out, matcher| {
        let truth = |yes: bool| if yes { &b"true"[..] } else { b"false" };
        out.extend_from_slice(b"{\"isEqual\":");
        out.extend_from_slice(truth(matcher.op().is_positive()));
        out.extend_from_slice(b",\"isRegex\":");
        out.extend_from_slice(truth(matcher.op().is_regex()));
        out.extend_from_slice(b",\"name\":");
        write_bytes(out, matcher.name().as_bytes());
        out.extend_from_slice(b",\"value\":");
        write_bytes(out, matcher.value().as_bytes());
        out.push(b'}');
    });
}

fn list<T>(out: &mut Vec<u8>, items: &[T], mut write: impl FnMut(&mut Vec<u8>, &T)) {
    for (i, item) in items.iter().enumerate() {
        separator(out, i);
        write(out, item);
    }
    out.extend_from_slice(if items.is_empty() { b"[]" } else { b"]" });
}

/// Writes `[` before the first element of a list and `,` before any other.
fn separator(out: &mut Vec<u8>, index: usize) {
    out.push(if index == 0 { b'[' } else { b',' });
}
