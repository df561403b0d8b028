//! Every bound of the product, with the reason for its size and what happens at it.

mod events;

use core::time::Duration;

pub use self::events::*;

/// Most words of a command line, those from `@file` arguments included. A file that names itself
/// would expand without end; parsing fails at the bound.
pub const CLI_ARGUMENTS_MAX: usize = 10_000;

/// How long a reason for refusing alerts is not logged again. Prometheus resends every minute.
pub const REFUSAL_LOG_WINDOW: Duration = Duration::from_secs(60);

/// Different reasons for refusing alerts that are logged per [`REFUSAL_LOG_WINDOW`]. Further ones
/// are only counted.
pub const REFUSAL_LOG_LINES_MAX: usize = 10;

/// Bytes of a logged reason for refusing alerts, and of the sender's name. The rest is cut.
pub const REFUSAL_LOG_BYTES_MAX: usize = 512;

/// The longest text, in bytes, that the matcher parsers read; a longer one is an error. Far above
/// what people write, and low enough that one request cannot keep the node parsing.
pub const MATCHERS_BYTES: usize = REGEX_NAMES_BYTES_MAX + 4096;

/// Most values of one metric label whose values clients choose (alert names, group keys). A scrape
/// stays below a few megabytes; what comes beyond is counted under one shared value.
pub const METRIC_LABEL_VALUES_MAX: usize = 10_000;

/// Bytes of a body of `POST /api/v2/alerts`. Prometheus posts 64 to 256 alerts at once, a few
/// hundred kilobytes; beyond the limit the answer is 413.
pub const ALERTS_BODY_MAX: usize = 32 << 20;

/// Alerts of one request. The owner of the node takes them in one go, at about a microsecond each;
/// beyond the limit the answer is 413.
pub const ALERTS_PER_POST_MAX: usize = 50_000;

/// Labels, and annotations, of one posted alert or silence. Looking a label up takes time that
/// follows their number; an alert with more is refused.
pub const LABELS_PER_ALERT_MAX: usize = 1000;

/// Bytes of a body of `POST /api/v2/silences`; beyond the limit the answer is 413.
pub const SILENCE_BODY_MAX: usize = 1 << 20;

/// Silences of one request that brings many. The owner of the node takes them in one go, at some
/// microseconds each; beyond the limit the answer is 413.
pub const SILENCES_PER_POST_MAX: usize = 10_000;

/// Bytes of a body that brings many silences: several such requests fit into what may wait for the
/// disk ([`JOURNAL_PENDING_BYTES_MAX`]). Beyond the limit the answer is 413.
pub const SILENCES_BODY_MAX: usize = 8 << 20;

/// Matchers of one posted silence; one with more is refused.
pub const MATCHERS_PER_SILENCE_MAX: usize = 1000;

/// Bytes of a body that nobody looks at, as one sent with GET; beyond the limit the answer is 413.
pub const OTHER_BODY_MAX: usize = 64 << 10;

/// Nesting of a JSON body. What is asked for is four levels deep; a deeper body is refused before
/// it can exhaust the stack.
pub const JSON_DEPTH_MAX: usize = 64;

/// Matchers in one parameter of a GET request; one with more is refused.
pub const FILTERS_MAX: usize = 100;

// Configuration. The bounds keep a hostile or broken file from taking the memory of the process
// that reloads it; at each of them the file is refused and the running configuration stays.

/// Bytes of a configuration file. A file of 20,000 routes has under 3 MB.
pub const CONFIG_BYTES_MAX: usize = 16 << 20;
/// Levels of nested lists and maps in a configuration, aliases followed. The deepest sensible
/// routing trees use two levels a route and stay below ten routes.
pub const CONFIG_DEPTH_MAX: usize = 256;
/// Values in a configuration as written. Above what real files of the greatest size hold.
pub const CONFIG_NODES_MAX: usize = 2_000_000;
/// Values that aliases and merge keys may add to a configuration: stops files that double
/// themselves from line to line.
pub const CONFIG_ALIAS_NODES_MAX: usize = 250_000;
/// Problems shown for one configuration; the rest is counted.
pub const CONFIG_PROBLEMS_MAX: usize = 100;

/// Longest regular expression in bytes, lists of names aside. The parse of this many bytes stays
/// within tens of milliseconds. Longer ones are refused.
pub const REGEX_BYTES_MAX: usize = 256 << 10;

/// Longest list of names (`a|b|…`) that is taken for a regular expression, in bytes: some 40,000
/// names of hosts. It needs no engine, and about as much memory as the text.
pub const REGEX_NAMES_BYTES_MAX: usize = 2 << 20;

/// How much of a wrong regular expression is shown.
pub const REGEX_SHOWN_BYTES_MAX: usize = 1024;

/// Longest value in a line of the log, in bytes. The keys of groups hold the matchers of their
/// routes, and people list thousands of hosts there.
pub const LOG_VALUE_BYTES_MAX: usize = 4096;

/// Deepest nesting of a regular expression, as in Go. Deeper ones are refused.
pub const REGEX_DEPTH_MAX: u32 = 1000;

/// Deepest nesting of a regular expression that has to run in the engine. Its compiler calls itself
/// for each level: this many take 0.2 MB of stack, 1.6 MB without optimization, and threads have
/// 2 MB. Deeper ones are refused, which Go would accept up to its own bound above.
pub const REGEX_ENGINE_DEPTH_MAX: u32 = 128;

/// Largest repeat count of a regular expression, alone or as the product of nested ones, as in Go.
pub const REGEX_REPEAT_MAX: u32 = 1000;

