//! Columns, aligned as Go's tabwriter aligns them.

use std::io::Write as _;

use campana_base::text::export::for_terminal;
use tabwriter::TabWriter;

/// The number of spaces after the widest cell of a column.
const PADDING: usize = 2;

/// Returns a line for [`align`]. Line breaks, tabs and other control characters are escaped, so
/// that a cell can hold any text, such as a receiver's response.
pub(crate) fn row(cells: &[&str]) -> String {
    Vec::from_iter(cells.iter().map(|cell| for_terminal(cell))).join("\t") + "\n"
}

/// Aligns the cells of lines. Each tab-terminated cell belongs to a column, which is as wide as its
/// widest cell in consecutive lines. Text after the last tab is not aligned.
pub(crate) fn align(text: &str) -> String {
    let mut writer = TabWriter::new(Vec::new()).minwidth(0).padding(PADDING);
    writer.write_all(text.as_bytes()).expect("a vector accepts every write");
    let aligned = writer.into_inner().expect("a vector accepts every write");
    String::from_utf8(aligned).expect("only tabs were replaced, by spaces")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn columns_are_as_wide_as_their_blocks() {
        assert_eq!(align("a\tb\t\nlonger\tü\t\n"), "a       b  \nlonger  ü  \n");
        assert_eq!(align("a\t\nno cells\nlonger\t\n"), "a  \nno cells\nlonger  \n");
        assert_eq!(align("a\t\tb\nc\t\td"), "a    b\nc    d");
    }

    #[test]
    fn a_cell_cannot_break_its_row() {
        let rows = row(&["a\tb", "x\r\n\u{1b}[2J"]) + &row(&["c", "y"]);
        assert_eq!(align(&rows), "a\\tb  x\\r\\n\\u{1b}[2J\nc     y\n");
    }

    proptest! {
        #[test]
        fn cell_contents_are_preserved(text in "[a-c\t\n]{0,40}") {
            let kept = |text: &str| text.replace(['\t', ' '], "");
            prop_assert_eq!(kept(&align(&text)), kept(&text));
        }
    }
}
