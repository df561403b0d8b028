//! Follows a message after a service has accepted it: its references, and the polls for its
//! receipt and for replies. A poll is an [`Attempt`](crate::Attempt) that has a [`Query`].

mod matrix;
mod pushover;
mod slack;
mod sms;
mod twilio;

use alloc::{format, string::String, vec::Vec};

use campana_base::{
    time::Timestamp,
    url::{COMPONENT, escape},
};
use campana_client::{HttpResponse, Outcome, Request, outcome::retry};
use serde_json::Value as Json;

use crate::{
    Kind,
    service::{AttemptContext, NO_RESPONSE},
};

/// Maximum requests of one poll. The next poll reads the first page again, and then continues.
const POLL_REQUESTS_MAX: usize = 4;

/// The items of a page. A page that is not valid JSON may have been cut off at the response size
/// limit, so it is requested once more with the second size.
const PAGE_SIZES: [&str; 2] = ["50", "5"];

/// Maximum bytes of an ID from a response. A message with a longer one is not followed.
const REFERENCE_BYTES_MAX: usize = 512;

/// A message at a service.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reference {
    /// The service's ID of the message.
    pub id: String,
    /// The phone number, channel or room; empty if it is a secret.
    pub to: String,
}

/// The subject of a poll.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Query {
    /// Stop the service's own retries of a message.
    Cancel(Reference),
    /// The replies to all messages of the sender.
    Inbox,
    /// Whether a message has arrived.
    Receipt(Reference),
    /// The replies to one message.
    Replies(Reference),
}

/// A poll, and its findings so far. They are valid even if a later request fails.
#[derive(Clone, Debug)]
pub struct Poll {
    /// The subject.
    pub query: Query,
    /// When the oldest message in question was sent.
    pub since: Timestamp,
    /// The page at which the previous poll stopped.
    pub cursor: Option<String>,
    /// The findings.
    pub findings: Findings,
}

/// The result of a poll.
#[derive(Clone, Debug, Default)]
pub struct Findings {
    /// The status of the message.
    pub status: Status,
    /// The replies that may acknowledge it.
    pub replies: Vec<Reply>,
    /// The first page that was not read.
    pub cursor: Option<String>,
}

/// The status of a message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Status {
    /// It is not final, or not known.
    #[default]
    Unknown,
    /// The phone is ringing.
    Ringing,
    /// The call was answered, and is still in progress.
    Answered,
    /// It has arrived.
    Delivered,
    /// It will not arrive, with the error.
    Failed(String),
    /// It can get no more replies.
    Gone,
}

/// A person's reply. Its text is never kept.
#[derive(Clone, Debug, Default)]
pub struct Reply {
    /// The phone number, user or device.
    pub from: String,
    /// A hash that identifies a reply in the inbox.
    pub id: u64,
    /// The numbers in its text that can be reply codes.
    pub codes: Vec<u32>,
    /// How the person has produced it.
    pub form: ReplyForm,
    /// When it arrived, if the service says so.
    pub at: Option<Timestamp>,
}

/// How a person has produced a reply. A phone sends a reaction as a text that quotes the message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReplyForm {
    /// They typed it, pressed a button or set a check mark.
    #[default]
    Direct,
    /// They liked the message. The codes are all those of the quotation.
    Like,
    /// It is another reaction, or a copy of the message.
    Quotation,
}

/// The queries that an integration supports.
#[derive(Clone, Copy, Debug, Default)]
pub struct Abilities {
    /// [`Query::Receipt`].
    pub receipts: bool,
    /// [`Query::Replies`] or [`Query::Inbox`].
    pub replies: bool,
    /// Whether replies arrive in the inbox, so that a message needs a code.
    pub inbox: bool,
    /// [`Query::Cancel`].
    pub cancels: bool,
    /// The polls that one account may make in a minute.
    pub polls_per_minute: usize,
    /// Whether the service allows an address only two requests at a time, whatever the account, and
    /// one poll of a message in five seconds.
    pub is_serial: bool,
}

/// An integration whose messages can be followed.
pub trait Follow {
    /// Returns the queries that it supports.
    fn abilities(&self) -> Abilities;

    /// Returns the settings without which a reference is meaningless. None is a secret.
    fn origin(&self) -> Vec<&str>;

    /// Returns the settings that select the rate limit of polls.
    fn account(&self) -> Vec<&str>;