/// Budget for the character classes of one regular expression, counted in ranges: about 700 times
/// `\pL`, 4 MB. An expression that needs more is refused.
pub const REGEX_CLASS_RANGES_MAX: usize = 500_000;

/// Memory one compiled regular expression may take for its automaton, in bytes. It allows some
/// hundred thousand states; an expression that needs more is refused.
pub const REGEX_NFA_BYTES_MAX: usize = 10 << 20;

/// Most literals that a regular expression is compared with directly; with more it runs in the
/// engine, where the cost no longer grows with their number.
pub const REGEX_WORDS_MAX: usize = 1024;

/// Most bytes of all those literals together, for the same reason.
pub const REGEX_WORD_BYTES_MAX: usize = 64 << 10;

/// Most literals a regular expression offers to an index; with more it counts as a pattern, since
/// every literal costs an index entry.
pub const REGEX_LITERALS_MAX: usize = 64;

/// Longest literal prefix in bytes that is worked out for a regular expression; a longer one is
/// cut, which only makes an index a little less selective.
pub const REGEX_PREFIX_BYTES_MAX: usize = 256;

/// Bytes of a receiver's answer that are kept for its error text and classification; the rest is
/// read and dropped, so that the connection can be used again.
pub const ANSWER_BYTES_MAX: usize = 64 * 1024;

/// Deliveries of one integration that may be under way at once; further ones wait in line. Enough
/// to hide a receiver's latency, few enough that a hanging one cannot take every connection.
pub const INTEGRATION_SENDS_MAX: usize = 64;

/// See [`INTEGRATION_SENDS_MAX`].
#[deprecated(note = "places belong to an integration: `INTEGRATION_SENDS_MAX`")]
pub const RECEIVER_SENDS_MAX: usize = INTEGRATION_SENDS_MAX;

/// Deliveries of all integrations that may be under way at once, besides the one that each of them
/// may always have. What is free of them is the most that one integration may hold, so that several
/// hanging ones still leave room for the others; each costs a connection, and a thread in
/// `campana-std`.
pub const SENDS_MAX: usize = 256;

/// Deliveries that kept their queue position between flushes in 0.2.
#[deprecated(note = "the node does not use it")]
pub const UNHEARD_MAX: usize = 100_000;

/// Bytes of a receiver's answer that an error text shows; the rest is replaced by an ellipsis. An
/// answer explains itself at its start, and the text is kept per delivery and printed.
pub const ERROR_DETAIL_BYTES_MAX: usize = 1024;

/// The largest `Retry-After` that is read from a response. Deliveries wait for a minute at most.
pub const RETRY_AFTER_MAX: Duration = Duration::from_secs(600);

/// Alerts that one line of the `log` integration shows; the line says how many more there are.
pub const LOG_ALERTS_MAX: usize = 10;

/// Bytes of one alert's labels that a line of the `log` integration shows; the rest is replaced by
/// an ellipsis.
pub const LOG_LABELS_BYTES_MAX: usize = 512;

/// Inputs from clients that may wait for the owner of the node; further clients wait for room. At
/// the owner's pace this is a few milliseconds of work, and memory for as many decoded requests.
pub const MAILBOX_MAX: usize = 1024;

/// Pairs of routes with the same parent that advice on a configuration compares; what comes after
/// them gets no advice on being reached. Enough for 600 routes side by side.
pub const ADVICE_PAIRS_MAX: usize = 200_000;

/// Bytes of a file that a receiver or the configuration names; a larger one is an error. Fits the
/// largest configuration.
pub const FILE_BYTES_MAX: usize = CONFIG_BYTES_MAX;

/// How long reading a file may take, as on a file server that is gone, until further readings of it
/// are errors at once. Each that hangs takes a thread, and those that come at every flush would
/// take all there are.
pub const FILE_PATIENCE: Duration = Duration::from_secs(10);

/// Connections of clients that may be open at once. At the limit the one that idled longest gives
/// way to a new client; if requests are under way on all of them, the new one is closed at once.
/// Above what a large installation has, and at most some hundred megabytes of buffers. Where the
/// process may open few files, a share of those is the limit; see [`CONNECTIONS_SHARE`].
pub const CONNECTIONS_MAX: usize = 8192;

/// The part of the files the process may open that connections of clients may take, in percent;
/// the rest is for receivers and files, so that a flood of clients cannot stop notifications.
pub const CONNECTIONS_SHARE: usize = 70;

/// Connections beyond the limit that have given way and are not closed yet, in percent of it: a
/// client of HTTP/2 is told first. While there are more, new clients are closed at once.
pub const CONNECTIONS_LEAVING_SHARE: usize = 5;

/// Connections that wait in the kernel to be accepted; further ones are retried by their clients.
pub const ACCEPT_BACKLOG: i32 = 1024;

/// How long accepting pauses when the system has no descriptors or memory left, so that the log
/// and a processor are not flooded meanwhile.
pub const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Bytes of a request's head; a larger one is refused with 431. Browsers and proxies stay below.
pub const HEADER_BYTES_MAX: usize = 64 * 1024;

/// Header lines of a request; more are refused with 431. What hyper takes by default.
pub const HEADERS_MAX: usize = 100;

/// How long a client may take to send a request's head before the connection is closed.
pub const HEADER_WAIT: Duration = Duration::from_secs(10);

/// How long the head of a request may take before its connection may give way to a new client, if
/// none is idle. Heads arrive in one piece, and only who sends byte by byte takes longer.
pub const HEAD_PATIENCE: Duration = Duration::from_secs(1);

/// How long a connection may stay idle between requests. Prometheus keeps its side for five minutes
/// and does not repeat a post that meets the end of a connection, so this side must keep it longer.
pub const IDLE_WAIT: Duration = Duration::from_secs(360);

