//! Says whether a value matches an expression, with memory in proportion to the expression's text.
//!
//! An installation has thousands of expressions, and every thread evaluates them. A general engine
//! keeps kilobytes of automata for each, and caches for each thread. This one is a Thompson
//! automaton over characters whose runs of literal text are single steps, and it has no cache.

use alloc::{boxed::Box, collections::BTreeMap, vec, vec::Vec};

use regex_syntax::hir::{Class, ClassUnicodeRange, Hir, HirKind, Look, Repetition};

pub(super) mod backtrack;

/// A compiled expression.
pub(super) struct Program {
    steps: Box<[Step]>,
    text: Box<[u8]>,
    ranges: Box<[ClassUnicodeRange]>,
}

/// An instruction. Unless it says otherwise, the next one follows.
#[derive(Clone, Copy, PartialEq)]
enum Step {
    /// Consumes this part of `text`.
    Text(Span),
    /// Consumes one character of these `ranges`.
    One(Span),
    /// Consumes any number of such characters.
    Many {
        class: Span,
        greedy: bool,
    },
    /// `.*$` at the end of the expression, which needs no step per character.
    RestOfLine,
    Assert(Look),
    /// Continues with both the next step and this one.
    Fork(u32),
    Jump(u32),
    Match,
}

#[derive(Clone, Copy, PartialEq)]
struct Span {
    start: u32,
    end: u32,
}

impl Span {
    fn append<T: Copy>(all: &mut Vec<T>, items: &[T]) -> Self {
        all.extend_from_slice(items);
        Self { start: (all.len() - items.len()) as u32, end: all.len() as u32 }
    }

    #[inline]
    fn of<T>(self, all: &[T]) -> &[T] {
        &all[self.start as usize..self.end as usize]
    }
}

impl Program {
    /// Compiles an expression; `None` if that takes more than `bytes_max`. Recurses to its depth.
    pub(super) fn new(hir: &Hir, bytes_max: usize) -> Option<Self> {
        let mut it = Compiler { bytes_max, ..Compiler::default() };
        if !hir.properties().look_set_prefix().contains(Look::Start) {
            let any = Span::append(&mut it.ranges, &[ClassUnicodeRange::new('\0', char::MAX)]);
            it.push(Step::Many { class: any, greedy: false })?;
        }
        it.add(hir)?;
        it.push(Step::Match)?;
        it.shorten_ends();
        Some(Self { steps: it.steps.into(), text: it.text.into(), ranges: it.ranges.into() })
    }

    pub(super) fn is_match(&self, value: &str) -> bool {
        if backtrack::suits(self, value) {
            return backtrack::is_match(self, value);
        }
        self.follow_all_paths(value)
    }

    /// Follows all paths together from left to right. No step runs twice at one position, so the
    /// time is at most the product of both lengths.
    fn follow_all_paths(&self, value: &str) -> bool {
        const NEVER: usize = usize::MAX;
        let (bytes, mut short, mut long) = (value.as_bytes(), [NEVER; 32], Vec::new());
        let last_run_at = short.get_mut(..self.steps.len()).unwrap_or_else(|| {
            long = vec![NEVER; self.steps.len()];
            &mut long
        });
        let last_line = last_line(bytes);
        // The other paths, each with its position and its next step. None is behind `at`.
        let mut paths: Vec<(usize, usize)> = Vec::new();
        let (mut at, mut step) = (0, 0);
        // The paths before this index are ahead of `at`.
        let mut ahead = 0;
        loop {
            while last_run_at[step] != at {
                last_run_at[step] = at;
                // The position after the step's input, if the value has that input.
                let (after, next) = match self.steps[step] {
                    Step::Text(span) => (self.after_text(span, bytes, at), step + 1),
                    Step::One(span) => (self.after_one(span, value, at), step + 1),
                    Step::Many { class, .. } => {
                        paths.extend(self.after_one(class, value, at).map(|it| (it, step)));
                        (Some(at), step + 1)
                    }
                    Step::RestOfLine if at >= last_line => return true,
                    Step::RestOfLine => break,
                    Step::Assert(look) => (holds(look, bytes, at).then_some(at), step + 1),
                    Step::Fork(other) => {
                        paths.push((at, other as usize));
                        (Some(at), step + 1)
                    }
                    Step::Jump(target) => (Some(at), target as usize),
                    Step::Match => return true,
                };
                match after {
                    Some(after) if after == at || paths.is_empty() => {
                        (at, step) = (after, next);
                    }
                    Some(after) => {
                        paths.push((after, next));
                        break;
                    }
                    None => break,
                }
            }
            ahead += paths[ahead..].iter().take_while(|it| it.0 > at).count();
            if ahead == paths.len() {
                let Some(nearest) = paths.iter().map(|it| it.0).min() else { return false };
                at = nearest;
                ahead = paths.iter().take_while(|it| it.0 > at).count();
            }
            step = paths.swap_remove(ahead).1;
        }
    }

    #[inline]
    fn after_text(&self, text: Span, value: &[u8], at: usize) -> Option<usize> {
        let (text, rest) = (text.of(&self.text), &value[at..]);
        (rest.first() == text.first() && rest.starts_with(text)).then_some(at + text.len())
    }

    #[inline]
    fn after_one(&self, ranges: Span, value: &str, at: usize) -> Option<usize> {
        let (c, ranges) = (value[at..].chars().next()?, ranges.of(&self.ranges));
        let range = ranges.get(ranges.partition_point(|it| it.end() < c))?;
        (range.start() <= c).then_some(at + c.len_utf8())
    }

