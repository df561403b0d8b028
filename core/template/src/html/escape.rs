//! Walks a template, follows the context through its text, and gives every action its escapers.
//!
//! Each template gets a copy per context it is called in. A recursive template is assumed to end in
//! its start context; if that is wrong, the context that it ended in is tried.

use alloc::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    format,
    string::{String, ToString},
    sync::Arc,
    vec::Vec,
};

use super::{
    action::{choose, disallowed, with_escapers},
    content::{js_value, stringify},
    context::{Context, Element, State},
    text::escape_text,
};
use crate::{
    ast::{Action, Branch, Call, List, Node, Source, Templates, Tree},
    call_error::CallError,
    env::Env,
    error::{ExecError, ExecErrorKind},
    escaper::Escaper,
    memo::Memo,
    quote::quote,
    value::{Safe, Text, Value},
};

/// An escaping error and its location.
struct EscapeError {
    kind: ExecErrorKind,
    location: String,
    why: String,
}

impl EscapeError {
    const fn new(location: String, why: String) -> Self {
        Self { kind: ExecErrorKind::Other, location, why }
    }
}

type Result<T> = core::result::Result<T, EscapeError>;

/// The result of escapers, which fail if it exceeds the output limit.
pub(crate) type Escaped<'v> = core::result::Result<Cow<'v, str>, CallError>;

/// Passes a value through one or more escapers.
pub(crate) fn apply<'v>(escapers: &[Escaper], value: &'v Value, env: &Env<'_>) -> Escaped<'v> {
    let max = env.limits.output;
    if let [Escaper::JsVal, rest @ ..] = escapers {
        return chain(rest, js_value(value, max).into(), None, max);
    }
    let (text, safe) = stringify(value, max);
    chain(escapers, text, safe, max)
}

/// As [`apply`], for an untrusted string.
pub(crate) fn apply_to_text<'v>(escapers: &[Escaper], text: &'v str, env: &Env<'_>) -> Escaped<'v> {
    chain(escapers, text.into(), None, env.limits.output)
}

/// Passes a string through escapers. Only the first one may trust it as `safe`.
fn chain<'v>(
    escapers: &[Escaper],
    mut text: Cow<'v, str>,
    mut safe: Option<Safe>,
    max: usize,
) -> Escaped<'v> {
    for escaper in escapers {
        if let Some(escaped) = escaper.apply(&text, safe.take(), max) {
            text = escaped.into();
        }
        if text.len() > max {
            break;
        }
    }
    if text.len() > max { Err(CallError::TooLarge) } else { Ok(text) }
}

/// Maximum escaped templates in one [`Callees`]; further ones are escaped for each string.
const SHARED_TEMPLATES_MAX: usize = 1000;

/// The templates of a set that strings call from HTML text, by name. Many receivers add a line of
/// their own to one large template, which is escaped only once. `None` if it cannot be shared.
pub(crate) type Callees = Memo<Option<Arc<Callee>>, SHARED_TEMPLATES_MAX>;

/// The result of a [`Walk`] through one template and all that it calls.
pub(crate) struct Callee {
    done: Templates,
    output: BTreeMap<Text, Context>,
}

/// Returns the unnamed template `root` and the templates that it calls, with escapers. `callees`
/// must belong to `templates`.
///
/// # Errors
/// Go's error message if the template cannot be escaped.
pub(crate) fn escape(
    root: &Tree,
    templates: &Templates,
    callees: Option<&Callees>,
) -> core::result::Result<Templates, ExecError> {
    let mut walk = Walk { root: Some(root), callees, ..Walk::new(templates) };
    match walk.tree(&Context::default(), "", "") {
        Err(EscapeError { kind, location, why }) => {
            Err(ExecError::new(kind, format!("html/template:{location} "), why))
        }
        Ok((end, _)) if end.state != State::Text => {
            let cause = format!("ends in a non-text context: {end}");
            Err(ExecError::new(ExecErrorKind::Other, "html/template: ".into(), cause))
        }
        Ok(_) => Ok(walk.done),
    }
}

/// The contexts at the `break` and `continue` actions of a range, each with its location.
#[derive(Default)]
struct Jumps {
    breaks: Vec<(Context, String)>,
    continues: Vec<(Context, String)>,
}

struct Walk<'a> {
    templates: &'a Templates,
    /// The unnamed template. The walk of a [`Callee`] has none, because it differs by string.
    root: Option<&'a Tree>,
    callees: Option<&'a Callees>,
    /// Whether a recursive template was retried. The result then depends on the order of calls.
    has_retried: bool,
    /// The templates escaped so far, under their mangled names.
    done: Templates,
    /// The context each mangled name ends in.
    output: BTreeMap<Text, Context>,
    called: BTreeSet<Text>,
    ranges: Vec<Jumps>,
    source: Option<Arc<Source>>,
    depth: usize,
}

