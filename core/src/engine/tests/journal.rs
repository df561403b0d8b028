//! Crash recovery: acknowledged changes survive, and no notification is sent twice.

mod economy;

use campana_base::event::Event;
use campana_storage::persist::{DataFile, Sync, journal::JOURNAL_REPETITIONS, recover};

use super::*;

/// A configuration with default intervals.
const QUIET: &str = "route: {receiver: r, group_by: [alertname], group_wait: 0s}
receivers: [{name: r, webhook_configs: [{url: 'http://127.0.0.1:9/'}]}]";

/// Ends the run abruptly, and starts another from the files on disk.
fn crash(rig: Rig, config: &str, now_ms: u64) -> Rig {
    let saved = recover(files(&rig.world), false).expect("readable").saved;
    Rig::with(config, saved, now_ms)
}

fn files(seen: &Seen) -> Vec<DataFile> {
    let checkpoint = seen.saved.clone().map(|bytes| (persist::CHECKPOINT_FILE.into(), bytes));
    let journals = seen.journals.iter().map(|(name, bytes)| (name.clone(), bytes.clone()));
    journals.chain(checkpoint).map(|(name, bytes)| DataFile { name, bytes }).collect()
}

fn silence(rig: &mut Rig, name: &str) {
    let call = silencing(rig, name);
    rig.input(call);
}

fn silencing(rig: &Rig, name: &str) -> Input {
    Input::request(CallId(7), Request::PutSilence(draft(rig, name).into()))
}

fn draft(rig: &Rig, name: &str) -> Draft {
    let matcher = Matcher::new("alertname", Op::Equal, name).expect("valid");
    Draft {
        id: None,
        matcher_sets: vec![Matchers::new(vec![matcher])],
        starts_at: rig.now.wall,
        ends_at: rig.now.wall + Duration::from_secs(100_000),
        created_by: "me".into(),
        comment: "".into(),
        annotations: Default::default(),
    }
}

#[test]
fn a_batch_of_silences_is_acknowledged_together_with_one_result_each() {
    let mut rig = Rig::new(CONFIG);
    let put = |rig: &mut Rig, drafts: Vec<Result<Draft, String>>| {
        rig.input(Input::request(CallId(8), Request::PutSilences(drafts)));
        match rig.world.replies.pop() {
            Some(Ok(Response::SilencesImported(results))) => results,
            other => panic!("{other:?}"),
        }
    };
    let from = |id: &str, draft: Draft| Draft { id: Some(id.into()), ..draft };
    let late = rig.now.wall - Duration::from_secs(1);
    let past = Draft { starts_at: Timestamp::ZERO, ends_at: late, ..draft(&rig, "C") };
    let drafts =
        vec![Ok(draft(&rig, "A")), Err("no".into()), Ok(from("?", draft(&rig, "B"))), Ok(past)];
    let first = put(&mut rig, drafts);
    let [Ok(a), Err(no), Ok(b), Err(ended)] = &*first else { panic!("{first:?}") };
    assert_eq!(&**no, "no");
    assert!(ended.contains("end time can't be in the past"), "{ended}");
    assert_ne!(&*b.0, "?", "another server's id is not reused");
    // A known silence is updated; if it occurs twice, the updates are applied in order.
    let twice = [Ok(from(&a.0, draft(&rig, "A"))), Ok(from(&a.0, draft(&rig, "D")))];
    let second = put(&mut rig, twice.to_vec());
    let [Ok(same), Ok(d)] = &*second else { panic!("{second:?}") };
    assert!(same == a && d != a);

    let states = |rig: &Rig| rig.engine.state.silences().table().counts(rig.now.wall);
    let before = states(&rig);
    assert_eq!((before.active, before.expired), (2, 1));
    let mut rig = crash(rig, CONFIG, 2000);
    assert_eq!(states(&rig), before);
    rig.world.disk_hangs = true;
    let drafts = vec![Ok(draft(&rig, "E"))];
    rig.input(Input::request(CallId(8), Request::PutSilences(drafts)));
    assert!(rig.world.replies.is_empty(), "only durable changes are acknowledged");
    rig.until(13_000);
    assert!(matches!(rig.world.replies.last(), Some(Err(RequestError::NotDurable(_)))));
}

