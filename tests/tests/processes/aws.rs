//! The `AWS_*` variables of a server's environment reach the SNS integration.
//!
//! One mock on loopback serves as instance metadata, container credentials and SNS endpoint.

use std::{
    fs,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{TcpListener, TcpStream},
    path::Path,
    thread,
    time::{Duration, Instant},
};

use campana_core::cli::ENVIRONMENT;
use campana_tests::drivers::{Launcher, Program};

campana_tests::on_both! {
    credentials_come_from_the_endpoint_that_the_environment_names,
}

/// The maximum wait on a loaded machine.
const TIMEOUT: Duration = Duration::from_secs(40);

const CONFIG: &str = "
route: {receiver: sns, group_wait: 0s}
receivers:
- name: sns
  sns_configs: [{api_url: 'MOCK/sns', topic_arn: 'arn:aws:sns:eu-a-1:1:t', sigv4: {region: eu-a-1}}]
";

const METADATA: (&str, &str) = ("AWS_EC2_METADATA_SERVICE_ENDPOINT", "MOCK");
const CONTAINER: (&str, &str) = ("AWS_CONTAINER_CREDENTIALS_FULL_URI", "MOCK/container");

fn credentials_come_from_the_endpoint_that_the_environment_names(executable: &Path) {
    let requests = Setup::start(executable, &[METADATA]).serve_until_published();
    assert!(requests[0].starts_with("put /latest/api/token "), "{requests:?}");
    assert!(requests[3].contains("credential=instance-key/"), "{requests:?}");

    for (variable, token) in [
        (("AWS_CONTAINER_AUTHORIZATION_TOKEN", "inline-token"), "inline-token"),
        (("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "token"), "file-token"),
    ] {
        let setup = Setup::start(executable, &[METADATA, CONTAINER, variable]);
        let requests = setup.serve_until_published();
        assert!(requests[0].starts_with("get /container "), "{requests:?}");
        assert!(requests[0].contains(&format!("authorization: {token}\r\n")), "{requests:?}");
        assert!(requests[1].contains("credential=container-key/"), "{requests:?}");
    }

    let setup = Setup::start(executable, &[METADATA, ("AWS_EC2_METADATA_DISABLED", "true")]);
    assert!(setup.server.wait_log("no AWS credentials", TIMEOUT), "{:?}", setup.server.log());
    assert!(setup.mock.accept().is_err(), "the disabled metadata endpoint was contacted");
}

/// A server with one firing alert, and the mock's socket.
struct Setup {
    server: Program,
    mock: TcpListener,
    _directory: tempfile::TempDir,
}

impl Setup {
    /// Starts a server with only these variables. `MOCK` in a value is replaced by the mock's URL.
    fn start(executable: &Path, variables: &[(&str, &str)]) -> Self {
        // Without its variables a server would fall back to the real metadata address.
        for (name, _) in variables {
            assert!(ENVIRONMENT.contains(name), "{name} is not passed to core");
        }
        let mock = TcpListener::bind("127.0.0.1:0").expect("a free port");
        mock.set_nonblocking(true).expect("a socket option");
        let url = format!("http://{}", mock.local_addr().expect("it is bound"));
        let directory = tempfile::tempdir().expect("a directory");
        fs::write(directory.path().join("token"), "file-token").expect("written");
        let mut launcher =
            Launcher::new(executable, &directory).config(&CONFIG.replace("MOCK", &url)).env_clear();
        for (name, value) in variables {
            launcher = launcher.env(name, value.replace("MOCK", &url));
        }
        // A regression must not make this test contact the host's metadata service.
        let server = launcher.flags(["--notify.deny-egress=metadata"]).start();
        let alerts = br#"[{"labels":{"alertname":"A"}}]"#;
        let response = server.request("POST", "/api/v2/alerts", alerts).expect("it responds");
        assert_eq!(response.status, 200);
        Self { server, mock, _directory: directory }
    }

    /// Responds to requests up to the SNS publication, and returns their heads in lower case.
    fn serve_until_published(&self) -> Vec<String> {
        let mut requests: Vec<String> = Vec::new();
        let deadline = Instant::now() + TIMEOUT;
        while !requests.last().is_some_and(|head| head.starts_with("post /sns ")) {
            assert!(Instant::now() < deadline, "{requests:?}\n{:#?}", self.server.log());
            match self.mock.accept() {
                Ok((stream, _)) => requests.push(respond(&stream)),
                Err(_) => thread::sleep(Duration::from_millis(5)),
            }
        }
        requests
    }
}

/// Responds to one request, and returns its head in lower case.
fn respond(mut stream: &TcpStream) -> String {
    stream.set_nonblocking(false).expect("a socket option");
    stream.set_read_timeout(Some(TIMEOUT)).expect("a socket option");
    let mut reader = BufReader::new(stream);
    let mut head = String::new();
    while reader.read_line(&mut head).expect("a request") > "\r\n".len() {}
    let head = head.to_ascii_lowercase();
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    reader.read_exact(&mut vec![0; length.unwrap_or(0)]).expect("a body");
    let credentials = |key: &str| {
        let rest = r#""SecretAccessKey":"s","Token":"t","Expiration":"2099-01-01T00:00:00Z""#;
        format!(r#"{{"AccessKeyId":"{key}",{rest}}}"#)
    };
    let body = match head.split(' ').nth(1).unwrap_or_default() {
        "/latest/api/token" => "session".into(),
        "/latest/meta-data/iam/security-credentials/" => "role".into(),
        "/latest/meta-data/iam/security-credentials/role" => credentials("instance-key"),
        "/container" => credentials("container-key"),
        "/sns" => "<PublishResponse><PublishResult/></PublishResponse>".into(),
        _ => panic!("unexpected request: {head}"),
    };
    let length = body.len();
    let response =
        format!("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{body}");
    stream.write_all(response.as_bytes()).expect("the server reads the response");
    head
}
