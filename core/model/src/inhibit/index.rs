//! The inhibition index: the sources of each rule, by the values of its `equal` labels.
//!
//! Rules with equal target matchers and `equal` labels form a *class* and share one table. A target
//! then costs one lookup for all of them, and meets only the rules that have a source for it.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};

use campana_base::{cow_slab::Slab, hash::fnv1a, id::AlertId};
use campana_labels::{Labels, index::Lists};

use super::Rule;
use crate::page_label::is_page;

/// The number of maps that hold a class's slots, so that copy-on-write copies only a small one.
const SHARDS: usize = 16;

/// The result of a scan past this many resolved sources is cached for the rest of its query.
const UNCACHED_SCAN_MAX: usize = 8;

/// Why an alert is muted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Inhibition {
    /// The alert that mutes it.
    pub source: AlertId,
    /// The index of the rule, from 0 in configuration order.
    pub rule: u32,
}

/// The write side: tracks alerts as they are added and removed.
///
/// It does not store whether an alert still fires. The caller of a query supplies that, so a
/// refresh or a resolution costs nothing.
#[derive(Clone, Debug)]
pub struct Inhibitor {
    index: Arc<Index>,
}

/// The read side: a snapshot of the rules and their sources. Cheap to clone: clones share unchanged
/// data.
#[derive(Clone, Debug)]
pub struct Index {
    rules: Arc<Rules>,
    /// The sources of each class.
    sources: Slab<Sources>,
}

/// The rules, with indexes of those that may match a label set.
#[derive(Debug)]
struct Rules {
    list: Vec<Rule>,
    /// The class of each rule.
    classes: Vec<u32>,
    by_source: Lists,
    /// The first rule of each class.
    by_target: Lists,
}

/// The sources of one class, in maps by the packed `equal` values. Empty until the first source.
#[derive(Clone, Debug, Default)]
struct Sources(Arc<Vec<Arc<Shard>>>);

/// For some `equal` values, the slots of the rules that have sources, by ascending rule.
type Shard = BTreeMap<Arc<[u8]>, Arc<Vec<Slot>>>;

/// The sources of one rule that agree in the `equal` labels, each list ascending.
#[derive(Clone, Debug, Default)]
struct Slot {
    rule: u32,
    /// Whether its sources are those that the rule [separates](Rule::separates).
    is_separate: bool,
    /// The sources that match only the source side.
    one_sided: Arc<Vec<AlertId>>,
    /// The sources that match both sides; they mute no target that also matches both.
    two_sided: Arc<Vec<AlertId>>,
}

/// Buffers of a query, kept between queries so that none allocates.
#[derive(Clone, Debug, Default)]
pub struct Scratch {
    rules: Vec<usize>,
    values: Vec<u8>,
    /// The first live source of each list that begins with many resolved ones, by list address.
    known: BTreeMap<usize, Option<AlertId>>,
}

/// Lookups at one instant. No alert may start or stop firing while a query exists, because it
/// caches the results of long scans.
pub struct Query<'a, F> {
    index: &'a Index,
    is_live: F,
    scratch: &'a mut Scratch,
}

impl Inhibitor {
    /// Creates an inhibitor with rules, in configuration order, and without alerts.
    pub fn new(rules: Vec<Rule>) -> Self {
        Self { index: Arc::new(Index::new(rules)) }
    }

    /// Creates an inhibitor that continues from an existing index.
    pub const fn from_index(index: Arc<Index>) -> Self {
        Self { index }
    }

    /// Returns a snapshot of the read side. While it is held, writes copy the parts they change.
    pub fn index(&self) -> Arc<Index> {
        self.index.clone()
    }

    /// Adds an alert after it was stored. Adding it again has no effect.
    pub fn on_alert(&mut self, id: AlertId, labels: &Labels) {
        self.each_side(labels, |sources, values, side| sources.add(values, side, id));
    }

    /// Removes an alert; call it before the id is reused.
    pub fn on_removed(&mut self, id: AlertId, labels: &Labels) {
        self.each_side(labels, |sources, values, side| sources.take(values, side, id));
    }

