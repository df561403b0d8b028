//! A sans-IO client for one unary gRPC call on a dedicated connection.
//!
//! The runtime drives it as a [`StreamProtocol`]. The server's `grpc-status` is the result of the
//! call; the response message is discarded. A status that OTLP does not allow to retry is an error
//! of the kind [`SendErrorKind::Invalid`].

#[cfg(test)]
mod tests;

use alloc::{
    borrow::ToOwned as _,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::{mem, time::Duration};

use base64::{Engine as _, engine::general_purpose::STANDARD_NO_PAD};
use campana_base::url;

use crate::{
    HttpResponse, Secret, SendError, SendErrorKind,
    http::TlsConfig,
    http2::{self, Frame, PAYLOAD_MAX, WINDOW, WINDOW_MAX, flag, hpack, kind},
    redactor::{ERROR_DETAIL_BYTES_MAX, shorten},
    stream_protocol::{IoRequest, StreamProtocol},
};

/// Maximum bytes received during one gRPC call, whose response is empty on success; more aborts the
/// call.
pub const GRPC_RESPONSE_MAX: usize = 1 << 20;

/// Maximum header bytes of a gRPC response; more aborts the call.
pub const GRPC_HEADERS_MAX: usize = 32 << 10;

/// Read timeout of a gRPC call. The call's own deadline is shorter.
pub const GRPC_WAIT: Duration = Duration::from_secs(120);

/// The HTTP statuses after which OTLP asks for a retry, over HTTP and over gRPC.
pub const TEMPORARY_STATUSES: [u16; 4] = [429, 502, 503, 504];

/// The gRPC statuses after which OTLP asks for a retry.
const TEMPORARY_CODES: [&str; 6] =
    ["Canceled", "DeadlineExceeded", "Aborted", "OutOfRange", "Unavailable", "DataLoss"];

/// The HTTP/2 stream ID of the call.
const STREAM: u32 = 1;

/// The settings of a gRPC call.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The server's name or address, without brackets.
    pub host: String,
    /// The port.
    pub port: u16,
    /// Host and port as configured.
    pub authority: String,
    /// The TLS settings; `None` for plaintext.
    pub tls: Option<TlsConfig>,
    /// The method: `/package.Service/Method`.
    pub path: &'static str,
    /// Whether the message is compressed.
    pub gzip: bool,
    /// Custom headers, with names in lower case.
    pub headers: Vec<(Arc<str>, Secret)>,
}

/// A gRPC call in progress.
pub struct Call {
    settings: Settings,
    state: State,
    /// Received bytes that have not been parsed yet.
    received: Vec<u8>,
    /// The total number of bytes received.
    received_bytes: usize,
    /// Bytes waiting to be written.
    out: Vec<u8>,
    /// The request message. `begin` prepends the gRPC message header.
    message: Vec<u8>,
    sent: usize,
    /// The send windows of the connection and of the stream.
    windows: [i64; 2],
    /// The initial stream window from the server's SETTINGS.
    window: i64,
    payload_max: usize,
    decoder: hpack::Decoder,
    /// A header block that continues in the next frame, and whether it ends the stream.
    block: Option<(Vec<u8>, bool)>,
    has_settings: bool,
    status: Option<u16>,
    grpc_status: Option<u32>,
    grpc_message: String,
    /// Whether the details of the status say that the server can recover.
    has_retry_info: bool,
    result: Option<Result<HttpResponse, SendError>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// The connection is not established yet.
    Connecting,
    /// The TLS handshake is in progress.
    Handshaking,
    /// The message is being compressed.
    Compressing,
    Open,
    Finished,
}

impl Call {
    /// Creates a call that has not started.
    pub fn new(settings: Settings, message: Vec<u8>) -> Self {
        Self {
            settings,
            state: State::Connecting,
            received: Vec::new(),
            received_bytes: 0,
            out: Vec::new(),
            message,
            sent: 0,
            windows: [WINDOW; 2],
            window: WINDOW,
            payload_max: PAYLOAD_MAX,
            decoder: hpack::Decoder::default(),
            block: None,
            has_settings: false,
            status: None,
            grpc_status: None,
            grpc_message: String::new(),
            has_retry_info: false,
            result: None,
        }
    }

    /// Returns the request message, for inspection.
    pub fn message(&self) -> &[u8] {
        &self.message
    }

    /// Returns the settings of the call.
    pub const fn settings(&self) -> &Settings {
        &self.settings
    }

