//! Man pages in roff.

use alloc::{format, string::String};

use crate::build::Build;

/// Returns the header of a man page: title, name and summary.
pub fn head(program: &str, what: &str) -> String {
    format!(
        ".TH {} 1 \"\" \"campana {}\" \"User Commands\"\n.SH NAME\n{program} \\- {}\n",
        program.to_uppercase(),
        Build::this().version,
        escape(what),
    )
}

/// Appends an option with its help.
pub fn option(out: &mut String, usage: &str, help: &str) {
    out.push_str(&format!(".TP\n.B {}\n{}\n", escape(usage), escape(help)));
}

/// Escapes the characters that roff would interpret.
pub fn escape(text: &str) -> String {
    let text = text.replace('\\', "\\e").replace('-', "\\-").replace('`', "\"");
    if text.starts_with(['.', '\'']) { format!("\\&{text}") } else { text }
}
