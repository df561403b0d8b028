//! Muted alerts: when a silence expires, when they resolve, and after a start.

use alloc::format;

use campana_model::alert::Alert;

use super::*;

pub(super) fn silence(rig: &mut Rig, name: &str, ends_ms: u64) -> campana_model::silence::Id {
    let matcher = Matcher::new("alertname", Op::Equal, name).expect("no regex");
    let draft = Draft {
        id: None,
        matcher_sets: vec![Matchers::new(vec![matcher])],
        starts_at: Timestamp::ZERO,
        ends_at: at(ends_ms).wall,
        created_by: "me".into(),
        comment: "c".into(),
        annotations: Default::default(),
    };
    rig.input(Input::request(CallId(5), Request::PutSilence(draft.into())));
    match rig.world.replies.last() {
        Some(Ok(Response::SilenceStored(id))) => id.clone(),
        reply => panic!("no silence: {reply:?}"),
    }
}

#[test]
fn an_alert_is_notified_as_soon_as_its_silence_expires() {
    let mut rig = Rig::new(CONFIG);
    silence(&mut rig, "A", 9500);
    rig.post(&[("alertname", "A")], None);
    rig.post(&[("alertname", "B")], None);
    rig.until(9400);
    assert_eq!(rig.sent_at(), [2000], "only B");
    rig.until(14_000);
    assert_eq!(rig.sent_at(), [2000, 9500], "ticks are at 2, 7, 12");
    // From there on A's ticks are 14.5, 19.5, 24.5; the first more than 12 s later is 24.5.
    rig.until(26_000);
    let notified = rig.world.sent.iter().filter(|(_, body)| body.contains("\"alertname\":\"A\""));
    assert_eq!(notified.map(|(ms, _)| *ms).collect::<Vec<_>>(), [9500, 24_500]);
}

#[test]
fn a_manually_expired_silence_unmutes_at_once() {
    let mut rig = Rig::new(CONFIG);
    let id = silence(&mut rig, "A", 3_600_000);
    rig.post(&[("alertname", "A")], None);
    rig.until(8000);
    assert!(rig.sent_at().is_empty());
    rig.input(Input::request(CallId(6), Request::ExpireSilence(id)));
    rig.until(8001);
    assert_eq!(rig.sent_at(), [8000]);
}

#[test]
fn a_group_that_has_not_flushed_yet_still_waits() {
    let mut rig = Rig::new(CONFIG);
    let id = silence(&mut rig, "A", 3_600_000);
    rig.post(&[("alertname", "A")], None);
    rig.until(1000);
    rig.input(Input::request(CallId(6), Request::ExpireSilence(id)));
    rig.until(4000);
    assert_eq!(rig.sent_at(), [2000]);
}

#[test]
fn a_silenced_resolution_is_sent_unless_resolve_muted_is_off() {
    for (setting, want) in [("resolve_muted: false", vec![2000]), ("", vec![2000, 7000])] {
        let mut rig =
            Rig::new(&CONFIG.replace("- name: hook", &format!("- name: hook\n    {setting}")));
        rig.post(&[("alertname", "A")], None);
        rig.until(3000);
        silence(&mut rig, "A", 3_600_000);
        rig.post(&[("alertname", "A")], Some(4000));
        rig.until(60_000);
        assert_eq!(rig.sent_at(), want);
        assert!(rig.engine.state.groups().is_empty());
    }
}

#[test]
fn a_silenced_resolution_is_not_sent_if_the_alert_was_never_notified() {
    let mut rig =
        Rig::new(&CONFIG.replace("- name: hook", "- name: hook\n    resolve_muted: true"));
    silence(&mut rig, "A", 3_600_000);
    rig.post(&[("alertname", "A")], None);
    rig.until(3000);
    rig.post(&[("alertname", "A")], Some(4000));
    rig.until(60_000);
    assert!(rig.sent_at().is_empty());
}

/// Returns a rig that starts long after its alerts began, optionally with a restored alert.
fn late_rig(restored: Option<Alert>) -> Rig {
    let alerts = restored.into_iter().collect();
    Rig::with(CONFIG, Saved { alerts, ..Saved::default() }, 600_000)
}

