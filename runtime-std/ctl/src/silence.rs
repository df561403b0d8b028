//! The commands `silence query`, `add`, `expire` and `update`.

use std::{env, fs};

use crate::{
    address::segment,
    args,
    client::{Client, Query},
    filters, format,
    model::{
        Imported, NewSilence, Posted, Silence, SilenceBody, SilenceForecast, SilenceMatcher,
        to_json,
    },
    server::connect,
    session::{Failure, OutputFormat, Session, now, print},
    tabs::{align, row},
};

/// Shows silences.
pub(crate) fn query(session: &Session) -> Result<(), Failure> {
    let matchers = args::filters(session)?;
    let client = connect(session)?;
    let silences: Vec<Silence> = match session.optional("id") {
        // Fetch the one silence by its id instead of listing all.
        Some(id) if matchers.is_empty() => {
            let response = client.get(&format!("/silence/{}", segment(id)))?;
            match response.status {
                404 | 422 => Vec::new(),
                _ => vec![response.json("GET /silence/{silenceID}")?],
            }
        }
        _ => {
            let mut query = Query::default();
            matchers.iter().for_each(|matcher| query.push("filter", matcher));
            client.get(&format!("/silences{query}"))?.json("GET /silences")?
        }
    };
    filters::check_labels(session, &matchers, |_| !silences.is_empty());
    filters::check_name(session, "created-by", silences.iter().map(|it| &*it.body.created_by));
    let shown: Vec<Silence> =
        silences.into_iter().filter(|silence| is_shown(session, silence)).collect();
    if session.switch("quiet") {
        return print(&ids(&shown));
    }
    format::silences(session, shown)
}

fn ids(silences: &[Silence]) -> String {
    silences.iter().map(|silence| format!("{}\n", silence.id)).collect()
}

fn is_shown(session: &Session, silence: &Silence) -> bool {
    let now = now();
    let ends_at = silence.body.ends_at.0.at;
    let expired = session.switch("expired");
    let within = session.duration("within").filter(|within| !within.is_zero());
    let is_in_time = match (expired, within) {
        (false, None) => ends_at >= now,
        (false, Some(within)) => ends_at >= now && ends_at <= now + within,
        (true, None) => ends_at <= now,
        (true, Some(within)) => ends_at <= now && ends_at >= now - within,
    };
    let is = |name: &str, value: &str| session.optional(name).is_none_or(|want| want == value);
    is_in_time && is("created-by", &silence.body.created_by) && is("id", &silence.id)
}

/// Adds a silence.
pub(crate) fn add(session: &Session) -> Result<(), Failure> {
    let matchers = matchers(session)?;
    let given_start = args::time(session, "start")?;
    let starts_at = given_start.unwrap_or_else(args::current_time);
    let ends_at = match args::time(session, "end")? {
        Some(end) => end,
        None => args::end_after(starts_at.0.at, session.text("duration"))?,
    };
    if starts_at.0.at > ends_at.0.at {
        return Err("silence cannot start after it ends".to_owned());
    }
    let comment = comment(session)?.to_owned();
    let body = SilenceBody {
        annotations: args::annotations(session)?,
        comment,
        created_by: session.optional("author").map_or_else(user, str::to_owned),
        ends_at,
        matchers,
        starts_at,
    };
    let client = connect(session)?;
    if session.switch("dry-run") {
        return dry_run(session, &client, body);
    }
    let id = post(&client, &NewSilence { id: String::new(), body })?;
    if given_start.is_none() {
        client.warn_of_skew(session);
    }
    print(&format!("{id}\n"))
}

/// Returns the arguments as the matchers of a silence or an acknowledgement.
pub(crate) fn matchers(session: &Session) -> Result<Vec<SilenceMatcher>, Failure> {
    let mut matchers = Vec::new();
    for text in args::matcher_texts(session, args::Purpose::Mute)? {
        let matcher = session.matcher(&text)?;
        matchers.push(SilenceMatcher {
            is_equal: matcher.op().is_positive(),
            is_regex: matcher.op().is_regex(),
            name: matcher.name().to_owned(),
            value: matcher.value().to_owned(),
        });
    }
    if matchers.is_empty() {
        return Err("no matchers specified".to_owned());
    }
    Ok(matchers)
}

/// Returns `--comment`, unless it is required and missing.
pub(crate) fn comment(session: &Session) -> Result<&str, Failure> {
    if session.switch("require-comment") && session.text("comment").is_empty() {
        let why = match session.is_amtool() {
            true => " by config",
            false => "; add --comment=TEXT, or turn the check off with --no-require-comment",
        };
        return Err(format!("comment required{why}"));
    }
    Ok(session.text("comment"))
}

