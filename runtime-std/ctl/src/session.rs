//! The context of one invocation: its command line, the defaults from configuration files, and its
//! output.

use std::{
    collections::BTreeMap,
    env, fmt,
    io::{self, IsTerminal as _, Write as _},
    path::Path,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use campana_base::text::{export::for_terminal, invisible};
use campana_config::{
    cli::{Flag, Kind, Scanned},
    settings::{FEATURES, parse_integer},
};
use campana_core::{
    label::{
        Matcher, Mode, lookalike,
        parse::{self, Warning},
    },
    time::{Timestamp, duration, zone::LocalZone},
};
use campana_host::{files, zone};
use campana_yaml::Value;

use crate::table::PROGRAM;

/// The reason for exit status 1: a message for standard error.
pub(crate) type Failure = String;

/// One invocation of campanactl.
#[derive(Clone)]
pub(crate) struct Session {
    /// The name by which the binary was invoked, without its directory.
    pub(crate) program: String,
    /// The command line.
    pub(crate) line: Scanned,
    /// The flag defaults from the configuration files.
    defaults: BTreeMap<String, String>,
    /// Whether standard output is a terminal.
    pub(crate) is_terminal: bool,
    /// Whether it shows colours.
    pub(crate) colours: bool,
    /// How matchers are parsed.
    pub(crate) mode: Mode,
}

/// The output formats.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OutputFormat {
    /// The most important columns.
    Simple,
    /// All columns.
    Extended,
    /// JSON, as the API returns it.
    Json,
}

impl Session {
    /// Combines a command line with the defaults from configuration files, and validates the flags.
    pub(crate) fn new(
        program: &str,
        line: Scanned,
        defaults: BTreeMap<String, String>,
    ) -> Result<Self, Failure> {
        let is_terminal = io::stdout().is_terminal();
        let colours = is_terminal
            && env::var_os("NO_COLOR").is_none()
            && env::var_os("TERM").is_none_or(|term| term != "dumb");
        let mut session = Self {
            program: program.to_owned(),
            line,
            defaults,
            is_terminal,
            colours,
            mode: Mode::Fallback,
        };
        session.check()?;
        session.mode = session.read_mode()?;
        Ok(session)
    }

