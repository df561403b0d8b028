//! Label sets as one packed, shared block of bytes.
//!
//! The block holds each pair as `name 0xFF value 0xFF`, sorted by name. `0xFF` never occurs in
//! UTF-8, so the encoding is unambiguous, two sets are equal exactly when their bytes are, and the
//! bytes are directly the input of the fingerprint and of the notification log's hash.

use alloc::{string::String, sync::Arc, vec::Vec};
use core::{borrow::Borrow, cmp::Ordering, fmt};

use campana_base::{
    hash::{Fingerprint, fnv1a, xxh64},
    swar,
};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};

use crate::quote::quote_into;

const END: u8 = 0xFF;

/// An immutable set of labels (or annotations), sorted by name, each name once.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Labels(Arc<[u8]>);

impl Labels {
    /// Creates the empty set.
    #[inline]
    pub fn empty() -> Self {
        // Unlike `Arc::from([])`, this one is shared and takes no memory.
        Self(Arc::default())
    }

    /// Creates a set from pairs in any order; for a repeated name the last value wins.
    pub fn from_pairs<N: AsRef<str>, V: AsRef<str>>(
        pairs: impl IntoIterator<Item = (N, V)>,
    ) -> Self {
        let mut builder = LabelsBuilder::new();
        for (name, value) in pairs {
            builder.push(name.as_ref(), value.as_ref());
        }
        builder.finish()
    }

    /// Creates a set from the packed form that a [`LabelsBuilder`] produced.
    ///
    /// # Panics
    /// Reading a name or value panics later if the bytes are not a valid packed form.
    #[inline]
    #[doc(hidden)]
    pub fn from_packed(bytes: &[u8]) -> Self {
        if bytes.is_empty() { Self::empty() } else { Self(Arc::from(bytes)) }
    }

    /// Returns a name's value.
    #[inline]
    pub fn get(&self, name: &str) -> Option<&str> {
        self.get_bytes(name.as_bytes()).map(text)
    }

    /// Returns a name's value as bytes, without the cost of a UTF-8 check.
    #[inline]
    pub fn get_bytes(&self, name: &[u8]) -> Option<&[u8]> {
        // The first byte and the length rule out most names without a call of `memcmp`.
        self.iter_bytes()
            .take_while(|(own, _)| own.first() <= name.first())
            .find(|(own, _)| own.first() == name.first() && *own == name)
            .map(|(_, value)| value)
    }

