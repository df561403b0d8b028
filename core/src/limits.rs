//! All limits of campana, each with the reason for its value and the behaviour at the limit.
//!
//! Each crate below this one defines the limits that it enforces; they are re-exported here.

mod deprecated;
mod events;
mod on_call;

use core::time::Duration;

pub use campana_base::limits::*;
pub use campana_client::limits::*;
pub use campana_gossip::limits::*;
pub use campana_integrations::limits::*;
pub use campana_labels::limits::*;
pub use campana_template::limits::*;
pub use campana_yaml::limits::*;

pub(crate) use self::on_call::*;
pub use self::{deprecated::*, events::*};

/// Maximum number of command-line arguments, including those from `@file`. A file that includes
/// itself would expand forever; parsing fails at the limit.
pub const CLI_ARGUMENTS_MAX: usize = 10_000;

/// How long a reason for rejecting alerts is not logged again. Prometheus resends every minute.
pub const REFUSAL_LOG_WINDOW: Duration = Duration::from_secs(60);

/// Maximum number of distinct reasons for rejecting alerts that are logged per
/// [`REFUSAL_LOG_WINDOW`]. Further ones are only counted.
pub const REFUSAL_LOG_LINES_MAX: usize = 10;

/// Maximum bytes of a logged rejection reason, and of the sender's name. The rest is truncated.
pub const REFUSAL_LOG_BYTES_MAX: usize = 512;

/// Maximum bytes of a user or group name; an email address has at most 254. A longer name is an
/// error in the configuration, and gets status 400 in a request.
pub const ACCESS_NAME_BYTES_MAX: usize = 256;

/// Maximum bytes of the object and of the reason in an audit record. The rest is truncated.
pub const AUDIT_TEXT_BYTES_MAX: usize = 400;

/// The period of the rate limit on audited refusals.
pub const AUDIT_REFUSALS_WINDOW: Duration = Duration::from_secs(600);

/// Maximum number of refusals that are audited per [`AUDIT_REFUSALS_WINDOW`]: about 1 MB of history
/// per day, and 10 MB with the longest texts. Further ones are only counted.
pub const AUDIT_REFUSALS_MAX: usize = 60;

/// The share of [`AUDIT_REFUSALS_MAX`] for one user, so that a client that keeps retrying does not
/// hide the others.
pub const AUDIT_REFUSALS_PER_USER_MAX: usize = 20;

/// Maximum body size of `POST /api/v2/alerts` in bytes. Prometheus posts 64 to 256 alerts at once,
/// a few hundred kilobytes. A larger body gets status 413.
pub const ALERTS_BODY_MAX: usize = 32 << 20;

/// Maximum alerts per request. The event loop ingests them in one step, at about a microsecond
/// each. A larger request gets status 413.
pub const ALERTS_PER_POST_MAX: usize = 50_000;

/// Maximum labels, and maximum annotations, of one posted alert or silence. Label lookup is linear
/// in their number; an alert with more is rejected.
pub const LABELS_PER_ALERT_MAX: usize = 1000;

/// Maximum body size of `POST /api/v2/silences` in bytes. A larger body gets status 413.
pub const SILENCE_BODY_MAX: usize = 1 << 20;

/// Maximum silences per bulk request. The event loop ingests them in one step, at a few
/// microseconds each. A larger request gets status 413.
pub const SILENCES_PER_POST_MAX: usize = 10_000;

/// Maximum body size of a bulk silence request in bytes: several such requests fit into the
/// journal's buffer ([`JOURNAL_PENDING_BYTES_MAX`]). A larger body gets status 413.
pub const SILENCES_BODY_MAX: usize = 8 << 20;

/// Maximum matchers of one posted silence; a silence with more is rejected.
pub const MATCHERS_PER_SILENCE_MAX: usize = 1000;

/// Maximum bytes of an ignored body, such as one sent with GET. A larger body gets status 413.
pub const OTHER_BODY_MAX: usize = 64 << 10;

