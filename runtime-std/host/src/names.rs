//! Looks up the addresses of a host name with the C library.

use std::{
    io,
    net::{SocketAddr, ToSocketAddrs as _},
};

use dns_lookup::{AddrFamily, AddrInfoHints, SockType, getaddrinfo};

/// Whether a lookup fails as a whole if its query for one address family does. Some name servers
/// refuse or drop one of the two, and glibc and Go then use the addresses of the other.
const NEEDS_BOTH_ANSWERS: bool = cfg!(target_env = "musl");

/// Returns the addresses of a host, with a port. It may block.
///
/// # Errors
/// The name has no address, or the name servers fail.
pub fn look_up(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    match (host, port).to_socket_addrs() {
        Ok(addresses) => Ok(addresses.collect()),
        Err(error) if NEEDS_BOTH_ANSWERS => look_up_family(host, port, AddrFamily::Inet)
            .or_else(|_| look_up_family(host, port, AddrFamily::Inet6))
            .map_err(|_| error),
        Err(error) => Err(error),
    }
}

fn look_up_family(host: &str, port: u16, family: AddrFamily) -> io::Result<Vec<SocketAddr>> {
    let hints = AddrInfoHints {
        address: family.into(),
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
    fn a_lookup_of_one_family_finds_only_its_addresses() {
        let find = |host, family| look_up_family(host, 25, family).ok();
        let address = |text: &str| Some(vec![text.parse().expect("the address is valid")]);
        assert_eq!(find("127.0.0.1", AddrFamily::Inet), address("127.0.0.1:25"));
        assert_eq!(find("::1", AddrFamily::Inet6), address("[::1]:25"));
        assert_eq!(find("::1", AddrFamily::Inet), None);
        assert_eq!(find("127.0.0.1", AddrFamily::Inet6), None);
    }
}
