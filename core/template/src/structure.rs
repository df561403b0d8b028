//! Structured templates: payloads, details and fields that users write as YAML.

use alloc::vec::Vec;

use serde_json::{Map, Value as Json};

use crate::{Env, ExecError, Set, Value};

/// Reinterprets a rendered string as a YAML value, such as a number or a list. `None` keeps the
/// string.
pub type Retype<'a> = &'a dyn Fn(&str) -> Option<Json>;

impl Set {
    /// Renders a structure in which every string and key is a template. A rendered string is
    /// replaced by the result of `retype`, if any, which is not rendered again.
    ///
    /// # Errors
    /// As [`Set::render`], for the first template that fails.
    pub fn render_structure(
        &self,
        node: &Json,
        data: &Value,
        env: &Env<'_>,
        retype: Retype<'_>,
    ) -> Result<Json, ExecError> {
        let inner = |node: &Json| self.render_structure(node, data, env, retype);
        Ok(match node {
            Json::String(text) => {
                let text = self.render(text, data, env)?;
                retype(&text).unwrap_or(Json::String(text))
            }
            Json::Array(items) => {
                Json::Array(items.iter().map(inner).collect::<Result<Vec<_>, _>>()?)
            }
            Json::Object(entries) => {
                let mut map = Map::new();
                for (key, item) in entries {
                    map.insert(self.render(key, data, env)?, inner(item)?);
                }
                Json::Object(map)
            }
            other => other.clone(),
        })
    }
}
