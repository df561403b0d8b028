//! Removes the comments and the layout of the style sheet and the script at compile time. They are
//! a quarter of the bytes that a first visit loads.

/// Returns a constant text without its indentation, comment lines, and needless line breaks and
/// spaces. No string in the text may span lines.
macro_rules! compact {
    ($source:expr) => {{
        const SOURCE: &[u8] = $source.as_bytes();
        const COMPACT: &([u8; SOURCE.len()], usize) = &$crate::ui::compact::to_array(SOURCE);
        const TEXT: &str = match str::from_utf8(COMPACT.0.split_at(COMPACT.1).0) {
            Ok(text) => text,
            Err(_) => panic!("only whole lines and ASCII characters are removed"),
        };
        TEXT
    }};
}
pub(super) use compact;

/// Returns the compact form of `N` bytes, and its length.
pub(super) const fn to_array<const N: usize>(mut source: &[u8]) -> ([u8; N], usize) {
    let (mut out, mut length) = ([0; N], 0);
    while let Some(end) = find(source, b"\n") {
        let (line, rest) = source.split_at(end + 1);
        source = rest;
        let code = line.trim_ascii();
        let kept = match code {
            [] | [b'/', b'/', ..] => continue,
            [b'/', b'*', ..] if matches!(find(code, b"*/"), Some(at) if at + 2 == code.len()) => {
                continue;
            }
            // A comment at the end of a line needs the line break.
            [.., b'{' | b'}' | b'(' | b';' | b','] if find(code, b"//").is_none() => code,
            _ => line.trim_ascii_start(),
        };
        let (mut unread, mut previous, mut may_be_literal) = (kept, b'\n', false);
        while let [byte, rest @ ..] = unread {
            // From here on, the line may be a string, a regular expression or a comment.
            may_be_literal |= matches!(*byte, b'"' | b'\'' | b'`' | b'/');
            let is_beside_separator =
                matches!(previous, b':' | b',' | b'=' | b'>' | b'|' | b'?' | b'{' | b'}')
                    || matches!(
                        rest,
                        [b'{' | b'}' | b'=' | b'>' | b'|' | b'?', ..] | [b'&', b'&', ..]
                    )
                    || matches!(out.split_at(length).0, [.., b'&', b'&']);
            if *byte != b' ' || may_be_literal || !is_beside_separator {
                out[length] = *byte;
                length += 1;
            }
            (unread, previous) = (rest, *byte);
        }
    }
    assert!(source.is_empty(), "the formatter ends every file with a line break");
    (out, length)
}

/// Returns the first position of one or two bytes.
const fn find(text: &[u8], wanted: &[u8]) -> Option<usize> {
    let (mut at, last) = (0, wanted.len() - 1);
    while at + last < text.len() {
        if text[at] == wanted[0] && text[at + last] == wanted[last] {
            return Some(at);
        }
        at += 1;
    }
    None
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_layout_and_whole_comment_lines_are_removed() {
        let text = compact!(
            "// a\nif (b) {\n  /* c */\n\n  /* d */ é(); /* e */\n  f(); // g;\n} else\n  h;\n"
        );
        assert_eq!(text, "if (b){/* d */ é(); /* e */\nf(); // g;\n}else\nh;");
    }

    #[test]
    fn spaces_beside_separators_stay_in_literals() {
        let text = compact!("a :b {\n  c: d, e f;\n  g(h, \"i: j, {\");\n  k(l, /m, n/);\n}\n");
        assert_eq!(text, "a :b{c:d,e f;g(h,\"i: j, {\");k(l,/m, n/);}");
        assert_eq!(compact!("a && b ? { c } : d || e;\n& f {\n"), "a&&b?{c}:d||e;& f{");
        assert_eq!(compact!("a = (b) => b === \"c = d\";\n"), "a=(b)=>b===\"c = d\";");
    }
}
