//! The command `demo`: sample alerts, a silence, an acknowledgement and an incident for trying
//! the web UI.

mod guard;
mod samples;

use std::{thread, time::Duration};

use campana_config::DEMO_LABEL;
use campana_core::time::{Stamp, Timestamp};

use crate::{
    ack::{self, NewAcknowledgement},
    address::segment,
    alert::NewAlert,
    client::{Client, Query},
    escalate,
    model::{
        Acknowledgement, Alert, ApiTime, NewSilence, Pairs, Silence, SilenceBody, SilenceMatcher,
        Status, to_json,
    },
    session::{Failure, Session, print},
};

/// The label of every sample alert. The silence and the acknowledgement match it, so that they
/// never cover a real alert.
const MARKER: (&str, &str) = DEMO_LABEL;

const AUTHOR: &str = "demo";

/// How long the alerts and the silence last. The acknowledgement ends with its alert.
const LIFETIME: Duration = Duration::from_secs(3600);

/// How long the incident waits for its page to be logged.
const INCIDENT_PAUSE: Duration = Duration::from_secs(1);

/// How many such pauses the incident waits for a server that is settling.
const SETTLE_PAUSES_MAX: u32 = 20;

/// Starts, extends or stops the demo, unless the server could notify anybody.
pub(crate) fn demo(session: &Session) -> Result<(), Failure> {
    let client = Client::new(session)?;
    guard::check(session, &client)?;
    if session.switch("stop") {
        stop(&client)?;
        return print("The demo has ended: its alerts are resolved and its silence is expired.\n");
    }
    let now = client.server_time();
    let alerts = samples::alerts(now);
    let is_first_run = silences(&client)?.is_empty();
    // The silence comes first, so that its alert is never notified.
    silence(&client, now)?;
    client.post("/alerts", &to_json(&alerts))?.check("POST /alerts")?;
    acknowledge(&client, samples::ACKNOWLEDGED, "Rolling back the last deployment")?;
    if is_first_run {
        play_incident(&client, now)?;
    }
    let (count, url, program) = (alerts.len(), client.url(), &session.program);
    let flag = session.given("alertmanager.url").map(|_| format!(" --alertmanager.url={url}"));
    let flag = flag.unwrap_or_default();
    print(&format!(
        "\
The server has {count} sample alerts, a silence and an acknowledgement. They end in one hour.
The critical ones escalate through a rotation, and history has a resolved incident.

  Alerts    {url}/
  Silences  {url}/silences
  On-call   {url}/on-call
  History   {url}/history

Notifications go only to the server's log. To end the demo:

  {program} demo --stop{flag}
"
    ))
}

/// Creates the silence, or extends that of an earlier run.
fn silence(client: &Client, now: Timestamp) -> Result<(), Failure> {
    let matchers = matchers(samples::SILENCED);
    let earlier = silences(client)?.into_iter().find(|it| it.body.matchers == matchers);
    let (id, starts_at) =
        earlier.map_or((String::new(), time(now)), |it| (it.id, it.body.starts_at));
    let body = SilenceBody {
        annotations: Pairs::new(),
        comment: "The backup server is being replaced".to_owned(),
        created_by: AUTHOR.to_owned(),
        ends_at: time(now + LIFETIME),
        matchers,
        starts_at,
    };
    client.post("/silences", &to_json(&NewSilence { id, body }))?.check("POST /silences")
}

/// Lets an alert fire, page the person on call, be acknowledged and resolve.
fn play_incident(client: &Client, now: Timestamp) -> Result<(), Failure> {
    // A server that has just started holds its notifications while it looks for peers.
    for _ in 0..SETTLE_PAUSES_MAX {
        let status: Status = client.get("/status")?.json("GET /status")?;
        if status.cluster.status != "settling" {
            break;
        }
        thread::sleep(INCIDENT_PAUSE);
    }
    let post = |alert| client.post("/alerts", &to_json(&[alert]))?.check("POST /alerts");
    post(samples::incident(now))?;
    let (matchers, comment) = (matchers(samples::INCIDENT), "Orders are failing");
    let request =
        NewAcknowledgement { matchers, comment, created_by: AUTHOR.into(), duration: None };
    // A server with a copy of the built-in file has no escalation, and shows the rest.
    client.post(escalate::PATH, &to_json(&request))?;
    thread::sleep(INCIDENT_PAUSE);
    acknowledge(client, samples::INCIDENT, "Failing over to the replica")?;
    // The server's clock is known only to a second, and the end must follow the acknowledgement.
    thread::sleep(INCIDENT_PAUSE);
    let end = client.server_time();
    post(NewAlert { ends_at: Some(time(end)), ..samples::incident(now) })
}

/// Creates an acknowledgement, unless that of an earlier run still holds.
fn acknowledge(client: &Client, alert_name: &str, comment: &str) -> Result<(), Failure> {
    let matchers = matchers(alert_name);
    if acknowledgements(client)?.iter().any(|it| it.matchers == matchers) {
        return Ok(());
    }
    let new = NewAcknowledgement { matchers, comment, created_by: AUTHOR.into(), duration: None };
    client.post(ack::PATH, &to_json(&new))?.check("POST /acknowledgements")
}

/// Ends every alert, silence and acknowledgement that has the marker.
fn stop(client: &Client) -> Result<(), Failure> {
    for Acknowledgement { id, .. } in acknowledgements(client)? {
        let path = format!("{}/{}", ack::PATH, segment(&id));
        client.delete(&path)?.check("DELETE /acknowledgements/{id}")?;
    }
    let firing: Vec<Alert> = client.get(&marked("/alerts"))?.json("GET /alerts")?;
    let resolved = Vec::from_iter(firing.into_iter().map(|it| NewAlert {
        annotations: it.annotations,
        ends_at: Some(time(client.server_time())),
        starts_at: Some(it.starts_at),
        generator_url: it.generator_url,
        labels: it.labels,
    }));
    client.post("/alerts", &to_json(&resolved))?.check("POST /alerts")?;
    for Silence { id, .. } in silences(client)? {
        client.delete(&format!("/silence/{}", segment(&id)))?.check("DELETE /silence/{id}")?;
    }
    Ok(())
}

fn silences(client: &Client) -> Result<Vec<Silence>, Failure> {
    let mut all: Vec<Silence> = client.get(&marked("/silences"))?.json("GET /silences")?;
    all.retain(|it| it.status.state != "expired");
    Ok(all)
}

fn acknowledgements(client: &Client) -> Result<Vec<Acknowledgement>, Failure> {
    ack::supported(client.get(&marked(ack::PATH))?)?.json("GET /acknowledgements")
}

/// Restricts the path of a list to the items with the marker.
fn marked(path: &str) -> String {
    let mut query = Query::default();
    query.push("filter", &format!("{}=\"{}\"", MARKER.0, MARKER.1));
    format!("{path}{query}")
}

fn matchers(alert_name: &str) -> Vec<SilenceMatcher> {
    Vec::from([("alertname", alert_name), MARKER].map(|(name, value)| SilenceMatcher {
        is_equal: true,
        is_regex: false,
        name: name.to_owned(),
        value: value.to_owned(),
    }))
}

fn time(at: Timestamp) -> ApiTime {
    ApiTime(Stamp::utc(at))
}
