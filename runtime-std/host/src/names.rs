//! Looks up the addresses of a host name with the C library.

use std::{
    io,
    net::{SocketAddr, ToSocketAddrs as _},
};

use dns_lookup::{AddrFamily, AddrInfoHints, SockType, getaddrinfo};

/// Whether a lookup fails as a whole if only its query for IPv6 addresses does. Some name servers
/// refuse or drop that query, and glibc and Go then use the IPv4 addresses.
const FAILS_WITHOUT_IPV6: bool = cfg!(target_env = "musl");

/// Returns the addresses of a host, with a port. It may block.
///
/// # Errors
/// The name has no address, or the name servers fail.
pub fn look_up(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    match (host, port).to_socket_addrs() {
        Ok(addresses) => Ok(addresses.collect()),
        Err(error) if FAILS_WITHOUT_IPV6 => look_up_ipv4(host, port).map_err(|_| error),
        Err(error) => Err(error),
    }
}

fn look_up_ipv4(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    let hints = AddrInfoHints {
        address: AddrFamily::Inet.into(),
        socktype: SockType::Stream.into(),
        ..AddrInfoHints::default()
    };
    let found = getaddrinfo(Some(host), None, Some(hints))?;
    found.map(|info| Ok(SocketAddr::new(info?.sockaddr.ip(), port))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_second_lookup_finds_only_ipv4_addresses() {
        let found = look_up_ipv4("127.0.0.1", 25).expect("an address resolves to itself");
        assert_eq!(found, [SocketAddr::from(([127, 0, 0, 1], 25))]);
        assert!(look_up_ipv4("::1", 25).is_err());
    }
}
