//! Receiver tests are delivered like real notifications and leave no state behind.

use campana_web::api::{IntegrationTestResult, ReceiverTest, ReceiverTestError};

use super::*;

fn test(rig: &mut Rig, receiver: &str) -> Result<Vec<IntegrationTestResult>, ReceiverTestError> {
    let labels = Labels::from_pairs([("severity", "page")]);
    let request = ReceiverTest { receiver: receiver.into(), labels, is_rate_limited: false };
    let before = rig.world.replies.len();
    rig.input(Input::request(CallId(7), Request::TestReceiver(Box::new(request))));
    if rig.world.replies.len() == before {
        rig.until(rig.now_ms() + 30_000);
    }
    match rig.world.replies.last() {
        Some(Ok(Response::ReceiverTested(results))) => Ok(results.clone()),
        Some(Err(RequestError::ReceiverTest(error))) => Err(error.clone()),
        reply => panic!("no result: {reply:?}"),
    }
}

#[test]
fn a_receiver_test_sends_firing_and_resolved_and_leaves_no_state() {
    let mut rig = Rig::new(CONFIG);
    let results = test(&mut rig, "hook").expect("it is there");
    let [IntegrationTestResult { integration, firing, resolved: Some(resolved) }] = &*results
    else {
        panic!("{results:?}")
    };
    assert_eq!((&**integration, firing.attempts, &firing.error), ("webhook[0]", 1, &None));
    assert_eq!((resolved.answer.as_deref(), &resolved.error), (Some("200"), &None));
    let notified: Vec<serde_json::Value> =
        rig.world.sent.iter().map(|(_, body)| serde_json::from_str(body).expect("JSON")).collect();
    let states: Vec<&str> = notified.iter().map(|it| it["status"].as_str().expect("one")).collect();
    assert_eq!(states, ["firing", "resolved"]);
    for notified in &notified {
        let alert = &notified["alerts"][0];
        assert_eq!(alert["labels"]["severity"], "page");
        assert_eq!(alert["labels"]["test"], "true");
        let summary = "This is a test of the receiver \"hook\". No action is needed.";
        assert_eq!(alert["annotations"]["summary"], summary);
    }
    assert!(rig.engine.nflog().is_empty() && rig.engine.view().groups.is_empty());
    // The test does not affect the next alert's notification.
    let begun = rig.now_ms();
    rig.post(&[("alertname", "CampanaTest"), ("test", "true"), ("severity", "page")], None);
    rig.until(begun + 3000);
    assert_eq!(rig.sent_at().last(), Some(&(begun + 2000)));
}

#[test]
fn a_receiver_test_reports_why_delivery_failed() {
    let mut rig = Rig::new(CONFIG);
    assert_eq!(test(&mut rig, "nobody"), Err(ReceiverTestError::Unknown(vec!["hook".into()])));
    rig.world.status = 404;
    let results = test(&mut rig, "hook").expect("it is there");
    let error = results[0].firing.error.as_deref().expect("it fails");
    assert!(error.contains("unexpected status code 404"), "{error}");
    assert_eq!((results[0].firing.attempts, &results[0].resolved), (1, &None));
    rig.world.status = 503;
    let results = test(&mut rig, "hook").expect("it is there");
    assert!(results[0].firing.attempts > 1, "a transient error is retried: {results:?}");
    assert!(results[0].firing.error.is_some());
}

#[test]
fn a_receiver_test_fails_if_it_misses_a_recipient() {
    let email = "email_configs: [{to: 'a@b.test, b@', from: c@b.test, smarthost: '127.0.0.1:1'}]";
    let config = CONFIG.replace("webhook_configs: [{url: 'http://127.0.0.1:1/'}]", email);
    let mut rig = Rig::new(&config);
    let results = test(&mut rig, "hook").expect("it is there");
    assert_eq!(rig.world.sent.iter().map(|(_, to)| &**to).collect::<Vec<_>>(), ["a@b.test"]);
    let error = results[0].firing.error.as_deref().expect("it fails");
    assert!(error.starts_with("not every recipient was notified: parse 'to' addresses"), "{error}");
}
