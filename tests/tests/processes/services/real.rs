//! Matrix against a real Synapse, and ntfy against a real ntfy server. Both listen on loopback and
//! contact no other server. `.ci/setup` installs them.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::{Shutdown, SocketAddr, TcpListener, TcpStream},
    path::Path,
    process::{Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    cluster::free_address,
    drivers::{Program, built_program, tool},
    http,
};
use serde_json::{Value, json};

use super::{
    config, health, is_every_integration, large_group,
    replies::{acknowledgements, with_replies},
    resolved, small_group, start, wait_until,
};

const SERVERS: [&str; 2] = ["campana", "campana-std"];

/// Starts a server and waits until `path` responds with 200.
fn serve(command: Command, address: SocketAddr, path: &str) -> Program {
    let mut server = Program::spawn_at(command, Stdio::null(), address).expect("it starts");
    let end = Instant::now() + Duration::from_secs(300);
    while !http::request(address, "GET", path, b"").is_ok_and(|it| it.status == 200) {
        assert!(Instant::now() < end && !server.has_ended(), "{:#?}", server.log());
        thread::sleep(Duration::from_millis(200));
    }
    server
}

fn call(server: &Program, method: &str, path: &str, body: &Value) -> Value {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let response = http::request(server.address(), method, path, body.as_bytes());
    let response = response.expect("a response");
    assert_eq!(response.status, 200, "{path}: {}", response.text());
    serde_json::from_slice(&response.body).expect("JSON")
}

fn start_synapse(executable: &Path, directory: &Path) -> Program {
    let address = free_address();
    let unlimited = json!({"per_second": 1000, "burst_count": 1000});
    let settings = json!({
        "server_name": "localhost",
        "listeners": [{
            "port": address.port(), "bind_addresses": [address.ip().to_string()], "type": "http",
            "resources": [{"names": ["client"]}],
        }],
        "database": {"name": "sqlite3", "args": {"database": ":memory:"}},
        "signing_key": format!("ed25519 a {}", "A".repeat(43)),
        "macaroon_secret_key": "test",
        "report_stats": false,
        "trusted_key_servers": [],
        "federation_domain_whitelist": [],
        "federation_sender_instances": [],
        "enable_media_repo": false,
        "enable_registration": true,
        "enable_registration_without_verification": true,
        "bcrypt_rounds": 4,
        "rc_message": unlimited,
    });
    fs::write(directory.join("synapse.yml"), settings.to_string()).expect("it is writable");
    let mut command = Command::new(executable);
    command.current_dir(directory).args(["--config-path", "synapse.yml"]);
    serve(command, address, "/_matrix/client/versions")
}

/// Forwards connections to `upstream`. The first is closed as soon as the response begins, so
/// the server has the message and the client does not know it.
fn lose_first_response(upstream: SocketAddr) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("an address");
    let pipe = |from: &TcpStream, to: &TcpStream| {
        let (mut from, mut to) =
            (from.try_clone().expect("a copy"), to.try_clone().expect("a copy"));
        thread::spawn(move || std::io::copy(&mut from, &mut to).and_then(|_| to.flush()));
    };
    thread::spawn(move || {
        for (index, client) in listener.incoming().map_while(Result::ok).take(10).enumerate() {
            let mut server = TcpStream::connect(upstream).expect("Synapse listens");
            pipe(&client, &server);
            if index == 0 {
                server.read_exact(&mut [0]).expect("a response");
                client.shutdown(Shutdown::Both).expect("it is open");
            } else {
                pipe(&server, &client);
            }
        }
    });
    address
}

#[test]
#[ignore = "needs Synapse"]
fn synapse_stores_each_notification_once() {
    let executable = tool("synapse_homeserver");
    let directory = campana_tests::tempdir();
    let synapse = start_synapse(&executable, directory.path());
    let account = json!({"username": "bot", "password": "test", "auth": {"type": "m.login.dummy"}});
    let account = call(&synapse, "POST", "/_matrix/client/v3/register", &account);
    let token = account["access_token"].as_str().expect("a token");
    for name in SERVERS {
        let path = format!("/_matrix/client/v3/createRoom?access_token={token}");
        let room = call(&synapse, "POST", &path, &json!({}));
        let room = room["room_id"].as_str().expect("an ID");
        let messages = || {
            let path = format!("/_matrix/client/v3/rooms/{room}/messages?dir=f&limit=100");
            let page = call(&synapse, "GET", &format!("{path}&access_token={token}"), &Value::Null);
            let events = page["chunk"].as_array().expect("a list").iter();
            let events = events.filter(|event| event["type"] == "m.room.message");
            events.map(|event| event["content"].clone()).collect::<Vec<_>>()
        };
        let settings = |address: SocketAddr, room: &str| {
            let url = format!("http://{address}");
            let matrix = json!({"api_url": url, "access_token": token, "room_id": room});
            config(json!({"matrix_configs": [matrix]}), "1h")
        };
        let mut host = start(&built_program(name), &settings(synapse.address(), "!no:localhost"));
        host.post(&small_group());
        wait_until(&host, || is_every_integration(&host, "fails"));
        assert!(health(&host)[0].to_string().contains("M_FORBIDDEN"), "{:?}", health(&host));

        host.reload(&settings(lose_first_response(synapse.address()), room));
        wait_until(&host, || is_every_integration(&host, "works"));
        host.post(&resolved(small_group()));
        wait_until(&host, || messages().len() > 1);
        let [firing, resolved] = &messages()[..] else { panic!("{:#?}", messages()) };
        let text = |content: &Value, key: &str| content[key].as_str().expect("a string").to_owned();
        assert!(text(firing, "body").starts_with("[FIRING:1] DiskFull db00\n"), "{firing}");
        assert!(text(firing, "formatted_body").contains("&lt;img src=x&gt;"), "{firing}");
        assert!(text(resolved, "body").starts_with("[RESOLVED] DiskFull db00\n"), "{resolved}");

        host.post(&large_group());
        wait_until(&host, || messages().iter().any(|it| text(it, "body").contains("FIRING:25")));
    }
}