#[test]
fn a_crash_loses_nothing_acknowledged_and_repeats_nothing() {
    let mut rig = Rig::new(CONFIG);
    silence(&mut rig, "B");
    assert!(matches!(rig.world.replies.last(), Some(Ok(Response::SilenceStored(_)))));
    rig.post(&[("alertname", "A")], None);
    rig.until(3000);
    assert_eq!(rig.sent_at(), [2000]);
    assert!(rig.world.saved.is_none(), "no checkpoint so far");

    let mut rig = crash(rig, CONFIG, 4000);
    assert!(rig.world.saved.is_some(), "the replayed journal is checkpointed at once");
    assert!(rig.world.journals.keys().all(|name| name.ends_with('2')), "{:?}", rig.world.journals);
    rig.post(&[("alertname", "A")], None);
    rig.post(&[("alertname", "B")], None);
    rig.until(16_900);
    assert!(rig.sent_at().is_empty(), "A was notified, B is silenced");
    // The group ticks at 2, 7, 12, 17 s; the first one at least 12 s after the last notification is
    // 17.
    rig.until(17_000);
    assert_eq!(rig.sent_at(), [17_000]);
}

#[test]
fn a_node_that_is_busy_with_a_post_does_not_blame_the_disk() {
    let mut rig = Rig::new(CONFIG);
    rig.world.disk_hangs = true;
    rig.post(&[("alertname", "A")], None);
    // That turn took two seconds, so the append has only just been handed over.
    rig.set(at(2000).instant);
    rig.until(2800);
    assert!(rig.world.replies.is_empty());
    rig.until(2900);
    assert!(
        matches!(&*rig.world.replies, [Err(RequestError::NotDurable(_))]),
        "{:?}",
        rig.world.replies
    );
}

#[test]
fn a_group_keeps_its_tick_over_a_crash() {
    let mut rig = Rig::new(CONFIG);
    rig.post(&[("alertname", "A")], None);
    rig.until(1500);
    // Down from 1.5 to 1.6 s: the tick at 2 s does not move.
    let mut rig = crash(rig, CONFIG, 1600);
    rig.until(1900);
    assert!(rig.sent_at().is_empty());
    rig.until(3500);
    assert_eq!(rig.sent_at(), [2000]);
    // Down during the tick at 7 s: the group flushes at once.
    rig.post(&[("alertname", "A"), ("job", "x")], None);
    let mut rig = crash(rig, CONFIG, 8000);
    rig.until(8001);
    assert_eq!(rig.sent_at(), [8000]);
}

#[test]
fn a_flush_interrupted_by_a_crash_is_repeated() {
    for with_checkpoint in [false, true] {
        let mut rig = Rig::new(CONFIG);
        rig.post(&[("alertname", "A")], None);
        rig.until(1900);
        rig.world.status = 503;
        // The first attempt fails; the second is seconds away.
        rig.until(2001);
        assert_eq!(rig.sent_at(), [2000]);
        if with_checkpoint {
            rig.engine.checkpoint();
            rig.settle();
        }
        rig.set(at(2100).instant);
        let mut rig = crash(rig, CONFIG, 2100);
        rig.until(10_000);
        assert_eq!(rig.sent_at(), [2100]);
    }
}

#[test]
fn a_received_resolution_is_sent_after_a_crash() {
    let mut rig = Rig::new(CONFIG);
    rig.post(&[("alertname", "A")], None);
    rig.until(3000);
    rig.post(&[("alertname", "A")], Some(3000));
    let mut rig = crash(rig, CONFIG, 5000);
    rig.until(20_000);
    assert_eq!(rig.sent_at(), [5000]);
    assert!(rig.world.sent[0].1.contains("\"status\":\"resolved\""));
}

