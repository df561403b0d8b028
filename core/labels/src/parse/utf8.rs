//! The UTF-8 grammar: names and values are unquoted runs or Go string literals.
//!
//! Errors carry columns, counted in characters: where the offending token starts and ends.

use alloc::{borrow::Cow, vec::Vec};
use core::fmt;

use campana_base::abbreviate::abbreviate;

use super::error::{ParseError, syntax};
use crate::{
    Matcher, Op,
    quote::{is_reserved, unquote},
};

/// Reads exactly one matcher.
pub(super) fn matcher(input: &str) -> Result<Matcher, ParseError> {
    let mut matchers = matchers(input)?;
    match (matchers.pop(), matchers.len()) {
        (Some(matcher), 0) => Ok(matcher),
        (None, _) => Err(syntax(format_args!("no matchers"))),
        (Some(_), others) => Err(syntax(format_args!("expected 1 matcher, found {}", others + 1))),
    }
}

/// Reads a list.
pub(super) fn matchers(input: &str) -> Result<Vec<Matcher>, ParseError> {
    let mut lexer = Lexer { rest: input, column: 0 };
    let mut matchers = Vec::new();
    let Some(first) = lexer.peek().map_err(LexError::into_syntax)? else { return Ok(matchers) };
    let braced = first.kind == Kind::OpenBrace;
    if braced {
        lexer.skip(first);
    }
    let mut next = lexer.peek().map_err(LexError::into_syntax)?;
    while next.is_some_and(|token| token.kind != Kind::CloseBrace) {
        matchers.push(lexer.matcher()?);
        next = lexer.peek_or_end(
            |kind| matches!(kind, Kind::Comma | Kind::CloseBrace),
            "expected a comma or close brace",
        )?;
        if let Some(comma) = next.filter(|token| token.kind == Kind::Comma) {
            lexer.skip(comma);
            next = lexer.peek_or_end(
                |kind| matches!(kind, Kind::CloseBrace | Kind::Quoted | Kind::Unquoted),
                "expected a matcher or close brace after comma",
            )?;
        }
    }
    lexer.close(next, braced)?;
    Ok(matchers)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    OpenBrace,
    CloseBrace,
    Comma,
    Op(Op),
    Quoted,
    Unquoted,
}

#[derive(Clone, Copy, Debug)]
struct Token<'a> {
    kind: Kind,
    text: &'a str,
    start: usize,
    end: usize,
    /// The input after the token.
    rest: &'a str,
}

/// Why the input does not continue with a token.
#[derive(Debug, thiserror::Error)]
enum LexError<'a> {
    #[error("{start}:{}: !: expected one of '=~'", .start + 1)]
    LoneBang { start: usize },
    #[error("{start}:{}: unexpected end of input, expected one of '=~'", .start + 1)]
    BangAtEnd { start: usize },
    #[error("{0}: missing end \"")]
    Unterminated(Token<'a>),
    #[error("{0}: invalid input")]
    Reserved(Token<'a>),
}

impl LexError<'_> {
    fn into_syntax(self) -> ParseError {
        syntax(format_args!("{self}"))
    }
}

impl<'a> Token<'a> {
    /// Returns the token's name or value, unquoted.
    fn word(&self) -> Result<Cow<'a, str>, ParseError> {
        if self.kind == Kind::Unquoted {
            return Ok(Cow::Borrowed(self.text));
        }
        let word = unquote(self.text).map(Cow::Owned);
        word.ok_or_else(|| syntax(format_args!("{self}: invalid input")))
    }
}

impl fmt::Display for Token<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: {}", self.start, self.end, abbreviate(self.text))
    }
}

struct Lexer<'a> {
    rest: &'a str,
    /// The number of characters before `rest`.
    column: usize,
}

impl<'a> Lexer<'a> {
    fn skip(&mut self, token: Token<'a>) {
        self.rest = token.rest;
        self.column = token.end;
    }

