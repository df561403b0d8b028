//! Takes group keys apart: `{}/{team="a"}:{alertname="A", job="b"}` has the matchers of the routes,
//! a colon, and the group's labels. Values are quoted and may contain any of the separators.

/// Returns the labels of a group key, without their braces.
pub fn labels(key: &str) -> Option<&str> {
    split_unquoted(key, "}:{")?.1.strip_suffix('}')
}

/// Splits the [`labels`] of a group key into `name="value"` pairs. Without labels, there is one
/// empty pair.
pub fn pairs(labels: &str) -> impl Iterator<Item = &str> {
    let mut rest = Some(labels);
    core::iter::from_fn(move || {
        let split = split_unquoted(rest?, ", ");
        let pair = split.map_or(rest?, |(pair, _)| pair);
        rest = split.map(|(_, after)| after);
        Some(pair)
    })
}

/// Splits a string at the first separator outside quotes. A group's label names are printed as
/// they are, so a quote opens a string only after an operator, a brace or a comma.
fn split_unquoted<'a>(text: &'a str, separator: &str) -> Option<(&'a str, &'a str)> {
    let bytes = text.as_bytes();
    let (mut at, mut is_quoted) = (0, false);
    while let Some(byte) = bytes.get(at) {
        match byte {
            b'\\' if is_quoted => at += 1,
            b'"' => {
                is_quoted = !is_quoted && matches!(bytes[..at], [.., b'=' | b'~' | b'{' | b','])
            }
            _ if !is_quoted && bytes[at..].starts_with(separator.as_bytes()) => {
                return Some((&text[..at], &text[at + separator.len()..]));
            }
            _ => {}
        }
        at += 1;
    }
    None
}

#[cfg(test)]
mod tests {
    use alloc::{format, string::String, vec::Vec};

    use campana_labels::{Labels, quote::quote};
    use proptest::prelude::*;

    use super::*;

    const VALUE: &str = r#"(\}:\{|, |:\{|["\\=aé])*"#;

    proptest! {
        #[test]
        fn separators_in_values_are_text(route in VALUE, values in [VALUE, VALUE]) {
            let set = Labels::from_pairs(["a", "b\"c"].into_iter().zip(&values));
            let key = format!("{{}}/{{\"x y\"=~{}}}:{set}", quote(&route));
            let expected: Vec<String> =
                set.iter().map(|(name, value)| format!("{name}={}", quote(value))).collect();
            prop_assert_eq!(Vec::from_iter(pairs(labels(&key).expect("a group key"))), expected);
        }
    }

    #[test]
    fn a_group_may_have_no_labels() {
        assert_eq!(labels("{}:{}").map(|it| Vec::from_iter(pairs(it))), Some([""].into()));
        assert_eq!(labels("fallback"), None);
    }
}