/// How long a client of HTTP/2 has to close an idle connection after it was told that the server
/// takes no more requests on it.
pub const LEAVE_NOTICE: Duration = Duration::from_secs(1);

/// How long a client may take to send a request's body before the connection is closed.
pub const BODY_WAIT: Duration = Duration::from_secs(30);

/// How long a client may leave an answer untouched before the connection is closed.
pub const WRITE_WAIT: Duration = Duration::from_secs(30);

/// Bytes of an answer that are written at once, if it is a list; then they are sent. Few enough to
/// stay in the processor's cache from the writer to the socket, and enough to make the change
/// between the two cheap.
pub const ANSWER_PIECE_BYTES: usize = 64 * 1024;

/// Pieces of an answer that a thread with several connections writes before it looks after the
/// others: half a millisecond.
pub const ANSWER_TURN_PIECES: usize = 8;

/// How long what is left of a refused body is still read, so that the client sees the answer
/// instead of a broken connection.
pub const REFUSED_BODY_WAIT: Duration = Duration::from_millis(500);

/// Bodies above this many bytes count as large: they are decoded where long computations run.
pub const LARGE_BODY_BYTES: usize = 64 * 1024;

/// As many bytes are set aside for a body before its first ones come: a post of 64 usual alerts.
pub const USUAL_BODY_BYTES: usize = 64 * 1024;

/// Large bodies held at once; further ones wait before they are read. Bounds the memory that
/// requests can take together.
pub const LARGE_BODIES_MAX: usize = 8;

/// Bytes of a receiver's answer that are read at all; the connection to a receiver that sends more
/// is closed.
pub const ANSWER_DRAIN_MAX: usize = 256 * 1024;

/// Redirects followed for one request; one more is an error.
pub const REDIRECTS_MAX: usize = 10;

/// How long the GET that follows a 303 may take. It only looks for a login page, so the request
/// counts as delivered after this time.
pub(crate) const SEE_OTHER_WAIT: Duration = Duration::from_secs(5);

/// Bytes of a proxy's answer to `CONNECT` at most; it holds nothing of use but its first line. A
/// longer one counts as a refusal.
pub const PROXY_HEAD_BYTES_MAX: usize = 16 * 1024;

/// How long one address of a receiver may take to accept a connection, and TLS to be agreed.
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

/// Idle connections to receivers that are kept for further notifications; the oldest are closed.
pub const IDLE_SENDS_MAX: usize = 128;

/// How long an idle connection to a receiver is kept.
pub const IDLE_SEND_AGE: Duration = Duration::from_secs(300);

/// Inputs taken in one turn of the loop. At about a microsecond per refreshed alert and 64 alerts
/// per request they take a millisecond, so that timers stay close to their time, and nobody
/// waits long for an answer that leaves at the end of the turn.
pub const INPUTS_PER_TURN_MAX: usize = 16;

/// Light pieces of work that the owner runs itself in one turn: at 10 to 20 microseconds each it
/// keeps inputs waiting for a millisecond at most.
pub const LIGHT_WORK_PER_TURN_MAX: usize = 64;

/// The most alerts, and bytes of their labels and annotations, that a light notification has.
pub const LIGHT_ALERTS_MAX: usize = 16;
/// See [`LIGHT_ALERTS_MAX`].
pub const LIGHT_ALERT_BYTES_MAX: usize = 16 << 10;

/// The longest answer of a receiver that is read in passing.
pub const LIGHT_ANSWER_BYTES_MAX: usize = 16 << 10;

/// Things that a chore looks at in one call, as alerts that may be forgotten. At two microseconds
/// for one that is, a helping takes half a millisecond; the rest makes the deadline "now".
pub const CHORE_HELPING: usize = 256;

/// Groups flushed in one call. What is left over makes the deadline "now", so that inputs get
/// their turn between two helpings of a burst.
pub const FLUSHES_PER_CALL_MAX: usize = 8;

/// How soon a checkpoint is tried again after it could not be written, as on a full disk. Nothing
/// is lost in memory meanwhile; each failure is an error in the log.
pub const CHECKPOINT_RETRY: Duration = Duration::from_secs(10);

/// Time between two syncs of what need not be synced at once. What a host loses when its power
/// fails; the same as databases lose that are told to sync every second.
pub const JOURNAL_SYNC_INTERVAL: Duration = Duration::from_secs(1);

/// How long the disk may take for one append before the journal counts as broken, so that replies
/// do not wait for ever for a disk that hangs.
pub const JOURNAL_PATIENCE: Duration = Duration::from_secs(10);

/// How long a post of alerts waits for the disk before it gets status 503. Senders post one batch
/// after the other, so a longer wait would hold back their next alerts. With the time to handle the
/// request, it stays below one second.
pub(crate) const POST_DISK_WAIT: Duration = Duration::from_millis(900);

/// The same while the disk is known to be slow: enough for a disk that has recovered.
pub(crate) const POST_SLOW_DISK_WAIT: Duration = Duration::from_millis(50);

/// How long a notification waits until what it is about to say is written. A write takes less than
/// a millisecond; where the disk hangs, the page matters more than the record of it.
pub const INTENT_PATIENCE: Duration = Duration::from_millis(100);

/// How soon a checkpoint is begun after an append failed: what was gathered is not on disk, and
/// only a checkpoint brings the journal back.
pub const JOURNAL_RETRY: Duration = Duration::from_secs(1);

/// Bytes of changes that may gather while the disk is busy; beyond, the journal counts as broken
/// until a checkpoint, which is smaller than as many changes, has been written.
pub const JOURNAL_PENDING_BYTES_MAX: usize = 64 << 20;

