//! The address that is advertised to peers.

use alloc::string::String;
use core::{
    fmt::Display,
    net::{IpAddr, SocketAddr},
};

use crate::types::{is_unroutable, split_host_port};

/// The result of [`advertised`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Advertised {
    /// The address to advertise.
    pub address: SocketAddr,
    /// Whether peers on other hosts are configured that cannot reach this address.
    pub is_unroutable: bool,
}

/// The host's first address of each class.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OwnAddresses {
    /// In a block of RFC 1918, 2544, 4193 or 6598.
    private: Option<IpAddr>,
    public: Option<IpAddr>,
    /// In 2001::/16, which Alertmanager takes for private although most of it is public.
    last_resort: Option<IpAddr>,
}

impl OwnAddresses {
    /// Classifies the host's addresses, which are in order of preference.
    pub fn new(own: impl IntoIterator<Item = IpAddr>) -> Self {
        let mut found = Self::default();
        for ip in own {
            if is_private(ip) {
                found.private.get_or_insert(ip);
            } else if is_public(ip) {
                found.public.get_or_insert(ip);
            }
            if is_last_resort(ip) {
                found.last_resort.get_or_insert(ip);
            }
        }
        found
    }

    /// Returns the private address or, with `allow_public`, the public one.
    pub fn preferred(self, allow_public: bool) -> Option<IpAddr> {
        self.private.or(self.public.filter(|_| allow_public))
    }

    /// Returns the address to advertise, if all addresses of the host were classified.
    pub fn choose(self, allow_public: bool) -> Option<IpAddr> {
        self.preferred(allow_public).or(self.last_resort)
    }
}

/// Chooses the address to advertise: `given`; else a specific bind address; else `own`, which
/// [`OwnAddresses::choose`] has picked. If only a port is given (`:9094`), the IP address is chosen
/// as if nothing were given.
///
/// `bind` carries the port that is actually bound. Without any address, the unspecified one is
/// advertised, as in Alertmanager.
///
/// # Errors
/// The given address is not `IP:port`.
pub fn advertised(
    given: Option<&str>,
    bind: SocketAddr,
    own: Option<IpAddr>,
    peers: &[String],
) -> Result<Advertised, String> {
    let found = match bind.ip() {
        ip if ip.is_unspecified() => own.unwrap_or(ip),
        ip => ip,
    };
    let address = match given {
        Some(text) => {
            let bad = |err: &dyn Display| {
                alloc::format!("failed to parse advertise address {text:?}: {err}")
            };
            let (host, port) = split_host_port(text).map_err(|error| bad(&error))?;
            let ip = match host {
                "" => found,
                host => host.parse().map_err(|_| bad(&"not an IP address"))?,
            };
            SocketAddr::new(ip.to_canonical(), port)
        }
        None => SocketAddr::new(found, bind.port()),
    };
    let is_unroutable = is_unroutable(address.ip()) && peers.iter().any(|peer| is_elsewhere(peer));
    Ok(Advertised { address, is_unroutable })
}

/// Returns whether a configured peer is on another host: an address that is not a loopback one, or
/// a name other than `localhost`.
pub(super) fn is_elsewhere(peer: &str) -> bool {
    let host = split_host_port(peer).map_or(peer, |(host, _)| host);
    match host.parse::<IpAddr>() {
        Ok(ip) => !ip.is_loopback(),
        Err(_) => host != "localhost",
    }
}

/// Parses the host's own IPv4 addresses from Linux's `/proc/net/fib_trie`.
pub fn local_addresses(trie: &str) -> impl Iterator<Item = IpAddr> {
    let mut last = None;
    trie.lines().filter_map(move |line| {
        let line = line.trim_start();
        if let Some(ip) = line.strip_prefix("|-- ") {
            last = ip.trim().parse().ok();
        }
        last.filter(|_| line.starts_with("/32 host LOCAL"))
    })
}

fn is_private(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => {
            let [a, b, ..] = ip.octets();
            ip.is_private() || (a == 100 && b & 0xc0 == 64) || (a == 198 && b & 0xfe == 18)
        }
        IpAddr::V6(ip) => ip.is_unique_local(),
    }
}