#[test]
#[ignore = "needs ntfy"]
fn ntfy_accepts_the_largest_messages() {
    let executable = tool("ntfy");
    let (directory, address) = (campana_tests::tempdir(), free_address());
    // Without `upstream-base-url` and Firebase, the server forwards nothing.
    let settings = json!({
        "listen-http": address.to_string(), "upstream-base-url": "", "auth-file": "users.db",
        "auth-default-access": "deny-all", "auth-access": ["*:open-*:rw"],
        "visitor-request-limit-burst": 10000,
    });
    fs::write(directory.path().join("ntfy.yml"), settings.to_string()).expect("it is writable");
    let mut command = Command::new(executable);
    command.env_clear().current_dir(directory.path()).args(["serve", "--config=ntfy.yml"]);
    let ntfy = serve(command, address, "/v1/health");
    for name in SERVERS {
        let messages = |topic: &str| {
            let path = format!("/open-{name}-{topic}/json?poll=1");
            let text = http::request(address, "GET", &path, b"").expect("a response").text();
            text.lines().map(|it| serde_json::from_str(it).expect("JSON")).collect::<Vec<Value>>()
        };
        // The last two reach the limit of the message and of the JSON body.
        let settings = |prefix: &str| {
            let topic = |topic: &str| format!("{prefix}-{name}-{topic}");
            let list = json!([
                {"api_url": ntfy.url(), "topic": topic("default")},
                {"api_url": ntfy.url(), "topic": topic("long"), "message": "x".repeat(5000)},
                {"api_url": ntfy.url(), "topic": topic("escaped"), "message": "<".repeat(3000)},
            ]);
            config(json!({"ntfy_configs": list}), "1h")
        };
        let mut host = start(&built_program(name), &settings("closed"));
        host.post(&large_group());
        wait_until(&host, || is_every_integration(&host, "fails"));
        assert!(health(&host)[0].to_string().contains("forbidden"), "{:?}", health(&host));

        host.reload(&settings("open"));
        wait_until(&host, || is_every_integration(&host, "works"));
        host.post(&resolved(large_group()));
        wait_until(&host, || messages("default").len() > 1);
        let [firing, resolved] = &messages("default")[..] else { panic!("more than two messages") };
        assert_eq!(firing["title"], "[FIRING:25] CRITICAL DiskFull db00");
        assert_eq!([&firing["priority"], &resolved["priority"]], [5, 2]);
        assert!(firing["message"].as_str().is_some_and(|it| it.contains("磁盘")), "{firing}");
        assert_eq!(firing["actions"][0]["action"], "view");
        let link = firing["actions"][0]["url"].as_str().expect("a link");
        assert!(link.contains("/a/") && link.contains("-25?t="), "{link}");
        assert!(resolved["actions"].is_null(), "{resolved}");
        assert_eq!(messages("long")[0]["message"].as_str().map(str::len), Some(4095));
    }
}

#[test]
#[ignore = "needs Synapse"]
fn a_reaction_in_synapse_acknowledges() {
    let directory = campana_tests::tempdir();
    let synapse = start_synapse(&tool("synapse_homeserver"), directory.path());
    let [bot, person] = ["bot", "dev"].map(|name| {
        let account =
            json!({"username": name, "password": "test", "auth": {"type": "m.login.dummy"}});
        let account = call(&synapse, "POST", "/_matrix/client/v3/register", &account);
        account["access_token"].as_str().expect("a token").to_owned()
    });
    let api = |token: &str, method, path: &str, body| {
        let path = format!("/_matrix/client/v3/{path}?dir=b&access_token={token}");
        call(&synapse, method, &path, &body)
    };
    for name in SERVERS {
        let room = api(&bot, "POST", "createRoom", json!({"preset": "public_chat"}));
        let room = room["room_id"].as_str().expect("an ID");
        api(&person, "POST", &format!("rooms/{room}/join"), json!({}));
        let last = || {
            api(&person, "GET", &format!("rooms/{room}/messages"), Value::Null)["chunk"][0].take()
        };
        let matrix = json!([{
            "api_url": synapse.url(), "access_token": bot, "room_id": room, "mention_all": true,
        }]);
        let host = start(&built_program(name), &with_replies("matrix_configs", matrix));
        host.post(&small_group());
        wait_until(&host, || last()["type"] == "m.room.message");
        let page = last()["event_id"].take();
        for (token, key) in [(&bot, "👀"), (&person, "✅\u{fe0f}")] {
            let relation = json!({"rel_type": "m.annotation", "event_id": page, "key": key});
            let path = format!("rooms/{room}/send/m.reaction/{name}");
            api(token, "PUT", &path, json!({"m.relates_to": relation}));
        }
        wait_until(&host, || last()["type"] == "m.room.message");
        assert_eq!(last()["content"]["body"], "@dev:localhost acknowledged DiskFull db00.");
        assert_eq!(last()["content"]["m.mentions"], json!({}));
        assert_eq!(acknowledgements(&host)[0]["createdBy"], "@dev:localhost");
    }
}
