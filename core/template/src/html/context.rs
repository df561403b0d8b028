//! The HTML context: the parser state that the escaper derives from the preceding text.

use alloc::{
    format,
    string::{String, ToString},
    vec::Vec,
};
use core::fmt;

/// The kind of content at a position. The variant names appear in error messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::upper_case_acronyms, reason = "messages show the names")]
pub(super) enum State {
    Text,
    Tag,
    AttrName,
    AfterName,
    BeforeValue,
    HTMLCmt,
    RCDATA,
    Attr,
    URL,
    Srcset,
    MetaContent,
    MetaContentURL,
    JS,
    JSDqStr,
    JSSqStr,
    JSTmplLit,
    JSRegexp,
    JSBlockCmt,
    JSLineCmt,
    JSHTMLOpenCmt,
    JSHTMLCloseCmt,
    CSS,
    CSSDqStr,
    CSSSqStr,
    CSSDqURL,
    CSSSqURL,
    CSSURL,
    CSSBlockCmt,
    CSSLineCmt,
    /// Unreachable: after a `break` or `continue`.
    Dead,
}

impl State {
    pub(super) const fn is_comment(self) -> bool {
        matches!(
            self,
            Self::HTMLCmt
                | Self::JSBlockCmt
                | Self::JSLineCmt
                | Self::JSHTMLOpenCmt
                | Self::JSHTMLCloseCmt
                | Self::CSSBlockCmt
                | Self::CSSLineCmt
        )
    }

    pub(super) const fn is_in_tag(self) -> bool {
        matches!(
            self,
            Self::Tag | Self::AttrName | Self::AfterName | Self::BeforeValue | Self::Attr
        )
    }

    pub(super) const fn is_in_script_literal(self) -> bool {
        matches!(self, Self::JSDqStr | Self::JSSqStr | Self::JSTmplLit | Self::JSRegexp)
    }
}

/// The delimiter that ends the current attribute value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Delim {
    None,
    DoubleQuote,
    SingleQuote,
    SpaceOrTagEnd,
}

impl Delim {
    pub(super) const fn ends(self) -> &'static [char] {
        match self {
            Self::None => &[],
            Self::DoubleQuote => &['"'],
            Self::SingleQuote => &['\''],
            Self::SpaceOrTagEnd => &[' ', '\t', '\n', '\u{c}', '\r', '>'],
        }
    }
}

/// The current part of a URL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum UrlPart {
    None,
    PreQuery,
    QueryOrFrag,
    Unknown,
}

/// The meaning that a slash would have in JavaScript.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum JsCtx {
    Regexp,
    DivOp,
    Unknown,
}

/// The current element, if it needs special treatment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Element {
    None,
    Script,
    Style,
    Textarea,
    Title,
    Meta,
}

impl Element {
    pub(super) fn of(name: &str) -> Self {
        match name {
            "script" => Self::Script,
            "style" => Self::Style,
            "textarea" => Self::Textarea,
            "title" => Self::Title,
            "meta" => Self::Meta,
            _ => Self::None,
        }
    }

    /// Returns the state of the element's content.
    pub(super) const fn content(self) -> State {
        match self {
            Self::None | Self::Meta => State::Text,
            Self::Script => State::JS,
            Self::Style => State::CSS,
            Self::Textarea | Self::Title => State::RCDATA,
        }
    }

    pub(super) const fn end_tag(self) -> &'static str {
        match self {
            Self::None | Self::Meta => "",
            Self::Script => "script",
            Self::Style => "style",
            Self::Textarea => "textarea",
            Self::Title => "title",
        }
    }
}

/// The kind of the current or upcoming attribute value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::upper_case_acronyms, reason = "messages show the names")]
pub(super) enum Attr {
    None,
    Script,
    ScriptType,
    Style,
    URL,
    Srcset,
    MetaContent,
}

