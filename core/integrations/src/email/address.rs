//! Parses RFC 5322 address lists, including display names, comments and groups.

use alloc::{
    borrow::Cow,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_client::url::ascii_name;
use thiserror::Error;

/// Maximum addresses in one recipient list; more are an error. Most mail servers accept a hundred.
pub(crate) const MAIL_ADDRESSES_MAX: usize = 1000;

/// Maximum nesting of comments in a mail address. The parser only counts levels, but legitimate
/// addresses do not nest comments.
pub(crate) const MAIL_COMMENTS_MAX: usize = 50;

/// An address and its display name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Mailbox {
    /// Empty if there is no display name.
    pub(super) name: String,
    /// The address as used in SMTP commands, with the domain in its ASCII form.
    pub(super) address: String,
}

/// A malformed address list.
#[derive(Debug, PartialEq, Eq, Error)]
pub(super) enum AddressError {
    #[error("no address")]
    NoAddress,
    #[error("missing '@' or angle-addr")]
    MissingAtOrAngle,
    #[error("unclosed angle-addr")]
    UnclosedAngle,
    #[error("unclosed domain-literal")]
    UnclosedDomainLiteral,
    #[error("whitespace in a domain-literal")]
    WhitespaceInDomainLiteral,
    #[error("unclosed quoted-string")]
    UnclosedQuote,
    #[error("a control character in a quoted-string")]
    ControlCharacter,
    #[error("too many comments")]
    TooManyComments,
    #[error("unclosed comment")]
    UnclosedComment,
    #[error("more than {MAIL_ADDRESSES_MAX} addresses")]
    TooManyAddresses,
    #[error("missing '{0}'")]
    UnclosedGroup(char),
    #[error("expected a comma before {before:?}")]
    MissingComma { before: String },
    #[error("missing '@' before {before:?}")]
    MissingAt { before: String },
    #[error("unexpected character {0:?} in an address")]
    UnexpectedCharacter(char),
    #[error("{0:?} is not a valid international domain name")]
    InvalidDomain(String),
    #[error("{part} is empty")]
    Empty { part: &'static str },
    #[error("misplaced dot in {part}")]
    MisplacedDot { part: &'static str },
}

/// Parses a list of addresses, and returns them without display names and comments, for SMTP.
///
/// Display names may contain unencoded non-ASCII characters. Empty list entries are skipped, and
/// groups are expanded to their members.
///
/// # Errors
/// The list is malformed or contains no address.
pub(super) fn parse_list(text: &str) -> Result<Vec<String>, AddressError> {
    Ok(mailboxes(text)?.into_iter().map(|it| it.address).collect())
}

/// Reads a list as [`parse_list`], with the names.
///
/// # Errors
/// Those of [`parse_list`].
pub(super) fn mailboxes(text: &str) -> Result<Vec<Mailbox>, AddressError> {
    let mut scan = Scan { rest: text, found: Vec::new() };
    scan.list(None)?;
    if scan.found.is_empty() {
        return Err(AddressError::NoAddress);
    }
    Ok(scan.found)
}

/// Reads as much of a list as possible, so that one invalid address does not cost the others their
/// mail. Returns the valid addresses, and the first error if a part was skipped.
pub(super) fn valid_mailboxes(text: &str) -> (Vec<Mailbox>, Option<AddressError>) {
    if let Ok(found) = mailboxes(text) {
        return (found, None);
    }
    let mut is_quoted = false;
    let parts = text.split(|c| {
        is_quoted ^= c == '"';
        !is_quoted && matches!(c, ',' | ';' | '\n')
    });
    let (mut found, mut error) = (Vec::new(), None);
    for part in parts.filter(|part| !part.trim().is_empty()) {
        match mailboxes(part) {
            Ok(_) if found.len() >= MAIL_ADDRESSES_MAX => {
                error.get_or_insert(AddressError::TooManyAddresses);
                break;
            }
            Ok(mailboxes) => found.extend(mailboxes),
            Err(why) => drop(error.get_or_insert(why)),
        }
    }
    (found, error)
}

struct Scan<'a> {
    rest: &'a str,
    found: Vec<Mailbox>,
}

/// A word of a name, or the part of an address before the `@`.
struct Word {
    text: String,
    is_quoted: bool,
}

impl Scan<'_> {
    /// Reads addresses until the end of the text, or of the group.
    fn list(&mut self, end: Option<char>) -> Result<(), AddressError> {
        loop {
            self.skip_whitespace()?;
            while self.take(',') {
                self.skip_whitespace()?;
            }
            match end {
                Some(end) if self.take(end) => return Ok(()),
                Some(end) if self.rest.is_empty() => return Err(AddressError::UnclosedGroup(end)),
                None if self.rest.is_empty() => return Ok(()),
                _ => {}
            }
            self.address(end.is_none())?;
            self.skip_whitespace()?;
            let is_end = self.rest.is_empty() || end.is_some_and(|end| self.rest.starts_with(end));
            if !is_end && !self.rest.starts_with(',') {
                return Err(AddressError::MissingComma { before: self.shown().into() });
            }
        }
    }