/// Maximum nesting depth of a JSON body. Valid requests are four levels deep; a body over the limit
/// is rejected before it can exhaust the stack.
pub const JSON_DEPTH_MAX: usize = 64;

/// Maximum matchers in one parameter of a GET request; a request with more is rejected.
pub const FILTERS_MAX: usize = 100;

// Configuration. These limits keep a hostile or broken file from exhausting memory during a reload.
// A file that exceeds one is rejected, and the running configuration stays active.

/// Maximum bytes of a configuration file. A file with 20,000 routes is under 3 MB.
pub const CONFIG_BYTES_MAX: usize = 16 << 20;
/// Maximum errors shown for one configuration; the rest are only counted.
pub const CONFIG_PROBLEMS_MAX: usize = 100;

/// Maximum concurrent deliveries per integration; further ones are queued. Enough to hide a
/// receiver's latency, few enough that a hanging receiver cannot take every connection.
pub const INTEGRATION_SENDS_MAX: usize = 64;

/// Maximum concurrent deliveries of all integrations, in addition to the one that each is always
/// allowed. An integration may hold at most as many slots as are still free, so that several
/// hanging ones leave room for the others. Each delivery costs a connection, and a thread in
/// `campana-std`.
pub const SENDS_MAX: usize = 256;

/// Maximum client inputs queued for the event loop; further clients wait for room. This is a few
/// milliseconds of work, and memory for as many decoded requests.
pub const MAILBOX_MAX: usize = 1024;

/// Maximum pairs of sibling routes that the configuration linter compares; later routes get no
/// reachability warnings. Enough for 600 siblings.
pub const LINT_PAIRS_MAX: usize = 200_000;

/// Maximum bytes of a file that a receiver or the configuration references; a larger file is an
/// error. Fits the largest configuration.
pub const FILE_BYTES_MAX: usize = CONFIG_BYTES_MAX;

/// How long a file read may block, as on an unreachable file server, before further reads of that
/// file fail immediately. Each blocked read holds a thread, and one per flush would exhaust the
/// pool.
pub const FILE_READ_TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum open client connections. At the limit, the connection that has been idle longest is
/// evicted for a new client; if all have requests in flight, the new one is closed immediately.
/// More than a large installation needs, and at most a few hundred megabytes of buffers. With a low
/// open-file limit, a share of that applies instead; see [`CONNECTIONS_SHARE`].
pub const CONNECTIONS_MAX: usize = 8192;

/// Percentage of the open-file limit that client connections may use. The rest is reserved for
/// receivers and files, so that a flood of clients cannot stop notifications.
pub const CONNECTIONS_SHARE: usize = 70;

/// Maximum evicted connections that are not yet closed, in percent of the connection limit: an
/// HTTP/2 client gets a GOAWAY first. While there are more, new clients are closed immediately.
pub const CONNECTIONS_LEAVING_SHARE: usize = 5;

/// The `listen` backlog: connections that wait in the kernel to be accepted. Further clients retry.
pub const ACCEPT_BACKLOG: i32 = 1024;

/// How long accepting pauses when the system is out of file descriptors or memory, to avoid
/// flooding the log and spinning a CPU.
pub const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Maximum bytes of a request head; a larger one gets status 431. Browsers and proxies stay below.
pub const HEADER_BYTES_MAX: usize = 64 * 1024;

/// Maximum header lines of a request; more get status 431. Equals hyper's default.
pub const HEADERS_MAX: usize = 100;

/// How long a client may take to send a request's head before the connection is closed.
pub const HEADER_WAIT: Duration = Duration::from_secs(10);

/// How long a request head may take to arrive before its connection may be evicted for a new
/// client, if none is idle. Heads normally arrive at once; only a client that sends byte by byte
/// takes longer.
pub const HEAD_GRACE: Duration = Duration::from_secs(1);

/// Idle timeout between requests. Prometheus keeps idle connections for five minutes and does not
/// retry a POST on a connection that was just closed, so the server's timeout must be longer.
pub const IDLE_WAIT: Duration = Duration::from_secs(360);

