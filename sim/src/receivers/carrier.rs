//! An SMS service with Twilio's API for the soak and for single tests. The text of a message says
//! how it is treated: `NAME STATUS SECONDS CODE` gets that receipt, and a name with `p` a reply.

use std::{collections::BTreeSet, time::Duration};

use campana_client::{Exchange, HttpResponse};
use serde_json::{Value, json};

use super::Reaction;

/// Fewer messages than a client asks for, so that the inbox has several pages.
const PAGE_SIZE: usize = 4;

/// The messages in both directions.
#[derive(Clone, Debug, Default)]
pub struct Carrier {
    /// The time, the sender and the words of each SMS.
    pub sent: Vec<(f64, usize, Vec<String>)>,
    /// The replies in the order of their arrival, including future ones.
    inbox: Vec<(f64, Value)>,
    answered: BTreeSet<String>,
}

impl Carrier {
    pub(super) fn take(&mut self, at: f64, member: usize, exchange: &Exchange) -> Reaction {
        let respond = |status, body: String| {
            let response = HttpResponse { status, headers: Vec::new(), body: body.into() };
            Reaction::After(Duration::ZERO, Ok(response))
        };
        if exchange.method == "POST" {
            let form = String::from_utf8_lossy(&exchange.body);
            let (_, text) = form.split_once("Body=").expect("an SMS has a body");
            return respond(201, self.send(at, member, text).to_string());
        }
        respond(200, self.read(at, exchange.url.expose()).to_string())
    }

    /// Lets an SMS without a date arrive at a time.
    pub fn receive(&mut self, at: f64, from: &str, text: &str) {
        let sid = self.inbox.len();
        self.inbox
            .push((at, json!({"sid": sid, "direction": "inbound", "from": from, "body": text})));
        self.inbox.sort_by(|a, b| a.0.total_cmp(&b.0));
    }

    fn send(&mut self, at: f64, member: usize, text: &str) -> Value {
        let words: Vec<String> = text.split('+').map(String::from).collect();
        if let [page, _, delay, code] = &words[..]
            && page.starts_with('p')
            && self.answered.insert(page.clone())
        {
            self.receive(at, "+15555550199", code);
            delay
                .parse()
                .into_iter()
                .for_each(|it: f64| self.receive(at + it, "+15555550101", code));
        }
        let sid = format!("SM{at:.6}-{}", words[1]);
        self.sent.push((at, member, words));
        json!({"sid": sid, "status": "queued"})
    }

    fn read(&self, at: f64, url: &str) -> Value {
        let Some((_, query)) = url.split_once('?') else {
            return json!({"status": url.trim_end_matches(".json").rsplit('-').next()});
        };
        let token = query.split('&').find_map(|it| it.strip_prefix("PageToken=")?.parse().ok());
        let end = self.inbox.partition_point(|it| it.0 <= at).min(token.unwrap_or(usize::MAX));
        let start = end.saturating_sub(PAGE_SIZE);
        let messages = Vec::from_iter(self.inbox[start..end].iter().rev().map(|it| &it.1));
        let next = (start > 0).then(|| format!("/Messages.json?PageToken={start}"));
        json!({"messages": messages, "next_page_uri": next})
    }
}
