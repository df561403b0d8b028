//! An index over matcher lists, which finds the lists that can match a label set.
//!
//! A list matches only if all its matchers do, so it is enough to index it under one requirement of
//! one of them, and to look up each label of a set. Of all requirements, it takes the one that the
//! fewest other lists share: `env="prod"` tells none of them apart.

mod infix;
mod lists;
#[cfg(test)]
mod tests;

use alloc::{boxed::Box, collections::BTreeMap, sync::Arc, vec::Vec};
use core::hash::Hasher as _;

use rustc_hash::FxHasher;

#[doc(hidden)]
pub use self::lists::Lists;

use campana_base::map::Map;

use crate::{Labels, Matcher, Matchers, Op, regex::required::Choice};

/// A literal that is shorter than this occurs in many values by chance.
const SELECTIVE_BYTES: usize = 4;

/// How many lists must share a value or literal before the mere presence of a label is preferred.
const PRESENCE_COST: usize = 16;

/// Keys of matcher lists, indexed so that a label set finds the lists that may match it.
///
/// A key may have several lists.
#[derive(Clone, Debug)]
pub struct Index<K> {
    /// Lists that require one of a set of values, by name and value.
    values: Buckets<K>,
    /// Lists that require a value prefix, by name and prefix.
    prefixes: Buckets<K>,
    /// Lists that require a literal anywhere in a value, by name and literal.
    infixes: Buckets<K>,
    /// The remaining index data for each label name.
    names: Map<u64, Name<K>>,
    /// One bit per indexed name, selected by its hash. A clear bit skips the lookup, which helps
    /// because most labels are used by no matcher.
    name_filter: u64,
    /// Lists that require no label to be present.
    always: Vec<K>,
    /// How each list is indexed, by key and list hash. Two lists of one key with colliding hashes
    /// would be treated as one; only the author of both can cause that.
    indexed: BTreeMap<(K, u64), ListEntry>,
    len: usize,
}

/// Sorted keys by hash. Names and values are not stored: a collision only adds candidates.
type Buckets<K> = Map<u64, Vec<K>>;

#[derive(Clone, Debug)]
struct Name<K> {
    /// Number of indexed values, each counted once per list that requires it.
    values: usize,
    /// Lists that require the label to be present.
    present: Vec<K>,
    /// The byte lengths of the indexed prefixes, sorted, each with its count.
    lengths: Vec<(usize, usize)>,
    infixes: Option<Box<infix::Shapes>>,
}

#[derive(Clone, Copy, Debug)]
struct ListEntry {
    /// The position among its [`requirements`] of the one under which the list is indexed.
    under: Option<usize>,
    /// How many times the list was inserted.
    references: usize,
}