/// How long an HTTP/2 client has to close an idle connection after the server's GOAWAY.
pub const LEAVE_NOTICE: Duration = Duration::from_secs(1);

/// How long a client may take to send a request's body before the connection is closed.
pub const BODY_WAIT: Duration = Duration::from_secs(30);

/// How long a client may stop reading a response before the connection is closed.
pub const WRITE_WAIT: Duration = Duration::from_secs(30);

/// Chunk size of a streamed list response in bytes. Small enough to stay in the CPU cache between
/// serialization and the socket, and large enough to make switching between the two cheap.
pub const RESPONSE_CHUNK_BYTES: usize = 64 * 1024;

/// Response chunks that a thread with several connections writes before it yields to the others:
/// about half a millisecond.
pub const RESPONSE_TURN_CHUNKS: usize = 8;

/// How long the rest of a rejected body is drained, so that the client sees the response instead of
/// a broken connection.
pub const REFUSED_BODY_WAIT: Duration = Duration::from_millis(500);

/// Bodies above this many bytes count as large, and are decoded on a worker thread.
pub const LARGE_BODY_BYTES: usize = 64 * 1024;

/// Bytes preallocated for a body before it arrives: a POST of 64 typical alerts.
pub const USUAL_BODY_BYTES: usize = 64 * 1024;

/// Maximum large bodies held at once; further ones wait before they are read. Bounds the total
/// memory of requests.
pub const LARGE_BODIES_MAX: usize = 8;

/// Maximum bytes read from a receiver's response; the connection is closed if it sends more.
pub const RESPONSE_DRAIN_MAX: usize = 256 * 1024;

/// Timeout for connecting to one address of a receiver, and for the TLS handshake.
pub const CONNECT_WAIT: Duration = Duration::from_secs(10);

/// How long a connection attempt runs alone before the next address of the host is tried too. The
/// value that RFC 8305 recommends.
pub const CONNECT_ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// Idle time before the first TCP keepalive probe of an outgoing connection, and between probes.
/// Shorter than the idle timeouts of common firewalls and NAT gateways.
pub const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(15);

/// Unanswered TCP keepalive probes after which the kernel closes a connection.
pub const KEEPALIVE_PROBES_MAX: u32 = 3;

/// How often the system trust store and the TLS files of gossip are checked for changes.
pub const TLS_RELOAD_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum idle connections to receivers that are kept for reuse; the oldest are closed.
pub const IDLE_SENDS_MAX: usize = 128;

/// How long an idle connection to a receiver is kept.
pub const IDLE_SEND_AGE: Duration = Duration::from_secs(300);

/// Maximum inputs per turn of the event loop. At about a microsecond per refreshed alert and 64
/// alerts per request they take a millisecond, which keeps timers punctual and limits the delay of
/// responses, which are sent at the end of the turn.
pub const INPUTS_PER_TURN_MAX: usize = 16;

/// Maximum light work items that the event loop runs inline per turn. At 10 to 20 microseconds
/// each, they delay inputs by about a millisecond at most.
pub const LIGHT_WORK_PER_TURN_MAX: usize = 64;

/// Batch size of an incremental task, such as alert garbage collection. At two microseconds per
/// removed alert, a batch takes half a millisecond; remaining work makes the deadline "now".
pub const TASK_BATCH_SIZE: usize = 256;

/// Maximum groups flushed per call. Remaining groups make the deadline "now", so that inputs are
/// handled between the batches of a burst.
pub const FLUSHES_PER_CALL_MAX: usize = 8;

/// Delay before a failed checkpoint write is retried, as on a full disk. The state stays in memory
/// meanwhile; each failure is logged as an error.
pub const CHECKPOINT_RETRY: Duration = Duration::from_secs(10);

/// Interval between fsyncs of changes that need not be durable immediately. This much is lost on
/// power failure, as in databases that are configured to sync every second.
pub const JOURNAL_SYNC_INTERVAL: Duration = Duration::from_secs(1);