fn post_old(rig: &mut Rig, labels: &[(&str, &str)], url: &str) {
    let mut batch = AlertBatch::new();
    let labels = Labels::from_pairs(labels.iter().copied());
    let times = (Some(Stamp::utc(at(0).wall)), Some(Stamp::utc(at(900_000).wall)));
    batch.push_labels(&labels, &Labels::empty(), url, times);
    rig.input(Input::request(CallId(1), Request::PostAlerts(batch)));
}

const WARN: [(&str, &str); 3] = [("alertname", "W"), ("sev", "warn"), ("job", "x")];
const CRIT: [(&str, &str); 3] = [("alertname", "C"), ("sev", "crit"), ("job", "x")];

#[test]
fn an_inhibited_alert_that_comes_first_after_a_start_does_not_page() {
    let mut rig = late_rig(None);
    post_old(&mut rig, &WARN, "http://prom/a");
    rig.until(603_000);
    post_old(&mut rig, &CRIT, "http://prom/b");
    rig.until(677_000);
    let repeats = [603_000, 618_000, 633_000, 648_000, 663_000];
    assert_eq!(rig.sent_at(), repeats, "no rule can mute C, so it does not wait");
    assert!(rig.world.sent.iter().all(|it| it.1.contains("\"alertname\":\"C\"")));
    // An old alert that is posted after the warm-up is notified at once.
    post_old(&mut rig, &[("alertname", "D"), ("sev", "warn")], "http://prom/a");
    rig.until(677_001);
    assert_eq!(rig.sent_at()[repeats.len()..], [677_000]);
}

#[test]
fn the_warm_up_holds_only_inhibitable_alerts_and_ignores_senders() {
    let restored = Alert {
        labels: Labels::from_pairs([("alertname", "R")]),
        annotations: Labels::empty(),
        generator_url: "http://prom:9090/graph".into(),
        starts_at: Stamp::utc(at(0).wall),
        ends_at: Stamp::utc(at(900_000).wall),
        updated_at: at(1).wall,
        timeout: false,
    };
    let mut rig = late_rig(Some(restored));
    rig.until(601_000);
    post_old(&mut rig, &WARN, "http://prom:9090/graph");
    rig.until(674_999);
    assert_eq!(rig.sent_at(), [600_000, 615_000, 630_000, 645_000, 660_000], "R at once");
    assert!(!rig.world.sent.iter().any(|it| it.1.contains("\"W\"")), "W waits despite its post");
    rig.until(675_000);
    assert!(rig.world.sent.iter().any(|(ms, body)| *ms == 675_000 && body.contains("\"W\"")));
}

#[test]
fn a_restored_alert_that_was_never_delivered_is_not_held_back() {
    let restored = Alert {
        labels: Labels::from_pairs([("alertname", "R")]),
        annotations: Labels::empty(),
        generator_url: "http://prom:9090/graph".into(),
        starts_at: Stamp::utc(at(590_000).wall),
        ends_at: Stamp::utc(at(830_000).wall),
        updated_at: at(590_000).wall,
        timeout: false,
    };
    let mut rig = late_rig(Some(restored));
    rig.until(610_000);
    assert_eq!(rig.sent_at(), [600_000]);
}

#[test]
fn young_alerts_do_not_wait_for_the_warm_up() {
    let mut rig = late_rig(None);
    rig.post(&[("alertname", "A")], None);
    rig.until(603_000);
    assert_eq!(rig.sent_at(), [602_000]);
}

/// Handles simultaneous inputs in one turn, together with a group tick that is due.
fn at_once(rig: &mut Rig, ms: u64, inputs: impl IntoIterator<Item = Input>) {
    rig.set(at(ms).instant);
    rig.inputs.extend(inputs);
    rig.settle();
}

fn posted(alerts: &[&[(&str, &str)]]) -> Input {
    let mut batch = AlertBatch::new();
    for labels in alerts {
        let labels = Labels::from_pairs(labels.iter().copied());
        batch.push_labels(&labels, &Labels::empty(), "", (None, None));
    }
    Input::request(CallId(1), Request::PostAlerts(batch))
}

