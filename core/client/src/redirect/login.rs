//! Recognizes login pages.
//!
//! A login page that is missed loses a notification; a ticket page that is mistaken for one
//! duplicates it. A ticket page may link to a login and quote an alert about logins, so a mere
//! mention of the word does not count.

use alloc::string::String;

/// The last path segments of login pages, without a file extension.
const SEGMENTS: [&str; 12] = [
    "auth",
    "authenticate",
    "authorize",
    "log-in",
    "log_in",
    "login",
    "logon",
    "saml2",
    "sign-in",
    "sign_in",
    "signin",
    "sso",
];

/// The headings and button labels of login forms.
const PROMPTS: [&str; 5] = ["log in", "log on", "login", "sign in", "sign on"];

/// Returns the last path segment of a URL, if it is that of a login page.
pub(super) fn page_name(url: &str) -> Option<&'static str> {
    let url = url.split(['?', '#', ';']).next().unwrap_or_default();
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    let path = rest.split_once('/').map_or("", |(_, path)| path);
    let last = path.trim_end_matches('/').rsplit('/').next().unwrap_or_default();
    let name = last.split('.').next().unwrap_or_default();
    SEGMENTS.into_iter().find(|segment| name.eq_ignore_ascii_case(segment))
}

/// Returns whether a body is an HTML page. Servers label plain text as HTML too, so `Content-Type`
/// does not decide it.
pub(super) fn is_html(body: &[u8]) -> bool {
    let has_tag = |page: String| {
        ["<!doctype html", "<html", "<form", "<script"].iter().any(|tag| page.contains(tag))
    };
    markup(body).is_some_and(has_tag)
}

/// Returns whether a body has any tag.
pub(super) fn has_tag(body: &[u8]) -> bool {
    markup(body).is_some_and(|page| page.split_once('<').is_some_and(|(_, tag)| tag.contains('>')))
}

/// Returns whether a page has a password field, a SAML request, or a title or form that asks the
/// reader to log in.
pub(super) fn has_login_form(body: &[u8]) -> bool {
    let Some(page) = markup(body) else { return false };
    let mut is_in_form = false;
    page.split('<').filter_map(|piece| piece.split_once('>')).any(|(tag, text)| {
        let name = tag.split_ascii_whitespace().next().unwrap_or_default();
        match name {
            "form" => is_in_form = true,
            "/form" => is_in_form = false,
            _ => {}
        }
        let is_login_field = name == "input" && {
            let tag = tag.replace(|c: char| c.is_whitespace() || matches!(c, '"' | '\''), "");
            tag.contains("type=password") || tag.contains("name=samlrequest")
        };
        is_login_field || (name == "title" || is_in_form && name != "a") && is_prompt(text)
    })
}

/// Returns the body in lower case, unless it is JSON, whose strings may quote anything.
fn markup(body: &[u8]) -> Option<String> {
    let is_json = matches!(body.trim_ascii_start().first(), Some(b'{' | b'['));
    (!is_json).then(|| String::from_utf8_lossy(body).to_ascii_lowercase())
}

/// Returns whether a text begins like "Please sign in", "Log in to X" or "Login - X".
fn is_prompt(text: &str) -> bool {
    let text = text.trim();
    let text = text.trim_prefix("please ");
    PROMPTS.iter().filter_map(|prompt| text.strip_prefix(prompt)).any(|rest| {
        let rest = rest.trim_start();
        !rest.starts_with(char::is_alphanumeric)
            || ["to ", "with ", "required"].iter().any(|word| rest.starts_with(word))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn login_forms_differ_from_other_pages() {
        for page in [
            "<html><form>Please sign in</form></html>",
            "<form><INPUT name=p TYPE = 'Password'></form>",
            "<input\ntype=\"password\"/>",
            "<form method=post><input type=hidden name=\"SAMLRequest\" value=x></form>",
            "<title>Sign in to Example</title>",
            "<title>Login - Example</title>",
            "<form><input name=email><button> Log in </button></form>",
        ] {
            assert!(has_login_form(page.as_bytes()), "{page}");
        }
        for page in [
            "",
            "ok",
            "<title>Login failures are high</title><form><textarea>LoginDown</textarea></form>",
            "<a href=/login>Sign in</a><form><input name=q></form><p>Log in to comment</p>",
            "<form><input name=q><a href=/login>Sign in</a></form>",
            r#"{"summary":"<input type=password>"}"#,
        ] {
            assert!(!has_login_form(page.as_bytes()), "{page}");
        }
    }

    #[test]
    fn login_urls_are_recognized_by_their_last_segment() {
        for path in ["/login?next=/a", "/users/Sign_In/", "/login.jsp;id=1", "/v2/authorize"] {
            assert!(page_name(&alloc::format!("https://h{path}")).is_some(), "{path}");
        }
        for url in ["https://login.example", "https://h/login/7", "https://h/a?from=/login"] {
            assert_eq!(page_name(url), None, "{url}");
        }
    }
}
