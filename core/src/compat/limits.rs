//! Released limits that the core does not enforce.

use core::time::Duration;

/// The concurrent deliveries per receiver in 0.2.
#[deprecated(note = "the limit is per integration: `INTEGRATION_SENDS_MAX`")]
pub const RECEIVER_SENDS_MAX: usize = 64;

/// Deliveries that kept their queue position between flushes in 0.2.
#[deprecated(note = "the node does not use it")]
pub const UNHEARD_MAX: usize = 100_000;

/// The minimum time that a first attempt had before its flush ended.
#[deprecated(note = "a first attempt has `FLUSH_TIME_MIN`, however long it waited")]
pub const FIRST_ATTEMPT_TIME_MIN: Duration = Duration::from_secs(2);

/// How long 0.2 waited for a restored alert to be posted again.
#[deprecated(note = "the node does not use it")]
pub const RESEND_MAX: Duration = Duration::from_secs(60);

/// The slack that 0.2 added to its wait for a restored alert.
#[deprecated(note = "the node does not use it")]
pub const RESEND_SLACK: Duration = Duration::from_secs(15);

/// The web UI of 0.1 expanded all groups on a page with at most this many alerts.
#[deprecated(since = "0.2.0", note = "the web UI no longer uses this limit")]
pub const PAGE_OPEN_ALERTS_MAX: usize = 30;

/// The web UI of 0.1 showed at most this many labels and annotations per alert in lists.
#[deprecated(since = "0.2.0", note = "the web UI no longer uses this limit")]
pub const CHIPS_MAX: usize = 24;

/// Consecutive failures that opened the circuit breaker of 0.2.
#[deprecated(note = "the node does not use it")]
pub const GATE_FAILURES: u32 = 3;

/// The initial concurrency per destination in 0.2.
#[deprecated(note = "the node does not use it")]
pub const GATE_ROOM: usize = 8;

/// The interval at which 0.2 doubled that concurrency.
#[deprecated(note = "the node does not use it")]
pub const GATE_PATIENCE: Duration = Duration::from_millis(500);

/// The number of circuit breakers that 0.2 kept.
#[deprecated(note = "the node does not use it")]
pub const GATES_MAX: usize = 10_000;

/// Deliveries that a circuit breaker of 0.2 released at once.
#[deprecated(note = "the node does not use it")]
pub const RELEASED_MAX: usize = 256;

/// The first pause between the probes of 0.2.
#[deprecated(note = "the node does not use it")]
pub const PROBE_PAUSE_MIN: Duration = Duration::from_secs(1);

/// The longest pause between the probes of 0.2.
#[deprecated(note = "the node does not use it")]
pub const PROBE_PAUSE_MAX: Duration = Duration::from_secs(4);

/// The first pause of 0.2 after a 429 without `Retry-After`.
#[deprecated(note = "the node does not use it")]
pub const RATE_PAUSE_MIN: Duration = Duration::from_secs(5);

/// The longest pause of 0.2 after a 429 without `Retry-After`.
#[deprecated(note = "the node does not use it")]
pub const RATE_PAUSE_MAX: Duration = Duration::from_secs(60);

/// The shortest implicit timeout of an attempt in 0.2.
#[deprecated(note = "the node does not use it")]
pub const ATTEMPT_TIME_MIN: Duration = Duration::from_secs(30);

/// The shortest pause of 0.2 after a refused login.
#[deprecated(note = "the pause does not grow: `REFUSED_LOGIN_PAUSE_MAX`")]
pub const REFUSED_LOGIN_PAUSE_MIN: Duration = Duration::from_secs(60);

macro_rules! server_limits {
    ($($name:ident: $type:ty = $value:expr;)*) => { $(
        /// A limit of the servers in 0.2. Changing it has no effect: the servers and `campana-host`
        /// have their own.
        #[deprecated(note = "each server defines the limits that it enforces")]
        pub const $name: $type = $value;
    )* };
}

server_limits! {
    ACCEPT_BACKLOG: i32 = 1024;
    ACCEPT_PAUSE: Duration = Duration::from_millis(100);
    ANSWER_BYTES_MAX: usize = 64 * 1024;
    ANSWER_DRAIN_MAX: usize = 256 * 1024;
    ANSWER_PIECE_BYTES: usize = 64 * 1024;
    ANSWER_TURN_PIECES: usize = 8;
    BODIES_BYTES_MAX: usize = 64 << 20;
    BODY_WAIT: Duration = Duration::from_secs(30);
    CONNECTIONS_LEAVING_SHARE: usize = 5;
    CONNECTIONS_MAX: usize = 8192;
    CONNECTIONS_SHARE: usize = 70;
    CONNECT_WAIT: Duration = Duration::from_secs(10);
    FILE_BYTES_MAX: usize = 16 << 20;
    FILE_PATIENCE: Duration = Duration::from_secs(10);
    GOSSIP_LINGER: Duration = Duration::from_secs(1);
    GOSSIP_MAILBOX_MAX: usize = 1024;
    GOSSIP_SOCKETS_MAX: usize = 2 * 512 + 1024;
    GOSSIP_WRITES_MAX: usize = 4 * 64;
    HEADER_BYTES_MAX: usize = 64 * 1024;
    HEADER_WAIT: Duration = Duration::from_secs(10);
    HTTP2_STREAMS_MAX: u32 = 100;
    HTTP2_WINDOW_BYTES: u32 = 256 << 10;
    IDLE_SENDS_MAX: usize = 128;
    IDLE_SEND_AGE: Duration = Duration::from_secs(300);
    IDLE_WAIT: Duration = Duration::from_secs(360);
    LARGE_BODIES_MAX: usize = 8;
    LARGE_BODY_BYTES: usize = 64 * 1024;
    LEAVE_NOTICE: Duration = Duration::from_secs(1);
    MAILBOX_MAX: usize = 1024;
    REFUSED_BODY_WAIT: Duration = Duration::from_millis(500);
    SENDERS_MAX: usize = 4096;
    THREADED_CONNECTIONS_MAX: usize = 256;
    USUAL_BODY_BYTES: usize = 64 * 1024;
    WEB_LOOK_INTERVAL: Duration = Duration::from_secs(1);
    WRITE_WAIT: Duration = Duration::from_secs(30);
}
