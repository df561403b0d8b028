//! Lists the functions, fields and templates that a source refers to.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};

use crate::{
    ast::{List, Node, Operand, OperandKind, Pipe, Pos, Templates, Tree},
    parse,
};

/// A name in a template.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Symbol {
    /// A function.
    Function(Arc<str>),
    /// A field or method, other than the name of a label or an annotation.
    Field(Arc<str>),
    /// A called template.
    Template(Arc<str>),
    /// A call of `addDuration` whose first argument is not a string, such as the time.
    ExtendedAddDuration,
}

/// Returns the symbols of all branches and definitions with their lines; none after a syntax error.
pub fn symbols(text: &str) -> BTreeSet<(usize, Symbol)> {
    let mut found = Found::default();
    parse::parse("", text).iter().flatten().for_each(|tree| found.list(&tree.root));
    let breaks: Vec<Pos> = memchr::memchr_iter(b'\n', text.as_bytes()).collect();
    let line = |pos| 1 + breaks.partition_point(|it| *it < pos);
    found.all.into_iter().map(|(pos, symbol)| (line(pos), symbol)).collect()
}

/// Returns whether a template, or one that it calls, uses `.Receiver` for more than printing it.
pub(super) fn inspects_receiver(templates: &Templates, root: &Tree) -> bool {
    let (mut found, mut called) =
        (Found { skips_printed: true, ..Found::default() }, BTreeSet::new());
    found.list(&root.root);
    while let Some((_, symbol)) = found.all.pop() {
        match symbol {
            Symbol::Field(name) if *name == *"Receiver" => return true,
            Symbol::Template(name) if called.insert(name.clone()) => {
                templates.get(&name).inspect(|it| found.list(&it.root));
            }
            _ => {}
        }
    }
    false
}

/// The functions that accept every string, and return one.
const TOTAL_FUNCTIONS: &str = "html js markdownEscape print printf reReplaceAll slackEscape title \
    toJson toLower toUpper trimSpace trunc urlquery";

/// The fields, methods and functions whose result is a time or a duration.
const TIMES: &str = "StartsAt EndsAt Add AddDate Local Sub UTC mustToDate now since toDate tz";

fn has_labels(field: &str) -> bool {
    field.ends_with("Labels") || field.ends_with("Annotations")
}

#[derive(Default)]
struct Found {
    all: Vec<(Pos, Symbol)>,
    /// Whether to omit the actions that only print, through [`TOTAL_FUNCTIONS`].
    skips_printed: bool,
    /// The type of the last value that was assigned to each variable.
    variables: BTreeMap<Arc<str>, Option<Type>>,
}

/// The type of an expression, where the source shows it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Type {
    Time,
    Text,
}

impl Found {
    fn list(&mut self, list: &List) {
        for node in list {
            match node {
                Node::Text(..) | Node::Break(_) | Node::Continue(_) => {}
                Node::Action(action) => self.action(&action.pipe),
                Node::If(branch) | Node::With(branch) | Node::Range(branch) => {
                    self.pipe(&branch.pipe);
                    branch.other.iter().chain([&branch.list]).for_each(|it| self.list(it));
                }
                Node::Template(call) => {
                    self.all.push((call.pos, Symbol::Template(call.name.clone())));
                    call.pipe.iter().for_each(|it| self.pipe(it));
                }
            }
        }
    }

    fn action(&mut self, pipe: &Pipe) {
        let start = self.all.len();
        self.pipe(pipe);
        let is_total = |(_, symbol): &(Pos, Symbol)| match symbol {
            Symbol::Function(name) => TOTAL_FUNCTIONS.split(' ').any(|it| *it == **name),
            _ => true,
        };
        if self.skips_printed && pipe.decl.is_empty() && self.all[start..].iter().all(is_total) {
            self.all.truncate(start);
        }
    }

    fn pipe(&mut self, pipe: &Pipe) {
        pipe.cmds.iter().flat_map(|it| &it.args).for_each(|it| self.operand(it));
        let mut piped = None;
        for command in &pipe.cmds {
            if let [Operand { pos, kind: OperandKind::Identifier(name) }, first, rest @ ..] =
                &command.args[..]
                && **name == *"addDuration"
            {
                let second = rest.first().map_or(piped, |it| self.type_of(it));
                if self.type_of(first) == Some(Type::Time) || second == Some(Type::Text) {
                    self.all.push((*pos, Symbol::ExtendedAddDuration));
                }
            }
            piped = command.args.first().and_then(|it| self.type_of(it));
        }
        self.variables.extend(pipe.decl.iter().map(|it| (it.clone(), piped)));
    }

    fn type_of(&self, operand: &Operand) -> Option<Type> {
        let names = match &operand.kind {
            OperandKind::Str(..) => return Some(Type::Text),
            OperandKind::Pipe(pipe) => return self.type_of(pipe.cmds.last()?.args.first()?),
            OperandKind::Variable(names) if names.len() == 1 => {
                return *self.variables.get(&names[0])?;
            }
            OperandKind::Identifier(name) => core::slice::from_ref(name),
            OperandKind::Field(names)
            | OperandKind::Variable(names)
            | OperandKind::Chain(_, names) => names,
            _ => return None,
        };
        match names.split_last()? {
            (_, [.., map]) if has_labels(map) => Some(Type::Text),
            (last, []) if TOTAL_FUNCTIONS.split(' ').any(|it| *it == **last) => Some(Type::Text),
            (last, _) => TIMES.split(' ').any(|it| *it == **last).then_some(Type::Time),
        }
    }

    fn operand(&mut self, Operand { pos, kind }: &Operand) {
        match kind {
            OperandKind::Identifier(name) => self.all.push((*pos, Symbol::Function(name.clone()))),
            OperandKind::Pipe(pipe) => self.pipe(pipe),
            OperandKind::Field(names) => self.fields(*pos, names),
            OperandKind::Variable(names) => self.fields(*pos, &names[1..]),
            OperandKind::Chain(head, names) => {
                self.operand(head);
                self.fields(*pos, names);
            }
            _ => {}
        }
    }

    fn fields(&mut self, pos: Pos, names: &[Arc<str>]) {
        let mut is_label = false;
        for name in names {
            if !is_label {
                self.all.push((pos, Symbol::Field(name.clone())));
            }
            is_label = has_labels(name);
        }
    }
}
