//! `acknowledgements`: how long an acknowledgement lasts.

use alloc::format;

use crate::{
    on_call::{
        AcknowledgementSettings,
        settings::{ACKNOWLEDGEMENT_DURATION, ACKNOWLEDGEMENT_DURATION_MAX},
    },
    schema::{keys, read_duration},
    time::duration::format_prometheus,
    yaml::{Abort, Cursor},
};

keys! {
    /// The durations of acknowledgements. If only one key is set, the default of the other gives
    /// way to it.
    pub(super) AcknowledgementKeys as "acknowledgement_settings" {
        /// Duration of an acknowledgement that does not give one. Cannot be 0.
        "duration": "duration" => or_duration(ACKNOWLEDGEMENT_DURATION),
        /// Longest duration that an acknowledgement may give. Cannot be 0.
        "max_duration": "duration" => or_duration(ACKNOWLEDGEMENT_DURATION_MAX),
    }
}

pub(super) fn read(at: &Cursor<'_>) -> Result<AcknowledgementSettings, Abort> {
    let (mut duration, mut max) = (None, None);
    at.fields(AcknowledgementKeys::NAMES, |key, at| {
        let value = read_duration(&at)?;
        if value.is_some_and(|it| it.is_zero()) {
            return Err(at.fail(format!("{key} must not be zero; write for example 8h")));
        }
        *(if key == "duration" { &mut duration } else { &mut max }) = value;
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
