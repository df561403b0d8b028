//! Completion candidates for shells.

use campana_config::cli::{
    Command, Flag, Kind,
    shell::{self, possible_values},
};

use crate::table::PROGRAM;

/// Returns the completions of the last word, one per line. With none, the shell completes a file
/// name.
pub(crate) fn candidates(words: &[String]) -> String {
    let (last, before) = words.split_last().map_or(("", words), |(last, rest)| (last, rest));
    let mut command = &PROGRAM;
    let mut flags: Vec<&Flag> = PROGRAM.flags.iter().collect();
    let mut wants: Option<&Flag> = None;
    for word in before {
        if wants.take().is_some() {
            continue;
        }
        if word.starts_with('-') {
            wants =
                flag(&flags, word).filter(|flag| flag.kind != Kind::Switch && !word.contains('='));
        } else {
            // A word that names no command is a value of the default one.
            let below = command.command(word);
            let below = below.or_else(|| command.command(command.default?));
            if let Some(below) = below {
                command = below;
                flags.extend(command.flags);
            }
        }
    }
    let mut found = Vec::new();
    if let Some(flag) = wants {
        found.extend(possible_values(flag));
    } else if let Some((name, _)) = last.split_once('=').filter(|_| last.starts_with("--")) {
        let choices = flag(&flags, name).map(possible_values).unwrap_or_default();
        found.extend(choices.into_iter().map(|word| format!("{name}={word}")));
    } else if last.starts_with('-') {
        found.extend(offered(command, &flags));
    } else {
        found.extend(below(command));
    }
    found.retain(|word| word.starts_with(last));
    found.iter().map(|word| format!("{word}\n")).collect()
}

/// The flag that a word names.
fn flag<'a>(flags: &[&'a Flag], word: &str) -> Option<&'a Flag> {
    let named = |flag: &&&Flag| match word.strip_prefix("--") {
        Some(name) => flag.name == name.split('=').next().unwrap_or_default(),
        None => {
            flag.short.is_some_and(|letter| word.strip_prefix('-') == Some(&letter.to_string()))
        }
    };
    flags.iter().find(named).copied()
}

/// Returns the flags to offer: those of the commands so far and of their default subcommands.
fn offered(command: &Command, flags: &[&Flag]) -> Vec<String> {
    let mut all: Vec<&Flag> = flags.to_vec();
    let mut command = command;
    while let Some(below) = command.default.and_then(|name| command.command(name)) {
        all.extend(below.flags);
        command = below;
    }
    let visible = all.into_iter().filter(|flag| !flag.hidden);
    let named = visible.map(shell::offered);
    named.chain(["--help".to_owned(), "--version".to_owned()]).collect()
}

fn below(command: &Command) -> Vec<String> {
    if command.name == "completion" {
        return ["bash", "zsh", "fish"].map(str::to_owned).to_vec();
    }
    if command.name == "schema" {
        return ["config", "test"].map(str::to_owned).to_vec();
    }
    let commands = if command.name == "help" { PROGRAM.commands } else { command.commands };
    commands.iter().map(|below| below.name.to_owned()).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn found(words: &[&str]) -> Vec<String> {
        let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
        candidates(&words).lines().map(str::to_owned).collect()
    }

    #[test]
    fn words_are_completed() {
        assert_eq!(found(&["si"]), ["silence"]);
        assert_eq!(found(&["config", "routes", ""]), ["show", "test"]);
        assert_eq!(found(&["alert", "query", "--in"]), ["--inhibited"]);
        assert_eq!(found(&["alert", "--in"]), ["--inhibited"]);
        assert_eq!(found(&["-o", "j"]), ["json"]);
        assert_eq!(found(&["--output=s"]), ["--output=simple"]);
        assert_eq!(found(&["completion", "f"]), ["fish"]);
        assert_eq!(found(&["help", "cl"]), ["cluster"]);
        assert_eq!(found(&["--no-v"]), ["--no-version-check"]);
        assert!(found(&["check-config", ""]).is_empty());
        for name in ["bash", "zsh", "fish"] {
            let script = shell::script(name, "am-tool").expect("it is known");
            assert!(script.contains("am-tool --completion-bash"), "{script}");
            assert!(script.contains("_am_tool"), "{script}");
        }
        assert_eq!(shell::script("csh", "x"), None);
    }

    proptest! {
        #[test]
        fn any_words_are_completed(words in proptest::collection::vec("\\PC{0,8}|-{1,2}[a-z=]{0,6}", 0..5)) {
            candidates(&words);
        }
    }
}
