//! The responses of the phones' services to polls and cancellations.

use campana_client::Exchange;
use serde_json::{Value, json};

use super::{Phones, is_scheduled, parameter};
use crate::{
    Behaviour,
    script::{BEGINS_AT, Form},
};

/// Fewer messages than a client asks for, so that an inbox has several pages.
const PAGE_SIZE: usize = 4;

impl Phones {
    /// Returns whether a request is a poll or a cancellation, other than one before a resolution.
    pub(in crate::receivers) fn is_poll(exchange: &Exchange) -> bool {
        let is_cancel = exchange.url.expose().contains("/cancel.json");
        is_scheduled(exchange) && (exchange.method == "GET" || is_cancel)
    }

    /// Returns how a poll fails at a time, with the body of its response.
    pub(in crate::receivers) fn poll_fault(
        &mut self,
        at: f64,
    ) -> Option<(Behaviour, &'static str)> {
        self.polls += 1;
        self.poll_faults.iter().any(|it| it.contains(at)).then(|| match self.polls % 5 {
            0 => (Behaviour::Hangs, ""),
            1 => (Behaviour::responds(429), ""),
            2 => (Behaviour::responds(200), r#"{"status": "undelivered", "messages": [{"#),
            3 => (Behaviour::responds(403), ""),
            _ => (Behaviour::responds(500), r#"{"status": "failed"}"#),
        })
    }

    /// Returns the response to a poll or a cancellation, if the request is one.
    pub(in crate::receivers) fn follow(&mut self, at: f64, exchange: &Exchange) -> Option<String> {
        let url = is_scheduled(exchange).then(|| exchange.url.expose())?;
        if url.contains("/reactions.get") {
            return Some(self.reactions(at, &parameter(exchange, "timestamp")?).to_string());
        }
        let parts = Vec::from_iter(url.split_once(".json")?.0.rsplit('/'));
        let fate = |id: &str| self.fates.get(&id.parse().ok()?);
        let body = match parts[..2] {
            ["Messages", account] if exchange.method == "GET" => {
                let end = parameter(exchange, "PageToken").and_then(|it| it.parse().ok());
                self.inbox(at, account[1..].parse().ok()?, end)
            }
            [sid, "Messages"] => json!({"status": match fate(sid)?.is_lost {
                true if at < fate(sid)?.fails_at => "sent",
                true => "undelivered",
                false => "delivered",
            }}),
            [sid, "Calls"] => {
                json!({"answered_by": "human", "status": match (fate(sid)?.rings_until, fate(sid)?.is_lost) {
                    (Some(until), true) if at < until => "ringing",
                    (Some(until), false) if at < until => "in-progress",
                    (Some(_), true) => "no-answer",
                    (Some(_), false) => "completed",
                    (None, _) => "busy",
                }})
            }
            [id, "receipts"] => {
                let is_pressed = fate(id)?.answers().any(|it| it.0 <= at);
                json!({"status": 1, "acknowledged": u8::from(is_pressed)})
            }
            [id, "cancel_by_tag"] | ["cancel", id] => {
                let all = self.fates.iter_mut();
                for (_, it) in all.filter(|it| it.0.to_string() == id || it.1.tag == id) {
                    it.rings_until = it.rings_until.map(|until| until.min(at));
                }
                json!({"status": 1})
            }
            _ => return None,
        };
        Some(body.to_string())
    }

    /// Returns a chat message with its reactions, which have no times.
    fn reactions(&self, at: f64, id: &str) -> Value {
        let is_marked = self.fates.iter().any(|(index, fate)| {
            fate.answers().filter(|it| it.0 <= at).any(|(_, form)| match form {
                Form::OnFirst => fate.thread == id.parse().ok(),
                // The first message has no copy.
                _ if fate.thread == Some(*index) => fate.thread == id.parse().ok(),
                _ => id == format!("copy{index}"),
            })
        });
        let name = if is_marked { "white_check_mark" } else { "eyes" };
        json!({"ok": true, "message": {"reactions": [{"name": name, "users": ["U1"]}]}})
    }

    /// Returns a page of the replies of the person whose first number is the webhook `account`.
    fn inbox(&self, at: f64, account: usize, end: Option<usize>) -> Value {
        let own = self.fates.values().filter(|it| {
            self.webhooks.get(it.webhook).map(|it| it.role)
                == self.webhooks.get(account).map(|it| it.role)
        });
        let mut all = Vec::from_iter(own.flat_map(|fate| fate.answers().map(move |it| (it, fate))));
        all.retain(|it| it.0.0 <= at);
        all.sort_by(|a, b| a.0.0.total_cmp(&b.0.0));
        let end = end.unwrap_or(all.len());
        let start = end.saturating_sub(PAGE_SIZE);
        let messages = all[start..end].iter().rev().map(|((at, form), fate)| {
            let body = match form {
                Form::Like => format!("Liked “db:5432 is down. Reply {}”", fate.code),
                Form::Dislike => format!("Disliked “db:5432 is down. Reply {}”", fate.code),
                _ => fate.code.clone(),
            };
            let number = if *form == Form::Stranger { 999 } else { fate.webhook };
            let second = (BEGINS_AT + at) as u64;
            let (day, hour, minute) = (5 + second / 86_400, second / 3600 % 24, second / 60 % 60);
            let date =
                format!("Mon, {day:02} Jan 2026 {hour:02}:{minute:02}:{:02} +0000", second % 60);
            let from = format!("+1555{number:07}");
            json!({"direction": "inbound", "from": from, "body": body, "date_sent": date})
        });
        let next = (start > 0).then(|| format!("/Messages.json?PageToken={start}"));
        json!({"messages": Value::from_iter(messages), "next_page_uri": next})
    }
}