/// The condition that a matcher requires of its label.
#[derive(Clone, Copy)]
enum Requirement<'a> {
    Value(&'a str),
    Literals(&'a [Arc<str>]),
    Prefix(&'a str),
    Infix(Choice<'a>),
    Present,
}

impl<K> Default for Index<K> {
    fn default() -> Self {
        Self {
            values: Map::default(),
            prefixes: Map::default(),
            infixes: Map::default(),
            names: Map::default(),
            name_filter: 0,
            always: Vec::new(),
            indexed: BTreeMap::new(),
            len: 0,
        }
    }
}

impl<K: Copy + Ord> Index<K> {
    /// Creates an empty index.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the number of lists.
    pub const fn len(&self) -> usize {
        self.len
    }

    /// Returns whether there are no lists.
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Indexes a list and returns whether it is new. Repeated inserts of the same key and list are
    /// reference-counted.
    pub fn insert(&mut self, key: K, matchers: &Matchers) -> bool {
        self.len += 1;
        let id = (key, hash_list(matchers));
        if let Some(indexed) = self.indexed.get_mut(&id) {
            indexed.references += 1;
            return false;
        }
        let all = requirements(matchers).enumerate();
        let best = all.min_by_key(|(_, (name, requirement))| self.cost(*name, *requirement));
        match best {
            Some((_, (name, requirement))) => self.add_entry(key, name, requirement),
            None => add(&mut self.always, key),
        }
        let under = best.map(|(at, _)| at);
        self.indexed.insert(id, ListEntry { under, references: 1 });
        true
    }

    /// Removes a list; does nothing if it was not inserted.
    pub fn remove(&mut self, key: K, matchers: &Matchers) {
        let id = (key, hash_list(matchers));
        let Some(indexed) = self.indexed.get_mut(&id) else { return };
        self.len -= 1;
        indexed.references -= 1;
        if indexed.references > 0 {
            return;
        }
        let under = indexed.under;
        self.indexed.remove(&id);
        match under.and_then(|at| requirements(matchers).nth(at)) {
            Some((name, requirement)) => self.remove_entry(key, name, requirement),
            None => take(&mut self.always, key),
        }
    }

    /// Drops a few thousand arbitrary lists and returns whether any remain. Dropping a large index
    /// at once would take too long.
    pub fn forget_some(&mut self) -> bool {
        for _ in 0..2000 {
            self.indexed.pop_last();
        }
        let has_values = self.values.forget_some();
        let has_prefixes = self.prefixes.forget_some();
        let has_infixes = self.infixes.forget_some();
        has_values || has_prefixes || has_infixes || !self.indexed.is_empty()
    }

    /// Finds the keys of all lists that match a label set, possibly with false positives.
    ///
    /// Clears `out` first, and leaves it sorted and deduplicated.
    pub fn candidates(&self, labels: &Labels, out: &mut Vec<K>) {
        candidates_of(core::iter::once(self), labels, out);
    }

    /// Appends the keys that are indexed under a label.
    #[inline]
    fn look_up(&self, name: u64, value: &[u8], out: &mut Vec<K>) {
        if self.name_filter & bit(name) == 0 {
            return;
        }
        let Some(entry) = self.names.get(&name) else { return };
        if entry.values > 0
            && let Some(keys) = self.values.get(&hash_pair(name, value))
        {
            out.extend_from_slice(keys);
        }
        out.extend_from_slice(&entry.present);
        for &(length, _) in &entry.lengths {
            let Some(prefix) = value.get(..length) else { break };
            if let Some(keys) = self.prefixes.get(&hash_pair(name, prefix)) {
                out.extend_from_slice(keys);
            }
        }
        if let Some(shapes) = &entry.infixes {
            for hash in shapes.find(name, value, |hash| self.infixes.contains(&hash)) {
                out.extend(self.infixes.get(&hash).into_iter().flatten());
            }
        }
    }

    /// Ranks a requirement by the lists that are indexed under it already, plus a handicap for one
    /// that many values meet.
    fn cost(&self, name: u64, requirement: Requirement<'_>) -> usize {
        let load = |buckets: &Buckets<K>, hash| buckets.get(&hash).map_or(0, Vec::len);
        let value = |text: &str| load(&self.values, hash_pair(name, text.as_bytes()));
        let handicap = |text: &[u8]| 1 + SELECTIVE_BYTES.saturating_sub(text.len());
        match requirement {
            Requirement::Value(text) => value(text),
            Requirement::Literals(all) => all.iter().map(|it| value(it)).max().unwrap_or(0),
            Requirement::Prefix(text) => {
                load(&self.prefixes, hash_pair(name, text.as_bytes())) + handicap(text.as_bytes())
            }
            Requirement::Infix(choice) => {
                let cost = |it| load(&self.infixes, infix::hash(name, it)) + handicap(it);
                1 + choice.literals().map(cost).max().unwrap_or(0)
            }
            // Nearly every alert has the label, so these lists are nearly always candidates.
            Requirement::Present => {
                PRESENCE_COST * (1 + self.names.get(&name).map_or(0, |it| it.present.len()))
            }
        }
    }

    fn add_entry(&mut self, key: K, name: u64, requirement: Requirement<'_>) {
        let pair = |text: &str| hash_pair(name, text.as_bytes());
        match requirement {
            Requirement::Value(value) => {
                add_to(&mut self.values, pair(value), key);
                self.name(name).values += 1;
            }
            Requirement::Literals(literals) => {
                literals.iter().for_each(|it| add_to(&mut self.values, pair(it), key));
                self.name(name).values += literals.len();
            }
            Requirement::Prefix(prefix) => {
                add_to(&mut self.prefixes, pair(prefix), key);
                self.name(name).count_prefix(prefix.len());
            }
            Requirement::Infix(choice) => {
                for literal in choice.literals() {
                    add_to(&mut self.infixes, infix::hash(name, literal), key);
                    self.name(name).infixes.get_or_insert_default().add(literal);
                }
            }
            Requirement::Present => add(&mut self.name(name).present, key),
        }
    }

    fn remove_entry(&mut self, key: K, name: u64, requirement: Requirement<'_>) {
        let pair = |text: &str| hash_pair(name, text.as_bytes());
        match requirement {
            Requirement::Value(value) => {
                take_from(&mut self.values, pair(value), key);
                self.name(name).values -= 1;
            }
            Requirement::Literals(literals) => {
                literals.iter().for_each(|it| take_from(&mut self.values, pair(it), key));
                self.name(name).values -= literals.len();
            }
            Requirement::Prefix(prefix) => {
                take_from(&mut self.prefixes, pair(prefix), key);
                self.name(name).discount_prefix(prefix.len());
            }
            Requirement::Infix(choice) => {
                for literal in choice.literals() {
                    take_from(&mut self.infixes, infix::hash(name, literal), key);
                    self.name(name).infixes.take_if(|shapes| shapes.remove_one());
                }
            }
            Requirement::Present => take(&mut self.name(name).present, key),
        }
        if self.names.get(&name).is_some_and(Name::is_empty) {
            self.names.remove(&name);
            // Other names may share the bit.
            if self.names.is_empty() {
                self.name_filter = 0;
            }
        }
    }

    fn name(&mut self, name: u64) -> &mut Name<K> {
        self.name_filter |= bit(name);
        let make = || Name { values: 0, present: Vec::new(), lengths: Vec::new(), infixes: None };
        self.names.get_or_insert_with(name, make)
    }
}

/// Finds the keys of all lists in several indexes that match a label set, possibly with false
/// positives. Name hashes are computed once, so an additional index without hits costs little.
///
/// Clears `out` first, and leaves it sorted and deduplicated.
pub fn candidates_of<'a, K: Copy + Ord + 'a>(
    indexes: impl Iterator<Item = &'a Index<K>> + Clone,
    labels: &Labels,
    out: &mut Vec<K>,
) {
    out.clear();
    let mut name_filter = 0;
    for index in indexes.clone() {
        out.extend_from_slice(&index.always);
        name_filter |= index.name_filter;
    }
    // Skip the labels if no name is indexed, as when there are no silences.
    if name_filter != 0 {
        for (name, value) in labels.iter_bytes() {
            let name = hash(name);
            if name_filter & bit(name) != 0 {
                indexes.clone().for_each(|index| index.look_up(name, value, out));
            }
        }
    }
    out.sort_unstable();
    out.dedup();
}

/// Returns a name's filter bit, selected by the top bits of its hash, which hash tables also use.
const fn bit(name: u64) -> u64 {
    1 << (name >> 58)
}

impl<K> Name<K> {
    const fn is_empty(&self) -> bool {
        self.values == 0
            && self.present.is_empty()
            && self.lengths.is_empty()
            && self.infixes.is_none()
    }

    fn count_prefix(&mut self, length: usize) {
        match self.lengths.binary_search_by_key(&length, |&(length, _)| length) {
            Ok(at) => self.lengths[at].1 += 1,
            Err(at) => self.lengths.insert(at, (length, 1)),
        }
    }

    fn discount_prefix(&mut self, length: usize) {
        if let Ok(at) = self.lengths.binary_search_by_key(&length, |&(length, _)| length) {
            self.lengths[at].1 -= 1;
            if self.lengths[at].1 == 0 {
                self.lengths.remove(at);
            }
        }
    }
}

/// Returns all requirements of a list, each with the hash of its label's name.
fn requirements(matchers: &Matchers) -> impl Iterator<Item = (u64, Requirement<'_>)> {
    // A matcher that also matches when its label is missing requires nothing.
    matchers.iter().filter(|it| !it.matches_empty()).flat_map(|matcher| {
        let name = hash(matcher.name().as_bytes());
        let regex = matcher.regex().filter(|_| matcher.op() == Op::Regex);
        let infixes = regex.into_iter().flat_map(|it| it.required()).map(Requirement::Infix);
        core::iter::once(anchored_requirement(matcher)).chain(infixes).map(move |it| (name, it))
    })
}

/// Returns what a matcher requires of the whole value, or of its start.
fn anchored_requirement(matcher: &Matcher) -> Requirement<'_> {
    match (matcher.op(), matcher.regex().map(|regex| (regex.literals(), regex.prefix()))) {
        (Op::Equal, _) => Requirement::Value(matcher.value()),
        (Op::Regex, Some((Some(all), _))) if !all.is_empty() => Requirement::Literals(all),
        (Op::Regex, Some((_, Some(prefix)))) => Requirement::Prefix(prefix),
        _ => Requirement::Present,
    }
}

fn add<K: Ord>(keys: &mut Vec<K>, key: K) {
    let at = keys.partition_point(|k| *k <= key);
    keys.insert(at, key);
}

fn take<K: Ord>(keys: &mut Vec<K>, key: K) {
    if let Ok(at) = keys.binary_search(&key) {
        keys.remove(at);
    }
}

fn add_to<K: Ord>(buckets: &mut Buckets<K>, hash: u64, key: K) {
    add(buckets.get_or_insert_with(hash, Vec::new), key);
}

fn take_from<K: Ord>(buckets: &mut Buckets<K>, hash: u64, key: K) {
    let Some(keys) = buckets.get_mut(&hash) else { return };
    take(keys, key);
    if keys.is_empty() {
        buckets.remove(&hash);
    }
}

fn hash(bytes: &[u8]) -> u64 {
    let mut hasher = FxHasher::default();
    hasher.write(bytes);
    hasher.finish()
}

fn hash_pair(name: u64, text: &[u8]) -> u64 {
    let mut hasher = FxHasher::default();
    hasher.write_u64(name);
    hasher.write(text);
    hasher.finish()
}

fn hash_list(matchers: &Matchers) -> u64 {
    let mut hasher = FxHasher::default();
    for matcher in matchers {
        hasher.write(matcher.name().as_bytes());
        hasher.write_u8(matcher.op() as u8);
        hasher.write(matcher.value().as_bytes());
    }
    hasher.finish()
}
