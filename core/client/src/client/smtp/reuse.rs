//! Submits several emails over one connection, which saves the handshakes and the login in a burst.
//!
//! A reused connection must never cost an email. The server may have closed it, or may limit the
//! emails per connection with any reply code. So only success counts on it: after anything else,
//! the runtime repeats the session on a new connection. The exception is an email whose content got
//! no reply. The server may have accepted it, so that is an error as on any other connection.
//!
//! That rule also makes pipelining (RFC 2920) simple: if the server offers it, `MAIL`, `RCPT` and
//! `DATA` are sent at once, and the content follows only if all of them succeed.

use alloc::vec::Vec;
use core::time::Duration;

use super::{Mail, Session, Stage, dot_stuffed};

/// Maximum emails on one SMTP connection; the next one opens a new connection. Changed
/// certificates and DNS records therefore take effect in a long burst too.
pub(crate) const SMTP_MAILS_PER_CONNECTION_MAX: usize = 100;

/// Maximum recipients for which SMTP commands are pipelined. The commands and their replies then
/// fit into the socket buffers, so that client and server cannot both block in a write.
const SMTP_PIPELINED_RECIPIENTS_MAX: usize = 10;

/// Timeout for the first reply on a reused SMTP connection, which may have been dropped silently.
/// The email is then sent on a new connection.
const SMTP_REUSE_WAIT: Duration = Duration::from_secs(2);

/// A session's part in the reuse of its connection.
#[derive(Default)]
pub(super) struct Reuse {
    /// Whether the runtime can keep the connection open.
    is_allowed: bool,
    /// The number of emails that the connection carried before this one.
    earlier_mails: usize,
    /// Whether the connection is reused and the server certainly has not accepted the email.
    is_repeatable: bool,
    /// Whether the session has finished without `QUIT`.
    is_open: bool,
    /// Whether the commands up to `DATA` are sent in one write.
    pub(super) is_pipelined: bool,
    /// The content as it is sent, in place of the email's. A reused connection sends it only once.
    pub(super) content: Option<Vec<u8>>,
}

impl Reuse {
    /// Returns how long to wait for the reply of a stage.
    pub(super) const fn timeout(&self, stage: &Stage) -> Duration {
        match stage {
            Stage::Mail if self.earlier_mails > 0 => SMTP_REUSE_WAIT,
            stage => stage.timeout(),
        }
    }

    /// Takes note of a reply, and returns whether to give up a reused connection because of it.
    pub(super) const fn gives_up(&mut self, stage: &Stage, code: u16) -> bool {
        if self.earlier_mails == 0 {
            return false;
        }
        match (stage, code) {
            (Stage::Mail, 250) | (Stage::Rcpt(_), 250..=259) | (Stage::Quit, _) => false,
            (Stage::Data, 354) | (Stage::Content, 250) => {
                self.is_repeatable = false;
                false
            }
            _ => {
                self.is_repeatable = true;
                true
            }
        }
    }
}

#[doc(hidden)]
impl Session {
    /// Lets the session finish without `QUIT` if the server accepts the email for all recipients.
    /// If it [is open](Self::is_open) then, the runtime must pass its connection to a
    /// [successor](Self::following), or [quit](Self::quit).
    pub const fn allow_reuse(&mut self) {
        self.reuse.is_allowed = true;
    }

    /// Returns whether the session has finished and its connection can carry another email.
    pub const fn is_open(&self) -> bool {
        self.reuse.is_open
    }

    /// Returns whether this session can use the connection of `previous`: it is open, and the
    /// server, the TLS settings and the credentials are the same.
    pub fn can_follow(&self, previous: &Self) -> bool {
        previous.is_open() && self.settings == previous.settings
    }

    /// Returns a copy of this unstarted session that runs on the connection of a session that it
    /// [can follow](Self::can_follow).
    #[must_use]
    pub fn following(&self, previous: Self) -> Self {
        let Mail { from, to, content } = &self.mail;
        let earlier_mails = previous.reuse.earlier_mails + 1;
        let is_pipelined = previous.extensions.pipelining
            && (1..=SMTP_PIPELINED_RECIPIENTS_MAX).contains(&to.len());
        let reuse = Reuse {
            is_allowed: true,
            earlier_mails,
            is_repeatable: true,
            is_open: false,
            is_pipelined,
            content: Some(dot_stuffed(content)),
        };
        let mail = Mail { from: from.clone(), to: to.clone(), content: Vec::new() };
        let mut session = Self {
            extensions: previous.extensions,
            is_secured: previous.is_secured,
            redactor: previous.redactor,
            is_follow_up: self.is_follow_up,
            reuse,
            ..Self::new(previous.settings, mail)
        };
        session.send_mail_from();
        session
    }

    /// Returns whether a session that has ended failed on a reused connection. Its result must then
    /// be discarded, and the original session run on a new connection.
    pub const fn needs_new_connection(&self) -> bool {
        self.reuse.is_repeatable
    }

    /// Continues an open session with `QUIT`. Its result does not change.
    pub fn quit(&mut self) {
        self.reuse.is_open = false;
        self.send("QUIT", Stage::Quit);
    }

    /// Ends the session after the server has accepted the email.
    pub(super) fn quit_or_keep_open(&mut self) {
        self.reuse.is_open = self.reuse.is_allowed
            && self.reuse.earlier_mails + 1 < SMTP_MAILS_PER_CONNECTION_MAX
            && self.refused.is_empty()
            && self.buffer.is_empty();
        if !self.reuse.is_open {
            self.quit();
        }
    }
}
