//! Socket activation: listeners that the service manager passes to the process.

use std::{env, net::TcpListener};

use campana_config::settings;
use listenfd::ListenFd;
use rustix::process::getpid;
use socket2::SockRef;

/// Takes the listeners. This removes `LISTEN_PID` and `LISTEN_FDS` from the environment, so call it
/// before starting threads.
pub fn listeners() -> Result<Vec<TcpListener>, String> {
    let pid = env::var("LISTEN_PID").ok();
    let fds = env::var("LISTEN_FDS").ok();
    let files = settings::activation_fds(getpid().as_raw_pid(), pid.as_deref(), fds.as_deref())?;
    let mut inherited = ListenFd::from_env();
    let take = |(index, file)| {
        let listener = inherited.take_tcp_listener(index).ok().flatten();
        let listener = listener
            .filter(|listener| SockRef::from(listener).is_listener().unwrap_or(false))
            .ok_or_else(|| format!("file descriptor {file} is not a listening TCP socket"))?;
        listener.set_nonblocking(false).map_err(|e| e.to_string())?;
        Ok(listener)
    };
    files.enumerate().map(take).collect()
}
