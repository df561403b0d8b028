//! The numbers in campana's delivery and on-call rules. Durations are in seconds.
//!
//! They are copied from the manual and not imported from the implementation, so that a longer wait
//! in the implementation fails a check instead of widening it.

/// How late a due notification may be, besides one peer timeout per member.
pub const LATENESS_MAX: f64 = 10.0;

/// How long a member checks that no other one is sending a notification.
pub const LEASE_PAUSE: f64 = 1.0;

/// The concurrent requests per integration.
pub const SLOTS: usize = 64;

/// The concurrent requests of one member to Pushover, and for how long one that hangs counts.
pub const PUSHOVER_PLACES: usize = 2;
/// See [`PUSHOVER_PLACES`].
pub const PUSHOVER_PLACE_TIME: f64 = 10.0;

/// Rule 1: how long after Alertmanager would have given up the page of a resolved alert is old.
pub const PENDING_GRACE: f64 = 900.0;

/// Rule 1: the longest wait between two attempts of a summary of old pages.
pub const OLD_SUMMARY_WAIT_MAX: f64 = 3600.0;

/// Rule 1: for how long after a reorder the entries of peers end no page that was pending.
pub const RELOAD_SPREAD_MAX: f64 = 300.0;

/// Rule 2: the longest time between two attempts of a pending notification.
pub const RETRY_INTERVAL_MAX: f64 = 60.0;

/// Rule 3: the longest pause after a 429 with `Retry-After`.
pub const RETRY_AFTER_MAX: f64 = 60.0;

/// Rule 3: the longest pause after a 429 without `Retry-After`.
pub const RATE_LIMIT_PAUSE_MAX: f64 = 10.0;

/// Rule 4: the minimum time that a flush gets, as in Alertmanager.
pub const FLUSH_TIMEOUT_MIN: f64 = 10.0;

/// Rule 5: how long a shutdown waits for requests in flight.
pub const SHUTDOWN_WAIT: f64 = 5.0;

/// Rule 5: the longest extension of an alert after downtime.
pub const EXTENSION_MAX: f64 = 900.0;

/// Rule 5: an alert with a longer validity period is not extended.
pub const RENEWABLE_MAX: f64 = 3600.0;

/// Rule 5: how precisely a process knows when it was paused or killed.
pub const RUNNING_PRECISION: f64 = 2.0;

/// Rule 7: how long a fallback receiver waits at most for an alert that joins its notification.
pub const FALLBACK_INTERVAL: f64 = 60.0;

/// How long a member that has just started waits for a beat at most.
pub const HEARTBEAT_GRACE_MAX: f64 = 180.0;

/// Posts without an end count as one if they are within this time.
pub const SAME_POST_WITHIN: f64 = 10.0;

/// How long a single post stays firing after its last step.
pub const LINGER_TIME: f64 = 3600.0;

/// How long a routine resend stays unwritten.
pub const RESEND_WRITE_DELAY: f64 = 60.0;

/// How long any other renewal stays unwritten, and a write unsynced.
pub const SYNC_INTERVAL: f64 = 1.0;

/// The time between two attempts to write a checkpoint to a failed disk.
pub const DISK_RETRY_INTERVAL: f64 = 10.0;

/// Rule 6: how long after a start senders have to post their alerts again.
pub const RESEND_DELAY: f64 = 60.0;

/// Rule 6: how long a peer's word that it keeps an alert outlasts the alert's end there.
pub const ANSWER_WAIT: f64 = 2.0;

/// Rule 4: the flush deadline of a fallback receiver, which has the default `group_interval`.
pub const FALLBACK_TIMEOUT: f64 = 300.0;

/// Rule 3: how long after a pause all notifications are released.
pub const RELEASE_TIME: f64 = 10.0;

/// Rule 11: the minimum time between two summaries.
pub const SUMMARY_INTERVAL: f64 = 60.0;

/// Rule 11: how long a call counts as in progress after the last evidence of that.
pub const CALL_TIME_MAX: f64 = 90.0;

/// How long the acknowledgement of a reply lasts.
pub const ACKNOWLEDGEMENT_DURATION: f64 = 8.0 * 3600.0;

/// The time within which a reply acknowledges, and the further wait for alerts that a member lacks.
pub const REPLY_TIME: f64 = 15.0;
/// See [`REPLY_TIME`].
pub const MISSING_ALERTS_WAIT: f64 = 90.0;

/// The length of a round of polls.
pub const POLL_ROUND: f64 = 6.0;

/// Rule 5: how much running time of a killed process may not count towards the warm-up.
pub const RUN_PRECISION: f64 = 3.0;

/// Rule 5: a run counts as at least this share of a warm-up or grace period.
pub const RUN_SHARE_MIN: f64 = 1.0 / 31.0;

/// How many later messages with the same alerts make a ringing message stop.
pub const RINGING_MAX: usize = 8;

/// By how much the clocks of members may differ for their log entries to be ordered.
pub const CLOCK_SKEW_MAX: f64 = 60.0;
