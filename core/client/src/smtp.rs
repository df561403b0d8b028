//! A sans-IO SMTP client.
//!
//! A [`Session`] submits one email. The runtime connects, then performs each operation that
//! [`Session::next`] returns, until [`IoRequest::Done`]. It reports I/O errors with
//! [`Session::broken`]. Once the server has accepted the email, no later error fails the session.
//!
//! A temporary reply (4xx) about the sender, a recipient or the message is not a connection error:
//! the server works. The session's result is then an [`HttpResponse`] with that code as its status.
//! The same holds for a refused login, as 535, and for a message that is too large, as 552.
//!
//! Each email has its own connection, and commands are not pipelined. Some relays accept a second
//! email on a connection and then lose or repeat one, which no reply reveals.

mod auth;
pub(crate) mod reply;
#[cfg(test)]
mod tests;

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::{fmt, mem, time::Duration};

pub use self::auth::{Login, Mechanism};
use self::{
    auth::AuthExchange,
    reply::{Buffer, Reply, ReplyError},
};
pub use crate::stream_protocol::IoRequest;

use crate::{
    HttpResponse, SendError, SendErrorKind,
    http::TlsConfig,
    redactor::{ERROR_DETAIL_BYTES_MAX, Redactor, shorten},
    stream_protocol::StreamProtocol,
};

/// Timeout for the reply to an SMTP command: the minimum that RFC 5321 recommends. The
/// notification's own deadline usually expires first.
pub const SMTP_REPLY_WAIT: Duration = Duration::from_secs(300);

/// Timeout for a mail server to accept a message: the minimum that RFC 5321 recommends.
pub const SMTP_ACCEPT_WAIT: Duration = Duration::from_secs(600);

/// Timeout for the reply to `QUIT` after a message was accepted; the result does not depend on it.
pub const SMTP_QUIT_WAIT: Duration = Duration::from_secs(2);

/// The settings of an SMTP session.
#[derive(Clone, Debug, PartialEq)]
pub struct Settings {
    /// The server's name or address, without brackets.
    pub host: String,
    /// The port.
    pub port: u16,
    /// The host name to send in EHLO or HELO.
    pub hello: String,
    /// The TLS settings.
    pub tls: TlsConfig,
    /// When TLS starts.
    pub security: Security,
    /// The credentials; `None` skips authentication.
    pub login: Option<Login>,
}

/// When TLS begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Security {
    /// Immediately after connecting.
    Implicit,
    /// By STARTTLS, which the server has to offer.
    Required,
    /// Never.
    None,
}

/// The email that a session submits.
#[derive(Clone, Default)]
pub struct Mail {
    /// The sender's address.
    pub from: String,
    /// The recipients' addresses.
    pub to: Vec<String>,
    /// Headers and body, lines ending with CR LF.
    pub content: Vec<u8>,
}

/// An SMTP session that submits one email.
pub struct Session {
    settings: Settings,
    mail: Mail,
    state: State,
    buffer: Buffer,
    extensions: Extensions,
    is_secured: bool,
    redactor: Redactor,
    /// The recipients accepted since the last `MAIL`.
    accepted: Vec<String>,
    /// The recipients that were rejected or deferred.
    refused: Vec<Refused>,
    /// Whether other recipients got the mail in an earlier session.
    is_follow_up: bool,
    result: Option<Result<HttpResponse, SendError>>,
}

/// A recipient that the server rejected or deferred.
#[derive(Clone, Debug)]
struct Refused {
    address: String,
    code: u16,
    /// The server's reply.
    why: String,
}

/// The header of a session's result for each recipient who was rejected while others got the email:
/// the address and the reason.
pub const REFUSED: &str = "refused";

/// The header of a session's result for each recipient who was deferred with 4xx: the address, a
/// line feed, and the server's reply.
pub const TRY_LATER: &str = "try-later";

/// The status of a follow-up session whose recipients were all refused permanently. The server's
/// own code is not used, since 502 to 504 would be taken for an outage.
pub(crate) const ALL_REFUSED: u16 = 550;

/// The status of a session whose login the server has refused permanently, with any code.
pub const LOGIN_REFUSED: u16 = 535;

/// The status of a session whose message exceeds the server's maximum size (RFC 1870).
pub const TOO_LARGE: u16 = 552;

