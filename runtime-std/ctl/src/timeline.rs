//! The command `timeline`: runs the server's own state machine in virtual time.

mod run;

use std::{fmt::Write as _, time::Duration};

use campana_config::real_repeat_interval;
use campana_core::time::{
    Stamp, Timestamp,
    duration::{format_go_duration, format_prometheus},
};
use campana_host::trust;
use campana_model::{
    on_call::Escalation,
    route::{GroupBy, Route},
};
use campana_template::Time;

use self::run::{Flush, Plan, Simulation};
use crate::{
    args, configuration,
    model::to_json,
    session::{Failure, OutputFormat, Session, now, print},
};

/// The maximum duration to simulate.
const DURATION_MAX: Duration = Duration::from_secs(366 * 86_400);

/// The maximum number of flushes to simulate.
const FLUSHES_MAX: usize = 200_000;

/// Prints when an alert's notifications would be sent.
pub(crate) fn timeline(session: &Session) -> Result<(), Failure> {
    let config = configuration::load(session)?;
    let labels = args::sample(session)?;
    let start = args::time(session, "from")?.map_or_else(now, |from| from.0.at);
    let resend = session.duration("resend").unwrap_or_default();
    if resend.is_zero() {
        return Err("--resend must be greater than 0".to_owned());
    }
    // Template files are available only with `--config.file`; a server's are on its own host.
    let config = if session.optional("config.file").is_some() {
        let templates = trust::check_and_read_files(&config.needs(), |_| {})?;
        config.complete(&templates).map_err(|e| e.to_string())?
    } else {
        config
    };
    let mut ids = Vec::new();
    config.tree.matches(&labels, &mut ids);
    let routes: Vec<Route> = ids.iter().map(|id| config.tree.route(*id).clone()).collect();
    let resolve_after = session.duration("resolve-after");
    let escalations =
        config.extensions().escalations.iter().filter(|it| it.matchers.matches(&labels));
    let escalations: Vec<Escalation> = escalations.cloned().collect();
    let default_duration = |routes: &[Route]| default_duration(routes, &escalations, resolve_after);
    let duration = session.duration("for").unwrap_or_else(|| default_duration(&routes));
    let plan = Plan { labels, start, resend, resolve_after, duration: duration.min(DURATION_MAX) };
    let run = run::run(config, &plan, FLUSHES_MAX);
    if session.output_format() == OutputFormat::Json {
        return print(&json(&run, &plan));
    }
    let layout = session.text("date.format");
    let mut out = head(&plan, layout);
    for route in &routes {
        about(&mut out, route);
        // Without `--for`, each route is shown for its own default duration.
        let own = match session.duration("for") {
            Some(_) => plan.duration,
            None => default_duration(std::slice::from_ref(route)),
        };
        let is_shown =
            |flush: &&Flush| flush.route == route.id && flush.at.since(plan.start) <= own;
        let flushes: Vec<&Flush> = run.flushes.iter().filter(is_shown).collect();
        show(&mut out, route, &flushes, &plan, layout);
    }
    if run.is_truncated {
        let _ = writeln!(
            out,
            "\nStopped after {FLUSHES_MAX} flushes; use --for to shorten the timeline."
        );
    }
    print(&out)
}

/// Returns a duration that covers two repeats and all escalation steps, or the resolution of an
/// alert that resolves.
fn default_duration(
    routes: &[Route],
    escalations: &[Escalation],
    resolve_after: Option<Duration>,
) -> Duration {
    let longest = routes.iter().map(|route| {
        let own = escalations.iter().filter(|it| it.receiver == route.receiver);
        let last_step = own.flat_map(|it| &it.steps).map(|it| it.after).max().unwrap_or_default();
        let rest = match resolve_after {
            Some(after) => after + 2 * route.group_interval,
            None => {
                last_step.max(2 * real_repeat_interval(route.group_interval, route.repeat_interval))
            }
        };
        route.group_wait + rest + Duration::from_secs(1)
    });
    longest.max().unwrap_or_default()
}

