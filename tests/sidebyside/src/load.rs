//! The benchmark workload: alerts of a realistic size, and silences.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use campana_core::{
    nflog,
    time::{Stamp, Timestamp, rfc3339::write_millis},
};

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

type Pairs<const N: usize> = [(&'static str, String); N];

/// Returns an alert's ten labels and its two annotations of 100 bytes.
pub(super) fn texts(n: usize, groups: Groups) -> (Pairs<10>, Pairs<2>) {
    let group = match groups {
        Groups::Some(count) => n % count,
        Groups::Each => n,
    };
    let tail = "for ten minutes, which is above the objective of this service; see the run book";
    let labels = [
        ("alertname", format!("HighRequestLatency{group:07}")),
        ("cluster", "prod-eu-west-1".into()),
        ("container", "frontend".into()),
        ("endpoint", "http-metrics".into()),
        ("instance", format!("10.{}.{}.{}:9100", n >> 16 & 255, n >> 8 & 255, n & 255)),
        ("job", "kubernetes-pods".into()),
        ("namespace", "checkout".into()),
        ("pod", format!("{POD_PREFIX}{n:08}")),
        ("service", format!("service-{:04}", group % 500)),
        ("severity", "warning".into()),
    ];
    let annotations = [
        ("description", format!("latency of {n:08} {tail}{:.<3}", "")),
        ("summary", format!("requests to {n:08} {tail}")),
    ];
    (labels, annotations)
}

/// Returns the POST bodies for the alerts `from..to`, [`BATCH`] per body, with the end time `ends`.
pub(super) fn alerts(from: usize, to: usize, groups: Groups, ends: &str) -> Vec<Vec<u8>> {
    since(from, to, groups, &before_now(Duration::from_secs(60)), ends)
}

/// As [`alerts`], with a start time.
pub(super) fn since(
    from: usize,
    to: usize,
    groups: Groups,
    starts: &str,
    ends: &str,
) -> Vec<Vec<u8>> {
    let numbers: Vec<usize> = (from..to).collect();
    numbers.chunks(BATCH).map(|part| body(part, groups, starts, ends, "")).collect()
}

/// Returns the POST bodies that resolve these alerts.
pub(super) fn ended(numbers: impl Iterator<Item = usize>, groups: Groups) -> Vec<Vec<u8>> {
    let [starts, ends] = [2000, 1].map(|millis| before_now(Duration::from_millis(millis)));
    let numbers: Vec<usize> = numbers.collect();
    numbers.chunks(BATCH).map(|part| body(part, groups, &starts, &ends, "")).collect()
}

/// As [`alerts`], with an extra label on each, given as `"name":"value",`.
pub(super) fn marked(from: usize, to: usize, ends: &str, label: &str) -> Vec<Vec<u8>> {
    let starts = before_now(Duration::from_secs(60));
    let numbers: Vec<usize> = (from..to).collect();
    let groups = Groups::Some(1000);
    numbers.chunks(BATCH).map(|part| body(part, groups, &starts, ends, label)).collect()
}

fn body(numbers: &[usize], groups: Groups, starts: &str, ends: &str, more: &str) -> Vec<u8> {
    let mut text = String::with_capacity(numbers.len() * 800);
    let mut fill = |numbers: &[usize]| -> std::fmt::Result {
        text.push('[');
        for (place, &n) in numbers.iter().enumerate() {
            let (labels, annotations) = texts(n, groups);
            let comma = if place == 0 { "" } else { "," };
            write!(text, "{comma}{{\"labels\":{{{more}")?;
            for (place, (name, value)) in labels.iter().enumerate() {
                let comma = if place == 0 { "" } else { "," };
                write!(text, "{comma}\"{name}\":\"{value}\"")?;
            }
            text.push_str("},\"annotations\":{");
            for (place, (name, value)) in annotations.iter().enumerate() {
                let comma = if place == 0 { "" } else { "," };
                write!(text, "{comma}\"{name}\":\"{value}\"")?;
            }
            write!(
                text,
                "}},\"startsAt\":\"{starts}\",\"endsAt\":\"{ends}\",\"generatorURL\":\
                 \"http://prometheus.example:9090/graph?g0.expr=latency&g0.tab=1\"}}"
            )?;
        }
        text.push(']');
        Ok(())
    };
    fill(numbers).expect("writing to a string cannot fail");
    text.into_bytes()
}

/// Returns the size of the distinct strings of `count` alerts, a lower bound for their memory.
pub(super) fn distinct_bytes(count: usize, groups: Groups) -> usize {
    let mut seen = BTreeSet::new();
    let mut sum = 0;
    for n in 0..count {
        let (labels, annotations) = texts(n, groups);
        for (_, value) in labels.into_iter().chain(annotations) {
            let length = value.len();
            if seen.insert(value) {
                sum += length;
            }
        }
    }
    sum
}

/// Returns the bodies of silences that match no alert. Each has two matchers, one of them a regular
/// expression.
pub(super) fn silences(from: usize, to: usize) -> Vec<Vec<u8>> {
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
    (from..to).map(silence).collect()
}

/// Returns an Alertmanager notification log file with entries for groups that no longer exist.
/// `notified_at` returns the timestamp of each entry.
pub(super) fn log(records: usize, notified_at: impl Fn(usize) -> SystemTime) -> Vec<u8> {
    let mut file = Vec::new();
    for n in 0..records {
        let key = nflog::Key {
            group_key: format!("{{}}:{{alertname=\"Gone{n:07}\"}}").into(),
            receiver: "team".into(),
            integration: "webhook".into(),
            index: 0,
        };
        let at = timestamp(notified_at(n));
        let until = at + Duration::from_secs(86_400);
        let entry = nflog::Entry::new(at, until, Vec::new(), vec![n as u64], BTreeMap::new());
        nflog::wire::to_wire(&key, &entry).encode(&mut file);
    }
    file
}
