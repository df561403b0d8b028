//! The addresses of this host, in the order in which a cluster member prefers to advertise them.

use std::{
    fs,
    net::{IpAddr, UdpSocket},
};

use campana_gossip::{OwnAddresses, local_addresses};
use nix::{ifaddrs::getifaddrs, net::if_::InterfaceFlags, sys::socket::SockaddrStorage};

/// The prefixes of the bridges of container engines. Most hosts have the same addresses on them.
const CONTAINER_BRIDGES: [&str; 6] = ["docker", "cni", "podman", "virbr", "lxcbr", "lxdbr"];

/// An address of a network interface.
struct Link {
    interface: String,
    address: IpAddr,
    prefix_length: u32,
    is_up: bool,
    has_carrier: bool,
}

impl Link {
    fn is_container_bridge(&self) -> bool {
        // Docker names a network's bridge after its ID. `br-lan` is an ordinary link.
        let id = self.interface.strip_prefix("br-").unwrap_or_default();
        (id.len() == 12 && id.bytes().all(|byte| byte.is_ascii_hexdigit()))
            || CONTAINER_BRIDGES.iter().any(|prefix| self.interface.starts_with(prefix))
    }
}

/// Returns whether an address of this host is on the bridge of a container engine.
pub(crate) fn is_on_container_bridge(address: IpAddr) -> bool {
    links().into_iter().flatten().any(|link| link.address == address && link.is_container_bridge())
}

/// Returns the addresses to choose from. The other interfaces count only if the default routes have
/// no address that may be advertised. Sends no packets.
pub(crate) fn own_addresses(allows_public: bool) -> Vec<IpAddr> {
    let (mut addresses, links) = (default_sources(), links());
    if addresses.is_empty() {
        // The routing table keeps the address of a link that is switched off.
        let is_off = |address: &IpAddr| {
            links.iter().flatten().any(|link| link.address == *address && !link.is_up)
        };
        addresses.extend(routed_locally().into_iter().filter(|address| !is_off(address)));
    }
    if OwnAddresses::new(addresses.iter().copied()).preferred(allows_public).is_none() {
        match links {
            Some(links) => addresses.extend(by_preference(links, &addresses)),
            None => addresses.extend(routed_locally()),
        }
    }
    addresses
}

/// Returns the source addresses of the default routes.
fn default_sources() -> Vec<IpAddr> {
    // Addresses reserved for documentation, which use the default route.
    let probes = [("0.0.0.0:0", "198.51.100.1:9"), ("[::]:0", "[2001:db8::1]:9")];
    let sources = probes.into_iter().filter_map(|(from, to)| {
        let socket = UdpSocket::bind(from).ok()?;
        socket.connect(to).ok()?;
        Some(socket.local_addr().ok()?.ip())
    });
    sources.collect()
}

/// Returns the IPv4 addresses in Linux's routing table.
fn routed_locally() -> Vec<IpAddr> {
    local_addresses(&fs::read_to_string("/proc/net/fib_trie").unwrap_or_default()).collect()
}

/// Lists the interfaces, unless a sandbox forbids netlink sockets.
fn links() -> Option<Vec<Link>> {
    let links = getifaddrs().ok()?.filter_map(|interface| {
        Some(Link {
            address: ip_of(&interface.address?)?,
            prefix_length: match ip_of(&interface.netmask?)? {
                IpAddr::V4(mask) => mask.to_bits().count_ones(),
                IpAddr::V6(mask) => mask.to_bits().count_ones(),
            },
            is_up: interface.flags.contains(InterfaceFlags::IFF_UP),
            has_carrier: interface.flags.contains(InterfaceFlags::IFF_RUNNING),
            interface: interface.interface_name,
        })
    });
    Some(links.collect())
}

/// Returns the IP address of a socket address; `None` for a hardware address.
fn ip_of(address: &SockaddrStorage) -> Option<IpAddr> {
    let v4 = address.as_sockaddr_in().map(|v4| v4.ip().into());
    v4.or_else(|| address.as_sockaddr_in6().map(|v6| v6.ip().into()))
}

/// Sorts addresses as Alertmanager does: those on the interface of a default route, then IPv4, then
/// the larger networks. Unlike there, links without a carrier and container bridges come last.
/// Links that are switched off are left out.
fn by_preference(mut links: Vec<Link>, default_sources: &[IpAddr]) -> Vec<IpAddr> {
    links.retain(|link| link.is_up);
    let with_default = links.iter().filter(|link| default_sources.contains(&link.address));
    let with_default = Vec::from_iter(with_default.map(|link| link.interface.clone()));
    links.sort_by_key(|link| {
        let is_other_interface = !with_default.contains(&link.interface);
        let is_doubtful = (link.is_container_bridge(), !link.has_carrier);
        (is_other_interface, is_doubtful, link.address.is_ipv6(), link.prefix_length)
    });
    links.into_iter().map(|link| link.address).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_private_address_is_chosen_as_by_alertmanager_but_not_on_a_bridge() {
        let public = "203.0.113.1".parse().expect("an address");
        for (others, expected) in [
            ("lan fd00::1 64, lan 10.0.0.1 24", "10.0.0.1"),
            ("lan 192.168.0.1 24, san 10.0.0.1 16", "10.0.0.1"),
            ("lan 10.0.0.1 16, wan 192.168.0.1 24", "192.168.0.1"),
            ("docker0 172.17.0.1 16, lan 10.0.0.1 24", "10.0.0.1"),
            ("br-0123456789ab 172.18.0.1 16, br-lan 10.0.0.1 24", "10.0.0.1"),
            ("unplugged 10.1.0.1 16, lan 10.0.0.1 24", "10.0.0.1"),
            ("docker0 172.17.0.1 16, unplugged 10.1.0.1 24", "10.1.0.1"),
            ("docker0 172.17.0.1 16, lan fd00::1 64", "fd00::1"),
            ("off 10.1.0.1 16, docker0 172.17.0.1 16", "172.17.0.1"),
            ("off 10.1.0.1 16, lan 2001:2::1 64", "2001:2::1"),
        ] {
            let links = format!("lo 127.0.0.1 8, wan {public} 24, {others}");
            let links = links.split(", ").map(|link| {
                let words = Vec::from_iter(link.split(' '));
                Link {
                    interface: words[0].into(),
                    address: words[1].parse().expect("an address"),
                    prefix_length: words[2].parse().expect("a number"),
                    is_up: words[0] != "off",
                    has_carrier: words[0] != "unplugged",
                }
            });
            let own = OwnAddresses::new(by_preference(links.collect(), &[public]));
            assert_eq!(own.choose(false), expected.parse().ok(), "{others}");
        }
    }
}