/// Timeout of one append, after which the journal counts as broken, so that responses do not wait
/// forever for a hung disk.
pub const JOURNAL_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a post of alerts waits for the disk before it gets status 503. Senders post one batch
/// after the other, so a longer wait would hold back their next alerts. With the time to handle the
/// request, it stays below one second.
pub(crate) const POST_DISK_WAIT: Duration = Duration::from_millis(900);

/// Replaces `POST_DISK_WAIT` while the disk is known to be slow: enough for a recovered disk.
pub(crate) const POST_SLOW_DISK_WAIT: Duration = Duration::from_millis(50);

/// How long a notification waits for its intent to be written. A write takes less than a
/// millisecond; if the disk hangs, the page matters more than its record.
pub const INTENT_TIMEOUT: Duration = Duration::from_millis(100);

/// Delay before a checkpoint starts after a failed append. The buffered changes are not on disk,
/// and only a checkpoint restores the journal.
pub const JOURNAL_RETRY: Duration = Duration::from_secs(1);

/// Maximum bytes of changes buffered while the disk is busy. Beyond that, the journal counts as
/// broken until a checkpoint, which is smaller than those changes, has been written.
pub const JOURNAL_PENDING_BYTES_MAX: usize = 64 << 20;

/// Bytes of buffered changes that trigger a write before the next sync. A full second of changes
/// under load would take the event loop milliseconds to hand over.
pub const JOURNAL_APPEND_BYTES: usize = 256 << 10;

/// Number of refreshed alerts that triggers a write before the next sync, for the same reason as
/// [`JOURNAL_APPEND_BYTES`]: each takes 0.1 µs, and half a million may arrive per second.
pub const JOURNAL_REPETITIONS: usize = 4096;

/// Capacity in bytes that the change buffer retains between appends.
pub const JOURNAL_BUFFER_BYTES_KEPT: usize = 256 << 10;

/// Maximum bytes read while searching for a valid block after a corrupt one, as a multiple of the
/// file length.
pub const JOURNAL_SCAN_FACTOR: usize = 64;

/// Bytes of the checkpoint that are read at a time at startup, few enough for the CPU's cache. The
/// buffer grows for a larger record.
pub(crate) const CHECKPOINT_READ_BYTES: usize = 64 << 10;

/// How long a shutdown waits for in-flight notifications before it abandons them. Alertmanager's
/// value.
pub const SHUTDOWN_GRACE: Duration = Duration::from_secs(5);

/// Minimum timeout of a flush's notifications, regardless of `group_interval`. Alertmanager's
/// value.
pub const FLUSH_TIME_MIN: Duration = Duration::from_secs(10);

/// How far ahead an `endsAt` may be and still count as an expiry that the sender intends to renew.
/// Prometheus resends every minute, or every evaluation, and sets `endsAt` four such intervals
/// ahead. A later `endsAt` is taken as deliberate.
pub const RENEWABLE_EXPIRY_MAX: Duration = Duration::from_secs(3600);

/// How long after a restart an alert may keep firing if it was not explicitly resolved but expired
/// while the process was down.
pub const END_GRACE_MAX: Duration = Duration::from_secs(15 * 60);

/// Maximum total bytes of client bodies that the threaded runtime buffers. Further requests get
/// status 503, and further responses are streamed.
pub const BODIES_BYTES_MAX: usize = 64 << 20;

/// Maximum open client connections in the threaded runtime, each of which costs a small thread. The
/// behaviour at the limit is as for [`CONNECTIONS_MAX`].
pub const THREADED_CONNECTIONS_MAX: usize = 256;

/// Maximum threads per pool for blocking I/O: receivers and files in the threaded runtime, DNS in
/// the async one. Each operation has its own thread, so that none waits for another. The core never
/// has this many in flight: [`SENDS_MAX`] plus one per integration, plus abandoned ones that run
/// until their deadline. Only a bug could reach the limit; further operations are then queued.
pub const SENDERS_MAX: usize = 4096;

/// Maximum matchers, annotations and similar items in one record: an empty one takes two bytes on
/// the wire and many times that in memory.
pub const MESH_ITEMS_MAX: usize = 50_000;

