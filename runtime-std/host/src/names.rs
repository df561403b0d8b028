//! Looks up the addresses of a host name with the C library.

use std::{
    io,
    net::{SocketAddr, ToSocketAddrs as _},
};

/// The stack size of a thread that waits for the system's resolver.
pub const LOOKUP_STACK: usize = 256 << 10;

/// Returns the addresses of a host, with a port. It may block.
///
/// # Errors
/// The name has no address, or the name servers fail.
pub fn look_up(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    (host, port).to_socket_addrs().map(Vec::from_iter)
}
