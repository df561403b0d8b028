//! The declared keys of the files that the server reads.

use alloc::{collections::BTreeSet, vec::Vec};

use campana_client::schema::{DeclaredKey, Describe as _, Section};

use crate::{extensions::ExtensionsKey, raw::FileKey, tls::GossipTlsKey, web::WebKey};

/// The top-level section of the main file.
pub(super) const MAIN: &str = "configuration";
/// The top-level section of the extensions file.
pub(super) const EXTENSIONS: &str = "extensions_file";

/// Returns the sections `configuration`, `extensions_file`, `web_config` and `cluster_tls_config`,
/// which are the top levels of files. Every other section follows the first one that contains it.
pub fn sections() -> Vec<Section> {
    let mut sections = file_sections();
    WebKey::describe(&mut sections);
    GossipTlsKey::describe(&mut sections);
    sections
}

/// Returns the sections of the main file and of the extensions file.
pub(super) fn file_sections() -> Vec<Section> {
    let mut sections = Vec::new();
    FileKey::describe(&mut sections);
    ExtensionsKey::describe(&mut sections);
    // The sections that Alertmanager reads keep its syntax. In the others, a single value may be
    // written in place of a list of strings.
    let shared = alertmanager_sections(&sections);
    for section in sections.iter_mut().filter(|section| !shared.contains(section.name)) {
        for key in &mut section.keys {
            let element = TypeName::of(key).list_element();
            key.accepts_single_value =
                matches!(element, Some("string" | "matcher" | "path" | "secret"));
        }
    }
    sections
}

/// Returns the names of the sections that Alertmanager reads too: those that can be reached from
/// the top level of the main file through keys that it knows.
fn alertmanager_sections(sections: &[Section]) -> BTreeSet<&'static str> {
    let mut reached = BTreeSet::new();
    let mut to_visit = Vec::from([MAIN]);
    while let Some(name) = to_visit.pop() {
        // A type such as `string` is not a section.
        let Some(section) = sections.iter().find(|section| section.name == name) else { continue };
        let is_new = reached.insert(section.name);
        if is_new {
            let keys = section.keys.iter().filter(|key| !key.is_campana_only);
            to_visit.extend(keys.map(|key| TypeName::of(key).innermost()));
        }
    }
    reached
}

/// The type of a key, in the notation of [`DeclaredKey::type_name`]: any number of `list of` and
/// `map of`, followed by a word such as `string` or the name of a section.
#[derive(Clone, Copy)]
struct TypeName<'a>(&'a str);

impl<'a> TypeName<'a> {
    fn of(key: &'a DeclaredKey) -> Self {
        Self(&key.type_name)
    }

    /// Returns the type inside all lists and maps: `route` for `list of route`.
    fn innermost(self) -> &'a str {
        self.0.rsplit_once(' ').map_or(self.0, |(_, innermost)| innermost)
    }

    /// Returns the element type of the outermost list: `string` for `map of list of string`.
    fn list_element(self) -> Option<&'a str> {
        self.0.split_once("list of ").map(|(_, element)| element)
    }
}