    /// Returns whether the ID of a reference can be that of one of its messages.
    fn may_have_issued(&self, _id: &str) -> bool {
        true
    }

    /// Returns the phone numbers that it calls.
    fn called_numbers(&self) -> &[String] {
        &[]
    }

    /// Returns the phone numbers whose replies arrive in the inbox.
    fn texted_numbers(&self) -> &[String] {
        &[]
    }

    /// Returns the messages that the responses of an attempt confirm.
    fn references(&self, context: &AttemptContext<'_>) -> Vec<Reference>;

    /// Reads the responses so far into `found`, and returns the next request.
    ///
    /// # Errors
    /// The poll has failed.
    fn poll(&self, context: &AttemptContext<'_>, poll: &Poll, found: &mut Findings) -> NextRequest;
}

type NextRequest = Result<Option<Request>, Outcome>;

impl Kind {
    /// Returns the means to follow the integration's messages, if it has any.
    #[doc(hidden)]
    #[inline]
    pub fn follower(&self) -> Option<&dyn Follow> {
        match self {
            Self::Matrix(config) => Some(&**config),
            Self::Pushover(config) => Some(&**config),
            Self::Slack(config) if slack::is_bot(config) => Some(&**config),
            Self::Twilio(config) => Some(&**config),
            _ => None,
        }
    }
}

fn reference(response: &HttpResponse, id: &Json, to: &str) -> Option<Reference> {
    let id = id.as_str().filter(|it| !it.is_empty() && (200..300).contains(&response.status))?;
    (id.len().max(to.len()) <= REFERENCE_BYTES_MAX)
        .then(|| Reference { id: id.into(), to: to.into() })
}

fn parse(response: &HttpResponse) -> Json {
    serde_json::from_slice(&response.body).unwrap_or_default()
}

/// Returns the body of a successful response, which must have the field `key`.
fn read(context: &AttemptContext<'_>, response: &HttpResponse, key: &str) -> Result<Json, Outcome> {
    if response.status == NO_RESPONSE {
        return Err(retry(String::from_utf8_lossy(&response.body)));
    }
    match context.judge_body(response, &[]) {
        Outcome::Delivered => {
            Some(parse(response)).filter(|it| !it[key].is_null()).ok_or_else(|| malformed(key))
        }
        outcome => Err(outcome),
    }
}

/// Adds the `advice` that names a missing right, if the last response has status 401 or 403.
fn name_right(context: &AttemptContext<'_>, mut outcome: Outcome, advice: &str) -> Outcome {
    if let (Outcome::Fail { error, .. }, Some(401 | 403)) =
        (&mut outcome, context.answers.last().map(|it| it.status))
    {
        *error += &format!("; {advice}");
    }
    outcome
}

fn malformed(key: &str) -> Outcome {
    retry(format!("the response is not JSON with a valid field {key:?}"))
}

fn get(url: String) -> Request {
    Request { content_type: "", reads_answer: true, ..Request::new("GET", url) }
}

fn segment(text: &str) -> String {
    let mut escaped = String::new();
    escape(&mut escaped, text, COMPONENT);
    escaped
}

/// A paged list of replies.
struct Pages<'a> {
    /// The fields with the items, and with the cursor of the next page.
    keys: [&'static str; 2],
    reply: fn(&Json) -> Option<Reply>,
    /// Builds the request for a cursor and a page size.
    request: &'a dyn Fn(Option<&str>, &str) -> Request,
}

impl Pages<'_> {
    fn read(&self, context: &AttemptContext<'_>, poll: &Poll, found: &mut Findings) -> NextRequest {
        let ([items, next], [mut size, small]) = (self.keys, PAGE_SIZES);
        let (mut cursor, mut resumed) = (None, poll.cursor.clone());
        for response in context.answers {
            if response.status == 200 && size != small && parse(response).is_null() {
                size = small;
                continue;
            }
            let page = read(context, response, items)?;
            let list = page[items].as_array().ok_or_else(|| malformed(items))?;
            found.replies.extend(list.iter().filter_map(self.reply));
            let Some(next) = page[next].as_str().filter(|it| !it.is_empty()) else {
                return Ok(None);
            };
            cursor = resumed.take().or_else(|| Some(next.into()));
        }
        if context.answers.len() < POLL_REQUESTS_MAX {
            return Ok(Some((self.request)(cursor.as_deref(), size)));
        }
        found.cursor = cursor;
        Ok(None)
    }
}
