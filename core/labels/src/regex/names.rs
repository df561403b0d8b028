//! Long, typically generated lists of names: `a.example|b.example|…`. They are matched by set
//! lookup, so that their number hardly affects the cost.

use alloc::{boxed::Box, collections::BTreeMap, string::String, vec::Vec};

/// Minimum size of a list; shorter ones are as fast in the regex engine.
const NAMES_MIN: usize = 16;

/// Maximum number of distinct dot patterns among names of one length; each costs a lookup.
const SHAPES_MAX: usize = 32;

/// The positions of a name's unescaped dots, in characters.
type Dots = Box<[u32]>;

/// A list of names. Most users do not escape the dots in them, so each dot matches any character.
pub(super) struct Names {
    /// Sorted names, by length and then by dot positions.
    by_length: BTreeMap<usize, BTreeMap<Dots, Vec<Box<str>>>>,
}

impl Names {
    /// Parses an expression, if it is a list of names.
    pub(super) fn read(pattern: &str) -> Option<Self> {
        if memchr::memchr_iter(b'|', pattern.as_bytes()).count() < NAMES_MIN {
            return None;
        }
        let mut names = Self { by_length: BTreeMap::new() };
        let mut name = String::new();
        let mut length = 0_u32;
        let mut dots = Vec::new();
        let mut chars = pattern.chars();
        loop {
            let next = chars.next();
            let c = match next {
                None | Some('|') => {
                    let shapes = names.by_length.entry(length as usize).or_default();
                    let dots = core::mem::take(&mut dots).into_boxed_slice();
                    shapes.entry(dots).or_default().push(name.as_str().into());
                    if shapes.len() > SHAPES_MAX {
                        return None;
                    }
                    name.clear();
                    length = 0;
                    if next.is_none() {
                        break;
                    }
                    continue;
                }
                Some('\\') => chars.next().filter(char::is_ascii_punctuation)?,
                Some('^' | '$' | '*' | '+' | '?' | '(' | ')' | '[' | ']' | '{' | '}') => {
                    return None;
                }
                Some('.') => {
                    dots.push(length);
                    '.'
                }
                Some(c) => c,
            };
            name.push(c);
            length += 1;
        }
        for list in names.by_length.values_mut().flat_map(BTreeMap::values_mut) {
            list.sort_unstable();
            list.dedup();
        }
        Some(names)
    }

    /// Returns whether a value is one of the names.
    pub(super) fn contains(&self, value: &str) -> bool {
        let length = if value.is_ascii() { value.len() } else { value.chars().count() };
        let Some(shapes) = self.by_length.get(&length) else { return false };
        let mut masked = String::with_capacity(value.len());
        shapes.iter().any(|(dots, names)| {
            masked.clear();
            let mut dots = dots.iter().copied().peekable();
            for (position, c) in (0..).zip(value.chars()) {
                match dots.next_if_eq(&position) {
                    // A dot matches everything except a line feed.
                    Some(_) if c == '\n' => return false,
                    Some(_) => masked.push('.'),
                    None => masked.push(c),
                }
            }
            names.binary_search_by(|name| (**name).cmp(&masked)).is_ok()
        })
    }
}
