//! The wait between two attempts.

use core::time::Duration;

use campana_base::rng::Rng;

/// The first wait, before jitter. Alertmanager's value.
const FIRST: Duration = Duration::from_millis(500);
/// The multiplier for each further wait. Alertmanager's value.
const FACTOR: f64 = 1.5;
/// The longest wait, also after `Retry-After` on a response that is not a rate limit: a receiver
/// that is back gets every pending notification within ten seconds.
pub(crate) const RETRY_WAIT_MAX: Duration = Duration::from_secs(9);
/// The longest wait while the endpoint is down. Only a few notifications retry at this rate: with
/// more, the circuit breaker paces them.
pub(super) const ENDPOINT_WAIT_MAX: Duration = Duration::from_secs(4);
/// The longest wait for a rate limit, whatever `Retry-After` says.
pub(crate) const RATE_LIMIT_WAIT_MAX: Duration = Duration::from_secs(60);

/// Returns the wait after attempt number `attempt` (from 1), counted from that attempt's start:
/// `500 ms × 1.5^(attempt−1)` ± 50 %, and at most 80 to 100 % of `max`.
pub(super) fn wait(attempt: u32, max: Duration, rng: &mut Rng) -> Duration {
    let jitter = rng.next_unit();
    let wait =
        (1..attempt.min(10)).fold(FIRST.mul_f64(0.5 + jitter), |wait, _| wait.mul_f64(FACTOR));
    wait.min(max.mul_f64(0.8 + 0.2 * jitter))
}

#[cfg(test)]
mod tests {
    use campana_base::rng::{Seed, Stream};

    use super::*;

    #[test]
    fn waits_grow_to_nine_seconds_within_their_jitter() {
        let mut rng = Rng::new(Seed::from_number(1), Stream::Delivery);
        for _ in 0..100 {
            let first = wait(1, RETRY_WAIT_MAX, &mut rng).as_secs_f64();
            assert!((0.25..0.75).contains(&first), "{first}");
            let late = wait(500, RETRY_WAIT_MAX, &mut rng).as_secs_f64();
            assert!((7.2..=9.0).contains(&late), "{late}");
        }
    }
}
