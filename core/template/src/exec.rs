//! Runs a template, following Go's `text/template/exec` in its rules, errors and positions.

use alloc::{format, string::String, vec::Vec};

use campana_base::{abbreviate::abbreviate, time::zone::LocalZone};

use crate::{
    Changes, Set,
    ast::{At, Branch, Call, List, Node, Pipe, Templates, Tree},
    call_error::CallError,
    env::Env,
    error::{ExecError, ExecErrorKind},
    links, page_note, print,
    quote::quote,
    subject,
    value::{Kv, Val, Value, entries},
};

pub(crate) mod eval;

pub(super) type Result<T> = core::result::Result<T, ExecError>;

/// The initial capacities, which are enough for a title or a link.
const OUTPUT_CAPACITY: usize = 256;
const VARIABLES_CAPACITY: usize = 4;

/// The state of one template execution.
pub(super) struct Exec<'a> {
    templates: &'a Templates,
    root: &'a Tree,
    pub(super) env: &'a Env<'a>,
    pub(super) set: &'a Set,
    pub(super) local: &'a LocalZone,
    pub(super) out: String,
    vars: Vec<(&'a str, Val)>,
    /// Where the variables of the running template start.
    base: usize,
    tree: &'a Tree,
    at: At<'a>,
    steps: u64,
    depth: usize,
    /// The route labels of the root data.
    pub(super) route_labels: Kv,
    /// The root data.
    data: &'a Value,
    changes: Option<&'a Changes>,
}

/// The control flow after a node.
#[derive(Clone, Copy, PartialEq)]
enum Flow {
    Next,
    Break,
    Continue,
}

/// Runs `tree` with `data` as its dot.
pub(super) fn run<'a>(
    set: &'a Set,
    templates: &'a Templates,
    tree: &'a Tree,
    data: &'a Value,
    env: &'a Env<'a>,
) -> Result<String> {
    let root = Val::from(data.clone());
    let route_labels = match data {
        Value::Data(data) => data.route_labels.clone(),
        _ => Kv::default(),
    };
    let mut exec = Exec {
        templates,
        root: tree,
        env,
        set,
        local: &set.local,
        out: String::with_capacity(OUTPUT_CAPACITY),
        vars: Vec::with_capacity(VARIABLES_CAPACITY),
        base: 0,
        tree,
        at: At::Other(0),
        steps: 0,
        depth: 0,
        route_labels,
        data,
        changes: set.changes.as_deref(),
    };
    exec.vars.push(("$", root.clone()));
    exec.list(&root, &tree.root)?;
    exec.charge(0)?;
    Ok(exec.out)
}

/// Returns a field that only campana has. `root` is the data of the whole rendering.
#[inline(never)]
pub(super) fn computed_field(
    value: &Value,
    name: &str,
    root: &Value,
    changes: Option<&Changes>,
) -> Option<Value> {
    let none = Changes::default();
    let changes = changes.unwrap_or(&none);
    let found = changes.field(value, name).or_else(|| page_note::field(value, name, changes));
    let link = || links::field(value, name, root, changes.tick);
    found.or_else(link).or_else(|| subject::field(value, name, root))
}

/// Returns an execution error with its location.
pub(super) fn failure(tree: &Tree, at: At<'_>, kind: ExecErrorKind, message: &str) -> ExecError {
    let location = tree.source.location(at.pos());
    let (name, at) = (quote(&tree.name), format!("{at}"));
    let at = abbreviate(&at);
    let prefix = format!("template: {location}: executing {name} at <{at}>: ");
    ExecError::new(kind, prefix, message.into()).inside(&abbreviate(&tree.name))
}

/// Returns the error of a call of a template that is not defined.
#[cold]
pub(super) fn undefined_template(tree: &Tree, call: &Call) -> ExecError {
    let message = format!("template {} not defined", quote(&call.name));
    failure(tree, At::Call(call), ExecErrorKind::UndefinedTemplate, &message)
}

impl<'a> Exec<'a> {
    #[cold]
    pub(super) fn error<T>(&self, message: impl AsRef<str>) -> Result<T> {
        Err(failure(self.tree, self.at, ExecErrorKind::Other, message.as_ref()))
    }

