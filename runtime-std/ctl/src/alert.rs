//! The commands `alert query` and `alert add`.

use campana_core::label::{Matcher, Op};
use serde::Serialize;

use crate::{
    ack, args,
    client::{Client, Query},
    filters, format,
    model::{Alert, ApiTime, Pairs, to_json},
    paged,
    server::connect,
    session::{Failure, OutputFormat, Session, now, print},
};

/// Shows the alerts the server holds.
pub(crate) fn query(session: &Session) -> Result<(), Failure> {
    let matchers = args::filters(session)?;
    let client = connect(session)?;
    let names = ["active", "inhibited", "silenced", "unprocessed"];
    let any = names.iter().any(|name| session.switch(name));
    let state = |name: &str| {
        let on = session.switch(name) || (name == "active" && !any);
        (name.to_owned(), on.to_string())
    };
    // In alphabetical order, as Go encodes queries.
    let mut pairs = vec![state("active")];
    pairs.extend(matchers.iter().map(|matcher| ("filter".to_owned(), matcher.clone())));
    pairs.push(state("inhibited"));
    let receiver = session.optional("receiver");
    pairs.extend(receiver.map(|receiver| ("receiver".to_owned(), receiver.to_owned())));
    pairs.extend([state("silenced"), state("unprocessed")]);
    let mut query = Query::default();
    pairs.iter().for_each(|(name, value)| query.push(name, value));
    let alerts: Vec<Alert> = client.get(&format!("/alerts{query}"))?.json("GET /alerts")?;
    filters::check_labels(session, &matchers, |name| {
        alerts.iter().any(|it| it.labels.contains_key(name))
    });
    if alerts.is_empty() {
        filters::check_receiver(session);
    }
    // Alertmanager has no acknowledgements, and the alerts are worth showing without them.
    let wants_more =
        !alerts.is_empty() && !session.is_amtool() && session.output_format() != OutputFormat::Json;
    let response = wants_more.then(|| client.get(ack::PATH).ok()).flatten();
    let acknowledgements: Option<Vec<_>> = response.and_then(|it| it.json(ack::PATH).ok());
    let paged = (wants_more && session.is_terminal).then(|| paged::find(session, &client, &alerts));
    format::alerts(session, alerts, &acknowledgements.unwrap_or_default(), paged.flatten())
}

/// An alert to post.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct NewAlert {
    #[serde(skip_serializing_if = "Pairs::is_empty")]
    pub(crate) annotations: Pairs,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) ends_at: Option<ApiTime>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) starts_at: Option<ApiTime>,
    #[serde(rename = "generatorURL", skip_serializing_if = "String::is_empty")]
    pub(crate) generator_url: String,
    pub(crate) labels: Pairs,
}

/// Posts one alert.
pub(crate) fn add(session: &Session) -> Result<(), Failure> {
    let alert = NewAlert {
        labels: args::labels(session)?,
        annotations: args::annotations(session)?,
        starts_at: args::time(session, "start")?,
        ends_at: args::time(session, "end")?,
        generator_url: session.text("generator-url").to_owned(),
    };
    let client: Client = connect(session)?;
    client.post("/alerts", &to_json(&[&alert]))?.check("POST /alerts")?;
    client.warn_of_skew(session);
    if !session.is_terminal || session.is_amtool() {
        return Ok(());
    }
    let advice = " unless it is posted again. Use --start and --end to keep it firing longer";
    let format = |at: ApiTime| at.format(session.text("date.format"));
    print(&match alert.ends_at {
        Some(end) if end.0.at <= now() => "The alert is resolved.\n".to_owned(),
        Some(end) => format!("The alert expires at {}.\n", format(end)),
        None => match stored_end(&client, &alert.labels) {
            Some(end) => format!("The alert expires at {}{advice}.\n", format(end)),
            None => format!("The alert expires after the server's resolve_timeout{advice}.\n"),
        },
    })
}

/// Returns the end that the server has given an alert. A sender may lack the permission to read.
fn stored_end(client: &Client, labels: &Pairs) -> Option<ApiTime> {
    let mut query = Query::default();
    for (name, value) in labels {
        query.push("filter", &Matcher::new(name, Op::Equal, value).ok()?.to_string());
    }
    let all: Vec<Alert> = client.get(&format!("/alerts{query}")).ok()?.json("GET /alerts").ok()?;
    all.into_iter().find(|it| it.labels == *labels).map(|it| it.ends_at)
}