    fn fail(&mut self, message: String) {
        self.fail_as(SendErrorKind::Connection, message);
    }

    fn fail_as(&mut self, kind: SendErrorKind, message: String) {
        self.broken(&SendError { kind, message: shorten(message, ERROR_DETAIL_BYTES_MAX) });
    }

    /// Queues the preface, the SETTINGS and HEADERS frames, and as much of the message as flow
    /// control allows.
    fn begin(&mut self, compressed_flag: u8) {
        self.state = State::Open;
        let length = (self.message.len() as u32).to_be_bytes();
        self.message.splice(..0, [compressed_flag].into_iter().chain(length));
        self.out.extend_from_slice(http2::PREFACE);
        // Disable server push and limit the size of header lists.
        let mut settings = Vec::new();
        for (id, value) in [(2_u16, 0), (6, GRPC_HEADERS_MAX as u32)] {
            settings.extend_from_slice(&id.to_be_bytes());
            settings.extend_from_slice(&value.to_be_bytes());
        }
        http2::write(&mut self.out, kind::SETTINGS, 0, 0, &settings);
        let block = self.header_block();
        let mut fragments = block.chunks(PAYLOAD_MAX).peekable();
        let mut kind = kind::HEADERS;
        while let Some(chunk) = fragments.next() {
            let flags = if fragments.peek().is_none() { flag::END_HEADERS } else { 0 };
            http2::write(&mut self.out, kind, flags, STREAM, chunk);
            kind = kind::CONTINUATION;
        }
        self.send_message();
    }

    /// Returns the HPACK-encoded request headers.
    fn header_block(&self) -> Vec<u8> {
        let settings = &self.settings;
        let mut block = Vec::new();
        let scheme = if settings.tls.is_some() { "https" } else { "http" };
        for (name, value) in [
            (":method", "POST"),
            (":scheme", scheme),
            (":path", settings.path),
            (":authority", &settings.authority),
            ("te", "trailers"),
            ("content-type", "application/grpc"),
            ("user-agent", concat!("campana/", env!("CARGO_PKG_VERSION"))),
        ] {
            hpack::encode(&mut block, name, value);
        }
        if settings.gzip {
            hpack::encode(&mut block, "grpc-encoding", "gzip");
        }
        for (name, value) in &settings.headers {
            hpack::encode(&mut block, name, value.expose());
        }
        block
    }

    /// Queues as much of the message as the flow-control windows allow.
    fn send_message(&mut self) {
        while self.state == State::Open && self.sent < self.message.len() {
            let [connection, stream] = self.windows;
            let room = usize::try_from(connection.min(stream)).unwrap_or(0);
            let count = (self.message.len() - self.sent).min(room).min(self.payload_max);
            if count == 0 {
                return;
            }
            let chunk = &self.message[self.sent..self.sent + count];
            self.sent += count;
            let is_last = self.sent == self.message.len();
            let flags = if is_last { flag::END_STREAM } else { 0 };
            http2::write(&mut self.out, kind::DATA, flags, STREAM, chunk);
            self.windows = self.windows.map(|window| window - count as i64);
        }
    }