    /// Returns the pairs, sorted by name.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.iter_bytes().map(|(name, value)| (text(name), text(value)))
    }

    /// Returns the pairs as bytes, sorted by name.
    #[inline]
    pub fn iter_bytes(&self) -> PairsIter<'_> {
        PairsIter { rest: &self.0 }
    }

    /// Returns the name and the packed form of each pair, sorted by name.
    #[doc(hidden)]
    pub fn packed_pairs(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        let mut pairs = self.iter_bytes();
        core::iter::from_fn(move || {
            let rest = pairs.rest;
            let (name, _) = pairs.next()?;
            Some((name, &rest[..rest.len() - pairs.rest.len()]))
        })
    }

    /// Returns the number of pairs.
    #[inline]
    pub fn len(&self) -> usize {
        memchr::memchr_iter(END, &self.0).count() / 2
    }

    /// Returns whether there are no pairs.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the packed form: `name 0xFF value 0xFF` for each pair.
    #[inline]
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Returns the fingerprint: FNV-1a over the packed form.
    #[inline]
    pub fn fingerprint(&self) -> Fingerprint {
        Fingerprint(fnv1a(&self.0))
    }

    /// Returns the notification log's hash: XXH64 over the packed form.
    #[inline]
    pub fn nflog_hash(&self) -> u64 {
        xxh64(&self.0)
    }

    /// Packs the pairs with the given names, which must be sorted. Clears `out` first.
    #[doc(hidden)]
    pub fn pick_into(&self, names: &[Arc<str>], out: &mut Vec<u8>) {
        out.clear();
        let mut wanted = names.iter().map(|name| name.as_bytes()).peekable();
        for (name, value) in self.iter_bytes() {
            while wanted.next_if(|wanted| *wanted < name).is_some() {}
            match wanted.peek() {
                None => return,
                Some(wanted) if *wanted == name => push_pair(out, name, value),
                Some(_) => {}
            }
        }
    }

    /// Appends the set in its [`Display`](fmt::Display) form.
    #[doc(hidden)]
    pub fn print_into(&self, out: &mut String) {
        out.push('{');
        for (i, (name, value)) in self.iter().enumerate() {
            if i > 0 {
                out.push_str(", ");
            }
            out.push_str(name);
            out.push('=');
            quote_into(out, value);
        }
        out.push('}');
    }

    /// Returns the pairs whose names satisfy `keep`.
    pub fn filter(&self, mut keep: impl FnMut(&str) -> bool) -> Self {
        let mut bytes = Vec::new();
        for (name, value) in self.iter_bytes() {
            if keep(text(name)) {
                push_pair(&mut bytes, name, value);
            }
        }
        Self(Arc::from(bytes))
    }

    /// Orders two sets as Alertmanager orders alerts and groups: fewer pairs first; then by the
    /// sorted union of names, where the first difference decides and a missing name comes first.
    pub fn cmp_by_set(&self, other: &Self) -> Ordering {
        self.len().cmp(&other.len()).then_with(|| {
            let mut a = self.iter_bytes();
            let mut b = other.iter_bytes();
            loop {
                match (a.next(), b.next()) {
                    (Some((an, av)), Some((bn, bv))) => match (an.cmp(bn), av.cmp(bv)) {
                        (Ordering::Equal, Ordering::Equal) => {}
                        (Ordering::Equal, by_value) => return by_value,
                        // The smaller name is missing in the other set, and missing comes first.
                        (by_name, _) => return by_name.reverse(),
                    },
                    (None, None) => return Ordering::Equal,
                    (None, Some(_)) => return Ordering::Less,
                    (Some(_), None) => return Ordering::Greater,
                }
            }
        })
    }
}

impl PartialOrd for Labels {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// An arbitrary total order by packed bytes, for map keys. User-visible output is sorted by
/// [`Labels::cmp_by_set`].
impl Ord for Labels {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.cmp(&other.0)
    }
}

/// Allows map lookups by packed form without allocating a set.
impl Borrow<[u8]> for Labels {
    #[inline]
    fn borrow(&self) -> &[u8] {
        &self.0
    }
}

impl Default for Labels {
    fn default() -> Self {
        Self::empty()
    }
}

/// `{k="v", k2="v2"}`: names as they are, values quoted as Go quotes them.
impl fmt::Display for Labels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut out = String::with_capacity(2 * self.0.len() + 2);
        self.print_into(&mut out);
        f.write_str(&out)
    }
}

impl fmt::Debug for Labels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Serialize for Labels {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for Labels {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl serde::de::Visitor<'_> for Visitor {
            type Value = Labels;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a packed label set")
            }

            fn visit_bytes<E: serde::de::Error>(self, bytes: &[u8]) -> Result<Labels, E> {
                unpack(bytes).ok_or_else(|| E::custom("malformed label set"))
            }
        }
        deserializer.deserialize_bytes(Visitor).map_err(D::Error::custom)
    }
}

/// An iterator over the pairs of a set.
#[derive(Clone, Debug)]
pub struct PairsIter<'a> {
    rest: &'a [u8],
}

impl PairsIter<'_> {
    /// Skips the next pair if its packed bytes equal `pair`, and returns whether it did.
    #[doc(hidden)]
    pub fn pass(&mut self, pair: &[u8]) -> bool {
        let rest = self.rest.strip_prefix(pair);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    /// Skips `count` pairs. For many pairs, this is several times faster than reading them.
    #[inline]
    pub fn advance(&mut self, count: usize) {
        let mut ends = count.saturating_mul(2);
        while let Some((block, rest)) = self.rest.split_first_chunk::<64>() {
            // Without an overflow check, the compiler vectorizes this.
            let found =
                block.iter().fold(0_u8, |sum, &byte| sum.wrapping_add((byte == END).into()));
            if usize::from(found) >= ends {
                break;
            }
            (ends, self.rest) = (ends - usize::from(found), rest);
        }
        for _ in 0..ends {
            let Some(end) = find_end(self.rest) else { return };
            self.rest = &self.rest[end + 1..];
        }
    }
}

