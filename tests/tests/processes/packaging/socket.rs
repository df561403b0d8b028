//! Socket activation within the system call filter of the packaged unit.

use std::{
    collections::BTreeSet, fs, net::TcpListener, os::fd::OwnedFd, path::Path, process::Command,
};

use campana_tests::drivers::Launcher;

use super::{packaging, run};

campana_tests::on_both! {
    socket_activation_needs_only_system_calls_that_the_unit_allows:
        "needs strace and systemd-analyze",
}

/// Expands a system call or a set of them, such as `@system-service`.
fn expand(name: &str) -> BTreeSet<String> {
    if !name.starts_with('@') {
        return [name.to_owned()].into();
    }
    let text = run(Command::new("systemd-analyze").args(["syscall-filter", name]));
    let members = text.lines().skip(1).map(str::trim).filter(|line| !line.starts_with('#'));
    members.flat_map(expand).collect()
}

fn socket_activation_needs_only_system_calls_that_the_unit_allows(executable: &Path) {
    let unit = fs::read_to_string(packaging().join("campana.service")).expect("it is there");
    let filters = unit.lines().filter_map(|line| line.strip_prefix("SystemCallFilter="));
    let allowed: Vec<_> = filters.flat_map(str::split_whitespace).map(expand).collect();
    let directory = campana_tests::tempdir();
    // With -D the server keeps the process id of the shell.
    let script = "exec 3<&0 </dev/null; LISTEN_PID=$$ LISTEN_FDS=1 exec strace -Dfo trace \"$@\"";
    let launcher =
        Launcher::new(executable, &directory).script(script).flags(["--web.systemd-socket"]);
    let listener = OwnedFd::from(TcpListener::bind("127.0.0.1:0").expect("a port"));
    let mut server = launcher.try_start_with(listener.into()).expect("it starts");
    let response = server.request("POST", "/api/v2/alerts", br#"[{"labels":{"a":"b"}}]"#);
    assert_eq!(response.expect("a response").status, 200);
    assert_eq!(server.stop(), Ok(0));
    let trace = fs::read_to_string(directory.path().join("trace")).expect("a trace");
    let calls = trace.lines().filter_map(|line| line.split_whitespace().nth(1)?.split_once('('));
    let mut calls: BTreeSet<&str> = calls.map(|(name, _)| name).collect();
    assert!(calls.contains("accept4"), "{calls:?}");
    // strace prints this if a thread exits before the number of its call can be read.
    calls.remove("???");
    calls.retain(|name| !allowed.iter().any(|set| set.contains(*name)));
    assert!(calls.is_empty(), "systemd would kill the server for {calls:?}");
}