/// The reply codes for too many recipients in one transaction (RFC 5321, section 4.5.3.1.10).
const TOO_MANY_RECIPIENTS: [u16; 2] = [452, 552];

/// The I/O state of a session.
enum State {
    /// The connection is not established yet.
    Connecting,
    /// The TLS handshake is next.
    Upgrading,
    /// The TLS handshake is in progress.
    Handshaking,
    /// These bytes are to be written, after which a reply is expected.
    Writing(Vec<u8>, Stage),
    /// Waiting for a reply.
    Reading(Stage),
    Finished,
}

/// The protocol step that the server's next reply belongs to.
#[derive(Clone, Debug)]
enum Stage {
    Greeting,
    Ehlo,
    Helo,
    StartTls,
    Auth(AuthExchange),
    Mail,
    /// The recipient at this index.
    Rcpt(usize),
    Data,
    Content,
    Quit,
}

impl Stage {
    /// Returns the operation's name, which prefixes error messages.
    fn operation(&self) -> String {
        match self {
            Self::Greeting => "create SMTP client",
            Self::Ehlo | Self::Helo => "send EHLO command",
            Self::StartTls => "send STARTTLS command",
            Self::Auth(exchange) => return format!("{} auth", exchange.mechanism.as_str()),
            Self::Mail => "send MAIL command",
            Self::Rcpt(_) => "send RCPT command",
            Self::Data => "send DATA command",
            Self::Content => "delivery failure",
            Self::Quit => "send QUIT command",
        }
        .to_string()
    }

    /// Returns how long to wait for the reply.
    const fn timeout(&self) -> Duration {
        match self {
            Self::Content => SMTP_ACCEPT_WAIT,
            Self::Quit => SMTP_QUIT_WAIT,
            _ => SMTP_REPLY_WAIT,
        }
    }
}

/// The extensions that the server advertises.
#[derive(Clone, Debug, Default)]
struct Extensions {
    start_tls: bool,
    eight_bit: bool,
    utf8: bool,
    /// The mechanisms in the server's order; `None` without AUTH.
    auth: Option<Vec<String>>,
}

impl Extensions {
    /// Parses the reply to EHLO. Its first line is the server's name.
    fn read(reply: &Reply) -> Self {
        let mut extensions = Self::default();
        for line in reply.lines.iter().skip(1) {
            let (name, rest) = line.split_once(' ').unwrap_or((line, ""));
            match &*name.to_ascii_uppercase() {
                "STARTTLS" => extensions.start_tls = true,
                "8BITMIME" => extensions.eight_bit = true,
                "SMTPUTF8" => extensions.utf8 = true,
                "AUTH" => {
                    let words = rest.split_ascii_whitespace().map(str::to_ascii_uppercase);
                    extensions.auth = Some(words.collect());
                }
                _ => {}
            }
        }
        extensions
    }
}

impl Session {
    /// Creates a session that has not started.
    pub fn new(settings: Settings, mail: Mail) -> Self {
        let mut redactor = Redactor::default();
        if let Some(login) = &settings.login {
            login.hide(&mut redactor);
        }
        Self {
            settings,
            mail,
            state: State::Connecting,
            buffer: Buffer::default(),
            extensions: Extensions::default(),
            is_secured: false,
            redactor,
            accepted: Vec::new(),
            refused: Vec::new(),
            is_follow_up: false,
            result: None,
        }
    }

    /// Makes a session for the deferred recipients of a mail that others have received. A permanent
    /// refusal of these is reported like that of one recipient among several, not as an error.
    #[doc(hidden)]
    pub fn follow_up(settings: Settings, mail: Mail) -> Self {
        Self { is_follow_up: true, ..Self::new(settings, mail) }
    }

    /// Returns the server's name or address, and its port.
    pub fn place(&self) -> (&str, u16) {
        (&self.settings.host, self.settings.port)
    }

    /// Returns the host name that is sent in EHLO or HELO.
    pub fn hello(&self) -> &str {
        &self.settings.hello
    }

    /// Returns the TLS settings. The server name is always set.
    pub fn tls(&self) -> TlsConfig {
        let mut tls = self.settings.tls.clone();
        if tls.server_name.as_deref().is_none_or(str::is_empty) {
            tls.server_name = Some(self.settings.host.as_str().into());
        }
        tls
    }

