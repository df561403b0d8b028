//! Matchers: one condition on one label, and lists of them that must all hold.

use alloc::{string::String, sync::Arc, vec::Vec};
use core::{cmp::Ordering, fmt};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};

use crate::{
    Labels, Regex,
    quote::{needs_quotes, quote_into},
    regex::RegexError,
};

/// The operator of a matcher. Matcher lists are sorted in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    /// `=`
    Equal,
    /// `!=`
    NotEqual,
    /// `=~`
    Regex,
    /// `!~`
    NotRegex,
}

impl Op {
    /// Returns the operator as written.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Equal => "=",
            Self::NotEqual => "!=",
            Self::Regex => "=~",
            Self::NotRegex => "!~",
        }
    }

    /// Returns whether the operator is `=~` or `!~`.
    #[inline]
    pub const fn is_regex(self) -> bool {
        matches!(self, Self::Regex | Self::NotRegex)
    }

    /// Returns whether the operator is `=` or `=~`.
    #[inline]
    pub const fn is_positive(self) -> bool {
        matches!(self, Self::Equal | Self::Regex)
    }
}

/// One condition on one label. A missing label counts as the empty value.
#[derive(Clone, Debug)]
pub struct Matcher {
    name: Arc<str>,
    op: Op,
    value: Arc<str>,
    regex: Option<Regex>,
}

impl Matcher {
    /// Creates a matcher, compiling the value of `=~` and `!~`.
    ///
    /// # Errors
    /// The value is not a valid RE2 expression.
    #[inline]
    pub fn new(name: &str, op: Op, value: &str) -> Result<Self, RegexError> {
        let regex = if op.is_regex() { Some(Regex::anchored(value)?) } else { None };
        let value = regex.as_ref().map_or_else(|| value.into(), Regex::shared_pattern);
        Ok(Self { name: Arc::from(name), op, value, regex })
    }

    /// Checks the expression of a new silence. Alertmanager compiles only those without anchors.
    ///
    /// # Errors
    /// The expression is valid only between its anchors, which it escapes, as `a)|(b` does.
    #[doc(hidden)]
    pub fn check_enclosed(&self) -> Result<(), RegexError> {
        self.regex.as_ref().map_or(Ok(()), Regex::check_enclosed)
    }

    /// Returns whether it has a compiled expression that is much larger than its text.
    #[doc(hidden)]
    pub fn has_large_regex(&self) -> bool {
        self.regex.as_ref().is_some_and(Regex::is_large)
    }

    /// Returns a copy that has no compiled expression until it is evaluated again.
    #[doc(hidden)]
    #[must_use]
    pub fn dormant(&self) -> Self {
        Self { regex: self.regex.as_ref().map(Regex::dormant), ..self.clone() }
    }

    /// Creates a matcher, or clones `known` if it is equal. In fallback mode `known` is the other
    /// parser's result, and compiling a regular expression costs far more than parsing.
    pub(super) fn new_or_clone(
        known: Option<&Self>,
        name: &str,
        op: Op,
        value: &str,
    ) -> Result<Self, RegexError> {
        match known {
            Some(m) if m.name() == name && m.op() == op && m.value() == value => Ok(m.clone()),
            _ => Self::new(name, op, value),
        }
    }

    /// Returns the label's name.
    #[inline]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the operator.
    #[inline]
    pub const fn op(&self) -> Op {
        self.op
    }

    /// Returns the value or the expression, as written.
    #[inline]
    pub fn value(&self) -> &str {
        &self.value
    }

    /// Returns the compiled expression of `=~` and `!~`.
    #[inline]
    pub const fn regex(&self) -> Option<&Regex> {
        self.regex.as_ref()
    }

    /// Returns whether a label value satisfies the condition.
    pub fn matches_value(&self, value: &[u8]) -> bool {
        match (self.op, &self.regex) {
            (Op::Equal, _) => value == self.value.as_bytes(),
            (Op::NotEqual, _) => value != self.value.as_bytes(),
            (Op::Regex, Some(regex)) => regex.is_match(value),
            (Op::NotRegex, Some(regex)) => !regex.is_match(value),
            (Op::Regex | Op::NotRegex, None) => unreachable!("new compiles every expression"),
        }
    }

    /// Returns whether the matcher matches when the label is missing.
    #[inline]
    pub fn matches_empty(&self) -> bool {
        self.matches_value(b"")
    }

    /// Returns whether a label set satisfies the condition.
    #[inline]
    pub fn matches(&self, labels: &Labels) -> bool {
        self.matches_value(labels.get_bytes(self.name.as_bytes()).unwrap_or_default())
    }
}

