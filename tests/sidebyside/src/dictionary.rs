//! Measures the memory savings and CPU cost of interning labels and annotations.

use std::{hint::black_box, time::Instant};

use campana_core::{label::Labels, map::Map};

use super::{
    load::{self, Groups},
    micros_each,
};

const ALERTS: usize = 100_000;

/// The size in bytes of the index by which an alert refers to a pair.
const NUMBER: usize = 4;

/// The minimum overhead of a pair in bytes: the pointer to its strings, its reference count, and
/// its hash table slot.
const ENTRY: usize = 16 + 4 + 8;

/// Returns the bytes and microseconds that the strings of a new alert in its own group take:
/// packed, and interned.
pub fn dictionary() -> [(usize, f64); 2] {
    let texts = (0..ALERTS).map(|n| load::texts(n, Groups::Each));
    let sets: Vec<Labels> =
        texts.flat_map(|(a, b)| [Labels::from_pairs(a), Labels::from_pairs(b)]).collect();
    let each = |bytes: usize, began: Instant| {
        (bytes / ALERTS, micros_each(began.elapsed().as_secs_f64(), ALERTS))
    };

    let began = Instant::now();
    let copies: Vec<Vec<u8>> = sets.iter().map(|set| set.as_bytes().to_vec()).collect();
    let packed = each(black_box(&copies).iter().map(Vec::len).sum(), began);

    let began = Instant::now();
    let mut numbers = Map::new();
    let mut pairs = Vec::new();
    let mut bytes = 0;
    let mut number = |pair: (_, _)| {
        bytes += NUMBER;
        *numbers.get_or_insert_with(pair, || {
            let text = <[&[u8]; 2]>::from(pair).join(&0xFF);
            bytes += ENTRY + text.len();
            pairs.push(text);
            pairs.len() as u32
        })
    };
    let numbered: Vec<Vec<u32>> =
        sets.iter().map(|set| set.iter_bytes().map(&mut number).collect()).collect();
    black_box((&numbered, &pairs));
    [packed, each(bytes, began)]
}
