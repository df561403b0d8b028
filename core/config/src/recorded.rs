//! The configurations that history has recorded: which parts of them matter to whom.

use alloc::string::String;
use core::time::Duration;

use campana_labels::Mode;
use campana_model::on_call::Schedules;

use crate::{
    Config, ConfigError, Expansion, LoadOptions, Origin, Warnings, load_with, split_extensions,
};

impl Config {
    /// Returns the people and schedules, for a replay that changes them.
    #[doc(hidden)]
    pub const fn schedules_mut(&mut self) -> &mut Schedules {
        &mut self.extensions.schedules
    }
}

/// Removes the last section of the main file, which no reader of history needs.
pub fn without_event_recorder(text: &str) -> String {
    let (main, _) = split_extensions(text);
    let end = main.find("\nevent_recorder:").map_or(main.len(), |at| at + 1);
    [&main[..end], &text[main.len()..]].concat()
}

/// Returns the parts of a recorded text that decide who is on call, or `None` if it has no people.
/// Most reloads change only other parts, and comparing costs far less than loading.
pub fn roster_sections(text: &str) -> Option<String> {
    let (main, extensions) = split_extensions(text);
    let extensions =
        extensions.filter(|text| text.lines().any(|line| line.starts_with("people:")))?;
    let has_targets = main.contains("on_call:");
    let (mut sections, mut is_wanted) = (String::from(extensions), false);
    for line in main.split_inclusive('\n') {
        if line.starts_with(|first: char| first.is_ascii_lowercase()) {
            is_wanted = line.starts_with("time_intervals:")
                || line.starts_with("mute_time_intervals:")
                || has_targets && line.starts_with("receivers:");
        }
        sections.extend(is_wanted.then_some(line));
    }
    Some(sections)
}

/// Loads a recorded text for its [roster](Config::roster), which no flag affects.
pub fn load_roster(text: &str) -> Result<Config, ConfigError> {
    let origin = Origin { file: "recorded.yml", directory: "" };
    let options = LoadOptions { mode: Mode::Fallback, retention: Duration::MAX };
    let text = without_event_recorder(text);
    load_with(text.as_bytes(), &origin, &options, Expansion::Placeholders, Warnings::Skip)
}
