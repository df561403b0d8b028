//! Resolution of relative references, such as the `Location` of a redirect.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use super::split::split_authority;

/// Resolves `location` against `base`; `None` if neither has a scheme.
pub fn resolve(base: &str, location: &str) -> Option<String> {
    let has_scheme = location.split(['/', '?', '#']).next().is_some_and(|s| s.contains(':'));
    if has_scheme {
        return Some(location.to_string());
    }
    let (scheme, rest) = base.split_once("://")?;
    if location.starts_with("//") {
        return Some(format!("{scheme}:{location}"));
    }
    let (authority, path) = split_authority(rest);
    let path = path.split(['?', '#']).next().unwrap_or_default();
    let path = match location.as_bytes().first() {
        Some(b'/') => remove_dot_segments(location),
        Some(b'?' | b'#') | None => format!("{path}{location}"),
        Some(_) => remove_dot_segments(&format!(
            "{}/{location}",
            path.rsplit_once('/').map_or("", |p| p.0)
        )),
    };
    Some(format!("{scheme}://{authority}{path}"))
}

/// Removes `.` and `..` from a path, which may have a query.
fn remove_dot_segments(path: &str) -> String {
    let (path, query) = path.split_at(path.find(['?', '#']).unwrap_or(path.len()));
    let mut kept: Vec<&str> = Vec::new();
    for segment in path.split('/').skip(1) {
        match segment {
            "." => {}
            ".." => drop(kept.pop()),
            segment => kept.push(segment),
        }
    }
    if path.ends_with("/.") || path.ends_with("/..") {
        kept.push("");
    }
    format!("/{}{query}", kept.join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn locations_are_resolved() {
        let to = |location| resolve("http://h:1/a/b?q#f", location).expect("a URL");
        assert_eq!(to("https://x/y"), "https://x/y");
        assert_eq!(to("//x/y"), "http://x/y");
        assert_eq!(to("/y/../z?r"), "http://h:1/z?r");
        assert_eq!(to("c"), "http://h:1/a/c");
        assert_eq!(to("../../.."), "http://h:1/");
        assert_eq!(to("?r"), "http://h:1/a/b?r");
        assert_eq!(resolve("http://h", "c").expect("a URL"), "http://h/c");
    }
}
