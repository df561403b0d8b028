//! Webhook outputs of the event recorder. Several requests can be in flight, so events are ordered
//! only within a batch.
//!
//! Unless stated otherwise, the limits are Alertmanager's.

use alloc::{boxed::Box, collections::VecDeque, format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{
    event::Event,
    id::{ReadId, Requester, SendId},
    rng::Rng,
    time::{Instant, Now, earliest},
    url::{MASKED, split_authority, split_userinfo},
};
use campana_client::{
    Environment, HttpConfig, HttpSession, Outcome, Request, Sender, SessionInput, files::Files,
    outcome::fail, redactor::may_be_key, secret_cache::SecretCache, session::Next,
};
use campana_config::raw::recorder::WebhookOutput;
use campana_dispatch::delivery::Ids;

use super::{line::Line, queue::Queue};
use crate::engine::Output;

/// Maximum events queued for a URL that fails or hangs; further ones are dropped and counted. A URL
/// that works may queue more, so that it can take a burst.
pub(crate) const EVENTS_PER_OUTPUT_MAX: usize = 1024;

/// After how long without a successful request a URL takes no burst.
const STALLED_AFTER: Duration = Duration::from_secs(5);

/// Default number of concurrent POST requests per URL.
pub const EVENT_WORKERS: usize = 4;

/// Default timeout of a POST request.
pub const EVENT_POST_TIMEOUT: Duration = Duration::from_secs(10);

/// Default number of attempts per POST request, after which its events are dropped.
pub const EVENT_POST_TRIES: usize = 3;

/// Default initial backoff between attempts. It doubles with each attempt.
pub const EVENT_POST_WAIT: Duration = Duration::from_millis(500);

/// Maximum backoff between attempts.
pub(crate) const EVENT_POST_WAIT_MAX: Duration = Duration::from_secs(30);

/// Default maximum events per batch, if batching is enabled.
pub const EVENT_BATCH_MAX: usize = 100;

/// Default maximum bytes per batch. A larger event is sent alone.
pub const EVENT_BATCH_BYTES: usize = 1 << 20;

/// Default time that an event waits for its batch to fill, if batching is enabled.
pub const EVENT_BATCH_WAIT: Duration = Duration::from_millis(100);

/// The parts of the engine that a webhook borrows.
pub(super) struct Context<'a> {
    pub(super) now: Now,
    pub(super) ids: &'a mut Ids,
    pub(super) nonces: &'a mut Rng,
    pub(super) outputs: &'a mut VecDeque<Output>,
    pub(super) events: &'a mut Vec<Event>,
}

/// A webhook output and its queue of events.
#[derive(Debug)]
pub(super) struct Webhook {
    target: Target,
    waiting: Queue,
    /// Since when the first queued event has been waiting.
    since: Instant,
    posts: Vec<Post>,
}

/// The settings and state that all requests of a webhook share.
#[derive(Debug)]
struct Target {
    label: Arc<str>,
    output: WebhookOutput,
    http: Arc<HttpConfig>,
    user_agent: Arc<str>,
    environment: Environment,
    memory: Arc<SecretCache>,
    /// When the first request after the last success began.
    trying_since: Option<Instant>,
}

/// A request in progress.
#[derive(Debug)]
struct Post {
    request: Request,
    session: HttpSession,
    /// The number of attempts started.
    tries: u32,
    state: State,
}

/// The operation that a request waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    /// A file with a secret.
    Reading(ReadId),
    /// A response.
    Sending(SendId),
    /// The next attempt.
    Pausing(Instant),
    /// Nothing; the request has finished.
    Finished,
}

impl Webhook {
    pub(super) fn new(output: &WebhookOutput, user_agent: &str, environment: &Environment) -> Self {
        let target = Target {
            label: match &*output.name {
                "" => label(output.url.0.expose()).into(),
                name => format!("webhook:{name}").into(),
            },
            output: output.clone(),
            http: Arc::new(output.http_config.clone().unwrap_or_default()),
            user_agent: Arc::from(user_agent),
            environment: environment.clone(),
            memory: Arc::default(),
            trying_since: None,
        };
        let since = Instant::from_nanos(0);
        Self { target, waiting: Queue::default(), since, posts: Vec::new() }
    }

