//! The Debian package against Debian's policy, and its maintainer scripts without a running
//! systemd. `.ci/machine` checks them with one.

use std::{
    env, fs,
    os::unix::fs::{PermissionsExt as _, symlink},
    path::{Path, PathBuf},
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
    assert_eq!(mode(&root.join("etc/default/campana")), 0o600);
    for unit in
        ["lib/systemd/system/campana.service", "usr/share/campana/prometheus-alertmanager.conf"]
    {
        let text = fs::read_to_string(root.join(unit)).expect(unit);
        let words = text.split([' ', '\n', '=', '+']);
        for script in words.filter(|word| word.starts_with("/usr/libexec/")) {
            assert_eq!(mode(&root.join(script.trim_start_matches('/'))), 0o755, "{script}");
        }
    }
    run(Command::new("lintian").args(["--fail-on", "error"]).arg(package));
}

fn mode(path: &Path) -> u32 {
    let metadata = fs::metadata(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    metadata.permissions().mode() & 0o777
}

/// A root directory with the package's units, for the real `deb-systemd-helper` and `systemctl`.
struct Root(tempfile::TempDir);

impl Root {
    fn new() -> Self {
        for tool in ["/usr/bin/deb-systemd-helper", "/bin/systemctl"] {
            assert!(Path::new(tool).exists(), "install init-system-helpers and systemd");
        }
        let root = Self(tempfile::tempdir().expect("a directory"));
        for path in ["lib/systemd/system", "etc/campana", "etc/default", "usr/local/bin", "stubs"] {
            fs::create_dir_all(root.path(path)).expect("a directory");
        }
        for unit in ["campana.service", "campana.socket"] {
            fs::copy(packaging().join(unit), root.path("lib/systemd/system").join(unit))
                .expect(unit);
        }
        // These would use the accounts of the host.
        for tool in ["getent", "useradd", "chown"] {
            symlink("/bin/true", root.path("stubs").join(tool)).expect("a link");
        }
        root
    }

    fn path(&self, path: &str) -> PathBuf {
        self.0.path().join(path)
    }

    /// Runs a maintainer script that must succeed, and returns its output.
    fn script(&self, name: &str, args: &[&str]) -> String {
        let path = env::var("PATH").expect("PATH is set");
        let mut command = Command::new("sh");
        command.arg(packaging().join(name)).args(args);
        command.env("PATH", format!("{}:{path}", self.path("stubs").display()));
        command.env("DPKG_ROOT", self.0.path()).env("DPKG_MAINTSCRIPT_PACKAGE", "campana");
        let output = Output::of(&mut command);
        assert_eq!((output.code, &*output.err), (0, ""), "{name} {args:?}");
        output.text()
    }

    fn is_enabled(&self) -> bool {
        self.path("etc/systemd/system/multi-user.target.wants/campana.service").is_symlink()
    }
}

#[test]
#[ignore = "needs deb-systemd-helper and systemctl"]
fn only_the_first_installation_enables_the_service() {
    let root = Root::new();
    assert_eq!(root.script("postinst", &["configure", ""]), "");
    assert!(root.is_enabled());
    assert!(!root.path("etc/systemd/system/sockets.target.wants/campana.socket").is_symlink());
    assert_eq!(mode(&root.path("etc/campana")), 0o750);
    root.script("postinst", &["configure", "0.1.0"]);
    assert!(root.is_enabled(), "an upgrade keeps the service enabled");
    root.script("prerm", &["remove"]);
    root.script("postrm", &["purge"]);
    assert!(!root.is_enabled());
    // Like a disabled service of 0.2.0, whose package left no state for the helper.
    root.script("postinst", &["configure", "0.2.0"]);
    assert!(!root.is_enabled(), "an upgrade keeps the service disabled");
}

#[test]
#[ignore = "needs deb-systemd-helper and systemctl"]
fn the_service_is_not_enabled_if_alertmanager_is_installed() {
    for file in ["lib/systemd/system/prometheus-alertmanager.service", "usr/local/bin/alertmanager"]
    {
        let root = Root::new();
        fs::write(root.path(file), "[Service]\nExecStart=/bin/true\n").expect(file);
        let message = root.script("postinst", &["configure", ""]);
        assert!(message.contains("because Alertmanager is installed"), "{file}: {message}");
        assert!(!root.is_enabled(), "{file}");
    }
}

#[test]
#[ignore = "needs deb-systemd-helper and systemctl"]
fn a_bridge_is_not_taken_for_an_alertmanager() {
    for (unit, command, is_bridge) in [
        ("alertmanager-discord", "/usr/local/bin/alertmanager-discord", true),
        ("alertmanager2es", "/opt/alertmanager/bridge --url=http://alertmanager:9093", true),
        ("alertmanager-slack", "/opt/alertmanager-0.28.1.linux-amd64 --log.level=info", false),
        ("alertmanager-main", "/usr/bin/docker run \\\n  prom/alertmanager:v0.28.1", false),
        ("alertmanager-telegram", "/usr/bin/docker run \\\n  prom/alertmanager:v0.28.1", false),
        ("alertmanager-teams", "/bin/sh -c \"/opt/am/alertmanager --log.level=info\"", false),
        ("alertmanager-sms", "/opt/am --storage.path=/data", false),
        ("alertmanager-main", "/opt/start.sh", false),
    ] {
        let root = Root::new();
        fs::write(root.path("usr/local/bin/alertmanager-discord"), "").expect("writable");
        let file = root.path(&format!("lib/systemd/system/{unit}.service"));
        fs::write(file, format!("[Service]\nExecStart={command}\n")).expect("writable");
        root.script("postinst", &["configure", ""]);
        assert_eq!(root.is_enabled(), is_bridge, "{unit}: {command}");
    }
}

#[test]
#[ignore = "needs deb-systemd-helper and systemctl"]
fn an_upgrade_hides_the_environment_file_from_other_users() {
    let root = Root::new();
    let file = root.path("etc/default/campana");
    fs::write(&file, "TOKEN=secret\n").expect("the directory is writable");
    fs::set_permissions(&file, fs::Permissions::from_mode(0o644)).expect("the file is ours");
    root.script("postinst", &["configure", "0.4.0"]);
    assert_eq!(mode(&file), 0o640);
}

/// Replaces the programs that `postinst` calls. As on a running system, the service `$NAME` is
/// listed and enabled whichever of its files remain. campana is enabled and stopped.
const STUBS: &str = r#"
systemctl() {
    case "$*" in
        *is-active*) return 3 ;;
        *is-enabled*) [ "$3" = campana.service ] || [ "$3" = "$NAME.service" ] ;;
        *list-unit-files*) echo "$NAME.service generated -" ;;
        *disable*) echo DISABLED ;;
    esac
}
alias getent=: chown=: chmod=: deb-systemd-helper=: deb-systemd-invoke=: dpkg-statoverride=:
"#;

