//! Opening listeners, and the limits that both servers apply to their connections.

use std::{
    fs, io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener},
    time::Duration,
};

use campana_base::event::Event;
use socket2::{Domain, Protocol, Socket, Type};

/// Percentage of the open-file limit that client connections may use. The rest is reserved for
/// receivers and files, so that a flood of clients cannot stop notifications.
pub const CONNECTIONS_SHARE: usize = 70;

/// The `listen` backlog: connections that wait in the kernel to be accepted. Further clients retry.
const ACCEPT_BACKLOG: i32 = 1024;

/// How long accepting pauses when the system is out of file descriptors or memory, to avoid
/// flooding the log and spinning a CPU.
pub const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Maximum bytes of a request head; a larger one gets status 431. Browsers and proxies stay below.
pub const HEADER_BYTES_MAX: usize = 64 * 1024;

/// How long a client may take to send a request's head before the connection is closed.
pub const HEADER_WAIT: Duration = Duration::from_secs(10);

/// Idle timeout between requests. Prometheus keeps idle connections for five minutes and does not
/// retry a POST on a connection that was just closed, so the server's timeout must be longer.
pub const IDLE_WAIT: Duration = Duration::from_secs(360);

/// How long a client may take to send a request's body before the connection is closed.
pub const BODY_WAIT: Duration = Duration::from_secs(30);

/// How long a client may stop reading a response before the connection is closed.
pub const WRITE_WAIT: Duration = Duration::from_secs(30);

/// How long the rest of a rejected body is drained, so that the client sees the response instead of
/// a broken connection.
pub const REFUSED_BODY_WAIT: Duration = Duration::from_millis(500);

/// Bodies above this many bytes count as large, and are decoded on a worker thread.
pub const LARGE_BODY_BYTES: usize = 64 * 1024;

/// Opens one listener for `host:port`. A wildcard host listens on both IPv4 and IPv6, as in
/// Alertmanager. The port may be a service name; an empty one selects a free port.
pub fn bind(address: &str) -> io::Result<TcpListener> {
    let (host, port) = split(address)?;
    let port = port_number(port)?;
    let everywhere = match host.parse::<IpAddr>() {
        Ok(ip) => ip.is_unspecified(),
        Err(_) => host.is_empty(),
    };
    if everywhere {
        let both = open(SocketAddr::from((Ipv6Addr::UNSPECIFIED, port)));
        // A host without IPv6 cannot create such a socket.
        return match both {
            Err(e) if e.kind() != io::ErrorKind::AddrInUse => {
                open(SocketAddr::from((Ipv4Addr::UNSPECIFIED, port)))
            }
            both => both,
        };
    }
    let mut last = invalid("the host has no address");
    for address in resolve(host, port)? {
        match open(address) {
            Ok(listener) => return Ok(listener),
            Err(e) => last = e,
        }
    }
    Err(last)
}

/// Returns the address to bind for `--cluster.listen-address`, and a warning if that is not the
/// given one. Alertmanager listens on every interface if the host is not an IP address, so it
/// starts with a name that does not resolve, and with the address list of a dual-stack pod.
pub fn gossip_address(given: &str) -> (String, Option<Event>) {
    let Ok((host, port)) = split(given) else { return (given.to_owned(), None) };
    let list = host.split(',').filter(|_| host.contains(','));
    let mut ips = list.filter_map(|ip| ip.trim().parse::<IpAddr>().ok());
    let first = ips.find(|ip| TcpListener::bind((*ip, 0)).is_ok());
    let (address, reason) = match first {
        Some(ip) => {
            (format!("[{ip}]:{port}"), "several addresses are given; using the first usable one")
        }
        None if host.is_empty() || resolve(host, 0).is_ok() => return (given.to_owned(), None),
        None => (format!(":{port}"), "the host does not resolve; listening on all interfaces"),
    };
    let warning = Event::ListenAddressReplaced {
        given: given.to_owned(),
        used: address.clone(),
        reason: reason.to_owned(),
    };
    (address, Some(warning))
}

/// Splits `host:port`, and removes the brackets of the host.
fn split(address: &str) -> io::Result<(&str, &str)> {
    let address = if address.is_empty() { ":" } else { address };
    let (host, port) =
        address.rsplit_once(':').ok_or_else(|| invalid("missing port in address"))?;
    Ok((host.strip_circumfix('[', ']').unwrap_or(host), port))
}

fn port_number(port: &str) -> io::Result<u16> {
    if port.is_empty() {
        return Ok(0);
    }
    let service = || {
        // Go knows these two even without `/etc/services`, as in a container.
        let services = fs::read_to_string("/etc/services").unwrap_or_default();
        ["http 80/tcp", "https 443/tcp"].into_iter().chain(services.lines()).find_map(|line| {
            let mut words = line.split('#').next()?.split_whitespace();
            let (name, number) = (words.next()?, words.next()?.strip_suffix("/tcp")?);
            let is_named = words.chain([name]).any(|name| name.eq_ignore_ascii_case(port));
            number.parse().ok().filter(|_| is_named)
        })
    };
    let unknown = || invalid("the port is neither a number from 0 to 65535 nor a known service");
    port.parse().ok().or_else(service).ok_or_else(unknown)
}

/// Returns the addresses of a host. IPv4 comes first, as in Go, so that `localhost` is 127.0.0.1.
fn resolve(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    // The resolver accepts an interface name only after a link-local address, which needs one.
    let needs_no_zone = |ip: &str| ip.parse().is_ok_and(|ip: Ipv6Addr| !ip.is_unicast_link_local());
    let host =
        host.split_once('%').map(|(ip, _)| ip).filter(|ip| needs_no_zone(ip)).unwrap_or(host);
    let mut addresses = crate::names::look_up(host, port)?;
    addresses.iter_mut().for_each(|address| address.set_ip(address.ip().to_canonical()));
    addresses.sort_by_key(SocketAddr::is_ipv6);
    Ok(addresses)
}

fn open(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, Some(Protocol::TCP))?;
    if address.is_ipv6() {
        socket.set_only_v6(!address.ip().is_unspecified())?;
    }
    socket.set_reuse_address(true)?;
    socket.bind(&address.into())?;
    socket.listen(ACCEPT_BACKLOG)?;
    Ok(socket.into())
}

fn invalid(text: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listeners_open_where_asked() {
        let at = |address| bind(address).map(|l| l.local_addr().expect("bound").ip().to_string());
        assert_eq!(at("127.0.0.1:0").expect("free"), "127.0.0.1");
        assert!(["::", "0.0.0.0"].contains(&at(":0").expect("free").as_str()));
        assert!(at("127.0.0.1").is_err() && at("127.0.0.1:x").is_err());
        for address in ["127.0.0.1:", "[::ffff:127.0.0.1]:0", "[127.0.0.1]:+0", "localhost:0"] {
            assert_eq!(at(address).expect(address), "127.0.0.1");
        }
        assert_eq!(port_number("HTTP").ok(), Some(80));
        assert_eq!(resolve("::1%lo", 1).ok(), Some(vec![(Ipv6Addr::LOCALHOST, 1).into()]));
    }

    #[test]
    fn gossip_starts_with_any_host() {
        for (given, used) in [("[127.0.0.1,::1]:9", "[127.0.0.1]:9"), ("[$(POD_IP)]:9", ":9")] {
            let (address, warning) = gossip_address(given);
            assert_eq!((&*address, warning.is_some()), (used, true));
        }
        for given in [":9", "0.0.0.0:9", "[10.0.0.1]:9", "localhost:9", "no-port"] {
            assert_eq!(gossip_address(given), (given.to_owned(), None));
        }
    }
}
