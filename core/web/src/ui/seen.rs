//! Identifies the alerts that a page showed, so that a later action covers no others.

use alloc::{
    string::{String, ToString as _},
    vec::Vec,
};

use campana_base::{
    hash::{Fingerprint, xxh64},
    time::{Stamp, Timestamp, rfc3339},
};
use campana_model::alert::{Entry, firing::started_by};

/// The maximum number of fingerprints in a token, which every row has. More alerts are represented
/// by one digest, which identifies only the complete set.
const TOKEN_ALERTS_MAX: usize = 10;

/// Returns the fingerprints of alerts, sorted and separated by commas.
pub(super) fn fingerprints(alerts: &[&Entry]) -> String {
    // The digits have a fixed width, so they sort as the numbers do.
    let mut all = Vec::from_iter(alerts.iter().map(|entry| entry.fingerprint.0));
    all.sort_unstable();
    let mut text = Vec::with_capacity(17 * all.len());
    for fingerprint in all {
        text.extend_from_slice(&Fingerprint(fingerprint).digits());
        text.push(b',');
    }
    text.pop();
    String::from_utf8(text).expect("digits are ASCII")
}

/// Returns a short text that identifies a set of alerts on every cluster member.
pub(super) fn token(alerts: &[&Entry]) -> String {
    if alerts.len() <= TOKEN_ALERTS_MAX {
        return fingerprints(alerts);
    }
    let digest = alerts.iter().fold(0, |digest, it| digest ^ xxh64(&it.fingerprint.digits()));
    Fingerprint(digest).to_string()
}

/// Returns the time at which alerts are shown: `now`, unless the clock has jumped back.
pub(super) fn time(alerts: &[&Entry], now: Timestamp) -> String {
    let at = alerts.iter().map(|it| it.alert.updated_at).fold(now, Ord::max);
    let mut text = String::new();
    rfc3339::write_nanos(&mut text, Stamp::utc(at));
    text
}

/// Keeps the firings that a page with this [`token`] and [`time`] is known to have shown.
pub(super) fn retain(alerts: &mut Vec<&Entry>, seen: &str, at: &str) {
    let at = rfc3339::parse_rfc3339(at).ok();
    alerts.retain(|it| at.is_some_and(|at| started_by(it, at.at)));
    if token(alerts) != seen {
        let seen: Vec<_> = seen.split(',').take(TOKEN_ALERTS_MAX).map(str::as_bytes).collect();
        alerts.retain(|it| seen.contains(&&it.fingerprint.digits()[..]));
    }
}
