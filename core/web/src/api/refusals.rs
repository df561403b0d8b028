//! The rate-limited log of refused alerts. Senders log only the status of the response.

pub(super) mod challenges;

use alloc::{format, string::String, vec::Vec};
use core::{mem, time::Duration};

use campana_base::{event::Event, time::Instant};
use campana_client::secret::MASK;
use campana_config::access::Permission;

use super::{Head, Response, head::parse_query, previews::is_preview};

/// How long a reason for rejecting alerts is not logged again. Prometheus resends every minute.
const REFUSAL_LOG_WINDOW: Duration = Duration::from_secs(60);

/// Maximum number of distinct reasons for rejecting alerts that are logged per
/// [`REFUSAL_LOG_WINDOW`]. Further ones are only counted.
const REFUSAL_LOG_LINES_MAX: usize = 10;

/// Maximum bytes of a logged rejection reason, and of the sender's name. The rest is truncated.
const REFUSAL_LOG_BYTES_MAX: usize = 512;

/// Maximum bytes that are logged of a heartbeat's name, and of each name and value of its labels.
const LABEL_BYTES_MAX: usize = 100;

/// A refused sender may have put its credentials into the query, under a name with such a part.
const SECRET_NAMES: [&str; 10] =
    ["auth", "bearer", "cred", "jwt", "key", "pass", "pw", "secret", "sig", "token"];

const HEARTBEATS: &str = "v2/heartbeats/";

/// Decides which refused posts of alerts are logged.
#[derive(Clone, Debug, Default)]
pub struct RefusalLog {
    /// The reasons logged within the last window, each with its time.
    recent: Vec<(Instant, String)>,
    suppressed: u64,
}

impl RefusalLog {
    /// Returns whether `response` refuses a post of alerts or a beat. Any prefix and API v1 count,
    /// since a wrong URL is a common cause. A link preview is not a beat.
    pub fn applies(head: &Head<'_>, response: &Response) -> bool {
        (400..500).contains(&response.status)
            && match api_path(head) {
                "v1/alerts" | "v2/alerts" => head.method == "POST",
                path => {
                    path.starts_with(HEARTBEATS) && head.method != "OPTIONS" && !is_preview(head)
                }
            }
    }

    /// Returns the permission for a request for which [`applies`](Self::applies) holds.
    pub fn permission(head: &Head<'_>) -> Permission {
        if api_path(head).starts_with(HEARTBEATS) { Permission::Beat } else { Permission::Post }
    }

    /// Records a response for which [`applies`](Self::applies) holds, and returns the event to log
    /// unless the rate limit suppresses it.
    pub fn record(&mut self, now: Instant, head: &Head<'_>, response: &Response) -> Option<Event> {
        self.recent.retain(|(at, _)| now.since(*at) < REFUSAL_LOG_WINDOW);
        let report = describe_report(head);
        // Reports whose labels keep changing must leave room for refused alerts.
        let lines_max = REFUSAL_LOG_LINES_MAX / if report.is_some() { 2 } else { 1 };
        let err = report.unwrap_or_default() + &reason(response);
        let is_repeated = self.recent.iter().any(|(_, logged)| *logged == err);
        if is_repeated || self.recent.len() >= lines_max {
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
    let message = response.loggable_error.as_deref().or_else(|| json.as_str());
    let message = message.or_else(|| json["message"].as_str()).unwrap_or(&body);
    // A batch has one line per refused alert, and most are equal.
    let mut lines: Vec<&str> = message.lines().collect();
    lines.sort_unstable();
    lines.dedup();
    cut(&lines.join("; ")).into()
}

fn api_path<'a>(head: &Head<'a>) -> &'a str {
    head.raw_path().trim_end_matches('/').rsplit_once("/api/").map_or("", |(_, path)| path)
}

/// Names the heartbeat and the labels of a job's report, as the start of its error.
fn describe_report(head: &Head<'_>) -> Option<String> {
    let name = api_path(head).strip_prefix(HEARTBEATS)?;
    let short = |text: &str| {
        format!("{}", text[..text.floor_char_boundary(LABEL_BYTES_MAX)].escape_debug())
    };
    let query = parse_query(head.raw_query().unwrap_or_default());
    let labels = query.iter().map(|(name, value)| {
        let is_secret = SECRET_NAMES.iter().any(|it| name.to_ascii_lowercase().contains(it))
            || value.rsplit_once('@').is_some_and(|(login, _)| login.contains(':'));
        // A second query can have credentials too.
        let value = value.split_inclusive('?').next().unwrap_or_default();
        format!("{}=\"{}\"", short(name), short(if is_secret { MASK } else { value }))
    });
    let labels = Vec::from_iter(labels).join(", ");
    Some(format!("heartbeat {} with {{{}}}: ", short(name), cut(&labels)))
}

fn cut(text: &str) -> &str {
    &text[..text.floor_char_boundary(REFUSAL_LOG_BYTES_MAX)]
}

#[cfg(test)]
mod tests {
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
    fn a_refused_report_is_named_with_its_labels_escaped_and_bounded() {
        let describe = |query: &str| {
            let target = &format!("/api/v2/heartbeats/backup/1?{query}");
            let head = Head { method: "GET", target, headers: &[] };
            assert!(RefusalLog::applies(&head, &Response::empty(400)));
            describe_report(&head).expect("a report")
        };
        assert_eq!(
            describe("host=a%0A%22%1B?Token=hunter2&bearer=x&to=s3://u:p?q@h"),
            r#"heartbeat backup/1 with {host="a\n\"\u{1b}?", bearer="<secret>", to="<secret>"}: "#
        );
        assert!(describe(&"name=€&".repeat(1000)).len() < REFUSAL_LOG_BYTES_MAX + 30);
    }

    #[test]
    fn refused_reports_do_not_hide_refused_alerts() {
        let (mut log, now) = (RefusalLog::default(), Instant::from_nanos(0));
        for n in 0..100 {
            let target = &format!("/api/v2/heartbeats/backup?rid={n}");
            log.record(now, &Head { target, ..HEAD }, &Response::empty(400));
        }
        assert!(log.record(now, &HEAD, &Response::empty(400)).is_some());
    }

    #[test]
    fn long_reasons_are_cut_between_characters() {
        let reason = reason(&Response::error(400, 400, &"€".repeat(1000)));
        assert_eq!(reason, "€".repeat(REFUSAL_LOG_BYTES_MAX / 3));
    }
}
