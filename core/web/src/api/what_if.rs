//! The what-if API, which replays history with another configuration: requests and responses.

use alloc::{
    format,
    string::{String, ToString as _},
};
use core::time::Duration;

use campana_base::{
    json::{Escape, Json},
    time::duration,
};
use campana_config::join_extensions;
use campana_labels::quote::quote;
use campana_snapshot::{
    compared::{WHAT_IF_ITEMS_MAX, WhatIfJob},
    request::WhatIfRequest,
};

use super::{
    decode::{Refusal, expect_end, refuse, skip_field},
    json::{Parser, key_matches, lossy},
    params::Params,
    response::Response,
};

/// Parses a request to start a job.
pub(super) fn read(params: &Params, body: &[u8]) -> Result<WhatIfRequest, Response> {
    let since = match params.all("since").last().filter(|text| !text.is_empty()) {
        None => Duration::from_secs(7 * 86_400),
        Some(text) => duration::parse_prometheus(text).map_err(|_| {
            let text = format!("since in query must be a duration such as 7d: {}", quote(text));
            Response::error(422, 601, &text)
        })?,
    };
    let config = config(body).map_err(refuse)?;
    Ok(WhatIfRequest::Begin { config, since })
}

/// Returns the text of a candidate configuration, joined with its extensions if it has any.
pub(super) fn joined(config: &str, extensions: Option<&str>) -> String {
    let Some(extensions) = extensions else { return config.into() };
    let text = join_extensions(config.as_bytes(), "extensions", extensions.as_bytes());
    String::from_utf8_lossy(&text).into()
}

/// Reads `{"config": "…", "extensions": "…"}`.
fn config(body: &[u8]) -> Result<String, Refusal> {
    let text = lossy(body);
    let mut parser = Parser::new(&text);
    let (mut config, mut extensions) = (None, None);
    if !parser.is_blank() {
        let read = parser.object("value of type object", |parser, key| {
            if key_matches(&key, "config") {
                config = parser.text("value of type string")?;
                Ok(())
            } else if key_matches(&key, "extensions") {
                extensions = parser.text("value of type string")?;
                Ok(())
            } else {
                skip_field(parser, &key, "config, extensions")
            }
        });
        let malformed = |error: super::json::ParseError| {
            Refusal::Malformed(format!(
                "parsing what-if body from \"\" failed, because {}",
                error.0
            ))
        };
        read.and_then(|_| expect_end(&mut parser)).map_err(malformed)?;
    }
    let missing = || Refusal::Invalid(602, "config in body is required".to_string());
    // An empty string asks for no extensions, which a file says with `{}`.
    let extensions = extensions.as_deref().map(|text| if text.is_empty() { "{}" } else { text });
    Ok(joined(&config.ok_or_else(missing)?, extensions))
}

/// Parses a job ID.
pub(super) fn number(id: &str) -> Result<u64, Response> {
    id.parse().map_err(|_| {
        let text = format!("id in path must be a number: {}", quote(id));
        Response::error(422, 601, &text)
    })
}

/// Builds the response with the status of a job.
pub(super) fn to_response(result: &Result<Option<WhatIfJob>, String>) -> Response {
    let state = match result {
        Ok(Some(state)) => state,
        Ok(None) => {
            return Response::message(404, "no such what-if job; only the most recent one is kept");
        }
        Err(error) => return Response::message(400, error),
    };
    let mut json = Json::new(Escape::Separators);
    json.object(|json| {
        json.text("id", &state.number.to_string());
        let word = match &state.answer {
            None => "running",
            Some(Ok(_)) => "done",
            Some(Err(_)) => "failed",
        };
        json.text("state", word);
        json.key("progress");
        json.raw(&format!("{:.3}", state.progress));
        match &state.answer {
            None => {}
            Some(Ok(outcome)) => {
                json.key("answer");
                json.raw(&outcome.json(WHAT_IF_ITEMS_MAX));
            }
            Some(Err(error)) => json.text("error", error),
        }
    });
    Response::json(200, json.text)
}