    /// Handles a received frame.
    fn on_frame(&mut self, frame: &Frame) -> Result<(), &'static str> {
        if !self.has_settings && (frame.kind != kind::SETTINGS || frame.has(flag::ACK)) {
            return Err("the first frame is not SETTINGS");
        }
        if self.block.is_some() && (frame.kind, frame.stream) != (kind::CONTINUATION, STREAM) {
            return Err("incomplete header block");
        }
        let is_ours = frame.stream == STREAM;
        match frame.kind {
            kind::SETTINGS if frame.stream == 0 => self.on_settings(frame),
            kind::PING if frame.stream == 0 && frame.payload.len() == 8 => {
                if !frame.has(flag::ACK) {
                    http2::write(&mut self.out, kind::PING, flag::ACK, 0, &frame.payload);
                }
                Ok(())
            }
            kind::WINDOW_UPDATE if frame.stream == 0 || is_ours => self.on_window_update(frame),
            kind::DATA if is_ours => self.on_data(frame),
            kind::HEADERS if is_ours => {
                let content = frame.content().ok_or("too much padding")?;
                self.on_header_block(content.to_vec(), frame.has(flag::END_STREAM), frame)
            }
            kind::CONTINUATION => {
                let (mut block, is_last) =
                    self.block.take().ok_or("CONTINUATION frame without HEADERS")?;
                block.extend_from_slice(&frame.payload);
                self.on_header_block(block, is_last, frame)
            }
            kind::RST_STREAM if is_ours => {
                let code = frame.number().ok_or("a frame is too short")?;
                self.fail(format!("the server reset the stream (error {code})"));
                Ok(())
            }
            kind::GOAWAY if frame.stream == 0 => {
                let last = frame.number().ok_or("a frame is too short")? & 0x7fff_ffff;
                if last < STREAM {
                    self.fail("the server sent GOAWAY".to_owned());
                }
                Ok(())
            }
            kind::SETTINGS
            | kind::PING
            | kind::WINDOW_UPDATE
            | kind::DATA
            | kind::HEADERS
            | kind::RST_STREAM
            | kind::GOAWAY
            | kind::PUSH_PROMISE => Err("unexpected frame"),
            _ => Ok(()),
        }
    }

    fn on_settings(&mut self, frame: &Frame) -> Result<(), &'static str> {
        if frame.has(flag::ACK) {
            return if frame.payload.is_empty() {
                Ok(())
            } else {
                Err("invalid SETTINGS acknowledgement")
            };
        }
        self.has_settings = true;
        let (settings, []) = frame.payload.as_chunks::<6>() else {
            return Err("invalid SETTINGS frame length");
        };
        for &[a, b, c, d, e, f] in settings {
            let value = u32::from_be_bytes([c, d, e, f]);
            match u16::from_be_bytes([a, b]) {
                4 => {
                    let window = i64::from(value);
                    if window > WINDOW_MAX {
                        return Err("flow-control window too large");
                    }
                    self.windows[1] += window - self.window;
                    self.window = window;
                }
                5 if !(16_384..1 << 24).contains(&value) => {
                    return Err("invalid maximum frame size");
                }
                // Larger frames would gain nothing.
                _ => {}
            }
        }
        http2::write(&mut self.out, kind::SETTINGS, flag::ACK, 0, &[]);
        Ok(())
    }

    fn on_window_update(&mut self, frame: &Frame) -> Result<(), &'static str> {
        let more = frame.number().ok_or("a frame is too short")? & 0x7fff_ffff;
        let window = &mut self.windows[usize::from(frame.stream == STREAM)];
        *window += i64::from(more);
        if more > 0 && *window <= WINDOW_MAX { Ok(()) } else { Err("invalid WINDOW_UPDATE") }
    }

    /// Discards response data and replenishes the receive windows.
    fn on_data(&mut self, frame: &Frame) -> Result<(), &'static str> {
        frame.content().ok_or("too much padding")?;
        if self.status.is_none() {
            return Err("DATA frame before HEADERS");
        }
        if frame.has(flag::END_STREAM) {
            self.end();
        } else if let Ok(count @ 1..) = u32::try_from(frame.payload.len()) {
            for stream in [0, STREAM] {
                let count = count.to_be_bytes();
                http2::write(&mut self.out, kind::WINDOW_UPDATE, 0, stream, &count);
            }
        }
        Ok(())
    }

    fn on_header_block(
        &mut self,
        block: Vec<u8>,
        is_last: bool,
        frame: &Frame,
    ) -> Result<(), &'static str> {
        if block.len() > GRPC_HEADERS_MAX {
            return Err("header block too large");
        }
        if !frame.has(flag::END_HEADERS) {
            self.block = Some((block, is_last));
            return Ok(());
        }
        let fields =
            self.decoder.decode(&block, GRPC_HEADERS_MAX).ok_or("malformed header block")?;
        let is_first = self.status.is_none();
        for (name, value) in &fields {
            let text = core::str::from_utf8(value).unwrap_or_default();
            match &**name {
                b":status" if is_first => self.status = text.parse().ok(),
                b"grpc-status" => self.grpc_status = text.parse().ok(),
                b"grpc-message" => self.grpc_message = url::decode(value),
                b"grpc-status-details-bin" => self.has_retry_info = has_retry_info(text),
                _ => {}
            }
        }
        match self.status {
            None => return Err("missing :status header"),
            // An informational response; the final one follows.
            Some(100..200) => self.status = None,
            Some(_) => {}
        }
        if is_last {
            self.end();
        }
        Ok(())
    }

    /// Finishes the call with the status from the server.
    fn end(&mut self) {
        let status = self.status.unwrap_or_default();
        let error = match self.grpc_status {
            _ if status != 200 => format!("unexpected status code {status}"),
            Some(0) => {
                self.result = Some(Ok(HttpResponse { status, ..HttpResponse::default() }));
                self.state = State::Finished;
                return;
            }
            None => "the response has no grpc-status".to_owned(),
            Some(code) => {
                let name = usize::try_from(code).ok().and_then(|code| CODES.get(code));
                let name = name.map_or_else(|| code.to_string(), |name| (*name).to_owned());
                format!("rpc error: code = {name} desc = {}", self.grpc_message)
            }
        };
        let is_temporary = match self.grpc_status.and_then(|code| CODES.get(code as usize)) {
            _ if status != 200 => TEMPORARY_STATUSES.contains(&status),
            Some(&"ResourceExhausted") => self.has_retry_info,
            name => name.is_some_and(|name| TEMPORARY_CODES.contains(name)),
        };
        let kind = if is_temporary { SendErrorKind::Connection } else { SendErrorKind::Invalid };
        self.fail_as(kind, error);
    }
}

