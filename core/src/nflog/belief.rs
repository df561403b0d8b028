//! What a receiver may believe beyond what its record says for sure.
//!
//! A record says what a receiver was told last. Of some alerts that is not the whole truth: a
//! notification about them was cut off on its way, they are muted and were left out of the last
//! one, or they ended unheard. The receiver may believe that they fire. Such alerts are *unsure*:
//! if one fires it is told again, and if it has ended its end is told.
//!
//! The hashes travel with the record's other data, so that peers and later runs know them, and
//! programs that do not know the name pass them on.

use super::{Decision, Entry, Reason, SkipReason, Value, decide};
use crate::{limits::CLOCK_SKEW_MAX, time::Timestamp};
use alloc::{
    collections::BTreeMap,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

/// The name of the unsure hashes among the data that belongs to a record.
const UNSURE: &str = "campana/unsure";

/// The name under which a record says which ones its writer knew, by their times: its own first,
/// then those before it. Who does not know the name copies it, so that the first one tells whether
/// it is true of the record.
const AFTER: &str = "campana/after";

/// Instead of a record's own time, where nothing was told yet.
const NOTHING: u64 = 0;

/// How many of the records before it a record names.
const ANCESTORS_MAX: usize = 4;

/// What moves a record's time by less is a doubt about it, and no other record.
pub(crate) const SAME_WITHIN: Duration = Duration::from_micros(1);

/// The name of the alerts among the data that belongs to a record which its writer did not speak
/// of, but took over from records before: each with the time when it was told that it fires.
const KEPT: &str = "campana/kept";

/// Digits of one number.
const DIGITS: usize = 16;

/// Reads numbers from among a record's data.
pub(crate) fn numbers(data: &BTreeMap<String, Value>, name: &str) -> Vec<u64> {
    let Some(Value::Str(text)) = data.get(name) else { return Vec::new() };
    let digits = text.as_bytes().chunks_exact(DIGITS);
    let numbers =
        digits.filter_map(|it| u64::from_str_radix(core::str::from_utf8(it).ok()?, 16).ok());
    numbers.collect()
}

/// Writes numbers down among a record's data.
pub(crate) fn set_numbers(data: &mut BTreeMap<String, Value>, name: &str, numbers: &[u64]) {
    data.remove(name);
    if numbers.is_empty() {
        return;
    }
    let mut text = String::with_capacity(numbers.len() * DIGITS);
    for number in numbers {
        // Written for every notification that is about to leave: the formatter takes longer.
        let digits = (0..DIGITS).rev().map(|place| (number >> (4 * place)) as usize & 15);
        text.extend(digits.map(|digit| char::from(b"0123456789abcdef"[digit])));
    }
    data.insert(name.to_string(), Value::Str(text));
}

/// Returns the alerts, by their hashes, ascending, of which a receiver may believe that they fire.
pub fn unsure(entry: &Entry) -> Vec<u64> {
    let mut hashes = numbers(&entry.receiver_data, UNSURE);
    hashes.sort_unstable();
    hashes
}

/// Writes down among a record's data of which alerts the receiver may believe that they fire.
pub fn set_unsure(data: &mut BTreeMap<String, Value>, hashes: &[u64]) {
    set_numbers(data, UNSURE, hashes);
}

/// Writes down among a record's data which of the alerts that fire, or may, were told so by an
/// earlier notification only, and when.
pub fn set_kept(data: &mut BTreeMap<String, Value>, kept: &[(u64, Timestamp)]) {
    let numbers: Vec<u64> =
        kept.iter().flat_map(|(hash, at)| [*hash, at.as_nanos().max(0).unsigned_abs()]).collect();
    set_numbers(data, KEPT, &numbers);
}

/// When the receiver heard last that the alerts of a record fire.
#[derive(Clone, Debug)]
pub struct ToldAt {
    /// Those that an earlier notification spoke of, by their hashes, ascending.
    kept: Vec<(u64, Timestamp)>,
    rest: Timestamp,
}

impl ToldAt {
    /// Reads what a record says.
    pub fn of(entry: &Entry) -> Self {
        let kept = numbers(&entry.receiver_data, KEPT);
        let kept = kept.as_chunks().0.iter();
        let mut kept: Vec<(u64, Timestamp)> =
            kept.map(|[hash, at]| (*hash, Timestamp::from_nanos(at.cast_signed()))).collect();
        kept.sort_unstable();
        Self { kept, rest: entry.timestamp }
    }

    /// Returns the time of one alert that fires.
    pub fn get(&self, hash: u64) -> Timestamp {
        self.kept(hash).unwrap_or(self.rest)
    }

    /// Returns when an alert of `entry` was last known to fire, if it ever was.
    pub(crate) fn last_fired(&self, entry: &Entry, hash: u64) -> Option<Timestamp> {
        self.kept(hash).or(entry.firing.binary_search(&hash).ok().map(|_| self.rest))
    }

    /// Returns the time of one alert if an earlier notification spoke of it. Of what is unsure
    /// nothing else is known.
    pub fn kept(&self, hash: u64) -> Option<Timestamp> {
        let place = self.kept.binary_search_by_key(&hash, |(kept, _)| *kept);
        place.ok().map(|place| self.kept[place].1)
    }
}

/// Tells whether two times are those of one record, doubts about it included.
fn is_same(one: Timestamp, other: Timestamp) -> bool {
    one.max(other).since(one.min(other)) < SAME_WITHIN
}

/// Returns the times of a record and of those that its writer knew, newest first; `None` where the
/// writer does not say.
fn lineage(entry: &Entry) -> Option<Vec<Timestamp>> {
    let times = numbers(&entry.receiver_data, AFTER);
    let times: Vec<Timestamp> =
        times.into_iter().map(|at| Timestamp::from_nanos(at.cast_signed())).collect();
    times.first().is_some_and(|own| is_same(*own, entry.timestamp)).then_some(times)
}

/// Returns the times of a record that is known and of those before it. What is unknown counts as
/// known, as far back as records tell.
pub fn known_from(entry: &Entry) -> Vec<Timestamp> {
    lineage(entry).unwrap_or_else(|| all_before(entry.timestamp))
}

/// Returns a lineage in which every record up to a time is known.
pub fn all_before(at: Timestamp) -> Vec<Timestamp> {
    alloc::vec![at; ANCESTORS_MAX]
}

/// Writes down among the data of a record of `at` which ones its writer knew.
pub fn set_lineage(data: &mut BTreeMap<String, Value>, at: Timestamp, known: &[Timestamp]) {
    let known = known.iter().take(ANCESTORS_MAX);
    let times: Vec<u64> =
        core::iter::once(&at).chain(known).map(|at| at.as_nanos().max(0).unsigned_abs()).collect();
    set_numbers(data, AFTER, &times);
}

/// Writes down among a record's data that nothing was told yet, by anybody its writer knows of.
pub fn set_told_nothing(data: &mut BTreeMap<String, Value>) {
    set_numbers(data, AFTER, &[NOTHING]);
}

/// Returns when the receiver was told what a record says, doubts since then left aside, if it was
/// told anything.
pub fn last_told(entry: &Entry) -> Option<Timestamp> {
    if has_told_nothing(entry) {
        return None;
    }
    let own = numbers(&entry.receiver_data, AFTER).first().copied().filter(|own| *own != NOTHING);
    Some(own.map_or(entry.timestamp, |own| Timestamp::from_nanos(own.cast_signed())))
}

/// Tells whether a record only says what may have been heard, of a first notification that was cut
/// off. Who does not know the mark may copy it into a record of what was told.
fn has_told_nothing(entry: &Entry) -> bool {
    let is_empty = entry.firing.is_empty() && entry.resolved.is_empty();
    is_empty && numbers(&entry.receiver_data, AFTER).first() == Some(&NOTHING)
}

/// Forgets which records the writer knew, where there is nobody to tell.
pub fn remove_lineage(data: &mut BTreeMap<String, Value>) {
    data.remove(AFTER);
}

/// Tells whether a record was written without an earlier one in view, as far as it says so.
pub fn ignores(later: &Entry, earlier: &Entry) -> bool {
    if has_told_nothing(later) {
        return !has_told_nothing(earlier);
    }
    let Some(times) = lineage(later) else { return false };
    // Two records may be of the same moment.
    let is_it =
        is_same(later.timestamp, earlier.timestamp) && lineage(earlier).as_ref() == Some(&times);
    let is_known = is_it || times.iter().skip(1).any(|at| is_same(*at, earlier.timestamp));
    // Of what came before the last that is named nothing is known.
    let is_told = times.len() <= ANCESTORS_MAX || times.last() < Some(&earlier.timestamp);
    !is_known && is_told
}

/// Tells whether a receiver may believe that an alert fires.
pub fn may_believe(entry: &Entry, unsure: &[u64], hash: u64) -> bool {
    entry.firing.binary_search(&hash).is_ok() || unsure.binary_search(&hash).is_ok()
}

/// As [`decide`], with what the receiver may believe beyond the record. Only ends are news that the
/// receiver waits for: what was never told to fire has no end, and what peers told of alerts that
/// this node does not know is for them to end.
pub fn decide_by_belief(
    entry: Option<&Entry>,
    firing: &[u64],
    resolved: &[u64],
    send_resolved: bool,
    tick: Timestamp,
    repeat_interval: Duration,
) -> Decision {
    let Some(known) = entry.filter(|_| !resolved.is_empty() || firing.is_empty()) else {
        return decide(entry, firing, resolved, send_resolved, tick, repeat_interval);
    };
    let unsure = unsure(known);
    let is_awaited = |hash: &u64| may_believe(known, &unsure, *hash);
    let awaited: Vec<u64> = resolved.iter().copied().filter(is_awaited).collect();
    match (firing.is_empty(), awaited.is_empty()) {
        (false, _) => decide(entry, firing, &awaited, send_resolved, tick, repeat_interval),
        (true, false) => Decision::Notify(Reason::AllAlertsResolved),
        (true, true) => Decision::Skip(SkipReason::AlreadyResolved),
    }
}

/// What a record says of an alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Word {
    Fires,
    Over,
    Unsure,
    Nothing,
}

