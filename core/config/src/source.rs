//! The text of a configuration file, and the problems that concern it as a whole.

use alloc::{borrow::Cow, string::String};

use campana_base::text;
use campana_yaml::{Problem, ProblemKind};

/// Maximum bytes of a configuration file. A file with 20,000 routes is under 3 MB. A larger file
/// is rejected so that a reload cannot exhaust memory, and the running configuration stays active.
pub const CONFIG_BYTES_MAX: usize = 16 << 20;

/// The bit of a line number that says that the line is in the extensions file, not in the main
/// file. No file has as many lines.
///
/// The settings of both files are resolved together, and a location has no field for its file. Only
/// [`tag_as_extensions_file`] and [`take_extensions_file_tag`] use the bit.
const EXTENSIONS_FILE_TAG: u32 = 1 << 30;

/// Records in a line number that it refers to the extensions file. The number must not be shown
/// until [`take_extensions_file_tag`] has restored it.
pub(crate) const fn tag_as_extensions_file(line: &mut u32) {
    *line |= EXTENSIONS_FILE_TAG;
}

/// Returns whether a problem has the [tag](tag_as_extensions_file).
pub(crate) const fn is_in_extensions_file(problem: &Problem) -> bool {
    problem.line & EXTENSIONS_FILE_TAG != 0
}

/// Returns whether a problem is in the extensions file, and restores its plain line number.
pub(crate) const fn take_extensions_file_tag(problem: &mut Problem) -> bool {
    let is_tagged = is_in_extensions_file(problem);
    problem.line &= !EXTENSIONS_FILE_TAG;
    is_tagged
}

pub(super) fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, Problem> {
    if bytes.len() > CONFIG_BYTES_MAX {
        return Err(file_problem(alloc::format!(
            "the configuration is too large: {} bytes; the limit is {CONFIG_BYTES_MAX}",
            bytes.len()
        )));
    }
    text::decode(bytes).map_err(|valid| {
        let before = &bytes[..valid];
        let line = 1 + memchr::memchr_iter(b'\n', before).count();
        let column = 1 + before.iter().rev().take_while(|b| **b != b'\n').count();
        Problem::syntax(
            u32::try_from(line).unwrap_or(u32::MAX),
            u32::try_from(column).unwrap_or(u32::MAX),
            "invalid UTF-8; save the file in UTF-8",
        )
    })
}

/// Creates a problem that concerns the file as a whole.
pub(super) fn file_problem(text: String) -> Problem {
    Problem::new(1, 1, String::new(), text)
}

/// Creates a problem outside the main file. Its text begins with its own file and location.
pub(super) fn other_file_problem(text: String) -> Problem {
    Problem { kind: ProblemKind::InOtherFile, ..file_problem(text) }
}
