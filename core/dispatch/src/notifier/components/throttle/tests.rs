use super::*;

fn at(seconds: u64) -> Instant {
    Instant::from_nanos(seconds * 1_000_000_000)
}

fn target(group: u64) -> Target {
    Target { endpoint: 1, rate_limit: 2, group_key: alloc::format!("{group}").into() }
}

fn fail(throttles: &mut Throttles, now: u64, group: u64, scope: FailureScope) {
    let failure = Failure { scope, retry_after: None, partial: None };
    throttles.on_failure(at(now), DeliveryId(group), &target(group), &failure);
}

fn hold(throttles: &mut Throttles, now: u64, group: u64, is_retry: bool) -> Option<Wait> {
    let urgency = Urgency { severity: Severity::Info, since: at(0) };
    let held = throttles.hold(
        at(now),
        DeliveryId(group),
        &target(group),
        urgency,
        is_retry.then(|| at(0)),
    );
    held.err().map(|delay| delay.wait)
}

fn admitted(throttles: &mut Throttles, now: u64) -> Vec<u64> {
    throttles.allow(100);
    core::iter::from_fn(|| throttles.admit(at(now))).map(|id| id.0).collect()
}

#[test]
fn a_breaker_needs_three_groups_without_a_response_in_between_and_holds_only_retries() {
    let mut throttles = Throttles::default();
    [1, 1, 1, 2]
        .into_iter()
        .for_each(|group| fail(&mut throttles, 0, group, FailureScope::Endpoint));
    throttles.on_response(at(0), DeliveryId(9), &target(9));
    [3, 4].into_iter().for_each(|group| fail(&mut throttles, 0, group, FailureScope::Endpoint));
    fail(&mut throttles, 0, 5, FailureScope::Notification);
    assert_eq!(hold(&mut throttles, 0, 3, true), None);
    fail(&mut throttles, 0, 6, FailureScope::Endpoint);
    assert_eq!(hold(&mut throttles, 0, 3, true), Some(Wait::EndpointDown));
    assert_eq!(hold(&mut throttles, 0, 7, false), None);
}

#[test]
fn a_throttle_without_new_evidence_releases_its_queue_and_is_forgotten() {
    for scope in [FailureScope::Endpoint, FailureScope::RateLimit] {
        let mut throttles = Throttles::default();
        (0..5).for_each(|group| fail(&mut throttles, 0, group, scope));
        assert!((0..5).all(|group| hold(&mut throttles, 0, group, true).is_some()));
        assert_eq!(admitted(&mut throttles, 1), [0]);
        assert_eq!(admitted(&mut throttles, 11), [1, 2, 3, 4]);
        assert!(throttles.is_empty());
    }
}

#[test]
fn each_response_admits_two_more_and_an_unused_admission_is_passed_on() {
    let mut throttles = Throttles::default();
    fail(&mut throttles, 0, 0, FailureScope::RateLimit);
    assert!((0..9).all(|group| hold(&mut throttles, 0, group, false) == Some(Wait::RateLimit)));
    assert_eq!(admitted(&mut throttles, 1), [0]);
    throttles.remove(at(1), DeliveryId(0));
    assert_eq!(admitted(&mut throttles, 1), [1]);
    throttles.on_response(at(1), DeliveryId(1), &target(1));
    assert_eq!(admitted(&mut throttles, 1), [2, 3]);
}

#[test]
fn any_refusal_during_the_recovery_starts_a_new_pause() {
    let mut throttles = Throttles::default();
    fail(&mut throttles, 0, 0, FailureScope::RateLimit);
    assert!((0..5).all(|group| hold(&mut throttles, 0, group, false).is_some()));
    assert_eq!(admitted(&mut throttles, 1), [0]);
    throttles.on_response(at(1), DeliveryId(0), &target(0));
    fail(&mut throttles, 1, 9, FailureScope::RateLimit);
    assert!(admitted(&mut throttles, 1).is_empty());
    assert_eq!(admitted(&mut throttles, 3), [1]);
}