fn word(entry: &Entry, unsure: &[u64], hash: u64) -> Word {
    if entry.firing.binary_search(&hash).is_ok() {
        Word::Fires
    } else if entry.resolved.binary_search(&hash).is_ok() {
        Word::Over
    } else if unsure.binary_search(&hash).is_ok() {
        Word::Unsure
    } else {
        Word::Nothing
    }
}

/// Returns the record that holds after two of which neither was written with the other in view, if
/// it is another one than the later of them. The receiver heard both. A record has the time of
/// which it speaks, and may have arrived `lasts` later: only if more time passed in between, and
/// clocks may be apart, too, it is clear which one was heard last.
pub fn reconciled(later: &Entry, earlier: &Entry, lasts: Duration) -> Option<Entry> {
    let is_clear = later.timestamp.since(earlier.timestamp) > CLOCK_SKEW_MAX + lasts;
    // A record only names the ends of the last notification: one in between may have told more.
    let before = lineage(later).unwrap_or_default();
    let is_last = !before.iter().skip(1).any(|at| *at > earlier.timestamp);
    let later_unsure = unsure(later);
    let earlier_unsure = unsure(earlier);
    let all = [&*later.firing, &later.resolved, &later_unsure, &earlier.firing, &earlier_unsure];
    let mut hashes = all.concat();
    hashes.sort_unstable();
    hashes.dedup();

    let mut firing = Vec::new();
    let mut resolved = Vec::new();
    let mut doubts = Vec::new();
    for hash in hashes {
        let words = (word(later, &later_unsure, hash), word(earlier, &earlier_unsure, hash));
        let holds = match words {
            (Word::Fires, Word::Over) | (Word::Over, Word::Fires) if !is_clear => Word::Unsure,
            // The doubt may stand for the opposite state, which may have arrived last.
            (Word::Fires | Word::Over, Word::Unsure) if !is_clear && !has_told_nothing(earlier) => {
                Word::Unsure
            }
            // Cut off or not, it said that it fires, and so did the other one.
            (Word::Unsure, Word::Fires) if has_told_nothing(later) => Word::Fires,
            (Word::Nothing, Word::Fires) if !is_last => Word::Unsure,
            (Word::Nothing, word) | (word, _) => word,
        };
        match holds {
            Word::Fires => firing.push(hash),
            Word::Over => resolved.push(hash),
            Word::Unsure => doubts.push(hash),
            Word::Nothing => {}
        }
    }
    if *firing == *later.firing && *resolved == *later.resolved && doubts == later_unsure {
        return aware(later, earlier);
    }

    let at = later.timestamp + Duration::from_nanos(1);
    let later_told = ToldAt::of(later);
    let earlier_told = ToldAt::of(earlier);
    let told_firing = |entry: &Entry, told_at: &ToldAt, hash: u64| {
        let fires = entry.firing.binary_search(&hash).is_ok();
        if fires { Some(told_at.get(hash)) } else { told_at.kept(hash) }
    };
    let kept = firing.iter().chain(&doubts).filter_map(|&hash| {
        let at = told_firing(later, &later_told, hash);
        Some((hash, at.or_else(|| told_firing(earlier, &earlier_told, hash))?))
    });
    let kept: Vec<(u64, Timestamp)> = kept.collect();
    let mut known: Vec<Timestamp> = known_from(later);
    known.extend(known_from(earlier).into_iter().take(1));
    known.sort_unstable_by(|one, other| other.cmp(one));
    let mut receiver_data = later.receiver_data.clone();
    set_unsure(&mut receiver_data, &doubts);
    set_kept(&mut receiver_data, &kept);
    set_lineage(&mut receiver_data, at, &known);
    Some(Entry {
        timestamp: at,
        expires_at: later.expires_at,
        firing: Arc::from(firing),
        resolved: Arc::from(resolved),
        receiver_data,
    })
}

