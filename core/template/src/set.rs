//! Sets of named templates, and rendering against them.

use alloc::{borrow::Cow, format, string::String, sync::Arc};

use campana_base::time::zone::LocalZone;
use campana_labels::{Regex, regex::RegexError};
use once_cell::race::OnceBox;

use crate::{
    Changes,
    alert_use::{self, AlertUse},
    ast::{self, Templates, Tree},
    defaults,
    env::Env,
    error::{ExecError, ParseError},
    exec, html,
    memo::Memo,
    parse, symbols,
    value::Value,
};

/// Maximum bytes of one template source. The default templates total 30 kilobytes.
pub(crate) const TEMPLATE_BYTES_MAX: usize = 4 << 20;

/// Maximum bytes of the text template strings that stay compiled; further ones are parsed for each
/// notification. Receivers share most of their strings.
const COMPILED_TEXT_BYTES_MAX: usize = 1 << 20;

/// Maximum HTML strings that stay compiled. Each can hold an escaped copy of the templates that it
/// calls, which is tens of kilobytes for an email.
const COMPILED_HTML_MAX: usize = 100;

/// Maximum bytes of the expressions of `match` and `reReplaceAll` that stay compiled. A pattern can
/// come from a label, so their number has no other bound.
const COMPILED_REGEX_BYTES_MAX: usize = 4 << 20;

/// What an entry costs besides its source or its automata.
const TEXT_OVERHEAD_BYTES: usize = 32;
const REGEX_OVERHEAD_BYTES: usize = 8 << 10;

/// Named templates. A clone shares them.
#[derive(Clone, Debug, Default)]
pub struct Set {
    pub(super) templates: Arc<Templates>,
    compiled: Arc<Compiled>,
    pub(super) local: LocalZone,
    pub(super) changes: Option<Arc<Changes>>,
}

/// What was compiled for the first use of each string.
#[derive(Debug, Default)]
struct Compiled {
    text: Memo<Compilation, COMPILED_TEXT_BYTES_MAX>,
    html: Memo<Compilation, COMPILED_HTML_MAX>,
    callees: html::escape::Callees,
    regexes: Memo<Result<Regex, RegexError>, COMPILED_REGEX_BYTES_MAX>,
}

/// `None` if a string has nothing to run.
type Compilation = Result<Option<Program>, ExecError>;

/// A template string that is ready to run: parsed and, for HTML, given its escapers.
#[derive(Clone)]
pub(super) struct Program {
    pub(super) root: Tree,
    /// The templates that `root` can call.
    pub(super) templates: Arc<Templates>,
}

impl Set {
    /// Creates a set without templates.
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates a set of the default templates.
    pub fn with_defaults() -> Self {
        static DEFAULTS: OnceBox<Arc<Templates>> = OnceBox::new();
        let templates = DEFAULTS.get_or_init(|| {
            let mut set = Self::new();
            for text in defaults::sources() {
                if let Err(error) = set.parse("", &text) {
                    debug_assert!(false, "a default template is broken: {error}");
                }
            }
            set.templates.into()
        });
        Self { templates: templates.clone(), ..Self::new() }
    }

    /// Sets the zone of `now`, `.Local` and `tz "Local"`, which is UTC otherwise.
    #[must_use]
    pub fn in_zone(self, local: &LocalZone) -> Self {
        Self { local: local.clone(), ..self }
    }

    /// Returns the same templates, for rendering one message.
    #[must_use]
    pub fn with_changes(&self, changes: Changes) -> Self {
        Self { changes: Some(Arc::new(changes)), ..self.clone() }
    }

    /// Checks that a string is a valid template, with any of the functions.
    ///
    /// # Errors
    /// The string is not such a template.
    pub fn check_syntax(text: &str) -> Result<(), ParseError> {
        parse::parse("", text).map(drop)
    }

    /// Adds the templates of a source, which is named after its file. A later definition replaces
    /// an earlier one unless it is empty. Nothing is added when there is an error.
    ///
    /// # Errors
    /// The source has a syntax error or exceeds a limit.
    pub fn parse(&mut self, name: &str, text: &str) -> Result<(), ParseError> {
        check_length(name, text)?;
        let trees = parse::parse(name, text)?;
        // Compiled strings refer to the old definitions.
        self.compiled = Arc::default();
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
        self.run(&self.program(text), data, env)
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
        self.run(&self.compiled.html.get(text, || (self.compile_html(text), 1)), data, env)
    }

    /// Returns whether a string can render for one receiver and fail for another with the same
    /// alerts, because it does more with the receiver's name than to print it.
    pub fn may_fail_by_receiver(&self, text: &str) -> bool {
        let inspects = |it: &Program| symbols::inspects_receiver(&it.templates, &it.root);
        text.contains("{{") && self.program(text).iter().flatten().any(inspects)
    }

    /// Returns how much of the alerts a string can read. One with a syntax error reads nothing.
    pub fn alert_use(&self, text: &str) -> AlertUse {
        if !text.contains("{{") {
            return AlertUse::None;
        }
        let of = |program: &Program| alert_use::of(&program.templates, &program.root);
        self.program(text).iter().flatten().map(of).max().unwrap_or_default()
    }

    /// Returns the unanchored expression of a pattern.
    pub(super) fn regex(&self, pattern: &str) -> Result<Regex, RegexError> {
        let compile = || {
            let regex = Regex::unanchored(pattern);
            let bytes = regex.as_ref().map_or(0, Regex::search_bytes);
            (regex, bytes + pattern.len() + REGEX_OVERHEAD_BYTES)
        };
        self.compiled.regexes.get(pattern, compile).into_owned()
    }