/// Maximum packets and stream chunks from peers that are queued for the event loop. Further packets
/// are dropped, and further chunks wait. The separate queue keeps clients from starving peers'
/// probes.
pub const GOSSIP_MAILBOX_MAX: usize = 1024;

/// Maximum writes queued for one gossip stream. A full exchange takes one or two, and packets that
/// waited for a connection arrive all at once; a longer queue means that the peer is not reading.
pub const GOSSIP_WRITES_MAX: usize = 4 * GOSSIP_PIPE_PACKETS_MAX;

/// Maximum sockets of inbound streams, including those that the node has closed and the peer has
/// not.
pub const GOSSIP_SOCKETS_MAX: usize = 2 * GOSSIP_STREAMS_MAX + GOSSIP_PIPES_MAX;

/// How long a closed stream waits for the peer to close it too: an immediate reset could discard
/// data that the peer has not read yet.
pub const GOSSIP_LINGER: Duration = Duration::from_secs(1);

/// Maximum bytes of a peer's message, or of its records, that are decoded inline. Larger ones are
/// decoded on a worker, so that a large state does not block the event loop.
pub const GOSSIP_INLINE_BYTES_MAX: usize = 16 << 10;

/// Maximum leases of peers that are stored. Further ones are ignored, which at worst causes a
/// duplicate notification.
pub const LEASES_MAX: usize = 100_000;

/// Maximum peers whose leases on one delivery are stored; only the first few matter.
pub const LEASE_HOLDERS_MAX: usize = 32;

/// Delay before the first member in the cluster order announces a lease on an unfinished delivery.
/// Most deliveries finish earlier and need no announcement.
pub const LEASE_DELAY: Duration = Duration::from_millis(100);

/// How long every other member waits between announcing a lease and its first attempt. Long enough
/// to learn of a delivery that the first member started before it received the lease, which takes
/// [`LEASE_DELAY`] plus two gossip ticks of 200 ms on a slow but working network.
pub const LEASE_PAUSE: Duration = Duration::from_secs(1);

/// Maximum alerts that have left a group and that its record keeps as unconfirmed (possibly
/// notified as firing), 17 bytes each. Beyond that, an alert that returns and resolves immediately
/// may be treated as never notified.
pub const UNCONFIRMED_DEPARTED_MAX: usize = 256;

/// How far a peer's clock may be ahead for its timestamps to be compared with local ones. Beyond
/// that, its updates are accepted but their order is unknown.
pub const CLOCK_SKEW_MAX: Duration = Duration::from_secs(60);

/// The default of `acknowledgements.duration`: one shift.
pub(crate) const ACKNOWLEDGEMENT_DURATION: Duration = Duration::from_secs(8 * 3600);

/// The default of `acknowledgements.max_duration`: a long weekend. A longer one is rejected.
pub(crate) const ACKNOWLEDGEMENT_DURATION_MAX: Duration = Duration::from_secs(4 * 24 * 3600);

/// The maximum number of active acknowledgements. Every member stores and gossips them; more are
/// rejected.
pub(crate) const ACKNOWLEDGEMENTS_MAX: usize = 10_000;

/// The maximum number of alerts of one acknowledgement, whose record lists them. One that matches
/// more is rejected.
pub(crate) const ACKNOWLEDGED_ALERTS_MAX: usize = 10_000;

/// The maximum length of an acknowledgement's author. A longer one is rejected.
pub(crate) const ACKNOWLEDGEMENT_AUTHOR_BYTES_MAX: usize = 256;

/// The maximum length of an acknowledgement's comment, and of its matchers. Longer ones are
/// rejected.
pub(crate) const ACKNOWLEDGEMENT_TEXT_BYTES_MAX: usize = 16 << 10;

/// How long the record of an acknowledgement outlives it, and that of an escalation its last write.
/// A member that is down for longer starts its escalations again.
pub(crate) const ON_CALL_RETENTION: Duration = Duration::from_secs(5 * 24 * 3600);

