//! An installation with many teams, people, rules and silences, and the events that it sees.

mod shape;

use std::{hint::black_box, mem::take, ops::Range, time::Duration};

use campana_core::{
    engine::{Input, Request},
    id::CallId,
    label::{Matcher, Matchers, Op},
    time::Stamp,
};
use campana_model::{alert::AlertBatch, on_call::AcknowledgementDraft};
use campana_storage::persist::{CHECKPOINT_FILE, DataFile, Saved, recover};

pub use self::shape::Shape;
use super::{LargeNode, Meter, POST, Worker};
use crate::{
    load::{self, START},
    operations::Reader,
};

/// Periodic work over the whole state would be counted with whichever event it falls into.
const FLAGS: [&str; 3] =
    ["--dispatch.warm-up=0s", "--data.maintenance-interval=24h", "--alerts.gc-interval=24h"];

const YEAR: Duration = Duration::from_secs(365 * 86_400);

/// The number of an alert of the first team that no installation has at its start.
const NEW: usize = 600_000;

/// What the cost of an event may grow with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// Nothing.
    One,
    /// The number of alerts: it is about all of them, or finds its own among them.
    Alerts,
    /// Everything.
    All,
}

/// Something that happens to an installation.
#[derive(Clone, Copy, Debug)]
pub struct Event {
    /// Its name, without spaces.
    pub name: &'static str,
    /// What its cost may grow with.
    pub reach: Reach,
    /// Runs the event and all work that it causes. The meter gets the steps of the event loop.
    pub play: fn(&mut Installation, Meter<'_>),
}

const fn event(name: &'static str, reach: Reach, play: fn(&mut Installation, Meter<'_>)) -> Event {
    Event { name, reach, play }
}

/// All events, in an order in which one installation can run them.
pub const EVENTS: [Event; 22] = [
    event("post-new", Reach::One, |it, meter| it.post(NEW..NEW + 1, YEAR, meter)),
    event("post-again", Reach::One, |it, meter| it.post(NEW..NEW + 1, YEAR, meter)),
    event("post-all", Reach::Alerts, |it, meter| it.post(0..it.shape.alerts, YEAR, meter)),
    event("flush-all", Reach::Alerts, |it, meter| it.node.pass(Duration::from_secs(3600), meter)),
    event("poll-alerts", Reach::Alerts, |it, meter| it.get("/api/v2/alerts", meter)),
    event("poll-groups", Reach::Alerts, |it, meter| it.get("/api/v2/alerts/groups", meter)),
    event("poll-receiver", Reach::All, |it, meter| {
        it.get("/api/v2/alerts/groups?receiver_matchers=name%3Dteam-0", meter);
    }),
    event("poll-silences", Reach::All, |it, meter| it.get("/api/v2/silences", meter)),
    event("scrape", Reach::All, |it, meter| it.get("/metrics", meter)),
    event("ui-alerts", Reach::All, |it, meter| it.get("/", meter)),
    event("ui-alert", Reach::Alerts, |it, meter| {
        it.get(&format!("/alerts/{}", it.shape.labels(NEW).fingerprint()), meter);
    }),
    event("ui-silences", Reach::All, |it, meter| it.get("/silences", meter)),
    event("ui-on-call", Reach::All, |it, meter| it.get("/on-call", meter)),
    event("ui-status", Reach::All, |it, meter| it.get("/status", meter)),
    event("acknowledge-one", Reach::Alerts, |it, meter| {
        it.acknowledge("pod", "app-600000-.*", meter)
    }),
    event("silence-new", Reach::One, |it, meter| it.silence(3..4, Duration::from_secs(4), meter)),
    event("silence-ends", Reach::Alerts, |it, meter| it.node.pass(Duration::from_secs(4), meter)),
    event("silences-end", Reach::Alerts, |it, meter| {
        it.silence(0..it.shape.alerts / 4, Duration::from_secs(4), meter);
        it.node.pass(Duration::from_secs(4), meter);
    }),
    event("resolve-one", Reach::One, |it, meter| it.post(NEW..NEW + 1, Duration::ZERO, meter)),
    event("acknowledge-all", Reach::Alerts, |it, meter| {
        it.acknowledge("alertname", "Rule[01]", meter)
    }),
    event("reload", Reach::All, |it, meter| {
        it.node.reload(&Shape { teams: it.shape.teams + 1, ..it.shape }.config(), false, meter);
    }),
    event("restart", Reach::All, Installation::restart),
];

