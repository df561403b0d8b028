//! Test notifications: told like real ones, and known to nobody else.

use super::*;
use crate::api::{Drill, Drilled, NoDrill};

fn test(rig: &mut Rig, receiver: &str) -> Result<Vec<Drilled>, NoDrill> {
    let labels = Labels::from_pairs([("severity", "page")]);
    let drill = Drill { receiver: receiver.into(), labels };
    let before = rig.world.replies.len();
    rig.input(Input::Call(CallId(7), Call::Drill(Box::new(drill))));
    if rig.world.replies.len() == before {
        rig.until(rig.now_ms() + 30_000);
    }
    match rig.world.replies.last() {
        Some(Reply::Drilled(result)) => result.clone(),
        reply => panic!("no result: {reply:?}"),
    }
}

#[test]
fn a_test_is_told_with_its_end_and_leaves_no_trace() {
    let mut rig = Rig::new(CONFIG);
    let results = test(&mut rig, "hook").expect("it is there");
    let [Drilled { integration, firing, resolved: Some(resolved) }] = &*results else {
        panic!("{results:?}")
    };
    assert_eq!((&**integration, firing.attempts, &firing.error), ("webhook[0]", 1, &None));
    assert_eq!((resolved.answer.as_deref(), &resolved.error), (Some("200"), &None));
    let told: Vec<serde_json::Value> =
        rig.world.sent.iter().map(|(_, body)| serde_json::from_str(body).expect("JSON")).collect();
    let states: Vec<&str> = told.iter().map(|it| it["status"].as_str().expect("one")).collect();
    assert_eq!(states, ["firing", "resolved"]);
    for told in &told {
        let alert = &told["alerts"][0];
        assert_eq!(alert["labels"]["severity"], "page");
        assert_eq!(alert["labels"]["test"], "true");
        let summary = "This is a test of the receiver \"hook\". No action is needed.";
        assert_eq!(alert["annotations"]["summary"], summary);
    }
    assert!(rig.node.nflog().is_empty() && rig.node.view().groups.is_empty());
    // The next alert is told as if nothing had been.
    let begun = rig.now_ms();
    rig.post(&[("alertname", "CampanaTest"), ("test", "true"), ("severity", "page")], None);
    rig.until(begun + 3000);
    assert_eq!(rig.sent_at().last(), Some(&(begun + 2000)));
}

#[test]
fn a_test_says_why_nothing_arrives() {
    let mut rig = Rig::new(CONFIG);
    assert_eq!(test(&mut rig, "nobody"), Err(NoDrill::Unknown(vec!["hook".into()])));
    rig.world.status = 404;
    let results = test(&mut rig, "hook").expect("it is there");
    let error = results[0].firing.error.as_deref().expect("it fails");
    assert!(error.contains("unexpected status code 404"), "{error}");
    assert_eq!((results[0].firing.attempts, &results[0].resolved), (1, &None));
    rig.world.status = 503;
    let results = test(&mut rig, "hook").expect("it is there");
    assert!(results[0].firing.attempts > 1, "what may pass is tried again: {results:?}");
    assert!(results[0].firing.error.is_some());
}