    /// Returns the output's name in metrics and logs.
    pub(super) fn label(&self) -> &Arc<str> {
        &self.target.label
    }

    /// Returns whether this webhook has the given configuration.
    pub(super) fn matches_config(&self, output: &WebhookOutput) -> bool {
        self.target.output == *output
    }

    /// Queues an event. Returns `false` if the queue is full.
    pub(super) fn push(&mut self, now: Instant, line: &Arc<Line>) -> bool {
        if self.is_idle() {
            // An earlier outage may be over.
            self.target.trying_since = None;
        }
        let is_stalled = self.target.trying_since.is_some_and(|at| now.since(at) > STALLED_AFTER);
        if (is_stalled && self.waiting.len() >= EVENTS_PER_OUTPUT_MAX) || self.waiting.is_full() {
            return false;
        }
        if self.waiting.is_empty() {
            self.since = now;
        }
        self.waiting.push(line.clone());
        true
    }

    pub(super) fn is_idle(&self) -> bool {
        self.waiting.is_empty() && self.posts.is_empty()
    }

    /// Starts the retries and new requests that are due. During a shutdown, events do not wait for
    /// a batch to fill.
    pub(super) fn work(&mut self, cx: &mut Context<'_>, is_shutting_down: bool) {
        let now = cx.now.instant;
        for post in &mut self.posts {
            if matches!(post.state, State::Pausing(at) if at <= now) {
                self.target.retry(post, cx);
            }
        }
        self.posts.retain(|post| post.state != State::Finished);
        while self.posts.len() < self.workers()
            && let Some(body) = self.take(now, is_shutting_down)
        {
            let request = Request {
                body: body.into(),
                timeout: Some(self.target.timeout()),
                ..Request::new("POST", self.target.output.url.0.expose())
            };
            self.target.trying_since.get_or_insert(now);
            let session = self.target.new_session(cx);
            let mut post = Post { request, session, tries: 1, state: State::Finished };
            self.target.advance(&mut post, SessionInput::Start, cx);
            self.posts.push(post);
        }
    }

    /// Returns whether a request is in this state.
    pub(super) fn awaits(&self, state: State) -> bool {
        self.posts.iter().any(|post| post.state == state)
    }

    /// Passes a result to the request that waits for it.
    pub(super) fn feed(&mut self, state: State, fed: SessionInput, cx: &mut Context<'_>) {
        if let Some(post) = self.posts.iter_mut().find(|post| post.state == state) {
            self.target.advance(post, fed, cx);
        }
        self.posts.retain(|post| post.state != State::Finished);
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        let pauses = self.posts.iter().filter_map(|post| match post.state {
            State::Pausing(at) => Some(at),
            _ => None,
        });
        let waits = !self.waiting.is_empty() && self.posts.len() < self.workers();
        earliest(pauses.min(), waits.then(|| self.since + self.target.batch_wait()))
    }

    /// Drops the queued events and cancels all requests.
    pub(super) fn give_up(&mut self, outputs: &mut VecDeque<Output>) {
        self.waiting = Queue::default();
        for post in self.posts.drain(..) {
            if let State::Sending(id) = post.state {
                outputs.push_back(Output::Cancel(id));
            }
        }
    }

    fn workers(&self) -> usize {
        count_or(self.target.output.workers, EVENT_WORKERS)
    }

    /// Takes the next request body, if one is due.
    fn take(&mut self, now: Instant, is_shutting_down: bool) -> Option<Vec<u8>> {
        let output = &self.target.output;
        if !output.batch {
            let line = self.waiting.pop_if(|_| true)?;
            let mut body = Vec::with_capacity(line.len());
            line.write(&mut body);
            return Some(body);
        }
        let count = count_or(output.batch_max_events, EVENT_BATCH_MAX);
        let bytes = count_or(output.batch_max_bytes, EVENT_BATCH_BYTES);
        let is_full = self.waiting.len() >= count || self.waiting.length() >= bytes;
        let is_due = now >= self.since + self.target.batch_wait();
        let is_ready = is_full || is_due || is_shutting_down;
        if self.waiting.is_empty() || !is_ready {
            return None;
        }
        let mut body = Vec::from(*b"[");
        let mut taken = 0;
        while taken < count
            && let Some(line) =
                self.waiting.pop_if(|line| taken == 0 || body.len() + line.len() < bytes)
        {
            if taken > 0 {
                body.push(b',');
            }
            line.write(&mut body);
            taken += 1;
        }
        body.push(b']');
        self.since = now;
        Some(body)
    }
}