#[test]
fn a_refresh_is_written_within_a_minute() {
    let mut rig = Rig::new(QUIET);
    rig.post(&[("alertname", "A")], None);
    rig.until(2500);
    let before: usize = rig.world.journals.values().map(Vec::len).sum();
    rig.post(&[("alertname", "A")], None);
    rig.until(62_400);
    assert_eq!(rig.world.journals.values().map(Vec::len).sum::<usize>(), before);
    rig.until(62_500);
    let after: usize = rig.world.journals.values().map(Vec::len).sum();
    assert!((1..70).contains(&(after - before)), "{} bytes for a refresh", after - before);
    let rig = crash(rig, CONFIG, 70_000);
    let (_, entry) = rig.engine.state.alerts().iter().next().expect("restored");
    assert_eq!(entry.alert.updated_at, at(2500).wall, "the refresh is known");
    let end = at(370_000).wall;
    assert_eq!(entry.alert.ends_at.at, end, "resolve_timeout after the start: nobody could post");
}

#[test]
fn a_failed_disk_fails_acknowledgements_but_not_notifications() {
    let mut rig = Rig::new(CONFIG);
    rig.post(&[("alertname", "A")], None);
    rig.until(1000);
    rig.world.disk_error = Some("no space left on device".into());
    silence(&mut rig, "B");
    let Some(Err(RequestError::NotDurable(text))) = rig.world.replies.last() else {
        panic!("acknowledged")
    };
    assert!(text.contains("was applied") && text.contains("no space left"), "{text}");
    silence(&mut rig, "C");
    assert!(matches!(rig.world.replies.last(), Some(Err(RequestError::NotDurable(_)))), "at once");
    assert_eq!(rig.engine.state.silences().table().counts(rig.now.wall).active, 2);
    rig.until(3000);
    assert_eq!(rig.sent_at(), [2000], "notifications continue");
    let failures = |seen: &Seen| {
        let failed = |event: &&Event| matches!(event, Event::AppendFailed { .. });
        seen.events.iter().filter(failed).count()
    };
    assert_eq!(failures(&rig.world), 1, "an outage is logged once");
    rig.world.disk_error = None;
    rig.until(15_000);
    assert!(rig.world.events.iter().any(|event| matches!(event, Event::AppendRecovered { .. })));
    silence(&mut rig, "D");
    assert!(matches!(rig.world.replies.last(), Some(Ok(Response::SilenceStored(_)))));
    let rig = crash(rig, CONFIG, 16_000);
    assert_eq!(rig.engine.state.silences().table().counts(rig.now.wall).active, 3);
    assert_eq!(rig.engine.nflog().len(), 1);
}

#[test]
fn a_failed_disk_is_reported_only_to_posts_with_accepted_alerts() {
    let settings = Settings { storage_sync: Sync::Always, ..Settings::default() };
    let mut rig = Rig::with_options(settings, CONFIG, Saved::default(), 0);
    rig.world.disk_error = Some("no space left on device".into());
    for what in ["new", "repeated"] {
        rig.post(&[("alertname", "A")], None);
        assert!(
            matches!(rig.world.replies.pop(), Some(Err(RequestError::NotDurable(_)))),
            "{what}"
        );
    }
    let labels = Labels::from_pairs([("alertname", "B")]);
    let backwards = (Some(Stamp::utc(at(2000).wall)), Some(Stamp::utc(at(1000).wall)));
    let mut batch = AlertBatch::new();
    batch.push_labels(&labels, &Labels::empty(), "", backwards);
    rig.input(Input::request(CallId(1), Request::PostAlerts(batch)));
    let Some(Ok(Response::AlertsPosted(errors))) = rig.world.replies.pop() else {
        panic!("a refusal")
    };
    assert_eq!(errors, ["start time must be before end time"]);
    assert_eq!(rig.engine.state.alerts().iter().count(), 1);
}

