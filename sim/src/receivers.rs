//! Simulated receivers: servers by host name that record requests and respond as configured.

mod behaviour;
mod carrier;
mod chat;
mod phones;
mod requests;

use std::{collections::BTreeMap, time::Duration};

use campana_client::{Exchange, HttpResponse, SendError, SendErrorKind, smtp::Session};
use campana_core::time::Instant;

pub use self::{
    behaviour::Behaviour,
    carrier::Carrier,
    chat::chat_settings,
    phones::{Fate, phone_settings},
    requests::Request,
};
use self::{phones::Phones, requests::RequestLog};
use crate::{
    clock::START,
    host::HostId,
    mail::submit,
    notification::Received,
    script::{Responder, Span, Webhook},
};

/// A receiver's reaction to a request.
#[derive(Clone, Debug)]
pub(crate) enum Reaction {
    /// This result, after a delay.
    After(Duration, Result<HttpResponse, SendError>),
    /// No response.
    Nothing,
}

/// All receivers. By default, a receiver responds with 200.
#[derive(Clone, Debug, Default)]
pub struct Receivers {
    behaviours: BTreeMap<String, Behaviour>,
    /// Behaviours that apply only to the requests of one host.
    host_overrides: BTreeMap<(HostId, String), Behaviour>,
    /// Behaviours for requests whose body contains a string: receiver, string and behaviour.
    body_overrides: Vec<(String, String, Behaviour)>,
    /// The behaviour of the phones' services for polls.
    poll_override: Option<Behaviour>,
    received: BTreeMap<String, Vec<Received>>,
    request_log: RequestLog,
    phones: Phones,
    /// The SMS service at the host name `carrier`.
    pub carrier: Carrier,
}

impl Receivers {
    /// Changes how the receiver of a host name treats requests that reach it from now on.
    pub fn set_behaviour(&mut self, name: &str, behaviour: Behaviour) {
        self.behaviours.insert(name.to_owned(), behaviour);
    }

    /// Overrides a receiver's behaviour for the requests of one host; `None` removes the override.
    pub fn set_behaviour_for_host(
        &mut self,
        from: HostId,
        name: &str,
        behaviour: Option<Behaviour>,
    ) {
        let key = (from, name.to_owned());
        match behaviour {
            Some(behaviour) => self.host_overrides.insert(key, behaviour),
            None => self.host_overrides.remove(&key),
        };
    }

    /// Overrides a receiver's behaviour for requests whose body contains `text`, from any host.
    pub fn set_behaviour_for_body(&mut self, name: &str, text: &str, behaviour: Behaviour) {
        self.body_overrides.retain(|(known, about, _)| known != name || about != text);
        self.body_overrides.push((name.to_owned(), text.to_owned(), behaviour));
    }

    /// Overrides the behaviour of the phones' services for polls.
    pub fn set_behaviour_for_polls(&mut self, behaviour: Behaviour) {
        self.poll_override = Some(behaviour);
    }

    /// Returns the requests that a receiver got, in order.
    pub fn received(&self, name: &str) -> &[Received] {
        self.received.get(name).map_or(&[], Vec::as_slice)
    }

