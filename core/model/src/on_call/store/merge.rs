//! The rules for merging a peer's record into the store.
//!
//! [`OnCallStore::merge`] is the list of rules, and [`join`] has one more for each kind of record.

use alloc::sync::Arc;
use core::{cmp::max_by_key, ops::Range};

use campana_base::time::Timestamp;

use super::OnCallStore;
use crate::{
    alert::firing::{Cause, End, Evidence, POST_SPREAD, Status},
    nflog::notified::next,
    on_call::{
        escalation::Count,
        record::{Content, Id, ON_CALL_RETENTION, Record},
    },
};

/// How two versions of a record combine.
enum Join {
    /// The later one wins, as in the notification log.
    LaterWins,
    /// The stored one stays.
    OwnStays,
    /// Their contents decide, whichever is later.
    Merged {
        content: Content,
        /// Whether the peer's version lacks something that all members must have.
        corrects_peer: bool,
    },
}

impl OnCallStore {
    /// Merges a peer's record. `downtime` is the last time in which this member did not run.
    /// Returns whether the record was stored as it is, and so is to be relayed.
    pub fn merge(
        &mut self,
        now: Timestamp,
        id: &Id,
        theirs: Record,
        downtime: &Range<Timestamp>,
    ) -> bool {
        // 1. Two kinds of record say something about an end that this member must not misread.
        match (id, &theirs.content) {
            (Id::Count(hash, _), Content::Count(Count { end: Some(end), .. })) => {
                self.apply_missed_end(now, *hash, *end, downtime);
            }
            // An acknowledged alert has ended twice, and the peer has seen only the second end. The
            // start of the firing between the two would revoke that end and bring the
            // acknowledgement back. So the first end is written again, and now outranks the peer's.
            (
                Id::AcknowledgedFiring(hash, acknowledgement),
                Content::AcknowledgedFiring(second),
            ) => {
                if let Some(first) = self.acknowledgements().end_by_id(acknowledgement, *hash)
                    && would_replace_earlier_resolution(*second, first)
                {
                    let end = End { seen_at: next(second.seen_at), ..first };
                    self.write(
                        now,
                        id.clone(),
                        theirs.expires_at,
                        Content::AcknowledgedFiring(end),
                    );
                    return false;
                }
            }
            _ => {}
        }

        // 2. An expired record is dropped, or members would bring back what each other has swept.
        if theirs.expires_at < now {
            return false;
        }

        // 3. The content of an expired version no longer counts, even if no sweep has removed it.
        let Some(own) = self.get(id).filter(|stored| stored.expires_at > now) else {
            return self.put(id.clone(), theirs, false);
        };

        // 4. The kind of the record decides how two versions combine.
        let (merged, corrects_peer) = match join(now, own, &theirs, downtime) {
            Join::LaterWins => return self.put(id.clone(), theirs, false),
            Join::OwnStays => return false,
            Join::Merged { content, corrects_peer } => (content, corrects_peer),
        };
        let is_newer = theirs.wins_over(own);
        let is_concurrent = are_concurrent_counts(now, own, &theirs);
        let changes_own = merged != own.content;

        // 5. The peer's version has the result already, so no member needs another one.
        if merged == theirs.content && (is_newer || is_concurrent && changes_own) {
            self.replace(id.clone(), theirs, false);
            return true;
        }

        // 6. The result gets a version after both. The peer's would otherwise win wherever records
        // are merely passed on.
        if changes_own || corrects_peer && is_newer && !is_concurrent {
            let at = next(own.timestamp.max(theirs.timestamp));
            let expires_at = self.expiry_of(&merged, own.expires_at.max(theirs.expires_at), now);
            self.write(at, id.clone(), expires_at, merged);
        }
        false
    }

    /// Returns whether a peer's record is valid, and later than the stored version.
    pub fn is_later(&self, now: Timestamp, id: &Id, theirs: &Record) -> bool {
        theirs.expires_at >= now && self.get(id).is_none_or(|own| theirs.wins_over(own))
    }

    /// Takes the end of a firing that a peer has seen during this member's `downtime`. The peer may
    /// not have known an acknowledgement or a message from just before that. They would then cover
    /// the alert's next firing, so they end here.
    fn apply_missed_end(
        &mut self,
        now: Timestamp,
        hash: u64,
        end: End,
        downtime: &Range<Timestamp>,
    ) {
        if end.holds() && downtime.contains(&end.at) {
            let (evidence, stopped_at) = (Evidence::Ended(end), downtime.start);
            self.update_acknowledgements(now, hash, evidence, &(stopped_at..Timestamp::MAX));
            self.update_messages(now, hash, evidence, |_, _, message| message.as_of < stopped_at);
        }
    }

