//! Lists the functions, fields and templates that a source refers to.

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};

use super::{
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

/// The functions that accept every string.
const TOTAL_FUNCTIONS: &str = "html js markdownEscape print printf reReplaceAll slackEscape title \
    toJson toLower toUpper trimSpace trunc urlquery";

#[derive(Default)]
struct Found {
    all: Vec<(Pos, Symbol)>,
    /// Whether to omit the actions that only print, through [`TOTAL_FUNCTIONS`].
    skips_printed: bool,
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
            is_label = name.ends_with("Labels") || name.ends_with("Annotations");
        }
    }
}