    /// Reads `name op value`.
    fn matcher(&mut self) -> Result<Matcher, ParseError> {
        let is_word = |kind| matches!(kind, Kind::Quoted | Kind::Unquoted);
        let name = self.expect(is_word, "expected label name")?.word()?;
        let token = self.expect(
            |kind| matches!(kind, Kind::Op(_)),
            "expected an operator such as '=', '!=', '=~' or '!~'",
        )?;
        let Kind::Op(op) = token.kind else { unreachable!("only operators are accepted") };
        let value = self.expect(is_word, "expected label value")?.word()?;
        Matcher::new(&name, op, &value).map_err(ParseError::Utf8Expression)
    }

    /// Reads the closing brace, which is required if and only if there was an opening one, and
    /// checks that nothing follows.
    fn close(&mut self, brace: Option<Token<'a>>, braced: bool) -> Result<(), ParseError> {
        match brace {
            Some(token) => self.skip(token),
            // The column is the end of the last token, ignoring trailing whitespace.
            None if braced => {
                let column = self.column;
                return Err(syntax(format_args!("0:{column}: end of input: expected close brace")));
            }
            None => return Ok(()),
        }
        if !braced {
            let column = self.column;
            return Err(syntax(format_args!("0:{column}: }}: expected opening brace")));
        }
        match self.peek() {
            Ok(None) => Ok(()),
            Ok(Some(token)) => Err(syntax(format_args!("{token}: expected end of input"))),
            Err(error) => Err(syntax(format_args!("{error}: expected end of input"))),
        }
    }

    /// Reads a required token.
    fn expect(&mut self, accepts: fn(Kind) -> bool, what: &str) -> Result<Token<'a>, ParseError> {
        let token = self
            .peek_or_end(accepts, what)?
            .ok_or_else(|| syntax(format_args!("end of input: {what}")))?;
        self.skip(token);
        Ok(token)
    }

    /// Peeks at the next token, which must be of an accepted kind or the end of the input.
    fn peek_or_end(
        &self,
        accepts: fn(Kind) -> bool,
        what: &str,
    ) -> Result<Option<Token<'a>>, ParseError> {
        match self.peek() {
            Ok(Some(Token { kind, text, start, end, .. })) if !accepts(kind) => {
                Err(syntax(format_args!("{start}:{end}: unexpected {}: {what}", abbreviate(text))))
            }
            Ok(token) => Ok(token),
            Err(error) => Err(syntax(format_args!("{error}: {what}"))),
        }
    }

    /// Peeks at the next token; returns `None` at the end of the input.
    fn peek(&self) -> Result<Option<Token<'a>>, LexError<'a>> {
        let text = self.rest.trim_start();
        let blanks = &self.rest[..self.rest.len() - text.len()];
        let start = self.column + blanks.chars().count();
        let token = |kind, len| {
            let (text, rest) = text.split_at(len);
            Token { kind, text, start, end: start + text.chars().count(), rest }
        };
        let Some(first) = text.chars().next() else { return Ok(None) };
        Ok(Some(match first {
            '{' => token(Kind::OpenBrace, 1),
            '}' => token(Kind::CloseBrace, 1),
            ',' => token(Kind::Comma, 1),
            '=' if text[1..].starts_with('~') => token(Kind::Op(Op::Regex), 2),
            '=' => token(Kind::Op(Op::Equal), 1),
            '!' => match text[1..].chars().next() {
                Some('=') => token(Kind::Op(Op::NotEqual), 2),
                Some('~') => token(Kind::Op(Op::NotRegex), 2),
                Some(_) => return Err(LexError::LoneBang { start }),
                None => return Err(LexError::BangAtEnd { start }),
            },
            '"' => {
                let len = quoted_len(text);
                let token = token(Kind::Quoted, len.unwrap_or(text.len()));
                len.ok_or(LexError::Unterminated(token))?;
                token
            }
            c if is_reserved(c) => {
                let token = token(Kind::Unquoted, 1);
                return Err(LexError::Reserved(token));
            }
            _ => token(Kind::Unquoted, text.find(is_reserved).unwrap_or(text.len())),
        }))
    }
}

/// Returns the byte length of the quoted string at the start of `text`, if it is terminated.
fn quoted_len(text: &str) -> Option<usize> {
    let mut escaped = false;
    let end = text.bytes().skip(1).position(|byte| {
        let ends = byte == b'"' && !escaped;
        escaped = byte == b'\\' && !escaped;
        ends
    })?;
    Some(end + 2)
}
