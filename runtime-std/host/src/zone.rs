//! Finds the time zone of the host.

use std::{env, fs, path::Path};

use campana_core::time::zone::LocalZone;

use crate::files;

const LOCALTIME: &str = "/etc/localtime";
const ZONEINFO: &str = "/usr/share/zoneinfo";

/// Returns the zone of `TZ`, or of `/etc/localtime` if that variable is unset. Without either it
/// is UTC.
///
/// # Errors
/// The variable or the file does not describe a zone.
pub fn local() -> Result<LocalZone, String> {
    let Some(value) = env::var_os("TZ") else {
        let path = Path::new(LOCALTIME);
        if !path.exists() && !path.is_symlink() {
            return Ok(LocalZone::default());
        }
        return from_file(path).ok_or_else(|| format!("{LOCALTIME} is not a time zone file"));
    };
    let value = value.to_string_lossy();
    let name = value.trim_prefix(':');
    // An absolute path replaces the directory.
    let zone = LocalZone::parse(name).or_else(|| from_file(&Path::new(ZONEINFO).join(name)));
    zone.ok_or_else(|| format!("TZ={value:?} is not a zone name, a POSIX rule or a time zone file"))
}

/// Identifies a TZif file by the name that it links to, which gives the zone's whole history. The
/// rule in its footer (RFC 8536, section 3.3) is used for a copy, and for a file that does not
/// match its name: mounting a host's `/etc/localtime` into a container replaces the link's target.
fn from_file(path: &Path) -> Option<LocalZone> {
    let rule = files::read(&path.to_string_lossy()).ok().and_then(|bytes| footer(&bytes));
    let target = fs::read_link(path).unwrap_or_else(|_| path.to_owned());
    let target = target.to_string_lossy();
    let named = target.rsplit_once("zoneinfo/").and_then(|(_, name)| LocalZone::parse(name));
    match (named, rule) {
        (Some(named), Some(rule)) if named.has_rule(&rule) => Some(named),
        (named, rule) => rule.or(named),
    }
}

fn footer(file: &[u8]) -> Option<LocalZone> {
    let body = file.strip_circumfix(b"TZif", b"\n")?;
    let rule = body.rsplit(|byte| *byte == b'\n').next().filter(|rule| !rule.is_empty())?;
    LocalZone::parse(str::from_utf8(rule).ok()?)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn a_file_is_identified_by_its_name_unless_its_content_differs() {
        let root = env::temp_dir().join(format!("campana-zone-{}", std::process::id()));
        fs::create_dir_all(root.join("zoneinfo/Asia")).expect("a directory");
        let (target, link) = (root.join("zoneinfo/Asia/Tokyo"), root.join("localtime"));
        symlink(&target, &link).expect("a link");
        let text = |path: &Path| from_file(path).and_then(|zone| zone.text().map(str::to_owned));
        assert_eq!(text(&link).as_deref(), Some("Asia/Tokyo"), "no zoneinfo is installed");
        fs::write(&target, "TZif2\0\nJST-9\n").expect("a file");
        assert_eq!(text(&link).as_deref(), Some("Asia/Tokyo"));
        fs::write(&target, "TZif2\0\nCET-1CEST,M3.5.0,M10.5.0/3\n").expect("a file");
        assert_eq!(text(&link).as_deref(), Some("CET-1CEST,M3.5.0,M10.5.0/3"));
        fs::write(root.join("other"), "JST-9\n").expect("a file");
        assert!(from_file(&root.join("other")).is_none());
        fs::remove_dir_all(root).expect("the directory is ours");
    }
}