    /// Returns the error of a call of the function `name`.
    #[cold]
    fn call_error(&self, name: &str, error: &CallError) -> ExecError {
        let is_limit = matches!(error, CallError::Limit(_));
        let kind = if is_limit { ExecErrorKind::Limit } else { ExecErrorKind::Other };
        failure(self.tree, self.at, kind, &format!("error calling {name}: {error}"))
    }

    /// Charges steps, and fails if a limit is exceeded.
    #[inline]
    pub(super) fn charge(&mut self, steps: usize) -> Result<()> {
        self.steps = self.steps.saturating_add(steps as u64);
        let limits = &self.env.limits;
        if self.steps > limits.steps || self.out.len() > limits.output {
            return Err(self.limit_error());
        }
        Ok(())
    }

    #[inline]
    fn enter(&mut self) -> Result<()> {
        self.depth += 1;
        if self.depth > self.env.limits.depth {
            return Err(self.limit_error());
        }
        Ok(())
    }

    /// Returns the error for the limit that is exceeded.
    #[cold]
    fn limit_error(&self) -> ExecError {
        let limits = &self.env.limits;
        let message = if self.depth > limits.depth {
            format!("exceeded maximum template depth ({})", limits.depth)
        } else if self.steps > limits.steps {
            format!("exceeded {} steps", limits.steps)
        } else {
            format!("exceeded {} bytes of output", limits.output)
        };
        failure(self.tree, self.at, ExecErrorKind::Limit, &message)
    }

    fn list(&mut self, dot: &Val, list: &'a List) -> Result<Flow> {
        self.enter()?;
        for node in list {
            self.charge(1)?;
            let flow = self.node(dot, node)?;
            if flow != Flow::Next {
                self.depth -= 1;
                return Ok(flow);
            }
        }
        self.depth -= 1;
        Ok(Flow::Next)
    }

    fn node(&mut self, dot: &Val, node: &'a Node) -> Result<Flow> {
        match node {
            Node::Text(_, text) => self.out.push_str(text),
            Node::Action(action) => self.action(dot, action)?,
            Node::Break(..) => return Ok(Flow::Break),
            Node::Continue(..) => return Ok(Flow::Continue),
            Node::If(branch) => return self.branch(dot, branch, false),
            Node::With(branch) => return self.branch(dot, branch, true),
            Node::Range(branch) => return self.range(dot, branch),
            Node::Template(call) => self.call_template(dot, call)?,
        }
        Ok(Flow::Next)
    }

    fn branch(&mut self, dot: &Val, branch: &'a Branch, with: bool) -> Result<Flow> {
        self.at = At::Other(branch.pos);
        let mark = self.vars.len();
        let value = self.pipeline(dot, &branch.pipe)?;
        let flow = if value.value.is_true() {
            self.list(if with { &value } else { dot }, &branch.list)?
        } else if let Some(other) = &branch.other {
            self.list(dot, other)?
        } else {
            Flow::Next
        };
        self.vars.truncate(mark);
        Ok(flow)
    }

    fn range(&mut self, dot: &Val, branch: &'a Branch) -> Result<Flow> {
        self.at = At::Other(branch.pos);
        let mark = self.vars.len();
        let value = self.pipeline(dot, &branch.pipe)?.value;
        let count = match &value {
            Value::Int(count, _) => {
                if branch.pipe.decl.len() > 1 {
                    let shown = print::shown(&value);
                    return self.error(format!(
                        "can't use {shown} to iterate over more than one variable"
                    ));
                }
                usize::try_from(*count).unwrap_or(0)
            }
            Value::Nil => 0,
            Value::Map(..) | Value::Kv(_) => value.len().unwrap_or(0),
            value if value.is_list() => value.len().unwrap_or(0),
            value => {
                let shown = print::shown(value);
                return self.error(format!("range can't iterate over {shown}"));
            }
        };
        let mut flow = Flow::Next;
        if count == 0 {
            if let Some(other) = &branch.other {
                flow = self.list(dot, other)?;
            }
        } else {
            self.iterate(branch, &value, count)?;
        }
        self.vars.truncate(mark);
        Ok(flow)
    }

