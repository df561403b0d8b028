//! How much is written, and what a crash can lose for that.

use alloc::format;

use campana_model::alert::Alert;

use super::*;

/// Posts the ten alerts of a rule, valid for some seconds.
fn send(rig: &mut Rig, rule: u64, url: &str, text: &str, validity: u64) {
    let times =
        [at(0).wall, rig.now.wall + Duration::from_secs(validity)].map(Stamp::utc).map(Some);
    let mut batch = AlertBatch::new();
    for pod in 0..10 {
        let labels =
            Labels::from_pairs([("alertname", &*format!("R{rule}")), ("pod", &*format!("{pod}"))]);
        batch.push_labels(&labels, &Labels::from_pairs([("text", text)]), url, times.into());
    }
    rig.input(Input::request(CallId(1), Request::PostAlerts(batch)));
}

fn stored(rig: &Rig) -> Alert {
    recover(files(&rig.world), false).expect("readable").saved.alerts.swap_remove(0)
}

fn journal_size(rig: &Rig) -> usize {
    rig.world.journals.values().map(Vec::len).sum()
}

#[test]
fn two_senders_of_200_alerts_cause_one_small_sync_per_minute() {
    let (mut rig, mut syncs, mut before) = (Rig::new(QUIET), 0, 0);
    for post in 0..14 * 40 {
        if post == 4 * 40 {
            (rig.world.syncs, before) = (Some(Vec::new()), journal_size(&rig));
        }
        rig.until(post * 1500);
        send(&mut rig, post % 20, &format!("http://p{}/graph?g0.expr=up", post / 20 % 2), "", 240);
        for id in rig.world.syncs.as_mut().map(core::mem::take).unwrap_or_default() {
            syncs += 1;
            rig.input(Input::Appended(id, Ok(())));
        }
    }
    assert!((9..=11).contains(&syncs), "{syncs} syncs in ten minutes");
    let bytes = journal_size(&rig) - before;
    assert!(bytes < 10 * 200 * 55, "{bytes} bytes in ten minutes");
}

#[test]
fn a_stored_alert_never_looks_expired_while_it_fires() {
    for (period, validity) in [(900, 1), (2000, 8), (15_000, 60), (50_000, 60), (60_000, 240)] {
        let mut rig = Rig::new(QUIET);
        for step in 0..200 {
            rig.until(step * period / 20);
            if step % 20 == 0 {
                send(&mut rig, 0, "", "", validity);
            }
            assert!(stored(&rig).ends_at.at > rig.now.wall, "every {period} ms, step {step}");
        }
    }
}

#[test]
fn only_a_routine_resend_is_written_late() {
    for (storage_sync, url, text, validity, delay) in [
        (Sync::Mixed, "http://b/prefix/graph?up", "", 240, 60),
        (Sync::Mixed, "http://a/graph?up", "", 600, 1),
        (Sync::Mixed, "http://a/graph?down", "", 240, 0),
        (Sync::Mixed, "http://a/graph?up", "new", 240, 60),
        (Sync::Mixed, "http://a/graph?up", "new", 600, 1),
        (Sync::Mixed, "http://a/graph?down", "new", 240, 0),
        (Sync::Always, "http://a/graph?up", "new", 240, 0),
        (Sync::Always, "http://b/graph?up", "", 240, 0),
    ] {
        let settings = Settings { storage_sync, ..Settings::default() };
        let mut rig = Rig::with_options(settings, QUIET, Saved::default(), 0);
        send(&mut rig, 0, "http://a/graph?up", "", 240);
        rig.until(30_000);
        send(&mut rig, 0, url, text, validity);
        let written = (0..100).find(|seconds| {
            rig.until(30_000 + seconds * 1000);
            stored(&rig).updated_at == at(30_000).wall
        });
        assert_eq!(written, Some(delay), "{storage_sync:?} {url} {text} {validity}");
        assert_eq!(stored(&rig).annotations.get("text"), Some(text));
        assert!(delay > 0 || *stored(&rig).generator_url == *url);
    }
}

#[test]
fn an_alert_that_expired_before_a_crash_stays_resolved() {
    let mut rig = Rig::new(QUIET);
    for ms in [0, 30_000] {
        rig.until(ms);
        send(&mut rig, 0, "", "", 100);
    }
    rig.until(132_500);
    assert_eq!(stored(&crash(rig, QUIET, 133_000)).ends_at.at, at(130_000).wall);
}

