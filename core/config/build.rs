//! Finds out which revision is built, for `--version`, where nobody says it by `CAMPANA_REVISION`.

#![allow(
    clippy::disallowed_methods,
    clippy::print_stdout,
    reason = "a build script talks to cargo, and core itself reads nothing"
)]

use std::{
    env, fs,
    path::{Path, PathBuf},
};

/// What cargo puts into packages.
const PACKAGED: &str = ".cargo_vcs_info.json";

fn main() {
    println!("cargo:rerun-if-changed=build.rs");
    println!("cargo:rerun-if-env-changed=CAMPANA_REVISION");
    // Builds for work on the code stay what they are from commit to commit.
    let is_release = env::var("PROFILE").is_ok_and(|profile| profile == "release");
    if !is_release || env::var_os("CAMPANA_REVISION").is_some() {
        return;
    }
    let here = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets it"));
    let revision = packaged(&here).or_else(|| checked_out(here.ancestors().nth(2)?));
    if let Some(revision) = revision {
        println!("cargo:rustc-env=CAMPANA_REVISION={revision}");
    }
}

/// The revision that a package was made of.
fn packaged(directory: &Path) -> Option<String> {
    let text = fs::read_to_string(directory.join(PACKAGED)).ok()?;
    let (_, rest) = text.split_once("\"sha1\"")?;
    revision(rest.split('"').nth(1)?)
}

/// Returns the revision that git has checked out in a directory.
fn checked_out(directory: &Path) -> Option<String> {
    let mut git = directory.join(".git");
    // A linked worktree's git directory has only its own `HEAD`.
    if let Ok(text) = fs::read_to_string(&git) {
        git = directory.join(text.strip_prefix("gitdir:")?.trim());
    }
    let common = fs::read_to_string(git.join("commondir"))
        .map_or_else(|_| git.clone(), |path| git.join(path.trim()));
    let read = |path: PathBuf| {
        println!("cargo:rerun-if-changed={}", path.display());
        fs::read_to_string(path).ok()
    };
    let head = read(git.join("HEAD"))?;
    let Some(name) = head.strip_prefix("ref:").map(str::trim) else {
        return revision(head.trim());
    };
    if let Ok(text) = fs::read_to_string(common.join(name)) {
        println!("cargo:rerun-if-changed={}", common.join(name).display());
        return revision(text.trim());
    }
    let packed = read(common.join("packed-refs"))?;
    let line = packed.lines().find(|line| line.ends_with(&format!(" {name}")))?;
    revision(line.split(' ').next()?)
}

/// Returns a text if it can be a revision.
fn revision(text: &str) -> Option<String> {
    let is_one = text.len() >= 40 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_one.then(|| text.to_owned())
}
