//! A fixed collection of matcher lists, such as those of one section of the configuration.

use alloc::{collections::BTreeMap, vec::Vec};

use super::Index;
use crate::{Labels, Matchers};

/// Up to this many lists are evaluated one by one, which is faster than an index lookup.
const SCAN_MAX: usize = 4;

/// Finds the matcher lists that match a label set. Equal lists are evaluated once.
#[derive(Clone, Debug, Default)]
pub struct Lists {
    /// Each list with its keys.
    distinct: Vec<(Matchers, Vec<usize>)>,
    /// Positions in `distinct`. It is empty if there are few.
    index: Index<usize>,
}

/// Indexes lists under their keys. A key may have several lists.
impl<'a> FromIterator<(usize, &'a Matchers)> for Lists {
    fn from_iter<I: IntoIterator<Item = (usize, &'a Matchers)>>(lists: I) -> Self {
        let (mut all, mut positions) = (Self::default(), BTreeMap::new());
        for (key, list) in lists {
            let at = *positions.entry(list.as_slice()).or_insert_with(|| {
                all.distinct.push((list.clone(), Vec::new()));
                all.distinct.len() - 1
            });
            all.distinct[at].1.push(key);
        }
        if all.distinct.len() > SCAN_MAX {
            all.distinct.iter().enumerate().for_each(|(at, it)| _ = all.index.insert(at, &it.0));
        }
        all
    }
}

impl Lists {
    /// Returns whether there are no lists.
    #[inline]
    pub const fn is_empty(&self) -> bool {
        self.distinct.is_empty()
    }

    /// Sets `keys` to those with a matching list, ascending. Returns how many lists it evaluated.
    pub fn find(&self, labels: &Labels, keys: &mut Vec<usize>) -> usize {
        let evaluated = if self.index.is_empty() {
            keys.clear();
            for (_, own) in self.distinct.iter().filter(|it| it.0.matches(labels)) {
                keys.extend_from_slice(own);
            }
            self.distinct.len()
        } else {
            // The keys are appended to the candidates, which saves a second buffer.
            self.index.candidates(labels, keys);
            let candidates = keys.len();
            for at in 0..candidates {
                let (list, own) = &self.distinct[keys[at]];
                if list.matches(labels) {
                    keys.extend_from_slice(own);
                }
            }
            keys.drain(..candidates);
            candidates
        };
        if keys.len() > 1 {
            keys.sort_unstable();
            keys.dedup();
        }
        evaluated
    }

    /// Returns the keys with a matching list, ascending.
    pub fn matching(&self, labels: &Labels) -> Vec<usize> {
        let mut keys = Vec::new();
        self.find(labels, &mut keys);
        keys
    }
}