/// How long changes from peers are collected before all escalations are checked for moved steps.
pub(crate) const ESCALATION_RECHECK: Duration = Duration::from_secs(1);

/// Minimum notification delay per position in the cluster, regardless of `--cluster.peer-timeout`:
/// a peer's notification log entry must arrive within it.
pub const PEER_TIMEOUT_MIN: Duration = Duration::from_millis(200);

/// Interval between checkpoints if `--data.maintenance-interval` is zero; equals the flag's
/// default.
pub const MAINTENANCE_INTERVAL: Duration = Duration::from_secs(15 * 60);

/// The retention period if `--data.retention` is zero.
pub const RETENTION_OF_ZERO: Duration = Duration::from_secs(24 * 3600);

/// Maximum duration of a peer's lease, regardless of the announced one.
pub const LEASE_DURATION_MAX: Duration = Duration::from_secs(120);

/// How long a node that shuts down waits for its peers to learn that it leaves. Alertmanager's
/// value.
pub const LEAVE_WAIT: Duration = Duration::from_secs(10);

/// Maximum concurrent receiver tests.
pub const RECEIVER_TESTS_MAX: usize = 16;
/// Timeout of each notification of a receiver test.
pub const RECEIVER_TEST_TIMEOUT: Duration = Duration::from_secs(10);

/// The same as [`REFUSED_LOGIN_PAUSE_MAX`]: the pause does not grow.
pub const REFUSED_LOGIN_PAUSE_MIN: Duration = REFUSED_LOGIN_PAUSE_MAX;
/// Cached tokens and login results of all accounts. Beyond it the cache is emptied, and only the
/// newest refresh tokens are kept, up to half this number.
pub(crate) const ACCOUNT_ENTRIES_MAX: usize = 8192;

/// Maximum entries in each list of groups or notifications in the response to a reload dry run.
pub const DRY_RUN_ITEMS_MAX: usize = 1000;

/// Maximum users in the web configuration, which is a hand-written file.
pub const WEB_USERS_MAX: usize = 1000;

/// The largest burst of a rate limit.
pub const WEB_RATE_BURST_MAX: u64 = 1_000_000;

/// Maximum verified basic auth passwords that are cached.
pub const WEB_PASSWORDS_CACHED_MAX: usize = 100;

/// Maximum basic auth passwords queued for verification, which is sequential; further requests get
/// status 503. At the usual bcrypt cost, the last one waits five seconds.
pub const WEB_PASSWORDS_QUEUED_MAX: usize = 64;

/// Minimum interval between reloads of the web configuration and the files that it references. Only
/// a request or a new connection triggers a reload.
pub const WEB_RELOAD_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum concurrent requests per HTTP/2 connection; further ones wait.
pub const HTTP2_STREAMS_MAX: u32 = 100;

/// The HTTP/2 flow-control window: bytes of bodies per connection that may arrive before being
/// read.
pub const HTTP2_WINDOW_BYTES: u32 = 256 << 10;

/// Maximum sockets that a service manager may pass by socket activation.
pub const ACTIVATED_SOCKETS_MAX: u32 = 64;

/// Maximum records in the decision log, which explanations are based on: about 150 bytes each.
pub const DECISION_LOG_RECORDS_MAX: usize = 4096;

/// Maximum alert groups on one page of the web UI.
pub const PAGE_GROUPS_MAX: usize = 30;

/// Maximum alerts of one group on one page, about 400 bytes each. The rest is paginated with the
/// same page size.
pub const PAGE_ALERTS_MAX: usize = 40;

/// Maximum bytes of a page's rows, which keeps the page below 150 kB with its layout and assets.
/// Groups are always shown, and their alerts as long as there is room.
pub const PAGE_LIST_BYTES_MAX: usize = 60_000;

/// Maximum alerts of a collapsed group on a page with several groups.
pub const PAGE_GROUP_ALERTS_MAX: usize = 10;

/// Maximum characters of a label name or value in lists.
pub const CHIP_TEXT_MAX: usize = 120;

/// Maximum bytes of the matcher that a label in a list links to; a longer one makes an unusable
/// URL.
pub const CHIP_LINK_MAX: usize = 600;