    fn iterate(&mut self, branch: &'a Branch, value: &Value, count: usize) -> Result<()> {
        let entries = entries(value);
        let (mark, start) = (self.vars.len(), self.out.len());
        for i in 0..count {
            self.charge(1)?;
            if i == 1 {
                // The other elements will need about as much space as the first.
                let rest = (self.out.len() - start).saturating_mul(count);
                self.out.reserve(rest.min(self.env.limits.output));
            }
            let (index, item) = match (value, entries.get(i)) {
                (_, Some((key, item))) => (Value::Str(key.clone()).into(), item.clone()),
                (Value::Int(_, kind), _) => (Val::default(), Value::Int(i as i64, *kind).into()),
                _ => (Value::int(i as i64).into(), value.item(i).unwrap_or_default()),
            };
            self.bind(&branch.pipe, index, &item)?;
            let length = self.out.len();
            let flow = self.list(&item, &branch.list)?;
            if self.changes.is_some_and(|it| it.omits(&item.value)) {
                self.out.truncate(length);
            }
            self.vars.truncate(mark);
            if flow == Flow::Break {
                break;
            }
        }
        Ok(())
    }

    /// Binds an element and its index to the variables of a range.
    fn bind(&mut self, pipe: &Pipe, index: Val, item: &Val) -> Result<()> {
        let top = self.vars.len();
        match (&*pipe.decl, pipe.assign) {
            ([], _) => {}
            ([one], true) => self.assign(one, item.clone())?,
            ([first, second, ..], true) => {
                self.assign(first, index)?;
                self.assign(second, item.clone())?;
            }
            (decl, false) => {
                self.vars[top - 1].1 = item.clone();
                if decl.len() > 1 {
                    self.vars[top - 2].1 = index;
                }
            }
        }
        Ok(())
    }

    fn call_template(&mut self, dot: &Val, call: &'a Call) -> Result<()> {
        self.at = At::Call(call);
        // The unnamed template is the root of this execution, whether or not it is in the set.
        let known = match &*call.target {
            "" => Some(self.root),
            name => self.templates.get(name),
        };
        let Some(tree) = known else {
            return Err(undefined_template(self.tree, call));
        };
        self.enter()?;
        let dot = match &call.pipe {
            Some(pipe) => self.pipeline(dot, pipe)?,
            None => Val::default(),
        };
        let mark = self.vars.len();
        let outer = (self.tree, self.base);
        self.tree = tree;
        self.base = mark;
        self.vars.push(("$", dot.clone()));
        self.list(&dot, &tree.root)?;
        self.vars.truncate(mark);
        (self.tree, self.base) = outer;
        self.depth -= 1;
        Ok(())
    }

    fn variable(&self, name: &str) -> Result<Val> {
        let found = self.vars[self.base..].iter().rev().find(|(known, _)| *known == name);
        match found {
            Some((_, value)) => Ok(value.clone()),
            None => self.error(format!("undefined variable: {name}")),
        }
    }

    fn assign(&mut self, name: &str, value: Val) -> Result<()> {
        let found = self.vars[self.base..].iter_mut().rev().find(|(known, _)| *known == name);
        match found {
            Some((_, slot)) => *slot = value,
            None => return self.error(format!("undefined variable: {name}")),
        }
        Ok(())
    }

    fn pipeline(&mut self, dot: &Val, pipe: &'a Pipe) -> Result<Val> {
        self.enter()?;
        self.at = At::Pipe(pipe);
        let mut last = None;
        for cmd in &pipe.cmds {
            self.charge(1)?;
            let mut value = self.command(dot, cmd, last)?;
            // Unwrap an `interface {}` value.
            value.dynamic = false;
            last = Some(value);
        }
        let value = last.unwrap_or_default();
        for name in &pipe.decl {
            if pipe.assign {
                self.assign(name, value.clone())?;
            } else {
                self.vars.push((name, value.clone()));
            }
        }
        self.depth -= 1;
        Ok(value)
    }
}
