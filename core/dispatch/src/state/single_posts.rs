//! The alerts that were posted once and without an end, and whose ends move so that they escalate.
//! `on_call/hold.rs` decides for how long.
//!
//! Only the moved end is stored. A start takes every firing alert without an end for such a post,
//! and the first check drops those that were notified before their last post, unless they were
//! held.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    event::Event,
    id::{AlertId, GroupId},
    time::Timestamp,
};
use campana_model::alert::{Entry, Watch, firing::SAME_POST_WITHIN};

use super::{NewStart, State};

/// How far the end of an alert stays ahead of its next check, so that neither a reader nor a
/// restart finds it expired.
pub(crate) const CHECK_LEAD: Duration = Duration::from_secs(4);

/// The single posts, and the times of their checks.
#[derive(Debug, Default)]
pub struct SinglePosts {
    by_alert: BTreeMap<AlertId, SinglePost>,
    checks: BTreeSet<(Timestamp, AlertId)>,
    /// The alerts that were posted while they lingered, until the engine begins their new firings.
    pub(super) new_starts: BTreeMap<AlertId, NewStart>,
}

/// The state of an alert that was posted once.
#[derive(Clone, Copy, Debug)]
pub struct SinglePost {
    pub(crate) posted_at: Timestamp,
    /// When the alert is checked next, and its current stage.
    pub check: Check,
    extension: Option<Extension>,
}

/// The next check of a single post.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Check {
    /// When the check is due.
    pub at: Timestamp,
    /// The stage that the post has reached before this check.
    pub stage: Stage,
}

impl Check {
    const fn is_hold(self) -> bool {
        matches!(self.stage, Stage::Held | Stage::Lingering)
    }
}

/// How far a single post has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// It has yet to be compared with the log of the cluster.
    New,
    /// It has not reached its own end.
    Valid,
    /// It fires only because a step is ahead.
    Held,
    /// It fires only so that the incident of its last step stays open.
    Lingering,
}

/// A moved end.
#[derive(Clone, Copy, Debug)]
struct Extension {
    from: Timestamp,
    to: Timestamp,
}

impl SinglePost {
    /// Returns the end that the alert would have without the hold. A post or a pause that has
    /// changed the end since the extension has given it a new one.
    fn own_end(&self, entry: &Entry) -> Timestamp {
        let end = entry.alert.ends_at.at;
        self.extension.filter(|moved| moved.to == end).map_or(end, |moved| moved.from)
    }
}

impl SinglePosts {
    /// Returns whether no alert is tracked as a single post.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.by_alert.is_empty()
    }

    /// Returns an alert's state as a single post; `None` if it is not tracked as one.
    pub fn get(&self, id: AlertId) -> Option<SinglePost> {
        self.by_alert.get(&id).copied()
    }

    /// Returns the next check, with its alert.
    #[inline]
    pub fn next(&self) -> Option<(Timestamp, AlertId)> {
        self.checks.first().copied()
    }

    /// Adds an alert, which is checked at once.
    pub(super) fn add(&mut self, now: Timestamp, id: AlertId, posted_at: Timestamp, stage: Stage) {
        self.put(id, SinglePost { posted_at, check: Check { at: now, stage }, extension: None });
    }

    /// Takes another post without an end, and returns whether the alert stays a single post. It
    /// does if the post is the same one, or if the last one `has_lapsed`: a job that has failed
    /// twice must not page less than one that has failed once.
    pub(super) fn on_post(&mut self, now: Timestamp, id: AlertId, has_lapsed: bool) -> bool {
        let Some(SinglePost { posted_at, check: Check { stage, .. }, .. }) = self.get(id) else {
            return false;
        };
        match stage {
            Stage::Held if has_lapsed => self.add(now, id, now, Stage::Held),
            Stage::Lingering if has_lapsed => self.add(now, id, now, Stage::Valid),
            _ if now.since(posted_at) <= SAME_POST_WITHIN => self.add(now, id, posted_at, stage),
            _ => return false,
        }
        true
    }

    pub(super) fn remove(&mut self, id: AlertId) -> Option<SinglePost> {
        let post = self.by_alert.remove(&id)?;
        self.checks.remove(&(post.check.at, id));
        Some(post)
    }

    fn put(&mut self, id: AlertId, post: SinglePost) {
        self.remove(id);
        self.by_alert.insert(id, post);
        self.checks.insert((post.check.at, id));
    }
}

