//! Email: both servers submit to a real mail server as Alertmanager does, and cope with mail
//! servers that reject, stall or disconnect.

mod accounts;

use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    net::{SocketAddr, TcpListener, TcpStream},
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    drivers::{Launcher, Program, python, tool},
    mail::decode,
    mock,
};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::pki::Pki;

campana_tests::on_both! {
    a_mail_is_submitted: "needs aiosmtpd",
    cc_and_bcc_are_recipients: "needs aiosmtpd",
    mails_match_those_of_alertmanager: "needs aiosmtpd and Alertmanager",
    starttls_and_plain: "needs aiosmtpd",
    starttls_is_required: "needs aiosmtpd",
    implicit_tls_and_login: "needs aiosmtpd",
    cram_md5: "needs aiosmtpd",
    xoauth2: "needs aiosmtpd",
    tokens_are_fetched: "needs aiosmtpd",
    untrusted_certificates_are_rejected: "needs aiosmtpd",
    wrong_passwords_are_explained: "needs aiosmtpd",
    refused_recipients_are_explained: "needs aiosmtpd",
    a_deferred_recipient_is_retried_alone: "needs aiosmtpd",
    a_stalled_mail_server_times_out,
    a_dropped_connection_is_retried_with_the_same_message_id,
    an_unanswered_quit_is_not_a_failure,
    a_mail_is_sent_although_its_template_fails,
}

const PASSWORD: &str = "s3cret-word";
/// The timeout for steps that should be quick.
const WAIT_MAX: Duration = Duration::from_secs(20);

/// An aiosmtpd mail server that records its mails.
pub(crate) struct Server {
    pub(crate) program: Program,
    directory: TempDir,
}

impl Server {
    /// Starts a mail server with the settings of `server.py`.
    pub(crate) fn start(mut how: Value) -> Self {
        let directory = campana_tests::tempdir();
        let at = |name: &str| directory.path().join(name);
        how["out"] = at("mails").to_str().into();
        if how.get("tls").is_some() && how.get("cert").is_none() {
            Pki(directory.path()).authority("cert");
            how["cert"] = at("cert.pem").to_str().into();
            how["key"] = at("cert.key").to_str().into();
        }
        let mut command = python("aiosmtpd", "processes/mail/server.py");
        command.arg(how.to_string());
        let program = Program::spawn(command, "listening").expect("the mail server starts");
        Self { program, directory }
    }

    fn mails(&self) -> Vec<Value> {
        let text = fs::read_to_string(self.directory.path().join("mails")).unwrap_or_default();
        // The last line may be incomplete.
        let whole = text.rsplit_once('\n').map_or("", |(whole, _)| whole);
        whole.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
    }

    #[track_caller]
    pub(crate) fn mail(&self, sender: &Program) -> Value {
        let got = wait(|| !self.mails().is_empty());
        assert!(got, "no mail:\n{}", [sender.log(), self.program.log()].concat().join("\n"));
        self.mails().remove(0)
    }

    /// Returns the email settings that connect to this server and trust its certificate.
    fn keys(&self) -> String {
        let ca = self.directory.path().join("cert.pem");
        let address = self.program.address();
        format!("smarthost: '{address}', tls_config: {{ca_file: '{}'}}", ca.display())
    }
}

fn wait(mut is_done: impl FnMut() -> bool) -> bool {
    let end = Instant::now() + WAIT_MAX;
    while Instant::now() < end {
        if is_done() {
            return true;
        }
        thread::sleep(Duration::from_millis(20));
    }
    false
}

/// A server that sends an email for one alert.
struct Sender {
    program: Program,
    _directory: TempDir,
}

impl Sender {
    /// Starts the server with these extra email settings, and posts an alert.
    fn start(executable: &Path, keys: &str) -> Self {
        let directory = campana_tests::tempdir();
        let text = format!(
            "route: {{receiver: mail, group_by: [alertname], group_wait: 0s, group_interval: 1s}}\n\
             receivers:\n- name: mail\n  email_configs:\n  - {{to: 'Team <a@b.test>, c@d.test', \
             from: am@b.test, {keys}}}\n"
        );
        let flags = ["--log.level=debug", "--web.external-url=http://am.test/"];
        let program = Launcher::new(executable, &directory).config(&text).flags(flags).start();
        let alert = json!([{
            "labels": {"alertname": "Löw", "instance": "a"},
            "annotations": {"summary": ".a line that begins with a dot\n.\nand ends with blanks  "},
        }]);
        let response = program.request("POST", "/api/v2/alerts", alert.to_string().as_bytes());
        assert_eq!(response.expect("a response").status, 200);
        Self { program, _directory: directory }
    }