    /// Returns the email to submit.
    pub const fn mail(&self) -> &Mail {
        &self.mail
    }

    /// Returns the next operation, once the previous one has completed. The first call signals that
    /// the connection is established.
    #[allow(clippy::should_implement_trait, reason = "it never ends with `None`")]
    pub fn next(&mut self) -> IoRequest {
        loop {
            match mem::replace(&mut self.state, State::Finished) {
                State::Connecting if self.settings.security == Security::Implicit => {
                    self.state = State::Upgrading;
                }
                State::Connecting => self.state = State::Reading(Stage::Greeting),
                State::Upgrading => {
                    self.state = State::Handshaking;
                    return IoRequest::StartTls;
                }
                State::Handshaking => {
                    self.is_secured = true;
                    match self.settings.security {
                        Security::Implicit => self.state = State::Reading(Stage::Greeting),
                        Security::Required | Security::None => self.greet(),
                    }
                }
                State::Writing(bytes, stage) => {
                    self.state = match stage {
                        // After a failure, do not wait for the reply to QUIT.
                        Stage::Quit
                            if !matches!(
                                self.result,
                                Some(Ok(HttpResponse { status: 250, .. }))
                            ) =>
                        {
                            State::Finished
                        }
                        stage => State::Reading(stage),
                    };
                    return IoRequest::Write(bytes);
                }
                State::Reading(stage) => match self.buffer.take() {
                    Ok(None) => {
                        let timeout = stage.timeout();
                        self.state = State::Reading(stage);
                        return IoRequest::Read(timeout);
                    }
                    Ok(Some(reply)) => self.on_reply(stage, &reply),
                    Err(ReplyError::MissingCode) if self.can_fall_back_to_helo(&stage) => {
                        self.buffer = Buffer::default();
                        self.send_helo();
                    }
                    Err(error) => self.end(&stage, &error.to_string()),
                },
                State::Finished => return IoRequest::Done(self.result()),
            }
        }
    }

    /// Handles bytes from the server. An empty slice means that the server closed the connection.
    pub fn feed(&mut self, bytes: &[u8]) {
        if bytes.is_empty() {
            let message = String::from("EOF: the server closed the connection");
            self.broken(&SendError { kind: SendErrorKind::Connection, message });
        } else {
            self.buffer.put(bytes);
        }
    }

    /// Reports that the last operation failed. The error message must not contain a credential.
    pub fn broken(&mut self, error: &SendError) {
        let operation = match mem::replace(&mut self.state, State::Finished) {
            State::Connecting => String::from("establish connection to server"),
            State::Upgrading | State::Handshaking
                if self.settings.security == Security::Implicit =>
            {
                String::from("establish TLS connection to server")
            }
            State::Upgrading | State::Handshaking => Stage::StartTls.operation(),
            State::Writing(_, stage) => stage.operation(),
            State::Reading(stage) => {
                let operation = stage.operation();
                // The server's last line counts even if its line break never came.
                self.buffer.put(b"\n");
                if let Ok(Some(reply)) = self.buffer.take() {
                    self.on_reply(stage, &reply);
                    self.state = State::Finished;
                }
                operation
            }
            State::Finished => return,
        };
        if self.result.is_none() {
            let message = format!("{operation}: {}", error.message);
            self.result = Some(Err(SendError { kind: error.kind, message }));
        }
    }

    /// Returns the result, once the session has finished or failed. The status is 250 if the server
    /// accepted the email for any recipient, 4xx if it deferred the email, 535 if it refused the
    /// login, and 552 if the email is too large.
    ///
    /// # Errors
    /// The reason why the email was not accepted, or why the outcome is unknown.
    pub fn result(&self) -> Result<HttpResponse, SendError> {
        let mut response = self.result.clone().unwrap_or_else(|| {
            let message = String::from("internal error: the session ended without a result");
            Err(SendError { kind: SendErrorKind::Connection, message })
        })?;
        let header = |it: &Refused| {
            if is_permanent(it.code) {
                (REFUSED.to_string(), format!("{}: {}", it.address, it.why))
            } else {
                (TRY_LATER.to_string(), format!("{}\n{}", it.address, it.why))
            }
        };
        response.headers = self.refused.iter().map(header).collect();
        Ok(response)
    }

