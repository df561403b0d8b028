//! The page for an error that prevents any other page. It needs no state and loads nothing, since
//! the user may not be allowed to read either.

use alloc::{format, string::String};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use maud::{DOCTYPE, Html, html};
use sha2::{Digest as _, Sha256};

use super::rendered::Rendered;

const STYLE: &str = ":root{background:Canvas}\
    body{font:16px/1.5 system-ui,sans-serif;max-width:40em;margin:auto;\
    padding:16px;overflow-wrap:anywhere}nav{display:flex;flex-wrap:wrap;gap:0 20px}\
    a{display:inline-block;padding:10px 0}";

/// Returns the page's `Content-Security-Policy`, which allows only its style.
pub(crate) fn content_policy() -> String {
    let hash = STANDARD.encode(Sha256::digest(STYLE));
    format!(
        "default-src 'none'; style-src 'sha256-{hash}'; img-src data:; base-uri 'none'; \
         frame-ancestors 'none'"
    )
}

/// Renders the page. `prefix` is that of all links.
pub(crate) fn render(prefix: &str, status: u16, reason: &str) -> Rendered {
    let title = match status {
        401 => "Not signed in",
        403 => "Not allowed",
        404 => "Page not found",
        429 | 500.. => "The server cannot do this now",
        _ => "The request was refused",
    };
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (title) " · campana" }
                link rel="icon" href="data:,";
                style { (Html::from_already_escaped_const(STYLE)) }
            }
            body {
                nav aria-label="Main navigation" {
                    @for (path, name) in
                        [("/", "Alerts"), ("/silences", "Silences"), ("/status", "Status")] {
                        a href={ (prefix) (path) } { (name) }
                    }
                }
                main {
                    h1 { (title) }
                    p role="alert" { (reason.trim()) }
                    @if status == 401 {
                        p {
                            "Check your user name and password. "
                            a href={ (prefix) "/sign-in" } { "Sign in" }
                        }
                    }
                }
            }
        }
    };
    Rendered::html(status, page)
}
