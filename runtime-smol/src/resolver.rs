//! DNS resolution. Lookups run on dedicated threads, so that an unresponsive name server blocks
//! neither other lookups nor file reads.

use std::{
    io,
    net::{IpAddr, SocketAddr},
};

use campana_host::{
    names::{self, LOOKUP_STACK},
    pool::{Pool, SENDERS_MAX},
};
use smol::channel;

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
        let (sender, found) = channel::bounded(1);
        let host = host.to_owned();
        self.0.run(move || {
            // The caller may have cancelled the lookup.
            sender.try_send(names::look_up(&host, port)).ok();
        });
        found.recv().await.map_err(|_| io::Error::other("the DNS lookup was aborted"))?
    }
}
