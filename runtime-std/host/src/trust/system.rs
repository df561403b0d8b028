//! The system trust store, found as Go finds it: one bundle file plus the files of some
//! directories. `SSL_CERT_FILE` replaces only the bundle, and `SSL_CERT_DIR` only the directories.

use std::{
    collections::BTreeMap,
    env, fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use campana_base::event::Event;
use rustls::pki_types::CertificateDer;

use super::{pem::Pem, report::Report, roots::Roots};

/// How often the system trust store and the TLS files of gossip are checked for changes.
pub(crate) const TLS_RELOAD_INTERVAL: Duration = Duration::from_secs(1);

/// Where distributions keep their bundle; the first that exists is used.
const BUNDLES: [&str; 6] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/pki/tls/cacert.pem",
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

const DIRECTORIES: [&str; 2] = ["/etc/ssl/certs", "/etc/pki/tls/certs"];

static STORE: Mutex<Option<Store>> = Mutex::new(None);

struct Store {
    checked_at: Instant,
    files: BTreeMap<PathBuf, File>,
    roots: Arc<Roots>,
}

struct File {
    stamp: Stamp,
    certificates: Vec<CertificateDer<'static>>,
}

/// Inode, size and change time, which together show that a file was rewritten or replaced.
type Stamp = (u64, u64, i64, i64);

/// Returns the trusted certificates, as the same `Arc` until they change. May block.
pub(super) fn roots(report: Report<'_>) -> Arc<Roots> {
    let mut store = STORE.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(roots) = store.as_ref().and_then(Store::recent_roots) {
        return roots;
    }
    let (mut old, roots) = store.take().map(|it| (it.files, Some(it.roots))).unwrap_or_default();
    let mut is_changed = false;
    let mut files = BTreeMap::new();
    for (path, stamp) in list() {
        let file = match old.remove(&path) {
            Some(file) if file.stamp == stamp => file,
            previous => {
                let previous = previous.map(|file| file.certificates).unwrap_or_default();
                let certificates = read(&path, &previous, report);
                is_changed |= certificates != previous;
                File { stamp, certificates }
            }
        };
        files.insert(path, file);
    }
    let roots = roots.filter(|_| !is_changed && old.is_empty()).unwrap_or_else(|| {
        Arc::new(Roots::new(files.values().flat_map(|file| &file.certificates)))
    });
    *store = Some(Store { checked_at: Instant::now(), files, roots: roots.clone() });
    roots
}

/// As [`roots`], if that needs neither a check of the files nor waiting for one.
pub(super) fn recent_roots() -> Option<Arc<Roots>> {
    STORE.try_lock().ok()?.as_ref()?.recent_roots()
}

impl Store {
    fn recent_roots(&self) -> Option<Arc<Roots>> {
        (self.checked_at.elapsed() < TLS_RELOAD_INTERVAL).then(|| self.roots.clone())
    }
}

/// Reads the certificates of a file. If it had some and now has none, the previous ones stay.
fn read(
    path: &Path,
    previous: &[CertificateDer<'static>],
    report: Report<'_>,
) -> Vec<CertificateDer<'static>> {
    let read = Pem::file("CA", &path.to_string_lossy()).and_then(|pem| pem.bundle());
    read.unwrap_or_else(|err| {
        if !previous.is_empty() {
            report(&Event::TlsReloadFailed { err });
        }
        previous.to_vec()
    })
}

/// Lists the regular files of the store.
fn list() -> BTreeMap<PathBuf, Stamp> {
    let variable = |name| env::var_os(name).filter(|value| !value.is_empty());
    let bundle = match variable("SSL_CERT_FILE") {
        Some(path) => Some(PathBuf::from(path)),
        None => BUNDLES.into_iter().map(PathBuf::from).find(|path| path.is_file()),
    };
    let directories = match variable("SSL_CERT_DIR") {
        Some(list) => env::split_paths(&list).collect(),
        None => DIRECTORIES.map(PathBuf::from).to_vec(),
    };
    let entries = directories.iter().flat_map(fs::read_dir).flatten().flatten();
    // The hash links that `openssl rehash` makes lead to files that are listed anyway.
    let is_alias = |path: &Path| fs::read_link(path).is_ok_and(|to| to.components().count() == 1);
    let paths = entries.map(|entry| entry.path()).filter(|path| !is_alias(path)).chain(bundle);
    let stamped = paths.filter_map(|path| {
        let found = fs::metadata(&path).ok().filter(fs::Metadata::is_file)?;
        Some((path, (found.ino(), found.size(), found.ctime(), found.ctime_nsec())))
    });
    stamped.collect()
}