/// Bytes of changes that are written without waiting for the next sync: what gathers in a second of
/// much work would take the owner of the node milliseconds to hand over.
pub const JOURNAL_APPEND_BYTES: usize = 256 << 10;

/// Repeated alerts that are written without waiting for the next sync, for the same reason: each
/// takes a tenth of a microsecond, and half a million may come in a second.
pub const JOURNAL_REPETITIONS: usize = 4096;

/// Bytes of the buffer for changes that are kept between two appends.
pub const JOURNAL_BUFFER_BYTES_KEPT: usize = 256 << 10;

/// How many times the length of a file is read at most in search of a good block after a bad one.
pub const JOURNAL_SCAN_FACTOR: usize = 64;

/// How long a shutdown waits for notifications under way before it gives them up. Alertmanager's
/// budget for the same.
pub const SHUTDOWN_GRACE: Duration = Duration::from_secs(5);

/// The least time a flush has for its notifications, whatever its group interval. Alertmanager's
/// value.
pub const FLUSH_TIME_MIN: Duration = Duration::from_secs(10);

/// The least time that a first attempt had before its flush ended.
#[deprecated(note = "a first attempt has `FLUSH_TIME_MIN`, however long it waited")]
pub const FIRST_ATTEMPT_TIME_MIN: Duration = Duration::from_secs(2);

/// The furthest ahead that the sender of an alert puts an end which it means to put off again.
/// Prometheus repeats itself every minute, or every evaluation, and puts the end four times as far
/// ahead. An end that is further away was meant.
pub const END_SAID_AHEAD: Duration = Duration::from_secs(3600);

/// How long after a start an alert may go on at most whose end nobody said, but that lapsed while
/// the program was away.
pub const END_GRACE_MAX: Duration = Duration::from_secs(15 * 60);

/// How long 0.2 waited for a restored alert to be posted again.
#[deprecated(note = "the node does not use it")]
pub const RESEND_MAX: Duration = Duration::from_secs(60);

/// What 0.2 added to that wait.
#[deprecated(note = "the node does not use it")]
pub const RESEND_SLACK: Duration = Duration::from_secs(15);

/// Bytes of bodies that the threaded runtime holds for clients at once; further requests are
/// refused with 503, and further answers are streamed.
pub const BODIES_BYTES_MAX: usize = 64 << 20;

/// Connections of clients that the threaded runtime keeps open at once, each of which costs it a
/// small thread. At the limit it does as [`CONNECTIONS_MAX`] says.
pub const THREADED_CONNECTIONS_MAX: usize = 256;

/// Threads of one kind that may wait for others at once: in the threaded runtime for receivers and
/// for files, in the other one for name servers. Each exchange has its own while it lasts, so that
/// none waits for another. Core never has as many under way: [`SENDS_MAX`] and one for each
/// integration beyond, and those that were given up go on until their deadline. Only a fault could
/// reach this; then further ones wait in line.
pub const SENDERS_MAX: usize = 4096;

// Gossip. Whoever can reach the cluster port can send anything there; these bounds keep one packet
// or stream from costing more memory than the largest honest one. What is beyond is refused, and
// the packet or the stream is dropped.

/// Bytes of a packet that campana sends, the checksum not counted, as in Alertmanager; fits the
/// usual 1500 of an Ethernet frame.
pub const GOSSIP_PACKET_BYTES: usize = 1400;

/// Bytes that may come out of one received packet, all layers of compression added up. Peers pack
/// [`GOSSIP_PACKET_BYTES`] at most, so this only stops bombs.
pub const GOSSIP_UNPACKED_BYTES_MAX: usize = 256 << 10;

/// Layers of compounds and compression in one packet. Peers use two.
pub const GOSSIP_NESTING_MAX: u32 = 4;

/// Bytes of a member's name. Above any host name.
pub const GOSSIP_NAME_BYTES_MAX: usize = 1024;

/// Bytes of a member's metadata: memberlist's own bound.
pub const GOSSIP_META_BYTES_MAX: usize = 512;

/// Bytes of one structure on a stream, as a member or a header; fits the longest name and metadata
/// and fields that we do not know.
pub const GOSSIP_STRUCT_BYTES_MAX: usize = 8 << 10;

/// Bytes of an error text on a stream; a longer one is refused.
pub const GOSSIP_ERROR_BYTES_MAX: usize = 4 << 10;

/// Members in one exchange of state. Far above a cluster of alert managers; memberlist itself
/// allows a million.
pub const GOSSIP_NODES_MAX: usize = 10_000;

/// Bytes of the application's state that a peer may give in one exchange, and of one user message
/// on a stream. Alertmanagers but 0.34 give all they have at once: this is what 200,000 silences of
/// theirs take. A larger state is refused, and this node says that it misses one.
pub const GOSSIP_STATE_BYTES_MAX: usize = 256 << 20;

/// Bytes of records that this node gives in one exchange to a peer that takes them all at once; the
/// rest follows in pieces. Alertmanager 0.34 refuses more than 20 MiB.
pub const GOSSIP_STATE_SENT_MAX: usize = 16 << 20;

/// Bytes of records in one piece of a state, between members that ask for the next one. Large
/// enough that a piece costs more than asking for it, and small enough for a slow line.
pub const GOSSIP_PIECE_BYTES: usize = 2 << 20;

/// For each piece both sides look at all their records. So a piece has this many bytes for each
/// record of the state where that is more, up to [`GOSSIP_PIECE_BYTES_MAX`].
pub const GOSSIP_PIECE_BYTES_PER_RECORD: usize = 8;

