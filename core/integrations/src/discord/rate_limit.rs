//! Reads the wait from Discord's response with status 429.
//!
//! `Retry-After` and `retry_after` are seconds from API version 8 on. Older versions, which a URL
//! without a version gets, document milliseconds, but have been seen to send seconds.
//! `X-RateLimit-Reset-After` is always seconds.

use core::time::Duration;

use campana_client::{HttpResponse, request::RETRY_AFTER_MAX};
use serde_json::Value as Json;

/// The first API version whose waits are certainly seconds.
const SECONDS_SINCE_VERSION: u32 = 8;
/// The longest wait that is read as seconds if nothing shows its unit. A webhook's limits last up
/// to a minute, and a wait that is too short costs only another request.
const PLAUSIBLE_SECONDS_MAX: f64 = 60.0;

/// Returns the wait that a response to a request for `url` asks for, if it gives a number.
pub(super) fn wait(url: &str, response: &HttpResponse) -> Option<Duration> {
    let body = serde_json::from_slice::<Json>(&response.body).unwrap_or_default();
    let header = |name| response.header(name)?.trim().parse::<u32>().ok().map(f64::from);
    let reset = response.header("x-ratelimit-reset-after");
    let reset = reset.and_then(|seconds| seconds.trim().parse::<f64>().ok());
    let in_body = &body["retry_after"];
    // If the two differ in their unit, the smaller one is in seconds.
    let stated = header("retry-after").into_iter().chain(in_body.as_f64()).reduce(f64::min);

    // The reset is that of the webhook's own limit, which may not be the one that was reached.
    let is_other_limit = body["global"] == true
        || matches!(response.header("x-ratelimit-scope"), Some("global" | "shared"));
    let seconds_max = match reset {
        // Milliseconds are whole numbers.
        _ if in_body.is_f64() || has_waits_in_seconds(url) => f64::INFINITY,
        // `Retry-After` is rounded up.
        Some(reset) if !is_other_limit => reset + 1.0,
        // The response comes from a proxy, which follows the HTTP standard.
        None if in_body.is_null() => f64::INFINITY,
        _ => PLAUSIBLE_SECONDS_MAX,
    };
    let stated = stated.map(|number| if number > seconds_max { number / 1000.0 } else { number });
    let seconds = stated.into_iter().chain(reset).reduce(f64::max)?;
    Some(Duration::try_from_secs_f64(seconds).ok()?.min(RETRY_AFTER_MAX))
}

fn has_waits_in_seconds(url: &str) -> bool {
    let version = url.split_once("/api/v").and_then(|(_, rest)| rest.split('/').next());
    let version = version.and_then(|digits| digits.parse::<u32>().ok());
    version.is_some_and(|version| version >= SECONDS_SINCE_VERSION)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wait_is_right_in_either_unit() {
        // The API's path, `Retry-After`, `X-RateLimit-Reset-After`, the body, and the milliseconds.
        for (api, retry_after, reset, body, expected) in [
            ("api", "1500", "2", r#"{"retry_after":1500}"#, Some(2000)),
            ("api", "40", "0.25", r#"{"retry_after":40}"#, Some(250)),
            ("api", "1500", "1.5", "", Some(1500)),
            ("api", "1500", "", r#"{"retry_after":1500}"#, Some(1500)),
            ("api/v6", "", "", r#"{"retry_after":1500}"#, Some(1500)),
            ("api", "2", "", r#"{"retry_after":1500}"#, Some(2000)),
            ("api", "2", "1.5", r#"{"retry_after":1.5}"#, Some(1500)),
            ("api", "90", "90", r#"{"retry_after":90}"#, Some(90_000)),
            ("api", "5", "", r#"{"retry_after":5}"#, Some(5000)),
            ("api", "91", "1", r#"{"retry_after":90.5}"#, Some(90_500)),
            ("api", "30", "1", r#"{"retry_after":30,"global":true}"#, Some(30_000)),
            ("api", "30000", "1", r#"{"retry_after":30000,"global":true}"#, Some(30_000)),
            ("api", "3600", "", "<html>", Some(600_000)),
            ("api", "", "3", "", Some(3000)),
            ("api/v10", "120", "1", r#"{"retry_after":120}"#, Some(120_000)),
            ("api", "", "NaN", r#"{"retry_after":-1}"#, None),
            ("api", "", "", "", None),
        ] {
            let headers = [("retry-after", retry_after), ("x-ratelimit-reset-after", reset)];
            let headers = headers.map(|(name, value)| (name.into(), value.into())).into();
            let response = HttpResponse { status: 429, headers, body: body.into() };
            let url = alloc::format!("https://discord.example/{api}/webhooks/1/token");
            let expected = expected.map(Duration::from_millis);
            assert_eq!(wait(&url, &response), expected, "{api} {retry_after} {reset} {body}");
        }
    }
}