    /// Returns whether the source matchers of any rule match a label set.
    pub fn is_source(&self, labels: &Labels) -> bool {
        !self.index.rules.by_source.matching(labels).is_empty() && !is_page(labels)
    }

    /// Returns whether the target matchers of any rule match a label set.
    pub fn is_target(&self, labels: &Labels) -> bool {
        !self.index.rules.by_target.matching(labels).is_empty() && !is_page(labels)
    }

    /// Rebuilds the index with new rules and the stored alerts.
    pub fn replace_rules<'a>(
        &mut self,
        rules: Vec<Rule>,
        alerts: impl IntoIterator<Item = (AlertId, &'a Labels)>,
    ) {
        *self = Self::new(rules);
        for (id, labels) in alerts {
            self.on_alert(id, labels);
        }
    }

    /// Calls `change` for each rule that an alert is a source of, with the alert's `equal` values.
    fn each_side(&mut self, labels: &Labels, change: impl Fn(&mut Sources, &[u8], Side)) {
        let found = self.index.rules.by_source.matching(labels);
        if found.is_empty() || is_page(labels) {
            return;
        }
        let mut values = Vec::new();
        let index = Arc::make_mut(&mut self.index);
        for number in found {
            let rule = &index.rules.list[number];
            pack(&rule.equal, labels, &mut values);
            let sources = index.sources.get_mut(index.rules.classes[number]);
            let side = Side {
                rule: number as u32,
                is_target: rule.target.matches(labels),
                is_separate: rule.separates(labels),
            };
            change(sources.expect("each class has a table"), &values, side);
        }
    }
}

/// The rule of which an alert is a source, and whether it is a target of that rule too.
#[derive(Clone, Copy)]
struct Side {
    rule: u32,
    is_target: bool,
    is_separate: bool,
}

impl Index {
    fn new(list: Vec<Rule>) -> Self {
        let (mut sources, mut known, mut firsts) = (Slab::new(), BTreeMap::new(), Vec::new());
        let mut classes = Vec::with_capacity(list.len());
        for (number, rule) in list.iter().enumerate() {
            classes.push(*known.entry((rule.target.as_slice(), &rule.equal)).or_insert_with(
                || {
                    firsts.push((number, &rule.target));
                    sources.insert(Sources::default())
                },
            ));
        }
        let by_source = list.iter().map(|it| &it.source).enumerate().collect();
        let by_target = firsts.into_iter().collect();
        Self { rules: Arc::new(Rules { list, classes, by_source, by_target }), sources }
    }

    /// Returns the rules, in the order of the configuration.
    pub fn rules(&self) -> &[Rule] {
        &self.rules.list
    }

    /// Starts lookups at one instant. `is_live` returns whether an alert fires at that instant, and
    /// must return false for an unknown id.
    pub fn query<'a, F: FnMut(AlertId) -> bool>(
        &'a self,
        is_live: F,
        scratch: &'a mut Scratch,
    ) -> Query<'a, F> {
        scratch.known.clear();
        Query { index: self, is_live, scratch }
    }
}