impl<'a> Walk<'a> {
    const fn new(templates: &'a Templates) -> Self {
        Self {
            templates,
            root: None,
            callees: None,
            has_retried: false,
            done: Templates::new(),
            output: BTreeMap::new(),
            called: BTreeSet::new(),
            ranges: Vec::new(),
            source: None,
            depth: 0,
        }
    }

    /// Adds the shared result for a template that the root calls, and returns its end context.
    /// Returns `None` if the template has to be walked, which also reports any error.
    fn reuse(&mut self, start: &Context, name: &str) -> Option<Context> {
        if self.depth != 1 || self.has_retried || *start != Context::default() {
            return None;
        }
        let callee = self.callees?.get(name, || {
            let mut walk = Walk { depth: 1, ..Walk::new(self.templates) };
            if walk.tree(start, name, "").is_err() || walk.has_retried {
                return (None, 1);
            }
            let weight = walk.done.len();
            (Some(Arc::new(Callee { done: walk.done, output: walk.output })), weight)
        });
        let Callee { done, output } = callee.as_deref()?;
        // As in a walk, the first copy of a template stays, and its callers rely on its end.
        if output.iter().any(|(name, end)| self.output.get(name).is_some_and(|it| it != end)) {
            return None;
        }
        for (name, tree) in done {
            self.done.entry(name.clone()).or_insert_with(|| tree.clone());
        }
        self.output.extend(output.clone());
        output.get(name).cloned()
    }

    fn location(&self, pos: usize) -> String {
        self.source.as_ref().map_or_else(String::new, |source| source.location(pos) + ":")
    }

    /// Escapes a template for a context; returns the context it ends in and its mangled name.
    fn tree(&mut self, start: &Context, name: &str, location: &str) -> Result<(Context, Text)> {
        let mangled: Text = start.mangle(name).into();
        self.called.insert(mangled.clone());
        if let Some(end) = self.output.get(&mangled).cloned().or_else(|| self.reuse(start, name)) {
            return Ok((end, mangled));
        }
        let error = |kind, why| Err(EscapeError { kind, location: location.into(), why });
        let tree = if name.is_empty() { self.root } else { self.templates.get(name) };
        let Some(tree) = tree else {
            let why = format!("no such template {}", quote(name));
            return error(ExecErrorKind::UndefinedTemplate, why);
        };
        self.depth += 1;
        if self.depth > crate::parse::TEMPLATE_NESTING_MAX {
            let why = format!("templates nested too deeply at {}", quote(name));
            return error(ExecErrorKind::Other, why);
        }
        let outer = self.source.replace(tree.source.clone());
        let (mut end, wrong) = self.body(start, tree, &mangled, start)?;
        if wrong {
            // The template is recursive and did not end as assumed: retry with its end context.
            self.has_retried = true;
            let (again, wrong) = self.body(&end, tree, &mangled, &end)?;
            if wrong {
                let why = format!("cannot compute output context for template {name}");
                return Err(EscapeError::new(self.location(0), why));
            }
            end = again;
        }
        self.source = outer;
        self.depth -= 1;
        Ok((end, mangled))
    }

    /// Escapes a template, assuming that recursive calls end in `assumed`. Also returns whether the
    /// template is recursive and the assumption was wrong.
    fn body(
        &mut self,
        start: &Context,
        tree: &Tree,
        mangled: &Text,
        assumed: &Context,
    ) -> Result<(Context, bool)> {
        self.output.insert(mangled.clone(), assumed.clone());
        self.called.remove(mangled);
        let ranges = core::mem::take(&mut self.ranges);
        let (end, list) = self.list(start.clone(), &tree.root)?;
        self.ranges = ranges;
        let wrong = self.called.contains(mangled) && end != *assumed;
        self.output.insert(mangled.clone(), end.clone());
        let name = mangled.clone();
        let source = tree.source.clone();
        self.done.insert(mangled.clone(), Tree { name, source, root: Arc::new(list) });
        Ok((end, wrong))
    }

    fn list(&mut self, start: Context, list: &List) -> Result<(Context, List)> {
        let mut context = start;
        let mut out = List::with_capacity(list.len());
        for node in list {
            let (next, node) = self.node(context, node)?;
            context = next;
            out.push(node);
            if context.state == State::Dead {
                break;
            }
        }
        Ok((context, out))
    }

