//! Parsers and setters for the flags whose values have rules of their own.

use alloc::{borrow::ToOwned as _, string::String, vec::Vec};
use core::time::Duration;

use campana_base::event::{Format, Level};
use campana_client::egress::Egress;
use campana_labels::Regex;
use campana_storage::persist::Sync;

use super::{
    parts::{Features, Settings},
    url,
    value::{Malformed, Value, ValueError},
};

/// Minimum notification delay per position in the cluster, regardless of `--cluster.peer-timeout`:
/// a peer's notification log entry must arrive within it.
pub(crate) const PEER_TIMEOUT_MIN: Duration = Duration::from_millis(200);

/// Interval between checkpoints if `--data.maintenance-interval` is zero; equals the flag's
/// default.
pub(crate) const MAINTENANCE_INTERVAL: Duration = Duration::from_secs(15 * 60);

/// The retention period if `--data.retention` is zero.
pub(crate) const RETENTION_OF_ZERO: Duration = Duration::from_secs(24 * 3600);

/// Reads the path of the configuration file. Only the default may be empty.
pub(super) fn config_file(value: Value<'_>) -> Result<Option<String>, ValueError> {
    if value.given(value.name()).is_empty() {
        value.optional()
    } else {
        value.non_empty().map(Some)
    }
}

pub(super) fn sync(value: Value<'_>) -> Result<Sync, ValueError> {
    Ok(match value.choice()? {
        "always" => Sync::Always,
        "interval" => Sync::Interval,
        "never" => Sync::Never,
        _ => Sync::Mixed,
    })
}

pub(super) fn data_retention(value: Value<'_>) -> Result<Duration, ValueError> {
    Ok(match value.duration()? {
        // Without a notification log, every flush would notify again.
        Duration::ZERO => RETENTION_OF_ZERO,
        retention => retention,
    })
}

pub(super) fn maintenance_interval(value: Value<'_>) -> Result<Duration, ValueError> {
    Ok(match value.non_negative_duration()? {
        // With zero, Alertmanager saves its state only at shutdown.
        Duration::ZERO => MAINTENANCE_INTERVAL,
        interval => interval,
    })
}

/// Reads the denied ranges on their own, so that an error in them names their flag.
pub(super) fn denied_egress(value: Value<'_>) -> Result<Egress, ValueError> {
    let denied = value.list()?;
    Egress::parse(&denied, &[])
        .map_err(|err| value.invalid(&denied.join(","), Malformed::Egress(err)))
}

/// Reads the exceptions, and combines them with the denied ranges.
pub(super) fn allowed_egress(value: Value<'_>) -> Result<Egress, ValueError> {
    let allowed = value.list()?;
    Egress::parse(value.given("notify.deny-egress"), &allowed)
        .map_err(|err| value.invalid(&allowed.join(","), Malformed::Egress(err)))
}

/// Sets the listen addresses. With socket activation they are unused, and not validated.
pub(super) fn set_listen_addresses(
    settings: &mut Settings,
    value: Value<'_>,
) -> Result<(), ValueError> {
    settings.web_listen_addresses = value.list()?;
    if settings.web_systemd_socket {
        return Ok(());
    }
    settings
        .web_listen_addresses
        .iter()
        .try_for_each(|address| check_listen_address(value, address))
}

/// Validates a listen address: `host:port`, with IPv6 hosts in brackets.
fn check_listen_address(value: Value<'_>, address: &str) -> Result<(), ValueError> {
    if address.starts_with("vsock://") {
        return Err(ValueError::Vsock { flag: value.name(), address: address.to_owned() });
    }
    if address.is_empty() {
        return Ok(());
    }
    let Some((host, port)) = address.rsplit_once(':') else {
        return Err(value.invalid(address, Malformed::MissingPort));
    };
    // The runtime resolves service names, and picks a free port if the port is empty.
    let is_service = port.starts_with(|c: char| c.is_ascii_alphabetic());
    if !port.is_empty() && !is_service && port.parse::<u16>().is_err() {
        return Err(value.invalid(address, Malformed::Port));
    }
    let bracketed = host.starts_with('[') && host.ends_with(']');
    if host.contains(':') && !bracketed {
        return Err(value.invalid(address, Malformed::UnbracketedHost));
    }
    Ok(())
}

