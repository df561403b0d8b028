//! Sections as the page `docs/reference/configuration.md`.

use campana_client::schema::{DeclaredKey, Fallback, Section};
use serde_json::Value;

use super::{
    SERVER_FILES,
    json::to_json,
    types::{self, TYPES, reachable, split_type},
};

const INTRODUCTION: &str = "\
# Configuration reference

Every key of the configuration file (`--config.file`), the extensions file (`--config.extensions-file`), the web
configuration file (`--web.config.file`) and the cluster TLS file (`--cluster.tls-config`). All are YAML. An unknown key is an error.

- **campana only** marks a key that Alertmanager rejects. Alertmanager 0.35 has all other keys, except those of the
  extensions file.
- An empty default means that the key is unset or empty.
- *Templated* means that strings in the value are Go templates, rendered for each notification.

`campanactl config schema` prints the keys of the configuration file as a JSON Schema, for completion and validation in
editors. `campanactl check-config FILE` also checks the rules that involve several keys.
";

/// Returns the page.
pub(super) fn page(sections: &[Section]) -> String {
    let names: Vec<_> = SERVER_FILES.iter().flat_map(|root| reachable(sections, root)).collect();
    let is_used = |name: &str| names.iter().any(|used| used == name);
    let sections: Vec<_> = sections.iter().filter(|section| is_used(section.name)).collect();
    let mut page = format!("{INTRODUCTION}\n## Contents\n\n");
    for section in &sections {
        page += &format!("- {}\n", link(section.name));
    }
    page += "\n## Value types\n\n| Type | Values |\n|---|---|\n";
    for it in TYPES.iter().filter(|it| is_used(it.name)) {
        page += &format!("| {} | {} |\n", it.name, it.help);
    }
    for section in sections {
        page += &format!("\n## `{}`\n\n{}\n\n", section.name, section.help);
        page += "| Key | Type | Default | Description |\n|---|---|---|---|\n";
        let mut keys: Vec<_> = section.keys.iter().collect();
        keys.sort_by_key(|key| key.help.starts_with("Deprecated"));
        page.extend(keys.into_iter().map(row));
    }
    page
}

fn link(section: &str) -> String {
    format!("[`{section}`](#{section})")
}

fn row(key: &DeclaredKey) -> String {
    let (containers, inner) = split_type(&key.type_name);
    let is_section = types::find(inner).is_none();
    let inner = if is_section { link(inner) } else { inner.to_owned() };
    let templated = if key.is_template { ", templated" } else { "" };
    let default = match &key.fallback {
        Fallback::Unset => String::new(),
        Fallback::Required => "required".to_owned(),
        // The section's own table has its defaults.
        Fallback::Value(_) if is_section => String::new(),
        Fallback::Value(value) => code(&to_json(value)),
        Fallback::Global(name) => format!("`global.{name}`"),
        Fallback::Derived(source) => (*source).to_owned(),
    };
    let mut help = key.help.to_owned();
    let choices = key.choices.iter().filter(|it| !it.is_empty()).map(|it| format!("`{it}`"));
    if !key.choices.is_empty() {
        help += &format!(" Allowed: {}.", choices.collect::<Vec<_>>().join(", "));
    }
    if key.is_campana_only {
        help += " **campana only.**";
    }
    let cells =
        [format!("`{}`", key.name), format!("{containers}{inner}{templated}"), default, help];
    format!("| {} |\n", cells.map(|cell| cell.replace('|', "\\|")).join(" | "))
}

fn code(value: &Value) -> String {
    let plain = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    match value {
        Value::Object(entries) => {
            let entries = entries.iter().map(|(key, value)| format!("`{key}: {}`", plain(value)));
            entries.collect::<Vec<_>>().join(", ")
        }
        _ => format!("`{}`", plain(value)),
    }
}
