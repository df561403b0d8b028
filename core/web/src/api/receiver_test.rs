//! Receiver tests: request parameters and results.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_base::json::{Escape, Json};
use campana_labels::{Labels, quote::quote};
use campana_snapshot::request::{
    IntegrationTestResult, ReceiverTest, ReceiverTestError, TestNotificationResult,
};

use super::{params::Params, response::Response};

/// Parses the query parameters of a test request.
pub(super) fn read(params: &Params) -> Result<ReceiverTest, Response> {
    let receiver = params.all("receiver").last().unwrap_or_default();
    if receiver.is_empty() {
        return Err(Response::error(422, 602, "receiver in query is required"));
    }
    let labels: Result<Vec<(&str, &str)>, Response> = params
        .all("label")
        .map(|text| match text.split_once('=') {
            Some((name, value)) if !name.is_empty() => Ok((name, value)),
            _ => {
                let text = format!("label in query must be NAME=VALUE: {}", quote(text));
                Err(Response::error(422, 601, &text))
            }
        })
        .collect();
    let labels = Labels::from_pairs(labels?);
    Ok(ReceiverTest { receiver: receiver.to_string(), labels, is_rate_limited: false })
}

/// Builds the response to a receiver test.
pub(super) fn to_response(
    result: &Result<Vec<IntegrationTestResult>, ReceiverTestError>,
) -> Response {
    match result {
        Ok(all) => {
            let mut json = Json::new(Escape::Separators);
            json.list(all, |json, one| {
                json.object(|json| {
                    json.text("integration", &one.integration);
                    json.key("firing");
                    write_result(json, &one.firing);
                    json.key("resolved");
                    match &one.resolved {
                        Some(resolved) => write_result(json, resolved),
                        None => json.raw("null"),
                    }
                });
            });
            Response::json(200, json.text)
        }
        Err(ReceiverTestError::Unknown(known)) => {
            let names: Vec<String> = known.iter().map(|name| format!("'{name}'")).collect();
            Response::message(
                404,
                &format!("no such receiver; available receivers: {}", names.join(", ")),
            )
        }
        Err(ReceiverTestError::Busy) => Response::message(
            429,
            "too many receiver tests are in progress; try again in a few seconds",
        ),
        Err(ReceiverTestError::TooSoon(wait)) => {
            let seconds = wait.as_nanos().div_ceil(1_000_000_000);
            let text = format!("you can test a receiver once a minute; try again in {seconds}s");
            Response::message(429, &text).header("Retry-After", seconds.to_string())
        }
    }
}

fn write_result(json: &mut Json, result: &TestNotificationResult) {
    json.object(|json| {
        json.truth("delivered", result.error.is_none());
        json.number("attempts", i64::from(result.attempts));
        json.number("milliseconds", i64::try_from(result.took.as_millis()).unwrap_or(i64::MAX));
        if let Some(response) = &result.answer {
            json.text("answer", response);
        }
        if let Some(error) = &result.error {
            json.text("error", error);
        }
    });
}