/// Returns a record as it is, and that its holder knows an earlier one, too. What comes after it
/// was then said with both in view. Of two such records of one moment the one that knows more wins.
fn aware(later: &Entry, earlier: &Entry) -> Option<Entry> {
    let times = lineage(later)?;
    if times.iter().any(|at| is_same(*at, earlier.timestamp)) {
        return None;
    }
    let (own, known) = times.split_first()?;
    let mut known = known.to_vec();
    known.push(earlier.timestamp);
    known.sort_unstable_by(|one, other| other.cmp(one));
    let mut receiver_data = later.receiver_data.clone();
    set_lineage(&mut receiver_data, *own, &known);
    (receiver_data != later.receiver_data).then(|| Entry { receiver_data, ..later.clone() })
}

/// Returns a record in which these alerts are unsure. `at` is its time, which is later than that of
/// the record before, so that it wins wherever both are known.
pub fn doubted(entry: &Entry, at: Timestamp, hashes: &[u64]) -> Entry {
    let mut all = unsure(entry);
    all.extend(hashes);
    all.sort_unstable();
    all.dedup();
    let mut receiver_data = entry.receiver_data.clone();
    set_unsure(&mut receiver_data, &all);
    Entry {
        timestamp: at,
        expires_at: entry.expires_at,
        firing: without(&entry.firing, &all),
        resolved: without(&entry.resolved, &all),
        receiver_data,
    }
}