    /// Waits for a line of the log, and checks that no secret is anywhere in the log.
    #[track_caller]
    fn wait_log(&self, text: &str) {
        let found = self.program.wait_log(text, WAIT_MAX);
        let log = self.program.log().join("\n");
        assert!(found, "no {text:?}:\n{log}");
        assert!(!log.contains(PASSWORD), "{log}");
    }
}

const ACCOUNT: &str = "auth_username: user, auth_password: s3cret-word, auth_secret: s3cret-word";
const TEXT: &str = "text: '{{ range .Alerts }}{{ .Annotations.summary }}{{ end }}'";

fn a_mail_is_submitted(executable: &Path) {
    let server = Server::start(json!({}));
    let keys =
        format!("smarthost: '{}', require_tls: false, hello: am.test", server.program.address());
    let sender = Sender::start(executable, &keys);
    let mail = server.mail(&sender.program);
    assert_eq!((&mail["hello"], &mail["from"]), (&json!("am.test"), &json!("am@b.test")));
    assert_eq!(mail["to"], json!(["a@b.test", "c@d.test"]));
    assert_eq!((&mail["tls"], &mail["auth"]), (&json!(false), &json!(null)));
}

fn cc_and_bcc_are_recipients(executable: &Path) {
    let server = Server::start(json!({}));
    let keys = format!(
        "smarthost: '{}', require_tls: false, headers: {{CC: 'Lead <lead@b.test>, c@d.test', \
         bcc: '{{{{ .Status }}}}@b.test, invalid'}}",
        server.program.address()
    );
    let sender = Sender::start(executable, &keys);
    let mail = server.mail(&sender.program);
    assert_eq!(mail["to"], json!(["a@b.test", "c@d.test", "firing@b.test", "lead@b.test"]));
    let content = mail["content"].as_str().expect("a string");
    assert!(content.starts_with("Cc: Lead <lead@b.test>, c@d.test\r\n"), "{content}");
    assert!(!content.contains("Bcc") && !content.contains("firing@"), "{content}");
    sender.wait_log("parse 'Bcc' addresses: missing '@'");
}

fn mails_match_those_of_alertmanager(executable: &Path) {
    let server = Server::start(json!({}));
    let alertmanager = tool("alertmanager");
    let keys = format!(
        "smarthost: '{}', require_tls: false, {TEXT}, headers: {{x-full: '{{{{ .Status }}}} ü'}}",
        server.program.address()
    );
    let senders = [&alertmanager, executable].map(|program| Sender::start(program, &keys));
    assert!(wait(|| server.mails().len() == 2), "{}", senders[1].program.log().join("\n"));
    let mut first = server.mails().remove(0);
    let mut second = server.mails().remove(1);
    for mail in [&mut first, &mut second] {
        mail["content"] = decode(mail["content"].as_str().expect("a string")).into();
    }
    assert_eq!(first, second);
    let content = first["content"].as_str().unwrap_or_default();
    assert!(content.contains("\n.a line that begins"), "{content}");
}

#[track_caller]
fn logs_in(executable: &Path, how: Value, keys: &str) {
    let server = Server::start(how.clone());
    let sender = Sender::start(executable, &format!("{}, {ACCOUNT}{keys}", server.keys()));
    let mail = server.mail(&sender.program);
    assert_eq!((&mail["tls"], &mail["auth"]), (&json!(how.get("tls").is_some()), &how["auth"]));
}

fn starttls_and_plain(executable: &Path) {
    logs_in(executable, json!({"tls": "starttls", "auth": "PLAIN"}), "");
}

fn implicit_tls_and_login(executable: &Path) {
    let how = json!({"tls": "implicit", "auth": "LOGIN"});
    logs_in(executable, how, ", force_implicit_tls: true");
}

fn cram_md5(executable: &Path) {
    let server = Server::start(json!({"auth": "CRAM-MD5"}));
    let keys = format!("smarthost: '{}', require_tls: false, {ACCOUNT}", server.program.address());
    let sender = Sender::start(executable, &keys);
    assert_eq!(server.mail(&sender.program)["auth"], "CRAM-MD5");
}

