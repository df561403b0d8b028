//! The changes that `--config.auto-reload` holds back until somebody reloads by hand.
//!
//! An empty template file and a file that is cut off are valid, and a generator leaves them behind
//! when it fails. Loading them would remove templates or access rules without an error.

use alloc::{format, string::String};

use campana_yaml::Node;

use crate::{Config, source::decode};

const REMEDY: &str = "run campanactl reload, or send SIGHUP";
const REMEDY_UNDER_RULES: &str = "run campanactl reload as an authenticated user, or send SIGHUP";

impl Config {
    /// Returns why this configuration must not replace `active` automatically, with the remedy.
    #[doc(hidden)]
    pub fn needs_confirmation(&self, active: &Self) -> Option<String> {
        let template = self.template_files.iter().find_map(|(path, has_any)| {
            (!has_any && active.template_files.get(path) == Some(&true)).then_some(&**path)
        });
        let mut removed =
            active.template_files.keys().filter(|it| !self.template_files.contains_key(*it));
        let needed = removed.next().filter(|_| self.broken_templates > active.broken_templates);
        let (file, problem) = match (template, needed, active.access_rules()) {
            (Some(file), ..) => (file, "has become empty"),
            (None, Some(file), _) => (&**file, "is gone, and a receiver lacks a template"),
            (None, None, Some(rules)) if self.access_rules().is_none() => {
                (&*rules.file, "would turn access control off")
            }
            _ => return None,
        };
        let remedy = if active.access_rules().is_some() { REMEDY_UNDER_RULES } else { REMEDY };
        Some(format!(
            "{file} {problem}, so no change is loaded automatically; restore the file, or if that \
             is intended, {remedy}"
        ))
    }

    /// Keeps the warning about removed access rules, because an automatic reload follows every
    /// manual one.
    #[doc(hidden)]
    pub fn keep_access_warning(&mut self, active: &Self) {
        self.extensions.has_lost_access_rules =
            active.extensions.has_lost_access_rules && self.access_rules().is_none();
    }
}

/// Describes the hold for a file that never stays the same for long enough.
pub fn unsettled(file: &str) -> String {
    format!(
        "{file} keeps changing, so no change is loaded automatically; stop its writer, or {REMEDY}"
    )
}

/// Returns whether a YAML file has any key with a value.
pub fn has_settings(text: &[u8]) -> bool {
    let root = decode(text).ok().and_then(|it| campana_yaml::load(&it).ok().flatten());
    root.as_ref().is_some_and(has_values)
}

pub(super) fn has_values(root: &Node) -> bool {
    root.entries().iter().any(|(_, value)| !value.is_null())
}

/// Returns whether a template file has more than comments. A generator's header may use `#`.
pub(super) fn has_templates(text: &str) -> bool {
    let is_comment = |action: &str| action.trim_start_matches(['-', ' ']).starts_with("/*");
    let has_text =
        |text: &str| text.lines().any(|it| !it.trim().is_empty() && !it.starts_with('#'));
    let mut rest = text;
    while let Some((before, action)) = rest.split_once("{{") {
        let end = action.split_once("*/").and_then(|it| it.1.split_once("}}"));
        match end {
            Some((_, after)) if is_comment(action) && !has_text(before) => rest = after,
            _ => return true,
        }
    }
    has_text(rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_and_keys_without_values_are_not_settings() {
        for text in ["", " \n", "\u{feff}", "# generated\n", "---\n", "{}", "null", "people:\n"] {
            assert!(!has_settings(text.as_bytes()), "{text:?}");
        }
        assert!(has_settings(b"people: []"));
        for text in ["", "\r\n", "# generated\n", "{{/* {{ a }} */}}\n{{- /* b */ -}}"] {
            assert!(!has_templates(text), "{text:?}");
        }
        for text in ["text", "# {{ .Status }}", "{{/* a */}}b", "{{ define \"a\" }}*/{{ end }}"] {
            assert!(has_templates(text), "{text:?}");
        }
    }
}
