//! Arbitrary configuration files, which must load or be rejected with errors.
#![no_main]

use std::time::Duration;

use campana_config::{LoadOptions, Origin};
use campana_core::label::Mode;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let origin = Origin { file: "fuzz.yml", directory: "" };
    let rules = LoadOptions { mode: Mode::Fallback, retention: Duration::from_secs(432_000) };
    if let Ok(config) = campana_config::load(bytes, &origin, &rules) {
        let _ = campana_config::lint_warnings(&config, bytes);
    }
});