/// Bytes of records in a piece of the largest states: at 10 Mbit/s it arrives within the usual
/// timeout of a stream.
pub const GOSSIP_PIECE_BYTES_MAX: usize = 8 << 20;

/// Sums by which members compare their records, 8 bytes each. Beyond a million records more of them
/// share one, and more travel for each that is missing.
pub const GOSSIP_SUMS_MAX: usize = 1 << 16;

/// How long a node that joins may wait in all for the state of the others, however well it arrives,
/// before it notifies without. A gigabyte takes two minutes on a usual network.
pub const GOSSIP_STATE_WAIT_MAX: Duration = Duration::from_secs(600);

/// Names whose two addresses are probed at once. Further announcements are ignored; the member
/// repeats its own with the next full exchange.
pub(crate) const GOSSIP_ADDRESS_CHECKS_MAX: usize = 16;

/// Members that are brought pieces of a state at once; others wait for their turn.
pub const GOSSIP_FEEDS_MAX: usize = 4;

/// Bytes that may come out of a compressed stream: the state, and the members beside it.
pub const GOSSIP_STREAM_BYTES_MAX: usize = GOSSIP_STATE_BYTES_MAX + (4 << 20);

/// As many bytes may come out of a compressed stream however few go in; above, at most
/// [`GOSSIP_UNPACKED_FACTOR_MAX`] times what goes in. Who sends a bomb has to pay for it.
pub const GOSSIP_UNPACKED_FREE_BYTES: usize = 24 << 20;

/// See [`GOSSIP_UNPACKED_FREE_BYTES`]. Records shrink far less, even with the same texts, since
/// each has a name of its own.
pub const GOSSIP_UNPACKED_FACTOR_MAX: usize = 64;

/// Bytes of a compressed stream. The compression can grow what it packs by a half.
pub const GOSSIP_PACKED_BYTES_MAX: usize = GOSSIP_STREAM_BYTES_MAX / 2 * 3;

/// Bytes of unfinished streams from peers that are held at once, all together: two of the largest.
/// The stream that would exceed it is closed.
pub const GOSSIP_HELD_BYTES_MAX: usize = 2 * GOSSIP_PACKED_BYTES_MAX;

/// Bytes of one frame of the TLS transport. A frame holds one packet; the rest is names.
pub const GOSSIP_FRAME_BYTES_MAX: usize = 128 << 10;

/// Bytes of one record of a peer's state or a state file, as in Alertmanager; a larger one is
/// refused.
pub const MESH_RECORD_BYTES_MAX: usize = 4 << 20;

/// Matchers, annotations and the like that one such record may have: an empty one takes two bytes
/// on the wire and many times that in memory.
pub const MESH_ITEMS_MAX: usize = 50_000;

/// Members of the gossip cluster, the dead not yet forgotten included. Strangers beyond are not
/// believed; as many as fit in one full exchange.
pub const GOSSIP_MEMBERS_MAX: usize = GOSSIP_NODES_MAX;

/// Missing peers that are remembered and tried again; beyond, the one missing longest is forgotten.
/// Bounds what a stranger that comes and goes for ever can leave behind.
pub const GOSSIP_FAILED_PEERS_MAX: usize = 1024;

/// Pings relayed for others at once; further requests are dropped, and the asking member counts the
/// missing word against itself. Three a second and member is the most that healthy members ask.
pub const GOSSIP_RELAYS_MAX: usize = 4096;

/// Members of a cluster up to which every member is told each record directly, as most clusters of
/// alert managers are; above, a few at random are, and pass it on.
pub const GOSSIP_TELLS_ALL_MAX: usize = 8;

/// Records that wait to be gossiped in packets. The queue is cut to it every 15 minutes, as
/// Alertmanager does; records of others beyond it are not passed on, and arrive by full exchange.
pub const GOSSIP_QUEUE_MAX: usize = 4096;

/// Records of a full exchange that are passed on; what the other members still miss beyond that
/// they get by their own exchanges. Keeps a joining node from repeating all it learned.
pub const GOSSIP_FULL_STATE_RELAYS_MAX: usize = 128;

/// Bytes of records that wait to go to members by stream, for each key; beyond, the oldest are
/// dropped and arrive by full exchange. A storm of 50,000 notifications fits.
pub const GOSSIP_BULK_BYTES_MAX: usize = 16 << 20;

/// Bytes of records in one stream; what is more waits for the next. Far below what any receiver
/// takes (20 MiB), and large enough that a storm of 5,000 notifications fits in one.
pub const GOSSIP_BULK_MESSAGE_BYTES: usize = 1 << 20;

/// Streams of records open at once; members beyond wait for their turn.
pub const GOSSIP_BULK_STREAMS_MAX: usize = 64;

/// Full exchanges that this node has open at once; further peers wait to be called.
pub const GOSSIP_DIALS_MAX: usize = 16;

/// Streams of gossip that peers may have open at once; further ones are closed at once.
pub const GOSSIP_STREAMS_MAX: usize = 512;

/// Full exchanges that are answered at once, as in memberlist; further ones are closed.
pub const GOSSIP_ANSWERS_MAX: usize = 128;

/// Topics of gossip that were told to the log in the last minutes and are not told again; what
/// comes beyond is only counted.
pub const GOSSIP_NAMES_TOLD_MAX: usize = 256;

/// Connections that carry gossip packets with TLS, in each direction, as in Alertmanager. Of more
/// peers the one not written to for longest loses its connection.
pub const GOSSIP_PIPES_MAX: usize = 1024;

/// Packets that wait for such a connection to open; further ones are dropped, as UDP may.
pub const GOSSIP_PIPE_PACKETS_MAX: usize = 64;

