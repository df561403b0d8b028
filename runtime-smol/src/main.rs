//! campana on smol and hyper: startup, wiring and graceful shutdown.

mod body;
mod connections;
mod dialer;
mod exchange;
mod gossip;
mod listen;
mod mailbox;
mod node;
mod pace;
mod resolver;
mod serve;
mod signal;
mod stream_protocol;
mod target;
mod threads;
mod wire;

use std::{
    process::ExitCode,
    sync::{Mutex, OnceLock},
    time::{Duration, Instant},
};

use async_io::{Async, Timer};
use campana_base::event::Event;
use campana_core::engine::{Engine, SHUTDOWN_GRACE};
use campana_host::{
    event_loop::Resources,
    listen::CONNECTIONS_SHARE,
    pool::Pool,
    readers::Readers,
    refusals::Refusals,
    service_manager,
    start::{self, Started, startup_failed},
    storage::Writer,
    web::WebConfig,
};
use campana_snapshot::metrics::Traffic;
use campana_web::api::Site;
use smol::{Executor, channel, future, lock::Semaphore};

use crate::{
    body::BufferPool, connections::Connections, dialer::Dialer, exchange::Client, gossip::Gossip,
    listen::Listeners, mailbox::Mailbox, node::Runtime, resolver::Resolver, serve::Server,
    stream_protocol::Driver,
};

/// Maximum open client connections. At the limit, the connection that has been idle longest is
/// evicted for a new client; if all have requests in flight, the new one is closed immediately.
/// More than a large installation needs, and at most a few hundred megabytes of buffers. With a low
/// open-file limit, a share of that applies instead; see `CONNECTIONS_SHARE`.
const CONNECTIONS_MAX: usize = 8192;

/// Maximum large bodies held at once; further ones wait before they are read. Bounds the total
/// memory of requests.
const LARGE_BODIES_MAX: usize = 8;

/// Maximum threads for disk I/O; further jobs wait. Each read of a file that hangs holds one.
const DISK_THREADS_MAX: usize = 500;
const DISK_STACK: usize = 2 << 20;

fn main() -> ExitCode {
    start::main(true, serve)
}

/// Serves until a shutdown signal. The error is the reason why startup failed.
fn serve(started: Started) -> Result<(), Event> {
    let Started { clock, log, cores, files_max, settings, external_url, .. } = started;
    let _lock = started.lock;
    let signals = signal::take().map_err(|e| startup_failed("signals", &e))?;
    let mut node = Engine::new(clock.now(), started.start);
    campana_host::storage::restore_tokens(&mut node, &settings);

    let [executor, senders, compute] = [(); 3].map(|()| leak(Executor::new()));
    threads::wait(cores, [executor, senders]).map_err(|e| startup_failed("threads", &e))?;
    threads::compute(cores, compute).map_err(|e| startup_failed("threads", &e))?;
    let mailbox: &'static Mailbox = leak(Mailbox::new());
    let web: Option<&'static WebConfig> = started.web.map(|web| leak(web) as _);
    let server: &'static Server = leak(Server {
        site: Site::with_settings(&settings, &external_url, cores)
            .with_manual(campana_manual::FILES),
        mailbox,
        executor,
        compute,
        log,
        refusals: Refusals::new(log),
        traffic: Mutex::new(Traffic::new(settings.get_concurrency(cores))),
        large_bodies: Semaphore::new(LARGE_BODIES_MAX),
        large_reports: Semaphore::new(LARGE_BODIES_MAX),
        web,
        access: started.access.clone(),
        password_checks: Semaphore::new(1),
        readers: Readers::new(Site::with_settings(&settings, &external_url, cores), log),
        buffer_pool: BufferPool::default(),
    });
    let (stop, stopping) = channel::bounded::<()>(1);
    let connections = Connections::new(connections_max(files_max), clock);
    let listeners: &'static Listeners = leak(Listeners { server, connections, stop: stopping });
    let (alive, gone) = channel::bounded::<()>(1);
    start::serve_at(started.listeners, web, &settings, &external_url, log, |listener, address| {
        let listener = Async::new(listener).map_err(|e| startup_failed(address, &e))?;
        executor.spawn(listen::accept(listeners, listener, alive.clone())).detach();
        Ok(())
    })?;
    drop(alive);
    started
        .watcher
        .spawn(|input| mailbox.push(input))
        .map_err(|e| startup_failed("threads", &e))?;
    let is_responsive = || future::block_on(mailbox.view()).is_some();
    service_manager::start_watchdog(log, is_responsive)
        .map_err(|e| startup_failed("threads", &e))?;
    let stop_requested_at: &'static OnceLock<Instant> = leak(OnceLock::new());
    let on_signal = move || {
        stop.close();
        stop_requested_at.get_or_init(Instant::now);
    };
    executor.spawn(async move { signal::pass(signals, mailbox, &log, on_signal).await }).detach();

    let resolver: &'static Resolver =
        leak(Resolver::new().map_err(|e| startup_failed("threads", &e))?);
    let write_timeout = settings.cluster().tcp_timeout;
    let gossip =
        started.sockets.map(|it| Gossip::new(executor, mailbox, resolver, it, write_timeout));
    let gossip = gossip.transpose().map_err(|e| startup_failed("--cluster.listen-address", &e))?;
    let gossip: Option<&'static Gossip> = gossip.map(|it| leak(it) as _);
    gossip.inspect(|gossip| gossip.start());
    let journal = Writer::start(settings.storage_path(), |input| mailbox.push(input));
    let dialer: &'static Dialer = leak(Dialer { resolver, egress: settings.egress().clone(), log });
    let journal = journal.map_err(|e| startup_failed("threads", &e))?;
    let resources = Resources { clock, log, journal, access: started.access };
    let runtime = Runtime {
        senders,
        compute,
        disk: Pool::new("campana-disk", DISK_THREADS_MAX, DISK_STACK)
            .map_err(|e| startup_failed("threads", &e))?,
        mailbox,
        client: leak(Client::new(senders, dialer)),
        driver: leak(Driver::new(dialer)),
        gossip,
        clock,
    };
    node::run(node, &runtime, &resources);
    resources.journal.finish();
    if let Some(gossip) = gossip {
        async_io::block_on(gossip.finish());
    }
    mailbox.close();
    let stop_requested_at = *stop_requested_at.get_or_init(Instant::now);
    let cut =
        SHUTDOWN_GRACE.saturating_sub(stop_requested_at.elapsed()).max(Duration::from_millis(100));
    let finished = async { gone.recv().await.is_err() };
    let late = async {
        Timer::after(cut).await;
        false
    };
    if !async_io::block_on(future::or(finished, late)) {
        let requests = listeners.connections.len() as u64;
        log.write(&Event::ShutdownCut { sends: 0, requests });
    }
    log.write(&Event::Stopped { duration: stop_requested_at.elapsed() });
    Ok(())
}

/// Returns the connection limit, which is a share of the open file limit.
fn connections_max(files_max: usize) -> usize {
    CONNECTIONS_MAX.min(files_max.saturating_mul(CONNECTIONS_SHARE) / 100)
}

/// Leaks a value that lives as long as the process.
fn leak<T>(value: T) -> &'static T {
    Box::leak(Box::new(value))
}
