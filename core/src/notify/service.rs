//! What every kind of integration is: settings, and a conversation with the other side.
//!
//! An integration is a pure function. Asked for its next turn it sees the notification, the files
//! it asked for, and the answers to its requests so far; it returns the next request or the end. So
//! a conversation of several steps needs no state of its own, and every step can be tested alone.

use alloc::{boxed::Box, collections::BTreeMap, format, string::String, vec::Vec};
use core::{fmt, time::Duration};

use serde_json::Value as Json;
use sha2::{Digest as _, Sha256};

use super::{
    Job,
    data::Data,
    global::Global,
    render::{Notes, Render},
};
pub use crate::client::{
    Request,
    outcome::{fail, retry},
};
use crate::{
    client::{
        Answer, Cause, Environment, HttpConfig, Outcome, Secret, SendError,
        files::Files,
        hidden::{Hidden, shorten},
        memory::Memory,
        request,
        smtp::Session,
    },
    limits::ERROR_DETAIL_BYTES_MAX,
    nflog,
    schema::Field,
    time::Timestamp,
};

/// The key in [`Keep::store`] of the mail recipients that still need a notification which others
/// have received: their addresses, one per line. An attempt that finds it sends only to them.
pub(crate) const DEFERRED: &str = "campana/deferred";

/// A kind of integration: its settings as read from `NAME_configs`, and what it says.
pub trait Service: Field + Default + Clone + PartialEq + fmt::Debug {
    /// The word for the kind in metrics and the notification log.
    const NAME: &'static str;

    /// Changes how it talks HTTP, once it has [inherited](Self::inherit).
    fn adjust_http(&self, _http: &mut HttpConfig) {}

    /// Takes over from `global` what it does not say itself, and checks what is left. An
    /// `http_config` that is still missing then is taken over by the caller.
    ///
    /// # Errors
    /// What is missing or contradicts itself.
    fn inherit(&mut self, _global: &Global) -> Result<(), String> {
        Ok(())
    }

    /// Returns the files to read before each attempt: the key in the configuration and the path.
    fn files(&self) -> Vec<(&'static str, &str)> {
        Vec::new()
    }

    /// Returns the files to read before each attempt if they exist.
    fn optional_files(&self, _environment: &Environment) -> Vec<String> {
        Vec::new()
    }

    /// Returns what the next attempts are to remember because something could not be sent, which no
    /// turn sees.
    fn learn(&self, _talk: &Talk<'_>, _error: &SendError) -> Option<Memory> {
        None
    }

    /// Tells whether a turn about few alerts takes some microseconds: it renders no template, and
    /// talks of one request only.
    fn is_light(&self) -> bool {
        false
    }

    /// Returns the next request, or the end. Pure: called again with the same answers it returns
    /// the same.
    ///
    /// # Errors
    /// The end, when there is nothing to keep: for the use of `?`.
    fn turn(&self, talk: &Talk<'_>) -> Result<Turn, Outcome>;
}

/// What an integration wants next.
#[derive(Debug)]
pub enum Turn {
    /// The attempt is over.
    Done(Outcome, Keep),
    /// Nothing leaves the process: the notification is printed to the log.
    Print(crate::event::Event),
    /// A mail to hand in. The answer is the server's last.
    Mail(Box<Session>),
    /// An access token, as the `oauth2` of how it talks HTTP says. The next turn sees it in
    /// [`Talk::token`].
    Token,
    /// The next request.
    Send(Box<Request>),
    /// The next request, and what the next attempt is to remember even if there is no answer to it.
    SendKeeping(Box<Request>, Memory),
}

impl From<Outcome> for Turn {
    fn from(outcome: Outcome) -> Self {
        Self::Done(outcome, Keep::default())
    }
}

impl From<Request> for Turn {
    fn from(request: Request) -> Self {
        Self::Send(Box::new(request))
    }
}

/// What an attempt leaves behind. `None` leaves what is there.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Keep {
    /// What the next notification of the same group to the same integration sees in
    /// [`Talk::stored`]; replicated with the notification log.
    pub store: Option<BTreeMap<String, nflog::Value>>,
    /// What the next attempt of the same integration sees in [`Talk::memory`]; lost at a restart.
    pub memory: Option<Memory>,
}

/// What an integration sees when it is asked for its next turn.
pub struct Talk<'a> {
    /// The notification and its circumstances.
    pub job: &'a Job,
    /// The wall clock when the attempt began.
    pub now: Timestamp,
    /// A number that no other attempt has.
    pub nonce: u64,
    /// The answers to the requests so far.
    pub answers: &'a [Answer],
    /// What earlier attempts of this integration left behind.
    pub memory: &'a Memory,
    /// The token that was asked for by [`Turn::Token`].
    pub token: Option<&'a Secret>,
    pub(super) files: &'a Files,
    pub(super) hidden: &'a Hidden,
    /// What becomes of the texts.
    pub(super) notes: &'a Notes,
}

