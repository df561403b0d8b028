//! The egress filter: networks that the operator forbids notifications to connect to.
//!
//! Anyone who can configure a receiver or respond with a redirect chooses what campana connects to,
//! including hosts that they cannot reach themselves. A cloud's metadata service, for example,
//! returns credentials to any caller. The filter checks addresses after name resolution and just
//! before connecting, so neither a host name nor a redirect can bypass it.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use serde::{Deserialize, Serialize};

use crate::{SendError, SendErrorKind, connection_plan::ConnectionPlan};

/// Named sets of ranges. The first is denied whenever the filter is enabled.
const NAMED_RANGES: [(&str, &[&str]); 3] = [
    (
        "metadata",
        &[
            "169.254.0.0/16",
            "fe80::/10",
            "fd00:ec2::254/128",
            "fd20:ce::254/128",
            "100.100.100.200/32",
            "168.63.129.16/32",
            "192.0.0.192/32",
        ],
    ),
    // On Linux, connecting to the unspecified address reaches the local host.
    ("loopback", &["127.0.0.0/8", "::1/128", "0.0.0.0/8", "::/128"]),
    ("private", &["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]),
];

/// The addresses that notifications may not connect to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Egress {
    denied: Vec<Range>,
    allowed: Vec<Range>,
}

/// A CIDR range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(not(clippy), doc(hidden))]
pub struct Range {
    is_v4: bool,
    bits: u128,
    prefix: u8,
}

impl Range {
    /// Parses `10.0.0.0/8` or a single address. Host bits are ignored.
    pub fn parse(text: &str) -> Option<Self> {
        let (address, prefix) = match text.split_once('/') {
            Some((address, prefix)) => (address, Some(prefix)),
            None => (text, None),
        };
        let (is_v4, bits, width) = split(address.parse().ok()?);
        let prefix = match prefix {
            None => width,
            Some(text) if !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit()) => {
                text.parse().ok().filter(|prefix| *prefix <= width)?
            }
            Some(_) => return None,
        };
        Some(Self { is_v4, bits, prefix })
    }

    /// Returns whether the ranges together contain all IPv4 addresses, or all IPv6 addresses.
    pub fn cover_a_family(ranges: &[Self]) -> bool {
        [(true, u128::from(u32::MAX)), (false, u128::MAX)].into_iter().any(|(is_v4, max)| {
            let bounds = |range: &Self| {
                let host = max.checked_shr(range.prefix.into()).unwrap_or(0);
                (range.bits & !host, range.bits | host)
            };
            let mut all: Vec<_> =
                ranges.iter().filter(|it| it.is_v4 == is_v4).map(bounds).collect();
            all.sort_unstable();
            // The lowest address that is not covered yet.
            let mut next = 0;
            all.into_iter().any(|(first, last)| {
                let is_adjacent = first <= next;
                if is_adjacent {
                    next = next.max(last.saturating_add(1));
                }
                is_adjacent && last == max
            })
        })
    }

    /// Returns whether an address of the range's family is within it.
    pub fn contains(&self, ip: IpAddr) -> bool {
        let (is_v4, bits, width) = split(ip);
        let free = u32::from(width - self.prefix.min(width));
        is_v4 == self.is_v4 && (bits ^ self.bits).checked_shr(free).unwrap_or(0) == 0
    }
}

/// Returns whether the address is IPv4, its bits, and its width in bits.
fn split(ip: IpAddr) -> (bool, u128, u8) {
    match ip {
        IpAddr::V4(ip) => (true, u128::from(ip.to_bits()), 32),
        IpAddr::V6(ip) => (false, ip.to_bits(), 128),
    }
}

/// Returns the IPv4 address embedded in an IPv4-mapped, IPv4-compatible, NAT64 or 6to4 address.
fn embedded_ipv4(ip: Ipv6Addr) -> Option<Ipv4Addr> {
    let v4 =
        |high: u16, low: u16| Some(Ipv4Addr::from_bits(u32::from(high) << 16 | u32::from(low)));
    match ip.segments() {
        [0, 0, 0, 0, 0, 0 | 0xffff, high, low] | [0x64, 0xff9b, 0, 0, 0, 0, high, low] => {
            v4(high, low)
        }
        [0x2002, high, low, ..] => v4(high, low),
        _ => None,
    }
}

