//! Loads a configuration: decodes, parses and resolves it.

use alloc::{borrow::ToOwned as _, sync::Arc, vec::Vec};

use super::{
    Config, ConfigError, LoadOptions, Origin,
    extensions::{self, Texts},
    invisible, lint, raw, resolve,
    source::file_problem,
};
use crate::{
    hash::config_hash,
    schema::Context,
    yaml::{self, Abort, Cursor, Log, Problem},
};

/// Loads a configuration, which may be [joined](super::join_extensions) with an extensions file.
/// One that [needs](Config::needs) files from disk is ready only after [`Config::complete`] has
/// been called.
///
/// # Errors
/// The input is too long, not UTF-8, not YAML, or fails validation; see [`ConfigError`].
pub fn load(text: &[u8], origin: &Origin<'_>, rules: &LoadOptions) -> Result<Config, ConfigError> {
    let error = |file: &str, problems| ConfigError { file: file.to_owned(), problems };
    let Texts { main, extensions } =
        extensions::split(text).map_err(|problem| error(origin.file, [problem].into()))?;
    let name = extensions.as_ref().map_or("", |(name, _)| name);
    let read = invisible::read(main, |main| {
        let extensions = match &extensions {
            Some((_, text)) => extensions::read(name, text, rules.mode)?,
            None => extensions::File::default(),
        };
        parse(main, extensions, origin, rules)
    });
    let mut config = read.map_err(|mut problems| {
        let others: Vec<Problem> = problems.extract_if(.., extensions::unmark).collect();
        if problems.is_empty() { error(name, others) } else { error(origin.file, problems) }
    })?;
    config.hash = config_hash(text);
    config.relocate_warnings();
    if config.needs().is_empty() { config.complete(&[]) } else { Ok(config) }
}

/// Creates the error for a configuration that is valid but cannot be used.
pub fn refuse(origin: &Origin<'_>, text: &str) -> ConfigError {
    ConfigError {
        file: origin.file.to_owned(),
        problems: Vec::from([file_problem(text.to_owned())]),
    }
}

fn parse(
    text: &str,
    mut extensions: extensions::File,
    origin: &Origin<'_>,
    rules: &LoadOptions,
) -> Result<Config, Vec<Problem>> {
    let root = yaml::load(text).map_err(|problem| Vec::from([problem]))?;
    let mut root = root.filter(|root| !root.is_null()).ok_or_else(|| {
        let hint = "add at least `route: {receiver: NAME}` and that receiver";
        Vec::from([file_problem(alloc::format!("no route provided in config; {hint}"))])
    })?;
    let log = Log::default();
    let context = Context::new(rules.mode, origin.directory);
    let at = Cursor::root(&root, &log);
    let mut file = raw::read(&at, &context).map_err(|Abort(problem)| Vec::from([*problem]))?;
    let mut problems = log.into_inner();
    if !problems.is_empty() {
        problems.iter_mut().for_each(extensions::redirect_section);
        return Err(problems);
    }
    extensions.compare(&root);
    let mut config =
        resolve::resolve(&mut file, &mut extensions, rules, context.warnings.into_inner())?;
    config.untold = context.untold.into_inner();
    config.warnings.append(&mut extensions.warnings);
    config.untold.append(&mut extensions.missed);
    extensions.document.inspect(|it| extensions::graft(&mut root, it));
    config.untold.extend(lint::undelivered(&config, &root));
    config.document = Some(Arc::new(root));
    Ok(config)
}