impl<F: FnMut(AlertId) -> bool> Query<'_, F> {
    /// Returns the inhibition of a target: the first rule that applies, with its live source of the
    /// lowest id, a heartbeat's last. Returns `None` if the target is not inhibited.
    pub fn inhibited_by(&mut self, target: &Labels) -> Option<Inhibition> {
        let rules = &self.index.rules;
        rules.by_target.find(target, &mut self.scratch.rules);
        let mut best: Option<Inhibition> = None;
        for at in 0..self.scratch.rules.len() {
            let first = self.scratch.rules[at];
            let sources = self.index.sources.get(rules.classes[first]);
            let Some(sources) = sources.filter(|it| !it.0.is_empty()) else { continue };
            pack(&rules.list[first].equal, target, &mut self.scratch.values);
            let limit = best.map_or(u32::MAX, |it| it.rule);
            let mut slots =
                sources.slots(&self.scratch.values).iter().take_while(|it| it.rule < limit);
            best = slots.find_map(|slot| self.inhibition(slot, target)).or(best);
        }
        best.filter(|_| !is_page(target))
    }

    fn inhibition(&mut self, slot: &Slot, target: &Labels) -> Option<Inhibition> {
        let rule = &self.index.rules.list[slot.rule as usize];
        if slot.is_separate && rule.separates(target) {
            return None;
        }
        let mut source = self.first_live(&slot.one_sided);
        if !slot.two_sided.is_empty() && !rule.source.matches(target) {
            // `None` sorts first, so the lower of two ids is not simply `Option::min`.
            source = campana_base::time::earliest(source, self.first_live(&slot.two_sided));
        }
        Some(Inhibition { source: source?, rule: slot.rule })
    }

    fn first_live(&mut self, ids: &[AlertId]) -> Option<AlertId> {
        let (first, rest) = ids.split_at(ids.len().min(UNCACHED_SCAN_MAX));
        if let Some(live) = first.iter().copied().find(|&id| (self.is_live)(id)) {
            return Some(live);
        }
        if rest.is_empty() {
            return None;
        }
        // The query borrows the index for its whole lifetime, so the address identifies the list.
        let list = ids.as_ptr().addr();
        if let Some(&known) = self.scratch.known.get(&list) {
            return known;
        }
        let found = rest.iter().copied().find(|&id| (self.is_live)(id));
        self.scratch.known.insert(list, found);
        found
    }
}

impl Sources {
    fn slots(&self, values: &[u8]) -> &[Slot] {
        self.0.get(shard_of(values)).and_then(|it| it.get(values)).map_or(&[], |it| it)
    }

    fn add(&mut self, values: &[u8], Side { rule, is_target, is_separate }: Side, id: AlertId) {
        let shards = Arc::make_mut(&mut self.0);
        shards.resize_with(SHARDS, Arc::default);
        let shard = Arc::make_mut(&mut shards[shard_of(values)]);
        if !shard.contains_key(values) {
            shard.insert(Arc::from(values), Arc::default());
        }
        let slots = Arc::make_mut(shard.get_mut(values).expect("the list was just ensured"));
        let at = slots.binary_search_by_key(&(rule, is_separate), Slot::key).unwrap_or_else(|at| {
            slots.reserve_exact(usize::from(slots.is_empty()));
            slots.insert(at, Slot { rule, is_separate, ..Slot::default() });
            at
        });
        let list = slots[at].list(is_target);
        if let Err(at) = list.binary_search(&id) {
            Arc::make_mut(list).insert(at, id);
        }
    }

    fn take(&mut self, values: &[u8], Side { rule, is_target, is_separate }: Side, id: AlertId) {
        let Ok(at) = self.slots(values).binary_search_by_key(&(rule, is_separate), Slot::key)
        else {
            return;
        };
        let shard = Arc::make_mut(&mut Arc::make_mut(&mut self.0)[shard_of(values)]);
        let slots = Arc::make_mut(shard.get_mut(values).expect("just seen"));
        let list = slots[at].list(is_target);
        if let Ok(at) = list.binary_search(&id) {
            Arc::make_mut(list).remove(at);
        }
        if slots[at].one_sided.is_empty() && slots[at].two_sided.is_empty() {
            slots.remove(at);
        }
        if slots.is_empty() {
            shard.remove(values);
        }
    }
}

impl Slot {
    const fn key(&self) -> (u32, bool) {
        (self.rule, self.is_separate)
    }

    const fn list(&mut self, two_sided: bool) -> &mut Arc<Vec<AlertId>> {
        if two_sided { &mut self.two_sided } else { &mut self.one_sided }
    }
}

/// Writes the values of a rule's `equal` labels; a missing label counts as empty. Each is
/// terminated by `0xFF`, which no value contains, so two results are equal exactly when all values
/// are.
fn pack(equal: &[Arc<str>], labels: &Labels, out: &mut Vec<u8>) {
    out.clear();
    for name in equal {
        out.extend_from_slice(labels.get_bytes(name.as_bytes()).unwrap_or_default());
        out.push(0xFF);
    }
}

fn shard_of(values: &[u8]) -> usize {
    // The upper half: the lowest bits of this hash are its weakest.
    (fnv1a(values) >> 32) as usize % SHARDS
}