#[test]
fn a_hung_disk_fails_acknowledgements_too() {
    let mut rig = Rig::new(CONFIG);
    rig.world.disk_hangs = true;
    silence(&mut rig, "B");
    assert!(rig.world.replies.is_empty(), "it is not on disk yet");
    rig.until(9900);
    assert!(rig.world.replies.is_empty());
    rig.until(10_100);
    assert!(matches!(rig.world.replies.last(), Some(Err(RequestError::NotDurable(_)))));
    rig.world.disk_hangs = false;
    rig.until(30_000);
    assert!(rig.engine.storage.error().is_none(), "the journal recovered after a checkpoint");
}

#[test]
fn each_sync_mode_waits_for_the_writes_it_guarantees() {
    for (sync, silences_wait, alerts_wait) in [
        (Sync::Mixed, true, false),
        (Sync::Always, true, true),
        (Sync::Interval, true, false),
        (Sync::Never, true, false),
    ] {
        // In every mode a change waits for its write, and a refresh only if the mode guarantees it.
        let settings = Settings { storage_sync: sync, ..Settings::default() };
        let mut rig = Rig::with_options(settings, CONFIG, Saved::default(), 0);
        rig.post(&[("alertname", "A")], None);
        rig.until(100);
        rig.world.replies.clear();
        rig.world.disk_hangs = true;
        rig.post(&[("alertname", "A")], None);
        assert_eq!(rig.world.replies.is_empty(), alerts_wait, "{sync:?}");
        rig.post(&[("alertname", "B")], None);
        assert_eq!(rig.world.replies.len(), usize::from(!alerts_wait), "{sync:?}");
        rig.until(11_000);
        assert_eq!(rig.world.replies.len(), 2, "posts time out on a hung disk");
        let mut rig = Rig::with_options(
            Settings { storage_sync: sync, ..Settings::default() },
            CONFIG,
            Saved::default(),
            0,
        );
        rig.world.disk_hangs = true;
        silence(&mut rig, "B");
        assert_eq!(rig.world.replies.is_empty(), silences_wait, "{sync:?}");
    }
    let settings = Settings { storage_journal: false, ..Settings::default() };
    let mut rig = Rig::with_options(settings, CONFIG, Saved::default(), 0);
    silence(&mut rig, "B");
    assert_eq!((rig.world.replies.len(), rig.world.journals.len()), (1, 0));
}

#[test]
fn no_step_of_a_checkpoint_loses_anything() {
    let settings = || Settings {
        maintenance_interval: Duration::from_secs(1),
        config_file: Some("c.yml".into()),
        ..Settings::default()
    };
    let mut rig = Rig::with_options(settings(), CONFIG, Saved::default(), 0);
    let mut names = Vec::new();
    // Each step of the checkpoint at 1 s, 2 s, ... is one input. After any number of inputs, the
    // disk must contain all silences that were acknowledged by then.
    for n in 0..12u64 {
        let call = silencing(&rig, &alloc::format!("S{n}"));
        rig.inputs.push_back(call);
        names.push(n);
        for step in 0..12 {
            rig.turn(1);
            let confirmed = rig.world.replies.len();
            let saved = recover(files(&rig.world), false).expect("readable").saved;
            assert!(saved.silences.len() >= confirmed, "round {n}, step {step}");
        }
        let deadline = rig.engine.deadline().expect("a timer is pending").at.as_nanos() / 1_000_000;
        rig.set(at(deadline.max(rig.now_ms())).instant);
        rig.inputs.push_back(Input::Timeout);
    }
    assert_eq!(rig.world.replies.len(), 12);
    assert!(rig.world.saved.is_some());
    assert!(rig.world.journals.len() < 5, "{:?}", rig.world.journals.keys());
}

