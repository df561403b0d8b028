//! What `campana` does after a failure of HTTP/2, which `campana-std` does not speak.

use std::{path::Path, slice};

use campana_tests::drivers::{Launcher, Program, built_program};
use serde_json::json;

use super::{
    Row, ok,
    receiver::{StreamEnd, Transport},
    send, wait_for,
};

/// Starts the server, and posts an alert for the receiver of a row.
fn notify(row: &Row, directory: &Path) -> Program {
    let config =
        json!({"route": {"receiver": row.name, "group_wait": "0s"}, "receivers": [row.config()]});
    let launcher = Launcher::new(&built_program("campana"), directory).config(&config.to_string());
    let program = launcher.flags(["--log.level=debug"]).start();
    let response = program.request("POST", "/api/v2/alerts", br#"[{"labels": {"a": "b"}}]"#);
    assert_eq!(response.expect("a response").status, 200);
    program
}

#[test]
fn an_unprocessed_request_is_repeated_once_within_its_attempt() {
    for (end, count, attempts) in [
        (StreamEnd::RefusedStream, 1, 1),
        (StreamEnd::GoAwayBefore, 1, 1),
        (StreamEnd::RefusedStream, 2, 2),
        (StreamEnd::GoAwayAfter, 1, 2),
        (StreamEnd::InternalError, 1, 2),
    ] {
        let row = Row::new("ending", Transport::Http2Ending(end, count), ok());
        let directory = campana_tests::tempdir();
        let success = notify(&row, directory.path()).wait_lines(&["Notify success"]).remove(0);
        assert!(success.contains(&format!("attempts={attempts} ")), "{end:?} {count}: {success}");
        assert_eq!(row.receiver.requests().len(), count + 1, "{end:?}");
    }
}

#[test]
fn the_fallback_to_http1_ends_with_its_first_failure() {
    let refusal = send("HTTP/1.1 502 No\r\nContent-Length: 0\r\n\r\n");
    let row = Row::new("refusing", Transport::Http2("connection", "close".into()), vec![refusal]);
    let directory = campana_tests::tempdir();
    let program = notify(&row, directory.path());
    wait_for(&program, slice::from_ref(&row), |row, _| row.receiver.requests().len() >= 3);
    let requests = row.receiver.requests();
    let is_http2 = requests[..3].iter().map(|request| request.head.is_empty());
    assert_eq!(Vec::from_iter(is_http2), [true, false, true]);
}
