//! The limits of the event recorder. Unless stated otherwise, the values are Alertmanager's.

use core::time::Duration;

/// Maximum events queued for the outputs; further ones are dropped and counted.
pub const EVENTS_WAITING_MAX: usize = 8192;

/// Maximum events passed to the outputs at once.
pub const EVENTS_PER_WRITE_MAX: usize = 1024;

/// Maximum events queued for one URL; further ones are dropped and counted.
pub const EVENTS_PER_OUTPUT_MAX: usize = 1024;

/// Default number of concurrent POST requests per URL.
pub const EVENT_WORKERS: usize = 4;

/// Default timeout of a POST request.
pub const EVENT_POST_TIMEOUT: Duration = Duration::from_secs(10);

/// Default number of attempts per POST request, after which its events are dropped.
pub const EVENT_POST_TRIES: usize = 3;

/// Default initial backoff between attempts. It doubles with each attempt.
pub const EVENT_POST_WAIT: Duration = Duration::from_millis(500);

/// Maximum backoff between attempts.
pub const EVENT_POST_WAIT_MAX: Duration = Duration::from_secs(30);

/// Default maximum events per batch, if batching is enabled.
pub const EVENT_BATCH_MAX: usize = 100;

/// Default maximum bytes per batch. A larger event is sent alone.
pub const EVENT_BATCH_BYTES: usize = 1 << 20;

/// Default time that an event waits for its batch to fill, if batching is enabled.
pub const EVENT_BATCH_WAIT: Duration = Duration::from_millis(100);

/// How long pending events may drain at shutdown, or after a reload has removed their output.
pub const EVENT_DRAIN: Duration = Duration::from_secs(30);