impl Egress {
    /// Parses comma-separated lists of CIDR ranges, named ranges and addresses. If anything is
    /// denied, `metadata` is denied too. `allowed` lists exceptions.
    ///
    /// # Errors
    /// An entry is not a valid range, or there are exceptions without a deny list.
    pub fn parse(denied: &[String], allowed: &[String]) -> Result<Self, String> {
        let parse = |lists| ranges(lists).map_err(|error| error.to_string());
        let mut egress = Self { denied: parse(denied)?, allowed: parse(allowed)? };
        if egress.denied.is_empty() && !egress.allowed.is_empty() {
            return Err("exceptions need a deny list; set --notify.deny-egress".to_string());
        }
        if !egress.denied.is_empty() {
            egress.denied.extend(named_ranges(NAMED_RANGES[0].0).unwrap_or_default());
        }
        Ok(egress)
    }

    /// Checks an address that is about to be connected to.
    ///
    /// # Errors
    /// The address is denied. The error is not retryable.
    pub fn check(&self, ip: IpAddr) -> Result<(), SendError> {
        let within = |ranges: &[Range], ip| ranges.iter().any(|range| range.contains(ip));
        let denies = |ip| within(&self.denied, ip) && !within(&self.allowed, ip);
        let embedded = match ip {
            IpAddr::V4(_) => None,
            IpAddr::V6(ip) => embedded_ipv4(ip).map(IpAddr::V4),
        };
        if !denies(ip) && !embedded.is_some_and(denies) {
            return Ok(());
        }
        let message = format!("connections to {ip} are denied by --notify.deny-egress");
        Err(SendError { kind: SendErrorKind::Invalid, message })
    }

    /// Removes the denied addresses from those of a host.
    ///
    /// # Errors
    /// As [`check`](Self::check), if all of the addresses are denied.
    pub fn pass(
        &self,
        addresses: impl IntoIterator<Item = SocketAddr>,
    ) -> Result<Vec<SocketAddr>, SendError> {
        let mut passed = Vec::new();
        let mut refused = None;
        for address in addresses {
            match self.check(address.ip()) {
                Ok(()) => passed.push(address),
                Err(error) => refused = Some(error),
            }
        }
        match refused {
            Some(error) if passed.is_empty() => Err(error),
            _ => Ok(passed),
        }
    }

    /// Checks the target of a proxied request if it is an IP address. Host names are resolved by
    /// the proxy, which is responsible for checking them.
    ///
    /// # Errors
    /// As [`check`](Self::check).
    pub fn check_target(&self, plan: &ConnectionPlan) -> Result<(), SendError> {
        plan.host.parse().map_or(Ok(()), |ip| self.check(ip))
    }
}

/// A list entry that is not a range.
#[derive(Debug, thiserror::Error)]
#[error(
    "{:?} is not a CIDR range (10.0.0.0/8), an IP address or one of {}",
    .0, NAMED_RANGES.map(|(name, _)| name).join(", ")
)]
struct InvalidRange<'a>(&'a str);

fn ranges(lists: &[String]) -> Result<Vec<Range>, InvalidRange<'_>> {
    let parts = lists.iter().flat_map(|list| list.split(',')).map(str::trim);
    let mut ranges = Vec::new();
    for part in parts.filter(|part| !part.is_empty()) {
        match named_ranges(part) {
            Some(known) => ranges.extend(known),
            None => ranges.push(Range::parse(part).ok_or(InvalidRange(part))?),
        }
    }
    Ok(ranges)
}