    /// Handles a reply.
    fn on_reply(&mut self, stage: Stage, reply: &Reply) {
        let code = reply.code;
        // Nothing that followed the reply may be read as the reply to the next command. That
        // includes plaintext that was injected before a TLS handshake.
        let early_reply = self.buffer.discard_after(reply);
        let is_surplus_harmless = matches!(stage, Stage::StartTls | Stage::Content | Stage::Quit);
        if let Some(early_reply) = early_reply
            && !is_surplus_harmless
            && code < 400
        {
            let error = format!(
                "the server replies ahead of the commands, so it cannot confirm a delivery: \
                 {early_reply}"
            );
            return self.end(&stage, &error);
        }
        match stage {
            Stage::Greeting if code == 220 => self.greet(),
            Stage::Ehlo if code == 250 => {
                self.extensions = Extensions::read(reply);
                self.secure();
            }
            Stage::Ehlo if code != 421 && self.can_fall_back_to_helo(&stage) => self.send_helo(),
            Stage::Helo if code == 250 => self.secure(),
            Stage::StartTls if code == 220 => self.state = State::Upgrading,
            Stage::Auth(exchange) => self.on_auth_reply(exchange, reply),
            Stage::Mail if code == 250 => self.send_rcpt_to(0),
            // Each recipient gets a separate reply.
            Stage::Rcpt(number) if code != 421 => {
                let address = self.mail.to[number].clone();
                if code / 10 == 25 {
                    self.accepted.push(address);
                } else {
                    self.note_refusal(address, reply);
                }
                self.send_rcpt_to(number + 1);
            }
            Stage::Data if code == 354 => {
                self.state = State::Writing(dot_stuffed(&self.mail.content), Stage::Content);
            }
            Stage::Content if code == 250 => {
                let body = reply.text().into_bytes();
                self.result = Some(Ok(HttpResponse { status: code, headers: Vec::new(), body }));
                let accepted = mem::take(&mut self.accepted);
                self.refused.retain(|it| !accepted.contains(&it.address));
                let left = self.refused.iter().filter(|it| TOO_MANY_RECIPIENTS.contains(&it.code));
                let left: Vec<String> = left.map(|it| it.address.clone()).collect();
                if left.is_empty() {
                    self.send("QUIT", Stage::Quit);
                } else {
                    self.mail.to = left;
                    self.send_mail_from();
                }
            }
            Stage::Mail if code / 100 == 4 && code != 421 => {
                self.end_unaccepted(&stage, code, &format!("{code} {}", reply.text()));
            }
            Stage::Data | Stage::Content if code >= 400 && code != 421 => {
                for address in mem::take(&mut self.accepted) {
                    self.note_refusal(address, reply);
                }
                self.end_unaccepted(&stage, code, &format!("{code} {}", reply.text()));
            }
            // The email was accepted, whatever the reply to QUIT.
            Stage::Quit => {}
            stage => self.refuse(&stage, reply),
        }
    }

    fn greet(&mut self) {
        let hello = self.settings.hello.clone();
        self.send(&format!("EHLO {hello}"), Stage::Ehlo);
    }

    /// Returns whether `stage` is an EHLO that the server may not know. One that has offered
    /// STARTTLS does know it.
    fn can_fall_back_to_helo(&self, stage: &Stage) -> bool {
        let follows_start_tls = self.is_secured && self.settings.security == Security::Required;
        matches!(stage, Stage::Ehlo) && !follows_start_tls
    }

    fn send_helo(&mut self) {
        self.send(&format!("HELO {}", self.settings.hello), Stage::Helo);
    }

    /// Sends STARTTLS if it is required, and otherwise proceeds to authentication.
    fn secure(&mut self) {
        if self.settings.security != Security::Required || self.is_secured {
            return self.log_in();
        }
        if self.extensions.start_tls {
            return self.send("STARTTLS", Stage::StartTls);
        }
        let (host, port) = self.place();
        let error = format!(
            "'require_tls' is true (default) but \"{host}:{port}\" does not advertise the \
             STARTTLS extension"
        );
        self.fail(error);
    }

    fn log_in(&mut self) {
        let (Some(login), Some(offered)) = (&self.settings.login, &self.extensions.auth) else {
            return self.send_mail_from();
        };
        let mechanism = match login.choose(offered) {
            Ok(mechanism) => mechanism,
            Err(error) => return self.fail(format!("find auth mechanism: {error}")),
        };
        let is_private = self.is_secured || is_local(&self.settings.host);
        let begun = AuthExchange::begin(mechanism, login, is_private);
        match begun {
            Ok((exchange, command)) => self.send_secret(&command, exchange),
            Err(error) => self.fail(format!("{} auth: {error}", mechanism.as_str())),
        }
    }

