//! The declared keys of the files that the server reads.

use alloc::{collections::BTreeSet, vec::Vec};

use super::{
    extensions::ExtensionsKeys, raw::FileKeys, tls::GossipTlsKeys, walk::MAIN, web::WebKeys,
};
use crate::schema::{Declarations, DeclaredKey, Describe as _, Section};

/// Returns the sections `configuration`, `extensions_file`, `web_config` and `cluster_tls_config`,
/// which are the top levels of files. Every other section follows the first one that contains it.
pub fn sections() -> Vec<Section> {
    let mut sections = file_sections();
    WebKeys::describe(&mut sections);
    GossipTlsKeys::describe(&mut sections);
    sections
}

/// Returns the sections of the main file and of the extensions file.
pub(super) fn file_sections() -> Vec<Section> {
    let mut sections = Vec::new();
    FileKeys::describe(&mut sections);
    ExtensionsKeys::describe(&mut sections);
    // The sections that Alertmanager reads keep its syntax.
    let (mut shared, mut pending) = (BTreeSet::new(), Vec::from([MAIN]));
    while let Some(name) = pending.pop() {
        let section = sections.iter().find(|it| it.name == name && shared.insert(it.name));
        let keys = section.into_iter().flat_map(|it| &it.keys).filter(|it| !it.is_campana_only);
        pending.extend(keys.filter_map(|it| it.type_name.rsplit(' ').next()));
    }
    for key in
        sections.iter_mut().filter(|it| !shared.contains(it.name)).flat_map(|it| &mut it.keys)
    {
        let element = key.type_name.split_once("list of ").map(|(_, element)| element);
        key.accepts_single_value =
            matches!(element, Some("string" | "matcher" | "path" | "secret"));
    }
    sections
}

/// Returns the keys of those [`sections`] that a struct declares: `global`, `tracing`,
/// `event_recorder`, the integrations and the structs inside of them. Type names refer to these
/// structs, and a path is a `string`.
pub fn declarations() -> Declarations {
    let sections = sections();
    let with_rust_type = |key: &DeclaredKey| {
        let words = key.type_name.split(' ').map(|word| match word {
            "path" => "string",
            _ => sections
                .iter()
                .find(|it| it.name == word)
                .and_then(|it| it.rust_name)
                .unwrap_or(word),
        });
        let mut key = key.clone();
        key.type_name = words.collect::<Vec<_>>().join(" ");
        key
    };
    let keys = |section: &Section| section.keys.iter().map(with_rust_type).collect();
    sections.iter().filter_map(|it| Some((it.rust_name?, keys(it)))).collect()
}
