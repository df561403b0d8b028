//! From arguments to settings, in the dialect of Alertmanager's flag library (kingpin).

use alloc::{
    boxed::Box,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_base::text::invisible;
use thiserror::Error;

use super::{
    completion::complete,
    flags, help,
    help::man_page,
    parts::Settings,
    value::{Value, ValueError},
};
use crate::cli::{
    scan::{FlagValues, ReadFile, ScanError, Scanned, scan_arguments},
    shell,
};

/// The action that a command line requests.
#[derive(Clone, Debug, PartialEq)]
pub enum Parsed {
    /// Run the server with these settings.
    Run(Box<Settings>),
    /// Print this text to standard output and exit with status 0.
    Print(String),
}

impl Settings {
    /// Returns the settings for some flags, such as `--data.retention=24h`, without a program name.
    ///
    /// # Errors
    /// A flag is invalid, or only prints a text.
    pub fn from_flags(flags: &[&str]) -> Result<Self, String> {
        let argv: Vec<String> = ["campana"].iter().chain(flags).map(|it| (*it).into()).collect();
        match Self::parse(&argv, &mut |path| Err(format!("{path}: no such file")))? {
            Parsed::Run(settings) => Ok(*settings),
            Parsed::Print(_) => {
                Err("this program prints no help or version; see `campana --help` for its flags"
                    .into())
            }
        }
    }

    /// Parses a command line, whose first argument is the path of the program.
    ///
    /// `read_file` returns the contents of a file, for `@file` arguments. The error is the complete
    /// message for standard error, without a trailing newline; the caller exits with status 1.
    pub fn parse(
        argv: &[String],
        read_file: &mut dyn FnMut(&str) -> Result<String, String>,
    ) -> Result<Parsed, String> {
        let path = argv.first().map_or("campana", String::as_str);
        let program = path.rsplit(['/', '\\']).next().unwrap_or(path);
        run(program, argv.get(1..).unwrap_or_default(), read_file)
            .map_err(|error| invisible::annotate(error.to_string()))
            .map_err(|message| format!("{program}: error: {message}, try --help"))
    }
}

/// An invalid command line.
#[derive(Debug, Error)]
enum UsageError {
    #[error(transparent)]
    Syntax(#[from] ScanError),
    #[error(transparent)]
    Value(#[from] ValueError),
}

fn run(program: &str, argv: &[String], read_file: ReadFile<'_>) -> Result<Parsed, UsageError> {
    // Hidden flags for packaging and shell completion.
    let texts = match argv.first().map_or("", |first| first) {
        "--help-long" => Some(help::help(program)),
        "--help-man" => Some(man_page(program)),
        "--completion-script-bash" => shell::script("bash", program),
        "--completion-script-zsh" => shell::script("zsh", program),
        shell::ASK => Some(complete(&argv[1..])),
        _ => None,
    };
    if let Some(text) = texts {
        return Ok(Parsed::Print(text));
    }
    let mut line = Scanned::default();
    let scanned = scan_arguments(&flags::SERVER, argv, read_file, &mut line);
    // `--help` takes precedence over a later error; `--version` does not.
    if line.help {
        return Ok(Parsed::Print(help::help(program)));
    }
    scanned?;
    if line.version {
        return Ok(Parsed::Print(help::version(program)));
    }
    Ok(Parsed::Run(Box::new(settings(program, &line.given)?)))
}

impl Default for Settings {
    /// The settings of the command line `campana` without any flag.
    fn default() -> Self {
        settings("campana", &FlagValues::default())
            .expect("the defaults of the flag table are valid")
    }
}

/// Calls the setter of every flag, with the given value or the default.
fn settings(program: &str, given: &FlagValues) -> Result<Settings, ValueError> {
    let mut settings = Settings::blank(program);
    settings.has_cluster_flags = given.keys().any(|name| name.starts_with("cluster."));
    for row in flags::in_parse_order() {
        (row.set)(&mut settings, Value::new(program, &row.flag, given))?;
    }
    Ok(settings)
}
