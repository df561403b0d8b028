//! Counts the instructions of each of many steps in one callgrind profile.
//!
//! A dump after each step would take far longer than the steps. But callgrind can count a function
//! separately for each chain of its callers. So each step is called through its own chain of
//! [`zero`] and [`one`], which spells its number in binary.

use std::hint::black_box;

/// The number of digits in a chain.
const DIGITS: u32 = 18;

/// A step, and the function in which it is counted.
type Call<'a> = (fn(&mut dyn FnMut()), &'a mut dyn FnMut());

/// Numbers the steps of a process.
#[derive(Default)]
pub(crate) struct Counter(u32);

impl Counter {
    /// Runs the next step inside the function `counted`.
    pub(crate) fn count(&mut self, counted: fn(&mut dyn FnMut()), step: &mut dyn FnMut()) {
        assert!(self.0 < 1 << DIGITS, "too many steps; increase DIGITS");
        descend(self.0, DIGITS, (counted, step));
        self.0 += 1;
    }
}

// The last statements keep the compiler from merging these functions, and from making tail calls.

/// Calls the functions of the remaining digits, lowest first, and then the step. It separates equal
/// digits, which callgrind would otherwise list once.
#[inline(never)]
fn descend(number: u32, digits: u32, call: Call<'_>) {
    match (digits, number & 1) {
        (0, _) => call.0(call.1),
        (_, 0) => zero(number >> 1, digits - 1, call),
        _ => one(number >> 1, digits - 1, call),
    }
    black_box(2);
}

#[inline(never)]
fn zero(number: u32, digits: u32, call: Call<'_>) {
    descend(number, digits, call);
    black_box(0);
}

#[inline(never)]
fn one(number: u32, digits: u32, call: Call<'_>) {
    descend(number, digits, call);
    black_box(1);
}

/// Returns the callgrind options that separate the calls of the function `counted`.
pub(crate) fn options(counted: &str) -> Vec<String> {
    let fixed = ["separate-recs=1", "compress-strings=no", "dump-line=no"];
    let callers = format!("separate-callers{}={counted}", 2 * DIGITS);
    fixed.into_iter().chain([&*callers]).map(|option| format!("--{option}")).collect()
}

/// Returns the instructions of all steps, in their order.
///
/// A profile has three lines for each call: `cfn=FUNCTION'CALLER'CALLER...`, the number of calls,
/// and a position with the inclusive cost.
pub(crate) fn instructions(profile: &str, counted: &str) -> Result<Vec<u64>, String> {
    let (prefix, mut lines, mut steps) = (format!("cfn={counted}'"), profile.lines(), Vec::new());
    while let Some(callers) = lines.find_map(|line| line.strip_prefix(&prefix)) {
        let digits =
            callers.split('\'').skip(1).step_by(2).map(|name| usize::from(name.ends_with("::one")));
        let number = digits.fold(0, |number, digit| number << 1 | digit);
        let cost = lines.nth(1).and_then(|line| line.split(' ').next_back()?.parse().ok());
        steps.push((number, cost.ok_or_else(|| format!("step {number} has no cost"))?));
    }
    steps.sort_unstable();
    match steps.iter().enumerate().find(|(index, (number, _))| index != number) {
        Some((index, _)) => Err(format!("step {index} was not counted exactly once")),
        None => Ok(steps.into_iter().map(|(_, cost)| cost).collect()),
    }
}
