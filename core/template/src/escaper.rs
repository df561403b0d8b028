//! The escapers that HTML mode attaches to actions. `html::content` implements them.

/// An escaping function that is applied to an action's result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Escaper {
    Attr,
    Comment,
    Css,
    CssValue,
    Html,
    HtmlName,
    JsRegexp,
    JsStr,
    JsTmplLit,
    JsVal,
    NoSpace,
    RcData,
    Srcset,
    UrlEscape,
    UrlFilter,
    UrlNormalize,
    /// An explicit call of `html` in the template, which replaces an escaper.
    AuthorHtml,
    /// An explicit call of `urlquery` in the template, which replaces an escaper.
    AuthorUrlQuery,
}