impl<'a> Talk<'a> {
    /// Returns what a file holds that [`Service::files`] named, without the blanks around it.
    ///
    /// # Panics
    /// When it was not named.
    pub fn file(&self, path: &str) -> &'a str {
        self.files.content(path)
    }

    /// Returns what a file holds that [`Service::optional_files`] named; empty if there is none.
    pub fn optional_file(&self, path: &str) -> &'a str {
        self.files.find(path).unwrap_or_default()
    }

    /// Returns the inline text if there is one, else what the file holds.
    pub fn inline_or_file(&self, inline: &'a Secret, file: &str) -> &'a str {
        if inline.is_empty() && !file.is_empty() { self.file(file) } else { inline.expose() }
    }

    /// Collects the data of the notification, about at most `max_alerts` alerts (0 means all), and
    /// returns what renders templates with it.
    pub fn render(&self, max_alerts: u64) -> Render<'a> {
        let data = Data::new(self.job, max_alerts);
        let render = Render::new(data, &self.job.templates, self.now);
        render.noting(self.notes).constrained(self.job.integration.name)
    }

    /// Tells whether any alert of the notification fires.
    pub fn is_firing(&self) -> bool {
        self.job.told().any(|told| !told.resolved)
    }

    /// Returns the hexadecimal hash of the group's key, by which other systems know the group.
    pub fn key_hash(&self) -> String {
        crate::hash::sha256_hex(&self.job.notification.group_key)
    }

    /// Returns what the last notification of the group left behind.
    pub fn stored(&self, key: &str) -> Option<&'a nflog::Value> {
        self.job.stored.get(key)
    }

    /// Says something to the operator about a notification that is on its way.
    pub fn remark(&self, text: impl Into<String>) {
        self.notes.remark(text.into());
    }

    /// Returns a digest that all attempts to tell a notification share, and no other notification
    /// has: whoever has it already, the answer being lost, can tell.
    pub fn digest(&self) -> [u8; 32] {
        let notification = &self.job.notification;
        Sha256::new()
            .chain_update(notification.group_key.as_bytes())
            .chain_update([0])
            .chain_update(notification.receiver.as_bytes())
            .chain_update([0])
            .chain_update(self.job.integration.index.to_le_bytes())
            .chain_update(notification.flush.to_le_bytes())
            .chain_update(notification.tick.as_nanos().to_le_bytes())
            .finalize()
            .into()
    }

    /// Says what an answer means: 2xx is success, 5xx and `also_retry` are tried again, the rest is
    /// final. `detail` is what the error text shows of the body.
    pub fn judge(&self, answer: &Answer, also_retry: &[u16], detail: &str) -> Outcome {
        request::judge(self.now, answer, self.hidden, also_retry, detail)
    }

    /// As [`judge`](Self::judge), with the whole body as the detail.
    pub fn judge_body(&self, answer: &Answer, also_retry: &[u16]) -> Outcome {
        self.judge(answer, also_retry, &String::from_utf8_lossy(&answer.body))
    }

    /// As [`judge_body`](Self::judge_body), for a service whose JSON body has `failure` in the
    /// field `key` if it did not accept the notification, whatever the status.
    pub(super) fn judge_json(&self, answer: &Answer, key: &str, failure: &Json) -> Outcome {
        let outcome = self.judge_body(answer, &[]);
        let json = serde_json::from_slice::<Json>(&answer.body).unwrap_or_default();
        if outcome != Outcome::Delivered || json[key] != *failure {
            return outcome;
        }
        let body = self.hide(&String::from_utf8_lossy(&answer.body));
        let error = format!("error response: {}", shorten(body, ERROR_DETAIL_BYTES_MAX));
        Outcome::Fail { error, cause: Cause::ClientError }
    }

    /// Returns the wait that the `Retry-After` header of a response asks for.
    pub(super) fn retry_after(&self, answer: &Answer) -> Option<Duration> {
        request::requested_wait(self.now, answer)
    }

    /// Makes the outcome of a rate limit that the service reports in the body of a response.
    pub(super) fn rate_limited(&self, answer: &Answer, error: String) -> Outcome {
        Outcome::Retry { error, cause: Cause::RateLimited, retry_after: self.retry_after(answer) }
    }

    /// Returns a text without the secrets of the request, for errors.
    pub fn hide(&self, text: &str) -> String {
        self.hidden.hide(text)
    }
}
