//! Which unknown query parameters and fields campana's own endpoints refuse. Clients and proxies
//! add their own, such as cache busters, so the others are ignored.

use alloc::{string::String, vec::Vec};

use campana_yaml::decode::closest;

/// Names with which a client means to select, limit or time something. If they were ignored, it
/// would take the response for the one that it asked for.
const MISLEADING: [&str; 46] = [
    "active",
    "alertname",
    "alerts",
    "at",
    "dryrun",
    "duration",
    "end",
    "endsat",
    "equal",
    "expired",
    "expires",
    "expiresat",
    "filter",
    "fingerprint",
    "fingerprints",
    "from",
    "inhibited",
    "kind",
    "label",
    "labels",
    "limit",
    "matchers",
    "muted",
    "name",
    "negate",
    "offset",
    "op",
    "operator",
    "page",
    "person",
    "receiver",
    "regex",
    "schedule",
    "search",
    "severity",
    "silenced",
    "since",
    "start",
    "startsat",
    "state",
    "step",
    "timezone",
    "to",
    "ttl",
    "tz",
    "until",
];

/// Returns a name in lower case, without separators and brackets.
fn plain(name: &str) -> String {
    name.chars().filter(|it| it.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Returns whether a name that is not among the `known` ones is an error.
pub(super) fn is_refused<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> bool {
    let letters = |word: &str| {
        let mut all = Vec::from_iter(word.chars());
        all.sort_unstable();
        all
    };
    let name = plain(name);
    // Two swapped letters are two edits, which is too many for a short word.
    let resembles = |it: String| closest(&name, &[&it]).is_some() || letters(&name) == letters(&it);
    MISLEADING.contains(&&*name) || known.map(plain).any(resembles)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_similar_or_misleading_name_is_refused() {
        let known = ["since", "filter", "q", "createdBy"];
        for name in ["sinse", "snice", "Since", "filter[]", "filters", "created_by", "Q", "dry_run"]
        {
            assert!(is_refused(name, known.into_iter()), "{name}");
        }
        for name in ["_", "t", "v", "ts", "nocache", "orgId", "utm_source", "requestId", ""] {
            assert!(!is_refused(name, known.into_iter()), "{name}");
        }
    }
}