/// Maximum characters of an annotation in lists.
pub const ANNOTATION_TEXT_MAX: usize = 600;

/// Maximum rows in the history timeline.
pub const HISTORY_LANES_MAX: usize = 100;

/// Maximum silences on one page.
pub const PAGE_SILENCES_MAX: usize = 50;

/// Maximum alerts in a preview.
pub const PREVIEW_ALERTS_MAX: usize = 20;

/// Maximum completions offered while a user types a filter.
pub const COMPLETIONS_MAX: usize = 20;

/// Maximum routes in the diagram of the routing tree; more would be unreadable.
pub const DIAGRAM_ROUTES_MAX: usize = 500;

/// Maximum decisions shown for one alert.
pub const EXPLAINED_RECORDS_MAX: usize = 200;

/// Maximum spans queued for export; beyond that, the oldest are dropped. As in Alertmanager's
/// tracing library.
pub const SPANS_WAITING_MAX: usize = 2048;

/// Maximum spans per export; a full batch is sent immediately. As in Alertmanager's tracing
/// library.
pub const SPANS_PER_EXPORT_MAX: usize = 512;

/// How long spans are batched before they are exported. As in Alertmanager's tracing library.
pub const SPAN_WAIT: Duration = Duration::from_secs(5);

/// Maximum attempts to export a batch of spans while the collector is overloaded. The backoff
/// doubles from [`SPAN_WAIT`] and totals over a minute, as in Alertmanager's tracing library.
pub const SPAN_TRIES_MAX: u32 = 5;

/// How long a shutdown waits for pending spans to be exported. Alertmanager's value.
pub const SPAN_DRAIN: Duration = Duration::from_secs(5);

/// How long a receiver is retried before its fallback is notified, unless `on_failure` sets it.
pub const FALLBACK_AFTER: Duration = Duration::from_secs(300);

/// Interval between digests to a fallback receiver. Alerts that become undeliverable in between are
/// batched into the next digest.
pub const FALLBACK_INTERVAL: Duration = Duration::from_secs(60);

/// Consecutive failed attempts after which a receiver counts as failing. An abandoned delivery has
/// that effect immediately.
pub const FAILING_ATTEMPTS: u32 = 3;

/// Maximum integrations with health metrics in a scrape. If there are more, unhealthy ones are
/// shown.
pub const HEALTH_SERIES_MAX: usize = 1000;

/// History records that are buffered before they are compressed and written, unless
/// [`HISTORY_WAIT`] passes first. Each alert of a notification counts as one.
pub const HISTORY_BUFFER_RECORDS: usize = 4096;
/// How long history is buffered before it is written. A crash loses that much history, and nothing
/// else.
pub const HISTORY_WAIT: Duration = Duration::from_secs(2);
/// Bytes after which a new history file is started, not counting its initial snapshot. A file with
/// a larger snapshot may grow by the size of that snapshot.
pub const HISTORY_FILE_BYTES: u64 = 8 << 20;
/// Maximum period covered by one history file, since expired history is deleted file by file.
pub const HISTORY_FILE_PERIOD: Duration = Duration::from_secs(86_400);
/// How long history writes pause after a failure, to leave disk space for more important data.
pub const HISTORY_PAUSE: Duration = Duration::from_secs(600);
/// Maximum alerts, and notification log entries, in the snapshot at the start of a history file. A
/// larger snapshot is omitted: it would take more space than the events.
pub const HISTORY_STATE_MAX: usize = 20_000;

/// Maximum history events per response; older ones are requested with `skip`.
pub const HISTORY_EVENTS_MAX: usize = 10_000;

