//! The file of `--http.config.file`: HTTP client settings.

use alloc::{borrow::ToOwned as _, vec::Vec};

use campana_client::{HttpConfig, http::read as http, schema::Context};
use campana_labels::Mode;
use campana_yaml::{Abort, Cursor, Log, Problem};

use crate::{ConfigError, Origin, invisible};

/// Parses HTTP client settings. An empty file gives the defaults.
///
/// # Errors
/// The file is invalid; see [`load`](crate::load()).
pub fn http_client(text: &[u8], origin: &Origin<'_>) -> Result<HttpConfig, ConfigError> {
    invisible::read(text, |text| read(text, origin))
        .map_err(|problems| ConfigError { file: origin.file.to_owned(), problems })
}

fn read(text: &str, origin: &Origin<'_>) -> Result<HttpConfig, Vec<Problem>> {
    let one = |problem| Vec::from([problem]);
    let root = campana_yaml::load(text).map_err(one)?;
    let Some(root) = root.filter(|root| !root.is_null()) else { return Ok(HttpConfig::default()) };
    let context = Context::new(Mode::Utf8, origin.directory);
    let log = Log::default();
    let read = http::read(&Cursor::root(&root, &log), &context);
    let read = read.map_err(|Abort(problem)| one(*problem))?;
    let problems = log.into_inner();
    if problems.is_empty() { Ok(read) } else { Err(problems) }
}
