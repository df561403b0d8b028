//! The rate-limited log of refused alerts. Senders log only the status of the response.

use alloc::{string::String, vec::Vec};
use core::{mem, time::Duration};

use super::{Head, Response};
use crate::{event::Event, time::Instant};

/// How long a reason for rejecting alerts is not logged again. Prometheus resends every minute.
const REFUSAL_LOG_WINDOW: Duration = Duration::from_secs(60);

/// Maximum number of distinct reasons for rejecting alerts that are logged per
/// [`REFUSAL_LOG_WINDOW`]. Further ones are only counted.
const REFUSAL_LOG_LINES_MAX: usize = 10;

/// Maximum bytes of a logged rejection reason, and of the sender's name. The rest is truncated.
const REFUSAL_LOG_BYTES_MAX: usize = 512;

/// Decides which refused posts of alerts are logged.
#[derive(Clone, Debug, Default)]
pub struct RefusalLog {
    /// The reasons logged within the last window, each with its time.
    recent: Vec<(Instant, String)>,
    suppressed: u64,
}

impl RefusalLog {
    /// Returns whether `response` refuses a post of alerts or a beat. Any prefix and API v1 count,
    /// since a wrong URL is a common cause.
    pub fn applies(head: &Head<'_>, response: &Response) -> bool {
        (400..500).contains(&response.status)
            && head.method == "POST"
            && head.raw_path().trim_end_matches('/').rsplit_once("/api/").is_some_and(
                |(_, path)| {
                    matches!(path, "v1/alerts" | "v2/alerts") || path.starts_with("v2/heartbeats/")
                },
            )
    }

    /// Records a response for which [`applies`](Self::applies) holds, and returns the event to log
    /// unless the rate limit suppresses it.
    pub fn record(&mut self, now: Instant, head: &Head<'_>, response: &Response) -> Option<Event> {
        self.recent.retain(|(at, _)| now.since(*at) < REFUSAL_LOG_WINDOW);
        let err = reason(response);
        let is_repeated = self.recent.iter().any(|(_, logged)| *logged == err);
        if is_repeated || self.recent.len() >= REFUSAL_LOG_LINES_MAX {
            self.suppressed += 1;
            return None;
        }
        self.recent.push((now, err.clone()));
        Some(Event::AlertsRefused {
            code: response.status,
            err,
            user_agent: cut(head.header("user-agent").unwrap_or_default()).into(),
            suppressed: mem::take(&mut self.suppressed),
        })
    }
}

/// Returns the message of an error response.
fn reason(response: &Response) -> String {
    let json: serde_json::Value = serde_json::from_slice(&response.body).unwrap_or_default();
    let body = String::from_utf8_lossy(&response.body);
    let message = json.as_str().or_else(|| json["message"].as_str()).unwrap_or(&body);
    // The URL that follows may hold credentials.
    let message = match message.split_once(" of type uri: ") {
        Some((before, _)) => &message[..before.len() + " of type uri".len()],
        None => message,
    };
    // A batch has one line per refused alert, and most are equal.
    let mut lines: Vec<&str> = message.lines().collect();
    lines.sort_unstable();
    lines.dedup();
    cut(&lines.join("; ")).into()
}

fn cut(text: &str) -> &str {
    &text[..text.floor_char_boundary(REFUSAL_LOG_BYTES_MAX)]
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use super::*;

    const HEAD: Head<'static> = Head { method: "POST", target: "/api/v2/alerts", headers: &[] };

    #[test]
    fn reasons_are_logged_once_per_window_and_the_rest_is_counted() {
        let mut log = RefusalLog::default();
        let mut record = |at: Instant, message: &str| match log.record(
            at,
            &HEAD,
            &Response::message(400, message),
        )? {
            Event::AlertsRefused { err, suppressed, .. } => Some((err, suppressed)),
            event => panic!("{event:?}"),
        };
        let start = Instant::from_nanos(0);
        assert_eq!(record(start, "a\nb\na"), Some(("a; b".into(), 0)));
        assert_eq!(record(start, "b\na"), None);
        assert_eq!(record(start, "c"), Some(("c".into(), 1)));
        let logged = (0..100).filter_map(|n| record(start, &format!("{n}"))).count();
        assert_eq!(logged, REFUSAL_LOG_LINES_MAX - 2);
        assert_eq!(record(start + REFUSAL_LOG_WINDOW, "c"), Some(("c".into(), 92)));
    }

    #[test]
    fn long_reasons_are_cut_between_characters() {
        let reason = reason(&Response::error(400, 400, &"€".repeat(1000)));
        assert_eq!(reason, "€".repeat(REFUSAL_LOG_BYTES_MAX / 3));
    }
}