impl<'a> Iterator for PairsIter<'a> {
    type Item = (&'a [u8], &'a [u8]);

    fn next(&mut self) -> Option<Self::Item> {
        let name_end = find_end(self.rest)?;
        let name = &self.rest[..name_end];
        let rest = &self.rest[name_end + 1..];
        let value_end = find_end(rest)?;
        self.rest = &rest[value_end + 1..];
        Some((name, &rest[..value_end]))
    }
}

/// Collects pairs in any order and packs them. Reusable: `finish` leaves it empty.
#[derive(Clone, Debug, Default)]
pub struct LabelsBuilder {
    /// The pairs in packed form, in the order they were pushed.
    text: Vec<u8>,
    /// Offsets of each pair: its start, the end of its name, and its end.
    spans: Vec<(u32, u32, u32)>,
    /// Whether a name was pushed out of order or repeated.
    is_unsorted: bool,
}

impl LabelsBuilder {
    /// Creates an empty builder.
    #[inline]
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a pair. For a repeated name the last value wins.
    pub fn push(&mut self, name: &str, value: &str) {
        let at = |n: usize| u32::try_from(n).expect("limits keep label sets far below 4 GiB");
        if let Some(&(start, middle, _)) = self.spans.last() {
            let last = &self.text[start as usize..middle as usize];
            let name = name.as_bytes();
            // The first bytes differ most of the time.
            self.is_unsorted |= last.first() >= name.first() && last >= name;
        }
        let start = self.text.len();
        push_pair(&mut self.text, name.as_bytes(), value.as_bytes());
        self.spans.push((at(start), at(start + name.len()), at(self.text.len())));
    }

    /// Returns whether nothing was added.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.spans.is_empty()
    }

    /// Returns whether a pair with this name was added.
    #[inline]
    pub fn contains(&self, name: &str) -> bool {
        self.spans.iter().any(|&(start, middle, _)| {
            // The length rules out most names without a look at their text.
            (middle - start) as usize == name.len()
                && self.text[start as usize..middle as usize] == *name.as_bytes()
        })
    }

    /// Sorts and packs the added pairs, and clears the builder.
    pub fn finish(&mut self) -> Labels {
        let mut bytes = Vec::with_capacity(self.text.len());
        self.finish_into(&mut bytes);
        Labels::from_packed(&bytes)
    }

    /// Like [`finish`](Self::finish), appending the packed form to the caller's buffer.
    pub fn finish_into(&mut self, bytes: &mut Vec<u8>) {
        if core::mem::take(&mut self.is_unsorted) {
            self.sort_into(bytes);
        } else {
            bytes.extend_from_slice(&self.text);
        }
        self.text.clear();
        self.spans.clear();
    }

    fn sort_into(&mut self, bytes: &mut Vec<u8>) {
        let text = &self.text;
        let name = |&(start, middle, _): &(u32, u32, u32)| &text[start as usize..middle as usize];
        // Stable, so that the last of equal names is the one pushed last.
        self.spans.sort_by(|a, b| name(a).cmp(name(b)));
        for (i, span) in self.spans.iter().enumerate() {
            if self.spans.get(i + 1).is_none_or(|next| name(next) != name(span)) {
                bytes.extend_from_slice(&text[span.0 as usize..span.2 as usize]);
            }
        }
    }
}

#[inline]
fn push_pair(bytes: &mut Vec<u8>, name: &[u8], value: &[u8]) {
    bytes.reserve(name.len() + value.len() + 2);
    bytes.extend_from_slice(name);
    bytes.push(END);
    bytes.extend_from_slice(value);
    bytes.push(END);
}

/// Finds the first `0xFF`. Most strings are so short that calling `memchr` would cost more than the
/// search, so the first bytes are scanned inline, eight at a time.
#[inline]
fn find_end(bytes: &[u8]) -> Option<usize> {
    let mut at = 0;
    while at < 32
        && let Some(block) = bytes[at..].first_chunk::<8>()
    {
        let found = swar::equal(u64::from_le_bytes(*block), END);
        if found != 0 {
            return Some(at + swar::first(found));
        }
        at += 8;
    }
    memchr::memchr(END, &bytes[at..]).map(|more| at + more)
}

