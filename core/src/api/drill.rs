//! Test notifications: how a client asks for them, and what it is told.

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

/// A test that is asked for: each integration of a receiver tells of an alert that is none, and
/// then of its end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Drill {
    /// The receiver's name.
    pub receiver: String,
    /// Labels of the alert, beside those that mark it as a test.
    pub labels: Labels,
}

/// How the test of one integration went.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Drilled {
    /// Its kind and place, as `slack[0]`.
    pub integration: Arc<str>,
    /// How the alert was told.
    pub firing: Tried,
    /// How its end was told; `None` where the integration hears of none, or not of the alert.
    pub resolved: Option<Tried>,
}

/// How one test notification went.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tried {
    /// How long it took.
    pub took: Duration,
    /// How many attempts it took.
    pub attempts: u32,
    /// What the service answered last, if it answered: status and text.
    pub answer: Option<String>,
    /// Why it was not delivered.
    pub error: Option<String>,
}

/// Why there is no test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoDrill {
    /// There is no such receiver, but these.
    Unknown(Vec<Arc<str>>),
    /// As many tests as may be are under way.
    Busy,
}

impl Drill {
    /// Reads what a request asks for.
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

/// Makes the answer about a test.
pub(super) fn answer(result: &Result<Vec<Drilled>, NoDrill>) -> Response {
    match result {
        Ok(all) => {
            let mut json = Json::new(Escape::Separators);
            json.list(all, |json, one| {
                json.object(|json| {
                    json.text("integration", &one.integration);
                    json.key("firing");
                    tried(json, &one.firing);
                    json.key("resolved");
                    match &one.resolved {
                        Some(resolved) => tried(json, resolved),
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

fn tried(json: &mut Json, tried: &Tried) {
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
