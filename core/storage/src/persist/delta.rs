//! Deltas between two versions of a byte string, for the journal and for history.
//!
//! A delta is a sequence of postcard-encoded [`Op`]s. Together they copy at most as many bytes as
//! the base has, so a result is never larger than base and delta together, whoever wrote them.

use alloc::{vec, vec::Vec};
use core::ops::Range;

use campana_labels::Labels;
use serde::{Deserialize, Serialize};

/// The base is indexed in blocks of this many bytes.
const BLOCK: usize = 8;

/// The shortest matches of the two passes. The first uses only blocks that occur once in the base:
/// in a generated configuration, any other would lead to the wrong receiver, whose text soon
/// differs. The second pass fills the gaps.
const ANCHOR_BYTES_MIN: usize = 32;
const MATCH_BYTES_MIN: usize = 12;

/// Appends `literal`, and then `length` bytes of the base from `offset`.
#[derive(Serialize, Deserialize)]
struct Op<'a> {
    literal: &'a [u8],
    offset: usize,
    length: usize,
}

/// Equal bytes at `from` in the base and at `to` in the target.
#[derive(Clone, Copy)]
struct Match {
    from: usize,
    to: usize,
    length: usize,
}

/// Returns the delta that turns `base` into `target`, in linear time.
pub(crate) fn encode(base: &[u8], target: &[u8]) -> Vec<u8> {
    let prefix = common_prefix(base, target);
    let suffix = common_suffix(&base[prefix..], &target[prefix..]);
    let last = Match { from: base.len() - suffix, to: target.len() - suffix, length: suffix };
    let mut matches = vec![Match { from: 0, to: 0, length: prefix }];
    if last.from.min(last.to) - prefix >= MATCH_BYTES_MIN {
        let index = Index::new(base, prefix..last.from);
        let mut at = prefix;
        for anchor in index.matches(target, prefix..last.to, true).into_iter().chain([last]) {
            matches.extend(index.matches(target, at..anchor.to, false));
            matches.push(anchor);
            at = anchor.to + anchor.length;
        }
    } else {
        matches.push(last);
    }
    let (mut delta, mut at, mut budget) = (Vec::new(), 0, base.len());
    for Match { from, to, length } in matches {
        let op = Op { literal: &target[at..to], offset: from, length: length.min(budget) };
        (at, budget) = (to + op.length, budget - op.length);
        op.write(&mut delta);
    }
    Op { literal: &target[at..], offset: 0, length: 0 }.write(&mut delta);
    delta
}

/// Returns the result of a delta; `None` if it is not valid for this base.
pub(crate) fn apply(base: &[u8], delta: &[u8]) -> Option<Vec<u8>> {
    let mut target = Vec::with_capacity(base.len() + delta.len());
    decode(base.len(), delta, |literal, copied| {
        target.extend_from_slice(literal);
        target.extend_from_slice(&base[copied]);
    })?;
    Some(target)
}

/// As [`apply`], for a set in packed form. The result must be a valid set.
pub(crate) fn apply_to_set(base: &[u8], delta: &[u8]) -> Option<Labels> {
    use serde::de::value::{BytesDeserializer, Error};
    Labels::deserialize(BytesDeserializer::<Error>::new(&apply(base, delta)?)).ok()
}

/// Returns the length that [`apply`] would produce from a base of this length.
pub(crate) fn target_len(base_len: usize, delta: &[u8]) -> Option<usize> {
    let mut length = 0;
    decode(base_len, delta, |literal, copied| length += literal.len() + copied.len())?;
    Some(length)
}

fn decode(
    base_len: usize,
    mut delta: &[u8],
    mut take: impl FnMut(&[u8], Range<usize>),
) -> Option<()> {
    let mut budget = base_len;
    while !delta.is_empty() {
        let (op, rest) = postcard::take_from_bytes::<Op<'_>>(delta).ok()?;
        let end = op.offset.checked_add(op.length).filter(|end| *end <= base_len)?;
        (delta, budget) = (rest, budget.checked_sub(op.length)?);
        take(op.literal, op.offset..end);
    }
    Some(())
}

impl Op<'_> {
    fn write(&self, delta: &mut Vec<u8>) {
        if !self.literal.is_empty() || self.length > 0 {
            postcard::to_extend(self, delta).expect("plain data encodes");
        }
    }
}

/// The blocks of a part of the base, by their hashes. A collision only makes the delta larger.
struct Index<'a> {
    base: &'a [u8],
    /// The offset of the first block with each hash, and whether that block is unique.
    slots: Vec<Option<(u32, bool)>>,
}

