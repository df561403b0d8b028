//! The `sd_notify` protocol: reports the process state to the service manager (`NOTIFY_SOCKET`,
//! which systemd sets for services of type `notify`) and sends watchdog pings (`WATCHDOG_USEC`).

use std::{
    env,
    ffi::OsStr,
    io,
    os::{
        linux::net::SocketAddrExt as _,
        unix::{ffi::OsStrExt as _, net},
    },
    process, thread,
    time::Duration,
};

use campana_base::event::Event;

use crate::log::Log;

/// The server has started and is serving.
pub const READY: &str = "READY=1";
/// The server is shutting down.
pub const STOPPING: &str = "STOPPING=1";
/// The watchdog ping.
const WATCHDOG: &str = "WATCHDOG=1";

/// Sends a state to the service manager, if `NOTIFY_SOCKET` is set.
pub fn notify(log: &Log, state: &str) {
    let Some(name) = env::var_os("NOTIFY_SOCKET") else { return };
    if let Err(e) = send(&name, state) {
        log.write(&Event::ServiceManagerUntold { err: e.to_string() });
    }
}

/// Starts a thread that sends watchdog pings, if the service manager has enabled its watchdog.
///
/// `is_alive` makes a request to the event loop. No ping is sent while that call blocks, so a hung
/// server is restarted. The thread ends when it returns false because the event loop has exited.
pub fn start_watchdog(log: Log, is_alive: impl Fn() -> bool + Send + 'static) -> io::Result<()> {
    let Some(watchdog_timeout) = watchdog_timeout() else { return Ok(()) };
    let work = move || {
        while is_alive() {
            notify(&log, WATCHDOG);
            thread::sleep(watchdog_timeout / 3);
        }
    };
    thread::Builder::new().name("campana-watched".to_owned()).spawn(work).map(drop)
}

/// Returns the watchdog timeout, if the watchdog is enabled for this process.
fn watchdog_timeout() -> Option<Duration> {
    let number = |name| env::var(name).ok()?.parse::<u64>().ok();
    let is_for_this_process =
        number("WATCHDOG_PID").is_none_or(|pid| pid == u64::from(process::id()));
    number("WATCHDOG_USEC").filter(|it| is_for_this_process && *it > 0).map(Duration::from_micros)
}

fn send(name: &OsStr, state: &str) -> io::Result<()> {
    let address = match name.as_bytes() {
        // An abstract socket address.
        [b'@', name @ ..] => net::SocketAddr::from_abstract_name(name)?,
        _ => net::SocketAddr::from_pathname(name)?,
    };
    net::UnixDatagram::unbound()?.send_to_addr(state.as_bytes(), &address).map(drop)
}