/// Returns a node whose disk is busy with the sync of one silence, while another one waits.
fn during_a_sync(may_overtake: bool) -> Rig {
    let mut rig = Rig::new(CONFIG);
    if may_overtake {
        rig.engine.enable(Capability::OrderedWrites);
    }
    rig.post(&[("alertname", "Known")], None);
    rig.world.replies.clear();
    rig.world.syncs = Some(Vec::new());
    silence(&mut rig, "S1");
    silence(&mut rig, "S2");
    rig
}

/// Completes the one sync in flight, and returns the replies since the last call.
fn end_sync(rig: &mut Rig, result: Result<(), String>) -> Vec<RequestResult> {
    let syncs = rig.world.syncs.replace(Vec::new()).expect("syncs take time");
    assert_eq!(syncs.len(), 1);
    rig.input(Input::Appended(syncs[0], result));
    core::mem::take(&mut rig.world.replies)
}

#[test]
fn a_refresh_does_not_wait_for_other_changes() {
    let mut rig = during_a_sync(false);
    rig.post(&[("alertname", "Known")], None);
    assert!(matches!(rig.world.replies[..], [Ok(Response::AlertsPosted(_))]));
    rig.post(&[("alertname", "New")], None);
    assert_eq!(rig.world.replies.len(), 1, "one append at a time, unless the runtime allows more");
}

#[test]
fn a_new_alert_overtakes_a_sync_and_a_silence_does_not() {
    let mut rig = during_a_sync(true);
    rig.post(&[("alertname", "New")], None);
    assert!(matches!(rig.world.replies[..], [Ok(Response::AlertsPosted(_))]));
    rig.world.replies.clear();
    let saved = recover(files(&rig.world), false).expect("readable").saved;
    assert_eq!((saved.alerts.len(), saved.silences.len()), (2, 2));
    // The second silence was written along with the alert, after the first sync had begun.
    for _ in 0..2 {
        assert!(matches!(end_sync(&mut rig, Ok(()))[..], [Ok(Response::SilenceStored(_))]));
    }
}

#[test]
fn a_sync_that_fails_after_it_was_overtaken_confirms_nothing() {
    let mut rig = during_a_sync(true);
    rig.post(&[("alertname", "New")], None);
    rig.world.disk_error = Some("broken".into());
    let replies = end_sync(&mut rig, Err("broken".into()));
    assert!(matches!(
        replies[..],
        [
            Ok(Response::AlertsPosted(_)),
            Err(RequestError::NotDurable(_)),
            Err(RequestError::NotDurable(_))
        ]
    ));
}

/// Returns a node with one alert and a hung disk.
fn with_hung_disk(sync: Sync) -> Rig {
    let settings = Settings { storage_sync: sync, ..Settings::default() };
    let mut rig = Rig::with_options(settings, CONFIG, Saved::default(), 0);
    rig.engine.enable(Capability::OrderedWrites);
    rig.post(&[("alertname", "Known")], None);
    silence(&mut rig, "S");
    rig.until(1500);
    rig.world.disk_hangs = true;
    rig
}

/// Completes the appends that were requested while the disk hung.
fn end_writes(rig: &mut Rig) {
    rig.world.disk_hangs = false;
    for append in core::mem::take(&mut rig.world.hung) {
        let result = rig.world.carry_out(rig.now, Output::Append(append));
        rig.input(result.expect("an append has a result"));
    }
}

#[test]
fn a_second_post_of_a_new_alert_waits_for_the_write_of_the_first() {
    for sync in [Sync::Mixed, Sync::Interval, Sync::Never] {
        let mut rig = with_hung_disk(sync);
        rig.world.replies.clear();
        rig.post(&[("alertname", "New")], None);
        rig.post(&[("alertname", "New")], None);
        rig.post(&[("alertname", "Newer")], None);
        rig.post(&[("alertname", "Newer")], None);
        assert!(rig.world.replies.is_empty(), "{sync:?}");
        rig.post(&[("alertname", "Known")], None);
        assert_eq!(rig.world.replies.len(), 1, "{sync:?}: that one is written");
        end_writes(&mut rig);
        assert_eq!(rig.world.replies.len(), 5, "{sync:?}");
    }
}