/// Packets and pieces of streams from peers that may wait for the owner of the node. Further
/// packets are lost, further pieces wait; room of their own keeps clients from drowning the peers'
/// probes.
pub const GOSSIP_MAILBOX_MAX: usize = 1024;

/// Writes that wait for one stream of gossip. A full exchange is one or two of them, and what
/// waited for a connection to open comes all at once; a peer that lets more wait does not read.
pub const GOSSIP_WRITES_MAX: usize = 4 * GOSSIP_PIPE_PACKETS_MAX;

/// Sockets of streams that peers opened, those included that the node has closed and that the peer
/// has not.
pub const GOSSIP_SOCKETS_MAX: usize = 2 * GOSSIP_STREAMS_MAX + GOSSIP_PIPES_MAX;

/// How long a closed stream waits for the peer to close it too: resetting it at once could cost the
/// peer what it has not read yet.
pub const GOSSIP_LINGER: Duration = Duration::from_secs(1);

/// Bytes of a peer's message, or of the records in it, that are decoded at once; more are decoded
/// elsewhere, so that a large state does not hold up the node.
pub const GOSSIP_INLINE_BYTES_MAX: usize = 16 << 10;

/// Claims of peers that are kept; beyond it new ones are not heard, which costs at most a
/// notification sent twice.
pub const CLAIMS_MAX: usize = 100_000;

/// Peers whose claims to one delivery are kept; of more than a few only the first matter.
pub const CLAIMANTS_MAX: usize = 32;

/// When the first in line claims a delivery that has not ended: most end before, and cost nothing.
pub const CLAIM_DELAY: Duration = Duration::from_millis(100);

/// How long everybody else waits between a claim and the first attempt: long enough that what the
/// first in line began before it heard the claim is heard here, which takes [`CLAIM_DELAY`] and two
/// gossip ticks of 200 ms on a network that is not worse than slow.
pub const CLAIM_PAUSE: Duration = Duration::from_secs(1);

/// Of how many alerts that have left a group its record remembers that the receiver may believe
/// they fire, 17 bytes each. Beyond, one that comes back and ends at once may be taken for never
/// told.
pub const DOUBTS_GONE_MAX: usize = 256;

/// How far a peer's clock may be ahead for its timestamps to be compared with ours; beyond, its
/// news counts, and what came before or after it is not known.
pub const CLOCK_SKEW_MAX: Duration = Duration::from_secs(60);

/// The least head start that a peer has to notify, whatever `--cluster.peer-timeout` says: its word
/// that it notified has to arrive within it.
pub const PEER_TIMEOUT_MIN: Duration = Duration::from_millis(200);

/// Time between two checkpoints where `--data.maintenance-interval` is zero, as without the flag.
pub const MAINTENANCE_INTERVAL: Duration = Duration::from_secs(15 * 60);

/// What is kept, and how long, where `--data.retention` is zero.
pub const RETENTION_OF_ZERO: Duration = Duration::from_secs(24 * 3600);

/// The longest a peer's claim counts, whatever it says.
pub const CLAIM_LIFE_MAX: Duration = Duration::from_secs(120);

/// How long a node that ends waits for its peers to learn that it leaves. Alertmanager's value.
pub const LEAVE_WAIT: Duration = Duration::from_secs(10);

// Templates. Users write them, and a mistake in one must not stop the process; each bound makes the
// rendering, or the loading, fail with an error that names it.

/// Bytes of one source of templates. The default templates together are 30 kilobytes.
pub const TEMPLATE_BYTES_MAX: usize = 4 << 20;

/// Blocks and parentheses nested in a template's text, `else if` counting as one. Reading them
/// recurses.
pub const TEMPLATE_NESTING_MAX: usize = 200;

/// Templates, blocks and parentheses nested in each other while a template runs, which recurses.
/// Go's own bound of 100000 relies on stacks that grow.
pub const TEMPLATE_DEPTH_MAX: usize = 400;

/// Steps of one rendering: a notification about 10000 alerts with 50 labels each takes about two
/// million.
pub const TEMPLATE_STEPS_MAX: u64 = 10_000_000;

/// Steps of one label of a route, which is rendered on the node's own thread: some milliseconds.
/// The label is left out.
pub const ROUTE_LABEL_STEPS_MAX: u64 = 20_000;

/// Bytes of one label of a route. A label over it is left out.
pub const ROUTE_LABEL_BYTES_MAX: usize = 16 * 1024;

/// Labels of a route that may wait for one another. The one beyond is left out.
pub const ROUTE_LABEL_DEPTH_MAX: usize = 8;

/// Bytes of one rendering, and of any text on the way to it. The largest thing an integration takes
/// is a mail of some megabytes.
pub const TEMPLATE_OUTPUT_MAX: usize = 16 << 20;

/// Flaws that are told of one text; who mends these finds the others at the next load.
pub const TEMPLATE_FLAWS_MAX: usize = 10;

/// Bytes of the plain facts that stand for a text whose template failed, and of those that stand
/// for one beside the message, such as a footer. They are to be read at a glance; the rest is cut.
pub const FACTS_BYTES_MAX: usize = 4000;
/// See [`FACTS_BYTES_MAX`].
pub const FACTS_ASIDE_BYTES_MAX: usize = 200;

/// Alerts that the plain facts name one by one; dots stand for the others.
pub const FACTS_ALERTS_MAX: usize = 10;

/// Bytes of one alert's summary in the plain facts; the rest is cut.
pub const FACTS_SAYING_BYTES_MAX: usize = 300;

/// Nesting of the lists and maps that a template builds. Printing and dropping them recurses.
pub const TEMPLATE_VALUE_DEPTH_MAX: u16 = 100;