impl State {
    /// Returns the alerts that were posted once and without an end, with their next checks.
    pub const fn single_posts(&self) -> &SinglePosts {
        &self.single_posts
    }

    /// Takes the alerts that were posted after their last step, and so begin a new firing.
    #[inline]
    pub fn take_reposted(&mut self) -> Option<BTreeMap<AlertId, NewStart>> {
        let starts = &mut self.single_posts.new_starts;
        (!starts.is_empty()).then(|| core::mem::take(starts))
    }

    /// Returns the alerts of a group that fire only because of their steps.
    #[inline]
    pub fn held_members(&self, id: GroupId) -> Vec<AlertId> {
        let group = self.groups.get(id).filter(|_| !self.single_posts.is_empty());
        let is_held = |member: &AlertId| {
            self.single_posts.get(*member).is_some_and(|post| post.check.is_hold())
        };
        group.map_or_default(|group| group.members.iter().copied().filter(is_held).collect())
    }

    /// Holds a single post until its `next` check, or releases it if there is none. Returns whether
    /// that has moved its end.
    pub fn set_check(
        &mut self,
        now: Timestamp,
        id: AlertId,
        next: Option<Check>,
        log_event: &mut impl FnMut(Event),
    ) -> bool {
        let last = self.single_posts.get(id).expect("the caller has found it").check;
        let Some(mut next) = next else { return self.release_post(now, id) };
        if next.is_hold() && !last.is_hold() {
            let entry = self.alerts.get(id).expect("a single post goes with its alert");
            let mut alert = String::new();
            entry.alert.labels.print_into(&mut alert);
            log_event(Event::SinglePostHeld { alert });
        }
        // Each flush checks early. If that put the check off, each would move the end and write it.
        if now < last.at {
            next.at = next.at.min(last.at);
        }
        self.hold_post(now, id, next)
    }

    /// Keeps a single post firing beyond its next check. Returns whether that has moved its end.
    pub(crate) fn hold_post(&mut self, now: Timestamp, id: AlertId, check: Check) -> bool {
        let mut post = self.single_posts.get(id).expect("the caller has found it");
        let entry = self.alerts.get(id).expect("a single post goes with its alert");
        let to = check.at + CHECK_LEAD;
        let watch =
            if check.stage == Stage::Lingering { Watch::Lingering } else { Watch::SinglePost };
        let has_other_watch = entry.watch != watch;
        let moves = entry.alert.ends_at.at < to;
        if moves {
            post.extension = Some(Extension { from: post.own_end(entry), to });
            self.downtime.move_end(now, &mut self.alerts, id, to);
        }
        if has_other_watch {
            self.alerts.get_mut(id).expect("just seen").watch = watch;
        }
        self.single_posts.put(id, SinglePost { check, ..post });
        moves
    }

    /// Lets a single post expire like any alert. Returns whether that has moved its end.
    pub(crate) fn release_post(&mut self, now: Timestamp, id: AlertId) -> bool {
        let Some(post) = self.single_posts.remove(id) else { return false };
        let entry = self.alerts.get_mut(id).expect("a single post goes with its alert");
        entry.watch = Watch::None;
        let end = post.own_end(entry).max(now);
        let moves = end < entry.alert.ends_at.at;
        if moves {
            self.downtime.move_end(now, &mut self.alerts, id, end);
        }
        moves
    }

    /// Holds the single posts again after a start or a pause, until their checks. Returns whether
    /// any end moved.
    pub(super) fn resume_single_posts(&mut self) -> bool {
        let now = self.downtime.resumed_at();
        let mut has_moved = false;
        for (id, post) in self.single_posts.by_alert.clone() {
            let entry = self.alerts.get(id).expect("a single post goes with its alert");
            if entry.restored.at_stop.was_muted() {
                has_moved |= self.release_post(now, id);
                continue;
            }
            has_moved |= self.hold_post(now, id, Check { at: now, ..post.check });
        }
        has_moved
    }
}