fn head(plan: &Plan, layout: &str) -> String {
    let mut out = format!("Alert {} fires at {}", plan.labels, date(plan.start, layout));
    match plan.resolve_after {
        Some(after) => {
            let _ = writeln!(out, " and resolves {} later.", format_prometheus(after));
        }
        None => out.push_str(" and does not resolve.\n"),
    }
    let _ = writeln!(
        out,
        "It is posted again every {}; receivers respond immediately.",
        format_prometheus(plan.resend),
    );
    out
}

fn about(out: &mut String, route: &Route) {
    let group = match &route.group_by {
        GroupBy::All => "all labels".to_owned(),
        GroupBy::Names(names) if names.is_empty() => "no labels (one group)".to_owned(),
        GroupBy::Names(names) => names.join(", "),
    };
    let _ = writeln!(
        out,
        "\nRoute {} to receiver {}, grouped by {group}\n  \
         group_wait {}, group_interval {}, repeat_interval {}: unchanged alerts repeat every {}",
        route.path,
        route.receiver,
        format_prometheus(route.group_wait),
        format_prometheus(route.group_interval),
        format_prometheus(route.repeat_interval),
        format_prometheus(real_repeat_interval(route.group_interval, route.repeat_interval)),
    );
}

/// Prints flushes. Consecutive ones that send nothing for the same reason share a line.
fn show(out: &mut String, route: &Route, flushes: &[&Flush], plan: &Plan, layout: &str) {
    if flushes.is_empty() {
        out.push_str("  No flush in this period.\n");
    }
    let mut at = 0;
    while let Some(flush) = flushes.get(at) {
        let same = |other: &&&Flush| other.sent.is_empty() && other.why == flush.why;
        let count = flushes[at..].iter().take_while(same).count().max(1);
        let last = flushes[at + count - 1];
        let offset = format!("+{}", format_go_duration(rounded(flush.at.since(plan.start))));
        let _ = write!(out, "  {offset:<13} {}  ", date(flush.at, layout));
        if flush.sent.is_empty() {
            let _ = write!(out, "nothing is sent: {}", flush.why);
            if count > 1 {
                let until = format_go_duration(rounded(last.at.since(plan.start)));
                let _ = write!(out, " ({count} flushes, until +{until})");
            }
            out.push('\n');
        } else {
            let sent: Vec<String> = flush
                .sent
                .iter()
                .map(|sent| format!("{} sends {}: {}", sent.integration, sent.status, sent.reason))
                .collect();
            if flush.receiver != route.receiver {
                let _ = write!(out, "receiver {}: ", flush.receiver);
            }
            let _ = writeln!(out, "{}", sent.join("; "));
        }
        if last.gone {
            let _ = writeln!(out, "  {:<14}the group is removed", "");
        }
        at += count;
    }
}

/// Truncates to whole milliseconds; the remainder is the node's simulated processing time.
fn rounded(duration: Duration) -> Duration {
    Duration::from_millis(u64::try_from(duration.as_millis()).unwrap_or(u64::MAX))
}

fn date(at: Timestamp, layout: &str) -> String {
    Time::from(Stamp::utc(at)).format(layout)
}

fn json(run: &Simulation, plan: &Plan) -> String {
    let flushes: Vec<serde_json::Value> = run
        .flushes
        .iter()
        .map(|flush| {
            let sent: Vec<serde_json::Value> = flush
                .sent
                .iter()
                .map(|sent| {
                    serde_json::json!({
                        "receiver": &*flush.receiver,
                        "integration": &*sent.integration,
                        "status": &*sent.status,
                        "reason": &*sent.reason,
                    })
                })
                .collect();
            serde_json::json!({
                "at": crate::model::ApiTime(Stamp::utc(flush.at)).text(),
                "afterSeconds": flush.at.since(plan.start).as_secs_f64(),
                "groupKey": &*flush.group,
                "receiver": &*flush.receiver,
                "notifications": sent,
                "skipped": flush.sent.is_empty().then_some(&flush.why),
                "groupEnds": flush.gone,
            })
        })
        .collect();
    to_json(&flushes)
}
