//! Sets of named templates, and rendering against them.

use alloc::{format, string::String, sync::Arc};

use super::{
    ast::{self, Templates},
    defaults,
    env::Env,
    error::{ExecError, ParseError},
    exec, func, html, parse,
    value::Value,
};
use crate::{limits::TEMPLATE_BYTES_MAX, time::zone::LocalZone};

/// Named templates. A clone shares them.
#[derive(Clone, Debug, Default)]
pub struct Set {
    pub(super) templates: Arc<Templates>,
    local: LocalZone,
}

impl Set {
    /// Creates a set without templates.
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates a set of the default templates.
    pub fn with_defaults() -> Self {
        let mut set = Self::new();
        for text in defaults::sources() {
            if let Err(error) = set.parse("", &text) {
                debug_assert!(false, "a default template is broken: {error}");
            }
        }
        set
    }

    /// Sets the zone of `now`, `.Local` and `tz "Local"`, which is UTC otherwise.
    #[must_use]
    pub fn in_zone(self, local: &LocalZone) -> Self {
        Self { local: local.clone(), ..self }
    }

    /// Checks that a string is a valid template with only Go's built-in functions, which is how
    /// Alertmanager parses some settings at load time.
    ///
    /// # Errors
    /// The string is not such a template.
    pub fn check_bare(text: &str) -> Result<(), ParseError> {
        parse::parse_with("", text, func::lookup_go).map(drop)
    }

    /// Adds the templates of a source, which is named after its file. A later definition replaces
    /// an earlier one unless it is empty. Nothing is added when there is an error.
    ///
    /// # Errors
    /// The source has a syntax error or exceeds a limit.
    pub fn parse(&mut self, name: &str, text: &str) -> Result<(), ParseError> {
        check_length(name, text)?;
        let trees = parse::parse(name, text)?;
        let templates = Arc::make_mut(&mut self.templates);
        for tree in trees {
            let keep = ast::is_empty(&tree.root) && templates.contains_key(&tree.name);
            if !keep {
                templates.insert(tree.name.clone(), tree);
            }
        }
        Ok(())
    }

    /// Returns the names of the templates in the set.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.templates.keys().map(|name| &**name)
    }

    /// Renders a template string. An empty string gives an empty result.
    ///
    /// # Errors
    /// The template has a syntax error, fails, or exceeds a limit.
    pub fn render(&self, text: &str, data: &Value, env: &Env<'_>) -> Result<String, ExecError> {
        if text.is_empty() {
            return Ok(String::new());
        }
        check_length("", text)?;
        let trees = parse::parse("", text)?;
        if let [tree] = &trees[..]
            && tree.name.is_empty()
        {
            // The string defines no other templates, so the set need not be copied.
            return exec::run(&self.templates, tree, data, env, &self.local);
        }
        let Some(set) = self.with_text(text)? else { return Ok(String::new()) };
        let Some(tree) = set.templates.get("") else { return Ok(String::new()) };
        exec::run(&set.templates, tree, data, env, &self.local)
    }

    /// Renders a template string as HTML, escaping the output of each action for its context.
    ///
    /// # Errors
    /// As [`Set::render`], and when there is no safe way to escape.
    pub fn render_html(
        &self,
        text: &str,
        data: &Value,
        env: &Env<'_>,
    ) -> Result<String, ExecError> {
        let Some(set) = self.with_text(text)? else { return Ok(String::new()) };
        let escaped = html::escape::escape(&set.templates, "")?;
        let Some(tree) = escaped.get("") else { return Ok(String::new()) };
        exec::run(&escaped, tree, data, env, &self.local)
    }

    /// Returns a copy of the set with `text` as the unnamed template.
    pub(super) fn with_text(&self, text: &str) -> Result<Option<Self>, ExecError> {
        if text.is_empty() {
            return Ok(None);
        }
        let mut set = self.clone();
        Arc::make_mut(&mut set.templates).remove("");
        set.parse("", text)?;
        Ok(Some(set))
    }
}

pub(super) fn check_length(name: &str, text: &str) -> Result<(), ParseError> {
    if text.len() > TEMPLATE_BYTES_MAX {
        let why = format!("template: {name}:1: longer than {TEMPLATE_BYTES_MAX} bytes");
        return Err(ParseError(why));
    }
    Ok(())
}