const MODES: [Sync; 4] = [Sync::Mixed, Sync::Always, Sync::Interval, Sync::Never];

#[test]
fn a_slow_disk_delays_the_first_post_by_less_than_a_second_and_later_ones_hardly() {
    for sync in MODES {
        let mut rig = with_hung_disk(sync);
        rig.world.replies.clear();
        rig.post(&[("alertname", "New")], None);
        rig.until(2300);
        assert!(rig.world.replies.is_empty(), "{sync:?}: the disk may still respond");
        rig.until(2499);
        let Some(Err(RequestError::NotDurable(text))) = rig.world.replies.pop() else {
            panic!("{sync:?}")
        };
        assert!(text.contains("were accepted") && text.contains("too slow"), "{text}");
        // Each write takes three seconds, and the end of one is not a recovery.
        for ms in (2500..12_000).step_by(100) {
            if ms % 3000 == 1500 {
                rig.until(ms);
                for append in core::mem::take(&mut rig.world.hung) {
                    rig.input(Input::Appended(append.id, Ok(())));
                }
            }
            rig.post(&[("alertname", "New"), ("n", &alloc::format!("{ms}"))], None);
            rig.until(ms + 100);
            let replies = core::mem::take(&mut rig.world.replies);
            assert!(
                matches!(replies[..], [Err(RequestError::NotDurable(_))]),
                "{sync:?} {ms}: {replies:?}"
            );
        }
        assert!(rig.engine.storage.error().is_none(), "{sync:?}: slow, not failed");
        assert!(rig.world.sent.iter().any(|sent| sent.1.contains("\"New\"")), "{sync:?}");
    }
}

#[test]
fn posts_wait_for_the_disk_again_once_it_is_fast() {
    for sync in MODES {
        let mut rig = with_hung_disk(sync);
        rig.post(&[("alertname", "New")], None);
        rig.until(4000);
        end_writes(&mut rig);
        rig.world.replies.clear();
        rig.post(&[("alertname", "Fast")], None);
        rig.world.disk_hangs = true;
        rig.post(&[("alertname", "Within half a second")], None);
        rig.until(4500);
        end_writes(&mut rig);
        let replies = &rig.world.replies[..];
        assert!(
            matches!(replies, [Ok(Response::AlertsPosted(_)), Ok(Response::AlertsPosted(_))]),
            "{sync:?}"
        );
        let saved = recover(files(&rig.world), false).expect("readable").saved;
        assert_eq!(saved.alerts.len(), 4, "{sync:?}: the late write counts too");
    }
}

#[test]
fn fast_writes_do_not_hide_slow_syncs_from_posts_that_need_a_sync() {
    let mut rig = with_hung_disk(Sync::Always);
    rig.world.disk_hangs = false;
    rig.world.syncs = Some(Vec::new());
    rig.post(&[("alertname", "New")], None);
    // The intent of its notification overtakes the sync.
    rig.until(4000);
    rig.world.replies.clear();
    rig.post(&[("alertname", "Newer")], None);
    rig.until(4100);
    assert!(matches!(rig.world.replies[..], [Err(RequestError::NotDurable(_))]));
}

#[test]
fn a_failed_disk_acknowledges_nothing_in_any_mode() {
    for sync in MODES {
        let mut rig = with_hung_disk(sync);
        rig.world.disk_hangs = false;
        rig.world.disk_error = Some("broken".into());
        rig.world.replies.clear();
        for name in ["Fails", "Later", "Later"] {
            rig.post(&[("alertname", name)], None);
            assert!(
                matches!(rig.world.replies.pop(), Some(Err(RequestError::NotDurable(_)))),
                "{sync:?}"
            );
        }
        silence(&mut rig, "B");
        assert!(
            matches!(rig.world.replies.pop(), Some(Err(RequestError::NotDurable(_)))),
            "{sync:?}"
        );
    }
}