    /// Returns the names of the receivers that got anything.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.received.keys().map(String::as_str)
    }

    pub(crate) fn discard_requests(&mut self) {
        self.received.clear();
        self.carrier = Carrier::default();
        self.request_log.clear();
    }

    /// Lets a scripted webhook respond to the requests for a URL.
    pub fn script(&mut self, url: String, responder: Responder) {
        self.request_log.script(url, responder);
    }

    /// Lets the phones lose messages, answer them and fail polls as their scripts say.
    pub fn script_phones(&mut self, webhooks: &[Webhook], poll_faults: &[Span]) {
        self.phones.webhooks = webhooks.to_vec();
        self.phones.poll_faults = poll_faults.to_vec();
    }

    /// Returns the HTTP requests to all receivers in order, refused connections included.
    pub fn requests(&self) -> &[Request] {
        &self.request_log.requests
    }

    /// Returns the fate of the message in the request with an index, if a phone's service has
    /// accepted one.
    pub fn fate(&self, request: usize) -> Option<&Fate> {
        self.phones.fates.get(&request)
    }

    /// Returns the index of the last HTTP request.
    pub(crate) fn last_request(&self) -> Option<usize> {
        self.request_log.last_index()
    }

    /// Records that the response to an HTTP request has reached its sender.
    pub(crate) fn mark_answered(&mut self, request: usize) {
        self.request_log.mark_answered(request);
    }

    pub(crate) fn take(&mut self, at: Instant, from: HostId, sent: &Exchange) -> Reaction {
        let second = at.since(START).as_secs_f64();
        let (member, index) = (from.0 as usize, self.last_request().map_or(0, |it| it + 1));
        let is_poll = Phones::is_poll(sent);
        if !is_poll
            && let Some(body) = self
                .phones
                .follow(second, sent)
                .or_else(|| self.phones.accept_copy(index, member, sent))
        {
            self.request_log.record(at, from, sent, &Behaviour::responds(200));
            let response = HttpResponse { status: 200, headers: Vec::new(), body: body.into() };
            return Reaction::After(Duration::ZERO, Ok(response));
        }
        let (to_phone, to_chat) = (phones::as_webhook(sent), chat::as_webhook(sent));
        let exchange = to_phone.as_ref().or(to_chat.as_ref()).unwrap_or(sent);
        let mut body = if to_chat.is_some() { "ok" } else { confirmation(exchange) }.to_owned();
        let name = host_name(exchange.url.expose());
        let scripted = self.request_log.scripted(at, from, exchange);
        let fault = is_poll.then(|| self.phones.poll_fault(second)).flatten();
        let behaviour = scripted
            .or_else(|| Some(fault.as_ref()?.0.clone()))
            .or_else(|| self.poll_override.clone().filter(|_| is_poll));
        let behaviour =
            behaviour.unwrap_or_else(|| self.behaviour(from, name, &exchange.body, 200));
        self.request_log.record(at, from, exchange, &behaviour);
        match (fault, behaviour.response().is_success()) {
            (Some((_, text)), _) => body = text.into(),
            (_, true) if is_poll => body = self.phones.follow(second, sent).unwrap_or_default(),
            (_, true) if to_phone.is_some() => {
                body = self.phones.accept(second, index, member, sent)
            }
            _ => {}
        }
        let (status, reaction) = match behaviour {
            Behaviour::Refuses => return Reaction::After(Duration::ZERO, Err(refused())),
            Behaviour::Hangs => (0, Reaction::Nothing),
            Behaviour::Responds { status: 200, .. } if name == "carrier" => {
                return self.carrier.take(second, member, exchange);
            }
            Behaviour::Responds { status, headers, after } => (
                status,
                Reaction::After(after, Ok(HttpResponse { status, headers, body: body.into() })),
            ),
        };
        let path = path_of(exchange.url.expose()).to_owned();
        let query = exchange.url.expose().split_once('?').unwrap_or_default().1.to_owned();
        let received = Received { at, from, path, query, body: exchange.body.clone(), status };
        self.received.entry(name.to_owned()).or_default().push(received);
        reaction
    }

    /// Delivers a mail to the receiver `host:port`. The status of [`Behaviour::Responds`] is used
    /// as the SMTP reply code, with any 2xx mapped to 250.
    pub(crate) fn take_mail(
        &mut self,
        at: Instant,
        from: HostId,
        mut session: Session,
    ) -> Reaction {
        let (host, port) = session.place();
        let name = format!("{host}:{port}");
        let (status, reaction, body) = match self.behaviour(from, &name, &[], 250) {
            Behaviour::Refuses => {
                session.broken(&refused());
                return Reaction::After(Duration::ZERO, session.result());
            }
            Behaviour::Hangs => (0, Reaction::Nothing, Vec::new()),
            Behaviour::Responds { status, after, .. } => {
                let code = if (200..300).contains(&status) { 250 } else { status };
                let submission = submit(&mut session, code);
                (code, Reaction::After(after, submission.result), submission.content)
            }
        };
        let (path, query) = Default::default();
        let received = Received { at, from, path, query, body: body.into(), status };
        self.received.entry(name).or_default().push(received);
        reaction
    }

    fn behaviour(&self, from: HostId, name: &str, body: &[u8], usual: u16) -> Behaviour {
        let holds = |text: &str| body.windows(text.len()).any(|part| part == text.as_bytes());
        let topic =
            self.body_overrides.iter().find(|(known, text, _)| known == name && holds(text));
        let host_override = self.host_overrides.get(&(from, name.to_owned()));
        let behaviour = topic.map(|(_, _, behaviour)| behaviour).or(host_override);
        let behaviour = behaviour.or_else(|| self.behaviours.get(name));
        behaviour.cloned().unwrap_or(Behaviour::responds(usual))
    }
}

fn refused() -> SendError {
    let message = "connect: connection refused".to_owned();
    SendError { kind: SendErrorKind::Connection, message }
}

/// Returns the host of a URL, with its port.
fn host_name(url: &str) -> &str {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    authority.rsplit_once('@').map_or(authority, |(_, host)| host)
}

/// Returns the path of a URL.
fn path_of(url: &str) -> &str {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    let path = rest.find('/').map_or("", |at| &rest[at..]);
    path.split(['?', '#']).next().unwrap_or_default()
}

/// Returns the body with which a service confirms a message, if its integration requires one.
fn confirmation(exchange: &Exchange) -> &'static str {
    match host_name(exchange.url.expose()) {
        "dingtalk" => r#"{"errcode":0}"#,
        "feishu" => r#"{"code":0}"#,
        "matrix" => r#"{"event_id":"$1"}"#,
        "ntfy" => r#"{"event":"message"}"#,
        "slack" => "ok",
        "slack.com" => r#"{"ok":true}"#,
        _ if exchange.url.expose().contains("/Accounts/") => r#"{"status":"queued"}"#,
        _ => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn receivers_are_found_by_the_host_of_the_url() {
        assert_eq!(host_name("http://pager/hook?x=1"), "pager");
        assert_eq!(host_name("https://u:p@pager:8080"), "pager:8080");
    }
}
