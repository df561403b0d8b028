//! Receivers that hang leave file descriptors for posts and for other receivers.

use std::{
    net::TcpListener,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    drivers::Launcher,
    mock::{Server, Tls},
};
use serde_json::{Value, json};

use super::{TIMEOUT, ok, post};

campana_tests::on_both! {
    more_hanging_webhooks_than_open_files_block_no_other_host,
}

const FILES: usize = 120;

fn more_hanging_webhooks_than_open_files_block_no_other_host(executable: &Path) {
    let gateway = TcpListener::bind("127.0.0.1:0").expect("a port");
    let pager = Server::start(Tls::None, ok);
    let hanging = gateway.local_addr().expect("bound");
    let hooks = (0..2 * FILES).map(|team| json!({"url": format!("http://{hanging}/{team}")}));
    let config = json!({
        "route": {
            "receiver": "teams", "group_by": ["..."], "group_wait": "0s",
            "routes": [{"receiver": "pager", "matchers": ["case=page"]}],
        },
        "receivers": [
            {"name": "teams", "webhook_configs": Value::from_iter(hooks)},
            {"name": "pager", "webhook_configs": [{"url": format!("http://{}/", pager.address())}]},
        ],
    });
    let directory = campana_tests::tempdir();
    let launcher = Launcher::new(executable, &directory).config(&config.to_string());
    let program = launcher.script(&format!("ulimit -n {FILES}; exec \"$@\"")).start();
    post(&program, &["storm"]);
    let held = Vec::from_iter(gateway.incoming().take(FILES / 3));
    post(&program, &["page"]);
    let end = Instant::now() + TIMEOUT;
    while pager.received().is_empty() {
        assert!(Instant::now() < end, "{} requests hang: {:#?}", held.len(), program.log());
        thread::sleep(Duration::from_millis(50));
    }
    let log = program.log();
    assert!(!log.iter().any(|line| line.contains("too many open files")), "{log:#?}");
}
