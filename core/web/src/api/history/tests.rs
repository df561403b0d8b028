//! History queries that do not fit into their memory.

use campana_base::time::Stamp;
use campana_labels::Labels;
use campana_model::alert::Alert;
use campana_storage::history::{GapCause, NotificationFields, Writer, file_name, header};
use serde_json::Value;

use super::*;

const SMALL: usize = 800 << 10;
const END: Timestamp = at(6000);

const fn at(seconds: u64) -> Timestamp {
    Timestamp::from_parts(1_000_000 + seconds.cast_signed(), 0)
}

fn labels(n: u64, padding: usize) -> Labels {
    Labels::from_pairs([("alertname", format!("a{n}")), ("padding", "x".repeat(padding))])
}

fn files(padding: usize) -> Vec<(String, Vec<u8>)> {
    files_with(&|n| labels(n, padding))
}

/// Returns three files. Each second an alert fires, and the one from ten seconds ago resolves.
fn files_with(labels: &dyn Fn(u64) -> Labels) -> Vec<(String, Vec<u8>)> {
    let alert = |n| Alert {
        labels: labels(n),
        annotations: Labels::from_pairs([("summary", format!("s{n}")), ("same", "text".into())]),
        generator_url: "http://p/g".into(),
        starts_at: Stamp::utc(at(n)),
        ends_at: Stamp::ZERO,
        updated_at: at(n),
        timeout: false,
    };
    let sent = NotificationFields {
        receiver: "team",
        integration: "webhook[0]",
        group_key: "g",
        reason: "new",
        error: "",
        attempts: 1,
        took_us: 5,
    };
    let file = |number: u64| {
        let (mut writer, first) = (Writer::default(), number * 2000);
        (first.saturating_sub(10)..first).for_each(|n| writer.fires(at(first), &alert(n), n, true));
        writer.whole(at(first));
        for n in first..first + 2000 {
            writer.fires(at(n), &alert(n), n, false);
            writer.notified(at(n), &sent, [(n, false)].into_iter());
            writer.ends(at(n), n.wrapping_sub(10), at(n), true);
        }
        (file_name(number), [header(at(first).as_micros()), writer.take()].concat())
    };
    (0..3).map(file).collect()
}

fn stored(padding: usize, bytes_max: usize) -> StoredHistory {
    StoredHistory {
        files: files(padding).into_iter().map(LazyFile::in_memory).collect(),
        bytes_max,
    }
}

fn all() -> HistoryFilter {
    HistoryFilter { since: at(0), limit: HISTORY_EVENTS_MAX, ..HistoryFilter::default() }
}

fn events_of(stored: &StoredHistory, query: HistoryFilter) -> Value {
    let mut json = Json::default();
    events(&mut json, stored, query, END);
    serde_json::from_str(&json.text).expect("JSON")
}

fn episodes(history: &RecordedHistory, query: &HistoryFilter) -> String {
    let mut json = Json::default();
    json.list(history.episodes(query), |json, it| episode_json(json, history, &it));
    json.text
}

#[test]
fn events_are_complete_although_no_file_fits() {
    let (small, whole) = (stored(1, SMALL), RecordedHistory::read(files(1)));
    assert!(small.read_last(1, &all()).loaded_since().is_some());
    for (skip, until) in [(0, None), (9000, None), (7, Some(at(3900)))] {
        let query = HistoryFilter { skip, until, ..all() };
        let mut json = Json::default();
        json.list(whole.select_any(&query), |json, it| it.write_json(json, &whole));
        let found = events_of(&small, query);
        assert!(found["events"] == serde_json::from_str::<Value>(&json.text).expect("JSON"));
        assert!(found["unread"][0].is_null() && found["gaps"][0]["cause"] == "after-last");
    }
}

#[test]
fn a_period_that_does_not_fit_keeps_its_end_and_says_so() {
    for until in [END, at(2050), at(2300)] {
        let query = HistoryFilter { until: Some(until), limit: 100, ..all() };
        let history = stored(1, SMALL).read(&query);
        let cut = history.loaded_since().expect("it is cut");
        let gap = history.gaps(at(0), until)[0];
        assert_eq!((gap.from, gap.until, gap.cause), (at(0), cut, GapCause::NotLoaded));
        assert!(history.read_errors()[0].contains("the result is incomplete"));
        let limit = until.since(cut).as_secs() as usize - 1;
        assert!(limit > query.limit, "only {limit} episodes are after the cut");
        let after = HistoryFilter { limit, ..query.clone() };
        assert!(episodes(&history, &after) == episodes(&RecordedHistory::read(files(1)), &after));
        let earlier = history.episodes(&all()).into_iter().filter(|it| it.starts_at < cut);
        assert!((9..=10).contains(&earlier.count()), "the alerts that fire at the cut");
        let (history, found, _) = problems(&stored(1, SMALL), &query);
        assert_eq!((found.len(), history.read_errors().len()), (100, 0));
    }
}

#[test]
fn a_query_about_one_alert_covers_all_files() {
    let query = HistoryFilter { fingerprint: Some(labels(1995, 1).fingerprint().0), ..all() };
    let history = stored(1, SMALL).read(&query);
    assert_eq!(history.loaded_since(), None);
    assert_eq!(history.generator_url(history.alerts().next().expect("an alert").0), "http://p/g");
    assert_eq!(episodes(&history, &query), episodes(&RecordedHistory::read(files(1)), &query));
}

#[test]
fn a_file_or_a_response_that_is_too_large_is_reported() {
    let found = events_of(&stored(1, 1000), all());
    assert_eq!(found["gaps"][0]["cause"], "not-loaded");
    assert!(found["unread"][0].as_str().is_some_and(|it| it.contains("memory budget")));
    let found = events_of(&stored(2000, usize::MAX), all());
    assert!(found["unread"][0].as_str().is_some_and(|it| it.contains("response limit")));
}

#[test]
fn a_report_with_too_many_alert_names_keeps_its_totals() {
    let files = files_with(&|n| Labels::from_pairs([("alertname", format!("{n:01000}"))]));
    let files = files.into_iter().map(LazyFile::in_memory).collect();
    let history = StoredHistory { files, bytes_max: usize::MAX }.read(&all());
    let report = Report::new(&history, (at(0), END), &Clock::Offset(0), None);
    assert!(report.rows.len() < 6000 && report.receivers[0].notifications == 6000);
    assert!(report.notes()[0].contains("too many alert names"));
}

#[test]
fn a_download_ends_with_the_live_mark_in_place_of_a_torn_block() {
    let mut files = files(1);
    files[2].1.extend([9, 0, 0, 0, 1]);
    let mut stored =
        StoredHistory::new(files.iter().cloned().map(LazyFile::in_memory).collect(), false);
    stored.mark_live(END);
    history::detail::mark_live(&mut files, END);
    let parts = download(&stored).1.into_iter().flat_map(|it| it.read_all().expect("in memory"));
    assert!(parts.eq(bundle::pack(&files)));
}
