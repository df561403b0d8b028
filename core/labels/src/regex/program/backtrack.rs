//! Runs a program on a long value, one path at a time.
//!
//! Following all paths together costs bookkeeping for each character and each `.*` before it. Here
//! a repetition takes its whole run in one loop, and a second loop searches the run for the next
//! step's input. Greedy and lazy runs are searched in Go's order, so an expression that succeeds
//! early there also does here.
//!
//! One bit per step and position ensures that no step runs twice at one position, so the time is at
//! most the product of both lengths. No memory is kept between values.

use alloc::{vec, vec::Vec};
use core::ops::Range;

use regex_syntax::hir::Look;

use super::{Program, Span, Step, holds, last_line};

/// Minimum bytes of a value. Shorter ones, which are most labels, do not repay the allocations.
const VALUE_BYTES_MIN: usize = 128;

/// Maximum product of steps and positions: 64 KiB of bits, or 170 steps for a value of 3 kB.
const BITS_MAX: usize = 512 << 10;

/// Maximum ranges of a class that [`FirstChars`] reads. A class such as `\pL` sets all bits anyway.
const CLASS_RANGES_MAX: usize = 16;

/// Returns whether backtracking is the better way to run a program on a value.
#[inline]
pub(in super::super) fn suits(program: &Program, value: &str) -> bool {
    value.len() >= VALUE_BYTES_MIN
        && program.steps.len().saturating_mul(value.len()) <= BITS_MAX
        && program.steps.iter().any(|it| matches!(it, Step::Many { .. }))
}

pub(in super::super) fn is_match(program: &Program, value: &str) -> bool {
    let mut search = Search {
        program,
        value,
        last_line: last_line(value.as_bytes()),
        visited: vec![0; (program.steps.len() * (value.len() + 1)).div_ceil(64)],
        first: FirstChars::of_each_step(program),
        choices: Vec::new(),
    };
    let (mut step, mut at) = (0, 0);
    while search.follow(step, at).is_none() {
        let Some(next) = search.next_choice() else { return false };
        (step, at) = next;
    }
    true
}

struct Search<'a> {
    program: &'a Program,
    value: &'a str,
    last_line: usize,
    /// One bit for each step and position.
    visited: Vec<u64>,
    first: Vec<FirstChars>,
    choices: Vec<Choice>,
}

/// A step, and the positions at which it remains to be tried.
struct Choice {
    step: u32,
    positions: Range<usize>,
    /// Whether the last position is tried first.
    greedy: bool,
}