/// Prints what a silence would change, without adding it.
fn dry_run(session: &Session, client: &Client, body: SilenceBody) -> Result<(), Failure> {
    let (date_format, ends_at) = (session.text("date.format"), body.ends_at);
    let silence = to_json(&NewSilence { id: String::new(), body });
    let response = client.post("/silences/forecast", &silence)?;
    let forecast: SilenceForecast = response.json("POST /silences/forecast")?;
    if session.output_format() == OutputFormat::Json {
        return print(&to_json(&forecast));
    }
    let mut out = match forecast.alerts {
        1 => "1 alert would be silenced".to_owned(),
        count => format!("{count} alerts would be silenced"),
    };
    out += &format!(" until {}.\n", ends_at.format(date_format));
    let (nothing_held, nothing_after) = if forecast.complete {
        ("No notification would be suppressed.", "No notification would be sent when it expires.")
    } else {
        let until = forecast.until.format(date_format);
        out += &format!("The forecast is incomplete: it only reaches {until}.\n");
        ("No notification is due before then.", "The notifications after it expires are not known.")
    };
    for (items, count, title, none) in [
        (
            &forecast.held_back,
            forecast.held_back_count,
            "These notifications would be suppressed:",
            nothing_held,
        ),
        (
            &forecast.at_its_end,
            forecast.at_its_end_count,
            "These would be sent when it expires, if nothing changes:",
            nothing_after,
        ),
    ] {
        out += &format!("{}\n", if items.is_empty() { none } else { title });
        let mut lines = String::new();
        for it in items {
            let (at, alerts) = (it.at.format(date_format), it.firing + it.resolved);
            let failing = if it.error.is_some() { " (the integration is failing)" } else { "" };
            lines += &row(&[
                &format!("  {at}"),
                &it.receiver,
                &it.integration,
                &format!("{alerts} {}", it.status),
                &format!("{}{failing}", it.reason),
            ]);
        }
        out += &align(&lines);
        if let Some(count) = count.filter(|count| *count > items.len()) {
            out += &format!("  and {} more\n", count - items.len());
        }
    }
    print(&out)
}

/// Posts a silence and returns its id.
fn post(client: &Client, silence: &NewSilence) -> Result<String, Failure> {
    let response = client.post("/silences", &to_json(silence))?;
    response.json("POST /silences").map(|posted: Posted| posted.silence_id)
}

/// Returns the name of the current user.
pub(crate) fn user() -> String {
    let id = rustix::process::getuid().as_raw().to_string();
    let users = fs::read_to_string("/etc/passwd").unwrap_or_default();
    let named = users.lines().find_map(|line| {
        let mut fields = line.split(':');
        let name = fields.next()?;
        (fields.nth(1)? == id).then(|| name.to_owned())
    });
    named.or_else(|| env::var("USER").ok()).unwrap_or(id)
}

/// Expires silences.
pub(crate) fn expire(session: &Session) -> Result<(), Failure> {
    if session.values().is_empty() {
        return Err("no silence IDs specified".to_owned());
    }
    let client = connect(session)?;
    for id in session.values() {
        let response = client.delete(&format!("/silence/{}", segment(id)))?;
        response
            .check("DELETE /silence/{silenceID}")
            .map_err(|e| explain_error(id, response.status, e))?;
    }
    Ok(())
}

/// Adds the id of the silence and the cause to an error.
fn explain_error(id: &str, status: u16, error: Failure) -> Failure {
    match status {
        404 => format!("{error}: silence {id} does not exist; it may have been garbage collected"),
        422 => format!("{error}: {id} is not a valid silence ID"),
        _ => error,
    }
}

/// Updates silences.
pub(crate) fn update(session: &Session) -> Result<(), Failure> {
    if session.values().is_empty() {
        return Err("no silence IDs specified".to_owned());
    }
    let start = args::time(session, "start")?;
    let end = args::time(session, "end")?;
    let client = connect(session)?;
    let mut updated = Vec::new();
    for id in session.values() {
        let response = client.get(&format!("/silence/{}", segment(id)))?;
        let mut silence: Silence = response
            .json("GET /silence/{silenceID}")
            .map_err(|e| explain_error(id, response.status, e))?;
        let body = &mut silence.body;
        body.starts_at = start.unwrap_or(body.starts_at);
        if let Some(end) = end {
            body.ends_at = end;
        } else if let Some(text) = session.optional("duration") {
            body.ends_at = args::end_after(body.starts_at.0.at, text)?;
        }
        if body.starts_at.0.at > body.ends_at.0.at {
            return Err("silence cannot start after it ends".to_owned());
        }
        if let Some(comment) = session.optional("comment") {
            body.comment = comment.to_owned();
        }
        let new = NewSilence { id: silence.id.clone(), body: silence.body.clone() };
        silence.id = post(&client, &new)?;
        updated.push(silence);
    }
    if session.switch("quiet") {
        return print(&ids(&updated));
    }
    format::silences(session, updated)
}

/// Returns whether the server supports bulk import. Alertmanager does not.
pub(crate) fn supports_bulk_import(client: &Client) -> bool {
    import_many(client, "[]").is_ok()
}

/// Posts a JSON list of imported silences.
pub(crate) fn import_many(client: &Client, silences: &str) -> Result<Imported, Failure> {
    client.post("/silences/import", silences)?.json("POST /silences/import")
}

/// Posts an imported silence under its own id, or as a new one if the server does not have that id.
/// `text` is its JSON.
pub(crate) fn import_one(
    client: &Client,
    silence: &NewSilence,
    text: &str,
) -> Result<String, Failure> {
    let response = client.post("/silences", text)?;
    if response.status == 404 && !silence.id.is_empty() {
        return post(client, &NewSilence { id: String::new(), body: silence.body.clone() });
    }
    response.json("POST /silences").map(|posted: Posted| posted.silence_id)
}
