//! The requests that campanactl sends, and its handling of misbehaving servers.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::TcpListener,
    thread,
};

use campana_tests::mock;

use super::{Ctl, Workdir};

/// Starts a server that serves one fixed response. Its thread returns the request head.
pub(super) fn serve_once(response: String) -> (String, thread::JoinHandle<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("bound"));
    let received = thread::spawn(move || {
        let (mut stream, _) = listener.accept().expect("a client");
        let mut head = Vec::new();
        let mut byte = [0];
        while !head.ends_with(b"\r\n\r\n") && stream.read(&mut byte).is_ok_and(|n| n == 1) {
            head.push(byte[0]);
        }
        stream.write_all(response.as_bytes()).ok();
        String::from_utf8_lossy(&head).into_owned()
    });
    (url, received)
}

#[test]
fn credentials_and_headers_are_sent() {
    let workdir = Workdir::new();
    let ask = |url: &str, more: &[&str]| {
        let (server, received) = serve_once(mock::response("200 OK", "", "[]"));
        let url = url.replace("SERVER", server.trim_start_matches("http://"));
        let url = format!("--alertmanager.url={url}");
        let result =
            workdir.ours(&[&[url.as_str(), "--no-version-check"], more, &["alert"]].concat());
        (result, received.join().expect("a response"))
    };
    let (result, head) = ask("http://me:p%40ss@SERVER/pre/fix/", &[]);
    assert_eq!((result.code, result.err.as_str()), (0, ""));
    assert!(head.starts_with("GET /pre/fix/api/v2/alerts?active=true&"), "{head}");
    assert!(head.to_lowercase().contains("authorization: basic bwu6cebzcw=="), "{head}");
    let path = workdir.directory.path().join("http.yml");
    fs::write(workdir.directory.path().join("token"), "t0ken\n")
        .expect("the directory is writable");
    fs::write(
        &path,
        "authorization: {credentials_file: token}\nhttp_headers: {X-Scope: {values: [a, ü]}}\n",
    )
    .expect("the directory is writable");
    let flag = format!("--http.config.file={}", path.display());
    let (result, head) = ask("http://SERVER", &[&flag]);
    assert_eq!((result.code, result.err.as_str()), (0, ""));
    let head = head.to_lowercase();
    assert!(head.contains("authorization: bearer t0ken\r\n"), "{head}");
    assert!(head.contains("x-scope: a\r\n") && head.contains("x-scope: ü\r\n"), "{head}");
    let refused = |text: &str, url: &str| {
        fs::write(&path, text).expect("the directory is writable");
        let url = format!("--alertmanager.url={url}");
        let result = workdir.ours(&[&url, &flag, "alert"]);
        assert_eq!(result.code, 1, "{result:?}");
        result.err
    };
    assert!(refused("", "http://a:b@127.0.0.1:1").contains("remove one"));
    assert!(refused("nonsense: 1", "http://127.0.0.1:1").contains("http.yml:1:1: field nonsense"));
    let missing = "tls_config: {ca_file: nowhere.pem}";
    assert!(refused(missing, "https://127.0.0.1:1").contains("nowhere.pem"));
}

#[test]
fn misbehaving_servers_are_reported() {
    let workdir = Workdir::new();
    let ask = |response: String, args: &[&str]| {
        let (url, received) = serve_once(response);
        let url = format!("--alertmanager.url={url}");
        let result = workdir.ours(&[&[url.as_str(), "--no-version-check"], args].concat());
        received.join().expect("a response");
        result
    };
    let page = "<!DOCTYPE html><title>Log in</title>";
    for (response, text) in [
        (mock::response("200 OK", "", page), "a proxy requires a login"),
        (
            mock::response("502 Bad Gateway", "", page),
            "[GET /alerts][502] the response is an HTML page",
        ),
        (
            mock::response("500 Oh", "", "{\"code\":500,\"message\":\"no\"}"),
            "[GET /alerts][500] no",
        ),
        (mock::response("401 Who", "", ""), "[401] the server requires authentication"),
        (mock::response("404 No", "", ""), "[404] not found"),
        (mock::response("200 OK", "", "{}"), "is not a valid Alertmanager API response"),
        (mock::response("200 OK", "", ""), "is not a valid Alertmanager API response"),
        ("HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n[".to_owned(), "Get \"http://127.0.0.1:"),
        ("SSH-2.0-x\r\n\r\n".to_owned(), "Get \"http://127.0.0.1:"),
        (String::new(), "Get \"http://127.0.0.1:"),
    ] {
        let result = ask(response.clone(), &["alert"]);
        assert!(result.code == 1 && result.out.is_empty(), "{response}: {result:?}");
        assert!(
            result.err.contains(text) && result.err.lines().count() == 1,
            "{response}: {result:?}"
        );
    }
    let date = "Date: Sun, 06 Nov 1994 08:49:37 GMT\r\n";
    let posted = mock::response("200 OK", date, "{\"silenceID\":\"an-id\"}");
    let args = ["silence", "add", "a=b", "-c", "x"];
    let result = ask(posted.clone(), &args);
    assert_eq!((result.code, result.out.as_str()), (0, "an-id\n"));
    assert_eq!(result.err, "");
    let (url, _) = serve_once(posted);
    let client = Ctl::new(&workdir.directory).server(&url).flag("--no-version-check");
    assert!(client.run_on_terminal(&args).contains("ahead of the server's"));
    let result = workdir.ours(&["--alertmanager.url=ftp://x", "alert"]);
    assert!(result.err.contains("only http and https"), "{result:?}");
}

#[test]
fn an_unresponsive_server_times_out() {
    let workdir = Workdir::new();
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("--alertmanager.url=http://{}", listener.local_addr().expect("bound"));
    let result = workdir.ours(&[&url, "--timeout=300ms", "alert"]);
    assert!(result.code == 1 && result.err.contains("context deadline exceeded"), "{result:?}");
}