    fn node(&mut self, context: Context, node: &Node) -> Result<(Context, Node)> {
        Ok(match node {
            Node::Text(pos, text) => {
                let (context, text) = escape_text(context, text)
                    .map_err(|error| EscapeError::new(String::new(), error.to_string()))?;
                (context, Node::Text(*pos, text.into()))
            }
            Node::Action(action) => {
                let (context, action) = self.action(context, action)?;
                (context, Node::Action(action))
            }
            Node::Template(call) => {
                let location = self.location(call.pos);
                let (end, target) = self.tree(&context, &call.name, &location)?;
                (end, Node::Template(Call { target, ..call.clone() }))
            }
            Node::If(branch) => {
                let (context, branch) = self.branch(context, branch, "if")?;
                (context, Node::If(branch.into()))
            }
            Node::With(branch) => {
                let (context, branch) = self.branch(context, branch, "with")?;
                (context, Node::With(branch.into()))
            }
            Node::Range(branch) => {
                let (context, branch) = self.range(context, branch)?;
                (context, Node::Range(branch.into()))
            }
            Node::Break(pos) | Node::Continue(pos) => {
                let location = self.location(*pos);
                if let Some(jumps) = self.ranges.last_mut() {
                    let is_break = matches!(node, Node::Break(..));
                    let to = if is_break { &mut jumps.breaks } else { &mut jumps.continues };
                    to.push((context, location));
                }
                (Context::new(State::Dead, Element::None), node.clone())
            }
        })
    }

    fn join(&self, a: &Context, b: &Context, branch: &Branch, name: &str) -> Result<Context> {
        a.join(b).ok_or_else(|| EscapeError::new(self.location(branch.pos), different(name, a, b)))
    }

    fn branch(&mut self, start: Context, branch: &Branch, name: &str) -> Result<(Context, Branch)> {
        let (end, list) = self.list(start.clone(), &branch.list)?;
        self.other(start, &end, branch, list, name)
    }

    /// Escapes the else branch and joins it with the other.
    fn other(
        &mut self,
        start: Context,
        end: &Context,
        branch: &Branch,
        list: List,
        name: &str,
    ) -> Result<(Context, Branch)> {
        let (other_end, other) = match &branch.other {
            Some(other) => {
                let (end, other) = self.list(start, other)?;
                (end, Some(other))
            }
            None => (start, None),
        };
        let context = self.join(end, &other_end, branch, name)?;
        Ok((context, Branch { list, other, pipe: branch.pipe.clone(), ..*branch }))
    }

    fn range(&mut self, start: Context, branch: &Branch) -> Result<(Context, Branch)> {
        self.ranges.push(Jumps::default());
        let (end, list) = self.list(start.clone(), &branch.list)?;
        let jumps = self.ranges.pop().unwrap_or_default();
        let end = join_jumps(end, &jumps)?;
        // A second iteration, starting in the body's end context, must end in a compatible one.
        let again = |error: EscapeError| EscapeError {
            location: at_line(branch.line),
            why: format!("on range loop re-entry: {}", error.why),
            ..error
        };
        self.ranges.push(Jumps::default());
        let (end_again, _) = self.list(end.clone(), &branch.list).map_err(again)?;
        let jumps = self.ranges.pop().unwrap_or_default();
        let joined = self.join(&end, &end_again, branch, "range").map_err(|error| EscapeError {
            why: format!("on range loop re-entry: {}", error.why),
            ..error
        })?;
        let end = join_jumps(joined, &jumps)?;
        self.other(start, &end, branch, list, "range")
    }

    fn action(&self, context: Context, action: &Action) -> Result<(Context, Action)> {
        if !action.pipe.decl.is_empty() {
            return Ok((context, action.clone()));
        }
        let mut context = context.nudge();
        let error = |why: String| Err(EscapeError::new(self.location(action.pos), why));
        if let Some(name) = disallowed(&context, action) {
            return error(format!("predefined escaper {} disallowed in template", quote(name)));
        }
        match choose(&mut context) {
            Some(escapers) => Ok((context, with_escapers(action, escapers))),
            None => error(format!("{action} appears in an ambiguous context within a URL")),
        }
    }
}

/// Merges the contexts of the jumps into the one a range's body ends in.
fn join_jumps(end: Context, jumps: &Jumps) -> Result<Context> {
    let mut end = end;
    for (contexts, word) in [(&jumps.breaks, "break"), (&jumps.continues, "continue")] {
        for (context, location) in contexts {
            end = end.join(context).ok_or_else(|| {
                EscapeError::new(
                    location.clone(),
                    format!("at range loop {word}: {}", different("range", &end, context)),
                )
            })?;
        }
    }
    Ok(end)
}

/// Formats the location of an error for which only the line is known.
fn at_line(line: usize) -> String {
    format!(":{line}:")
}

fn different(name: &str, a: &Context, b: &Context) -> String {
    format!("{{{{{name}}}}} branches end in different contexts: {a}, {b}")
}
