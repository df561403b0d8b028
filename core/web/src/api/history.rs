//! History queries: parameters and responses.

#[cfg(test)]
mod tests;

use alloc::{format, string::String, vec::Vec};
use core::time::Duration;

use campana_base::{
    json::{Escape, Json},
    time::{Timestamp, duration, rfc3339::parse_api, zone::LocalZone},
};
use campana_labels::{Regex, quote::quote};
use campana_snapshot::{
    View,
    noise::{self, Clock, Report, ShiftReport},
};
use campana_storage::{
    history::{
        self, Episode, Event, EventKind, FileSpan, HistoryFilter, KINDS, RecordedHistory,
        StoredHistory, bundle, episode_json, files_until, gaps_json,
        on_call::{
            ACKNOWLEDGEMENT_KIND, AnyEvent, COVERAGE_KIND, ESCALATION_KIND, IGNORED_REPLY_KIND,
            OVERRIDE_KIND, PAGE_CHANGE_KIND, PAGE_KIND,
        },
    },
    persist::LazyFile,
};

use super::{params::Params, response::Response};

/// Maximum history events per response; older ones are requested with `skip`.
pub(crate) const HISTORY_EVENTS_MAX: usize = 10_000;

/// Maximum bytes of the events or episodes in a response. Older ones are left out, and `unread`
/// says so.
const LIST_BYTES_MAX: usize = 8 << 20;

/// An absolute time, or a duration before now.
#[derive(Clone, Copy, Debug)]
enum TimeSpec {
    At(Timestamp),
    Ago(Duration),
}

/// The kind of result that a history query requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Resource {
    Events,
    Problems,
    /// The raw history files.
    Files,
    Report,
    Shifts,
}

impl Resource {
    const fn is_report(self) -> bool {
        matches!(self, Self::Report | Self::Shifts)
    }
}

/// A history query.
#[derive(Clone, Debug)]
pub(super) struct HistoryQuery {
    resource: Resource,
    since: TimeSpec,
    until: Option<TimeSpec>,
    history_filter: HistoryFilter,
    /// The time zone that defines night hours in a report, unless it is the server's.
    zone: Option<LocalZone>,
    format: ReportFormat,
}

#[derive(Clone, Copy, Debug)]
enum ReportFormat {
    Json,
    Csv,
    Text,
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

/// The items of a response as JSON, newest first.
#[derive(Default)]
struct List {
    items: Vec<String>,
    bytes: usize,
}

impl List {
    /// Adds an item of at least `bytes_min` bytes, and returns whether it fits.
    fn push(&mut self, bytes_min: usize, write: impl FnOnce(&mut Json)) -> bool {
        let mut json = Json::new(Escape::Separators);
        if self.bytes + bytes_min <= LIST_BYTES_MAX {
            write(&mut json);
        }
        self.bytes += json.text.len().max(bytes_min);
        if !self.is_cut() {
            self.items.push(json.text.as_str().into());
        }
        !self.is_cut()
    }

    const fn is_cut(&self) -> bool {
        self.bytes > LIST_BYTES_MAX
    }

