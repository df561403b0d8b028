//! What it would save and cost to store each label and annotation once for all alerts.

use std::{hint::black_box, time::Instant};

use campana_core::{label::Labels, map::Map};

use super::{
    load::{self, Groups},
    micros_each,
};

const ALERTS: usize = 100_000;

/// Bytes of the number by which an alert names a pair.
const NUMBER: usize = 4;

/// Bytes that a pair takes at least beside its texts: where they are, how many alerts have it, and
/// its place in the table that finds it.
const ENTRY: usize = 16 + 4 + 8;

/// Returns bytes and microseconds for the texts of a new alert in a group of its own: packed as
/// they are, and with a dictionary.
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