    /// Returns the expiry of merged content, given the `latest` one of the two versions.
    fn expiry_of(&self, merged: &Content, latest: Timestamp, now: Timestamp) -> Timestamp {
        let Content::Count(count) = merged else { return latest };
        match count.since {
            // A stopped count must not inherit the long life of the running one.
            None => latest.min(now + self.retention),
            // A running count must last until its next renewal.
            Some(_) => latest.max(now + ON_CALL_RETENTION / 2),
        }
    }
}

/// Combines two versions of a record by the rule of its kind.
fn join(now: Timestamp, own: &Record, theirs: &Record, downtime: &Range<Timestamp>) -> Join {
    let merged = |content: Content| {
        let corrects_peer = content != theirs.content;
        Join::Merged { content, corrects_peer }
    };
    match (&own.content, &theirs.content) {
        (Content::Count(own), Content::Count(other)) => join_counts(now, *own, *other, downtime),
        // An unreadable version must not stop an escalation.
        (Content::Count(_), _) | (Content::HandPage(_), Content::Unknown) => Join::OwnStays,
        // A peer that has read the same reply later must not bring its acknowledgement back.
        (Content::Acknowledgement(_), _) if has_ended_same_reply(own, theirs) => {
            merged(own.content.clone())
        }
        // Each member may have read other receipts. A message that one has stopped following stays
        // ended.
        (Content::Message(own), Content::Message(other)) => {
            let both = own.as_ref().zip(other.as_ref());
            merged(Content::Message(both.map(|(own, other)| Arc::new(own.merge(other)))))
        }
        // An end whose resolution was sent is final. Otherwise the newer evidence wins, whichever
        // member wrote last.
        (Content::AcknowledgedFiring(own), Content::AcknowledgedFiring(other)) => {
            merged(Content::AcknowledgedFiring(max_by_key(*own, *other, |end| end.rank())))
        }
        // Each member may have ended other alerts of a page.
        (Content::HandPage(own), Content::HandPage(other)) => {
            merged(Content::HandPage(Arc::new(own.merge(other))))
        }
        // Each version replaces the whole record, or one of the two is unreadable. The engine
        // merges the signs and expectations of its heartbeats itself.
        (
            Content::Acknowledgement(_)
            | Content::AcknowledgedFiring(_)
            | Content::Expectation(_)
            | Content::Handoff(..)
            | Content::HandPage(_)
            | Content::Heartbeat(_)
            | Content::ListStart(_)
            | Content::ManualEscalation(_)
            | Content::Message(_)
            | Content::Notice
            | Content::Override(_)
            | Content::Responder(_)
            | Content::Sender(_)
            | Content::SenderCleared
            | Content::ShortenedSilence(_)
            | Content::Unknown,
            _,
        ) => Join::LaterWins,
    }
}

/// Each member keeps its own count, so a peer is corrected only by what it would adopt.
fn join_counts(now: Timestamp, own: Count, other: Count, downtime: &Range<Timestamp>) -> Join {
    let merged = own.merge(other, now, downtime);
    let has_earlier_start = other.since.is_some() && other.adopts(merged);
    let has_later_end = merged.end_rank() > other.end_rank();
    Join::Merged {
        content: Content::Count(merged),
        corrects_peer: has_earlier_start || has_later_end,
    }
}

/// Returns whether a peer's end of an acknowledged firing would win the merge against a resolution
/// that this member saw before it.
fn would_replace_earlier_resolution(theirs: End, own: End) -> bool {
    let are_unsent = own.status == Status::Unsent && theirs.status == Status::Unsent;
    let resolved_earlier = own.cause == Cause::Resolved && own.seen_at + POST_SPREAD < theirs.at;
    are_unsent && resolved_earlier && own.rank() < theirs.rank()
}

/// Returns whether two members have each made an acknowledgement of one reply, and somebody has
/// ended this member's.
fn has_ended_same_reply(own: &Record, theirs: &Record) -> bool {
    let (Content::Acknowledgement(first), Content::Acknowledgement(second)) =
        (&own.content, &theirs.content)
    else {
        return false;
    };
    let was_rewritten = own.timestamp > first.starts_at;
    first.starts_at != second.starts_at && was_rewritten && first.ends_at < second.ends_at
}

/// Returns whether two members have just started, or just stopped, the same count. Each then gets
/// the versions of the others, so they agree on one without writing another.
fn are_concurrent_counts(now: Timestamp, own: &Record, theirs: &Record) -> bool {
    let (Content::Count(first), Content::Count(second)) = (&own.content, &theirs.content) else {
        return false;
    };
    first.since.is_some() == second.since.is_some()
        && now.since(own.timestamp.min(theirs.timestamp)) < POST_SPREAD
}
