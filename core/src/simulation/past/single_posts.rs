//! The single posts of a what-if. Each side's configuration decides for how long they fire, so
//! their posts replace their recorded holds and ends.

use alloc::collections::BTreeSet;

use campana_base::time::Timestamp;
use campana_model::alert::Alert;
use campana_storage::history::{
    Step,
    script::{Action, Scripted},
};

/// The alerts whose ends the replay decides itself, by their hashes.
#[derive(Debug, Default)]
pub(super) struct SinglePosts {
    pub(super) hashes: BTreeSet<u64>,
    /// The alerts that have an [`Action::OpenPost`] in the current turn.
    posted: BTreeSet<u64>,
}

impl SinglePosts {
    pub(super) fn begin_turn(&mut self, turn: &[Scripted]) {
        self.posted.clear();
        self.posted.extend(turn.iter().filter_map(|step| match &step.action {
            Action::OpenPost { post, .. } => Some(post.hash),
            _ => None,
        }));
    }

    /// Takes the next action, and returns whether the replay is to apply it.
    pub(super) fn admits(&mut self, now: Timestamp, action: &Action) -> bool {
        let hash = |alert: &Alert| alert.labels.nflog_hash();
        match action {
            Action::OpenPost { post, is_followed: true, .. } => _ = self.hashes.insert(post.hash),
            Action::OpenPost { post, .. } => return self.hashes.remove(&post.hash),
            _ if self.hashes.is_empty() && self.posted.is_empty() => {}
            Action::Step(Step::Alert(alert))
                if !alert.is_resolved(now) && self.posted.contains(&hash(alert)) =>
            {
                return false;
            }
            Action::Step(Step::Alert(alert)) => _ = self.hashes.remove(&hash(alert)),
            Action::Expire(alert) | Action::NewStart(alert, _) => {
                return !self.hashes.contains(&hash(alert));
            }
            Action::Repost(repost) => {
                let (_, post) = &**repost;
                return !self.hashes.contains(&post.hash);
            }
            Action::Hold(held) => {
                let (alert, _) = &**held;
                return !self.hashes.contains(&hash(alert));
            }
            _ => {}
        }
        true
    }
}
