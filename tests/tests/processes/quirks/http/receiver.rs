//! An HTTP receiver that responds with a script.

use std::{
    io::{self, BufRead, BufReader, Read, Write},
    net::{TcpListener, TcpStream},
    sync::{Arc, Mutex},
    thread,
    time::Duration,
};

use campana_tests::mock::{self, Tls};
use rustls::{ServerConnection, StreamOwned};
use socket2::SockRef;

/// One step of a response.
#[derive(Clone, Debug)]
pub(super) enum Step {
    Send(String),
    Pause(Duration),
    /// Closes the connection, without TLS's `close_notify`.
    Close,
    Reset,
    /// Keeps the connection open, and ignores further requests.
    Stall,
}

/// What a client meets before it can send a request.
#[derive(Clone, Debug)]
pub(super) enum Transport {
    Plain,
    /// The response is sent before the request is read.
    Eager,
    Tls,
    /// A proxy that responds to `CONNECT` with this script, and then is the TLS server itself.
    Tunnel(Vec<Step>),
    /// TLS with HTTP/2, whose responses have this header, or with HTTP/1.1 and the script.
    Http2(&'static str, String),
    /// HTTP/2, which ends this many requests in this way before it responds to any.
    Http2Ending(StreamEnd, usize),
}

/// An end of an HTTP/2 request without a response.
#[derive(Clone, Copy, Debug)]
pub(super) enum StreamEnd {
    RefusedStream,
    /// A GOAWAY that excludes the request.
    GoAwayBefore,
    /// A GOAWAY that includes the request, after which the connection closes.
    GoAwayAfter,
    InternalError,
}

impl StreamEnd {
    fn frame(self, stream: u32) -> Vec<u8> {
        let go_away = |last: u32| frame(GOAWAY, 0, 0, &[last.to_be_bytes(), [0; 4]].concat());
        match self {
            Self::RefusedStream => frame(RST_STREAM, 0, stream, &7_u32.to_be_bytes()),
            Self::InternalError => frame(RST_STREAM, 0, stream, &2_u32.to_be_bytes()),
            Self::GoAwayBefore => go_away(0),
            Self::GoAwayAfter => go_away(stream),
        }
    }
}

/// A request as it arrived. The head of an HTTP/2 request is not decoded.
#[derive(Clone, Debug)]
pub(super) struct Request {
    pub(super) head: String,
    pub(super) body: String,
}

#[derive(Debug)]
pub(super) struct Receiver {
    pub(super) port: u16,
    transport: Transport,
    script: Vec<Step>,
    requests: Mutex<Vec<Request>>,
}

impl Receiver {
    pub(super) fn start(transport: Transport, script: Vec<Step>) -> Arc<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let port = listener.local_addr().expect("bound").port();
        let receiver = Arc::new(Self { port, transport, script, requests: Mutex::default() });
        let shared = receiver.clone();
        thread::spawn(move || {
            for socket in listener.incoming().map_while(Result::ok) {
                let receiver = shared.clone();
                thread::spawn(move || receiver.serve(&socket));
            }
        });
        receiver
    }

    pub(super) fn requests(&self) -> Vec<Request> {
        self.requests.lock().expect("no panic with the lock held").clone()
    }

    fn record(&self, head: String, body: &[u8]) {
        let request = Request { head, body: String::from_utf8_lossy(body).into_owned() };
        self.requests.lock().expect("no panic with the lock held").push(request);
    }

    fn serve(&self, mut socket: &TcpStream) -> io::Result<()> {
        socket.set_read_timeout(Some(Duration::from_secs(120)))?;
        socket.set_nodelay(true)?;
        let mut settings = Arc::unwrap_or_clone(mock::settings(Tls::Server).expect("TLS"));
        match &self.transport {
            Transport::Plain => return self.serve_http1(socket, socket),
            Transport::Eager => {
                play(&self.script, &mut socket.try_clone()?, socket)?;
                return self.read_request(&mut BufReader::new(socket));
            }
            Transport::Tls => {}
            Transport::Tunnel(script) => {
                read_head(&mut BufReader::new(&mut socket))?;
                play(script, &mut socket.try_clone()?, socket)?;
            }
            Transport::Http2(..) | Transport::Http2Ending(..) => {
                settings.alpn_protocols = vec!["h2".into(), "http/1.1".into()]
            }
        }
        let mut session = ServerConnection::new(Arc::new(settings)).map_err(io::Error::other)?;
        session.complete_io(&mut socket)?;
        let is_http2 = session.alpn_protocol() == Some(b"h2");
        let stream = StreamOwned::new(session, socket);
        match &self.transport {
            Transport::Http2(name, value) if is_http2 => self.serve_http2(stream, name, value),
            Transport::Http2Ending(..) => self.serve_http2(stream, "server", "mock"),
            _ => self.serve_http1(stream, socket),
        }
    }