/// Returns whether the encoded details of a status have a `RetryInfo`.
fn has_retry_info(details: &str) -> bool {
    let details = STANDARD_NO_PAD.decode(details.trim_end_matches('=')).unwrap_or_default();
    memchr::memmem::find(&details, b"/google.rpc.RetryInfo").is_some()
}

impl StreamProtocol for Call {
    fn place(&self) -> (&str, u16) {
        (&self.settings.host, self.settings.port)
    }

    fn tls(&self) -> TlsConfig {
        let mut tls = self.settings.tls.clone().unwrap_or_default();
        if tls.server_name.as_deref().is_none_or(str::is_empty) {
            tls.server_name = Some(self.settings.host.as_str().into());
        }
        tls
    }

    fn protocol(&self) -> Option<&'static [u8]> {
        Some(b"h2")
    }

    fn next(&mut self) -> IoRequest {
        match self.state {
            State::Connecting if self.settings.tls.is_some() => {
                self.state = State::Handshaking;
                return IoRequest::StartTls;
            }
            State::Connecting | State::Handshaking if self.settings.gzip => {
                self.state = State::Compressing;
                return IoRequest::Pack(mem::take(&mut self.message));
            }
            State::Connecting | State::Handshaking => self.begin(0),
            State::Compressing | State::Open => {}
            State::Finished => return IoRequest::Done(self.result()),
        }
        if self.out.is_empty() {
            IoRequest::Read(GRPC_WAIT)
        } else {
            IoRequest::Write(mem::take(&mut self.out))
        }
    }

    fn feed(&mut self, bytes: &[u8]) {
        match self.state {
            State::Compressing => {
                self.message = bytes.to_vec();
                return self.begin(1);
            }
            State::Open => {}
            State::Connecting | State::Handshaking | State::Finished => return,
        }
        if bytes.is_empty() {
            return self.fail("EOF: the server closed the connection".to_owned());
        }
        self.received_bytes += bytes.len();
        if self.received_bytes > GRPC_RESPONSE_MAX {
            return self.fail("the response is too large".to_owned());
        }
        self.received.extend_from_slice(bytes);
        while self.state == State::Open {
            let received = match Frame::take(&mut self.received) {
                Ok(None) => break,
                Ok(Some(frame)) => self.on_frame(&frame),
                Err(error) => Err(error),
            };
            if let Err(error) = received {
                self.fail(if self.has_settings {
                    format!("http2: {error}")
                } else {
                    "the server does not support HTTP/2".to_owned()
                });
            }
        }
        self.send_message();
    }

    fn broken(&mut self, error: &SendError) {
        self.state = State::Finished;
        self.result.get_or_insert_with(|| Err(error.clone()));
    }

    fn result(&self) -> Result<HttpResponse, SendError> {
        self.result.clone().unwrap_or_else(|| {
            let message = "internal error: the call ended without a result".to_owned();
            Err(SendError { kind: SendErrorKind::Connection, message })
        })
    }
}

/// The names of the `grpc-status` codes.
const CODES: [&str; 17] = [
    "OK",
    "Canceled",
    "Unknown",
    "InvalidArgument",
    "DeadlineExceeded",
    "NotFound",
    "AlreadyExists",
    "PermissionDenied",
    "ResourceExhausted",
    "FailedPrecondition",
    "Aborted",
    "OutOfRange",
    "Unimplemented",
    "Internal",
    "Unavailable",
    "DataLoss",
    "Unauthenticated",
];

impl core::fmt::Debug for Call {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Call")
            .field("settings", &self.settings)
            .field("state", &self.state)
            .finish()
    }
}
