//! A model of Prometheus as an alert sender. It evaluates its rules periodically, posts changes
//! immediately, resends firing alerts, and resends resolved ones for a while.

use std::{collections::BTreeMap, time::Duration};

use campana_core::time::Instant;

use super::truth::{Span, Truth};

/// How long a resolved alert is resent.
const RESOLVED_RETENTION: Duration = Duration::from_secs(15 * 60);

/// The server's state for one alert.
#[derive(Clone, Copy, Debug)]
struct Known {
    fire: Span,
    /// When the server first saw the alert fire.
    since: Instant,
    /// When the server saw the alert resolve.
    over: Option<Instant>,
    sent_at: Option<Instant>,
}

/// A server.
#[derive(Debug, Default)]
pub(super) struct Prometheus {
    known: BTreeMap<usize, Known>,
    pub(super) is_down: bool,
}

/// One alert of a post: its index in the ground truth, `startsAt` and `endsAt`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Post {
    pub(super) alert: usize,
    pub(super) start: Instant,
    pub(super) end: Instant,
    pub(super) fires: bool,
}

impl Prometheus {
    /// Evaluates the rules and returns the alerts to post.
    pub(super) fn evaluate(&mut self, now: Instant, truth: &Truth, resend: Duration) -> Vec<Post> {
        let mut posts = Vec::new();
        for (index, alert) in truth.alerts.iter().enumerate() {
            let firing = alert.firing_at(now);
            let known = self.known.entry(index);
            let mut known = match (firing, known) {
                (Some(fire), std::collections::btree_map::Entry::Vacant(_)) => {
                    Known { fire, since: now, over: None, sent_at: None }
                }
                (Some(fire), std::collections::btree_map::Entry::Occupied(entry)) => {
                    let known = *entry.get();
                    if known.fire == fire && known.over.is_none() {
                        known
                    } else {
                        Known { fire, since: now, over: None, sent_at: None }
                    }
                }
                (None, std::collections::btree_map::Entry::Vacant(_)) => continue,
                (None, std::collections::btree_map::Entry::Occupied(entry)) => {
                    let mut known = *entry.get();
                    match known.over {
                        None => (known.over, known.sent_at) = (Some(now), None),
                        Some(over) if now.since(over) > RESOLVED_RETENTION => {
                            entry.remove();
                            continue;
                        }
                        Some(_) => {}
                    }
                    known
                }
            };
            if known.sent_at.is_none_or(|at| now.since(at) >= resend) {
                known.sent_at = Some(now);
                let end = known.over.unwrap_or(now + resend * 4);
                let fires = known.over.is_none();
                posts.push(Post { alert: index, start: known.since, end, fires });
            }
            self.known.insert(index, known);
        }
        posts
    }

    /// Forgets everything, as a restart does.
    pub(super) fn restart(&mut self) {
        self.known.clear();
        self.is_down = false;
    }
}
