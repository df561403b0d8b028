//! Shares a limit between the members of a cluster, through two values in their log entries.

use alloc::{collections::BTreeMap, string::String};
use core::time::Duration;

use super::{
    SUMMARIZED, Scope,
    summary::{GATHER_TIME, SUMMARY_INTERVAL},
    summary_key,
};
use crate::{
    engine::{
        context::Context,
        notifier::{Notifier, wait::Wait},
    },
    nflog::{Key, Notified, Value, codec},
    time::{Instant, Timestamp},
};

/// The key in a log entry's data with the time of the group's last notification that counted.
const COUNTED: &str = "campana/counted";

type Data = BTreeMap<String, Value>;

/// Notes in the data of a log entry that its notification counts towards a limit.
pub(in crate::engine::notifier) fn mark_counted(data: &mut Data, now: Timestamp) {
    codec::put_numbers(data, COUNTED, [codec::number(now)].into_iter());
}

/// Notes in the data of a log entry that it was in a summary to a destination.
pub(super) fn mark_summarized(data: &mut Data, now: Timestamp, destination: u64) {
    codec::put_numbers(data, SUMMARIZED, [codec::number(now), destination].into_iter());
}

impl Notifier {
    /// Counts the notification or summary in a peer's entry, unless the `old` entry had it too.
    /// A waiting call that the entry makes needless is decided again.
    #[cold]
    pub(in crate::engine) fn count_peer_entry(
        &mut self,
        cx: &Context<'_>,
        key: &Key,
        old: Option<&Notified>,
    ) {
        let (now, Some(entry)) = (cx.state.now, cx.log.get(key)) else { return };
        let Some(limit) = cx.state.config.limit(&key.receiver) else { return };
        // A call that the peer has placed leaves this member's summary now. By its turn, a failed
        // receipt would have made it pending again, and each member would ring once more.
        if let Some(open) = self.open.get(key).filter(|it| it.wait == Some(Wait::Limit))
            && cx.state.config.queues_calls(key)
            && cx.log.owed(key).is_empty()
        {
            self.deliveries.wake(now.instant, open.id);
        }
        let news = |name| {
            let numbers = codec::numbers(&entry.data, name);
            let age = now.wall.since(codec::time(*numbers.first()?));
            let is_new = old.is_none_or(|it| codec::numbers(&it.data, name) < numbers);
            is_new.then(|| (age, numbers.get(1).copied()))
        };
        if let Some((age, _)) = news(COUNTED).filter(|it| it.0 < limit.per) {
            self.limits.count(now.instant.before(age), summary_key(key), limit);
        }
        if let Some((age, Some(destination))) =
            news(SUMMARIZED).filter(|it| it.0 < SUMMARY_INTERVAL)
        {
            let scope = Scope { key: summary_key(key), destination, audience: None };
            let until = self.limits.peers_quiet_until.entry(scope).or_default();
            *until = (now.instant + (SUMMARY_INTERVAL - age)).max(*until);
        }
    }

    /// Returns until when a notification that is pending `since` a time is left to the next summary
    /// of a peer. Each of its alerts waits for about one interval and this member's lead.
    pub(super) fn left_to_peers(
        &self,
        cx: &Context<'_>,
        scope: &Scope,
        key: &Key,
        since: Instant,
    ) -> Option<Instant> {
        let (now, lead) = (cx.state.now, self.lead(cx));
        // If a peer has delivered a part of it, the rest is newer.
        let rest =
            cx.log.pending(key).map(|it| it.since).or(cx.log.get(key).map(|it| it.timestamp));
        let rest = rest.map_or(since, |at| now.instant.before(now.wall.since(at)));
        let since = rest.clamp(since, since + SUMMARY_INTERVAL);
        // After a summary of a later member, the first one takes over again.
        let own = self.limits.quiet_until.get(scope).filter(|_| !lead.is_zero());
        let quiet_until = *own.max(self.limits.peers_quiet_until.get(scope))?;
        let until = (quiet_until.min(since + SUMMARY_INTERVAL) + lead).before(GATHER_TIME);
        (until > cx.state.now.instant && !self.is_stopping).then_some(until)
    }

    /// Returns the head start of the members before this one.
    pub(in crate::engine::notifier) fn lead(&self, cx: &Context<'_>) -> Duration {
        let now = cx.state.now.instant;
        self.position_due_at(cx, now).map_or(Duration::ZERO, |at| at.since(now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shared_values_keep_their_format() {
        let mut data = Data::new();
        mark_counted(&mut data, Timestamp::from_nanos(0x1f));
        mark_summarized(&mut data, Timestamp::from_nanos(0x20), 0xabc);
        let stored = [
            ("campana/counted", "000000000000001f"),
            ("campana/summarized", "00000000000000200000000000000abc"),
        ];
        assert_eq!(data, Data::from(stored.map(|it| (it.0.into(), Value::Str(it.1.into())))));
    }
}
