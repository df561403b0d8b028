//! An incremental JSON writer.

use alloc::{format, string::String};
use core::fmt;

use super::write_escaped;

/// The characters to escape in strings in addition to those that JSON requires.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Escape {
    /// `<`, `>`, `&`, U+2028 and U+2029, as Go does by default.
    #[default]
    Html,
    /// U+2028 and U+2029 only, as Go does with `SetEscapeHTML(false)`.
    Separators,
    /// Nothing.
    Nothing,
}

impl Escape {
    /// Returns the output for a character that Go would write as `escaped`.
    fn of(self, escaped: &'static str) -> &'static str {
        match (self, escaped) {
            (Self::Html, _) => escaped,
            (_, "\\u003c") => "<",
            (_, "\\u003e") => ">",
            (_, "\\u0026") => "&",
            (Self::Nothing, "\\u2028") => "\u{2028}",
            (Self::Nothing, "\\u2029") => "\u{2029}",
            _ => escaped,
        }
    }
}

/// An incremental JSON writer. It inserts commas automatically.
#[derive(Clone, Debug, Default)]
pub struct Json {
    /// The output so far.
    pub text: String,
    escape: Escape,
}

impl Json {
    /// Creates an empty writer.
    pub const fn new(escape: Escape) -> Self {
        Self { text: String::new(), escape }
    }

    /// Writes an object; `write` adds its members.
    pub fn object(&mut self, write: impl FnOnce(&mut Self)) {
        self.open('{');
        write(self);
        self.close('}');
    }

    /// Writes a list; `write` adds one element.
    pub fn list<T>(
        &mut self,
        elements: impl IntoIterator<Item = T>,
        mut write: impl FnMut(&mut Self, T),
    ) {
        self.open('[');
        for element in elements {
            write(self, element);
        }
        self.close(']');
    }

    /// Begins an object or a list, for writers that wrap this one.
    pub fn open(&mut self, bracket: char) {
        self.begin();
        self.text.push(bracket);
    }

    /// Ends an object or a list.
    pub fn close(&mut self, bracket: char) {
        self.text.push(bracket);
    }

    /// Writes a string.
    pub fn string(&mut self, text: &str) {
        self.begin();
        write_escaped(&mut self.text, text, |escaped| self.escape.of(escaped));
    }

    /// Writes a value that is already encoded as JSON.
    pub fn raw(&mut self, json: &str) {
        self.begin();
        self.text.push_str(json);
    }

    /// Writes the name of a member; its value comes next.
    pub fn key(&mut self, name: &str) {
        self.string(name);
        self.text.push(':');
    }

    /// Writes a member that is a string.
    pub fn text(&mut self, name: &str, text: &str) {
        self.key(name);
        self.string(text);
    }

    /// Writes a member that is a number.
    pub fn number(&mut self, name: &str, number: impl fmt::Display) {
        self.key(name);
        self.raw(&format!("{number}"));
    }

    /// Writes a member that is a boolean.
    pub fn truth(&mut self, name: &str, is_true: bool) {
        self.key(name);
        self.raw(if is_true { "true" } else { "false" });
    }

    /// Writes a member that is a list of strings.
    pub fn texts<'a>(&mut self, name: &str, texts: impl IntoIterator<Item = &'a str>) {
        self.key(name);
        self.list(texts, Self::string);
    }

    /// Writes a member that is an object of strings.
    pub fn map<'a>(&mut self, name: &str, pairs: impl IntoIterator<Item = (&'a str, &'a str)>) {
        self.key(name);
        self.object(|json| pairs.into_iter().for_each(|(name, value)| json.text(name, value)));
    }

    /// Separates a value from the one before it.
    fn begin(&mut self) {
        if !self.text.is_empty() && !self.text.ends_with(['{', '[', ':', '\n']) {
            self.text.push(',');
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_and_elements_are_separated() {
        let mut json = Json::default();
        json.object(|json| {
            json.number("n", 1.5);
            json.truth("t", true);
            json.key("list");
            json.list([1, 2], |json, n| json.object(|json| json.number("n", n)));
            json.texts("texts", ["a", "b:", "{"]);
            json.texts("none", []);
            json.map("map", [("k", "v"), ("l", "w")]);
            json.key("raw");
            json.raw("null");
        });
        let want = "{\"n\":1.5,\"t\":true,\"list\":[{\"n\":1},{\"n\":2}],\"texts\":[\"a\",\"b:\",\"{\"],\
                    \"none\":[],\"map\":{\"k\":\"v\",\"l\":\"w\"},\"raw\":null}";
        assert_eq!(json.text, want);
    }

    #[test]
    fn strings_are_escaped_as_configured() {
        for (escape, want) in [
            (Escape::Html, r#""\u003ca\u0026\u003e\"\\\u0001\n\u2028é""#),
            (Escape::Separators, r#""<a&>\"\\\u0001\n\u2028é""#),
            (Escape::Nothing, "\"<a&>\\\"\\\\\\u0001\\n\u{2028}é\""),
        ] {
            let mut json = Json::new(escape);
            json.string("<a&>\"\\\u{1}\n\u{2028}é");
            assert_eq!(json.text, want);
        }
    }
}
