//! Sets of named templates, and rendering against them.

use alloc::{format, string::String, sync::Arc};
use core::fmt;

use super::{
    Changes,
    ast::{self, Templates, Tree},
    defaults,
    env::Env,
    error::{ExecError, ParseError},
    exec, func, html, parse,
    value::Value,
};
use crate::{map::Map, time::zone::LocalZone};

/// Maximum bytes of one template source. The default templates total 30 kilobytes.
pub const TEMPLATE_BYTES_MAX: usize = 4 << 20;

/// Maximum text template strings of a configuration that are compiled in advance; further ones are
/// parsed for each notification. Receivers share most of their strings.
const TEMPLATES_PREPARED_TEXT_MAX: usize = 2000;

/// As [`TEMPLATES_PREPARED_TEXT_MAX`], for HTML. Each holds an escaped copy of the templates that
/// it calls, which is tens of kilobytes for an email.
const TEMPLATES_PREPARED_HTML_MAX: usize = 100;

/// Named templates. A clone shares them.
#[derive(Clone, Debug, Default)]
pub struct Set {
    pub(super) templates: Arc<Templates>,
    prepared: Arc<Prepared>,
    local: LocalZone,
    changes: Option<Arc<Changes>>,
}

/// The template strings that were [compiled in advance](Set::prepare), by their source.
#[derive(Clone, Default)]
struct Prepared {
    text: Map<String, Program>,
    html: Map<String, Program>,
}

/// A template string that is ready to run: parsed and, for HTML, given its escapers.
#[derive(Clone)]
struct Program {
    root: Tree,
    /// The templates that `root` can call.
    templates: Arc<Templates>,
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

    /// Returns the same templates, for rendering one message.
    #[doc(hidden)]
    #[must_use]
    pub fn with_changes(&self, changes: Changes) -> Self {
        Self { changes: Some(Arc::new(changes)), ..self.clone() }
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
        // Prepared strings refer to the old definitions.
        self.prepared = Arc::default();
        let templates = Arc::make_mut(&mut self.templates);
        for tree in trees {
            let keep = ast::is_empty(&tree.root) && templates.contains_key(&tree.name);
            if !keep {
                templates.insert(tree.name.clone(), tree);
            }
        }
        Ok(())
    }

    /// Compiles a template string in advance, so that rendering it needs no parsing or escaping
    /// analysis. No result changes: a string with an error is skipped, and fails when rendered.
    #[doc(hidden)]
    pub fn prepare(&mut self, text: &str, is_html: bool) {
        if is_html && self.prepared.html.len() < TEMPLATES_PREPARED_HTML_MAX {
            let Ok(Some(program)) = self.compile_html(text) else { return };
            Arc::make_mut(&mut self.prepared).html.insert(text.into(), program);
        } else if !is_html && self.prepared.text.len() < TEMPLATES_PREPARED_TEXT_MAX {
            let Ok(Some(program)) = self.compile(text) else { return };
            Arc::make_mut(&mut self.prepared).text.insert(text.into(), program);
        }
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
        match self.prepared.text.get(text) {
            Some(program) => self.run(Some(program), data, env),
            None => self.run(self.compile(text)?.as_ref(), data, env),
        }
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
        match self.prepared.html.get(text) {
            Some(program) => self.run(Some(program), data, env),
            None => self.run(self.compile_html(text)?.as_ref(), data, env),
        }
    }

    fn run(
        &self,
        program: Option<&Program>,
        data: &Value,
        env: &Env<'_>,
    ) -> Result<String, ExecError> {
        let Some(Program { root, templates }) = program else { return Ok(String::new()) };
        exec::run(templates, root, data, env, &self.local, self.changes.as_deref())
    }

    /// Parses a template string. Returns `None` if it has nothing to run.
    fn compile(&self, text: &str) -> Result<Option<Program>, ExecError> {
        if text.is_empty() {
            return Ok(None);
        }
        check_length("", text)?;
        if let Ok([root]) = <[Tree; 1]>::try_from(parse::parse("", text)?)
            && root.name.is_empty()
        {
            // The string defines no other templates, so the set need not be copied.
            return Ok(Some(Program { root, templates: self.templates.clone() }));
        }
        Ok(self.with_text(text)?.and_then(|set| Program::unnamed(set.templates)))
    }

    /// As [`Set::compile`], with the escapers for HTML.
    fn compile_html(&self, text: &str) -> Result<Option<Program>, ExecError> {
        let Some(set) = self.with_text(text)? else { return Ok(None) };
        Ok(Program::unnamed(Arc::new(html::escape::escape(&set.templates, "")?)))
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

/// Omits the strings, since a URL or a key can be a template.
impl fmt::Debug for Prepared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Prepared").finish_non_exhaustive()
    }
}

impl Program {
    /// Returns the program that starts at the unnamed template, if there is one.
    fn unnamed(templates: Arc<Templates>) -> Option<Self> {
        let root = templates.get("")?.clone();
        Some(Self { root, templates })
    }
}

pub(super) fn check_length(name: &str, text: &str) -> Result<(), ParseError> {
    if text.len() > TEMPLATE_BYTES_MAX {
        let why = format!("template: {name}:1: longer than {TEMPLATE_BYTES_MAX} bytes");
        return Err(ParseError(why));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prepared_string_follows_new_definitions() {
        let text = r#"{{ template "a" . }}"#;
        let mut set = Set::new();
        set.parse("", r#"{{ define "a" }}old {{ . }}{{ end }}"#).unwrap();
        set.prepare(text, false);
        set.prepare(text, true);
        let render = |set: &Set| {
            let (data, env) = (Value::text("<"), Env::default());
            [set.render(text, &data, &env).unwrap(), set.render_html(text, &data, &env).unwrap()]
        };
        assert_eq!(render(&set), ["old <", "old &lt;"]);
        set.parse("", r#"{{ define "a" }}new {{ . }}{{ end }}"#).unwrap();
        assert_eq!(render(&set), ["new <", "new &lt;"]);
    }

    #[test]
    fn the_number_of_prepared_strings_is_limited() {
        let mut set = Set::new();
        for n in 0..=TEMPLATES_PREPARED_TEXT_MAX {
            set.prepare(&format!("{{{{ {n} }}}}"), false);
            set.prepare(&format!("{{{{ {n} }}}}"), true);
        }
        assert_eq!(set.prepared.text.len(), TEMPLATES_PREPARED_TEXT_MAX);
        assert_eq!(set.prepared.html.len(), TEMPLATES_PREPARED_HTML_MAX);
    }
}
