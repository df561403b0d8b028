//! The `AWS_*` variables of a server's environment reach the SNS integration.
//!
//! One mock on loopback serves as instance metadata, container credentials and SNS endpoint.

use std::{
    fs,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use campana_config::settings::ENVIRONMENT;
use campana_tests::{
    drivers::{Launcher, Program},
    mock::{self, Received, Server, Tls},
};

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
    let requests = Setup::start(executable, &[METADATA]).wait_published();
    assert!(requests[0].line == "PUT /latest/api/token", "{requests:?}");
    assert!(is_signed_with(&requests[3], "instance-key"), "{requests:?}");

    for (variable, token) in [
        (("AWS_CONTAINER_AUTHORIZATION_TOKEN", "inline-token"), "inline-token"),
        (("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "token"), "file-token"),
    ] {
        let setup = Setup::start(executable, &[METADATA, CONTAINER, variable]);
        let requests = setup.wait_published();
        assert!(requests[0].line == "GET /container", "{requests:?}");
        assert_eq!(requests[0].header("authorization"), Some(token));
        assert!(is_signed_with(&requests[1], "container-key"), "{requests:?}");
    }

    let setup = Setup::start(executable, &[METADATA, ("AWS_EC2_METADATA_DISABLED", "true")]);
    assert!(setup.server.wait_log("no AWS credentials", TIMEOUT), "{:?}", setup.server.log());
    assert_eq!(setup.mock.connections(), 0, "the disabled metadata endpoint was contacted");
}

/// A server with one firing alert, and the mock.
struct Setup {
    server: Program,
    mock: Server,
    _directory: tempfile::TempDir,
}

impl Setup {
    /// Starts a server with only these variables. `MOCK` in a value is replaced by the mock's URL.
    fn start(executable: &Path, variables: &[(&str, &str)]) -> Self {
        // Without its variables a server would fall back to the real metadata address.
        for (name, _) in variables {
            assert!(ENVIRONMENT.contains(name), "{name} is not passed to core");
        }
        let mock = Server::start(Tls::None, respond);
        let url = format!("http://{}", mock.address());
        let directory = campana_tests::tempdir();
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

    /// Returns the requests up to the SNS publication.
    fn wait_published(&self) -> Vec<Received> {
        let deadline = Instant::now() + TIMEOUT;
        while self.mock.at("POST /sns").is_empty() {
            let requests = self.mock.received();
            assert!(Instant::now() < deadline, "{requests:?}\n{:#?}", self.server.log());
            thread::sleep(Duration::from_millis(20));
        }
        self.mock.received()
    }
}

fn is_signed_with(request: &Received, key: &str) -> bool {
    request.header("authorization").is_some_and(|it| it.contains(&format!("Credential={key}/")))
}

fn respond(request: &Received) -> String {
    let credentials = |key: &str| {
        let rest = r#""SecretAccessKey":"s","Token":"t","Expiration":"2099-01-01T00:00:00Z""#;
        format!(r#"{{"AccessKeyId":"{key}",{rest}}}"#)
    };
    let body = match request.line.split(' ').nth(1).unwrap_or_default() {
        "/latest/api/token" => "session".into(),
        "/latest/meta-data/iam/security-credentials/" => "role".into(),
        "/latest/meta-data/iam/security-credentials/role" => credentials("instance-key"),
        "/container" => credentials("container-key"),
        "/sns" => "<PublishResponse><PublishResult/></PublishResponse>".into(),
        _ => panic!("unexpected request: {request:?}"),
    };
    mock::response("200 OK", "", &body)
}
