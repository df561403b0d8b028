//! `config schema`: the JSON Schemas of configuration and test files, and the reference page.
//!
//! The keys of the server's files come from the declarations that its parser uses.

mod json;
mod markdown;
mod test_file;
#[cfg(test)]
mod tests;
mod types;

use campana_client::schema::Section;

use self::test_file::TEST_FILE;
use crate::session::{Failure, Session, print};

const CONFIG_FILE: &str = "configuration";
const EXTENSIONS_FILE: &str = "extensions_file";
/// The top-level sections of the files that the server reads.
const SERVER_FILES: [&str; 4] = [CONFIG_FILE, EXTENSIONS_FILE, "web_config", "cluster_tls_config"];

/// Prints a JSON Schema, or the reference page.
pub(crate) fn schema(session: &Session) -> Result<(), Failure> {
    if session.switch("markdown") {
        return print(&markdown::page(&sections()));
    }
    let root = match session.values().first().map(String::as_str) {
        None | Some("config") => CONFIG_FILE,
        Some("extensions") => EXTENSIONS_FILE,
        Some("test") => TEST_FILE,
        Some(other) => {
            return Err(format!("unknown kind of file {other:?}; use config, extensions or test"));
        }
    };
    print(&format!("{:#}\n", json::schema(&sections(), root)))
}

fn sections() -> Vec<Section> {
    [campana_config::sections(), test_file::sections()].concat()
}