#[test]
fn a_silence_or_inhibitor_may_arrive_after_the_alert_in_the_same_turn() {
    let silenced = |rig: &mut Rig| silence(rig, "W", 3_600_000);
    // No wait: the tick is the moment of the post.
    for wait in ["0s", "2s"] {
        let config = CONFIG.replace("group_wait: 2s", &format!("group_wait: {wait}"));
        let names = |rig: &Rig| {
            let bodies: String = rig.world.sent.iter().map(|(_, body)| &**body).collect();
            (bodies.contains("\"alertname\":\"W\""), bodies.contains("\"alertname\":\"C\""))
        };
        // In one post.
        let mut rig = Rig::new(&config);
        at_once(&mut rig, 100, [posted(&[&WARN, &CRIT])]);
        rig.until(4000);
        assert_eq!(names(&rig), (false, true), "{wait}");
        // In two posts that arrive together.
        let mut rig = Rig::new(&config);
        at_once(&mut rig, 100, [posted(&[&WARN]), posted(&[&CRIT])]);
        rig.until(4000);
        assert_eq!(names(&rig), (false, true), "{wait}");
        // The silence arrives after the alert.
        let mut rig = Rig::new(&config);
        rig.inputs.push_back(posted(&[&WARN]));
        silenced(&mut rig);
        rig.until(4000);
        assert_eq!(names(&rig), (false, false), "{wait}");
    }
}

#[test]
fn a_tick_sees_the_inputs_that_arrived_before_it_was_handled() {
    // The source alert arrives at the time of the tick, or before a late tick is handled.
    for ms in [2000, 2600] {
        let mut rig = Rig::new(CONFIG);
        rig.post(&WARN, None);
        at_once(&mut rig, ms, [posted(&[&CRIT])]);
        rig.until(4999);
        assert!(
            !rig.world.sent.iter().any(|(_, body)| body.contains("\"alertname\":\"W\"")),
            "{ms}"
        );
        let mut rig = Rig::new(CONFIG);
        rig.post(&WARN, None);
        rig.set(at(ms).instant);
        silence(&mut rig, "W", 3_600_000);
        rig.until(4999);
        assert!(rig.sent_at().is_empty(), "{ms}");
    }
}

#[test]
fn a_silence_that_replaces_another_leaves_no_gap() {
    let mut rig = Rig::new(CONFIG);
    let id = silence(&mut rig, "W", 3_600_000);
    rig.post(&WARN, None);
    rig.until(8000);
    // The old silence expires, and the new one is created at the same instant.
    rig.inputs.push_back(Input::request(CallId(6), Request::ExpireSilence(id)));
    silence(&mut rig, "W", 3_600_000);
    rig.until(20_000);
    assert!(rig.sent_at().is_empty());
}

#[test]
fn the_flush_at_the_end_of_the_warm_up_sees_all_inputs() {
    let mut rig = late_rig(None);
    post_old(&mut rig, &WARN, "http://prom/a");
    let mut late = late_rig(None);
    post_old(&mut late, &WARN, "http://prom/a");
    at_once(&mut late, 615_000, [posted(&[&CRIT])]);
    late.until(618_000);
    assert!(!late.world.sent.iter().any(|(_, body)| body.contains("\"alertname\":\"W\"")));
    rig.set(at(615_000).instant);
    silence(&mut rig, "W", 3_600_000);
    rig.until(640_000);
    assert!(rig.sent_at().is_empty());
}

#[test]
fn an_alert_that_reuses_the_id_of_a_swept_source_inhibits_nothing() {
    let mut rig = Rig::new(CONFIG);
    let ids = |rig: &Rig| Vec::from_iter(rig.engine.state.alerts().iter().map(|it| it.0));
    rig.post(&[("alertname", "Source"), ("sev", "crit"), ("job", "a")], Some(1000));
    let source = ids(&rig);
    rig.until(3_600_000);
    rig.post(&[("alertname", "Unrelated")], None);
    assert_eq!(ids(&rig), source);
    rig.post(&[("alertname", "Target"), ("sev", "warn"), ("job", "a")], None);
    rig.until(3_603_000);
    let target = rig.world.sent.iter().filter(|(_, body)| body.contains("Target"));
    assert_eq!(Vec::from_iter(target.map(|it| it.0)), [3_602_000]);
}
