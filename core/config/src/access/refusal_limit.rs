//! The rate limit on audited refusals, which keeps them from pushing out the rest of history.

use alloc::{string::String, vec::Vec};
use core::{mem, time::Duration};

use campana_base::time::Instant;
use campana_storage::history::audit::AuditRecord;

/// The period of the rate limit on audited refusals.
const AUDIT_REFUSALS_WINDOW: Duration = Duration::from_secs(600);

/// Maximum number of refusals that are audited per [`AUDIT_REFUSALS_WINDOW`]: about 1 MB of history
/// per day, and 10 MB with the longest texts. Further ones are only counted.
const AUDIT_REFUSALS_MAX: usize = 60;

/// The share of `AUDIT_REFUSALS_MAX` for one user, so that a client that keeps retrying does not
/// hide the others.
pub const AUDIT_REFUSALS_PER_USER_MAX: usize = 20;

/// Decides which refusals are recorded. All anonymous clients count as one user, so that they
/// cannot hide the refusals of others.
#[derive(Clone, Debug, Default)]
pub struct RefusalLimit {
    /// The time and the user of each refusal that was recorded within the last window.
    recent: Vec<(Instant, Option<String>)>,
    suppressed: u64,
}

impl RefusalLimit {
    /// Returns the record of a refusal with the number of those suppressed before it, or `None` if
    /// it is suppressed too.
    pub fn admit(&mut self, now: Instant, mut record: AuditRecord) -> Option<AuditRecord> {
        self.recent.retain(|(at, _)| now.since(*at) < AUDIT_REFUSALS_WINDOW);
        let of_user = self.recent.iter().filter(|(_, user)| *user == record.user).count();
        if of_user >= AUDIT_REFUSALS_PER_USER_MAX || self.recent.len() >= AUDIT_REFUSALS_MAX {
            self.suppressed += 1;
            return None;
        }
        self.recent.push((now, record.user.clone()));
        record.suppressed = mem::take(&mut self.suppressed);
        Some(record)
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use super::*;

    #[test]
    fn refusals_are_limited_per_user_and_in_total() {
        let mut limit = RefusalLimit::default();
        let mut admit = |at, user: Option<&str>| {
            let record = AuditRecord::new(user, String::new(), "request", "GET /");
            limit.admit(at, record).map(|record| record.suppressed)
        };
        let start = Instant::from_nanos(0);
        assert_eq!((0..1000).filter_map(|_| admit(start, None)).count(), 20);
        assert_eq!(admit(start, Some("ann")), Some(980));
        let others = (0..1000).filter_map(|n| admit(start, Some(&format!("user{n}")))).count();
        assert_eq!(others, 39);
        assert_eq!(admit(start + AUDIT_REFUSALS_WINDOW / 2, Some("bob")), None);
        assert_eq!(admit(start + AUDIT_REFUSALS_WINDOW, None), Some(962));
    }
}
