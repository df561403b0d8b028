//! Loads a configuration as a server with certain flags does.

use crate::{Config, ConfigError, Warnings, settings::Settings};

/// Parses and resolves a configuration file according to `settings`. The result's warnings include
/// the lint warnings.
///
/// # Errors
/// All errors in the file.
pub fn load_config(text: &[u8], settings: &Settings) -> Result<Config, ConfigError> {
    load_config_with(text, settings, Warnings::Find)
}

fn load_config_with(
    text: &[u8],
    settings: &Settings,
    warnings: Warnings,
) -> Result<Config, ConfigError> {
    let file = settings.config_file.as_deref();
    let origin = crate::Origin {
        file: file.unwrap_or(crate::EMBEDDED),
        directory: file
            .and_then(|file| file.rsplit_once('/'))
            .map_or("", |(directory, _)| directory),
    };
    let rules =
        crate::LoadOptions { mode: settings.label_mode(), retention: settings.data_retention };
    let expansion = match &settings.variables {
        None => crate::Expansion::Placeholders,
        Some(variables) if settings.config_expand_env => crate::Expansion::Values(variables),
        Some(_) => crate::Expansion::Off,
    };
    let mut config =
        crate::load_with(text, &origin, &rules, expansion, warnings)?.in_zone(&settings.local_zone);
    if warnings == Warnings::Find {
        config.warnings.extend(crate::lint_warnings(&config, text));
    }
    if !settings.features.event_recorder {
        config.event_recorder = None;
    } else if config.event_recorder.iter().any(|recorder| !recorder.kafka_outputs.is_empty()) {
        let text = "event_recorder: kafka_outputs are not available in this version; use \
            webhook_outputs with an endpoint that forwards events to Kafka";
        return Err(crate::refuse(&origin, text));
    }
    Ok(config)
}

/// Reads a configuration for its routing only: the files that it names are on another host. It
/// may come from a client, so it gets no environment variables.
///
/// # Errors
/// The configuration is invalid.
pub fn load_routing(text: &[u8], settings: &Settings) -> Result<Config, ConfigError> {
    load_without_files(text, settings, Warnings::Find)
}

/// Like [`load_routing`], with a choice about the lint warnings.
///
/// # Errors
/// The configuration is invalid.
pub fn load_without_files(
    text: &[u8],
    settings: &Settings,
    warnings: Warnings,
) -> Result<Config, ConfigError> {
    let mut config = load_config_with(text, &settings.clone().without_variables(), warnings)?;
    if config.templates.is_none() {
        config.templates =
            Some(campana_template::Set::with_defaults().in_zone(&settings.local_zone));
    }
    Ok(config)
}
