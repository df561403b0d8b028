//! The benchmark workload: alerts of a realistic size, and silences.

use std::{
    ops::Range,
    sync::LazyLock,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use campana_core::time::{Stamp, Timestamp, rfc3339::write_millis};

/// The number of alerts per POST, as in Prometheus.
pub(super) const BATCH: usize = 64;

/// The start of the label `pod`, which the alert's number follows in eight digits.
pub(super) const POD_PREFIX: &str = "frontend-7d9c5b8f4-";

/// How alerts are spread over groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Groups {
    /// This many groups, with the alerts spread evenly.
    Some(usize),
    /// One group per alert.
    Each,
}

/// Returns the RFC 3339 timestamp that lies `span` in the future.
pub(super) fn from_now(span: Duration) -> String {
    at(SystemTime::now() + span)
}

/// Returns the RFC 3339 timestamp that lies `span` in the past.
pub(super) fn before_now(span: Duration) -> String {
    at(SystemTime::now() - span)
}

/// Returns the RFC 3339 timestamp of a time.
pub(super) fn at(time: SystemTime) -> String {
    let mut text = String::new();
    write_millis(&mut text, Stamp::utc(timestamp(time)));
    text
}

fn timestamp(time: SystemTime) -> Timestamp {
    let since = time.duration_since(UNIX_EPOCH).expect("it is after 1970");
    Timestamp::from_parts(since.as_secs() as i64, since.subsec_nanos())
}

/// Returns the POST bodies of alerts that started over a minute ago and fire for another hour.
pub(super) fn alerts(numbers: Range<usize>, groups: Groups) -> Vec<Vec<u8>> {
    // A repeated alert keeps its start time.
    static STARTS: LazyLock<String> = LazyLock::new(|| before_now(Duration::from_secs(60)));
    alerts_since(numbers, groups, STARTS.clone())
}

/// As [`alerts`], with a start time.
pub(super) fn alerts_since(numbers: Range<usize>, groups: Groups, starts: String) -> Vec<Vec<u8>> {
    let times = [starts, from_now(Duration::from_secs(3600))];
    let numbers: Vec<usize> = numbers.collect();
    let batch = |part: &[usize]| body(part.iter().map(|&n| alert(n, groups, &times, 0, "")));
    numbers.chunks(BATCH).map(batch).collect()
}

/// Joins alerts into a POST body.
pub(super) fn body(alerts: impl Iterator<Item = String>) -> Vec<u8> {
    format!("[{}]", alerts.collect::<Vec<_>>().join(",")).into_bytes()
}

/// Returns an alert with ten labels and two annotations of 100 bytes, as JSON. `suffix` is appended
/// to its description.
pub(super) fn alert(
    n: usize,
    groups: Groups,
    [starts, ends]: &[String; 2],
    sender: u32,
    suffix: &str,
) -> String {
    let group = match groups {
        Groups::Some(count) => n % count,
        Groups::Each => n,
    };
    let ([.., a, b, c], service) = (n.to_be_bytes(), group % 500);
    let tail = "for ten minutes, which is above the objective of this service; see the run book";
    format!(
        "{{\"labels\":{{\"alertname\":\"HighRequestLatency{group:07}\",\
         \"cluster\":\"prod-eu-west-1\",\"container\":\"frontend\",\"endpoint\":\"http-metrics\",\
         \"instance\":\"10.{a}.{b}.{c}:9100\",\"job\":\"kubernetes-pods\",\
         \"namespace\":\"checkout\",\"pod\":\"{POD_PREFIX}{n:08}\",\
         \"service\":\"service-{service:04}\",\"severity\":\"warning\"}},\
         \"annotations\":{{\"description\":\"latency of {n:08} {tail}...{suffix}\",\
         \"summary\":\"requests to {n:08} {tail}\"}},\
         \"startsAt\":\"{starts}\",\"endsAt\":\"{ends}\",\"generatorURL\":\
         \"http://prometheus-{sender}.example:9090/graph?g0.expr=latency&g0.tab=1\"}}"
    )
}

/// Returns the bodies of silences that match no alert. Each has two matchers, one of them a regular
/// expression.
pub(super) fn silences(numbers: Range<usize>) -> Vec<Vec<u8>> {
    let starts = before_now(Duration::from_secs(1));
    let ends = from_now(Duration::from_secs(86_400));
    let silence = |n: usize| {
        format!(
            "{{\"matchers\":[{{\"name\":\"alertname\",\"value\":\"DiskFull{n}\",\"isRegex\":false}},\
             {{\"name\":\"instance\",\"value\":\"192.168.{}.{}:.*\",\"isRegex\":true}}],\
             \"startsAt\":\"{starts}\",\"endsAt\":\"{ends}\",\"createdBy\":\"somebody\",\
             \"comment\":\"planned work\"}}",
            n >> 8 & 255,
            n & 255
        )
        .into_bytes()
    };
    numbers.map(silence).collect()
}