    fn on_auth_reply(&mut self, mut exchange: AuthExchange, reply: &Reply) {
        match (reply.code, &self.settings.login) {
            (235, _) => self.send_mail_from(),
            (334, Some(login)) => match exchange.respond(&reply.text(), login) {
                Ok(response) => self.send_secret(&response, exchange),
                Err(error) => self.end(&Stage::Auth(exchange), error),
            },
            _ => self.refuse(&Stage::Auth(exchange), reply),
        }
    }

    fn send_mail_from(&mut self) {
        if !self.extensions.utf8 && self.mail.to.iter().any(|address| address.is_ascii()) {
            for address in self.mail.to.extract_if(.., |address| !address.is_ascii()) {
                let why = "the address needs SMTPUTF8, which the server does not advertise".into();
                self.refused.push(Refused { address, code: ALL_REFUSED, why });
            }
        }
        let mail = &self.mail;
        let non_ascii =
            [&mail.from].into_iter().chain(&mail.to).find(|address| !address.is_ascii());
        if let (false, Some(address)) = (self.extensions.utf8, non_ascii) {
            let error = format!(
                "send MAIL command: the address {address:?} needs the extension SMTPUTF8, which \
                 the server does not advertise"
            );
            // The error is specific to this message, and a retry would fail again.
            let error = SendError { kind: SendErrorKind::Invalid, message: error };
            self.result.get_or_insert(Err(error));
            return self.send("QUIT", Stage::Quit);
        }
        let eight_bit = if self.extensions.eight_bit { " BODY=8BITMIME" } else { "" };
        let utf8 = if self.extensions.utf8 { " SMTPUTF8" } else { "" };
        let line = ["MAIL FROM:<", &self.mail.from, ">", eight_bit, utf8].concat();
        self.send(&line, Stage::Mail);
    }

    fn send_rcpt_to(&mut self, number: usize) {
        match self.mail.to.get(number) {
            Some(to) => self.send(&format!("RCPT TO:<{to}>"), Stage::Rcpt(number)),
            None if self.accepted.is_empty() => self.refuse_all(),
            None => self.send("DATA", Stage::Data),
        }
    }

    fn note_refusal(&mut self, address: String, reply: &Reply) {
        let why = format!("{} {}", reply.code, reply.text());
        let why = shorten(self.redactor.hide(&why), ERROR_DETAIL_BYTES_MAX);
        self.refused.retain(|known| known.address != address);
        self.refused.push(Refused { address, code: reply.code, why });
    }

    /// Ends the session because no recipient was accepted.
    fn refuse_all(&mut self) {
        let mut reasons: Vec<&str> = self.refused.iter().map(|it| &*it.why).collect();
        reasons.dedup();
        let reasons = reasons.join("; ");
        let temporary = self.refused.iter().find(|it| !is_permanent(it.code));
        // A reply that is neither success nor 4xx nor 5xx counts as temporary.
        let code = temporary.map_or(ALL_REFUSED, |it| it.code.max(400));
        self.end_unaccepted(&Stage::Rcpt(0), code, &reasons);
    }

    /// Ends the session because a working server does not accept this mail.
    fn end_unaccepted(&mut self, stage: &Stage, code: u16, text: &str) {
        let error = self.error(&stage.operation(), text);
        let status = match code {
            _ if !is_permanent(code) => Some(code),
            _ if self.is_follow_up => Some(ALL_REFUSED),
            TOO_LARGE => Some(TOO_LARGE),
            _ => None,
        };
        let result = match status {
            Some(status) => {
                Ok(HttpResponse { status, headers: Vec::new(), body: error.message.into_bytes() })
            }
            None => Err(SendError { kind: SendErrorKind::Invalid, ..error }),
        };
        self.result.get_or_insert(result);
        self.send("QUIT", Stage::Quit);
    }

    fn send(&mut self, line: &str, stage: Stage) {
        if memchr::memchr3(b'\r', b'\n', 0, line.as_bytes()).is_some() {
            return self.fail(format!("{}: a line break in a command", stage.operation()));
        }
        self.state = State::Writing([line, "\r\n"].concat().into_bytes(), stage);
    }