pub(super) fn external_url(value: Value<'_>) -> Result<Option<String>, ValueError> {
    let text = value.optional()?;
    text.as_deref().map(url::check).transpose()?;
    Ok(text)
}

pub(super) fn cors_origin(value: Value<'_>) -> Result<Option<String>, ValueError> {
    let Some(expression) = value.optional()? else { return Ok(None) };
    Regex::anchored(&expression)
        .map_err(|err| value.invalid(&expression, Malformed::Regex(err)))?;
    Ok(Some(expression))
}

pub(super) fn get_concurrency(value: Value<'_>) -> Result<Option<u32>, ValueError> {
    Ok(match value.integer()? {
        ..1 => None,
        n => Some(u32::try_from(n).unwrap_or(u32::MAX)),
    })
}

pub(super) fn web_timeout(value: Value<'_>) -> Result<Option<Duration>, ValueError> {
    Ok(Some(value.duration()?).filter(|duration| !duration.is_zero()))
}

/// Enables the memory limit, which `--enable-feature` may have enabled already.
pub(super) fn set_memory_limit(
    settings: &mut Settings,
    value: Value<'_>,
) -> Result<(), ValueError> {
    settings.features.auto_gomemlimit |= value.switch()?;
    Ok(())
}

/// Sets the ratio. As in Alertmanager, its range is checked only if the memory limit is enabled.
pub(super) fn set_memory_ratio(
    settings: &mut Settings,
    value: Value<'_>,
) -> Result<(), ValueError> {
    let text = value.text();
    let ratio = text.parse().ok().filter(|ratio: &f64| ratio.is_finite());
    let ratio = ratio.ok_or_else(|| value.invalid(text, Malformed::Number))?;
    if settings.features.auto_gomemlimit && (ratio <= 0.0 || ratio > 1.0) {
        return Err(ValueError::RatioOutOfRange { flag: value.name() });
    }
    settings.auto_gomemlimit_ratio = ratio;
    Ok(())
}

pub(super) fn peers(value: Value<'_>) -> Result<Vec<String>, ValueError> {
    Ok(value.list()?.iter().map(|peer| peer.trim().to_owned()).collect())
}

pub(super) fn peer_timeout(value: Value<'_>) -> Result<Duration, ValueError> {
    Ok(value.duration()?.max(PEER_TIMEOUT_MIN))
}

/// Reads the list of features, split at commas without trimming.
pub(super) fn set_features(settings: &mut Settings, value: Value<'_>) -> Result<(), ValueError> {
    let text = value.text();
    let mut features = Features::default();
    for name in text.split(',').filter(|_| !text.is_empty()) {
        match name {
            "alert-names-in-metrics" => features.alert_names_in_metrics = true,
            "receiver-name-in-metrics" => features.receiver_name_in_metrics = true,
            "group-key-in-metrics" => features.group_key_in_metrics = true,
            "classic-mode" => features.classic_mode = true,
            "utf8-strict-mode" => features.utf8_strict_mode = true,
            "auto-gomemlimit" => features.auto_gomemlimit = true,
            "event-recorder" => features.event_recorder = true,
            "muted-alerts-in-nflog" => settings.wants_muted_in_nflog = true,
            name => return Err(ValueError::UnknownFeature(name.to_owned())),
        }
    }
    if features.classic_mode && features.utf8_strict_mode {
        return Err(ValueError::ConflictingModes);
    }
    settings.features = features;
    Ok(())
}

pub(super) fn log_level(value: Value<'_>) -> Result<Level, ValueError> {
    Ok(match value.choice()? {
        "debug" => Level::Debug,
        "warn" => Level::Warn,
        "error" => Level::Error,
        _ => Level::Info,
    })
}

pub(super) fn log_format(value: Value<'_>) -> Result<Format, ValueError> {
    Ok(if value.choice()? == "json" { Format::Json } else { Format::Logfmt })
}