impl Search<'_> {
    /// Follows one path and records the choices on its way. Returns `Some` if the path matches.
    fn follow(&mut self, mut step: usize, mut at: usize) -> Option<()> {
        let (program, bytes) = (self.program, self.value.as_bytes());
        while self.visit(step, at) {
            let mut next = step as u32 + 1;
            match program.steps[step] {
                Step::Text(span) => at = program.after_text(span, bytes, at)?,
                Step::One(span) => at = program.after_one(span, self.value, at)?,
                Step::Many { class, greedy } => {
                    let positions = at..self.take_run(step, class, at) + 1;
                    self.choices.push(Choice { step: next, positions, greedy });
                    break;
                }
                Step::RestOfLine => return (at >= self.last_line).then_some(()),
                Step::Assert(look) => holds(look, bytes, at).then_some(())?,
                Step::Fork(other) if !self.first[step + 1].admits(self.value, at) => next = other,
                Step::Fork(other) if !self.first[other as usize].admits(self.value, at) => {}
                Step::Fork(step) => {
                    self.choices.push(Choice { step, positions: at..at + 1, greedy: true });
                }
                Step::Jump(target) => next = target,
                Step::Match => return Some(()),
            }
            step = next as usize;
        }
        None
    }

    /// Returns the end of a run of `class`. It stops before a position that the step has visited,
    /// because an earlier choice covers the rest.
    fn take_run(&mut self, step: usize, class: Span, mut at: usize) -> usize {
        let (program, value) = (self.program, self.value);
        // Most text is in the range around the letters, and needs no decoding or search.
        let usual = class.of(&program.ranges).iter().take_while(|it| it.start() <= 'a').last();
        let (low, high) = usual.map_or((1, 0), |it| (it.start() as u32, 127.min(it.end() as u32)));
        let is_open = usual.is_some_and(|it| it.end() == char::MAX);
        loop {
            let after = match value.as_bytes().get(at) {
                Some(&byte) if low <= byte.into() && high >= byte.into() => Some(at + 1),
                Some(byte @ 128..) if is_open => Some(at + byte.leading_ones() as usize),
                _ => program.after_one(class, value, at),
            };
            match after {
                Some(after) if self.visit(step, after) => at = after,
                _ => return at,
            }
        }
    }

    /// Removes and returns the next step and position that may lead to a match.
    fn next_choice(&mut self) -> Option<(usize, usize)> {
        loop {
            let Choice { step, positions, greedy } = self.choices.last_mut()?;
            let (step, first) = (*step as usize, self.first[*step as usize]);
            let fits = |at: &usize| first.admits(self.value, *at);
            let found = if *greedy { positions.rfind(fits) } else { positions.find(fits) };
            if Range::is_empty(positions) {
                self.choices.pop();
            }
            if let Some(at) = found {
                return Some((step, at));
            }
        }
    }

    /// Marks a step at a position, and returns whether it was unmarked.
    #[inline]
    fn visit(&mut self, step: usize, at: usize) -> bool {
        let index = step * (self.value.len() + 1) + at;
        let (word, bit) = (&mut self.visited[index / 64], 1 << (index % 64));
        core::mem::replace(word, *word | bit) & bit == 0
    }
}

/// A superset of the characters at which a path from some step can match. Each bit stands for the
/// code points that are equal modulo 128, which tells the letters of one alphabet apart.
#[derive(Clone, Copy)]
struct FirstChars(u128);

impl FirstChars {
    fn of_each_step(program: &Program) -> Vec<Self> {
        let of_class = |class: Span| match class.of(&program.ranges) {
            ranges if ranges.len() > CLASS_RANGES_MAX => u128::MAX,
            ranges => ranges.iter().fold(0, |bits, it| bits | Self::bits(it.start(), it.end())),
        };
        // From the end, so that only the start of a loop is unknown, and admits everything.
        let mut all = vec![Self(u128::MAX); program.steps.len()];
        for (index, step) in program.steps.iter().enumerate().rev() {
            all[index].0 = match *step {
                Step::Text(span) => {
                    let text = core::str::from_utf8(span.of(&program.text)).unwrap_or_default();
                    text.chars().next().map_or(u128::MAX, |c| Self::bits(c, c))
                }
                Step::One(class) => of_class(class),
                Step::Many { class, .. } => of_class(class) | all[index + 1].0,
                Step::Assert(Look::End) => 0,
                Step::Assert(_) => all[index + 1].0,
                Step::Fork(other) => all[index + 1].0 | all[other as usize].0,
                Step::Jump(target) => all[target as usize].0,
                Step::RestOfLine | Step::Match => u128::MAX,
            };
        }
        all
    }

    const fn bits(first: char, last: char) -> u128 {
        let unset = 127_u32.saturating_sub(last as u32 - first as u32);
        (u128::MAX >> unset).rotate_left(first as u32)
    }

    /// Returns whether a position is the end of the value or the start of one of the characters.
    #[inline]
    fn admits(self, value: &str, at: usize) -> bool {
        let has = |code: u32| self.0 >> (code % 128) & 1 == 1;
        match value.as_bytes().get(at) {
            None => true,
            Some(&byte) if byte.is_ascii() => has(byte.into()),
            _ => value.get(at..).and_then(|it| it.chars().next()).is_some_and(|c| has(c.into())),
        }
    }
}
