//! Looks up the addresses of a host name with the C library.

use std::{
    io,
    net::{SocketAddr, ToSocketAddrs as _},
    sync::mpsc,
    thread,
    time::Duration,
};

use dns_lookup::{AddrFamily, AddrInfoHints, SockType, getaddrinfo};

/// Whether a lookup fails as a whole if its query for one address family does. Some name servers
/// refuse or drop one of the two, and Alertmanager then uses the addresses of the other.
const NEEDS_BOTH_ANSWERS: bool = cfg!(target_env = "musl");

/// How long the addresses of one family wait for those of the other. If the name server was only
/// down, both are needed: the egress filter may deny one family, and that error is not retried.
const SECOND_ANSWER_WAIT: Duration = Duration::from_millis(500);

/// The stack size of a thread that waits for the system's resolver.
pub(crate) const LOOKUP_STACK: usize = 256 << 10;

/// Returns the addresses of a host, with a port. It may block.
///
/// # Errors
/// The name has no address, or the name servers fail.
pub fn look_up(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    match (host, port).to_socket_addrs() {
        Ok(addresses) => Ok(addresses.collect()),
        Err(error) if NEEDS_BOTH_ANSWERS => {
            let host = host.to_owned();
            let find = move |family| look_up_family(&host, port, family);
            merge_families(find, SECOND_ANSWER_WAIT).ok_or(error)
        }
        Err(error) => Err(error),
    }
}

/// Looks up both families concurrently, and returns their addresses, IPv4 first. Once one has been
/// found, the other gets `second_answer_wait`.
fn merge_families(
    find: impl FnOnce(AddrFamily) -> io::Result<Vec<SocketAddr>> + Clone + Send + 'static,
    second_answer_wait: Duration,
) -> Option<Vec<SocketAddr>> {
    let (sender, answers) = mpsc::channel();
    for family in [AddrFamily::Inet, AddrFamily::Inet6] {
        let (sender, find) = (sender.clone(), find.clone());
        let builder = thread::Builder::new().name("names".into()).stack_size(LOOKUP_STACK);
        builder.spawn(move || sender.send(find(family).ok()?).ok()).ok()?;
    }
    // A lookup that fails sends nothing, so the channel closes when both have ended.
    drop(sender);
    let mut addresses = answers.recv().ok()?;
    addresses.extend(answers.recv_timeout(second_answer_wait).unwrap_or_default());
    addresses.sort_by_key(SocketAddr::is_ipv6);
    Some(addresses)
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
    use std::{
        net::{IpAddr, Ipv4Addr, Ipv6Addr},
        sync::{Arc, Barrier},
    };

    use super::*;

    const V4: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 25);
    const V6: SocketAddr = SocketAddr::new(IpAddr::V6(Ipv6Addr::LOCALHOST), 25);
    const PATIENT: Duration = Duration::from_secs(60);

    #[test]
    fn a_family_that_fails_leaves_the_other() {
        let only = |host| merge_families(move |family| look_up_family(host, 25, family), PATIENT);
        assert_eq!(only("127.0.0.1"), Some(vec![V4]));
        assert_eq!(only("::1"), Some(vec![V6]));
        assert_eq!(merge_families(|_| Err(io::ErrorKind::TimedOut.into()), PATIENT), None);
    }

    #[test]
    fn a_later_answer_is_merged() {
        let find = |family| {
            if family == AddrFamily::Inet6 {
                return Ok(vec![V6]);
            }
            thread::sleep(Duration::from_millis(20));
            Ok(vec![V4])
        };
        assert_eq!(merge_families(find, PATIENT), Some(vec![V4, V6]));
    }

    #[test]
    fn an_unanswered_query_does_not_hold_back_the_other_family() {
        for (unanswered, other) in [(AddrFamily::Inet, V6), (AddrFamily::Inet6, V4)] {
            let returned = Arc::new(Barrier::new(2));
            let blocked = Arc::clone(&returned);
            let find = move |family| {
                if family == unanswered {
                    blocked.wait();
                    return Err(io::ErrorKind::TimedOut.into());
                }
                Ok(vec![other])
            };
            assert_eq!(merge_families(find, Duration::from_millis(1)), Some(vec![other]));
            returned.wait();
        }
    }
}
