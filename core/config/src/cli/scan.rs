//! Splits arguments into flags, commands and positional arguments, with the syntax of
//! Alertmanager's flag library (kingpin).

use alloc::{
    borrow::ToOwned as _,
    collections::{BTreeMap, VecDeque},
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_yaml::decode::closest;
use thiserror::Error;

use super::command::{Command, Flag, Kind};

/// Maximum number of command-line arguments, including those from `@file`. A file that includes
/// itself would expand forever; parsing fails at the limit.
pub(crate) const CLI_ARGUMENTS_MAX: usize = 10_000;

/// The flags that were given, by long name, with their values as written; a switch has `true` or
/// `false`.
pub type FlagValues = BTreeMap<&'static str, Vec<String>>;

/// A scanned command line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Scanned {
    /// The selected commands, from the outermost to the innermost.
    pub commands: Vec<&'static Command>,
    /// The flags.
    pub given: FlagValues,
    /// The positional arguments.
    pub values: Vec<String>,
    /// Whether `--help` was given.
    pub help: bool,
    /// Whether `--version` was given.
    pub version: bool,
}

impl Scanned {
    /// Returns the innermost selected command, or `program` if there is none.
    pub fn command<'a>(&self, program: &'a Command) -> &'a Command {
        self.commands.last().copied().unwrap_or(program)
    }

    /// Finds a flag of the program or of a selected command by its long name.
    pub fn find(&self, program: &Command, name: &str) -> Option<&'static Flag> {
        self.flags(program).find(|flag| flag.name == name)
    }

    /// Returns the flags of the program and of the selected commands.
    pub fn flags(&self, program: &Command) -> impl Iterator<Item = &'static Flag> {
        let below = self.commands.iter().flat_map(|command| command.flags);
        program.flags.iter().chain(below)
    }
}

/// A function that returns the contents of a file, for `@file` arguments.
pub type ReadFile<'a> = &'a mut dyn FnMut(&str) -> Result<String, String>;

/// Scans the arguments after the program name.
///
/// Everything before an error stays in `scanned`, because `--help` works even if a later argument
/// is invalid.
///
/// # Errors
/// Fails with kingpin's message if the arguments do not match the table.
pub fn scan(
    program: &Command,
    words: &[String],
    read_file: ReadFile<'_>,
    scanned: &mut Scanned,
) -> Result<(), String> {
    scan_arguments(program, words, read_file, scanned).map_err(|error| error.to_string())
}

/// Arguments that do not match the table. The messages are kingpin's.
#[derive(Debug, Error)]
pub(crate) enum ScanError {
    #[error("unexpected {0}")]
    UnexpectedValue(String),
    /// The word, and a suggestion if there is one.
    #[error("expected command but got {0:?}{1}")]
    UnknownCommand(String, String),
    #[error("more than {CLI_ARGUMENTS_MAX} arguments")]
    TooManyArguments,
    #[error("open {path}: {cause}")]
    UnreadableFile { path: String, cause: String },
    #[error("unknown short flag '-{0}'")]
    UnknownShortFlag(char),
    #[error("unknown long flag '--{0}'")]
    UnknownLongFlag(String),
    /// The flag as it was written, with its dashes.
    #[error("expected argument for flag '{0}'")]
    MissingValue(String),
    #[error("flag '{0}' cannot be repeated")]
    Repeated(&'static str),
}

/// As [`scan`], with a typed error.
pub(crate) fn scan_arguments(
    program: &Command,
    words: &[String],
    read_file: ReadFile<'_>,
    scanned: &mut Scanned,
) -> Result<(), ScanError> {
    let mut line = Scanner {
        program,
        arguments: words.iter().cloned().collect(),
        read: 0,
        only_values: false,
        scanned,
    };
    line.scan(read_file)
}

/// The state of scanning a command line.
struct Scanner<'a> {
    program: &'a Command,
    arguments: VecDeque<String>,
    /// The number of arguments read so far, including those from files.
    read: usize,
    /// Whether `--` has been read.
    only_values: bool,
    scanned: &'a mut Scanned,
}

/// One command-line token.
enum Token {
    Flag(String, Option<String>),
    /// A short flag, and the rest of the same argument.
    Short(char, String),
    Value(String),
}