/// Replay steps per batch: a few tenths of a second, so that notifications that wait for the same
/// CPU core can run in between.
pub const REPLAY_STOPS: usize = 4096;
/// Maximum bytes of history that a server reads for a what-if job. Decoded, they take many times as
/// much memory. A larger request is rejected.
pub const WHAT_IF_BYTES_MAX: u64 = 16 << 20;
/// Maximum estimated bytes of the groups under the what-if configuration. More fails the job.
pub(crate) const WHAT_IF_STATE_BYTES_MAX: usize = 64 << 20;
/// A replay may write this much history, plus [`WHAT_IF_OUTPUT_FACTOR`] times what was read. More
/// fails the job: an interval is probably mistyped.
pub(crate) const WHAT_IF_OUTPUT_BYTES: u64 = 2 << 20;
/// Bytes of history that a replay may write per byte read, on top of [`WHAT_IF_OUTPUT_BYTES`].
pub(crate) const WHAT_IF_OUTPUT_FACTOR: u64 = 8;
/// Timeout of a what-if job.
pub const WHAT_IF_TIME: Duration = Duration::from_secs(600);
/// Maximum differences listed in a what-if result.
pub const WHAT_IF_ITEMS_MAX: usize = 1000;

/// How far the forecast of an alert looks ahead.
pub const FORECAST_HORIZON: Duration = Duration::from_secs(86_400);
/// The maximum number of notifications in each list of a forecast.
pub const FORECAST_ITEMS_MAX: usize = 100;
/// The maximum number of timer events that a forecast simulates per group.
pub const FORECAST_STOPS: usize = 2000;
/// The maximum number of alerts in the groups of a forecast. Beyond it, nothing is predicted.
pub const FORECAST_ALERTS_MAX: usize = 20_000;

/// Tolerance for times when two runs are compared, which allows for request latency.
pub const REPLAY_TOLERANCE: Duration = Duration::from_secs(5);

// Released names, which new code does not use.
#[deprecated(note = "renamed")]
#[doc(hidden)]
pub use self::{
    ACTIVATED_SOCKETS_MAX as HANDED_SOCKETS_MAX, DECISION_LOG_RECORDS_MAX as TRAIL_RECORDS_MAX,
    DIAGRAM_ROUTES_MAX as PICTURE_ROUTES_MAX, DRY_RUN_ITEMS_MAX as REHEARSAL_ITEMS_MAX,
    FALLBACK_AFTER as STAND_IN_AFTER, FALLBACK_INTERVAL as STAND_IN_INTERVAL,
    FILE_READ_TIMEOUT as FILE_PATIENCE, FORECAST_HORIZON as FORECAST_SPAN,
    HEAD_GRACE as HEAD_PATIENCE, HISTORY_BUFFER_RECORDS as HISTORY_NOTES,
    HISTORY_FILE_PERIOD as HISTORY_FILE_LASTS, INTENT_TIMEOUT as INTENT_PATIENCE,
    JOURNAL_TIMEOUT as JOURNAL_PATIENCE, LEASE_DELAY as CLAIM_DELAY,
    LEASE_DURATION_MAX as CLAIM_LIFE_MAX, LEASE_HOLDERS_MAX as CLAIMANTS_MAX,
    LEASE_PAUSE as CLAIM_PAUSE, LEASES_MAX as CLAIMS_MAX, LINT_PAIRS_MAX as ADVICE_PAIRS_MAX,
    RECEIVER_TEST_TIMEOUT as DRILL_TIME, RECEIVER_TESTS_MAX as DRILLS_MAX,
    RENEWABLE_EXPIRY_MAX as END_SAID_AHEAD, REPLAY_TOLERANCE as SAME_TIME,
    RESPONSE_CHUNK_BYTES as ANSWER_PIECE_BYTES, RESPONSE_DRAIN_MAX as ANSWER_DRAIN_MAX,
    RESPONSE_TURN_CHUNKS as ANSWER_TURN_PIECES, TASK_BATCH_SIZE as CHORE_HELPING,
    UNCONFIRMED_DEPARTED_MAX as DOUBTS_GONE_MAX, WEB_PASSWORDS_CACHED_MAX as WEB_PROOFS_MAX,
    WEB_PASSWORDS_QUEUED_MAX as WEB_PROOFS_OPEN_MAX, WEB_RELOAD_INTERVAL as WEB_LOOK_INTERVAL,
};
