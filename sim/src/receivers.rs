//! Simulated receivers: servers by host name that record requests and respond as configured.

mod attempts;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use campana_core::{
    client::{Answer, Exchange, SendError, SendErrorKind, smtp::Session},
    time::Instant,
};

use self::attempts::Request;
use crate::{host::HostId, mail::submit, schedule::Responder};

/// How a receiver treats requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Behaviour {
    /// Responds after a delay.
    Answers {
        /// The status code.
        status: u16,
        /// Header lines; names in lower case.
        headers: Vec<(String, String)>,
        /// The response time.
        after: Duration,
    },
    /// Accepts requests and never responds.
    Hangs,
    /// Refuses connections: the request is not received.
    Refuses,
}

impl Behaviour {
    /// Returns the behaviour that responds immediately with a status.
    pub const fn answers(status: u16) -> Self {
        Self::Answers { status, headers: Vec::new(), after: Duration::ZERO }
    }
}

/// A request that a receiver got.
#[derive(Clone, Debug)]
pub struct Received {
    /// The time of arrival.
    pub at: Instant,
    /// The sender.
    pub from: HostId,
    /// The path of the URL; mails have none.
    pub path: String,
    /// The body.
    pub body: Arc<[u8]>,
    /// The response status; 0 if there is no response.
    pub status: u16,
}

/// A receiver's reaction to a request.
#[derive(Clone, Debug)]
pub(crate) enum Reaction {
    /// This result, after a delay.
    After(Duration, Result<Answer, SendError>),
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
    received: BTreeMap<String, Vec<Received>>,
    /// The webhooks that respond as a schedule says, by URL.
    scripts: BTreeMap<String, Responder>,
    /// Every HTTP request, refused connections included.
    requests: Vec<Request>,
}

impl Receivers {
    /// Changes how the receiver of a host name treats requests that reach it from now on.
    pub fn behave(&mut self, name: &str, behaviour: Behaviour) {
        self.behaviours.insert(name.to_owned(), behaviour);
    }

    /// Overrides a receiver's behaviour for the requests of one host; `None` removes the override.
    pub fn behave_to(&mut self, from: HostId, name: &str, behaviour: Option<Behaviour>) {
        let key = (from, name.to_owned());
        match behaviour {
            Some(behaviour) => self.host_overrides.insert(key, behaviour),
            None => self.host_overrides.remove(&key),
        };
    }

    /// Overrides a receiver's behaviour for requests whose body contains `text`, from any host.
    pub fn behave_about(&mut self, name: &str, text: &str, behaviour: Behaviour) {
        self.body_overrides.retain(|(known, about, _)| known != name || about != text);
        self.body_overrides.push((name.to_owned(), text.to_owned(), behaviour));
    }

    /// Returns the requests that a receiver got, in order.
    pub fn received(&self, name: &str) -> &[Received] {
        self.received.get(name).map_or(&[], Vec::as_slice)
    }

    /// Returns the names of the receivers that got anything.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.received.keys().map(String::as_str)
    }

    pub(crate) fn take(&mut self, at: Instant, from: HostId, exchange: &Exchange) -> Reaction {
        let name = host_name(exchange.url.expose());
        let scripted = self.scripted(at, from, exchange);
        let behaviour = scripted.unwrap_or_else(|| self.behaviour(from, name, &exchange.body, 200));
        self.requests.push(Request::new(at, from, exchange, &behaviour));
        let (status, reaction) = match behaviour {
            Behaviour::Refuses => return Reaction::After(Duration::ZERO, Err(refused())),
            Behaviour::Hangs => (0, Reaction::Nothing),
            Behaviour::Answers { status, headers, after } => {
                (status, Reaction::After(after, Ok(Answer { status, headers, body: Vec::new() })))
            }
        };
        let path = path_of(exchange.url.expose()).to_owned();
        let received = Received { at, from, path, body: exchange.body.clone(), status };
        self.received.entry(name.to_owned()).or_default().push(received);
        reaction
    }

    /// Delivers a mail to the receiver `host:port`. The status of [`Behaviour::Answers`] is used as
    /// the SMTP reply code, with any 2xx mapped to 250.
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
            Behaviour::Answers { status, after, .. } => {
                let code = if (200..300).contains(&status) { 250 } else { status };
                let submission = submit(&mut session, code);
                (code, Reaction::After(after, submission.result), submission.content)
            }
        };
        let path = String::new();
        let received = Received { at, from, path, body: body.into(), status };
        self.received.entry(name).or_default().push(received);
        reaction
    }

    fn behaviour(&self, from: HostId, name: &str, body: &[u8], usual: u16) -> Behaviour {
        let holds = |text: &str| body.windows(text.len()).any(|part| part == text.as_bytes());
        let topic =
            self.body_overrides.iter().find(|(known, text, _)| known == name && holds(text));
        let way = self.host_overrides.get(&(from, name.to_owned()));
        let behaviour = topic.map(|(_, _, behaviour)| behaviour).or(way);
        let behaviour = behaviour.or_else(|| self.behaviours.get(name));
        behaviour.cloned().unwrap_or(Behaviour::answers(usual))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn receivers_are_found_by_the_host_of_the_url() {
        assert_eq!(host_name("http://pager/hook?x=1"), "pager");
        assert_eq!(host_name("https://u:p@pager:8080"), "pager:8080");
    }
}
