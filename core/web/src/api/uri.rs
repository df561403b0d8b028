//! Validates a `generatorURL` like Go's `url.ParseRequestURI`, but allows any fragment.

use campana_base::url::{
    check_escapes, check_userinfo, split_authority, split_scheme, split_userinfo,
};

/// Returns whether `text` is a request URI: an absolute URL or an absolute path.
pub(super) fn is_request_uri(text: &str) -> bool {
    let text = memchr::memchr(b'#', text.as_bytes()).map_or(text, |at| &text[..at]);
    if text == "*" {
        return true;
    }
    let Ok((scheme, rest)) = split_scheme(text) else { return false };
    let rest = memchr::memchr(b'?', rest.as_bytes()).map_or(rest, |at| &rest[..at]);
    if !rest.starts_with('/') {
        // An opaque URL such as `mailto:x` is accepted as is.
        return !scheme.is_empty();
    }
    let Some(rest) = rest.strip_prefix("//").filter(|_| !scheme.is_empty()) else {
        return check_escapes(rest).is_ok();
    };
    let (authority, path) = split_authority(rest);
    let (userinfo, host) = split_userinfo(authority);
    check_userinfo(userinfo.unwrap_or_default()).is_ok()
        && is_host(host)
        && check_escapes(path).is_ok()
}

/// Checks a host with its port. Unlike the host of a configured URL, it may be empty, and may have
/// stray brackets and any IPv6 zone.
fn is_host(host: &str) -> bool {
    let (name, port) = match host.strip_prefix('[') {
        Some(inner) => match inner.rsplit_once(']') {
            Some((name, port)) => (name.split("%25").next().unwrap_or(name), port),
            None => return false,
        },
        None => host.split_at(memchr::memrchr(b':', host.as_bytes()).unwrap_or(host.len())),
    };
    let is_port = port.is_empty()
        || port.strip_prefix(':').is_some_and(|digits| digits.bytes().all(|b| b.is_ascii_digit()));
    let allowed = |b: u8| {
        !b.is_ascii() || b.is_ascii_alphanumeric() || b"-_.~!$&'()*+,;=:[]<>\"%".contains(&b)
    };
    // In a host, only non-ASCII bytes may be percent-encoded.
    let escapes_high = memchr::memchr_iter(b'%', name.as_bytes()).all(|at| {
        let digit = name.as_bytes().get(at + 1);
        digit.is_some_and(|b| matches!(b, b'8' | b'9' | b'a'..=b'f' | b'A'..=b'F'))
    });
    is_port && name.bytes().all(allowed) && check_escapes(name).is_ok() && escapes_high
}

#[cfg(test)]
mod tests {
    use super::is_request_uri;

    #[test]
    fn accepts_what_go_accepts() {
        for good in [
            "http://prom:9090/graph?g0.expr=up%3D%3D0&g0.tab=1",
            "http://prom/x?bad%escape",
            "/relative",
            "//two/slashes",
            "*",
            "mailto:x y",
            "http://",
            "https://u:p%20w@[::1]:80/a#b",
            "http://é.example:/",
            "http://[fe80::1%25en0]:80/",
            "http://h%C3%A9/",
            "a+b.c-1:x",
            "/ü %41",
            "http://h#f",
            "http://h:80#@tenant/x",
            "http://h/#90%-full",
        ] {
            assert!(is_request_uri(good), "{good}");
        }
        for bad in [
            "foo",
            "",
            ":x",
            "foo bar",
            "1http://x",
            "http://a b/",
            "http://h:port/",
            "http://h/%zz",
            "http://h/%4",
            "http://[::1/",
            "http://h%41/",
            "http://u ser@h/",
            "#f",
            "http://h/\n",
            "../up",
        ] {
            assert!(!is_request_uri(bad), "{bad}");
        }
    }
}