fn xoauth2(executable: &Path) {
    let how = json!({"tls": "starttls", "auth": "XOAUTH2"});
    logs_in(executable, how, ", auth_mechanism: XOAUTH2");
}

/// A token from an OAuth2 server authenticates to the mail server.
fn tokens_are_fetched(executable: &Path) {
    let token_server = mock::Server::start(mock::Tls::None, |_| {
        let body = json!({"access_token": PASSWORD, "expires_in": 3600});
        mock::response("200 OK", "Content-Type: application/json\r\n", &body.to_string())
    });
    let address = token_server.address();
    let server = Server::start(json!({"tls": "starttls", "auth": "XOAUTH2"}));
    let tokens = format!(
        "auth_username: user, auth_oauth2: {{client_id: i, client_secret: s, scopes: [smtp], \
         token_url: 'http://{address}/token'}}"
    );
    let sender = Sender::start(executable, &format!("{}, {tokens}", server.keys()));
    assert_eq!(server.mail(&sender.program)["auth"], "XOAUTH2");
    let forms: Vec<String> = token_server.received().into_iter().map(|it| it.body).collect();
    assert_eq!(forms, ["grant_type=client_credentials&scope=smtp"]);
}

fn starttls_is_required(executable: &Path) {
    let server = Server::start(json!({}));
    let keys = format!("smarthost: '{}'", server.program.address());
    let sender = Sender::start(executable, &keys);
    sender.wait_log("does not advertise the STARTTLS extension");
    assert!(server.mails().is_empty());
}

fn untrusted_certificates_are_rejected(executable: &Path) {
    let server = Server::start(json!({"tls": "starttls"}));
    let keys = format!("smarthost: '{}'", server.program.address());
    let sender = Sender::start(executable, &keys);
    sender.wait_log(&format!("send STARTTLS command: {}: tls: ", server.program.address()));
    assert!(server.mails().is_empty());
}

fn wrong_passwords_are_explained(executable: &Path) {
    let how = json!({"tls": "starttls", "auth": "PLAIN"});
    let server = Server::start(how);
    let keys = format!("{}, auth_username: user, auth_password: wr0ng-word", server.keys());
    let sender = Sender::start(executable, &keys);
    sender.wait_log("PLAIN auth: 535");
    assert!(!sender.program.log().join("\n").contains("wr0ng-word"));
}

fn refused_recipients_are_explained(executable: &Path) {
    let how = json!({"tls": "starttls", "auth": "PLAIN", "refuse": "c@d.test"});
    let server = Server::start(how);
    let sender = Sender::start(executable, &format!("{}, {ACCOUNT}", server.keys()));
    // The mail server echoes the password, which must be redacted.
    sender.wait_log("rejected a recipient: c@d.test: 550 5.1.1 no such user: <redacted>");
    assert_eq!(
        server.mail(&sender.program)["to"],
        json!(["a@b.test"]),
        "the valid recipient gets the mail"
    );
}

fn a_deferred_recipient_is_retried_alone(executable: &Path) {
    let server = Server::start(json!({"tls": "starttls", "defer": "c@d.test"}));
    let sender = Sender::start(executable, &server.keys());
    sender.wait_log("Notify success");
    // Two more flushes send nothing.
    thread::sleep(Duration::from_millis(2500));
    let recipients: Value = server.mails().into_iter().map(|mail| mail["to"].clone()).collect();
    assert_eq!(recipients, json!([["a@b.test"], ["c@d.test"]]));
}

/// A mock mail server with a scripted behaviour for each connection.
struct Script {
    address: SocketAddr,
    connections: Arc<AtomicUsize>,
    mails: Arc<std::sync::Mutex<Vec<String>>>,
}

/// How the mock handles a mail.
#[derive(Clone, Copy)]
enum MailAction {
    /// Accepts the mail.
    Accept,
    /// Accepts the mail, then stops responding.
    AcceptAndHang,
    /// Reads the whole mail, then closes the connection.
    Die,
    /// Reads the whole mail, and never responds.
    Hang,
}

impl Script {
    fn start(actions: &'static [MailAction]) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let script = Self {
            address: listener.local_addr().expect("it listens"),
            connections: Arc::default(),
            mails: Arc::default(),
        };
        let connections = script.connections.clone();
        let mails = script.mails.clone();
        thread::spawn(move || {
            let mut held = Vec::new();
            for stream in listener.incoming().map_while(Result::ok) {
                let number = connections.fetch_add(1, Relaxed);
                let action =
                    actions.get(number).or(actions.last()).copied().unwrap_or(MailAction::Accept);
                let (stream, mail) = serve(stream, action);
                mails.lock().expect("no panics").extend(mail);
                held.extend(stream);
            }
        });
        script
    }

    fn keys(&self) -> String {
        format!("smarthost: '{}', require_tls: false", self.address)
    }

    fn mails(&self) -> Vec<String> {
        self.mails.lock().expect("no panics").clone()
    }
}