/// Returns whether an address is in 2001::/16, and not in its block for documentation.
fn is_last_resort(ip: IpAddr) -> bool {
    let IpAddr::V6(ip) = ip else { return false };
    matches!(ip.segments(), [0x2001, second, ..] if second != 0xdb8)
}

fn is_public(ip: IpAddr) -> bool {
    let is_bound_to_link = match ip {
        IpAddr::V4(ip) => ip.is_link_local() || ip.is_broadcast(),
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    };
    !(is_unroutable(ip) || ip.is_multicast() || is_bound_to_link)
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString as _;

    use super::*;

    const TRIE: &str = r"
Main:
  +-- 0.0.0.0/0 3 0 4
     |-- 0.0.0.0
        /0 universe UNICAST
     +-- 10.0.0.0/24 2 0 2
        |-- 10.0.0.0
           /24 link UNICAST
        |-- 10.0.0.7
           /32 host LOCAL
        |-- 10.0.0.255
           /32 link BROADCAST
     |-- 127.0.0.1
        /32 host LOCAL
";

    #[test]
    fn own_addresses_are_classified() {
        let read = |text: &str| text.parse::<IpAddr>().expect("an address");
        let local: alloc::vec::Vec<_> = local_addresses(TRIE).collect();
        assert_eq!(local, [read("10.0.0.7"), read("127.0.0.1")]);
        for (own, by_default, if_public_is_allowed) in [
            ("127.0.0.1 169.254.1.1 fe80::1 0.0.0.0", None, None),
            ("8.8.8.8 172.16.0.1 10.0.0.1", Some("172.16.0.1"), Some("172.16.0.1")),
            ("172.32.0.1 100.64.0.1", Some("100.64.0.1"), Some("100.64.0.1")),
            ("198.20.0.1 198.19.0.1 172.17.0.1", Some("198.19.0.1"), Some("198.19.0.1")),
            ("2001:db8::1", None, Some("2001:db8::1")),
            ("2001:2::1 fd00::1", Some("fd00::1"), Some("fd00::1")),
            ("8.8.8.8 2001:470::1", Some("2001:470::1"), Some("8.8.8.8")),
        ] {
            let found = OwnAddresses::new(own.split(' ').map(read));
            assert_eq!(found.choose(false), by_default.map(read), "{own}");
            assert_eq!(found.choose(true), if_public_is_allowed.map(read), "{own}");
        }
    }

    fn find(given: Option<&str>, bind: &str, allow_public: bool) -> String {
        let bind = bind.parse().expect("an address");
        let public = Some(IpAddr::from([1, 2, 3, 4]));
        advertised(given, bind, OwnAddresses::new(public).choose(allow_public), &[])
            .map_or_else(|err| err, |found| found.address.to_string())
    }

    #[test]
    fn the_given_address_wins() {
        assert_eq!(find(Some("10.0.0.1:9"), "0.0.0.0:1", true), "10.0.0.1:9");
        assert_eq!(find(Some("[::ffff:10.0.0.1]:9"), "0.0.0.0:1", true), "10.0.0.1:9");
        assert!(find(Some("host:9"), "0.0.0.0:1", true).contains("failed to parse advertise"));
        assert_eq!(find(Some(":9"), "10.0.0.1:1", true), "10.0.0.1:9");
        assert_eq!(find(Some(":9"), "0.0.0.0:1", true), "1.2.3.4:9");
        assert_eq!(find(None, "10.0.0.1:1", true), "10.0.0.1:1");
        assert_eq!(find(None, "0.0.0.0:1", true), "1.2.3.4:1");
        assert_eq!(find(None, "0.0.0.0:1", false), "0.0.0.0:1");
    }

    #[test]
    fn unroutable_addresses_are_reported() {
        let bind = SocketAddr::from(([127, 0, 0, 1], 1));
        for (peer, warned) in [("a:1", true), ("localhost:1", false), ("127.0.0.9:1", false)] {
            let found = advertised(None, bind, None, &[peer.to_string()]);
            assert_eq!(found.map(|found| found.is_unroutable), Ok(warned), "{peer}");
        }
    }
}
