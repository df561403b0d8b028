//! DNS resolution. Lookups run on dedicated threads, so that an unresponsive name server blocks
//! neither other lookups nor file reads.

use std::{
    io,
    net::{IpAddr, SocketAddr},
};

use campana_host::{
    names::{LOOKUP_STACK, Lookup},
    pool::{Pool, SENDERS_MAX},
};

/// A thread pool for DNS lookups.
pub(crate) struct Resolver(Pool);

impl Resolver {
    /// Starts the first thread.
    pub(crate) fn new() -> io::Result<Self> {
        Pool::new("names", SENDERS_MAX, LOOKUP_STACK).map(Self)
    }

    /// Returns the addresses of a host, with a port.
    pub(crate) async fn look_up(&self, host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
        if let Ok(ip) = host.parse::<IpAddr>() {
            return Ok(vec![SocketAddr::new(ip, port)]);
        }
        let spawn = |job| {
            self.0.run(job);
            Ok(())
        };
        Lookup::begin(host, port, spawn)?.await
    }
}