/// How many tests of receivers may be under way at once, and how long each of their notifications
/// may take.
pub const DRILLS_MAX: usize = 16;
/// See [`DRILLS_MAX`].
pub const DRILL_TIME: Duration = Duration::from_secs(10);

/// The same as [`REFUSED_LOGIN_PAUSE_MAX`]: the pause does not grow.
pub const REFUSED_LOGIN_PAUSE_MIN: Duration = REFUSED_LOGIN_PAUSE_MAX;
/// The pause after a mail server refused a login. Servers lock accounts after some wrong passwords,
/// and a longer pause would delay mail once the account works again.
pub const REFUSED_LOGIN_PAUSE_MAX: Duration = Duration::from_secs(60);

/// How long an attempt waits for another one that tests the login of the same mail account or
/// fetches its access token. Then it proceeds, so that a hanging connection does not hold it up.
pub(crate) const ACCOUNT_WAIT_MAX: Duration = Duration::from_secs(5);
/// As [`ACCOUNT_WAIT_MAX`], for a request with a refresh token. It is longer, since a server may
/// revoke a refresh token that is used twice.
pub(crate) const REFRESH_WAIT_MAX: Duration = Duration::from_secs(30);
/// How long a rotated refresh token is kept without another rotation. It outlives its receiver, so
/// that a configuration can be rolled back.
pub(crate) const REFRESH_TOKEN_RETENTION: Duration = Duration::from_secs(5 * 365 * 24 * 3600);
/// Cached tokens and login results of all accounts. Beyond it the cache is emptied, and only the
/// newest refresh tokens are kept, up to half this number.
pub(crate) const ACCOUNT_ENTRIES_MAX: usize = 8192;

/// The most requests of one attempt: the longest conversation, SNS's with keys of the machine and
/// of two roles, has eight.
pub const ATTEMPT_REQUESTS_MAX: usize = 12;

/// Groups and notifications that the answer to a rehearsed reload lists of each kind.
pub const REHEARSAL_ITEMS_MAX: usize = 1000;

/// Users of the web side: each is a line of a file that a person writes.
pub const WEB_USERS_MAX: usize = 1000;

/// The largest burst of a rate limit.
pub const WEB_RATE_BURST_MAX: u64 = 1_000_000;

/// Passwords of the web side that are remembered as right.
pub const WEB_PROOFS_MAX: usize = 100;

/// Passwords of the web side that wait to be checked, one after the other; further ones are refused
/// with 503. At the usual cost the last of them waits five seconds.
pub const WEB_PROOFS_OPEN_MAX: usize = 64;

/// How often the web side's file, and what it names, is read again at most; only when a request or
/// a connection comes.
pub const WEB_LOOK_INTERVAL: Duration = Duration::from_secs(1);

/// Requests at once on one connection of HTTP/2; further ones wait.
pub const HTTP2_STREAMS_MAX: u32 = 100;

/// Bytes of bodies on one connection of HTTP/2 that arrive before anybody reads them.
pub const HTTP2_WINDOW_BYTES: u32 = 256 << 10;

/// Sockets that a service manager may hand over.
pub const HANDED_SOCKETS_MAX: u32 = 64;

// Mail servers.

/// Bytes of one reply of a mail server, all its lines together; a longer one ends the session. The
/// longest honest ones, lists of extensions, have some hundred bytes.
pub const SMTP_REPLY_BYTES_MAX: usize = 32 << 10;

/// How long a mail server may take to answer a command: the least that RFC 5321 asks clients for.
/// The notification's own deadline mostly comes first.
pub const SMTP_REPLY_WAIT: Duration = Duration::from_secs(300);

/// How long a mail server may take to accept a mail, likewise.
pub const SMTP_ACCEPT_WAIT: Duration = Duration::from_secs(600);

/// How long a mail server that has accepted a mail may take to say goodbye; nothing depends on it.
pub const SMTP_FAREWELL_WAIT: Duration = Duration::from_secs(2);

/// Addresses in one list of recipients; more are an error. Mail servers mostly take a hundred.
pub const MAIL_ADDRESSES_MAX: usize = 1000;

/// Comments nested in a mail address. Reading them counts only, but no honest one nests.
pub const MAIL_COMMENTS_MAX: usize = 50;
/// Decisions that are remembered for explanations: about 150 bytes each.
pub const TRAIL_RECORDS_MAX: usize = 4096;

/// Problems on one page of alerts.
pub const PAGE_GROUPS_MAX: usize = 30;

/// Alerts of one problem on one page, about 400 bytes each. The rest is a click away, in pages of
/// as many.
pub const PAGE_ALERTS_MAX: usize = 40;

/// Bytes of the rows of a page, without its frame: with that and the files it loads the page stays
/// below 150 kB. Problems are always there; their alerts as long as there is room.
pub const PAGE_LIST_BYTES_MAX: usize = 60_000;

/// Alerts of a closed problem on a page with others.
pub const PAGE_GROUP_ALERTS_MAX: usize = 10;

/// The web UI of 0.1 expanded all groups on a page with at most this many alerts.
#[deprecated(since = "0.2.0", note = "the web UI no longer uses this limit")]
pub const PAGE_OPEN_ALERTS_MAX: usize = 30;

/// The web UI of 0.1 showed at most this many labels and annotations per alert in lists.
#[deprecated(since = "0.2.0", note = "the web UI no longer uses this limit")]
pub const CHIPS_MAX: usize = 24;

/// Characters of a label's name or value in lists.
pub const CHIP_TEXT_MAX: usize = 120;

/// Bytes of a matcher that a label in a list links to: a longer one makes no sensible address.
pub const CHIP_LINK_MAX: usize = 600;