    fn address(&mut self, may_be_group: bool) -> Result<(), AddressError> {
        let mut words: Vec<Word> = Vec::new();
        loop {
            self.skip_whitespace()?;
            match self.rest.chars().next() {
                Some('<') => {
                    self.take('<');
                    let words: Vec<&str> = words.iter().map(|word| &*word.text).collect();
                    return self.in_angles(words.join(" "));
                }
                Some('@') if words.len() == 1 => {
                    let local = words.remove(0);
                    return self.domain(String::new(), local);
                }
                Some(':') if may_be_group && !words.is_empty() => {
                    self.take(':');
                    return self.list(Some(';'));
                }
                Some('"') => words.push(Word { text: self.quoted()?, is_quoted: true }),
                Some(c) if is_atom(c) || c == '.' => {
                    words.push(Word { text: self.atom(), is_quoted: false });
                }
                Some(c) => return Err(AddressError::UnexpectedCharacter(c)),
                None if words.is_empty() => return Err(AddressError::NoAddress),
                None => return Err(AddressError::MissingAtOrAngle),
            }
        }
    }

    fn in_angles(&mut self, name: String) -> Result<(), AddressError> {
        self.skip_whitespace()?;
        let local = match self.rest.chars().next() {
            Some('"') => Word { text: self.quoted()?, is_quoted: true },
            _ => Word { text: self.atom(), is_quoted: false },
        };
        self.skip_whitespace()?;
        self.domain(name, local)?;
        self.skip_whitespace()?;
        if self.take('>') { Ok(()) } else { Err(AddressError::UnclosedAngle) }
    }

    /// Reads `@` and the domain, and records the address with its name.
    fn domain(&mut self, name: String, local: Word) -> Result<(), AddressError> {
        if !self.take('@') {
            return Err(AddressError::MissingAt { before: self.shown().into() });
        }
        if !local.is_quoted {
            check_dots(&local.text, "the part before the @")?;
        }
        self.skip_whitespace()?;
        let domain = if self.rest.starts_with('[') {
            let end = self.rest.find(']').ok_or(AddressError::UnclosedDomainLiteral)?;
            let (literal, rest) = self.rest.split_at(end + 1);
            if literal[1..].contains(|c: char| c.is_whitespace() || c.is_control() || c == '[') {
                return Err(AddressError::WhitespaceInDomainLiteral);
            }
            self.rest = rest;
            literal.to_string()
        } else {
            let written = self.atom();
            // The conversion maps some characters to ASCII ones that would end the address.
            let is_valid = |ascii: &Cow<'_, str>| ascii.chars().all(|c| c == '.' || is_atom(c));
            let Some(domain) = ascii_name(&written).filter(is_valid).map(Cow::into_owned) else {
                return Err(AddressError::InvalidDomain(written));
            };
            check_dots(&domain, "the domain")?;
            domain
        };
        if self.found.len() == MAIL_ADDRESSES_MAX {
            return Err(AddressError::TooManyAddresses);
        }
        let local = match check_dots(&local.text, "") {
            Ok(()) if local.text.chars().all(|c| c == '.' || is_atom(c)) => local.text,
            _ => quote(&local.text),
        };
        self.found.push(Mailbox { name, address: format!("{local}@{domain}") });
        Ok(())
    }

    /// Reads a quoted string, and returns it without the quotes.
    fn quoted(&mut self) -> Result<String, AddressError> {
        let mut text = String::new();
        let mut chars = self.rest.char_indices().skip(1);
        while let Some((at, c)) = chars.next() {
            let c = match c {
                '"' => {
                    self.rest = &self.rest[at + 1..];
                    return Ok(text);
                }
                '\\' => chars.next().ok_or(AddressError::UnclosedQuote)?.1,
                c => c,
            };
            if c.is_control() && c != '\t' {
                return Err(AddressError::ControlCharacter);
            }
            text.push(c);
        }
        Err(AddressError::UnclosedQuote)
    }

    fn atom(&mut self) -> String {
        let end = self.rest.find(|c| !is_atom(c) && c != '.').unwrap_or(self.rest.len());
        let (atom, rest) = self.rest.split_at(end);
        self.rest = rest;
        atom.to_string()
    }

