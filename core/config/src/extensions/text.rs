//! The joined text of the main file and the extensions file, and the locations in it.
//!
//! Reloads, what-if jobs and history pass a configuration around as one text. The extensions are
//! its second YAML document, which Alertmanager and released versions ignore.

use alloc::{string::String, vec::Vec};

use campana_yaml::{Cursor, Problem, decode::SourceLocation};

use crate::source::{file_problem, tag_as_extensions_file};

/// The start of the line between the two files. The name of the extensions file follows.
const SEPARATOR: &[u8] = b"\n--- # campana extensions file: ";

/// Joins the content of a main file and of the extensions file `name` into the text that
/// [`load`](crate::load()) takes. Relative paths in the extensions are relative to `name`.
pub fn join_extensions(main: &[u8], name: &str, extensions: &[u8]) -> Vec<u8> {
    [main, SEPARATOR, name.replace(['\n', '\r'], "?").as_bytes(), b"\n", extensions].concat()
}

/// The name of the extensions that a server reports or has recorded.
pub const SERVER_EXTENSIONS: &str = "(the server's extensions)";

/// Joins `text` with the extensions of the joined text `active`, as [`SERVER_EXTENSIONS`]. Returns
/// `None` if `text` has extensions of its own, or `active` has none.
pub fn keep_extensions(text: &[u8], active: &str) -> Option<Vec<u8>> {
    let (_, kept) = split(active.as_bytes()).ok()?.extensions?;
    let has_none = split(text).ok()?.extensions.is_none();
    has_none.then(|| join_extensions(text, SERVER_EXTENSIONS, kept))
}

/// Returns the main file of a text, and the extensions file if it is joined with one.
pub fn split_extensions(text: &str) -> (&str, Option<&str>) {
    match split(text.as_bytes()) {
        Ok(Texts { main, extensions: Some((_, more)) }) => {
            (&text[..main.len()], Some(&text[text.len() - more.len()..]))
        }
        _ => (text, None),
    }
}

/// The parts of a joined text.
pub(crate) struct Texts<'a> {
    pub(crate) main: &'a [u8],
    /// The name and the content of the extensions file.
    pub(crate) extensions: Option<(String, &'a [u8])>,
}

/// Reverses [`join_extensions`].
pub(crate) fn split(text: &[u8]) -> Result<Texts<'_>, Problem> {
    let mut found = memchr::memmem::find_iter(text, SEPARATOR);
    let Some(at) = found.next() else { return Ok(Texts { main: text, extensions: None }) };
    if found.next().is_some() {
        let text = "the extensions are given twice; remove the line \"--- # campana extensions \
                    file\" and keep them in the file of --config.extensions-file";
        return Err(file_problem(text.into()));
    }
    let rest = &text[at + SEPARATOR.len()..];
    let end = memchr::memchr(b'\n', rest).unwrap_or(rest.len());
    let name = String::from_utf8_lossy(&rest[..end]).trim_end_matches('\r').into();
    let extensions = Some((name, rest.get(end + 1..).unwrap_or_default()));
    Ok(Texts { main: &text[..at], extensions })
}

/// Returns the [tagged](tag_as_extensions_file) location of a value in the extensions file.
pub(super) fn location(at: &Cursor<'_>) -> SourceLocation {
    let mut location = at.source_location();
    tag_as_extensions_file(&mut location.line);
    location
}
