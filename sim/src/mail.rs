//! A simulated SMTP server that accepts a message and replies with a configured code.

use campana_client::{HttpResponse, SendError, smtp::Session, stream_protocol::IoRequest};

/// The message that the server received, and the client's result.
pub(crate) struct Submission {
    /// The message as transmitted, with dot-stuffing.
    pub(crate) content: Vec<u8>,
    pub(crate) result: Result<HttpResponse, SendError>,
}

/// Runs an SMTP session against a server that replies to the message with `code`. STARTTLS is
/// negotiated, but nothing is encrypted.
pub(crate) fn submit(session: &mut Session, code: u16) -> Submission {
    let mut server = Server { code, reply: "220 mail.sim\r\n".into(), ..Server::default() };
    loop {
        match session.next() {
            IoRequest::Done(result) => return Submission { content: server.content, result },
            // If the server has no reply pending, the empty read closes the connection.
            IoRequest::Pack(bytes) => session.feed(&bytes),
            IoRequest::Read(_) => session.feed(std::mem::take(&mut server.reply).as_bytes()),
            IoRequest::StartTls => server.is_secured = true,
            IoRequest::Write(bytes) => server.receive(&bytes),
        }
    }
}

#[derive(Default)]
struct Server {
    code: u16,
    reply: String,
    is_secured: bool,
    is_in_mail: bool,
    content: Vec<u8>,
}

impl Server {
    fn receive(&mut self, bytes: &[u8]) {
        if self.is_in_mail {
            self.content = bytes.trim_suffix(b".\r\n").to_vec();
            self.is_in_mail = false;
            self.reply = format!("{} so be it\r\n", self.code);
            return;
        }
        let line = String::from_utf8_lossy(bytes);
        self.reply = match line.trim_end().split(' ').next().unwrap_or_default() {
            "EHLO" if self.is_secured => "250-mail.sim\r\n250 8BITMIME\r\n",
            "EHLO" => "250-mail.sim\r\n250-STARTTLS\r\n250 8BITMIME\r\n",
            "STARTTLS" => "220 go on\r\n",
            "MAIL" | "RCPT" => "250 fine\r\n",
            "DATA" => {
                self.is_in_mail = true;
                "354 go on\r\n"
            }
            "QUIT" => "221 bye\r\n",
            _ => "500 what\r\n",
        }
        .into();
    }
}
