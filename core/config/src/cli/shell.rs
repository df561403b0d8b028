//! Shell completions. The scripts call the binary, so they always match its flag table.

use alloc::{borrow::ToOwned as _, format, string::String, vec::Vec};

use super::command::{Flag, Kind};

/// The flag that requests completions. The words of the command line follow it, and the last one is
/// completed.
pub const ASK: &str = "--completion-bash";

/// Returns the completion for a flag. A switch that is on by default is offered as `--no-name`.
pub fn offered(flag: &Flag) -> String {
    match (flag.kind, flag.default) {
        (Kind::Switch, "true") => format!("--no-{}", flag.name),
        _ => format!("--{}", flag.name),
    }
}

/// Returns the possible values of a flag, if they are a fixed set.
pub fn possible_values(flag: &Flag) -> Vec<String> {
    match flag.kind {
        Kind::Choice(words) => words.iter().map(|word| (*word).to_owned()).collect(),
        _ => Vec::new(),
    }
}

/// Returns the completion script for `shell` and `program`; `None` for an unsupported shell.
pub fn script(shell: &str, program: &str) -> Option<String> {
    let name: String =
        program.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '_' }).collect();
    Some(match shell {
        "bash" => format!(
            "_{name}() {{\n    local IFS=$'\\n'\n    local words=(\"${{COMP_WORDS[@]:1:COMP_CWORD}}\")\n    \
             local cur=${{COMP_WORDS[COMP_CWORD]}}\n    \
             # Bash splits at equal signs; put the word together again.\n    \
             local line=${{COMP_LINE:0:COMP_POINT}} last\n    \
             last=${{line##*[[:space:]]}}\n    \
             if [[ $last == --*=* ]]; then\n        local count=${{#words[@]}}\n        \
             local drop=1\n        [[ $cur != = ]] && drop=2\n        \
             words=(\"${{words[@]:0:count-drop-1}}\" \"$last\")\n    fi\n    \
             COMPREPLY=($({program} {ASK} \"${{words[@]}}\" 2>/dev/null))\n    \
             if [[ $last == --*=* ]]; then\n        \
             COMPREPLY=(\"${{COMPREPLY[@]#*=}}\")\n    fi\n}}\n\
             complete -o default -F _{name} {program}\n"
        ),
        "zsh" => format!(
            "#compdef {program}\n\n_{name}() {{\n    local -a found\n    \
             found=(\"${{(@f)$({program} {ASK} \"${{(@)words[2,CURRENT]}}\" 2>/dev/null)}}\")\n    \
             found=(\"${{(@)found:#}}\")\n    \
             if (( ${{#found}} )); then\n        compadd -- \"${{found[@]}}\"\n    \
             else\n        _files\n    fi\n}}\n\n\
             if [[ $funcstack[1] == _{name} ]]; then\n    _{name} \"$@\"\nelse\n    \
             compdef _{name} {program}\nfi\n"
        ),
        "fish" => format!(
            "function __{name}_complete\n    set -l words (commandline -opc) (commandline -ct)\n    \
             {program} {ASK} $words[2..-1] 2>/dev/null\nend\n\
             complete -c {program} -a '(__{name}_complete)'\n"
        ),
        _ => return None,
    })
}
