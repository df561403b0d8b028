//! The addresses of hosts. They are looked up on threads of their own, so that a name server that
//! does not answer holds up neither other names nor who reads a file.

use std::{
    io,
    net::{IpAddr, SocketAddr, ToSocketAddrs as _},
};

use campana_core::limits::SENDERS_MAX;
use campana_host::pool::Pool;
use smol::channel;

/// The stack of a thread that waits for the system's resolver.
const STACK: usize = 256 << 10;

/// Looks up names.
pub(crate) struct Names(Pool);

impl Names {
    /// Starts the first thread.
    pub(crate) fn new() -> io::Result<Self> {
        Pool::new("names", SENDERS_MAX, STACK).map(Self)
    }

    /// Returns the addresses of a host, with a port.
    pub(crate) async fn look_up(&self, host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
        if let Ok(ip) = host.parse::<IpAddr>() {
            return Ok(vec![SocketAddr::new(ip, port)]);
        }
        let (sender, found) = channel::bounded(1);
        let host = host.to_owned();
        self.0.run(move || {
            // Whoever asked may have given up.
            sender.try_send((&*host, port).to_socket_addrs().map(Iterator::collect)).ok();
        });
        found.recv().await.map_err(|_| io::Error::other("the DNS lookup was aborted"))?
    }
}
