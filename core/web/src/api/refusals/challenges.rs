//! The beats that were asked for a password, and have not been repeated with one yet.
//!
//! wget sends its password only after a 401. That first response refuses nothing, so it counts only
//! if no request with credentials follows it. Posts of alerts count at once: they all have the same
//! URL, so one Prometheus of a pair would hide that the other has no password.

use alloc::{collections::VecDeque, string::String, vec::Vec};
use core::time::Duration;

use campana_base::time::Instant;

use super::{HEARTBEATS, api_path};
use crate::api::{Head, Response};

/// How long a sender has to repeat its request with credentials. It needs one round trip.
const CHALLENGE_WAIT: Duration = Duration::from_secs(5);

/// Maximum number of open challenges, and maximum bytes of a request's target and `User-Agent`.
/// Beyond either, a challenge counts as a refusal at once.
const CHALLENGES_MAX: usize = 1024;
const CHALLENGE_BYTES_MAX: usize = 4096;

/// The open challenges, oldest first. A restart forgets them.
#[derive(Debug, Default)]
pub struct Challenges(VecDeque<Challenge>);

/// A request without credentials, and the response that asked for them.
#[derive(Debug)]
pub struct Challenge {
    at: Instant,
    method: String,
    target: String,
    user_agent: String,
    body: Vec<u8>,
}

impl Challenges {
    /// Returns whether no challenge is open.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Keeps a refusal if it is a challenge, and returns whether it did.
    pub fn open(&mut self, now: Instant, head: &Head<'_>, response: &Response) -> bool {
        let asks_for_password = response.status == 401
            && response.headers.iter().any(|(name, value)| {
                name.eq_ignore_ascii_case("www-authenticate") && value.starts_with("Basic")
            });
        let bytes = head.target.len() + user_agent(head).len();
        let has_room = self.0.len() < CHALLENGES_MAX && bytes <= CHALLENGE_BYTES_MAX;
        let is_beat = api_path(head).starts_with(HEARTBEATS);
        if !is_beat || !asks_for_password || has_credentials(head) || !has_room {
            return false;
        }
        self.0.push_back(Challenge {
            at: now,
            method: head.method.into(),
            target: head.target.into(),
            user_agent: user_agent(head).into(),
            body: response.body.clone(),
        });
        true
    }

    /// Closes the challenge that a request answers, if any. A wrong password is a refusal of its
    /// own. Each request closes only one, so that it cannot hide a sender that has no password.
    pub fn on_request(&mut self, head: &Head<'_>) {
        let is_answered = |challenge: &Challenge| {
            challenge.target == head.target
                && challenge.method == head.method
                && challenge.user_agent == user_agent(head)
        };
        if has_credentials(head)
            && let Some(newest) = self.0.iter().rposition(is_answered)
        {
            self.0.remove(newest);
        }
    }

    /// Takes a challenge that was not answered in time.
    pub fn pop_expired(&mut self, now: Instant) -> Option<Challenge> {
        self.0.pop_front_if(|challenge| now.since(challenge.at) >= CHALLENGE_WAIT)
    }
}

impl Challenge {
    /// Passes the request and its response to `report`, as far as they were kept.
    pub fn report(self, report: impl FnOnce(&Head<'_>, &Response)) {
        let headers = [("user-agent", self.user_agent.as_str())];
        let head = Head { method: &self.method, target: &self.target, headers: &headers };
        report(&head, &Response { body: self.body, ..Response::empty(401) });
    }
}

fn has_credentials(head: &Head<'_>) -> bool {
    head.header("authorization").is_some()
}

fn user_agent<'a>(head: &Head<'a>) -> &'a str {
    head.header("user-agent").unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use core::iter;

    use super::*;

    const START: Instant = Instant::from_nanos(0);
    const BARE: Head<'static> =
        Head { method: "GET", target: "/api/v2/heartbeats/a", headers: &[("User-Agent", "Wget")] };
    const WITH_PASSWORD: Head<'static> =
        Head { headers: &[("User-Agent", "Wget"), ("Authorization", "Basic eDp5")], ..BARE };

    fn challenge() -> Response {
        Response::empty(401).header("WWW-Authenticate", "Basic")
    }

    fn count_expired(challenges: &mut Challenges, now: Instant) -> usize {
        iter::from_fn(|| challenges.pop_expired(now)).count()
    }

    #[test]
    fn a_challenge_counts_unless_the_same_request_follows_with_credentials() {
        for (next, unanswered) in [
            (WITH_PASSWORD, 1),
            (BARE, 2),
            (Head { method: "POST", ..WITH_PASSWORD }, 2),
            (Head { target: "/api/v2/heartbeats/b", ..WITH_PASSWORD }, 2),
            (Head { headers: &WITH_PASSWORD.headers[1..], ..BARE }, 2),
        ] {
            let mut challenges = Challenges::default();
            assert!(challenges.open(START, &BARE, &challenge()));
            assert!(challenges.open(START, &BARE, &challenge()));
            challenges.on_request(&next);
            assert_eq!(count_expired(&mut challenges, START + CHALLENGE_WAIT / 2), 0);
            assert_eq!(count_expired(&mut challenges, START + CHALLENGE_WAIT), unanswered);
        }
    }

    #[test]
    fn other_refusals_count_at_once() {
        let mut challenges = Challenges::default();
        assert!(!challenges.open(START, &WITH_PASSWORD, &challenge()));
        assert!(!challenges.open(START, &BARE, &Response::empty(401)));
        assert!(!challenges.open(START, &BARE, &Response::empty(404)));
        assert!(!challenges.open(START, &Head { target: "/api/v2/alerts", ..BARE }, &challenge()));
        let kept = (0..2 * CHALLENGES_MAX).filter(|_| challenges.open(START, &BARE, &challenge()));
        assert_eq!(kept.count(), CHALLENGES_MAX);
    }
}