/// A server with the state of an installation, all of whose alerts were notified.
#[derive(Debug)]
pub struct Installation {
    node: LargeNode,
    shape: Shape,
    reader: Reader,
}

impl Installation {
    /// Creates an installation. Its silences match none of its alerts.
    pub fn new(shape: Shape, worker: Worker) -> Self {
        let node =
            LargeNode::start((&shape.config(), &FLAGS), Saved::default(), None, START, worker);
        let (mut new, unmeasured): (_, Meter<'_>) =
            (Self { node, shape, reader: Reader::new() }, &mut |step| step());
        new.silence(100_000..100_000 + shape.silences, YEAR, unmeasured);
        new.post(0..shape.alerts, YEAR, unmeasured);
        new.node.pass(Duration::from_secs(300), unmeasured);
        new
    }

    fn request(&mut self, request: Request, meter: Meter<'_>) {
        self.node.inputs.push_back(Input::request(CallId(1), request));
        self.node.settle(meter);
    }

    /// Waits for the notifications and the journal writes that a request has caused.
    fn follow_up(&mut self, meter: Meter<'_>) {
        self.node.pass(Duration::from_secs(2), meter);
    }

    fn post(&mut self, numbers: Range<usize>, lasts: Duration, meter: Meter<'_>) {
        let now = self.node.now.wall;
        for first in numbers.clone().step_by(POST) {
            let mut batch = AlertBatch::new();
            for n in first..numbers.end.min(first + POST) {
                let times = (Some(Stamp::utc(now)), Some(Stamp::utc(now + lasts)));
                batch.push_labels(&self.shape.labels(n), &load::annotations(n), "", times);
            }
            self.request(Request::PostAlerts(batch), meter);
        }
        self.follow_up(meter);
    }

    fn silence(&mut self, numbers: Range<usize>, lasts: Duration, meter: Meter<'_>) {
        let now = self.node.now.wall;
        for n in numbers {
            self.request(Request::PutSilence(Box::new(shape::silence(n, now, now + lasts))), meter);
        }
        self.follow_up(meter);
    }

    fn acknowledge(&mut self, name: &str, pattern: &str, meter: Meter<'_>) {
        let matcher = Matcher::new(name, Op::Regex, pattern).expect("a valid matcher");
        let sets = vec![Matchers::new(vec![matcher])];
        let draft = AcknowledgementDraft::new(sets, "somebody".into(), "".into(), None);
        self.request(Request::Acknowledge(Box::new(draft)), meter);
        self.follow_up(meter);
    }

    /// Serves a GET request. Only its snapshot is taken on the event loop.
    fn get(&mut self, target: &str, meter: Meter<'_>) {
        let mut view = None;
        meter(&mut || view = Some(self.node.node.snapshot().view()));
        let response =
            self.reader.get(target, &view.expect("the step has run"), self.node.now.wall);
        assert_eq!(black_box(response).status, 200, "{target}");
    }

    /// The new server does not listen until it has its state, so that is not a step.
    fn restart(&mut self, meter: Meter<'_>) {
        self.node.inputs.push_back(Input::Shutdown);
        self.node.settle(&mut |step| step());
        let file =
            DataFile { name: CHECKPOINT_FILE.into(), bytes: take(&mut self.node.checkpoint) };
        let saved = recover(vec![file], false).expect("not damaged").saved;
        let worker = std::mem::replace(&mut self.node.worker, Worker::EventLoop);
        self.node =
            LargeNode::start((&self.node.config, &FLAGS), saved, None, self.node.now.wall, worker);
        assert!(self.node.node.snapshot().alerts().count() >= self.shape.alerts);
        self.follow_up(meter);
    }
}
