//! `acknowledgements`: how long an acknowledgement lasts.

use alloc::format;

use campana_base::time::duration::format_prometheus;
use campana_client::schema::{keys, read_duration};
use campana_model::on_call::{
    AcknowledgementSettings,
    settings::{ACKNOWLEDGEMENT_DURATION, ACKNOWLEDGEMENT_DURATION_MAX},
};
use campana_yaml::{Abort, Cursor};

keys! {
    /// The durations of acknowledgements. If only one key is set, the default of the other gives
    /// way to it.
    pub(super) AcknowledgementKey as "acknowledgement_settings" {
        /// Duration of an acknowledgement that does not give one. Cannot be 0.
        Duration = "duration": "duration" => or_duration(ACKNOWLEDGEMENT_DURATION),
        /// Longest duration that an acknowledgement may give. Cannot be 0.
        MaxDuration = "max_duration": "duration" => or_duration(ACKNOWLEDGEMENT_DURATION_MAX),
    }
}

pub(super) fn read(at: &Cursor<'_>) -> Result<AcknowledgementSettings, Abort> {
    let (mut duration, mut max) = (None, None);
    at.section(|key: AcknowledgementKey, at| {
        let value = read_duration(&at)?;
        if value.is_some_and(|it| it.is_zero()) {
            let name = key.as_str();
            return Err(at.fail(format!("{name} must not be zero; write for example 8h")));
        }
        match key {
            AcknowledgementKey::Duration => duration = value,
            AcknowledgementKey::MaxDuration => max = value,
        }
        Ok(())
    })?;
    // A default gives way to the setting that is written.
    let max_duration =
        max.unwrap_or_else(|| ACKNOWLEDGEMENT_DURATION_MAX.max(duration.unwrap_or_default()));
    let duration = duration.unwrap_or_else(|| ACKNOWLEDGEMENT_DURATION.min(max_duration));
    if duration > max_duration {
        let (duration, max) = (format_prometheus(duration), format_prometheus(max_duration));
        return Err(at.fail(format!(
            "duration ({duration}) is longer than max_duration ({max}); shorten it or raise \
             max_duration"
        )));
    }
    Ok(AcknowledgementSettings { duration, max_duration })
}