#[test]
fn a_second_expiry_of_a_silence_waits_for_the_write_of_the_first() {
    for sync in [Sync::Mixed, Sync::Always, Sync::Interval, Sync::Never] {
        let mut rig = with_hung_disk(sync);
        let Some(Ok(Response::SilenceStored(id))) = rig.world.replies.pop() else {
            panic!("a silence")
        };
        rig.world.replies.clear();
        for ms in [1510, 1520] {
            rig.until(ms);
            rig.input(Input::request(CallId(9), Request::ExpireSilence(id.clone())));
        }
        assert!(rig.world.replies.is_empty(), "{sync:?}");
        end_writes(&mut rig);
        let replies = &rig.world.replies[..];
        assert!(matches!(replies, [Ok(Response::SilenceExpired), Ok(Response::SilenceExpired)]));
    }
}

#[test]
fn a_notification_is_sent_once_its_intent_is_written() {
    let mut rig = with_hung_disk(Sync::Mixed);
    rig.until(2030);
    assert!(rig.sent_at().is_empty());
    end_writes(&mut rig);
    assert_eq!(rig.sent_at(), [2030]);
}

#[test]
fn a_hung_disk_delays_a_notification_by_a_tenth_of_a_second() {
    let mut rig = with_hung_disk(Sync::Mixed);
    rig.until(3000);
    assert_eq!(rig.sent_at(), [2100]);
}

#[test]
fn a_disk_failure_releases_a_waiting_notification() {
    let mut rig = with_hung_disk(Sync::Mixed);
    rig.until(2030);
    rig.world.disk_error = Some("broken".into());
    end_writes(&mut rig);
    assert_eq!(rig.sent_at(), [2030]);
}

#[test]
fn an_intent_overtakes_a_sync() {
    let mut rig = during_a_sync(true);
    rig.until(2000);
    assert_eq!(rig.sent_at(), [2000]);
    let saved = recover(files(&rig.world), false).expect("readable").saved;
    assert_eq!(saved.nflog.len(), 2, "the intent and the configuration");
}

#[test]
fn many_refreshes_are_written_without_delay() {
    let mut rig = Rig::new(CONFIG);
    let post = |rig: &mut Rig, n: usize| {
        rig.post(&[("alertname", "A"), ("n", &alloc::format!("{n}"))], None);
    };
    let repeated = |rig: &Rig| {
        let saved = recover(files(&rig.world), false).expect("readable").saved;
        saved.alerts.iter().filter(|alert| alert.updated_at == at(100).wall).count()
    };
    (0..=JOURNAL_REPETITIONS).for_each(|n| post(&mut rig, n));
    rig.until(100);
    (0..JOURNAL_REPETITIONS).for_each(|n| post(&mut rig, n));
    assert_eq!(repeated(&rig), 0);
    post(&mut rig, JOURNAL_REPETITIONS);
    assert_eq!(repeated(&rig), JOURNAL_REPETITIONS + 1);
}

#[test]
fn only_the_panic_of_its_own_job_fails_a_checkpoint() {
    let mut node = Rig::new(CONFIG).engine;
    assert!(node.checkpoint());
    let Some(Output::Work(id, work)) = node.poll() else { panic!("the job comes first") };
    let panicked = |id| Input::Worked(id, WorkResult::Panicked("broken".into()));
    node.handle(at(0), panicked(WorkId(id.0 + 1)));
    node.handle(at(0), Input::Worked(id, work.run()));
    let mut outputs = core::iter::from_fn(|| node.poll());
    assert!(outputs.any(|it| matches!(it, Output::Save(..))));

    let mut node = Rig::new(CONFIG).engine;
    assert!(node.checkpoint());
    node.handle(at(0), panicked(id));
    assert!(!node.storage.is_saving());
}