impl Scanner<'_> {
    fn scan(&mut self, read_file: ReadFile<'_>) -> Result<(), ScanError> {
        while let Some(word) = self.next(read_file)? {
            match word {
                Token::Flag(name, value) => self.flag(&name, value, read_file)?,
                Token::Short(letter, rest) => self.short(letter, rest, read_file)?,
                Token::Value(text) => self.value(text)?,
            }
        }
        if !self.scanned.help {
            while self.enter_default() {}
        }
        Ok(())
    }

    /// Returns the innermost command so far.
    fn command(&self) -> &Command {
        self.scanned.command(self.program)
    }

    /// Selects the default subcommand and returns whether there is one.
    fn enter_default(&mut self) -> bool {
        let command = self.command();
        let below = command.default.and_then(|name| command.command(name));
        self.scanned.commands.extend(below);
        below.is_some()
    }

    /// Finds a flag, descending into default subcommands if necessary.
    fn find(&mut self, of: impl Fn(&Flag) -> bool) -> Option<&'static Flag> {
        loop {
            if let Some(flag) = self.scanned.flags(self.program).find(|flag| of(flag)) {
                return Some(flag);
            }
            if !self.enter_default() {
                return None;
            }
        }
    }

    /// Handles a token that is not a flag: a subcommand or a positional argument.
    fn value(&mut self, text: String) -> Result<(), ScanError> {
        loop {
            let command = self.command();
            if command.commands.is_empty() {
                let full = command
                    .values
                    .is_none_or(|values| values.single && !self.scanned.values.is_empty());
                if full {
                    return Err(ScanError::UnexpectedValue(text));
                }
                self.scanned.values.push(text);
                return Ok(());
            }
            if let Some(named) = command.command(&text) {
                self.scanned.commands.push(named);
                return Ok(());
            }
            let names = Vec::from_iter(command.commands.iter().map(|it| it.name));
            if !self.enter_default() {
                let hint = closest(&text, &names).map(|it| alloc::format!("; did you mean {it}?"));
                return Err(ScanError::UnknownCommand(text, hint.unwrap_or_default()));
            }
        }
    }

    /// Returns the next token, expanding an `@file` argument to the lines of the file.
    fn next(&mut self, read_file: ReadFile<'_>) -> Result<Option<Token>, ScanError> {
        while let Some(argument) = self.arguments.pop_front() {
            self.read += 1;
            if self.read > CLI_ARGUMENTS_MAX {
                return Err(ScanError::TooManyArguments);
            }
            if self.only_values {
                return Ok(Some(Token::Value(argument)));
            }
            if let Some(path) = argument.strip_prefix('@') {
                let text = read_file(path)
                    .map_err(|cause| ScanError::UnreadableFile { path: path.to_owned(), cause })?;
                let lines = text.lines();
                let lines = lines.filter(|line| !line.trim().is_empty() && !line.starts_with('#'));
                for line in lines.rev() {
                    self.arguments.push_front(line.to_owned());
                }
            } else if argument == "--" {
                self.only_values = true;
            } else if let Some(flag) = argument.strip_prefix("--") {
                return Ok(Some(match flag.split_once('=') {
                    Some((name, value)) => Token::Flag(name.to_owned(), Some(value.to_owned())),
                    None => Token::Flag(flag.to_owned(), None),
                }));
            } else if let Some(short) = argument.strip_prefix('-')
                && let Some(letter) = short.chars().next()
            {
                let rest = short[letter.len_utf8()..].to_owned();
                return Ok(Some(Token::Short(letter, rest)));
            } else {
                return Ok(Some(Token::Value(argument)));
            }
        }
        Ok(None)
    }

    fn short(
        &mut self,
        letter: char,
        rest: String,
        read_file: ReadFile<'_>,
    ) -> Result<(), ScanError> {
        let flag = match letter {
            'h' => None,
            _ => {
                let found = self.find(|flag| flag.short == Some(letter));
                Some(found.ok_or(ScanError::UnknownShortFlag(letter))?)
            }
        };
        if flag.is_none_or(|flag| flag.kind == Kind::Switch) {
            // Short flags may be combined, so the rest is another short flag.
            if !rest.is_empty() {
                self.arguments.push_front(format!("-{rest}"));
            }
            match flag {
                None => self.scanned.help = true,
                Some(flag) => self.keep(flag, true.to_string())?,
            }
            return Ok(());
        }
        let flag = flag.expect("only help has no entry in the table");
        let value = Some(rest).filter(|rest| !rest.is_empty());
        self.take(flag, value, &format!("-{letter}"), read_file)
    }

    fn flag(
        &mut self,
        name: &str,
        value: Option<String>,
        read_file: ReadFile<'_>,
    ) -> Result<(), ScanError> {
        let (plain, on) = match name.strip_prefix("no-") {
            Some(plain) if self.is_switch(plain) => (plain, false),
            _ => (name, true),
        };
        if self.is_switch(plain) {
            if let Some(value) = value {
                return Err(ScanError::UnexpectedValue(value));
            }
            match plain {
                "help" => self.scanned.help |= on,
                "version" => self.scanned.version |= on,
                _ => {
                    let flag = self.find(|flag| flag.name == plain).expect("it was just found");
                    self.keep(flag, on.to_string())?;
                }
            }
            return Ok(());
        }
        let flag = self.find(|flag| flag.name == name);
        let flag = flag.ok_or_else(|| ScanError::UnknownLongFlag(name.to_owned()))?;
        self.take(flag, value, &format!("--{name}"), read_file)
    }

    fn is_switch(&mut self, name: &str) -> bool {
        matches!(name, "help" | "version")
            || self.find(|flag| flag.name == name).is_some_and(|flag| flag.kind == Kind::Switch)
    }

    /// Takes a flag's value from the same argument or from the next one.
    fn take(
        &mut self,
        flag: &'static Flag,
        value: Option<String>,
        written: &str,
        read_file: ReadFile<'_>,
    ) -> Result<(), ScanError> {
        let value = match value {
            Some(value) => value,
            None => match self.next(read_file)? {
                Some(Token::Value(value)) => value,
                _ => return Err(ScanError::MissingValue(written.to_owned())),
            },
        };
        self.keep(flag, value)
    }

    fn keep(&mut self, flag: &'static Flag, value: String) -> Result<(), ScanError> {
        let values = self.scanned.given.entry(flag.name).or_default();
        if !values.is_empty() && !flag.repeatable {
            return Err(ScanError::Repeated(flag.name));
        }
        values.push(value);
        Ok(())
    }
}