impl PartialEq for Matcher {
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Matcher {}

impl PartialOrd for Matcher {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// By name, then value, then operator: the canonical order of matcher lists.
impl Ord for Matcher {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        (&self.name, &self.value, self.op).cmp(&(&other.name, &other.value, other.op))
    }
}

/// The canonical form, which is part of route and group keys: `name="value"`. If the name has
/// reserved characters, both sides are quoted as in Go; otherwise only `\`, newline and `"` in the
/// value are escaped.
impl fmt::Display for Matcher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut out = String::new();
        if needs_quotes(&self.name) {
            quote_into(&mut out, &self.name);
            out.push_str(self.op.as_str());
            quote_into(&mut out, &self.value);
        } else {
            out.push_str(&self.name);
            out.push_str(self.op.as_str());
            out.push('"');
            for c in self.value.chars() {
                match c {
                    '\\' => out.push_str("\\\\"),
                    '\n' => out.push_str("\\n"),
                    '"' => out.push_str("\\\""),
                    c => out.push(c),
                }
            }
            out.push('"');
        }
        f.write_str(&out)
    }
}

impl Serialize for Matcher {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (&*self.name, self.op, &*self.value).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Matcher {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let (name, op, value) = <(String, Op, String)>::deserialize(deserializer)?;
        Self::new(&name, op, &value).map_err(D::Error::custom)
    }
}

/// A list of matchers that must all match. An empty list matches everything.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Matchers(Vec<Matcher>);

impl Matchers {
    /// Creates a list in the given order.
    #[inline]
    pub const fn new(matchers: Vec<Matcher>) -> Self {
        Self(matchers)
    }

    /// Creates a list in canonical order.
    #[inline]
    pub fn sorted(mut matchers: Vec<Matcher>) -> Self {
        matchers.sort();
        Self(matchers)
    }

    /// Returns whether every matcher matches.
    #[inline]
    pub fn matches(&self, labels: &Labels) -> bool {
        self.0.iter().all(|matcher| matcher.matches(labels))
    }

    /// Returns the matchers.
    #[inline]
    pub fn as_slice(&self) -> &[Matcher] {
        &self.0
    }

    /// Iterates over the matchers.
    #[inline]
    pub fn iter(&self) -> core::slice::Iter<'_, Matcher> {
        self.0.iter()
    }

    /// Returns the number of matchers.
    #[inline]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether the list is empty.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl<'a> IntoIterator for &'a Matchers {
    type Item = &'a Matcher;
    type IntoIter = core::slice::Iter<'a, Matcher>;

    #[inline]
    fn into_iter(self) -> Self::IntoIter {
        self.0.iter()
    }
}

/// `{m1,m2}` without spaces.
impl fmt::Display for Matchers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("{")?;
        for (i, matcher) in self.0.iter().enumerate() {
            if i > 0 {
                f.write_str(",")?;
            }
            matcher.fmt(f)?;
        }
        f.write_str("}")
    }
}

#[cfg(test)]
mod tests {
    use alloc::{string::ToString as _, vec};

    use super::*;

    fn matcher(name: &str, op: Op, value: &str) -> Matcher {
        Matcher::new(name, op, value).unwrap()
    }

    #[test]
    fn canonical_text_equals_alertmanagers() {
        for (matcher, text) in [
            (matcher("foo", Op::Equal, "bar"), r#"foo="bar""#),
            (matcher("foo", Op::NotRegex, "a\\d"), r#"foo!~"a\\d""#),
            (matcher("foo", Op::Equal, "\t\n\"\\"), "foo=\"\t\\n\\\"\\\\\""),
            (matcher("foo🙂", Op::Regex, "\u{ad}"), "foo🙂=~\"\u{ad}\""),
            (matcher("a b", Op::NotEqual, "\t\n\"\u{ad}é"), r#""a b"!="\t\n\"\u00adé""#),
            (matcher("a\\", Op::Equal, "`"), r#""a\\"="`""#),
        ] {
            assert_eq!(matcher.to_string(), text);
        }
    }

    #[test]
    fn lists_sort_by_name_then_value_then_operator() {
        let sorted = Matchers::sorted(vec![
            matcher("b", Op::Equal, "a"),
            matcher("a", Op::NotRegex, "a"),
            matcher("a", Op::Equal, "b"),
            matcher("a", Op::Regex, "a"),
            matcher("a", Op::NotEqual, "a"),
            matcher("a", Op::Equal, "a"),
        ]);
        let text = r#"{a="a",a!="a",a=~"a",a!~"a",a="b",b="a"}"#;
        assert_eq!(sorted.to_string(), text);
        assert_eq!(Matchers::default().to_string(), "{}");
    }

    #[test]
    fn a_missing_label_is_the_empty_value() {
        let labels = Labels::from_pairs([("a", "x")]);
        for (op, value, empty, x) in [
            (Op::Equal, "", true, false),
            (Op::Equal, "x", false, true),
            (Op::NotEqual, "", false, true),
            (Op::NotEqual, "x", true, false),
            (Op::Regex, ".*", true, true),
            (Op::Regex, ".+", false, true),
            (Op::NotRegex, ".+", true, false),
            (Op::NotRegex, "x|", false, false),
        ] {
            assert_eq!(matcher("b", op, value).matches_empty(), empty);
            assert_eq!(matcher("b", op, value).matches(&labels), empty);
            assert_eq!(matcher("a", op, value).matches(&labels), x);
        }
        assert!(Matchers::default().matches(&labels));
    }
}