/// Returns an ascending list without what is in another one.
pub(crate) fn without(list: &Arc<[u64]>, left_out: &[u64]) -> Arc<[u64]> {
    let stays = |hash: &u64| left_out.binary_search(hash).is_err();
    if list.iter().all(stays) { list.clone() } else { list.iter().copied().filter(stays).collect() }
}

#[cfg(test)]
mod tests {
    use alloc::vec;
    use core::time::Duration;

    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);

    fn at(secs: i64) -> Timestamp {
        Timestamp::from_parts(secs, 0)
    }

    fn entry(firing: &[u64], resolved: &[u64]) -> Entry {
        Entry::new(at(0), at(9000), firing.into(), resolved.into(), BTreeMap::new())
    }

    fn decided(entry: &Entry, firing: &[u64], resolved: &[u64]) -> Decision {
        decide_by_belief(Some(entry), firing, resolved, true, at(1), HOUR)
    }

    #[test]
    fn who_saw_two_records_that_say_the_same_knows_both() {
        let told = |secs: i64, firing: &[u64], resolved: &[u64], known: &[Timestamp]| {
            let mut entry = entry(firing, resolved);
            entry.timestamp = at(secs);
            set_lineage(&mut entry.receiver_data, at(secs), known);
            entry
        };
        let one = told(100, &[1], &[], &[]);
        let other = told(101, &[1], &[], &[]);
        assert!(ignores(&other, &one));
        let both = reconciled(&other, &one, HOUR).expect("it knows more");
        assert_eq!((both.timestamp, &both.firing), (other.timestamp, &other.firing));
        assert!(both > other, "the one that knows more wins");
        assert_eq!(reconciled(&both, &one, HOUR), None);
        assert_eq!(reconciled(&both, &other, HOUR), None);
        assert_eq!(known_from(&both), [at(101), at(100)]);

        let over = told(200, &[], &[1], &known_from(&both));
        assert!(!ignores(&over, &one) && !ignores(&over, &other));
    }

    #[test]
    fn doubts_are_read_as_they_were_written() {
        let mut sure = entry(&[1, 2], &[3]);
        sure.receiver_data.insert("ts".into(), Value::Int(1));
        assert_eq!(unsure(&sure), [0; 0]);
        let doubted_once = doubted(&sure, at(1), &[2, u64::MAX]);
        assert_eq!(unsure(&doubted_once), [2, u64::MAX]);
        assert_eq!((*doubted_once.firing).to_vec(), [1]);
        let twice = doubted(&doubted_once, at(2), &[3, 2]);
        assert_eq!(unsure(&twice), [2, 3, u64::MAX]);
        assert_eq!((twice.resolved.len(), twice.timestamp), (0, at(2)));
        assert_eq!(twice.receiver_data["ts"], Value::Int(1));
        let mut data = twice.receiver_data;
        set_unsure(&mut data, &[]);
        assert_eq!(data, sure.receiver_data);
    }

    #[test]
    fn what_is_unsure_is_said_again() {
        let unsure = doubted(&entry(&[1, 2], &[]), at(0), &[2]);
        assert_eq!(decided(&unsure, &[1, 2], &[]), Decision::Notify(Reason::NewAlertsAdded));
        assert_eq!(decided(&unsure, &[], &[2]), Decision::Notify(Reason::AllAlertsResolved));
        let only = doubted(&entry(&[2], &[]), at(0), &[2]);
        assert_eq!(decided(&only, &[2], &[]), Decision::Notify(Reason::FirstNotification));
        assert_eq!(decided(&only, &[], &[2]), Decision::Notify(Reason::AllAlertsResolved));
        assert_eq!(decided(&only, &[], &[3]), Decision::Skip(SkipReason::AlreadyResolved));
    }

    #[test]
    fn of_two_records_that_ignore_each_other_both_count() {
        let later = entry(&[1, 2], &[3, 4]);
        let earlier = entry(&[2, 3, 5], &[1, 4]);
        let both = reconciled(&later, &earlier, Duration::ZERO).expect("they differ");
        assert_eq!((*both.firing).to_vec(), [2, 5]);
        assert_eq!(((*both.resolved).to_vec(), unsure(&both)), (vec![4], vec![1, 3]));
        assert!(both.timestamp > later.timestamp);
        assert_eq!(reconciled(&later, &entry(&[1, 2], &[]), Duration::ZERO), None);
        assert_eq!(reconciled(&later, &later, Duration::ZERO), None);
    }

    #[test]
    fn what_was_said_later_holds_once_nothing_can_be_on_its_way() {
        let earlier = entry(&[], &[1]);
        let later = |secs| Entry { timestamp: at(secs), ..entry(&[1], &[]) };
        let lasts = Duration::from_secs(300);
        let both = reconciled(&later(300), &earlier, lasts).expect("it may be over");
        assert_eq!((both.firing.len(), unsure(&both)), (0, vec![1]));
        assert_eq!(reconciled(&later(3600), &earlier, lasts), None);
        let doubted = doubted(&earlier, at(1), &[1]);
        assert_eq!(reconciled(&later(300), &doubted, lasts).map(|it| unsure(&it)), Some(vec![1]));
    }

    #[test]
    fn a_second_concurrent_resolution_does_not_settle_a_conflict() {
        let resolved = |secs| Entry { timestamp: at(secs), ..entry(&[], &[1]) };
        let both = reconciled(&resolved(1), &entry(&[1], &[]), HOUR).expect("they differ");
        assert_eq!(reconciled(&resolved(2), &both, HOUR).map(|it| unsure(&it)), Some(vec![1]));
    }

    #[test]
    fn what_may_have_been_told_as_over_in_between_is_unsure() {
        let later = |known: i64| {
            let mut later = Entry { timestamp: at(500), ..entry(&[1], &[]) };
            set_lineage(&mut later.receiver_data, at(500), &[at(known)]);
            reconciled(&later, &Entry { timestamp: at(100), ..entry(&[1, 2], &[]) }, Duration::ZERO)
        };
        let both = |known: i64| later(known).expect("they differ");
        assert_eq!(((*both(90).firing).to_vec(), unsure(&both(90))), (vec![1, 2], vec![]));
        assert_eq!(((*both(400).firing).to_vec(), unsure(&both(400))), (vec![1], vec![2]));
    }

    #[test]
    fn a_record_says_which_ones_its_writer_knew() {
        let with = |secs: i64, known: &[i64]| {
            let mut entry = Entry { timestamp: at(secs), ..entry(&[1], &[]) };
            let known: Vec<Timestamp> = known.iter().copied().map(at).collect();
            set_lineage(&mut entry.receiver_data, at(secs), &known);
            entry
        };
        let alone = with(10, &[]);
        let follows = with(10, &[7, 5]);
        let other = |secs| Entry { timestamp: at(secs), ..entry(&[2], &[]) };
        assert!(ignores(&alone, &other(7)));
        assert!(ignores(&follows, &other(6)) && ignores(&follows, &other(3)));
        assert!(!ignores(&follows, &other(7)) && !ignores(&follows, &other(5)));
        // What is too long ago is taken for known.
        let old = with(10, &[9, 8, 7, 6, 5]);
        assert!(ignores(&old, &Entry { timestamp: Timestamp::from_parts(6, 5000), ..other(6) }));
        assert!(!ignores(&old, &other(5)));
        // A doubt about a record is the same record, and tells nobody anything.
        let shortly = doubted(&follows, at(10) + Duration::from_nanos(1), &[1]);
        assert!(!ignores(&shortly, &follows) && ignores(&shortly, &other(6)));
        assert_eq!(last_told(&doubted(&follows, at(20), &[1])), Some(at(10)));
        // A first notification that was cut off takes nothing back of what another member told.
        let mut cut_off = entry(&[], &[]);
        set_told_nothing(&mut cut_off.receiver_data);
        let cut_off = doubted(&cut_off, at(20), &[1, 2]);
        assert!(ignores(&cut_off, &follows) && !ignores(&cut_off, &cut_off));
        let both = reconciled(&cut_off, &follows, Duration::ZERO).expect("they differ");
        assert_eq!(((*both.firing).to_vec(), unsure(&both)), (vec![1], vec![2]));
        assert_eq!(last_told(&cut_off), None);
        // Whether it fires is open, and not when that was told.
        let over = Entry { timestamp: at(5), ..entry(&[], &[2]) };
        let both = reconciled(&other(7), &over, Duration::ZERO).expect("they differ");
        let told_at = ToldAt::of(&both);
        assert_eq!((unsure(&both), told_at.kept(2), told_at.kept(1)), (vec![2], Some(at(7)), None));
        // Who copies the data of another record says nothing.
        let told = Entry { timestamp: at(30), firing: Arc::from([1]), ..cut_off };
        assert_eq!((last_told(&told), ignores(&told, &other(6))), (Some(at(30)), false));
        let copied = Entry { timestamp: at(20), ..follows };
        assert!(!ignores(&copied, &other(6)));
        assert_eq!(known_from(&copied), vec![at(20); 4]);
    }

    #[test]
    fn an_end_that_nobody_waits_for_is_no_news() {
        assert_eq!(
            decided(&entry(&[1], &[]), &[], &[2]),
            Decision::Skip(SkipReason::AlreadyResolved)
        );
        assert_eq!(
            decide_by_belief(None, &[], &[2], true, at(1), HOUR),
            Decision::Skip(SkipReason::NothingFiring)
        );
    }

    #[test]
    fn a_text_that_is_no_list_of_hashes_holds_none() {
        for text in ["", "xyz", "00000000000000zz", "é23456789012345"] {
            let mut odd = entry(&[], &[]);
            odd.receiver_data.insert(UNSURE.into(), Value::Str(text.into()));
            assert_eq!(unsure(&odd), vec![0; 0], "{text}");
        }
    }
}