impl Attr {
    /// Returns the state in which the attribute's value starts.
    pub(super) const fn start(self) -> State {
        match self {
            Self::None | Self::ScriptType => State::Attr,
            Self::Script => State::JS,
            Self::Style => State::CSS,
            Self::URL => State::URL,
            Self::Srcset => State::Srcset,
            Self::MetaContent => State::MetaContent,
        }
    }
}

/// The parser state at a position in an HTML document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Context {
    pub(super) state: State,
    pub(super) delim: Delim,
    pub(super) url_part: UrlPart,
    pub(super) js_ctx: JsCtx,
    /// The number of open braces in each enclosing JavaScript template literal.
    pub(super) braces: Vec<u32>,
    pub(super) attr: Attr,
    pub(super) element: Element,
}

impl Default for Context {
    fn default() -> Self {
        Self::new(State::Text, Element::None)
    }
}

impl fmt::Display for Context {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let braces: Vec<String> = self.braces.iter().map(ToString::to_string).collect();
        let state = self.state;
        let delim = self.delim;
        let url = self.url_part;
        let js = self.js_ctx;
        let braces = braces.join(" ");
        let attr = self.attr;
        let element = self.element;
        write!(
            f,
            "{{state{state:?} delim{delim:?} urlPart{url:?} jsCtx{js:?} [{braces}] attr{attr:?} \
             element{element:?} <nil>}}"
        )
    }
}

impl Context {
    pub(super) const fn new(state: State, element: Element) -> Self {
        Self {
            state,
            delim: Delim::None,
            url_part: UrlPart::None,
            js_ctx: JsCtx::Regexp,
            braces: Vec::new(),
            attr: Attr::None,
            element,
        }
    }

    /// Returns the name of the template's copy that is escaped for this context.
    pub(super) fn mangle(&self, name: &str) -> String {
        if self.state == State::Text {
            return name.into();
        }
        let mut out = format!("{name}$htmltemplate_state{:?}", self.state);
        if self.delim != Delim::None {
            out.push_str(&format!("_delim{:?}", self.delim));
        }
        if self.url_part != UrlPart::None {
            out.push_str(&format!("_urlPart{:?}", self.url_part));
        }
        if self.js_ctx != JsCtx::Regexp {
            out.push_str(&format!("_jsCtx{:?}", self.js_ctx));
        }
        if !self.braces.is_empty() {
            out.push_str(&format!("_jsBraceDepth({:?})", self.braces));
        }
        if self.attr != Attr::None {
            out.push_str(&format!("_attr{:?}", self.attr));
        }
        if self.element != Element::None {
            out.push_str(&format!("_element{:?}", self.element));
        }
        out
    }

    /// Applies the transition that an action implies: in a tag it starts an attribute name, and
    /// before a value it starts an unquoted value.
    pub(super) fn nudge(mut self) -> Self {
        match self.state {
            State::Tag => self.state = State::AttrName,
            State::BeforeValue => {
                self.state = self.attr.start();
                self.delim = Delim::SpaceOrTagEnd;
                self.attr = Attr::None;
            }
            State::AfterName => {
                self.state = State::AttrName;
                self.attr = Attr::None;
            }
            _ => {}
        }
        self
    }

    /// Merges the end contexts of two branches, if they are compatible.
    pub(super) fn join(&self, other: &Self) -> Option<Self> {
        if self.state == State::Dead {
            return Some(other.clone());
        }
        if other.state == State::Dead || self == other {
            return Some(self.clone());
        }
        let mut joined = self.clone();
        joined.url_part = other.url_part;
        if joined == *other {
            joined.url_part = UrlPart::Unknown;
            return Some(joined);
        }
        let mut joined = self.clone();
        joined.js_ctx = other.js_ctx;
        if joined == *other {
            joined.js_ctx = JsCtx::Unknown;
            return Some(joined);
        }
        let a = self.clone().nudge();
        let b = other.clone().nudge();
        if a == *self && b == *other {
            return None;
        }
        a.join(&b)
    }
}
