//! The Debian package against Debian's policy, and its maintainer scripts.

use std::{
    env, fs,
    os::unix::fs::{PermissionsExt as _, symlink},
    path::Path,
    process::Command,
};

use super::{Output, packaging, run};

/// Checks a package, which is unpacked in `root`.
pub(super) fn check_policy(package: &Path, root: &Path) {
    let version = run(Command::new("dpkg-deb").arg("--field").arg(package).arg("Version"));
    assert_eq!(version.trim(), env!("CARGO_PKG_VERSION").replace('-', "~"));
    let depends = run(Command::new("dpkg-deb").arg("--field").arg(package).arg("Depends"));
    assert!(depends.contains("libc6 (>= ") && depends.contains("ca-certificates"), "{depends}");
    let licenses = root.join("usr/share/doc/campana/THIRD-PARTY-LICENSES.gz");
    let licenses = run(Command::new("zcat").arg(licenses));
    for part in ["\nrustls ", "\njiff ", "Permission is hereby granted"] {
        assert!(licenses.contains(part), "{part:?} is missing");
    }
    assert!(!licenses.contains("\nproptest "), "test dependencies are not shipped");
    run(Command::new("lintian").args(["--fail-on", "error"]).arg(package));
}

/// Runs the scripts on an empty root directory, with the real `deb-systemd-helper`.
#[test]
#[ignore = "needs deb-systemd-helper"]
fn only_the_first_installation_enables_the_service() {
    assert!(Path::new("/usr/bin/deb-systemd-helper").exists(), "install init-system-helpers");
    let directory = tempfile::tempdir().expect("a directory");
    let root = directory.path();
    for path in ["lib/systemd/system", "etc/campana", "stubs"] {
        fs::create_dir_all(root.join(path)).expect("a directory");
    }
    for unit in ["campana.service", "campana.socket"] {
        fs::copy(packaging().join(unit), root.join("lib/systemd/system").join(unit)).expect(unit);
    }
    // These would use the accounts of the host.
    for tool in ["getent", "useradd", "chown"] {
        symlink("/bin/true", root.join("stubs").join(tool)).expect("a link");
    }
    let script = |name: &str, args: &[&str]| {
        let path = format!("{}/stubs:{}", root.display(), env::var("PATH").expect("PATH is set"));
        let mut command = Command::new("sh");
        command.arg(packaging().join(name)).args(args).env("PATH", path).env("DPKG_ROOT", root);
        command.env("DPKG_MAINTSCRIPT_PACKAGE", "campana");
        let output = Output::of(&mut command);
        assert_eq!((output.code, &*output.text()), (0, ""), "{name} {args:?}");
    };
    let link = root.join("etc/systemd/system/multi-user.target.wants/campana.service");
    script("postinst", &["configure", ""]);
    assert!(link.is_symlink());
    assert!(!root.join("etc/systemd/system/sockets.target.wants/campana.socket").is_symlink());
    let mode = fs::metadata(root.join("etc/campana")).expect("it is there").permissions().mode();
    assert_eq!(mode & 0o777, 0o750);
    script("postinst", &["configure", "0.1.0"]);
    assert!(link.is_symlink(), "an upgrade keeps the service enabled");
    script("prerm", &["remove"]);
    script("postrm", &["purge"]);
    assert!(!link.is_symlink());
    // Like a disabled service of 0.2.0, whose package left no state for the helper.
    script("postinst", &["configure", "0.2.0"]);
    assert!(!link.is_symlink(), "an upgrade keeps the service disabled");
}