    fn program(&self, text: &str) -> Cow<'_, Compilation> {
        self.compiled.text.get(text, || (self.compile(text), text.len() + TEXT_OVERHEAD_BYTES))
    }

    fn run(&self, program: &Compilation, data: &Value, env: &Env<'_>) -> Result<String, ExecError> {
        match program {
            Ok(Some(Program { root, templates })) => exec::run(self, templates, root, data, env),
            Ok(None) => Ok(String::new()),
            Err(error) => Err(error.clone()),
        }
    }

    /// Parses a template string. Returns `None` if it has nothing to run.
    pub(super) fn compile(&self, text: &str) -> Result<Option<Program>, ExecError> {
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
        let mut set = self.clone();
        Arc::make_mut(&mut set.templates).remove("");
        set.parse("", text)?;
        Ok(Program::unnamed(set.templates))
    }

    /// As [`Set::compile`], with the escapers for HTML.
    fn compile_html(&self, text: &str) -> Result<Option<Program>, ExecError> {
        let Some(program) = self.compile(text)? else { return Ok(None) };
        Ok(Program::unnamed(Arc::new(self.escape(&program)?)))
    }

    /// Returns the templates that a program runs, with the escapers for HTML.
    pub(super) fn escape(&self, program: &Program) -> Result<Templates, ExecError> {
        // A string with definitions of its own can replace any template of the set.
        let is_shared = Arc::ptr_eq(&program.templates, &self.templates);
        let callees = is_shared.then_some(&self.compiled.callees);
        html::escape::escape(&program.root, &program.templates, callees)
    }
}

impl Program {
    /// Returns the program that starts at the unnamed template, if there is one.
    fn unnamed(templates: Arc<Templates>) -> Option<Self> {
        let root = templates.get("")?.clone();
        Some(Self { root, templates })
    }
}

fn check_length(name: &str, text: &str) -> Result<(), ParseError> {
    if text.len() > TEMPLATE_BYTES_MAX {
        let why = format!("longer than {TEMPLATE_BYTES_MAX} bytes");
        return Err(ParseError::new(name, 1, &why));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_compiled_string_follows_new_definitions() {
        let text = r#"{{ template "a" . }}"#;
        let mut set = Set::new();
        set.parse("", r#"{{ define "a" }}old {{ . }}{{ end }}"#).unwrap();
        let render = |set: &Set| {
            let (data, env) = (Value::text("<"), Env::default());
            [set.render(text, &data, &env).unwrap(), set.render_html(text, &data, &env).unwrap()]
        };
        assert_eq!(render(&set), ["old <", "old &lt;"]);
        set.parse("", r#"{{ define "a" }}new {{ . }}{{ end }}"#).unwrap();
        assert_eq!(render(&set), ["new <", "new &lt;"]);
    }

    #[test]
    fn html_strings_share_the_templates_that_they_call() {
        let set = Set::with_defaults();
        let [a, b] = ["a", "b"].map(|team| {
            let text = format!(r#"<p>{team}</p>{{{{ template "email.default.html" . }}}}"#);
            set.compile_html(&text).unwrap().unwrap().templates["email.default.html"].root.clone()
        });
        assert!(Arc::ptr_eq(&a, &b));
    }

    /// Generates text that changes the HTML context, and calls that can be recursive.
    fn html_body() -> impl Strategy<Value = String> {
        let part = prop_oneof![
            2 => r#"<a href="|">|<script>|</script>|<title>|<meta |>"#,
            2 => r"x|\{\{\.\}\}",
            3 => r#"\{\{template "[a-d]" \.\}\}"#,
            1 => r#"\{\{if \.\}\}\{\{template "[ae]?" \.\}\}\{\{end\}\}"#,
        ];
        prop::collection::vec(part, 1..4).prop_map(|it| it.concat())
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(1000))]
        #[test]
        fn sharing_does_not_change_the_escaping(bodies in prop::collection::vec(html_body(), 10)) {
            let mut set = Set::new();
            for (name, body) in ["", "a", "b", "c", "d"].iter().zip(&bodies) {
                set.parse(name, body).unwrap();
            }
            let redefining = format!(r#"{}{{{{define "a"}}}}y{{{{end}}}}"#, bodies[5]);
            for text in bodies[5..].iter().chain([&redefining]) {
                let program = set.compile(text).unwrap().unwrap();
                let alone = html::escape::escape(&program.root, &program.templates, None);
                prop_assert_eq!(format!("{:?}", set.escape(&program)), format!("{alone:?}"));
            }
        }
    }

    #[test]
    fn only_printing_the_receiver_cannot_fail_for_another_one() {
        let mut set = Set::with_defaults();
        set.parse("", r#"{{ define "cut" }}{{ slice .Receiver 0 9 }}{{ end }}"#).unwrap();
        for (text, may_fail) in [
            (r#"{{ template "email.default.html" . }}{{ .CommonLabels.Receiver | len }}"#, false),
            (r#"{{ .Receiver }} {{ $.Receiver | reReplaceAll "-" " " | toUpper }}"#, false),
            (r#"{{ range .Alerts }}{{ template "cut" $ }}{{ end }}"#, true),
            (r#"{{ if eq .Receiver "db" }}{{ end }}"#, true),
            ("{{ $name := .Receiver }}", true),
        ] {
            assert_eq!(set.may_fail_by_receiver(text), may_fail, "{text}");
        }
    }
}