    /// Checks that every flag has a value of its kind.
    fn check(&self) -> Result<(), Failure> {
        let missing = self.line.flags(&PROGRAM).filter(|flag| flag.required);
        let missing: Vec<String> = missing
            .filter(|flag| self.given(flag.name).is_none())
            .map(|flag| format!("'--{}'", flag.name))
            .collect();
        if !missing.is_empty() {
            return Err(format!("required flag(s) {} not provided", missing.join(", ")));
        }
        for flag in self.line.flags(&PROGRAM) {
            let Some(value) = self.given(flag.name) else { continue };
            let wrong = |why: &str| {
                Err(format!("invalid value {value:?} for flag '--{}': {why}", flag.name))
            };
            match flag.kind {
                Kind::Choice(words) if !words.contains(&value) => {
                    let words = words.join(",");
                    return Err(format!("enum value must be one of {words}, got '{value}'"));
                }
                Kind::Switch if read_switch(value).is_none() => {
                    return wrong("must be true or false");
                }
                Kind::Integer if parse_integer(value).is_none() => {
                    return wrong("not a whole number");
                }
                Kind::Duration => {
                    if let Err(e) = duration::parse_flag(value) {
                        return wrong(&e.to_string());
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn read_mode(&self) -> Result<Mode, Failure> {
        let mut classic = false;
        let mut utf8 = false;
        for name in self.text("enable-feature").split(',').filter(|name| !name.is_empty()) {
            match name {
                "classic-mode" => classic = true,
                "utf8-strict-mode" => utf8 = true,
                name if FEATURES.iter().any(|(known, _)| *known == name) => {}
                name => return Err(format!("unknown option '{name}' for --enable-feature")),
            }
        }
        match (classic, utf8) {
            (true, true) => Err("cannot have both classic and UTF-8 modes enabled".to_owned()),
            (true, false) => Ok(Mode::Classic),
            (false, true) => Ok(Mode::Utf8),
            (false, false) => Ok(Mode::Fallback),
        }
    }

    fn flag(&self, name: &str) -> &'static Flag {
        self.line.find(&PROGRAM, name).expect("commands read flags of their own table")
    }

    /// Returns a flag's value from the command line or a configuration file.
    pub(crate) fn given(&self, name: &str) -> Option<&str> {
        let given = self.line.given.get(name).and_then(|values| values.last());
        given.or_else(|| self.defaults.get(name)).map(String::as_str)
    }

    /// Returns the same invocation, as if a flag had been given this value.
    pub(crate) fn with_flag(&self, name: &'static str, value: &str) -> Self {
        let mut other = self.clone();
        other.line.given.insert(name, vec![value.to_owned()]);
        other
    }

    /// Returns a flag's value.
    pub(crate) fn text(&self, name: &str) -> &str {
        self.given(name).unwrap_or_else(|| self.flag(name).default)
    }

    /// Returns a flag's value unless it is empty.
    pub(crate) fn optional(&self, name: &str) -> Option<&str> {
        Some(self.text(name)).filter(|text| !text.is_empty())
    }

    /// Returns all values of a flag that may be repeated.
    pub(crate) fn list(&self, name: &str) -> Vec<&str> {
        match self.line.given.get(name) {
            Some(values) => values.iter().map(String::as_str).collect(),
            None => self.defaults.get(name).map(String::as_str).into_iter().collect(),
        }
    }

    /// Returns whether a switch is on.
    pub(crate) fn switch(&self, name: &str) -> bool {
        read_switch(self.text(name)) == Some(true)
    }

    /// Returns a duration flag; `None` if it is empty. A negative duration becomes zero.
    pub(crate) fn duration(&self, name: &str) -> Option<Duration> {
        let ns = duration::parse_flag(self.optional(name)?).expect("checked at the start");
        Some(Duration::from_nanos(u64::try_from(ns).unwrap_or(0)))
    }

    /// Returns the output format.
    pub(crate) fn output_format(&self) -> OutputFormat {
        match self.text("output") {
            "json" => OutputFormat::Json,
            "extended" => OutputFormat::Extended,
            _ => OutputFormat::Simple,
        }
    }

    /// Returns the positional arguments after the command.
    pub(crate) fn values(&self) -> &[String] {
        &self.line.values
    }

    /// Returns whether the binary was invoked as `amtool`, and so must behave like it.
    pub(crate) fn is_amtool(&self) -> bool {
        self.program.trim_suffix(".exe") == "amtool"
    }

    /// Rejects matchers with characters that only look like those of the matcher syntax. As
    /// `amtool`, it only warns.
    pub(crate) fn check_lookalikes(&self, text: &str) -> Result<(), Failure> {
        match lookalike(text) {
            Some(odd) if self.is_amtool() => self.hint(format_args!("{text}: {odd}")),
            Some(odd) => return Err(format!("{text}: {odd}")),
            None => {}
        }
        Ok(())
    }

    /// Parses one matcher, and warns if its syntax is deprecated or ambiguous.
    pub(crate) fn matcher(&self, text: &str) -> Result<Matcher, Failure> {
        self.check_lookalikes(text)?;
        let (matcher, warning) =
            parse::matcher(self.mode, text).map_err(|error| error.to_string())?;
        match warning {
            Some(Warning::Suggestion { error, suggestion, .. }) => self.warn(format_args!(
                "{text} uses the deprecated classic matcher syntax ({error}); write {suggestion}"
            )),
            Some(Warning::Disagreement { .. }) => self.warn(format_args!(
                "{text} is ambiguous; using its meaning in the classic matcher syntax: {matcher}"
            )),
            None => {}
        }
        self.verbose(format_args!("{text} is read as {matcher}"));
        Ok(matcher)
    }

    /// Returns the time zone of this host, or UTC with a warning.
    pub(crate) fn local_zone(&self) -> LocalZone {
        zone::local().unwrap_or_else(|error| {
            self.warn(format_args!("{error}; using UTC as the local time zone"));
            LocalZone::default()
        })
    }

    /// Writes a warning to standard error.
    pub(crate) fn warn(&self, text: impl fmt::Display) {
        report(format_args!("Warning: {text}"));
    }

    /// Writes a warning that amtool does not have. Scripts that read both streams must not get it,
    /// so it needs a terminal.
    pub(crate) fn hint(&self, text: impl fmt::Display) {
        if io::stderr().is_terminal() {
            self.warn(text);
        }
    }

    /// Writes a message to standard error if `--verbose` is set.
    pub(crate) fn verbose(&self, text: impl fmt::Display) {
        if self.switch("verbose") {
            report(text);
        }
    }
}

/// Writes a line to standard error, where a failure cannot be reported.
pub(crate) fn report(text: impl fmt::Display) {
    let text = text.to_string();
    let text = if io::stderr().is_terminal() { as_text(&text) } else { text };
    writeln!(io::stderr(), "{text}").ok();
}

/// Writes to standard output. Most output has text of other users, so a terminal gets no control
/// characters besides tabs and line breaks.
pub(crate) fn print(text: &str) -> Result<(), Failure> {
    if io::stdout().is_terminal() { print_raw(&as_text(text)) } else { print_raw(text) }
}

fn as_text(text: &str) -> String {
    let line = |it: &str| Vec::from_iter(it.split('\t').map(for_terminal)).join("\t");
    Vec::from_iter(text.replace("\r\n", "\n").split('\n').map(line)).join("\n")
}

/// Writes to standard output. A broken pipe is not an error: the reader wants no more output.
pub(crate) fn print_raw(text: &str) -> Result<(), Failure> {
    let mut out = io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(e) if e.kind() != io::ErrorKind::BrokenPipe => Err(format!("write: {e}")),
        _ => Ok(()),
    }
}

/// Returns the time of the wall clock.
pub(crate) fn now() -> Timestamp {
    match SystemTime::now().duration_since(UNIX_EPOCH) {
        Ok(since) => Timestamp::EPOCH + since,
        Err(e) => Timestamp::EPOCH - e.duration(),
    }
}

/// Returns the possible paths of configuration files, highest precedence first.
fn default_paths(variable: impl Fn(&str) -> Option<String>) -> Vec<String> {
    let set = |name: &str| variable(name).filter(|value| !value.is_empty());
    let home = set("HOME").unwrap_or_default();
    let own = set("XDG_CONFIG_HOME").unwrap_or_else(|| format!("{home}/.config"));
    // amtool uses only the first of the system directories.
    let system = set("XDG_CONFIG_DIRS");
    let system = system.as_deref().and_then(|list| list.split(':').next()).unwrap_or("/etc");
    let mut paths = vec![
        format!("{own}/amtool/config.yml"),
        format!("{home}/.config/amtool/config.yml"),
        format!("{home}/.config/prometheus/amtool.yml"),
        format!("{system}/amtool/config.yml"),
        "/etc/amtool/config.yml".to_owned(),
        "/etc/prometheus/amtool.yml".to_owned(),
    ];
    paths.dedup();
    paths
}

/// Reads the configuration files. If several set the same flag, the first one wins.
pub(crate) fn read_defaults() -> Result<BTreeMap<String, String>, Failure> {
    let mut all = BTreeMap::new();
    for path in default_paths(|name| env::var(name).ok()) {
        if !Path::new(&path).exists() {
            continue;
        }
        let text = files::read_text(&path)
            .map_err(|e| format!("could not load config file: {path}: {e}"))?;
        let read = parse_defaults(&text).map_err(|e| {
            let cause = invisible_cause(&text).unwrap_or_default();
            format!("could not load config file: {path}:{e}{cause}")
        })?;
        for (name, value) in read {
            all.entry(name).or_insert(value);
        }
    }
    Ok(all)
}

/// Reads the text of a configuration file: a flat map of scalars.
fn parse_defaults(text: &str) -> Result<BTreeMap<String, String>, Failure> {
    let mut all = BTreeMap::new();
    let Some(root) = campana_yaml::load(text).map_err(|problem| problem.to_string())? else {
        return Ok(all);
    };
    let Value::Map(entries) = &root.value else {
        return Err("1:1: expected `NAME: VALUE` lines".to_owned());
    };
    for (name, value) in entries {
        match (name.text(), value.text()) {
            (Some(name), Some(value)) => drop(all.insert(name.to_owned(), value.to_owned())),
            _ if value.is_null() => {}
            _ => return Err(format!("{}:{}: expected a string", value.line, value.column)),
        }
    }
    // The former name of the flag.
    if let Some(value) = all.remove("comment_required") {
        all.entry("require-comment".to_owned()).or_insert(value);
    }
    Ok(all)
}

/// Names the first invisible character of a rejected configuration file that is valid without them.
fn invisible_cause(text: &str) -> Option<String> {
    parse_defaults(&invisible::as_seen(text)).ok()?;
    (1..).zip(text.lines()).find_map(|(number, line)| {
        let character = line.chars().find_map(invisible::describe)?;
        Some(format!("; line {number} has the invisible character {character}"))
    })
}

/// Parses a boolean in any form that amtool accepts, since a configuration file may use them all.
fn read_switch(value: &str) -> Option<bool> {
    match value {
        "1" | "t" | "T" | "true" | "True" | "TRUE" => Some(true),
        "0" | "f" | "F" | "false" | "False" | "FALSE" => Some(false),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn an_invisible_character_is_named_only_if_it_is_the_cause() {
        let cause = "; line 2 has the invisible character U+00A0 (no-break space)";
        let text = "# Defaults\nauthor:\u{a0}me\n";
        assert!(parse_defaults(text).is_err());
        assert_eq!(invisible_cause(text).as_deref(), Some(cause));
        assert_eq!(invisible_cause("# A\u{a0}note\nauthor: [me]\n"), None);
    }

    #[test]
    fn files_are_flat_maps() {
        let read = parse_defaults("alertmanager.url: http://a\nrequire-comment: false\nx: 5\ny:\n");
        let read = read.expect("it is fine");
        assert_eq!(read["alertmanager.url"], "http://a");
        assert_eq!((&*read["require-comment"], &*read["x"]), ("false", "5"));
        let old = parse_defaults("comment_required: false").expect("it is fine");
        assert_eq!(old["require-comment"], "false");
        for bad in ["a: [1]", "- a", "a: {b: c}", "a: b: c"] {
            assert!(parse_defaults(bad).is_err(), "{bad}");
        }
        assert!(parse_defaults("").expect("nothing").is_empty());
    }

    #[test]
    fn switches_have_the_forms_of_amtool() {
        for (text, value) in [("True", Some(true)), ("0", Some(false)), ("yes", None), ("", None)] {
            assert_eq!(read_switch(text), value, "{text}");
        }
    }

    proptest! {
        #[test]
        fn arbitrary_input_does_not_panic(text in "\\PC{0,60}|[a: \n\\[\\]{},'\"-]{0,40}") {
            parse_defaults(&text).ok();
        }
    }
}
