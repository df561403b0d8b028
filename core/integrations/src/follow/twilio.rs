//! Twilio: the status of an SMS or a call, and the SMS that the sender has received.

use alloc::{format, string::String, vec::Vec};

use campana_base::{
    hash::xxh64,
    time::{
        Timestamp,
        rfc3339::{parse_rfc3339, utc_millis},
    },
};
use campana_client::secret::MASK;
use campana_template::escape_query;
use serde_json::Value as Json;

use super::{
    Abilities, Findings, Follow, NextRequest, Pages, Poll, Query, Reference, Reply, Status, get,
    name_right, parse, read, reference, segment, sms,
};
use crate::{service::AttemptContext, twilio::TwilioConfig};

impl Follow for TwilioConfig {
    fn abilities(&self) -> Abilities {
        // A sender ID with letters cannot receive messages.
        let is_number = self.from == MASK || !self.from.contains(char::is_alphabetic);
        let inbox = self.mode == "sms" && is_number;
        Abilities {
            receipts: true,
            replies: inbox,
            inbox,
            polls_per_minute: 100,
            ..Abilities::default()
        }
    }

    fn origin(&self) -> Vec<&str> {
        [&*self.api_url.0, &self.account_sid, &self.from, &self.mode].into()
    }

    fn account(&self) -> Vec<&str> {
        [&*self.api_url.0, &self.account_sid].into()
    }

    fn may_have_issued(&self, id: &str) -> bool {
        // The first two letters of a SID name its resource. A gateway may have other IDs.
        let foreign: &[&str] = if self.mode == "call" { &["SM", "MM"] } else { &["CA"] };
        !foreign.iter().any(|prefix| id.starts_with(prefix))
    }

    fn called_numbers(&self) -> &[String] {
        if self.mode == "call" { &self.to } else { &[] }
    }

    fn texted_numbers(&self) -> &[String] {
        if self.mode == "sms" { &self.to } else { &[] }
    }

    fn references(&self, context: &AttemptContext<'_>) -> Vec<Reference> {
        let all = self.numbers(context).into_iter().zip(context.answers);
        all.filter_map(|(number, it)| reference(it, &parse(it)["sid"], number)).collect()
    }

    fn poll(&self, context: &AttemptContext<'_>, poll: &Poll, found: &mut Findings) -> NextRequest {
        let Query::Receipt(Reference { id, to }) = &poll.query else {
            let request = |cursor: Option<&str>, size: &str| {
                let url = self.url("Messages");
                let separator = if url.contains('?') { '&' } else { '?' };
                let query = inbox_query(&self.from, poll.since, cursor);
                self.authorize(context, get(format!("{url}{separator}{query}&PageSize={size}")))
            };
            let pages = Pages { keys: ["messages", "next_page_uri"], reply, request: &request };
            let advice = "check the credentials; an API key needs the right to list messages";
            return pages.read(context, poll, found).map_err(|it| name_right(context, it, advice));
        };
        let (resource, noun) =
            if self.mode == "call" { ("Calls", "call") } else { ("Messages", "SMS") };
        let Some(response) = context.answers.first() else {
            let url = self.url(&format!("{resource}/{}", segment(id)));
            return Ok(Some(self.authorize(context, get(url))));
        };
        let advice = format!(
            "check the credentials; an API key needs the right to read {}",
            resource.to_lowercase()
        );
        let body =
            read(context, response, "status").map_err(|it| name_right(context, it, &advice))?;
        let answered_by = body["answered_by"].as_str().unwrap_or_default();
        let is_machine = answered_by.starts_with("machine") || answered_by == "fax";
        let lacks_verdict = body.get("answered_by").is_some_and(Json::is_null);
        found.status = match body["status"].as_str().unwrap_or_default() {
            "in-progress" | "completed" if self.detects_voicemail() && is_machine => {
                Status::Failed(format!(
                    "{to}: the call was answered by voicemail or another machine"
                ))
            }
            // The detection takes a few seconds, and nobody hears the text before its end.
            "completed" if self.detects_voicemail() && lacks_verdict => {
                Status::Failed(format!("{to}: the call ended before its speech began"))
            }
            "in-progress" if self.detects_voicemail() && answered_by.is_empty() => Status::Ringing,
            "delivered" | "read" | "completed" => Status::Delivered,
            "in-progress" => Status::Answered,
            "ringing" => Status::Ringing,
            status @ ("undelivered" | "failed" | "busy" | "no-answer" | "canceled") => {
                let code = body["error_code"].as_u64().map(|it| format!(" (Twilio error {it})"));
                let code = code.unwrap_or_default();
                Status::Failed(format!("{to}: the {noun} ended with status {status}{code}"))
            }
            _ => Status::Unknown,
        };
        Ok(None)
    }
}

/// Returns a page's query without its size. Only the query of `next_page_uri` is used, so that a
/// response cannot send the credentials elsewhere.
fn inbox_query(number: &str, since: Timestamp, next_page_uri: Option<&str>) -> String {
    match next_page_uri.and_then(|it| it.split_once('?')) {
        Some((_, query)) => {
            Vec::from_iter(query.split('&').filter(|it| !it.starts_with("PageSize="))).join("&")
        }
        None => format!("To={}&DateSent%3E={}", escape_query(number), &utc_millis(since)[..10]),
    }
}

fn reply(message: &Json) -> Option<Reply> {
    let text = message["body"].as_str().filter(|_| message["direction"] == "inbound")?;
    let (from, (form, codes)) = (message["from"].as_str()?, sms::read(text));
    let id = xxh64(format!("{} {} {from} {text}", message["sid"], message["date_sent"]).as_bytes());
    let at = message["date_sent"].as_str().and_then(date);
    Some(Reply { from: from.into(), id, codes, form, at })
}

/// Parses a date such as `Thu, 24 Aug 2023 05:01:45 +0000`.
fn date(text: &str) -> Option<Timestamp> {
    let [_, day, month, year, time, "+0000" | "-0000" | "GMT"] =
        Vec::from_iter(text.split(' '))[..]
    else {
        return None;
    };
    let month = "JanFebMarAprMayJunJulAugSepOctNovDec".find(month)? / 3 + 1;
    Some(parse_rfc3339(&format!("{year}-{month:02}-{day:0>2}T{time}Z")).ok()?.at)
}