#[test]
fn the_size_of_the_journal_triggers_a_checkpoint() {
    let (mut rig, mut largest) = (Rig::new(QUIET), 0);
    for value in 0..100 {
        let text = format!("{value:10000}");
        // Another generator URL takes a full record.
        send(&mut rig, 0, &format!("{value}"), &text, 240);
        largest = largest.max(journal_size(&rig));
        if rig.world.journals.is_empty() || value == 99 {
            assert_eq!(stored(&rig).annotations.get("text"), Some(&*text));
        }
    }
    assert!((3 << 20..=4 << 20).contains(&largest), "{largest}");
}

/// Returns 2 kB of text with a value of varying length in two places.
fn text_with(value: u64) -> String {
    let steps = |from: u64| (from..from + 30).map(|n| format!("Step {n}: check {}. ", n * 7919));
    let [a, b, c] = [0, 30, 60].map(|from| steps(from).collect::<String>());
    format!("{a}It is {}. {b}It was {value}. {c}", value.pow(value as u32 % 5))
}

fn stored_text(rig: &Rig) -> String {
    stored(rig).annotations.get("text").expect("it was posted").into()
}

#[test]
fn changing_values_of_two_senders_cost_about_as_much_as_renewals() {
    let (mut rig, mut before) = (Rig::new(QUIET), 0);
    for post in 0..14 * 40 {
        if post == 4 * 40 {
            before = journal_size(&rig);
        }
        rig.until(post * 1500);
        let url = format!("http://p{}/graph?g0.expr=up", post / 20 % 2);
        send(&mut rig, post % 20, &url, &text_with(post), 240);
        // The stored text is the one from a minute ago, or a later one.
        let (oldest, text) = (post.saturating_sub(40) / 20 * 20, stored_text(&rig));
        assert!((oldest..=post).step_by(20).any(|it| text_with(it) == text), "{post}");
    }
    assert!(rig.world.saved.is_none(), "the journal has not reached its limit");
    let bytes = journal_size(&rig) - before;
    assert!(bytes < 10 * 200 * 100, "{bytes} bytes in ten minutes");
}

#[test]
fn changed_text_is_recovered_whether_or_not_a_checkpoint_completes() {
    let mut rig = Rig::new(QUIET);
    send(&mut rig, 0, "", &text_with(1), 240);
    rig.until(10_000);
    send(&mut rig, 0, "", &text_with(2), 240);
    let old_files = files(&rig.world);
    rig.engine.checkpoint();
    rig.until(20_000);
    send(&mut rig, 0, "", &text_with(3), 240);
    rig.until(90_000);
    assert!(rig.world.saved.is_some());
    assert_eq!(stored_text(&rig), text_with(3));
    rig.world.saved = None;
    rig.world.journals.extend(old_files.into_iter().map(|it| (it.name, it.bytes)));
    assert_eq!(stored_text(&rig), text_with(3));
}

#[test]
fn changed_text_is_recovered_after_a_failed_write_and_after_a_crash() {
    let mut rig = Rig::new(QUIET);
    send(&mut rig, 0, "", &text_with(1), 240);
    rig.until(10_000);
    rig.world.disk_error = Some("full".into());
    send(&mut rig, 0, "", &text_with(2), 240);
    rig.until(80_000);
    send(&mut rig, 0, "", &text_with(3), 240);
    rig.world.disk_error = None;
    rig.until(100_000);
    send(&mut rig, 0, "", &text_with(4), 240);
    rig.until(170_000);
    assert_eq!(stored_text(&rig), text_with(4));
    send(&mut rig, 0, "", &text_with(5), 240);
    let mut rig = crash(rig, QUIET, 171_000);
    assert_eq!(stored_text(&rig), text_with(4));
    send(&mut rig, 0, "", &text_with(6), 240);
    rig.until(240_000);
    assert_eq!(stored_text(&rig), text_with(6));
}

#[test]
fn a_resolution_is_written_at_once_with_its_text() {
    let mut rig = Rig::new(QUIET);
    for (value, validity) in [(1, 240), (2, 240), (3, 0)] {
        rig.until(value * 10_000);
        send(&mut rig, 0, "", &text_with(value), validity);
    }
    for ms in [30_000, 100_000] {
        rig.until(ms);
        assert_eq!((stored_text(&rig), stored(&rig).ends_at.at), (text_with(3), at(30_000).wall));
    }
}

#[test]
fn a_shutdown_leaves_no_file_that_earlier_versions_refuse() {
    let mut rig = Rig::new(QUIET);
    for value in 1..=3 {
        rig.until(value * 50_000);
        send(&mut rig, 0, "", &text_with(value), 240);
    }
    let formats = |rig: &Rig| Vec::from_iter(rig.world.journals.values().map(|it| it[8]));
    assert_eq!(formats(&rig), [2]);
    rig.input(Input::Shutdown);
    rig.until(170_000);
    assert!(rig.world.stopped && !formats(&rig).contains(&2));
    assert_eq!(stored_text(&rig), text_with(3));
}
