//! Loads a configuration: decodes, parses and resolves it.

use alloc::{borrow::ToOwned as _, sync::Arc, vec::Vec};

use super::{
    Config, ConfigError, LoadOptions, Origin, invisible, lint, raw, resolve, source::file_problem,
};
use crate::{
    hash::config_hash,
    schema::Context,
    yaml::{self, Abort, Cursor, Log, Problem},
};

/// Loads a configuration. One that [needs](Config::needs) files from disk is ready only after
/// [`Config::complete`] has been called.
///
/// # Errors
/// The input is too long, not UTF-8, not YAML, or fails validation; see [`ConfigError`].
pub fn load(text: &[u8], origin: &Origin<'_>, rules: &LoadOptions) -> Result<Config, ConfigError> {
    let config = read(text, origin, rules)
        .map_err(|problems| ConfigError { file: origin.file.to_owned(), problems })?;
    if config.needs().is_empty() { config.complete(&[]) } else { Ok(config) }
}

/// Creates the error for a configuration that is valid but cannot be used.
pub fn refuse(origin: &Origin<'_>, text: &str) -> ConfigError {
    ConfigError {
        file: origin.file.to_owned(),
        problems: Vec::from([file_problem(text.to_owned())]),
    }
}

fn read(bytes: &[u8], origin: &Origin<'_>, rules: &LoadOptions) -> Result<Config, Vec<Problem>> {
    let mut config = invisible::read(bytes, |text| parse(text, origin, rules))?;
    config.hash = config_hash(bytes);
    Ok(config)
}

fn parse(text: &str, origin: &Origin<'_>, rules: &LoadOptions) -> Result<Config, Vec<Problem>> {
    let root = yaml::load(text).map_err(|problem| Vec::from([problem]))?;
    let root = root.filter(|root| !root.is_null()).ok_or_else(|| {
        let hint = "add at least `route: {receiver: NAME}` and that receiver";
        Vec::from([file_problem(alloc::format!("no route provided in config; {hint}"))])
    })?;
    let log = Log::default();
    let context = Context::new(rules.mode, origin.directory);
    let at = Cursor::root(&root, &log);
    let mut file = raw::read(&at, &context).map_err(|Abort(problem)| Vec::from([*problem]))?;
    let problems = log.into_inner();
    if !problems.is_empty() {
        return Err(problems);
    }
    let mut config = resolve::resolve(&mut file, rules, context.warnings.into_inner())?;
    config.untold = context.untold.into_inner();
    config.untold.extend(lint::undelivered(&config, &root));
    config.document = Some(Arc::new(root));
    Ok(config)
}
