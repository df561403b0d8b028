//! Finds the problems of a configuration that an invisible character causes.

use alloc::{format, string::String, vec::Vec};

use campana_base::text::invisible::{as_seen, describe};
use campana_yaml::Problem;

use crate::source::decode;

/// Decodes a file and parses it. A problem that an invisible character causes names the character.
pub(super) fn read<T>(
    bytes: &[u8],
    parse: impl Fn(&str) -> Result<T, Vec<Problem>>,
) -> Result<T, Vec<Problem>> {
    let text = decode(bytes).map_err(|problem| Vec::from([problem]))?;
    parse(&text).map_err(|mut problems| {
        explain(&text, &mut problems, |text| parse(text).err().unwrap_or_default());
        problems
    })
}

/// Names the character in each of `problems` that disappears when `check` reads the text as it
/// looks. An invisible character in a comment or a message causes none, and is not mentioned.
pub fn explain(text: &str, problems: &mut [Problem], check: impl FnOnce(&str) -> Vec<Problem>) {
    let found: Vec<(u32, usize, String)> = (1..)
        .zip(text.lines())
        .filter_map(|(number, line)| {
            let mut chars = (1..).zip(line.chars());
            chars.find_map(|(column, c)| Some((number, column, describe(c)?)))
        })
        .collect();
    if found.is_empty() {
        return;
    }
    let remaining = check(&as_seen(text));
    for problem in problems.iter_mut().take(crate::error::CONFIG_PROBLEMS_MAX) {
        if remaining.iter().any(|other| other.line == problem.line) {
            continue;
        }
        let nearest = found.iter().min_by_key(|(line, ..)| line.abs_diff(problem.line));
        if let Some((line, column, character)) = nearest {
            problem.text += &format!(
                "; line {line} has the invisible character {character} in column {column}"
            );
        }
    }
}
