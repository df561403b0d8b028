//! An upper bound on automaton size, computed from the expression alone.

use regex_syntax::hir::{Class, Hir, HirKind};

/// Bytes per state including its transitions; an overestimate.
const STATE: usize = 64;

/// States per range of a character class; an overestimate. A range can split into eight UTF-8
/// sequences of up to four states each.
const RANGE_STATES: usize = 32;

/// Bytes of an automaton without any state.
const BASE: usize = 4096;

/// Returns an upper bound in bytes for an expression's forward and reverse automata together.
///
/// Recurses to the expression's nesting depth, which the caller has checked against the engine's
/// limit.
pub(super) fn bound(hir: &Hir) -> usize {
    states(hir).saturating_mul(STATE).saturating_add(BASE).saturating_mul(2)
}

fn states(hir: &Hir) -> usize {
    let all = |parts: &[Hir]| {
        parts.iter().fold(2_usize, |sum, part| sum.saturating_add(states(part)).saturating_add(2))
    };
    match hir.kind() {
        HirKind::Empty | HirKind::Look(_) => 2,
        HirKind::Literal(literal) => literal.0.len() + 2,
        HirKind::Class(Class::Unicode(class)) => class.ranges().len() * RANGE_STATES + 2,
        HirKind::Class(Class::Bytes(class)) => class.ranges().len() + 2,
        HirKind::Capture(capture) => states(&capture.sub).saturating_add(4),
        HirKind::Concat(parts) | HirKind::Alternation(parts) => all(parts),
        HirKind::Repetition(repetition) => {
            let times = repetition.max.unwrap_or(repetition.min.saturating_add(1)).max(1) as usize;
            states(&repetition.sub).saturating_add(4).saturating_mul(times)
        }
    }
}
