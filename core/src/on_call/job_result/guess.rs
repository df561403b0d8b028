//! The frozen guess at whether a free text, such as `Error: disk full`, reports a failure.
//!
//! **Do not add or correct a case here.** English cannot be judged by rules, and every correction
//! has brought new misreadings. The guess stays only because programs may rely on its results. A
//! heartbeat with `success_text` or `failure_text` does not use it.

use alloc::vec::Vec;

use super::{Claim, SUCCESSES, is_among, of_word};

/// The words that make a longer status a failure, such as `Error: disk full` or `job_failed`.
const FAILURES_IN_TEXT: &str =
    "error errors fail failed failure failures fatal critical aborted canceled cancelled";

/// How many words of a clause can name a failure. The rest is its explanation.
const TEXT_WORDS_MAX: usize = 3;

/// Returns the failure that a text seems to report.
pub(super) fn of_text(text: &str) -> Option<Claim> {
    let claim = if has_failure_heading(text) { Claim::Failure } else { Claim::Suspect };
    mentions_failure(text).then_some(claim)
}

/// Returns whether one of the first two clauses of a text states a failure.
fn mentions_failure(text: &str) -> bool {
    // In a job's output, `status=error msg=retrying` is a line of its log.
    let is_log = text.split(':').next().is_some_and(|it| it.contains(['=', '\n']));
    let is_success = words(text).next().is_some_and(|it| is_among(SUCCESSES, it));
    let is_failure = |clause| counts_failures(clause).unwrap_or_else(|| states_failure(clause));
    !is_log && !is_success && text.split([',', ';']).take(2).any(is_failure)
}

/// Returns whether a list of counts has any failures, as `Errors: 0 Failed: 3` has and
/// `Done: 0 errors 2 warnings` has not. Returns `None` for any other clause.
fn counts_failures(clause: &str) -> Option<bool> {
    let words = Vec::from_iter(words(clause));
    let (title, pairs @ [[first, _], _, ..]) = words.as_rchunks() else { return None };
    let is_count_first = first.parse::<u64>().is_ok();
    // Otherwise a number may belong to the word before it, as in `Disk 0 failed 3 times`.
    let before_colon = clause.rsplit_once(':').map(|(before, _)| before.trim());
    let is_ambiguous = is_count_first && before_colon != title.first().copied();
    if is_ambiguous || title.iter().any(|it| is_among(FAILURES_IN_TEXT, it)) {
        return None;
    }
    pairs.iter().try_fold(false, |has_failures, &[first, second]| {
        let (count, name) = if is_count_first { (first, second) } else { (second, first) };
        // A date, a time or `0 of 12` is not a list of counts.
        let is_name = name.starts_with(char::is_alphabetic) && !is_among("of", name);
        let count = count.parse::<u64>().ok().filter(|_| is_name)?;
        Some(has_failures || count > 0 && is_among(FAILURES_IN_TEXT, name))
    })
}

/// Returns whether a clause begins with a failure that it does not deny.
fn states_failure(clause: &str) -> bool {
    let words = Vec::from_iter(words(clause).filter(|it| !is_among("code count rate", it)));
    let is_failure = |word: &&str| is_among(FAILURES_IN_TEXT, word);
    let Some(at) = words.iter().take(TEXT_WORDS_MAX).position(is_failure) else { return false };
    let (before, rest) = words.split_at(at);
    let after = &rest[rest.iter().take_while(|it| is_failure(it)).count()..];
    let is_plural = is_among("errors failures", rest[0]);
    let is_number = |it: &str| it.parse::<u64>().is_ok();
    let is_denied_before = match before {
        // As in `0 files failed`.
        ["0", ..] => true,
        // As in `Found 0 errors` and `Tests: 0 failed`, but not in `Disk 0 failed` or in
        // `Passed: 0 Failed: 3 (see log)`.
        [name, "0"] => {
            (is_plural || !clause.contains(&[name, " 0"].concat()))
                && !after.first().is_some_and(|it| is_number(it))
        }
        _ => before.iter().any(|it| is_among("no non none not nothing without zero", it)),
    };
    let is_count = |it: &[&str]| match it {
        [name, count] => !is_number(name) && is_number(count),
        _ => it.iter().all(|total| is_number(total)),
    };
    let is_denied_after = match after {
        // As in `Error-free run`, but not in `Error: free space is low`.
        [first, ..] if is_among("free", first) => {
            !clause.split_once(first).is_some_and(|(before, _)| before.trim_end().ends_with(':'))
        }
        // As in `Errors: 0 in 12 files` and `Failed: 0 Passed: 12`, but not in `Error: 0 bytes`.
        [first, others @ ..] => {
            is_among("0 none nil null false", first)
                && (is_plural || others.chunks(2).all(is_count))
        }
        [] => false,
    };
    !is_denied_before && !is_denied_after
}

/// Returns whether a text begins as `Error: disk full` does. Any other mention of a failure, as in
/// `Deleted 3 failed jobs`, is too weak to overrule a reported success.
fn has_failure_heading(text: &str) -> bool {
    let heading = text.split([':', '!']).next().unwrap_or_default();
    of_word(heading.trim_end_matches('.')) == Some(Claim::Failure)
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric()).filter(|it| !it.is_empty())
}