    fn serve_http1(&self, stream: impl Read + Write, socket: &TcpStream) -> io::Result<()> {
        let mut stream = BufReader::new(stream);
        loop {
            self.read_request(&mut stream)?;
            play(&self.script, stream.get_mut(), socket)?;
        }
    }

    /// Reads a request as a shell script would: only `Content-Length` in this case has a body.
    fn read_request(&self, stream: &mut impl BufRead) -> io::Result<()> {
        let head = read_head(stream)?;
        let length = head.lines().find_map(|line| line.strip_prefix("Content-Length: "));
        let mut body = vec![0; length.map_or(0, |length| length.parse().expect("a number"))];
        stream.read_exact(&mut body)?;
        self.record(head, &body);
        Ok(())
    }

    fn serve_http2(
        &self,
        mut stream: impl Read + Write,
        name: &str,
        value: &str,
    ) -> io::Result<()> {
        const PREFACE_BYTES: usize = 24;
        const STATUS_200: u8 = 0x88;
        stream.read_exact(&mut [0; PREFACE_BYTES])?;
        stream.write_all(&frame(SETTINGS, 0, 0, &[]))?;
        let mut body = Vec::new();
        loop {
            let mut head = [0; 9];
            stream.read_exact(&mut head)?;
            let [a, b, c, kind, flags, id @ ..] = head;
            let mut payload = vec![0; u32::from_be_bytes([0, a, b, c]) as usize];
            stream.read_exact(&mut payload)?;
            if kind == SETTINGS && flags != ACK {
                stream.write_all(&frame(SETTINGS, ACK, 0, &[]))?;
            }
            if kind != DATA {
                continue;
            }
            body.extend(payload);
            if flags & END_STREAM != 0 {
                self.record(String::new(), &std::mem::take(&mut body));
                if let Transport::Http2Ending(end, count) = self.transport
                    && self.requests().len() <= count
                {
                    stream.write_all(&end.frame(u32::from_be_bytes(id)))?;
                    if matches!(end, StreamEnd::GoAwayAfter) {
                        return Ok(());
                    }
                    continue;
                }
                let block = [vec![STATUS_200, 0], literal(name), literal(value)].concat();
                stream.write_all(&response_frames(u32::from_be_bytes(id), &block))?;
            }
        }
    }
}

fn read_head(stream: &mut impl BufRead) -> io::Result<String> {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        if stream.read_line(&mut head)? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    Ok(head)
}

/// Plays a script. A step that ends the connection returns an error.
fn play(script: &[Step], stream: &mut (impl Read + Write), socket: &TcpStream) -> io::Result<()> {
    for step in script {
        match step {
            Step::Send(text) => {
                stream.write_all(text.as_bytes())?;
                stream.flush()?;
                continue;
            }
            Step::Pause(duration) => {
                thread::sleep(*duration);
                continue;
            }
            Step::Close => {}
            Step::Reset => SockRef::from(socket).set_linger(Some(Duration::ZERO))?,
            Step::Stall => drop(io::copy(stream, &mut io::sink())?),
        }
        return Err(io::ErrorKind::ConnectionAborted.into());
    }
    Ok(())
}

// The types and flags of HTTP/2 frames.
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const GOAWAY: u8 = 7;
const CONTINUATION: u8 = 9;
const END_STREAM: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = (payload.len() as u32).to_be_bytes();
    [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

/// Returns the frames of a response with this header block and the body `ok`.
fn response_frames(stream: u32, block: &[u8]) -> Vec<u8> {
    let fragments: Vec<_> = block.chunks(16_384).collect();
    let mut frames = Vec::new();
    for (index, fragment) in fragments.iter().enumerate() {
        let kind = if index == 0 { HEADERS } else { CONTINUATION };
        let flags = if index + 1 == fragments.len() { END_HEADERS } else { 0 };
        frames.extend(frame(kind, flags, stream, fragment));
    }
    frames.extend(frame(DATA, END_STREAM, stream, b"ok"));
    frames
}

/// Encodes a string as an HPACK literal without compression.
fn literal(text: &str) -> Vec<u8> {
    let mut bytes = vec![text.len().min(127) as u8];
    if let Some(mut rest) = text.len().checked_sub(127) {
        while rest >= 128 {
            bytes.push(rest as u8 | 128);
            rest >>= 7;
        }
        bytes.push(rest as u8);
    }
    bytes.extend(text.as_bytes());
    bytes
}
