//! The small runtime of campana for constrained hosts, on threads, tiny_http and ureq: startup,
//! wiring and graceful shutdown.

mod front_end;
mod gossip;
mod inner;
mod line;
mod mailbox;
mod node;
mod serve;
mod signal;
mod stream;
mod streaming;

use std::{
    net::TcpListener,
    path::Path,
    process::ExitCode,
    sync::{Arc, OnceLock},
    time::Instant,
};

use campana_base::event::Event;
use campana_config::settings::Settings;
use campana_core::engine::Engine;
use campana_host::{
    client::{Client, Mailer},
    event_loop::Resources,
    listen::CONNECTIONS_SHARE,
    pool::{Pool, SENDERS_MAX},
    process, service_manager,
    start::{self, Started, startup_failed},
    storage::Writer,
};
use campana_web::api::Site;
use socket2::SockRef;

use crate::{
    front_end::FrontEnd, gossip::Gossip, inner::Inner, mailbox::Mailbox, node::Runtime,
    serve::Server,
};

/// Maximum open client connections in the threaded runtime, each of which costs a small thread. The
/// behaviour at the limit is as for `CONNECTIONS_MAX`.
const THREADED_CONNECTIONS_MAX: usize = 256;

/// The stack size of a compute thread. Parser nesting is bounded, and untouched pages cost nothing.
const COMPUTE_STACK: usize = 2 << 20;

/// The stack size of a sender thread. gzip needs the most, followed by the TLS handshake.
const SENDER_STACK: usize = 1 << 20;

/// The stack size of a disk I/O thread.
const DISK_STACK: usize = 128 << 10;

fn main() -> ExitCode {
    start::main(false, serve)
}

/// Serves until a shutdown signal. The error is the reason why startup failed.
fn serve(started: Started) -> Result<(), Event> {
    let Started { clock, log, cores, files_max, settings, external_url, listeners, .. } = started;
    let _lock = started.lock;
    let signals = signal::take().map_err(|e| startup_failed("signals", &e))?;
    let mut node = Engine::new(clock.now(), started.start);
    campana_host::storage::restore_tokens(&mut node, &settings);

    let (mailbox, inbox) = Mailbox::new();
    let site =
        Site::with_settings(&settings, &external_url, cores).with_manual(campana_manual::FILES);
    let server =
        Arc::new(Server::new(site, mailbox.clone(), log, started.web, started.access.clone()));
    let (inner, requests) = Inner::start(&[Path::new(settings.storage_path())])
        .map_err(|e| startup_failed("the HTTP server", &e))?;
    server.start(requests).map_err(|e| startup_failed("threads", &e))?;
    let gossip = started.sockets.map(|sockets| Gossip::start(sockets, mailbox.clone(), log));
    let journal = writer(&settings, mailbox.clone())?;
    let resources = Resources { clock, log, journal, access: started.access };
    let runtime = Runtime {
        compute: Pool::new("compute", cores, COMPUTE_STACK)
            .map_err(|e| startup_failed("threads", &e))?,
        disk: waiting("disk", cores, DISK_STACK)?,
        senders: waiting("sender", cores, SENDER_STACK)?,
        client: Client::new(settings.egress().clone(), log).into(),
        mailer: Mailer::new(settings.egress().clone(), log).into(),
        gossip: gossip.transpose().map_err(|e| startup_failed("threads", &e))?,
        mailbox: mailbox.clone(),
        clock,
    };
    let front_end =
        Arc::new(FrontEnd::new(inner, server.clone(), connections_max(files_max), clock, log));
    let stopping: Arc<OnceLock<Instant>> = Arc::default();
    let on_signal = {
        let front_end = front_end.clone();
        let stopping = stopping.clone();
        let listeners = own_listeners(&settings, &listeners)?;
        move || {
            stopping.get_or_init(Instant::now);
            front_end.close();
            for listener in &listeners {
                // On Linux this also wakes the thread that waits in accept.
                SockRef::from(listener).shutdown(std::net::Shutdown::Both).ok();
            }
        }
    };
    let (watched, reloaded) = (mailbox.clone(), mailbox.clone());
    started
        .watcher
        .spawn(move |input| reloaded.push(input))
        .map_err(|e| startup_failed("threads", &e))?;
    signal::pass(signals, mailbox, log, on_signal).map_err(|e| startup_failed("threads", &e))?;
    start::serve_at(listeners, server.web(), &settings, &external_url, log, |listener, _| {
        front_end.open(listener).map_err(|e| startup_failed("threads", &e))
    })?;
    service_manager::start_watchdog(log, move || matches!(watched.view(None), Ok(Some(_))))
        .map_err(|e| startup_failed("threads", &e))?;
    node::run(node, &inbox, &runtime, &resources, &front_end);
    resources.journal.finish();
    let duration = stopping.get_or_init(Instant::now).elapsed();
    if !front_end.is_empty() {
        log.write(&Event::ShutdownCut { sends: 0, requests: front_end.len() });
    }
    log.write(&Event::Stopped { duration });
    Ok(())
}

/// Returns the listeners to shut down on exit. Sockets inherited from systemd outlive this process.
fn own_listeners(
    settings: &Settings,
    listeners: &[(TcpListener, String)],
) -> Result<Vec<TcpListener>, Event> {
    let own = listeners.iter().filter(|_| !*settings.web_systemd_socket());
    let own = own.map(|(listener, _)| listener.try_clone());
    own.collect::<Result<_, _>>().map_err(|e| startup_failed("files", &e))
}

fn writer(settings: &Settings, mailbox: Mailbox) -> Result<Writer, Event> {
    let done = move |input| mailbox.push(input);
    Writer::start(settings.storage_path(), done).map_err(|e| startup_failed("threads", &e))
}

/// Creates a pool for blocking I/O. A few threads serve all jobs while they are fast; a job that
/// hangs gets a thread of its own.
fn waiting(name: &'static str, cores: usize, stack: usize) -> Result<Pool, Event> {
    Pool::with_eager_limit(name, cores.max(2) * 2, SENDERS_MAX, stack)
        .map_err(|e| startup_failed("threads", &e))
}

/// Returns the connection limit, which is a share of the free file descriptors.
fn connections_max(files_max: usize) -> usize {
    let used = process::files_open().unwrap_or(64);
    let share = files_max.saturating_sub(used).saturating_mul(CONNECTIONS_SHARE) / 100;
    share.clamp(1, THREADED_CONNECTIONS_MAX)
}