    #[cfg(test)]
    pub(super) fn bytes(&self) -> usize {
        size_of_val(&*self.steps) + self.text.len() + size_of_val(&*self.ranges)
    }
}

/// Returns the position at which the last line starts.
fn last_line(value: &[u8]) -> usize {
    memchr::memrchr(b'\n', value).map_or(0, |it| it + 1)
}

fn holds(look: Look, value: &[u8], at: usize) -> bool {
    let (before, after) = (value[..at].last(), value.get(at));
    let is_word = |it: Option<&u8>| it.is_some_and(|it| it.is_ascii_alphanumeric() || *it == b'_');
    match look {
        Look::Start => before.is_none(),
        Look::End => after.is_none(),
        Look::StartLF => before.is_none_or(|it| *it == b'\n'),
        Look::EndLF => after.is_none_or(|it| *it == b'\n'),
        Look::WordAscii => is_word(before) != is_word(after),
        Look::WordAsciiNegate => is_word(before) == is_word(after),
        other => unreachable!("Go's syntax has no {other:?}"),
    }
}

#[derive(Default)]
struct Compiler<'a> {
    steps: Vec<Step>,
    text: Vec<u8>,
    ranges: Vec<ClassUnicodeRange>,
    /// Each class is stored once, however often it occurs or is repeated.
    classes: BTreeMap<&'a [ClassUnicodeRange], Span>,
    bytes_max: usize,
}

impl<'a> Compiler<'a> {
    /// Appends a step and returns its index.
    fn push(&mut self, step: Step) -> Option<usize> {
        self.steps.push(step);
        let bytes = size_of_val(&*self.steps) + self.text.len() + size_of_val(&*self.ranges);
        (bytes <= self.bytes_max).then_some(self.steps.len() - 1)
    }

    /// Returns the index of the next step.
    const fn here(&self) -> u32 {
        self.steps.len() as u32
    }

    fn class(&mut self, class: &'a Class) -> Span {
        match class {
            Class::Unicode(it) => *(self.classes.entry(it.ranges()))
                .or_insert_with(|| Span::append(&mut self.ranges, it.ranges())),
            // The parser makes no classes of bytes, except the empty one.
            Class::Bytes(_) => Span { start: 0, end: 0 },
        }
    }

    fn add(&mut self, hir: &'a Hir) -> Option<()> {
        let step = match hir.kind() {
            HirKind::Empty => return Some(()),
            HirKind::Literal(it) => Step::Text(Span::append(&mut self.text, &it.0)),
            HirKind::Class(it) => Step::One(self.class(it)),
            HirKind::Look(it) => Step::Assert(*it),
            HirKind::Capture(it) => return self.add(&it.sub),
            HirKind::Concat(items) => return items.iter().try_for_each(|it| self.add(it)),
            HirKind::Alternation(branches) => return self.add_alternation(branches),
            HirKind::Repetition(it) => return self.add_repetition(it),
        };
        self.push(step).map(drop)
    }

    fn add_alternation(&mut self, branches: &'a [Hir]) -> Option<()> {
        let (last, others) = branches.split_last().expect("an alternation has two branches");
        let mut exits = Vec::new();
        for branch in others {
            let fork = self.push(Step::Fork(0))?;
            self.add(branch)?;
            exits.push(self.push(Step::Jump(0))?);
            self.steps[fork] = Step::Fork(self.here());
        }
        self.add(last)?;
        let end = self.here();
        exits.into_iter().for_each(|it| self.steps[it] = Step::Jump(end));
        Some(())
    }

    fn add_repetition(
        &mut self,
        Repetition { min, max, sub, greedy }: &'a Repetition,
    ) -> Option<()> {
        let class = if let HirKind::Class(it) = sub.kind() { Some(self.class(it)) } else { None };
        // A loop serves as the last required copy, so that nested `+` do not double the program.
        let is_loop = max.is_none() && class.is_none();
        (u32::from(is_loop)..*min).try_for_each(|_| self.add(sub))?;
        let mut skips = Vec::new();
        match (max, class) {
            (None, Some(class)) => _ = self.push(Step::Many { class, greedy: *greedy })?,
            (None, None) => {
                if *min == 0 {
                    skips.push(self.push(Step::Fork(0))?);
                }
                let start = self.here();
                self.add(sub)?;
                self.push(Step::Fork(start))?;
            }
            (Some(max), _) => {
                for _ in *min..*max {
                    skips.push(self.push(Step::Fork(0))?);
                    self.add(sub)?;
                }
            }
        }
        let end = self.here();
        skips.into_iter().for_each(|it| self.steps[it] = Step::Fork(end));
        Some(())
    }

    /// Finds each [`Step::RestOfLine`].
    fn shorten_ends(&mut self) {
        let dot = [('\0', '\t'), ('\u{b}', char::MAX)].map(|(a, b)| ClassUnicodeRange::new(a, b));
        let Some(&dot) = self.classes.get(&dot[..]) else { return };
        for index in 0..self.steps.len() {
            if !matches!(self.steps[index], Step::Many { class, .. } if class == dot) {
                continue;
            }
            let mut next = index + 1;
            while let Step::Jump(target) = self.steps[next] {
                next = target as usize;
            }
            if self.steps[next..] == [Step::Assert(Look::End), Step::Match] {
                self.steps[index] = Step::RestOfLine;
            }
        }
    }
}