    /// Sends a line with credentials, which are redacted from errors if the server echoes them.
    fn send_secret(&mut self, line: &str, exchange: AuthExchange) {
        let secret = match line.strip_prefix("AUTH ") {
            Some(rest) => rest.split_once(' ').map_or("", |(_, initial)| initial),
            None => line,
        };
        self.redactor.add(secret);
        self.send(line, Stage::Auth(exchange));
    }

    /// Ends the session because of an error reply.
    fn refuse(&mut self, stage: &Stage, reply: &Reply) {
        if self.result.is_none() {
            let text = format!("{} {}", reply.code, reply.text());
            let error = self.error(&stage.operation(), &text);
            self.result = Some(match stage {
                _ if !is_permanent(reply.code) => Err(error),
                Stage::Auth(_) => {
                    let body = error.message.into_bytes();
                    Ok(HttpResponse { status: LOGIN_REFUSED, headers: Vec::new(), body })
                }
                _ => Err(SendError { kind: SendErrorKind::Invalid, ..error }),
            });
        }
        // A server that replied 421 is closing the connection, so QUIT is not sent.
        if reply.code != 421 {
            self.send("QUIT", Stage::Quit);
        }
    }

    /// Ends the session because the server does not follow the protocol.
    fn end(&mut self, stage: &Stage, error: &str) {
        if self.result.is_none() {
            self.result = Some(Err(self.error(&stage.operation(), error)));
        }
    }

    /// Ends the session because of an error that the client detected.
    fn fail(&mut self, message: String) {
        self.result.get_or_insert(Err(SendError { kind: SendErrorKind::Connection, message }));
        self.send("QUIT", Stage::Quit);
    }

    /// Builds an error from text that may come from the server, redacted and truncated.
    fn error(&self, operation: &str, text: &str) -> SendError {
        let text = shorten(self.redactor.hide(text), ERROR_DETAIL_BYTES_MAX);
        SendError { kind: SendErrorKind::Connection, message: format!("{operation}: {text}") }
    }
}

/// Returns the content as sent after DATA: dot-stuffed, and terminated by a line with a single dot.
fn dot_stuffed(content: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(content.len() + content.len() / 64 + 5);
    let mut copied = 0;
    let after_line_feeds = memchr::memmem::find_iter(content, b"\n.").map(|at| at + 1);
    for dot in content.starts_with(b".").then_some(0).into_iter().chain(after_line_feeds) {
        out.extend_from_slice(&content[copied..dot]);
        out.push(b'.');
        copied = dot;
    }
    out.extend_from_slice(&content[copied..]);
    if !out.ends_with(b"\r\n") {
        out.extend_from_slice(b"\r\n");
    }
    out.extend_from_slice(b".\r\n");
    out
}

/// Returns whether a reply code is a permanent failure, which must not be retried.
const fn is_permanent(code: u16) -> bool {
    code >= 500
}

/// Returns whether a host is local, so that traffic to it cannot be intercepted.
fn is_local(host: &str) -> bool {
    matches!(host, "localhost" | "127.0.0.1" | "::1")
}

impl StreamProtocol for Session {
    fn place(&self) -> (&str, u16) {
        self.place()
    }

    fn tls(&self) -> TlsConfig {
        self.tls()
    }

    fn protocol(&self) -> Option<&'static [u8]> {
        None
    }

    fn next(&mut self) -> IoRequest {
        self.next()
    }

    fn feed(&mut self, bytes: &[u8]) {
        self.feed(bytes);
    }

    fn broken(&mut self, error: &SendError) {
        self.broken(error);
    }

    fn result(&self) -> Result<HttpResponse, SendError> {
        self.result()
    }
}

/// Omits the content, which is long, and the commands, which may contain credentials.
impl fmt::Debug for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (host, port) = self.place();
        f.debug_struct("Session")
            .field("host", &host)
            .field("port", &port)
            .field("mail", &self.mail)
            .field("result", &self.result)
            .finish_non_exhaustive()
    }
}

impl fmt::Debug for Mail {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Mail")
            .field("from", &self.from)
            .field("to", &self.to)
            .field("bytes", &self.content.len())
            .finish()
    }
}