fn text(bytes: &[u8]) -> &str {
    core::str::from_utf8(bytes).expect("sets are packed from UTF-8 strings only")
}

/// Validates untrusted bytes: complete UTF-8 pairs with ascending names.
fn unpack(bytes: &[u8]) -> Option<Labels> {
    let mut pairs = PairsIter { rest: bytes };
    let mut last: Option<&[u8]> = None;
    // Most sets are ASCII, which one pass over all bytes detects.
    let is_ascii = bytes.iter().fold(true, |all, &b| all & (b < 0x80 || b == END));
    for (name, value) in pairs.by_ref() {
        if !is_ascii {
            core::str::from_utf8(name).ok()?;
            core::str::from_utf8(value).ok()?;
        }
        // The first bytes differ most of the time.
        if last.is_some_and(|last| last.first() >= name.first() && last >= name) {
            return None;
        }
        last = Some(name);
    }
    pairs.rest.is_empty().then(|| Labels(Arc::from(bytes)))
}

#[cfg(test)]
mod tests {
    use alloc::{collections::BTreeMap, string::ToString};

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn advancing_skips_whole_pairs() {
        let labels = Labels::from_pairs((0..90).map(|n| (n.to_string(), "é".repeat(n * 7 % 50))));
        for count in 0..100 {
            let mut pairs = labels.iter_bytes();
            pairs.advance(count);
            assert!(pairs.eq(labels.iter_bytes().skip(count)), "{count}");
        }
    }

    #[test]
    fn fingerprints_equal_alertmanagers() {
        let fp = |pairs: &[(&str, &str)]| {
            Labels::from_pairs(pairs.iter().copied()).fingerprint().to_string()
        };
        assert_eq!(fp(&[]), "cbf29ce484222325");
        assert_eq!(fp(&[("z", "charset"), ("q", "<a>&")]), "a44d73eac5866b45");
        assert_eq!(
            fp(&[("my label", "x\"y"), ("alertname", "G"), ("job", "j")]),
            "6fe372b6854b0581"
        );
        let labels = Labels::from_pairs([("b", "1"), ("a", "x\n"), ("b", "2")]);
        assert_eq!(labels.to_string(), r#"{a="x\n", b="2"}"#);
    }

    #[test]
    fn sets_are_ordered_by_size_then_names_then_values() {
        let set = |pairs: &[(&str, &str)]| Labels::from_pairs(pairs.iter().copied());
        assert_eq!(set(&[]).cmp_by_set(&set(&[("a", "1")])), Ordering::Less);
        assert_eq!(set(&[("a", "1")]).cmp_by_set(&set(&[("a", "2")])), Ordering::Less);
        assert_eq!(set(&[("a", "1")]).cmp_by_set(&set(&[("b", "0")])), Ordering::Greater);
    }

    proptest! {
        #[test]
        fn a_set_behaves_like_a_sorted_map(pairs in proptest::collection::vec(("[a-d]{0,2}", "\\PC{0,4}"), 0..8)) {
            let map: BTreeMap<_, _> = pairs.iter().cloned().collect();
            let set = Labels::from_pairs(pairs);
            prop_assert_eq!(set.len(), map.len());
            prop_assert!(set.iter().eq(map.iter().map(|(n, v)| (n.as_str(), v.as_str()))));
            for name in ["", "a", "ab", "d", "zz"] {
                prop_assert_eq!(set.get(name), map.get(name).map(String::as_str));
            }
            let bytes = postcard::to_vec(&set).expect("encodes");
            prop_assert_eq!(postcard::from_bytes::<Labels>(&bytes).expect("decodes"), set);
        }

        #[test]
        fn untrusted_bytes_never_panic(bytes in proptest::collection::vec(any::<u8>(), 0..40)) {
            if let Some(set) = unpack(&bytes) {
                prop_assert!(set.iter().count() == set.len());
            }
        }
    }
}