/// Serves one connection. Returns the stream if it must stay open, and the mail.
fn serve(mut stream: TcpStream, action: MailAction) -> (Option<TcpStream>, Option<String>) {
    let mut lines = BufReader::new(stream.try_clone().expect("a descriptor"));
    let mut mail = None;
    // The next read detects a disconnected client.
    stream.write_all(b"220 mail.test\r\n").ok();
    let mut line = String::new();
    while lines.read_line(&mut line).is_ok_and(|count| count > 0) {
        let response = match line.split_whitespace().next().unwrap_or_default() {
            "DATA" => "354 go on\r\n",
            "QUIT" => return (None, mail),
            _ => "250 fine\r\n",
        };
        stream.write_all(response.as_bytes()).ok();
        if line.starts_with("DATA") {
            let mut content = String::new();
            while !content.ends_with("\r\n.\r\n") {
                if lines.read_line(&mut content).unwrap_or(0) == 0 {
                    return (None, mail);
                }
            }
            mail = Some(content);
            match action {
                MailAction::Accept => stream.write_all(b"250 taken\r\n").ok(),
                MailAction::AcceptAndHang => {
                    stream.write_all(b"250 taken\r\n").ok();
                    return (Some(stream), mail);
                }
                MailAction::Die => return (None, mail),
                MailAction::Hang => return (Some(stream), mail),
            };
        }
        line.clear();
    }
    (None, mail)
}

fn a_stalled_mail_server_times_out(executable: &Path) {
    let script = Script::start(&[MailAction::Hang, MailAction::Accept]);
    let sender = Sender::start(executable, &script.keys());
    sender.wait_log("context deadline exceeded");
    // The next flush retries the mail.
    assert!(wait(|| script.mails().len() >= 2), "{}", sender.program.log().join("\n"));
}

fn a_dropped_connection_is_retried_with_the_same_message_id(executable: &Path) {
    let script = Script::start(&[MailAction::Die, MailAction::Accept]);
    let sender = Sender::start(executable, &script.keys());
    sender.wait_log("delivery failure: EOF");
    assert!(wait(|| script.mails().len() == 2), "{}", sender.program.log().join("\n"));
    // Later flushes must not send the mail again.
    thread::sleep(Duration::from_secs(3));
    let id = |mail: &String| {
        let line = mail.lines().find(|line| line.starts_with("Message-Id: "));
        line.expect("an id").to_owned()
    };
    let ids: Vec<String> = script.mails().iter().map(id).collect();
    assert_eq!(ids.len(), 2);
    assert_eq!(ids[0], ids[1]);
}

fn an_unanswered_quit_is_not_a_failure(executable: &Path) {
    let script = Script::start(&[MailAction::AcceptAndHang]);
    let sender = Sender::start(executable, &script.keys());
    sender.wait_log("Notify success");
    thread::sleep(Duration::from_secs(2));
    assert_eq!(script.mails().len(), 1);
    assert_eq!(script.connections.load(Relaxed), 1);
}

fn a_mail_is_sent_although_its_template_fails(executable: &Path) {
    let script = Script::start(&[MailAction::Accept]);
    let broken = "{{ template \"nowhere\" . }}";
    let keys = format!("headers: {{Subject: '{broken}'}}, html: '{broken}', {}", script.keys());
    let sender = Sender::start(executable, &keys);
    sender.wait_log("Notify success");
    // The mock records the mail when the connection ends.
    assert!(wait(|| !script.mails().is_empty()));
    let mails = script.mails();
    let mail = decode(&mails[0]);
    for text in [
        "Subject: [FIRING:1] Löw: .a line",
        "\ntext/html\n",
        "[FIRING:1] Löw<br>\n",
        "- firing: Löw: .a line that begins with a dot . and ends with blanks<br>\n",
        "http://am.test/#/alerts?receiver=mail<br>\n",
        "(the template of html failed: no such template \"nowhere\")",
    ] {
        assert!(mail.contains(text), "no {text:?} in {mail}");
    }
}
