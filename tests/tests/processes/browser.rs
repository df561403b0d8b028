//! The web UI of both servers in headless Chromium. The tests are in `tests/browser/`; one browser
//! runs them against servers that are started here.
//!
//! This needs `node`, `chromium`, `nginx`, and the packages of `tests/browser/` (`npm ci`).
//! `.ci/setup` installs them. `CAMPANA_BROWSER_ONLY` selects tests by a regular expression, such as
//! `campana narrow:.*silence`.

use std::{env, fs, path::Path, process::Command, time::Duration};

use campana_core::time::rfc3339::utc_millis;
use campana_host::clock;
use campana_tests::{
    browser::{CHROMIUM, chromium, directory},
    cluster::free_address,
    drivers::{Launcher, Program, built_program},
    nginx,
};
use serde_json::json;

/// The theme and viewport variants of `tests/browser/lib.mjs`, slowest first.
const VARIANTS: [&str; 6] =
    ["narrow", "dark", "noscript", "noscript-narrow", "light", "dark-narrow"];

/// The server, the variant and the suite of `tests/browser/run.mjs` that run by default. Core
/// renders the pages, so one server stands for both.
const MAIN: [(&str, &str, &str); 3] = [
    ("campana", "narrow", "main"),
    ("campana-std", "dark", "looks"),
    ("campana-std", "noscript-narrow", "main"),
];

/// The environment variable that plays everything in every variant, on both servers.
const ALL: &str = "CAMPANA_BROWSER_ALL";

/// The environment variable that selects some of those tests.
const ONLY: &str = "CAMPANA_BROWSER_ONLY";

/// The variants that run through nginx, which strips [`PROXY_PREFIX`].
const PROXIED_VARIANTS: [&str; 2] = ["dark", "noscript-narrow"];

/// The proxy's path prefix. It is also the path of the alert detail pages, which must not be
/// confused with it.
const PROXY_PREFIX: &str = "/alerts";

/// Starts a server with the configuration of the browser tests.
fn serve(name: &str, data: &Path, flags: &[String]) -> Program {
    with_extensions(name, data, "extensions.yml").flags(flags).start()
}

/// Starts a server with the routing and the schedules of a Kubernetes installation.
fn serve_kubernetes(name: &str, data: &Path) -> Program {
    let launcher = with_extensions(name, data, "kubernetes-extensions.yml");
    launcher.flags(["--config.file=kubernetes.yml"]).start()
}

/// Returns a launcher with a copy of an extensions file. Its weekly rotations begin two days ago,
/// so that no shift ends while the tests run.
fn with_extensions(name: &str, data: &Path, file: &str) -> Launcher {
    let start = utc_millis(clock::wall() - Duration::from_secs(2 * 86_400));
    let (date, _) = start.split_once('T').expect("a date and a time");
    let original = fs::read_to_string(directory().join(file)).expect("it is there");
    let mut text = original.clone();
    for (at, key) in original.match_indices("{from: ") {
        let at = at + key.len();
        text.replace_range(at..at + date.len(), date);
    }
    let copy = data.join(file);
    fs::create_dir_all(data).and_then(|()| fs::write(&copy, text)).expect("it is writable");
    launcher(name, data).flags(["--dispatch.warm-up=0s"]).path("--config.extensions-file", &copy)
}

fn launcher(name: &str, data: &Path) -> Launcher {
    Launcher::new(&built_program(name), directory()).path("--storage.path", data)
}

/// Starts a server behind nginx. Returns its external URL, and both processes.
fn serve_proxied(name: &str, data: &Path) -> (String, [Program; 2]) {
    let address = free_address();
    let url = format!("http://{address}{PROXY_PREFIX}");
    let flags = [format!("--web.external-url={url}"), "--web.route-prefix=/".to_owned()];
    let server = serve(name, &data.join("data"), &flags);
    let proxy = nginx::start(&data.join("nginx"), address, PROXY_PREFIX, server.address());
    (url, [server, proxy.unwrap_or_else(|why| panic!("{why}"))])
}

/// Starts both servers as one cluster.
fn cluster(data: &Path) -> [Program; 2] {
    let port = free_address();
    let flags = [
        vec![format!("--cluster.listen-address={port}")],
        vec!["--cluster.listen-address=127.0.0.1:0".into(), format!("--cluster.peer={port}")],
    ];
    [("campana", &flags[0]), ("campana-std", &flags[1])].map(|(name, flags)| {
        let data = data.join(format!("{name}-clustered"));
        launcher(name, &data).flags(["--cluster.settle-timeout=2s"]).flags(flags).start()
    })
}

#[test]
#[ignore = "needs Chromium, Node.js and nginx"]
fn both_servers_pass_the_browser_tests() {
    let chromium = chromium();
    let plays_all = [ALL, ONLY].into_iter().any(|name| env::var_os(name).is_some());
    let data = campana_tests::tempdir();
    let clustered = cluster(data.path());
    let mut programs = Vec::new();
    let mut proxied = Vec::new();
    let mut servers = Vec::new();
    for (name, member) in ["campana", "campana-std"].into_iter().zip(&clustered) {
        let mut start = |kind: &str, flags: &[String]| {
            programs.push(serve(name, &data.path().join(format!("{name}-{kind}")), flags));
            programs.last().map(Program::url).expect("it was just pushed")
        };
        let prefixed = start("prefixed", &["--web.route-prefix=/am".to_owned()]) + "/am";
        let big = start("big", &[]);
        let storm = start("storm", &[]);
        let kubernetes = serve_kubernetes(name, &data.path().join(format!("{name}-kubernetes")));
        let runs =
            if plays_all { &VARIANTS.map(|variant| (name, variant, "all"))[..] } else { &MAIN };
        for &(_, variant, suite) in runs.iter().filter(|(server, ..)| *server == name) {
            let url = if PROXIED_VARIANTS.contains(&variant) {
                let (url, both) =
                    serve_proxied(name, &data.path().join(format!("{name}-{variant}")));
                proxied.extend(both);
                url
            } else {
                start(variant, &[])
            };
            servers.push(json!({
                "name": name,
                "binary": built_program(name),
                "look": variant,
                "suite": suite,
                "url": url,
                "prefixed": prefixed,
                "big": big,
                "storm": storm,
                "clustered": member.url(),
                "kubernetes": kubernetes.url(),
            }));
        }
        programs.push(kubernetes);
    }
    // Interleave the servers, so that the slow variants start early on both.
    servers.sort_by_key(|server| VARIANTS.iter().position(|variant| server["look"] == *variant));
    let status = Command::new("node")
        .arg("run.mjs")
        .args(env::var_os(ONLY))
        .current_dir(directory())
        .env("CAMPANA_BROWSER_SERVERS", json!(servers).to_string())
        .env(CHROMIUM, chromium)
        .status()
        .expect("node starts");
    assert!(status.success(), "tests in the browser failed; their output says which");
}
