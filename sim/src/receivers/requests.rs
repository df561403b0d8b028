//! The log of all HTTP requests, and the scripted webhooks that respond to some of them.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use campana_client::Exchange;
use campana_core::time::Instant;

use super::behaviour::Behaviour;
use crate::{
    clock::START,
    host::HostId,
    script::{HEARTBEAT_GROUP, NEW_PATH, Responder, Response},
};

/// An HTTP request and the response to it.
#[derive(Clone, Debug)]
pub struct Request {
    /// When it arrived or the connection was refused.
    pub at: Instant,
    /// The sender.
    pub from: HostId,
    /// The URL. A message to a phone or a chat has that of its webhook.
    pub url: String,
    /// The body. A message to a phone or a chat is converted to that of a webhook.
    pub body: Arc<[u8]>,
    /// The receiver's response.
    pub response: Response,
    /// Whether the sender still waited when the response arrived.
    pub is_answered: bool,
}

/// The scripted webhooks and the requests to all receivers.
#[derive(Clone, Debug, Default)]
pub(super) struct RequestLog {
    /// The webhooks that respond as a script says, by URL.
    scripts: BTreeMap<String, Responder>,
    /// Every HTTP request, refused connections included.
    pub(super) requests: Vec<Request>,
}

impl RequestLog {
    /// Records a request and how it was treated.
    pub(super) fn record(
        &mut self,
        at: Instant,
        from: HostId,
        exchange: &Exchange,
        behaviour: &Behaviour,
    ) {
        let (url, body) = (exchange.url.expose().to_owned(), exchange.body.clone());
        self.requests.push(Request {
            at,
            from,
            url,
            body,
            response: behaviour.response(),
            is_answered: false,
        });
    }

    pub(super) fn clear(&mut self) {
        self.requests.clear();
    }

    pub(super) fn last_index(&self) -> Option<usize> {
        self.requests.len().checked_sub(1)
    }

    pub(super) fn mark_answered(&mut self, index: usize) {
        self.requests[index].is_answered = true;
    }

    pub(super) fn script(&mut self, url: String, responder: Responder) {
        self.scripts.insert(url, responder);
    }

    pub(super) fn scripted(
        &mut self,
        at: Instant,
        from: HostId,
        exchange: &Exchange,
    ) -> Option<Behaviour> {
        let responder = self.scripts.get_mut(exchange.url.expose().trim_end_matches(NEW_PATH))?;
        let (_, rest) = str::from_utf8(&exchange.body).ok()?.split_once(r#""alertname":""#)?;
        let number = rest.split('"').next()?.strip_prefix("Group");
        let group = number.map_or(Some(HEARTBEAT_GROUP), |it| it.parse().ok())?;
        Some(match responder.respond(at.since(START).as_secs_f64(), from.0 as usize, group) {
            Response::Hang => Behaviour::Hangs,
            Response::Refused => Behaviour::Refuses,
            Response::Status { code, retry_after, after } => {
                let header = retry_after.map(|it| ("retry-after".to_owned(), it.to_string()));
                let (headers, after) =
                    (header.into_iter().collect(), Duration::from_secs_f64(after));
                Behaviour::Responds { status: code, headers, after }
            }
        })
    }
}