#[test]
fn only_an_alertmanager_that_can_start_disables_the_service() {
    let script = fs::read_to_string(packaging().join("postinst")).expect("the script exists");
    let script = script
        .replace("$DPKG_ROOT/", "./")
        .replace("/run/systemd/system", ".")
        .replace("/proc/net", ".")
        .replace("/usr/libexec/campana/other-services", ":");
    let (init, unit) = ("etc/init.d/$NAME", "etc/systemd/system/$NAME.service");
    for (setup, can_start) in [
        (format!("echo DAEMON=/usr/bin/$NAME >{init}"), false),
        (format!("ln -s /dev/null {unit}"), false),
        (format!("ln -s missing {unit}"), false),
        (format!("echo ExecStart=/usr/bin/$NAME --flag >{unit}"), false),
        (format!("touch {init} usr/bin/$NAME"), true),
        (format!("touch {init}; echo ExecStart=/opt/alertmanager >{unit}"), true),
        (format!("echo ExecStart=/usr/bin/$NAME-0.28 >{unit}"), true),
        (format!("echo ExecStart=/usr/bin/$NAME.sh >{unit}"), true),
        // A generator makes the unit of a container.
        (String::new(), true),
    ] {
        for name in ["prometheus-alertmanager", "alertmanager"] {
            for previous in ["", "0.4.0"] {
                let root = campana_tests::tempdir();
                let directories = "mkdir -p usr/bin etc/init.d etc/systemd/system";
                let text = [directories, &setup, STUBS, &script].join("\n");
                let mut shell = Command::new("sh");
                shell.args(["-c", &text, "postinst", "configure", previous]).env("NAME", name);
                let output = run(shell.current_dir(root.path()));
                assert_eq!(output.contains("DISABLED"), can_start, "{name} {previous}: {setup}");
            }
        }
    }
}
