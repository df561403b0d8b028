//! Incremental tasks run in batches, and inputs are handled in between.

use campana_model::nflog;

use super::{muting::silence, *};

const NAMES: [&str; 7] = ["A", "B", "C", "D", "E", "F", "G"];

/// Returns a node with a batch size of one and a few posted alerts.
fn rig(config: &str) -> Rig {
    let mut rig = Rig::new(config);
    rig.engine.set_batch_size(1);
    for name in NAMES {
        rig.post(&[("alertname", name)], None);
    }
    rig
}

/// Runs one turn, with an optional input.
fn turn(rig: &mut Rig, input: Option<Input>) {
    rig.inputs.extend(input);
    rig.turn(usize::MAX);
}

#[test]
fn posts_are_served_while_a_silence_expiry_is_processed() {
    let mut rig = rig(CONFIG);
    let all = silence(&mut rig, ".*", 3_600_000);
    assert!(rig.engine.state.silences().table().get(&all.0).is_some());
    let ids: Vec<_> = NAMES.iter().map(|name| silence(&mut rig, name, 3_600_000)).collect();
    rig.until(4000);
    assert!(rig.sent_at().is_empty());
    for id in ids {
        turn(&mut rig, Some(Input::request(CallId(6), Request::ExpireSilence(id))));
    }
    let mut turns = 0;
    while rig.engine.scheduler.has_tasks() {
        let mut batch = AlertBatch::new();
        let labels = Labels::from_pairs([("alertname", "A")]);
        batch.push_labels(&labels, &Labels::empty(), "", (None, None));
        let before = rig.world.replies.len();
        turn(&mut rig, Some(Input::request(CallId(7), Request::PostAlerts(batch))));
        // The post is journaled after one more turn at the latest.
        turn(&mut rig, None);
        assert!(rig.world.replies.len() > before, "answered after {turns} turns");
        turns += 1;
    }
    assert!(turns > 2, "the work was split into batches");
    rig.settle();
    rig.until(4000);
    for name in NAMES {
        let notified =
            rig.world.sent.iter().filter(|(_, body)| body.contains(&format!("\"{name}\"")));
        assert_eq!(notified.map(|(ms, _)| *ms).collect::<Vec<_>>(), [4000], "{name}");
    }
}

#[test]
fn garbage_collection_completes_in_batches() {
    let mut rig = rig(CONFIG);
    rig.until(3000);
    for name in NAMES {
        rig.post(&[("alertname", name)], Some(3000));
    }
    rig.until(10_000);
    assert_eq!(
        (rig.engine.state.alerts().len(), rig.engine.nflog().len()),
        (NAMES.len(), NAMES.len())
    );
    rig.until(3_600_000);
    assert!(rig.engine.state.alerts().is_empty());
    assert!(rig.engine.nflog().is_empty());
    assert!(rig.world.saved.is_some(), "a checkpoint comes after the last batch");
}

#[test]
fn an_expired_log_entry_is_kept_while_its_group_exists() {
    let mut rig = Rig::new(CONFIG);
    rig.post(&[("alertname", "A")], None);
    rig.until(3000);
    let (key, entry) = rig.engine.nflog().iter().next().expect("delivered");
    let other = nflog::Key { group_key: "{}:{alertname=\"Gone\"}".into(), ..key.clone() };
    let (key, old) = (key.clone(), nflog::Entry { expires_at: at(2000).wall, ..entry.clone() });
    rig.engine.nflog = NotificationLog::new(Log::default(), Duration::from_secs(60));
    rig.engine.nflog.restore(vec![(key.clone(), old.clone()), (other, old)], false);
    let now = rig.now;
    assert_eq!(rig.engine.sweep_log(now, None, 0).map(|_| ()), None);
    let left: Vec<&nflog::Key> = rig.engine.nflog().iter().map(|(key, _)| key).collect();
    assert_eq!(left, [&key]);
}

#[test]
fn silences_that_expire_together_are_processed_in_batches() {
    let mut rig = rig(CONFIG);
    for name in NAMES {
        silence(&mut rig, name, 6500);
    }
    rig.until(6499);
    assert!(rig.sent_at().is_empty());
    rig.set(at(6500).instant);
    turn(&mut rig, None);
    let deadline = rig.engine.dispatcher.deadline(rig.now).expect("there are more");
    assert_eq!(deadline.at, rig.now.instant);
    rig.until(6500);
    assert_eq!(rig.sent_at(), [6500; NAMES.len()]);
}
