//! The flags that history records, so that a replay makes the same decisions.

use alloc::{format, string::String, vec::Vec};
use core::time::Duration;

use campana_storage::history::local_zone;

use super::{
    flags::{InHistory, TABLE},
    parts::Settings,
};
use crate::cli::command::Kind;

impl Settings {
    /// Returns the values of the flags that a history file omits: the defaults of its first
    /// version.
    fn unrecorded() -> Self {
        Self { dispatch_warm_up: Duration::from_secs(15), ..Self::default() }
    }

    /// Returns the local time zone and the recorded flags, unless they can be omitted.
    #[doc(hidden)]
    pub fn recorded_flags(&self) -> String {
        let defaults = Self::unrecorded();
        let mut words = Vec::from_iter(self.local_zone.text().map(|zone| format!("TZ={zone}")));
        for row in TABLE {
            let InHistory::Recorded(value_of) = row.in_history else { continue };
            let (name, value) = (row.flag.name, value_of(self));
            if value != value_of(&defaults) {
                words.push(match (row.flag.kind, &*value) {
                    (Kind::Switch, "true") => format!("--{name}"),
                    (Kind::Switch, _) => format!("--no-{name}"),
                    _ => format!("--{name}={value}"),
                });
            }
        }
        words.join(" ")
    }

    /// Parses [recorded flags](Self::recorded_flags) into settings. Unknown flags, such as those of
    /// a later version, are ignored.
    #[doc(hidden)]
    pub fn of_recorded(flags: &str) -> Self {
        let read = |words: &[&str]| Self::from_flags(words).ok();
        let is_known = |word: &&str| word.starts_with("--") && read(&[word]).is_some();
        let known: Vec<&str> = flags.split_whitespace().filter(is_known).collect();
        let mut settings = read(&known).unwrap_or_default();
        if !known.iter().any(|word| word.starts_with("--dispatch.warm-up=")) {
            settings.dispatch_warm_up = Self::unrecorded().dispatch_warm_up;
        }
        settings.with_local_zone(local_zone(flags))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_marked_flag_survives_recording() {
        let marked = TABLE.iter().filter(|row| matches!(row.in_history, InHistory::Recorded(_)));
        for flag in marked.map(|row| row.flag) {
            let word = match flag.kind {
                Kind::Switch if flag.default == "true" => format!("--no-{}", flag.name),
                Kind::Switch => format!("--{}", flag.name),
                Kind::Duration => format!("--{}=1h2m3.5s", flag.name),
                Kind::Integer => format!("--{}=7", flag.name),
                _ => format!("--{}=classic-mode", flag.name),
            };
            let settings =
                Settings::of_recorded(&format!("TZ=Asia/Tokyo {word} --of-a-later-version"));
            assert_ne!(settings, Settings::of_recorded("TZ=Asia/Tokyo"), "{word}");
            assert_eq!(settings.recorded_flags(), format!("TZ=Asia/Tokyo {word}"));
        }
        assert_eq!(Settings::default().recorded_flags(), "--dispatch.warm-up=1m15s");
        assert_eq!(Settings::of_recorded("").dispatch_warm_up, Duration::from_secs(15));
    }
}
