//! How much is written, and what a crash can lose for that.

use alloc::format;

use super::*;
use crate::alert::Alert;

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
        (Sync::Mixed, "http://a/graph?up", "new", 240, 0),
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
        send(&mut rig, 0, "", &text, 240);
        largest = largest.max(journal_size(&rig));
        if rig.world.journals.is_empty() || value == 99 {
            assert_eq!(stored(&rig).annotations.get("text"), Some(&*text));
        }
    }
    assert!((3 << 20..=4 << 20).contains(&largest), "{largest}");
}