impl Target {
    /// Starts another attempt.
    fn retry(&mut self, post: &mut Post, cx: &mut Context<'_>) {
        post.tries += 1;
        post.session = self.new_session(cx);
        self.advance(post, SessionInput::Start, cx);
    }

    fn new_session(&self, cx: &mut Context<'_>) -> HttpSession {
        let now = cx.now.wall;
        let nonce = cx.nonces.next_u64();
        HttpSession::new(now, nonce, self.memory.clone(), Files::new([], &self.http))
    }

    /// Advances a request until it has to wait or has finished.
    fn advance(&mut self, post: &mut Post, fed: SessionInput, cx: &mut Context<'_>) {
        let now = cx.now.instant;
        let sender = Sender {
            name: "event recorder",
            http: &self.http,
            user_agent: &self.user_agent,
            environment: &self.environment,
        };
        let next = match post.session.feed(&sender, fed) {
            Next::Turn(None) => post.session.send(&sender, Box::new(post.request.clone())),
            next => next,
        };
        let outcome = match next {
            Next::Read(path) => {
                let id = ReadId::of(Requester::Recorder, cx.ids.read.next());
                post.state = State::Reading(id);
                return cx.outputs.push_back(Output::Read(id, path));
            }
            Next::Send(exchange) => {
                let id = SendId::of(Requester::Recorder, cx.ids.send.next());
                post.state = State::Sending(id);
                let deadline = now + self.timeout();
                return cx.outputs.push_back(Output::Send(id, Box::new(exchange), deadline));
            }
            Next::Turn(response) => classify(response.map(|response| response.status)),
            Next::Done(outcome) => outcome,
        };
        if let Some(memory) = post.session.learned() {
            self.memory = Arc::new(memory.clone());
        }
        post.state = State::Finished;
        let (Outcome::Retry { error: err, .. } | Outcome::Fail { error: err, .. }) = outcome else {
            self.trying_since = None;
            return;
        };
        let output = self.label.clone();
        let attempt = u64::from(post.tries);
        cx.events.push(Event::EventPostFailed { output: output.clone(), attempt, err });
        if post.tries as usize >= count_or(self.output.max_retries, EVENT_POST_TRIES) {
            return cx.events.push(Event::EventPostGivenUp { output, retries: attempt });
        }
        let first = duration_or(self.output.retry_backoff.0, EVENT_POST_WAIT);
        let pause = first.saturating_mul(1 << (post.tries - 1).min(20)).min(EVENT_POST_WAIT_MAX);
        post.state = State::Pausing(now + pause);
    }

    fn timeout(&self) -> Duration {
        duration_or(self.output.timeout.0, EVENT_POST_TIMEOUT)
    }

    /// Returns how long an event waits for its batch to fill.
    fn batch_wait(&self) -> Duration {
        if self.output.batch {
            duration_or(self.output.batch_flush_interval.0, EVENT_BATCH_WAIT)
        } else {
            Duration::ZERO
        }
    }
}

/// Classifies a response by its status code. Every failure is retried.
fn classify(status: Option<u16>) -> Outcome {
    match status {
        Some(200..300) => Outcome::Delivered,
        Some(status) => fail(format!("event recorder returned HTTP {status}")),
        None => fail("internal error: missing response"),
    }
}

/// Returns the configured number, or the default if it is not positive.
fn count_or(set: i64, default: usize) -> usize {
    usize::try_from(set).ok().filter(|&set| set > 0).unwrap_or(default)
}

fn duration_or(set: Duration, default: Duration) -> Duration {
    if set.is_zero() { default } else { set }
}

/// Returns the metric label of a URL, without the parts that may contain secrets.
fn label(url: &str) -> String {
    let (scheme, rest) = url.split_once("://").unwrap_or(("http", url));
    let rest = rest.split(['?', '#']).next().unwrap_or_default();
    let (authority, path) = split_authority(rest);
    let (_, host) = split_userinfo(authority);
    let segments = path.split('/').map(|word| if may_be_key(word) { MASKED } else { word });
    format!("webhook:{scheme}://{host}{}", Vec::from_iter(segments).join("/"))
}
