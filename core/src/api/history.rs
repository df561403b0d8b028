//! History queries: parameters and responses.

use alloc::{format, string::String, vec::Vec};
use core::time::Duration;

use super::{params::Params, response::Response};
use crate::{
    history::{
        self, Episode, FileSpan, HistoryFilter, KINDS, RecordedHistory, bundle, episode_json,
        gaps_json,
        on_call::{ACKNOWLEDGEMENT_KIND, AnyEvent, COVERAGE_KIND},
    },
    label::{Regex, quote::quote},
    time::{Timestamp, duration, rfc3339::parse_api, zone::LocalZone},
    view::{
        View,
        noise::{self, Clock, Report},
    },
    wire::json::{Escape, Json},
};

/// Maximum history events per response; older ones are requested with `skip`.
pub const HISTORY_EVENTS_MAX: usize = 10_000;

/// An absolute time, or a duration before now.
#[derive(Clone, Copy, Debug)]
enum TimeSpec {
    At(Timestamp),
    Ago(Duration),
}

/// The kind of result that a history query requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Resource {
    Events,
    Problems,
    /// The raw history files.
    Files,
    Report,
}

/// A history query.
#[derive(Clone, Debug)]
pub(super) struct HistoryQuery {
    resource: Resource,
    since: TimeSpec,
    until: Option<TimeSpec>,
    history_filter: HistoryFilter,
    /// The time zone that defines night hours in a report.
    zone: LocalZone,
    is_csv: bool,
}

impl TimeSpec {
    fn read(name: &str, text: &str) -> Result<Self, Response> {
        if let Ok(at) = parse_api(text) {
            return Ok(Self::At(at.at));
        }
        duration::parse_prometheus(text).map(Self::Ago).map_err(|_| {
            let text = format!(
                "{name} in query must be a duration such as 24h, or a timestamp such as \
                 2026-01-31T18:00:00Z: {}",
                quote(text)
            );
            Response::error(422, 601, &text)
        })
    }

    fn resolve(self, now: Timestamp) -> Timestamp {
        match self {
            Self::At(at) => at,
            Self::Ago(span) => now - span,
        }
    }
}

/// Writes the newest matching events and the errors of unreadable files. Reads the files one at a
/// time, newest first, since most queries need only the last few.
fn events(
    json: &mut Json,
    files: Vec<(String, Vec<u8>)>,
    history_filter: HistoryFilter,
    until: Timestamp,
) {
    let (mut spans, total) = (Vec::new(), files.len());
    let skip = history_filter.skip;
    let wanted = skip.saturating_add(history_filter.limit);
    let mut unread = Vec::new();
    let mut found: Vec<(RecordedHistory, Vec<AnyEvent>)> = Vec::new();
    let mut count = 0;
    let mut read = 0;
    for file in files.into_iter().rev() {
        read += 1;
        let mut history = RecordedHistory::read_about(Vec::from([file]), &history_filter);
        unread.append(&mut history.problems);
        spans.append(&mut history.spans);
        let left = HistoryFilter { skip: 0, limit: wanted - count, ..history_filter.clone() };
        let events = history.select_any(&left);
        count += events.len();
        if !events.is_empty() {
            found.push((history, events));
        }
        if count == wanted {
            break;
        }
    }
    spans.reverse();
    // The newest ones, which are skipped, come last.
    let shown = count.saturating_sub(skip);
    let all =
        found.iter().rev().flat_map(|(history, events)| events.iter().map(move |it| (history, it)));
    json.object(|json| {
        json.key("events");
        json.list(all.take(shown), |json, (history, it)| it.write_json(json, history));
        json.texts("unread", unread.iter().map(|problem| &**problem));
        write_gaps(json, &spans, read == total, (history_filter.since, until));
    });
}

/// Writes the gaps of a period. Unless `spans` are those of all files, the limit was reached, and
/// the response only goes back to the first of them.
fn write_gaps(json: &mut Json, spans: &[FileSpan], is_all: bool, period: (Timestamp, Timestamp)) {
    let first = spans.first().filter(|_| !is_all).map_or(period.0, |file| file.began);
    gaps_json(json, &history::gaps(spans, period.0.max(first), period.1));
}

/// Returns the latest matching firing episodes, and whether all files were read. An episode that
/// begins within the last files is complete in them, so most queries need only those.
fn problems(
    mut files: Vec<(String, Vec<u8>)>,
    history_filter: &HistoryFilter,
) -> (RecordedHistory, Vec<Episode>, bool) {
    let wanted = history_filter.skip.saturating_add(history_filter.limit);
    // A query about a few alerts is fastest in a single pass.
    let mut count = if history_filter.is_about_some() { files.len() } else { 1 };
    loop {
        let is_all = count >= files.len();
        let last = if is_all {
            core::mem::take(&mut files)
        } else {
            files[files.len() - count..].to_vec()
        };
        let history = RecordedHistory::read_about(last, history_filter);
        let began = history.events.first().map_or(i64::MAX, |event| event.at);
        if is_all {
            let problems = history.problems(history_filter);
            return (history, problems, true);
        }
        let all = HistoryFilter { skip: 0, limit: wanted, ..history_filter.clone() };
        let mut problems = history.problems(&all);
        if problems.len() == wanted && problems.last().is_none_or(|it| it.starts_at > began) {
            problems.drain(..history_filter.skip);
            return (history, problems, false);
        }
        count *= 4;
    }
}

