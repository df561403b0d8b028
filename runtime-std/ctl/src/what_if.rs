//! The command `what-if`: compares another configuration with the recorded ones, and can fail a CI
//! check.

use std::borrow::Cow;

use campana_config::{keep_extensions, settings::Settings};
use campana_core::{
    engine::load_config,
    simulation::{
        compare::Comparison,
        what_if::{Candidate, Job, Period, Report},
    },
};
use campana_host::files;
use campana_storage::history::{EventKind, RecordedHistory};

use crate::{
    configuration::with_extensions,
    history::{SHOWN_MAX, read_history, show_progress, time_flag},
    session::{Failure, OutputFormat, Session, now, print},
    source,
    tabs::align,
};

/// Reports how another configuration would have changed past notifications.
pub(crate) fn what_if(session: &Session) -> Result<(), Failure> {
    let [path] = session.values() else {
        return Err("no configuration file specified".to_owned());
    };
    let conditions = Condition::read_all(session.text("fail-if"))?;
    if conditions.is_empty() && session.given("fail-if").is_some() {
        return Err("--fail-if has no condition; use dropped, lost or more>20%".to_owned());
    }
    let text = with_extensions(session, source::read(path)?)?;
    let since = time_flag(session, "since")?.unwrap_or_default();
    let history = read_history(session, since);
    let kept = history.as_ref().ok().and_then(|it| keep_extensions(&text, &last_config(it)?));
    let (candidate, history) = (candidate(path, &kept.unwrap_or(text))?, history?);
    let period = Period { since, until: now() };
    let mut job = Job::new(&history, candidate, period)?;
    let report = loop {
        match job.step()? {
            Some(report) => break report,
            None => show_progress(session, job.progress()),
        }
    };
    let comparison = &report.comparison;
    print(&match session.output_format() {
        OutputFormat::Json => comparison.json(usize::MAX) + "\n",
        OutputFormat::Simple => align(&comparison.text(SHOWN_MAX)),
        OutputFormat::Extended => align(&comparison.text(usize::MAX)),
    })?;
    let mut failures: Vec<String> = conditions.iter().filter_map(|it| it.met(comparison)).collect();
    if !conditions.is_empty() {
        let obstacle = obstacle(session, &report, &history, period);
        failures.extend(obstacle.map(|why| format!("--fail-if cannot be checked: {why}")));
    }
    if failures.is_empty() { Ok(()) } else { Err(failures.join("; ")) }
}

/// Returns the configuration that was recorded last.
fn last_config(history: &RecordedHistory) -> Option<Cow<'_, str>> {
    history.events().iter().rev().find_map(|event| match event.kind {
        EventKind::Config(_, text) => Some(history.text(text)),
        _ => None,
    })
}

/// Loads a configuration with those of its template files that exist on this host.
fn candidate(path: &str, text: &[u8]) -> Result<Candidate, Failure> {
    let settings = Settings::default().with_config_file(path).without_variables();
    let config = load_config(text, &settings).map_err(|e| e.to_string())?;
    let templates = files::glob(&config.template_globs)?;
    let lacks_templates = !config.unmatched_globs(&templates).is_empty();
    let config = config.complete(&templates).map_err(|e| e.to_string())?;
    Ok(Candidate { config, lacks_templates })
}

/// Returns why a report is not enough to pass a check.
fn obstacle(
    session: &Session,
    report: &Report,
    history: &RecordedHistory,
    period: Period,
) -> Option<String> {
    const HINT: &str = "add --allow-partial-history to accept that";
    let requested = period.until.since(period.since);
    if report.comparison.alerts == 0 {
        Some("history has no alert in this period".to_owned())
    } else if report.refuses_alerts {
        Some("the access rules refuse all alerts; grant the permission post".to_owned())
    } else if !report.unchecked.is_empty() {
        Some(format!("template files for {} are missing", report.unchecked.join(", ")))
    } else if session.switch("allow-partial-history") {
        None
    } else if let Some(why) = report.unknown_heartbeats.first() {
        Some(format!("{why}; {HINT}"))
    } else if report.recorded < requested / 2 {
        let since = session.text("since");
        Some(format!("history covers less than half of --since={since}; shorten it, or {HINT}"))
    } else {
        (!history.read_errors().is_empty()).then(|| format!("a history file is damaged; {HINT}"))
    }
}

/// A condition of `--fail-if`.
enum Condition {
    /// A receiver or integration loses an alert.
    Dropped,
    /// An alert reaches no receiver.
    Lost,
    /// The number of notifications grows by more than this percentage.
    More(u64),
}

impl Condition {
    fn read_all(list: &str) -> Result<Vec<Self>, Failure> {
        let read = |text: &str| match text {
            "dropped" => Ok(Self::Dropped),
            "lost" => Ok(Self::Lost),
            text => text
                .strip_prefix("more>")
                .and_then(|text| text.strip_suffix('%')?.parse().ok())
                .map(Self::More)
                .ok_or_else(|| {
                    format!("--fail-if: {text:?} is not a condition; use dropped, lost or more>20%")
                }),
        };
        list.split(',').map(str::trim).filter(|text| !text.is_empty()).map(read).collect()
    }

    /// Returns how a comparison meets the condition, if it does.
    fn met(&self, comparison: &Comparison) -> Option<String> {
        let [before, after] = comparison.totals();
        match self {
            Self::Dropped => {
                let names: Vec<&str> = comparison.losses().iter().map(|(name, _)| *name).collect();
                (!names.is_empty()).then(|| format!("{} would lose alerts", names.join(", ")))
            }
            Self::Lost => match comparison.lost() {
                0 => None,
                1 => Some("1 alert would reach no receiver".to_owned()),
                count => Some(format!("{count} alerts would reach no receiver")),
            },
            Self::More(percent) => {
                let most = before.saturating_mul(percent.saturating_add(100)) / 100;
                (after > most).then(|| format!("{after} notifications instead of {before}"))
            }
        }
    }
}
