//! A bundle: several files in one archive, for sharing or for analysis elsewhere.
//!
//! ```text
//! "campbndl" | version u32 | for each file: name and content, each with its length as u64
//! ```

use alloc::{string::String, vec::Vec};

use crate::persist::LazyFile;

const MAGIC: &[u8; 8] = b"campbndl";
const VERSION: u32 = 1;

/// Packs files into a bundle.
pub fn pack(files: &[(String, Vec<u8>)]) -> Vec<u8> {
    let mut all = Vec::from(*MAGIC);
    all.extend_from_slice(&VERSION.to_le_bytes());
    for (name, content) in files {
        all.extend(file_header(name, content.len()));
        all.extend_from_slice(content);
    }
    all
}

/// Returns the consecutive parts of a bundle, without reading the files.
pub fn parts(files: &[LazyFile]) -> Vec<LazyFile> {
    let part = |bytes| LazyFile::in_memory((String::new(), bytes));
    let files = files.iter().flat_map(|it| [part(file_header(&it.name, it.size)), it.clone()]);
    [part(pack(&[]))].into_iter().chain(files).collect()
}

fn file_header(name: &str, size: usize) -> Vec<u8> {
    [&(name.len() as u64).to_le_bytes(), name.as_bytes(), &(size as u64).to_le_bytes()].concat()
}

/// Unpacks the files of a bundle.
///
/// # Errors
/// The input is not a bundle, is truncated, or has an unsupported version.
pub fn unpack(bytes: &[u8]) -> Result<Vec<(String, Vec<u8>)>, &'static str> {
    let Some(rest) = bytes.strip_prefix(MAGIC) else {
        return Err("the file is not a campana bundle");
    };
    let Some((version, mut rest)) = rest.split_first_chunk::<4>() else {
        return Err("the file is truncated");
    };
    if u32::from_le_bytes(*version) != VERSION {
        return Err("a newer version of campana wrote the file; use that version");
    }
    let mut next = || -> Option<&[u8]> {
        let (length, after) = rest.split_first_chunk::<8>()?;
        let length = usize::try_from(u64::from_le_bytes(*length)).ok()?;
        let (part, after) = after.split_at_checked(length)?;
        rest = after;
        Some(part)
    };
    let mut files = Vec::new();
    while let Some(name) = next() {
        let content = next().ok_or("the file is truncated")?;
        files.push((String::from_utf8_lossy(name).into_owned(), content.to_vec()));
    }
    if rest.is_empty() { Ok(files) } else { Err("the file is truncated") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_round_trip() {
        let files = [("a".into(), b"x".to_vec()), ("b".into(), Vec::new())];
        let packed = pack(&files);
        assert_eq!(unpack(&packed).as_deref(), Ok(&files[..]));
        assert_eq!(unpack(&packed[..packed.len() - 1]), Err("the file is truncated"));
        assert!(unpack(b"PK").is_err());
    }
}