impl HistoryQuery {
    /// Parses the query parameters.
    pub(super) fn read(params: &mut Params, resource: Resource) -> Result<Self, Response> {
        let last = |params: &Params, name: &str| {
            params.all(name).last().filter(|text| !text.is_empty()).map(String::from)
        };
        let number = |params: &Params, name: &str, default: usize| match last(params, name) {
            None => Ok(default),
            Some(text) => text.parse().map_err(|_| {
                let text = format!("{name} in query must be a number: {}", quote(&text));
                Response::error(422, 601, &text)
            }),
        };
        let since = last(params, "since")
            .unwrap_or_else(|| if resource == Resource::Report { "7d" } else { "24h" }.into());
        let until = last(params, "until");
        let receiver = last(params, "receiver").map(|pattern| {
            Regex::anchored(&pattern).map_err(|e| {
                Response::message(400, &format!("failed to parse receiver param: {e}"))
            })
        });
        let kinds: Vec<String> = params.all("kind").map(String::from).collect();
        let known = [&KINDS[..], &[ACKNOWLEDGEMENT_KIND, COVERAGE_KIND]].concat();
        if let Some(kind) = kinds.iter().find(|kind| !known.contains(&kind.as_str())) {
            let known = known.join(", ");
            let text = format!("kind in query must be one of {known}: {}", quote(kind));
            return Err(Response::error(422, 601, &text));
        }
        let fingerprint = last(params, "fingerprint").map(|text| {
            u64::from_str_radix(&text, 16).map_err(|_| {
                let text = format!(
                    "fingerprint in query must be 1 to 16 hexadecimal digits: {}",
                    quote(&text)
                );
                Response::error(422, 601, &text)
            })
        });
        let words = last(params, "q").unwrap_or_default().to_lowercase();
        let of_report = |name| last(params, name).filter(|_| resource == Resource::Report);
        let zone = of_report("timezone").unwrap_or_default();
        let zone = LocalZone::parse(&zone).ok_or_else(|| {
            let text =
                format!("timezone in query must be a name such as Asia/Tokyo: {}", quote(&zone));
            Response::error(422, 601, &text)
        })?;
        let is_csv = match of_report("format").as_deref() {
            None | Some("json") => false,
            Some("csv") => true,
            Some(other) => {
                let text = format!("format in query must be json or csv: {}", quote(other));
                return Err(Response::error(422, 601, &text));
            }
        };
        Ok(Self {
            resource,
            zone,
            is_csv,
            since: TimeSpec::read("since", &since)?,
            until: until.map(|text| TimeSpec::read("until", &text)).transpose()?,
            history_filter: HistoryFilter {
                receiver: receiver.transpose()?,
                words: words.split_whitespace().map(String::from).collect(),
                kinds,
                fingerprint: fingerprint.transpose()?,
                skip: number(params, "skip", 0)?,
                limit: number(params, "limit", HISTORY_EVENTS_MAX / 10)?.min(HISTORY_EVENTS_MAX),
                matchers: params.matchers("filter", "")?,
                ..HistoryFilter::default()
            },
        })
    }

    /// Returns the earliest time for which history files are needed.
    pub(super) fn since(&self, now: Timestamp) -> Timestamp {
        let (since, until) = (self.since.resolve(now), self.end(now));
        if self.resource == Resource::Report { noise::needed_since(since, until) } else { since }
    }

    /// Returns the end of the period, which is never in the future.
    fn end(&self, now: Timestamp) -> Timestamp {
        self.until.map_or(now, |until| until.resolve(now).min(now))
    }

    fn report(&self, files: Vec<(String, Vec<u8>)>, view: &View, now: Timestamp) -> Response {
        let period = (self.since.resolve(now), self.end(now));
        if period.0 >= period.1 {
            return Response::error(
                422,
                601,
                "since in query must be before until, and in the past",
            );
        }
        let history = RecordedHistory::read_about(
            files,
            &HistoryFilter { until: Some(period.1), ..HistoryFilter::default() },
        );
        let report =
            Report::new(&history, period, &Clock::Zone(self.zone.clone()), Some(&view.config));
        let response = if self.is_csv {
            let response = Response::empty(200).header("Content-Type", "text/csv; charset=utf-8");
            Response { body: report.csv().into_bytes(), ..response }
        } else {
            Response::json(200, report.json())
        };
        Response { compressible: true, ..response }
    }

    /// Builds the response from the history files of the period.
    pub(super) fn respond(
        &self,
        files: Vec<(String, Vec<u8>)>,
        view: &View,
        now: Timestamp,
    ) -> Response {
        if self.resource == Resource::Report {
            return self.report(files, view, now);
        }
        if self.resource == Resource::Files {
            let response = Response::empty(200).header("Content-Type", "application/octet-stream");
            return Response { body: bundle::pack(&files), compressible: true, ..response };
        }
        let since = self.since.resolve(now);
        let until = self.until.map(|until| until.resolve(now));
        let history_filter = HistoryFilter { since, until, ..self.history_filter.clone() };
        let mut json = Json::new(Escape::Separators);
        if self.resource == Resource::Problems {
            let (history, problems, is_all) = problems(files, &history_filter);
            json.object(|json| {
                json.key("problems");
                json.list(problems, |json, it| episode_json(json, &history, &it));
                json.texts("unread", history.problems.iter().map(|problem| &**problem));
                write_gaps(json, &history.spans, is_all, (since, self.end(now)));
            });
        } else {
            events(&mut json, files, history_filter, self.end(now));
        }
        Response { compressible: true, ..Response::json(200, json.text) }
    }
}