fn named_ranges(name: &str) -> Option<Vec<Range>> {
    let (_, list) = NAMED_RANGES.iter().find(|(known, _)| *known == name)?;
    Some(list.iter().filter_map(|text| Range::parse(text)).collect())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn egress(denied: &str, allowed: &str) -> Egress {
        Egress::parse(&[denied.into()], &[allowed.into()]).expect("they are ranges")
    }

    fn denies(egress: &Egress, ip: &str) -> bool {
        egress.check(ip.parse().expect("an address")).is_err()
    }

    #[test]
    fn every_named_range_parses() {
        for (name, list) in NAMED_RANGES {
            assert_eq!(named_ranges(name).expect("it is known").len(), list.len(), "{name}");
        }
    }

    #[test]
    fn without_ranges_nothing_is_denied() {
        let off = Egress::default();
        assert!(!denies(&off, "169.254.169.254") && !denies(&off, "127.0.0.1"));
        assert_eq!(Egress::parse(&[], &[]).expect("nothing"), off);
    }

    #[test]
    fn an_enabled_filter_always_denies_metadata() {
        let on = egress("10.0.0.0/8,2001:db8::/32", "169.254.7.0/24");
        for ip in [
            "10.1.2.3",
            "169.254.169.254",
            "::ffff:169.254.169.254",
            "::169.254.169.254",
            "64:ff9b::a9fe:a9fe",
            "2002:a9fe:a9fe::1",
            "fe80::1",
            "febf::1",
            "fd00:ec2::254",
            "100.100.100.200",
            "::ffff:10.0.0.1",
            "2001:db8::1",
        ] {
            assert!(denies(&on, ip), "{ip}");
        }
        for ip in ["11.0.0.0", "127.0.0.1", "169.254.7.9", "::ffff:169.254.7.9", "fec0::1", "::1"] {
            assert!(!denies(&on, ip), "{ip}");
        }
        let inside = egress("loopback, private", "127.0.0.1");
        assert!(denies(&inside, "0.0.0.0") && denies(&inside, "::1") && denies(&inside, "::"));
        assert!(denies(&inside, "192.168.1.1") && denies(&inside, "fd12::1"));
        assert!(!denies(&inside, "127.0.0.1") && denies(&inside, "127.0.0.2"));
    }

    #[test]
    fn denied_addresses_of_a_host_are_removed() {
        let on = egress("10.0.0.0/8", "");
        let at = |text: &str| text.parse::<SocketAddr>().expect("an address");
        let both = [at("10.0.0.1:80"), at("192.0.2.1:80")];
        assert_eq!(on.pass(both).expect("one is left"), [both[1]]);
        let error = on.pass([both[0]]).expect_err("none is left");
        assert_eq!(error.kind, SendErrorKind::Invalid);
        assert!(error.message.contains("10.0.0.1 are denied by --notify.deny-egress"));
        assert_eq!(on.pass(Vec::new()).expect("nothing was refused"), []);
        let plan = |url| ConnectionPlan::new(url, None).expect("a URL");
        assert!(on.check_target(&plan("http://10.9.9.9/x")).is_err());
        assert!(on.check_target(&plan("http://[::ffff:a00:1]:8/x")).is_err());
        assert!(on.check_target(&plan("http://ten.example/x")).is_ok());
    }

    #[test]
    fn invalid_ranges_are_reported() {
        for text in ["x", "10.0.0.0/33", "10.0.0.0/", "10.0.0.0/+8", "::/129", "10.0.0/8", "1/2/3"]
        {
            let error = Egress::parse(&[text.into()], &[]).expect_err(text);
            assert!(error.contains(text) && error.contains("metadata, loopback"), "{error}");
        }
        assert!(Egress::parse(&[], &["10.0.0.0/8".into()]).is_err());
    }

    proptest! {
        #[test]
        fn a_range_contains_the_addresses_with_its_prefix(
            base: u32, other: u32, prefix in 0_u8..=32, wide: u128, far: u128, long in 0_u8..=128,
        ) {
            let same = prefix == 0 || base >> (32 - prefix) == other >> (32 - prefix);
            let range = Range::parse(&format!("{}/{prefix}", Ipv4Addr::from_bits(base)));
            let range = range.expect("a range");
            prop_assert_eq!(range.contains(Ipv4Addr::from_bits(other).into()), same);
            let on = Egress { denied: [range].into(), allowed: Vec::new() };
            let mapped = Ipv4Addr::from_bits(other).to_ipv6_mapped();
            prop_assert_eq!(on.check(mapped.into()).is_err(), same);
            let range = Range::parse(&format!("{}/{long}", Ipv6Addr::from_bits(wide)));
            let same = long == 0 || wide >> (128 - long) == far >> (128 - long);
            let far = Ipv6Addr::from_bits(far).into();
            prop_assert_eq!(range.expect("a range").contains(far), same);
        }

        #[test]
        fn an_exception_allows_only_its_own_range(ip: u32, prefix in 0_u8..=32) {
            let ip = Ipv4Addr::from_bits(ip);
            let range = format!("{ip}/{prefix}");
            let on = egress("0.0.0.0/0,::/0", &range);
            prop_assert!(on.check(ip.into()).is_ok());
            let (_, bits, _) = split(ip.into());
            if prefix > 0 {
                let neighbour = Ipv4Addr::from_bits(bits as u32 ^ 1 << (32 - prefix));
                prop_assert!(on.check(neighbour.into()).is_err());
            }
        }

        #[test]
        fn nothing_panics(text in "[0-9a-f:./,x ]{0,40}", ip: u128) {
            if let Ok(egress) = Egress::parse(&[text], &[]) {
                let _ = egress.check(Ipv6Addr::from_bits(ip).into());
            }
        }
    }
}
