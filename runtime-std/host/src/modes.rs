//! The permissions in the data directory. It has alerts and parts of the configuration, so other
//! users get no access. The group keeps its rights, which Kubernetes' `fsGroup` relies on.

use std::{
    fs::{self, DirBuilder, Permissions},
    io,
    os::unix::fs::{DirBuilderExt as _, PermissionsExt as _},
    path::Path,
};

use campana_storage::persist::{NFLOG, SILENCES};

/// The modes of new files and directories, before the umask.
pub(crate) const FILE: u32 = 0o660;
const DIRECTORY: u32 = 0o770;

/// The mode of a new file of the event recorder outside the data directory, for log shippers.
pub(crate) const SHARED_FILE: u32 = 0o644;

const OTHERS: u32 = 0o007;
const OTHERS_WRITE: u32 = 0o002;

/// Creates a directory, unless it exists. Its parents get the usual mode.
pub(crate) fn create_directory(path: &Path) -> io::Result<()> {
    path.parent().map(fs::create_dir_all).transpose()?;
    DirBuilder::new().recursive(true).mode(DIRECTORY).create(path)
}

/// Takes the access of others from the files that an earlier release or Alertmanager has left, as
/// far as this process may. The directory keeps its mode if it is shared: if it has other files, or
/// if everybody may write to it.
pub(crate) fn tighten(directory: &Path) {
    let Ok(entries) = fs::read_dir(directory) else { return };
    let mut is_shared = false;
    for entry in entries.flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_own = name.starts_with("campana.") || is_alertmanager_file(&name);
        // This is the metadata of a link itself, whose target may be anywhere.
        match entry.metadata() {
            Ok(file) if is_own && file.is_file() => exclude_others(&entry.path(), &file),
            _ => is_shared |= name != "lost+found",
        }
    }
    if let Ok(metadata) = fs::metadata(directory)
        && !is_shared
        && metadata.permissions().mode() & OTHERS_WRITE == 0
    {
        exclude_others(directory, &metadata);
    }
}

fn exclude_others(path: &Path, metadata: &fs::Metadata) {
    let mode = metadata.permissions().mode();
    if mode & OTHERS != 0 {
        // Only the owner may change a mode, and some file systems have none.
        fs::set_permissions(path, Permissions::from_mode(mode & !OTHERS)).ok();
    }
}

/// Returns whether a file of the data directory is Alertmanager's, or a copy of one.
fn is_alertmanager_file(name: &str) -> bool {
    let stem = name.split_once('.').map_or(name, |(stem, _)| stem);
    [SILENCES, NFLOG].contains(&stem)
}
