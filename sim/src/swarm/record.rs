//! Records the events of a swarm run that only the reference model needs.

use campana_core::time::{Instant, Timestamp};

use super::{
    prometheus,
    truth::{self, NEVER},
};
use crate::{
    clock::{Clock, START},
    receivers::Behaviour,
    schedule::{Fault, Post, Span},
};

/// The posts and receiver outages of a run, as they happened.
#[derive(Debug)]
pub(super) struct Recording {
    pub(super) posts: Vec<Post>,
    /// The outages of the first integration.
    pub(super) faults: Vec<Fault>,
    pub(super) timer_drift: Vec<f64>,
    /// When all partitions were lifted.
    pub(super) healed_at: f64,
}

pub(super) fn seconds(at: Instant) -> f64 {
    if at >= NEVER { f64::INFINITY } else { at.since(START).as_secs_f64() }
}

pub(super) fn span(span: truth::Span) -> Span {
    Span::new(seconds(span.from), seconds(span.until))
}

impl Recording {
    pub(super) fn new(clocks: &[Clock]) -> Self {
        let timer_drift = clocks.iter().map(|clock| clock.monotonic_ppm as f64 / 1e6).collect();
        Self { posts: Vec::new(), faults: Vec::new(), timer_drift, healed_at: f64::INFINITY }
    }

    /// Records a post to a member whose wall clock shows `wall`.
    pub(super) fn post(
        &mut self,
        at: Instant,
        member: usize,
        wall: Timestamp,
        posts: &[prometheus::Post],
    ) {
        let clock_offset =
            (wall.as_nanos() - Clock::default().now(at).wall.as_nanos()) as f64 / 1e9;
        // Timestamps have millisecond precision in the API.
        let millis = |at: Instant| at.since(START).as_millis() as f64 / 1000.0;
        let alerts = posts.iter().map(|it| (it.alert, Span::new(millis(it.start), millis(it.end))));
        self.posts.push(Post { at: seconds(at), member, clock_offset, alerts: alerts.collect() });
    }

    /// Records how the first integration responds from now on; `None` means as usual.
    pub(super) fn set_behaviour(&mut self, at: Instant, behaviour: Option<&Behaviour>) {
        if let Some(last) = self.faults.last_mut() {
            last.span.until = last.span.until.min(seconds(at));
        }
        let span = Span::new(seconds(at), f64::INFINITY);
        self.faults.extend(behaviour.map(|it| Fault::new(span, it.response())));
    }

    /// Records the end of all faults.
    pub(super) fn heal(&mut self, at: Instant) {
        self.set_behaviour(at, None);
        self.healed_at = seconds(at);
    }
}
