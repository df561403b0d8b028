//! Receiver tests: request parameters and results.

use alloc::{
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use super::{query::Params, response::Response};
use crate::{
    label::{Labels, quote::quote},
    wire::json::{Escape, Json},
};

/// A receiver test request. Each integration of the receiver sends a firing notification for a
/// synthetic alert, and then a resolved one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Drill {
    /// The receiver's name.
    pub receiver: String,
    /// The alert's labels, in addition to those that mark it as a test.
    pub labels: Labels,
}

/// The test result of one integration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Drilled {
    /// The integration's name and index, such as `slack[0]`.
    pub integration: Arc<str>,
    /// The result of the firing notification.
    pub firing: Tried,
    /// The result of the resolved notification. `None` if the integration does not send resolved
    /// notifications, or if the firing one was not delivered.
    pub resolved: Option<Tried>,
}

/// The result of one test notification.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tried {
    /// The elapsed time.
    pub took: Duration,
    /// The number of attempts.
    pub attempts: u32,
    /// The status and text of the service's last response, if there was one.
    pub answer: Option<String>,
    /// The error, if the notification was not delivered.
    pub error: Option<String>,
}

/// The reason why a receiver test did not run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoDrill {
    /// The receiver does not exist. Holds the names of those that do.
    Unknown(Vec<Arc<str>>),
    /// The maximum number of tests is already in progress.
    Busy,
}

impl Drill {
    /// Parses the query parameters of a test request.
    pub(super) fn read(params: &Params) -> Result<Self, Response> {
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
        Ok(Self { receiver: receiver.to_string(), labels: Labels::from_pairs(labels?) })
    }
}

/// Builds the response to a receiver test.
pub(super) fn to_response(result: &Result<Vec<Drilled>, NoDrill>) -> Response {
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
        Err(NoDrill::Unknown(known)) => {
            let names: Vec<String> = known.iter().map(|name| format!("'{name}'")).collect();
            Response::message(
                404,
                &format!("no such receiver; available receivers: {}", names.join(", ")),
            )
        }
        Err(NoDrill::Busy) => Response::message(
            429,
            "too many receiver tests are in progress; try again in a few seconds",
        ),
    }
}

fn write_result(json: &mut Json, tried: &Tried) {
    json.object(|json| {
        json.truth("delivered", tried.error.is_none());
        json.number("attempts", i64::from(tried.attempts));
        json.number("milliseconds", i64::try_from(tried.took.as_millis()).unwrap_or(i64::MAX));
        if let Some(answer) = &tried.answer {
            json.text("answer", answer);
        }
        if let Some(error) = &tried.error {
            json.text("error", error);
        }
    });
}
