//! Completes the server's flags for a shell.

use alloc::{borrow::ToOwned as _, format, string::String, vec::Vec};

use super::flags::FLAGS;
use crate::cli::{
    Flag, Kind,
    shell::{offered, possible_values},
};

/// Returns the completions for the last word of a server command line, one per line. With an empty
/// result, the shell completes file names.
pub(super) fn complete(words: &[String]) -> String {
    let (last, before) = words.split_last().map_or(("", words), |(last, rest)| (last, rest));
    let find = |word: &str| {
        let name = word.trim_start_matches('-');
        FLAGS.iter().find(|flag| flag.name == name)
    };
    let is_value = |flag: &&Flag| flag.kind != Kind::Switch;
    let mut found: Vec<String> =
        if let Some(flag) = before.last().and_then(|it| find(it)).filter(is_value) {
            possible_values(flag)
        } else if let Some((name, _)) = last.split_once('=') {
            let words = find(name).map(possible_values).unwrap_or_default();
            words.iter().map(|word| format!("{name}={word}")).collect()
        } else {
            let flags = FLAGS.iter().filter(|flag| !flag.hidden).map(offered);
            flags.chain(["--help".to_owned(), "--version".to_owned()]).collect()
        };
    found.retain(|word| word.starts_with(last));
    found.iter().map(|word| format!("{word}\n")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::shell::script;

    #[test]
    fn server_flags_are_completed() {
        let found = |words: &[&str]| {
            let words: Vec<String> = words.iter().map(|word| String::from(*word)).collect();
            complete(&words).lines().map(String::from).collect::<Vec<_>>()
        };
        assert_eq!(found(&["--config.f"]), ["--config.file"]);
        assert!(found(&["--log.level=d"]).contains(&"--log.level=debug".to_owned()));
        assert_eq!(found(&["--log.format", "j"]), ["json"]);
        assert!(found(&["--config.file", ""]).is_empty());
        assert!(
            script("bash", "a-b")
                .is_some_and(|it| it.contains("_a_b") && it.contains("a-b --completion-bash"))
        );
    }
}
