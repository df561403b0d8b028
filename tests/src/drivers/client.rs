//! Runs `campanactl`, `amtool` and other commands that exit by themselves.

use std::{
    io::{self, Write as _},
    path::{Path, PathBuf},
    process::Command,
    thread,
};

use super::built_program;

/// The result of a command.
#[derive(Debug)]
pub struct Output {
    /// The exit code, or -1 after a signal.
    pub code: i32,
    /// Standard output.
    pub out: String,
    /// Standard error.
    pub err: String,
}

impl Output {
    /// Runs a command until it exits.
    ///
    /// # Panics
    /// If the command is not installed, or prints invalid UTF-8.
    pub fn of(command: &mut Command) -> Self {
        let output = command.output();
        let output = output.unwrap_or_else(|why| panic!("cannot run {command:?}: {why}"));
        let [out, err] =
            [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).expect("UTF-8"));
        Self { code: output.status.code().unwrap_or(-1), out, err }
    }

    /// Asserts that the command succeeded, and returns its standard output.
    #[track_caller]
    pub fn success(self) -> String {
        assert_eq!(self.code, 0, "{}", self.text());
        self.out
    }

    /// Asserts that the command failed, and returns its standard error.
    #[track_caller]
    pub fn failure(self) -> String {
        assert_ne!(self.code, 0, "{}", self.text());
        self.err
    }

    /// Returns standard output, followed by standard error.
    pub fn text(&self) -> String {
        format!("{}{}", self.out, self.err)
    }
}

/// A command-line client. Its working directory is also its `HOME`, so that it does not read the
/// user's configuration.
#[derive(Clone, Debug)]
pub struct Ctl {
    executable: PathBuf,
    home: PathBuf,
    flags: Vec<String>,
}

impl Ctl {
    /// Returns `campanactl` in a directory.
    pub fn new(home: impl AsRef<Path>) -> Self {
        Self::of(&built_program("campanactl"), home)
    }

    /// Returns another client, such as `amtool`, in a directory.
    pub fn of(executable: &Path, home: impl AsRef<Path>) -> Self {
        Self { executable: executable.into(), home: home.as_ref().into(), flags: Vec::new() }
    }

    /// Adds a flag to every command.
    pub fn flag(mut self, flag: &str) -> Self {
        self.flags.push(flag.into());
        self
    }

    /// Sends every command to the server at `url`.
    pub fn server(self, url: &str) -> Self {
        self.flag(&format!("--alertmanager.url={url}"))
    }

    /// Runs a command.
    pub fn run(&self, args: &[&str]) -> Output {
        Output::of(&mut self.command(args))
    }

    /// Returns what a command prints to a terminal. Its arguments must not have single quotes.
    pub fn run_on_terminal(&self, args: &[&str]) -> String {
        let command = self.command(args);
        let words = [command.get_program()].into_iter().chain(command.get_args());
        let words: Vec<_> = words.map(|word| format!("'{}'", word.display())).collect();
        let mut script = Command::new("script");
        script.envs(command.get_envs().filter_map(|(name, value)| Some((name, value?))));
        script.current_dir(command.get_current_dir().expect("a directory"));
        Output::of(script.args(["-qec", &words.join(" "), "/dev/null"])).success()
    }

    /// Runs a command with a standard input.
    pub fn run_with_input(&self, args: &[&str], input: &str) -> Output {
        let (reader, mut writer) = io::pipe().expect("a pipe");
        thread::scope(|scope| {
            // A command may exit without reading its input.
            scope.spawn(move || writer.write_all(input.as_bytes()).ok());
            Output::of(self.command(args).stdin(reader))
        })
    }

    /// Returns a command for [`Output::of`].
    pub fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(&self.executable);
        command.current_dir(&self.home).args(&self.flags).args(args);
        command.env("HOME", &self.home).env_remove("XDG_CONFIG_HOME").env_remove("NO_COLOR");
        command
    }
}

/// Runs one command of `campanactl` in a directory.
pub fn ctl(home: impl AsRef<Path>, args: &[&str]) -> Output {
    Ctl::new(home).run(args)
}