    /// Writes the items under a key, and the field `unread`.
    fn write(self, json: &mut Json, key: &str, mut unread: Vec<String>) {
        if self.is_cut() {
            unread.push(format!(
                "the result is incomplete: older {key} exceed the response limit of {} MiB; \
                 request them with skip, add a filter, or use campanactl",
                LIST_BYTES_MAX >> 20
            ));
        }
        json.text.reserve(self.bytes.min(LIST_BYTES_MAX) + self.items.len() + 4096);
        json.key(key);
        json.list(self.items, |json, item| json.raw(&item));
        json.texts("unread", unread.iter().map(|problem| &**problem));
    }
}

/// Returns a lower bound on the JSON size of an event. One notification can exceed any limit.
fn event_bytes_min(history: &RecordedHistory, event: &AnyEvent) -> usize {
    let AnyEvent::Event(Event { kind: EventKind::Notification(index), .. }) = event else {
        return 0;
    };
    let alerts = history.notified_alerts(history.notification(*index)).iter();
    alerts.map(|(alert, _)| 60 + history.labels(*alert).as_bytes().len()).sum()
}

/// Writes the newest matching events and the errors of unreadable files. Reads one file at a time,
/// or as much of it as fits, newest first, since most queries need only the last few.
fn events(json: &mut Json, stored: &StoredHistory, mut left: HistoryFilter, until: Timestamp) {
    let (mut list, mut spans, mut unread) = (List::default(), Vec::new(), Vec::new());
    let (mut files, mut end) = (files_until(&stored.files, left.until), usize::MAX);
    let mut skip = core::mem::take(&mut left.skip);
    left.limit = left.limit.saturating_add(skip);
    let mut is_all = true;
    while let Some((file, earlier)) = files.split_last() {
        let (history, start) = stored.read_before(core::slice::from_ref(file), end, &left);
        let Some(start) = start else {
            let next = spans.last().map(|it: &FileSpan| it.loaded_since.unwrap_or(it.began));
            unread.push(StoredHistory::describe_cut(next.unwrap_or(Timestamp::MAX)));
            spans.extend(history.spans().last().cloned().map(|mut span| {
                span.loaded_since = next.or(span.loaded_since);
                span
            }));
            is_all = true;
            break;
        };
        if end == usize::MAX {
            unread.extend_from_slice(history.read_errors());
        } else {
            spans.pop();
        }
        spans.extend_from_slice(history.spans());
        (files, end) = if start == 0 { (earlier, usize::MAX) } else { (files, start) };
        is_all = files.is_empty();
        let events = history.select_any(&left);
        let fits = events.iter().rev().skip(skip).all(|event| {
            list.push(event_bytes_min(&history, event), |json| event.write_json(json, &history))
        });
        (skip, left.limit) = (skip.saturating_sub(events.len()), left.limit - events.len());
        if left.limit == 0 || !fits {
            break;
        }
    }
    spans.reverse();
    list.items.reverse();
    json.object(|json| {
        list.write(json, "events", unread);
        write_gaps(json, &spans, is_all, (left.since, until));
    });
}

/// Writes the gaps of a period. Unless `spans` are those of all files, the limit was reached, and
/// the response only goes back to the first of them.
fn write_gaps(json: &mut Json, spans: &[FileSpan], is_all: bool, period: (Timestamp, Timestamp)) {
    let first = spans
        .first()
        .filter(|_| !is_all)
        .map_or(period.0, |file| file.loaded_since.unwrap_or(file.began));
    gaps_json(json, &history::gaps(spans, period.0.max(first), period.1));
}

/// Returns the latest matching firing episodes, and whether all files were read. An episode that
/// begins within the last files is complete in them, so most queries need only those.
fn problems(
    stored: &StoredHistory,
    history_filter: &HistoryFilter,
) -> (RecordedHistory, Vec<Episode>, bool) {
    let wanted = history_filter.skip.saturating_add(history_filter.limit);
    // A query about a few alerts is fastest in a single pass.
    let mut count = if history_filter.is_about_some() { stored.files.len() } else { 1 };
    loop {
        let mut history = stored.read_last(count, history_filter);
        let cut = history.loaded_since();
        let first = history.events().first().map(|event| event.at);
        let began = cut.or(first).unwrap_or(Timestamp::MAX);
        let all = HistoryFilter { skip: 0, limit: wanted, ..history_filter.clone() };
        let mut problems = history.episodes(&all);
        let is_enough =
            problems.len() == wanted && problems.last().is_none_or(|it| it.starts_at > began);
        if is_enough && cut.is_some() {
            // The cut does not affect the result.
            history.forget_cut();
        }
        let is_all = if cut.is_some() { !is_enough } else { count >= stored.files.len() };
        if is_all || is_enough {
            problems.drain(..history_filter.skip.min(problems.len()));
            return (history, problems, is_all);
        }
        count *= 4;
    }
}

/// Returns the response with the raw files, and the parts of its body.
pub(super) fn download(stored: &StoredHistory) -> (Response, Vec<LazyFile>) {
    let response = Response::empty(200).header("Content-Type", "application/octet-stream");
    (Response { compressible: true, ..response }, bundle::parts(&stored.files))
}

impl HistoryQuery {
    pub(super) fn is_download(&self) -> bool {
        self.resource == Resource::Files
    }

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
            .unwrap_or_else(|| if resource.is_report() { "7d" } else { "24h" }.into());
        let until = last(params, "until");
        let receiver = last(params, "receiver").map(|pattern| {
            Regex::anchored(&pattern).map_err(|e| {
                Response::message(400, &format!("failed to parse receiver param: {e}"))
            })
        });
        let kinds: Vec<String> = params.all("kind").map(String::from).collect();
        let known = [
            &KINDS[..],
            &[
                ACKNOWLEDGEMENT_KIND,
                COVERAGE_KIND,
                IGNORED_REPLY_KIND,
                ESCALATION_KIND,
                OVERRIDE_KIND,
                PAGE_KIND,
                PAGE_CHANGE_KIND,
            ],
        ]
        .concat();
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
        let of_report = |name| last(params, name).filter(|_| resource.is_report());
        let name = of_report("timezone").unwrap_or_default();
        let zone = LocalZone::parse(&name).ok_or_else(|| {
            let text =
                format!("timezone in query must be a name such as Asia/Tokyo: {}", quote(&name));
            Response::error(422, 601, &text)
        })?;
        let format = match of_report("format").as_deref() {
            None | Some("json") => ReportFormat::Json,
            Some("csv") => ReportFormat::Csv,
            Some("text") => ReportFormat::Text,
            Some(other) => {
                let text = format!("format in query must be json, csv or text: {}", quote(other));
                return Err(Response::error(422, 601, &text));
            }
        };
        Ok(Self {
            resource,
            zone: (!name.is_empty()).then_some(zone),
            format,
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
        let compares = self.resource == Resource::Report;
        if compares { noise::needed_since(since, until) } else { since }
    }

    /// Returns the end of the period, which is never in the future.
    fn end(&self, now: Timestamp) -> Timestamp {
        self.until.map_or(now, |until| until.resolve(now).min(now))
    }

    fn report(&self, stored: &StoredHistory, view: &View, now: Timestamp) -> Response {
        let period = (self.since.resolve(now), self.end(now));
        if period.0 >= period.1 {
            return Response::error(
                422,
                601,
                "since in query must be before until, and in the past",
            );
        }
        let history =
            stored.read(&HistoryFilter { until: Some(period.1), ..HistoryFilter::default() });
        let zone = self.zone.as_ref().unwrap_or(&view.config.local);
        let (clock, config) = (Clock::Zone(zone.clone()), Some(&*view.config));
        let body = if self.resource == Resource::Shifts {
            let report = ShiftReport::new(&[history], period.0..period.1, &clock, config);
            match self.format {
                ReportFormat::Json => report.json(),
                ReportFormat::Csv => report.csv(),
                ReportFormat::Text => report.text(),
            }
        } else {
            let report = Report::new(&history, period, &clock, config);
            match self.format {
                ReportFormat::Json => report.json(),
                ReportFormat::Csv => report.csv(),
                ReportFormat::Text => report.text(self.history_filter.limit),
            }
        };
        let response = match self.format {
            ReportFormat::Json => Response::json(200, body),
            ReportFormat::Csv => {
                Response::empty(200).header("Content-Type", "text/csv; charset=utf-8").body(body)
            }
            ReportFormat::Text => Response::text(200, body),
        };
        Response { compressible: true, ..response }
    }

    /// Builds the response from the history files of the period.
    pub(super) fn respond(&self, stored: &StoredHistory, view: &View, now: Timestamp) -> Response {
        if self.resource.is_report() {
            return self.report(stored, view, now);
        }
        if self.is_download() {
            let (response, parts) = download(stored);
            return match parts.iter().map(LazyFile::read_all).collect::<Result<Vec<_>, _>>() {
                Ok(parts) => Response { body: parts.concat(), ..response },
                Err(e) => Response::message(500, &format!("history cannot be read: {e}")),
            };
        }
        let since = self.since.resolve(now);
        let until = self.until.map(|until| until.resolve(now));
        let history_filter = HistoryFilter { since, until, ..self.history_filter.clone() };
        let mut json = Json::new(Escape::Separators);
        if self.resource == Resource::Problems {
            let (history, problems, is_all) = problems(stored, &history_filter);
            let mut list = List::default();
            for episode in &problems {
                if !list.push(0, |json| episode_json(json, &history, episode)) {
                    break;
                }
            }
            json.object(|json| {
                list.write(json, "problems", history.read_errors().to_vec());
                write_gaps(json, history.spans(), is_all, (since, self.end(now)));
            });
        } else {
            events(&mut json, stored, history_filter, self.end(now));
        }
        Response { compressible: true, ..Response::json(200, json.text) }
    }
}
