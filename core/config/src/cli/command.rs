//! Declarative descriptions of commands, flags and positional arguments. The same tables drive
//! parsing, help texts, man pages and shell completions.

/// The type of a flag's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Any string.
    Text,
    /// No value: `--name` or `--no-name`.
    Switch,
    /// A duration in Go's syntax, extended with `d` and `w`.
    Duration,
    /// An integer, which may be negative.
    Integer,
    /// A decimal number.
    Number,
    /// One of these words, case-insensitive.
    Choice(&'static [&'static str]),
    /// The path of a file.
    File,
}

/// One flag.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Flag {
    /// The long name, without dashes.
    pub name: &'static str,
    /// The letter of the short form, if there is one.
    pub short: Option<char>,
    /// The placeholder that the help shows for a value without a default.
    pub placeholder: &'static str,
    /// The value when the flag is absent.
    pub default: &'static str,
    /// The help text.
    pub help: &'static str,
    /// The type of the value.
    pub kind: Kind,
    /// Whether the flag may be repeated.
    pub repeatable: bool,
    /// Whether the flag is required.
    pub required: bool,
    /// Whether help and completions omit the flag.
    pub hidden: bool,
}

impl Flag {
    /// Creates an optional, non-repeatable flag.
    pub const fn new(
        name: &'static str,
        kind: Kind,
        default: &'static str,
        help: &'static str,
    ) -> Self {
        Self {
            name,
            short: None,
            placeholder: "",
            default,
            help,
            kind,
            repeatable: false,
            required: false,
            hidden: false,
        }
    }

    /// Sets the placeholder that the help shows for the value.
    pub const fn of(self, placeholder: &'static str) -> Self {
        Self { placeholder, ..self }
    }

    /// Sets the letter of the short form.
    pub const fn short(self, letter: char) -> Self {
        Self { short: Some(letter), ..self }
    }

    /// Allows the flag to be repeated.
    pub const fn repeated(self) -> Self {
        Self { repeatable: true, ..self }
    }

    /// Makes the flag required.
    pub const fn required(self) -> Self {
        Self { required: true, ..self }
    }

    /// Omits the flag from help and completions.
    pub const fn hidden(self) -> Self {
        Self { hidden: true, ..self }
    }
}

/// The positional arguments of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Values {
    /// The name of an argument in the help.
    pub name: &'static str,
    /// The help text.
    pub help: &'static str,
    /// Whether at most one argument is allowed.
    pub single: bool,
    /// Whether the arguments are file paths.
    pub files: bool,
}

/// A command or a whole program, with its flags and its positional arguments or subcommands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Command {
    /// The name of the command or program.
    pub name: &'static str,
    /// A one-line summary.
    pub help: &'static str,
    /// The long description, in paragraphs separated by blank lines.
    pub more: &'static str,
    /// Example command lines, each with its description.
    pub examples: &'static [(&'static str, &'static str)],
    /// The command's flags, in addition to those of its parents.
    pub flags: &'static [Flag],
    /// The positional arguments, if the command takes any.
    pub values: Option<Values>,
    /// The subcommands.
    pub commands: &'static [Self],
    /// The subcommand to use if none is given.
    pub default: Option<&'static str>,
}

impl Command {
    /// Creates a command without flags, arguments or subcommands.
    pub const fn new(name: &'static str, help: &'static str) -> Self {
        Self {
            name,
            help,
            more: "",
            examples: &[],
            flags: &[],
            values: None,
            commands: &[],
            default: None,
        }
    }

    /// Returns the subcommand with the given name.
    pub fn command(&self, name: &str) -> Option<&'static Self> {
        self.commands.iter().find(|command| command.name == name)
    }
}