    /// Skips whitespace, line folds and comments.
    fn skip_whitespace(&mut self) -> Result<(), AddressError> {
        let mut depth = 0_usize;
        let mut chars = self.rest.char_indices();
        while let Some((at, c)) = chars.next() {
            match c {
                '(' if depth == MAIL_COMMENTS_MAX => return Err(AddressError::TooManyComments),
                '(' => depth += 1,
                ')' if depth > 0 => depth -= 1,
                '\\' if depth > 0 => drop(chars.next()),
                ' ' | '\t' | '\r' | '\n' => {}
                _ if depth > 0 => {}
                _ => {
                    self.rest = &self.rest[at..];
                    return Ok(());
                }
            }
        }
        self.rest = "";
        if depth == 0 { Ok(()) } else { Err(AddressError::UnclosedComment) }
    }

    fn take(&mut self, c: char) -> bool {
        let rest = self.rest.strip_prefix(c);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    /// Returns the start of the remaining input, for error messages.
    fn shown(&self) -> &str {
        &self.rest[..self.rest.floor_char_boundary(20)]
    }
}

/// Returns whether a character is valid in an atom. RFC 6531 allows non-ASCII characters.
fn is_atom(c: char) -> bool {
    c.is_ascii_alphanumeric()
        || "!#$%&'*+-/=?^_`{|}~".contains(c)
        || (!c.is_ascii() && !c.is_control() && !c.is_whitespace())
}

fn check_dots(text: &str, part: &'static str) -> Result<(), AddressError> {
    if text.is_empty() {
        return Err(AddressError::Empty { part });
    }
    if text.split('.').any(str::is_empty) {
        Err(AddressError::MisplacedDot { part })
    } else {
        Ok(())
    }
}

fn quote(text: &str) -> String {
    let mut out = String::from("\"");
    for c in text.chars() {
        if matches!(c, '"' | '\\') {
            out.push('\\');
        }
        out.push(c);
    }
    out.push('"');
    out
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn rfc_5322_lists_are_parsed() {
        for (text, expected) in [
            ("a@b", &["a@b"][..]),
            (" a@b ,, c@d,", &["a@b", "c@d"]),
            ("Jo <jo@example.org>", &["jo@example.org"]),
            ("\"Jo, x\" <jo@example.org>, b@c", &["jo@example.org", "b@c"]),
            ("Jörg Müller <j@x>", &["j@x"]),
            ("=?utf-8?q?J=C3=B6?= <j@x>", &["j@x"]),
            ("John Q. Public <j@x>", &["j@x"]),
            ("<j@x>", &["j@x"]),
            ("j@x (a (nested) comment)", &["j@x"]),
            ("(c) j (c) @ (c) x", &["j@x"]),
            ("team: a@b, C <c@d>;, e@f", &["a@b", "c@d", "e@f"]),
            ("\"a b\"@x", &["\"a b\"@x"]),
            ("\"ab\"@x", &["ab@x"]),
            ("\"a\\\"b\"@x", &["\"a\\\"b\"@x"]),
            ("a@[127.0.0.1]", &["a@[127.0.0.1]"]),
            ("jörg@exämple.org", &["jörg@xn--exmple-cua.org"]),
            ("Ops <ops@BÜCHER。example>", &["ops@xn--bcher-kva.example"]),
            ("o'brien+x@a-b.c", &["o'brien+x@a-b.c"]),
        ] {
            assert_eq!(parse_list(text).expect(text), expected, "{text}");
        }
    }

    #[test]
    fn malformed_lists_are_explained() {
        for (text, part) in [
            ("", "no address"),
            (" , ", "no address"),
            ("team:;", "no address"),
            ("a", "missing '@'"),
            ("a b", "missing '@'"),
            ("a b@c", "unexpected character '@'"),
            ("a@b c@d", "expected a comma"),
            ("a@", "the domain is empty"),
            ("@b", "unexpected character '@'"),
            ("a..b@c", "misplaced dot"),
            (".a@c", "misplaced dot"),
            ("a@b.", "misplaced dot"),
            ("<a@b", "unclosed angle"),
            ("\"a@b", "unclosed quoted"),
            ("a@b (x", "unclosed comment"),
            ("team: a@b", "missing ';'"),
            ("a@b，c", "not a valid international domain name"),
            ("a@[x", "unclosed domain"),
            ("\"a\r\nRCPT TO:<x>\"@b", "control"),
            ("a@b\r\nRCPT", "expected a comma"),
        ] {
            let error = parse_list(text).expect_err(text).to_string();
            assert!(error.contains(part), "{text}: {error}");
        }
        let many = ["a@b"; MAIL_ADDRESSES_MAX + 1].join(",");
        assert!(parse_list(&many).expect_err("too many").to_string().contains("more than"));
    }

    proptest! {
        #[test]
        fn no_address_can_inject_a_command(text in r#"[a-c@<>,:;."\\()\[\] \r\n\t\x00ü]{0,40}"#) {
            for address in parse_list(&text).unwrap_or_default() {
                prop_assert!(!address.contains(['\r', '\n', '\0']), "{address:?}");
                let read_again = parse_list(&address);
                let expected = Ok([address].into());
                prop_assert_eq!(read_again, expected);
            }
        }
    }
}
