//! Splits a proxy's header into names, without cutting an LDAP distinguished name into pieces.

/// The attribute types that every LDAP implementation knows (RFC 4514, section 3).
const LDAP_ATTRIBUTES: [&str; 9] = ["CN", "OU", "DC", "O", "C", "L", "ST", "STREET", "UID"];

/// Returns the names in a header value, without outer spaces.
pub(super) fn split(mut value: &str, separator: u8) -> impl Iterator<Item = &str> {
    let names = core::iter::from_fn(move || {
        let text = Some(value).filter(|it| !it.is_empty())?;
        let end = name_end(text, separator);
        value = text.get(end + 1..).unwrap_or_default();
        Some(text[..end].trim_ascii())
    });
    names.filter(|name| !name.is_empty())
}

/// Returns whether a header can carry a name as exactly one name. The servers replace invalid UTF-8
/// with `?`, which would give two users the same name.
pub fn fits_a_header(name: &str, separator: u8) -> bool {
    name.bytes().all(|byte| byte != b'?' && byte != separator)
        || (!name.contains('?') && name_end(name, separator) == name.len())
}

/// Returns whether a text begins with an LDAP attribute, as `CN=admins` does.
pub fn is_distinguished_name(text: &str) -> bool {
    attribute(text).is_some_and(|it| LDAP_ATTRIBUTES.iter().any(|a| a.eq_ignore_ascii_case(it)))
}

/// Returns `type` if a text begins with `type=`.
fn attribute(text: &str) -> Option<&str> {
    let end = text.find(|c: char| !c.is_ascii_alphanumeric() && !"-. \t".contains(c))?;
    text[end..].starts_with('=').then(|| text[..end].trim_ascii())
}

/// Returns the length of the first name.
fn name_end(text: &str, separator: u8) -> usize {
    if attribute(text).is_none() {
        return text.find(char::from(separator)).unwrap_or(text.len());
    }
    let mut is_ldap = is_distinguished_name(text);
    let (mut is_escaped, mut is_quoted) = (false, false);
    for (at, byte) in text.bytes().enumerate() {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = true,
            b'"' => is_quoted = !is_quoted,
            _ if is_quoted || byte != separator => {}
            // Nothing shows where one distinguished name ends and the next begins. Joining two
            // denies access, whereas splitting one could grant it.
            b',' if attribute(&text[at + 1..]).is_some() => {
                is_ldap |= is_distinguished_name(&text[at + 1..]);
                if !is_ldap {
                    return at;
                }
            }
            _ => return at,
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;

    #[test]
    fn a_fragment_of_a_distinguished_name_is_not_a_name() {
        for (value, separator, expected) in [
            (" a, Grün,,b c,", b',', &["a", "Grün", "b c"][..]),
            ("team=db,team=web", b',', &["team=db", "team=web"]),
            ("db,CN=admins,OU=Wiki,web", b',', &["db", "CN=admins,OU=Wiki", "web"]),
            ("gid=7, cn=admins, x=y", b',', &["gid=7, cn=admins, x=y"]),
            (r"CN=a\,sre\,b,O=x", b',', &[r"CN=a\,sre\,b,O=x"]),
            (r#"CN="a,sre,b",O=x"#, b',', &[r#"CN="a,sre,b",O=x"#]),
            (r"CN=a\;sre,O=x; CN=b\\;c,d", b';', &[r"CN=a\;sre,O=x", r"CN=b\\", "c,d"]),
            (r"CORP\db|é", b'|', &[r"CORP\db", "é"]),
        ] {
            assert_eq!(split(value, separator).collect::<Vec<_>>(), expected);
        }
    }
}