impl<'a> Index<'a> {
    fn new(base: &'a [u8], part: Range<usize>) -> Self {
        let mut index = Self { base, slots: vec![None; 2 * part.len() / BLOCK] };
        for (block, at) in base[part.clone()].as_chunks().0.iter().zip(part.step_by(BLOCK)) {
            let slot = index.slot(block);
            match &mut index.slots[slot] {
                Some((first, is_unique)) => {
                    *is_unique &= !base[*first as usize..].starts_with(block);
                }
                empty => *empty = u32::try_from(at).ok().map(|at| (at, true)),
            }
        }
        index
    }

    fn slot(&self, block: &[u8; BLOCK]) -> usize {
        let hash = u64::from_le_bytes(*block).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        ((u128::from(hash) * self.slots.len() as u128) >> 64) as usize
    }

    /// Returns the matches within a part of the target, in ascending order.
    fn matches(&self, target: &[u8], part: Range<usize>, are_anchors: bool) -> Vec<Match> {
        let length_min = if are_anchors { ANCHOR_BYTES_MIN } else { MATCH_BYTES_MIN };
        let (target, mut matches) = (&target[..part.end], Vec::new());
        let (mut covered, mut at) = (part.start, part.start);
        while let Some(block) = target[at..].first_chunk() {
            if let Some((from, is_unique)) = self.slots[self.slot(block)]
                && (is_unique || !are_anchors)
                && let (before, after) = self.base.split_at(from as usize)
                && after.starts_with(block)
            {
                let back = common_suffix(before, &target[covered..at]);
                let length = back + common_prefix(after, &target[at..]);
                if length >= length_min {
                    matches.push(Match { from: before.len() - back, to: at - back, length });
                    at += length - back;
                    covered = at;
                    continue;
                }
            }
            at += 1;
        }
        matches
    }
}

fn common_prefix(a: &[u8], b: &[u8]) -> usize {
    let blocks = a.as_chunks::<BLOCK>().0.iter().zip(b.as_chunks().0);
    let at = BLOCK * blocks.take_while(|(a, b)| a == b).count();
    at + a[at..].iter().zip(&b[at..]).take_while(|(a, b)| a == b).count()
}

fn common_suffix(a: &[u8], b: &[u8]) -> usize {
    let blocks = a.as_rchunks::<BLOCK>().1.iter().rev().zip(b.as_rchunks().1.iter().rev());
    let at = BLOCK * blocks.take_while(|(a, b)| a == b).count();
    let bytes = a[..a.len() - at].iter().rev().zip(b[..b.len() - at].iter().rev());
    at + bytes.take_while(|(a, b)| a == b).count()
}

#[cfg(test)]
mod tests {
    use alloc::{format, string::String};

    use proptest::{collection::vec as list, prelude::*};

    use super::*;

    /// Few distinct words, so that the strings have many matches, both right and misleading.
    fn words() -> impl Strategy<Value = Vec<u8>> {
        let word = |n: u8| format!("{n}").repeat(usize::from(n)).into_bytes();
        list(0u8..12, 0..80).prop_map(move |it| it.into_iter().flat_map(word).collect())
    }

    proptest! {
        #[test]
        fn a_delta_restores_its_target(a in words(), b in words(), c in words(), d in words()) {
            let base = [&*a, &b, &c].concat();
            for target in [[&*a, &d, &c].concat(), [&*c, &b, &d, &b, &a].concat(), d.clone()] {
                let delta = encode(&base, &target);
                prop_assert_eq!(target_len(base.len(), &delta), Some(target.len()));
                prop_assert_eq!(apply(&base, &delta), Some(target));
            }
        }

        #[test]
        fn no_delta_multiplies_its_base(
            base in list(any::<u8>(), 0..9), delta in list(0u8..9, 0..12),
        ) {
            let length = apply(&base, &delta).map(|it| it.len());
            prop_assert_eq!(length, target_len(base.len(), &delta));
            prop_assert!(length <= Some(base.len() + delta.len()));
        }
    }

    #[test]
    fn a_delta_grows_with_the_changes_and_not_with_the_text_between_them() {
        let sentences = |count| "The pod has not been ready for 15 minutes. ".repeat(count);
        let steps = |count| (0..count).map(|n| format!("Step {n}: see {}. ", n * 7919)).collect();
        let fillers: [&dyn Fn(usize) -> String; 3] = [&sentences, &steps, &|n| "x".repeat(40 * n)];
        for (filler, count) in fillers.into_iter().flat_map(|it| [(it, 10), (it, 1000)]) {
            let text = |value| ["", "", "", ""].map(|_| filler(count)).join(value);
            let delta = encode(text("0.25").as_bytes(), text("13.0625").as_bytes());
            assert!(delta.len() < 100, "{} bytes with {count} of {}", delta.len(), filler(1));
        }
    }
}
