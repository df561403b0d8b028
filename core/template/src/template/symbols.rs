//! Lists the functions, fields and templates that a source refers to.

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};

use super::{
    ast::{List, Node, Operand, OperandKind, Pipe, Pos},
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
    let mut found = Found(Vec::new());
    parse::parse("", text).iter().flatten().for_each(|tree| found.list(&tree.root));
    let breaks: Vec<Pos> = memchr::memchr_iter(b'\n', text.as_bytes()).collect();
    let line = |pos| 1 + breaks.partition_point(|it| *it < pos);
    found.0.into_iter().map(|(pos, symbol)| (line(pos), symbol)).collect()
}

struct Found(Vec<(Pos, Symbol)>);

impl Found {
    fn list(&mut self, list: &List) {
        for node in list {
            match node {
                Node::Text(..) | Node::Break(_) | Node::Continue(_) => {}
                Node::Action(action) => self.pipe(&action.pipe),
                Node::If(branch) | Node::With(branch) | Node::Range(branch) => {
                    self.pipe(&branch.pipe);
                    branch.other.iter().chain([&branch.list]).for_each(|it| self.list(it));
                }
                Node::Template(call) => {
                    self.0.push((call.pos, Symbol::Template(call.name.clone())));
                    call.pipe.iter().for_each(|it| self.pipe(it));
                }
            }
        }
    }

    fn pipe(&mut self, pipe: &Pipe) {
        pipe.cmds.iter().flat_map(|it| &it.args).for_each(|it| self.operand(it));
    }

    fn operand(&mut self, Operand { pos, kind }: &Operand) {
        match kind {
            OperandKind::Identifier(name) => self.0.push((*pos, Symbol::Function(name.clone()))),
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
                self.0.push((pos, Symbol::Field(name.clone())));
            }
            is_label = name.ends_with("Labels") || name.ends_with("Annotations");
        }
    }
}