/// Characters of an annotation in lists.
pub const ANNOTATION_TEXT_MAX: usize = 600;

/// Problems in the picture of the past.
pub const HISTORY_LANES_MAX: usize = 100;

/// Silences on one page.
pub const PAGE_SILENCES_MAX: usize = 50;

/// Alerts in a preview.
pub const PREVIEW_ALERTS_MAX: usize = 20;

/// Texts offered while somebody types a filter.
pub const COMPLETIONS_MAX: usize = 20;

/// Routes that a picture of the tree shows: more would be no picture.
pub const PICTURE_ROUTES_MAX: usize = 500;

/// Decisions shown about one alert.
pub const EXPLAINED_RECORDS_MAX: usize = 200;

/// Spans that wait for their export; the oldest are dropped beyond. As Alertmanager's library.
pub const SPANS_WAITING_MAX: usize = 2048;

/// Spans of one export, which goes out when as many wait. As Alertmanager's library.
pub const SPANS_PER_EXPORT_MAX: usize = 512;

/// How long spans wait for others before they are exported. As Alertmanager's library.
pub const SPAN_WAIT: Duration = Duration::from_secs(5);

/// How often a batch of spans goes out while the collector is too busy for it, with pauses from
/// [`SPAN_WAIT`] on that double: over a minute, as Alertmanager's library.
pub const SPAN_TRIES_MAX: u32 = 5;

/// How long a shutdown waits for spans that are still to be exported. Alertmanager's budget.
pub const SPAN_DRAIN: Duration = Duration::from_secs(5);

/// Bytes that a server may say during one gRPC call, whose answer is empty where all is well; more
/// ends the call.
pub const GRPC_ANSWER_MAX: usize = 1 << 20;

/// Bytes of the header lines of an answer to a gRPC call; more ends it.
pub const GRPC_HEADERS_MAX: usize = 32 << 10;

/// How long a gRPC call waits for the next word of the server. Its own deadline is shorter.
pub const GRPC_WAIT: Duration = Duration::from_secs(120);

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

/// How long a receiver is tried before somebody else is told, where `on_failure` does not say it.
pub const STAND_IN_AFTER: Duration = Duration::from_secs(300);

/// Time between two digests for who is told instead: what else could not be delivered comes
/// together in the next one.
pub const STAND_IN_INTERVAL: Duration = Duration::from_secs(60);

/// Failed attempts in a row after which a receiver counts as failing. One that was given up does so
/// at once.
pub const FAILING_ATTEMPTS: u32 = 3;

/// Integrations that a scrape shows the health of; of more, the ones in trouble.
pub const HEALTH_SERIES_MAX: usize = 1000;

/// Notes of history that gather before they are packed and written, unless [`HISTORY_WAIT`] has
/// passed. Of a notification each alert counts.
pub const HISTORY_NOTES: usize = 4096;
/// How long history waits to be written. A crash loses as much of it, and nothing else.
pub const HISTORY_WAIT: Duration = Duration::from_secs(2);
/// Bytes after which a new file of history begins, besides those that it began with. One that
/// began with more gets as much again.
pub const HISTORY_FILE_BYTES: u64 = 8 << 20;
/// How long one file of history lasts at most: what is too old goes a file at a time.
pub const HISTORY_FILE_LASTS: Duration = Duration::from_secs(86_400);
/// How long no history is written after that failed, so that what matters more has the room.
pub const HISTORY_PAUSE: Duration = Duration::from_secs(600);
/// Alerts, and records of the log, that stand at the beginning of a file of history. Where there
/// are more, what was known then is left out: it would take more room than what happens.
pub const HISTORY_STATE_MAX: usize = 20_000;

/// Events of history in one answer; older ones are asked for with `skip`.
pub const HISTORY_EVENTS_MAX: usize = 10_000;

/// Stops of a replay that are made in one go: some tenths of a second, so that notifications which
/// wait for the same core come in between.
pub const REPLAY_STOPS: usize = 4096;
/// Bytes of history that a server goes through to say what another configuration would have done.
/// Decoded, they take many times as much memory. A larger request is refused.
pub const WHAT_IF_BYTES_MAX: u64 = 16 << 20;
/// Estimated bytes of the groups that the other configuration makes. More fail the job.
pub(crate) const WHAT_IF_STATE_BYTES_MAX: usize = 64 << 20;
/// A replay may write this much history, plus [`WHAT_IF_OUTPUT_FACTOR`] times what was read. More
/// fails the job: an interval is probably mistyped.
pub(crate) const WHAT_IF_OUTPUT_BYTES: u64 = 2 << 20;
/// See [`WHAT_IF_OUTPUT_BYTES`].
pub(crate) const WHAT_IF_OUTPUT_FACTOR: u64 = 8;
/// How long that may take.
pub const WHAT_IF_TIME: Duration = Duration::from_secs(600);
/// Differences that its answer lists.
pub const WHAT_IF_ITEMS_MAX: usize = 1000;

/// How far the forecast of an alert looks ahead.
pub const FORECAST_SPAN: Duration = Duration::from_secs(86_400);
/// The maximum number of notifications in each list of a forecast.
pub const FORECAST_ITEMS_MAX: usize = 100;
/// The maximum number of timer events that a forecast simulates per group.
pub const FORECAST_STOPS: usize = 2000;
/// The maximum number of alerts in the groups of a forecast. Beyond it, nothing is predicted.
pub const FORECAST_ALERTS_MAX: usize = 20_000;

/// Times that differ by less count as the same when two runs are compared: a request takes a
/// moment.
pub const SAME_TIME: Duration = Duration::from_secs(5);
