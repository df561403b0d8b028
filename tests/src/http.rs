//! A minimal HTTP client for tests, with one request per connection.

use std::{
    io::{self, Read, Write},
    net::{SocketAddr, TcpStream},
    time::Duration,
};

/// The timeout for connecting, writing and reading.
const TIMEOUT: Duration = Duration::from_secs(20);

/// An HTTP response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    /// The status code.
    pub status: u16,
    /// The head: status line and headers.
    pub head: String,
    /// The body, with any chunks joined.
    pub body: Vec<u8>,
}

impl Response {
    /// Returns the body as text.
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    /// Returns the value of a header.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().skip(1).find_map(|line| {
            let (key, value) = line.split_once(':')?;
            key.eq_ignore_ascii_case(name).then_some(value.trim())
        })
    }
}

/// Makes one request; a body is sent as JSON.
///
/// # Errors
/// If the connection fails or the response is not HTTP.
pub fn request(to: SocketAddr, method: &str, path: &str, body: &[u8]) -> io::Result<Response> {
    let mut text = format!("{method} {path} HTTP/1.1\r\nHost: {to}\r\nConnection: close\r\n");
    if !body.is_empty() || method == "POST" {
        text += &format!("Content-Type: application/json\r\nContent-Length: {}\r\n", body.len());
    }
    let mut bytes = (text + "\r\n").into_bytes();
    bytes.extend_from_slice(body);
    raw(to, &bytes)
}

/// Sends raw bytes and reads one response.
///
/// # Errors
/// As [`request`].
pub fn raw(to: SocketAddr, bytes: &[u8]) -> io::Result<Response> {
    let mut stream = TcpStream::connect_timeout(&to, TIMEOUT)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.set_write_timeout(Some(TIMEOUT))?;
    round_trip(&mut stream, bytes)
}

/// Sends bytes over an open connection and reads one response, until EOF.
///
/// # Errors
/// As [`request`].
pub fn round_trip(stream: &mut (impl Read + Write), bytes: &[u8]) -> io::Result<Response> {
    // A server may respond and close before it has read the whole request. That response is valid.
    let written = stream.write_all(bytes).and_then(|()| stream.flush());
    let mut all = Vec::new();
    match (stream.read_to_end(&mut all), written) {
        (Err(error), _) if all.is_empty() => return Err(error),
        (_, Err(error)) if all.is_empty() => return Err(error),
        _ => {}
    }
    parse(&all)
}

fn parse(all: &[u8]) -> io::Result<Response> {
    let bad = || {
        let text = String::from_utf8_lossy(&all[..all.len().min(200)]).into_owned();
        io::Error::new(io::ErrorKind::InvalidData, format!("not an HTTP response: {text:?}"))
    };
    let end = all.windows(4).position(|four| four == b"\r\n\r\n").ok_or_else(bad)?;
    let head = String::from_utf8_lossy(&all[..end]).into_owned();
    let status = head.split(' ').nth(1).and_then(|code| code.parse().ok()).ok_or_else(bad)?;
    let mut response = Response { status, head, body: all[end + 4..].to_vec() };
    if response.header("transfer-encoding") == Some("chunked") {
        response.body = dechunk(&response.body).ok_or_else(bad)?;
    }
    Ok(response)
}

fn dechunk(mut rest: &[u8]) -> Option<Vec<u8>> {
    let mut body = Vec::new();
    loop {
        let end = rest.windows(2).position(|two| two == b"\r\n")?;
        let size = std::str::from_utf8(&rest[..end]).ok()?;
        let size = usize::from_str_radix(size.split(';').next()?.trim(), 16).ok()?;
        rest = &rest[end + 2..];
        if size == 0 {
            return Some(body);
        }
        body.extend_from_slice(rest.get(..size)?);
        rest = rest.get(size + 2..)?;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chunks_are_joined() {
        let response = parse(
            b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n2;x=y\r\nde\r\n0\r\n\r\n",
        );
        let response = response.expect("a valid response");
        assert_eq!((response.status, response.text().as_str()), (200, "abcde"));
        assert!(parse(b"nonsense").is_err());
    }
}
