//! `heartbeats`: signals whose absence raises an alert.

use alloc::{collections::BTreeSet, format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_client::schema::{Context, keys, read_duration};
use campana_labels::{Labels, Matcher, Matchers, Op, job_output::OUTPUT_ANNOTATION};
use campana_model::{
    interval::{Location, parse_location},
    on_call::{
        Heartbeat, Heartbeats, JobSchedule, Period,
        heartbeat::{ALERT_NAME, NAME_LABEL},
        job_result::ResultTexts,
    },
};
use campana_yaml::{Abort, Cursor};

use super::{name, schedules::read_zone};
use crate::raw::fields::{add_matchers, text_map};

/// Maximum number of heartbeats, each label set of `expect` counted as one. Each has a record that
/// all members store. A configuration with more is rejected.
const HEARTBEATS_MAX: usize = 10_000;

/// How long after a scheduled time the beat may come, unless `grace` is set.
const GRACE_DEFAULT: Duration = Duration::from_secs(3600);

pub(super) fn read(at: &Cursor<'_>, context: &Context<'_>) -> Result<Heartbeats, Abort> {
    let (mut all, mut names) = (Vec::new(), BTreeSet::new());
    at.items(|_, at| add_entry(&at, context, &mut names, &mut all))?;
    Ok(Heartbeats::new(all))
}

keys! {
    /// A signal that must arrive regularly. A beat is `POST /api/v2/heartbeats/NAME`, or the post
    /// of a matching firing alert.
    pub(super) HeartbeatKey as "heartbeat" {
        /// Unique name, which is the value of the label `heartbeat` of the alert.
        Name = "name": "string" => required(),
        /// Matchers that select the alerts whose posts are beats. Without them, no alert is a beat.
        Matchers = "matchers": ["matcher"],
        /// Label sets, such as `{cluster: eu}`, of which each needs its own beats and has its own
        /// alert.
        Expect = "expect": [{"string"}],
        /// Longest time between two beats. Cannot be 0. `matchers` need it or `schedule`. Without
        /// either, only a reported failure raises the alert.
        Timeout = "timeout": "duration" => or_derived("none"),
        /// When the job runs, as five cron fields such as `'30 2 * * 1-5'`, or a shorthand such as
        /// `'@daily'`. Replaces `timeout`.
        Schedule = "schedule": "string",
        /// IANA time zone of `schedule`, such as `Europe/Berlin`.
        Location = "location": "string" => or_derived("UTC"),
        /// How long after a time of `schedule` the beat may come. Cannot be 0.
        Grace = "grace": "duration" => or_derived("1h"),
        /// Further labels of the alert, such as `severity`.
        Labels = "labels": {"string"},
        /// Further annotations of the alert, such as `runbook_url`. A `summary` or `description`
        /// precedes campana's own.
        Annotations = "annotations": {"string"},
        /// Case-sensitive strings, of which a request must have one in its body or query to be a
        /// beat. None can be empty.
        SuccessText = "success_text": ["string"],
        /// Case-sensitive strings that make a request a failure if its body or query has one, also
        /// beside a `success_text`. None can be empty.
        FailureText = "failure_text": ["string"],
        /// Whether the alert of a failure has the last 1,000 characters of the report's body, as
        /// the annotation `output`. Everybody who gets or reads the alert sees them.
        IncludeOutput = "include_output": "boolean" => or(false),
    }
}

/// The keys that say when beats are due.
#[derive(Default)]
struct Timing {
    timeout: Option<Duration>,
    schedule: Option<String>,
    location: Option<Location>,
    grace: Option<Duration>,
}

impl Timing {
    /// Returns the period of the entry `at`, or what is wrong with its keys.
    fn period(self, at: &Cursor<'_>, name: &str) -> Result<Period, Abort> {
        let Some(expression) = self.schedule else {
            if self.location.is_some() || self.grace.is_some() {
                return Err(at.fail(format!(
                    "location and grace need a schedule in heartbeat {name:?}; add one, or remove \
                     them and include the grace in timeout"
                )));
            }
            return Ok(self.timeout.map_or(Period::Switch, Period::Timeout));
        };
        if self.timeout.is_some() {
            return Err(at.fail(format!(
                "heartbeat {name:?} has both schedule and timeout; remove one, and use grace for \
                 the time that a scheduled job may take"
            )));
        }
        let location =
            self.location.unwrap_or_else(|| parse_location("UTC").expect("UTC is a time zone"));
        match JobSchedule::new(&expression, location, self.grace.unwrap_or(GRACE_DEFAULT)) {
            Ok(schedule) => Ok(Period::Schedule(schedule.into())),
            Err(error) => Err(
                at.fail(format!("invalid schedule {expression:?} in heartbeat {name:?}: {error}"))
            ),
        }
    }
}

/// Adds the heartbeats of one entry, each with the matchers that its beats satisfy.
fn add_entry(
    at: &Cursor<'_>,
    context: &Context<'_>,
    names: &mut BTreeSet<Arc<str>>,
    all: &mut Vec<(Heartbeat, Matchers)>,
) -> Result<(), Abort> {
    let (mut name, mut labels, mut annotations) = (None, Labels::empty(), Labels::empty());
    let mut timing = Timing::default();
    let (mut matchers, mut sets) = (Vec::new(), Vec::new());
    let (mut texts, mut includes_output) = (ResultTexts::default(), false);
    let before = at.complaints();
    at.section(|key: HeartbeatKey, at| {
        match key {
            HeartbeatKey::Name => name = name::read(&at, "heartbeat", names)?,
            HeartbeatKey::Matchers => add_matchers(&mut matchers, &at, context)?,
            HeartbeatKey::Expect => sets = read_expect(&at, context)?,
            HeartbeatKey::Labels => labels = read_labels(&at, context)?,
            HeartbeatKey::SuccessText => texts.success = read_texts(&at, key.as_str())?,
            HeartbeatKey::FailureText => texts.failure = read_texts(&at, key.as_str())?,
            HeartbeatKey::IncludeOutput => includes_output = at.boolean().unwrap_or_default(),
            HeartbeatKey::Annotations => annotations = read_annotations(&at, context)?,
            HeartbeatKey::Timeout => timing.timeout = read_wait(&at, key.as_str())?,
            HeartbeatKey::Schedule => timing.schedule = Some(at.text().unwrap_or_default().into()),
            HeartbeatKey::Location => timing.location = Some(read_zone(&at)?),
            HeartbeatKey::Grace => timing.grace = read_wait(&at, key.as_str())?,
        }
        Ok(())
    })?;
    if at.complaints() > before {
        return Ok(());
    }
    let name = name.ok_or_else(|| at.fail("missing name in heartbeat; add name: NAME"))?;
    let period = timing.period(at, &name)?;
    // An alert never reports a failure, so such a heartbeat could not be missing.
    if period == Period::Switch && !matchers.is_empty() {
        let text = format!("missing timeout in heartbeat {name:?}; add for example timeout: 5m");
        return Err(at.fail(text));
    }
    if period == Period::Switch && !texts.success.is_empty() && texts.failure.is_empty() {
        let text = format!(
            "heartbeat {name:?} has success_text, but no failure_text, timeout or schedule, so a \
             report without that text notifies nobody; add one of them"
        );
        context.fail_check(at, text);
    }
    if includes_output && annotations.get(OUTPUT_ANNOTATION).is_some() {
        return Err(at.fail(format!(
            "include_output sets the annotation {OUTPUT_ANNOTATION:?} in heartbeat {name:?}; give \
             yours another name"
        )));
    }
    if sets.is_empty() {
        sets.push(Labels::empty());
    }
    if all.len() + sets.len() > HEARTBEATS_MAX {
        return Err(at.fail(format!(
            "too many heartbeats: the limit is {HEARTBEATS_MAX}, and each label set under expect \
             counts as one; remove some"
        )));
    }
    let matchers = Matchers::sorted(matchers);
    for expect in sets {
        if let Some((twice, _)) = expect.iter().find(|(name, _)| labels.get(name).is_some()) {
            let text =
                format!("label {twice:?} is in both expect and labels; remove it from labels");
            return Err(at.fail(text));
        }
        let condition = condition(at, &matchers, &expect)?;
        let own = [("alertname", ALERT_NAME), (NAME_LABEL, &*name)];
        let alert_labels = Labels::from_pairs(labels.iter().chain(expect.iter()).chain(own));
        let heartbeat = Heartbeat {
            name: name.clone(),
            matchers: matchers.clone(),
            expect,
            period: period.clone(),
            alert_labels,
            annotations: annotations.clone(),
            texts: texts.clone(),
            includes_output,
        };
        all.push((heartbeat, condition));
    }
    Ok(())
}

/// Returns the matchers that the alerts of a heartbeat satisfy; none if it has no matchers.
fn condition(at: &Cursor<'_>, matchers: &Matchers, expect: &Labels) -> Result<Matchers, Abort> {
    let mut all = matchers.as_slice().to_vec();
    for (name, value) in expect.iter().filter(|_| !matchers.is_empty()) {
        let excludes = |it: &&Matcher| it.name() == name && !it.matches_value(value.as_bytes());
        if let Some(matcher) = matchers.iter().find(excludes) {
            return Err(at.fail(format!(
                "no alert can match both {matcher} and the expected {expect}; change one of them"
            )));
        }
        all.push(Matcher::new(name, Op::Equal, value).expect("it has no regular expression"));
    }
    Ok(Matchers::sorted(all))
}

fn read_expect(at: &Cursor<'_>, context: &Context<'_>) -> Result<Vec<Labels>, Abort> {
    let (mut sets, mut seen) = (Vec::new(), BTreeSet::new());
    at.items(|_, at| {
        let before = at.complaints();
        let set = read_labels(&at, context)?;
        if at.complaints() > before {
            return Ok(());
        }
        if set.is_empty() {
            return Err(at.fail("empty label set in expect; write for example {cluster: eu}"));
        }
        if !seen.insert(set.nflog_hash()) {
            return Err(at.fail(format!("{set} is listed twice in expect; remove one")));
        }
        sets.push(set);
        Ok(())
    })?;
    Ok(sets)
}

/// Reads `timeout` or `grace`.
fn read_wait(at: &Cursor<'_>, key: &str) -> Result<Option<Duration>, Abort> {
    let wait = read_duration(at)?;
    if at.node.is_null() {
        return Err(at.fail(format!("{key} is empty; write for example 5m, or remove it")));
    }
    if wait.is_some_and(|wait| wait.is_zero()) {
        return Err(at.fail(format!("{key} must not be zero; write for example 5m")));
    }
    Ok(wait)
}

fn read_annotations(at: &Cursor<'_>, context: &Context<'_>) -> Result<Labels, Abort> {
    let pairs = text_map(at)?;
    if let Some((name, _)) = pairs.iter().find(|(name, _)| !context.mode.allows_name(name)) {
        return Err(at.fail(format!("invalid annotation name {name:?}; use letters, digits and _")));
    }
    Ok(Labels::from_pairs(pairs))
}

/// Reads `success_text` or `failure_text`.
fn read_texts(at: &Cursor<'_>, key: &str) -> Result<Arc<[String]>, Abort> {
    // A key without a value would silently leave every request a beat.
    if at.node.is_null() {
        return Err(at.fail(format!("{key} is empty; write a list of strings, or remove it")));
    }
    let read = |item: Cursor<'_>| match item.text() {
        Some(text) if !text.is_empty() => Ok(text.into()),
        _ => Err(item.fail(format!(
            "empty string in {key}, which every request would have; write a text, or remove it"
        ))),
    };
    at.texts().unwrap_or_default().into_iter().map(read).collect()
}

/// Reads labels that are added to the alert.
fn read_labels(at: &Cursor<'_>, context: &Context<'_>) -> Result<Labels, Abort> {
    let pairs = text_map(at)?;
    for (name, value) in &pairs {
        let text = if !context.mode.allows_name(name) {
            format!("invalid label name {name:?}; use letters, digits and _")
        } else if ["alertname", NAME_LABEL].contains(&&**name) {
            format!("campana sets the label {name:?} of {ALERT_NAME} itself; use another label")
        } else if value.is_empty() {
            format!("label {name:?} has no value; give it one, or remove it")
        } else {
            continue;
        };
        return Err(at.fail(text));
    }
    Ok(Labels::from_pairs(pairs))
}
