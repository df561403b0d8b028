//! An HTTP client with one persistent connection. It uses as little CPU as possible, because it
//! shares the machine with the server being measured.

use std::{
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::{SocketAddr, TcpStream},
    time::{Duration, Instant},
};

/// The response timeout. Alertmanager can take more than 30 s to list the groups of `large`.
const TIMEOUT: Duration = Duration::from_secs(120);

/// A summary of a response whose body was fully read.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Response {
    /// The status code.
    pub(crate) status: u16,
    /// The time from the first byte of the request to the last byte of the response.
    pub(crate) took: Duration,
}

/// A connection.
#[derive(Debug)]
pub(crate) struct Client {
    stream: BufReader<TcpStream>,
    host: String,
    body: Vec<u8>,
}

impl Client {
    /// Opens a connection.
    ///
    /// # Errors
    /// If the connection fails.
    pub(crate) fn connect(to: SocketAddr) -> io::Result<Self> {
        let stream = TcpStream::connect(to)?;
        stream.set_nodelay(true)?;
        stream.set_write_timeout(Some(TIMEOUT))?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        let stream = BufReader::with_capacity(1 << 17, stream);
        Ok(Self { stream, host: to.to_string(), body: Vec::new() })
    }

    /// Makes a GET request.
    ///
    /// # Errors
    /// If the connection fails or the response is not HTTP.
    pub(crate) fn get(&mut self, path: &str) -> io::Result<Response> {
        self.send("GET", path, b"")
    }

    /// Makes a request that must succeed.
    ///
    /// # Errors
    /// As [`Self::get`], or if the status is not 200.
    pub(crate) fn request_ok(
        &mut self,
        method: &str,
        path: &str,
        body: &[u8],
    ) -> Result<Response, String> {
        let response = self.send(method, path, body).map_err(|e| format!("{path}: {e}"))?;
        if response.status != 200 {
            let text = String::from_utf8_lossy(&self.body);
            return Err(format!("{path} returned {}: {text}", response.status));
        }
        Ok(response)
    }

    /// Returns the body of the last response.
    pub(crate) fn body(&self) -> &[u8] {
        &self.body
    }

    fn send(&mut self, method: &str, path: &str, body: &[u8]) -> io::Result<Response> {
        let mut bytes = format!(
            "{method} {path} HTTP/1.1\r\nHost: {}\r\nContent-Type: application/json\r\n\
             Content-Length: {}\r\n\r\n",
            self.host,
            body.len()
        )
        .into_bytes();
        bytes.extend_from_slice(body);
        let began = Instant::now();
        self.stream.get_mut().write_all(&bytes)?;
        let status = self.read_response()?;
        Ok(Response { status, took: began.elapsed() })
    }

    fn read_response(&mut self) -> io::Result<u16> {
        let mut line = String::new();
        self.stream.read_line(&mut line)?;
        let bad = || io::Error::new(io::ErrorKind::InvalidData, "not an HTTP response");
        let status = line.split(' ').nth(1).and_then(|code| code.parse().ok()).ok_or_else(bad)?;
        let mut length = 0;
        let mut is_chunked = false;
        loop {
            line.clear();
            if self.stream.read_line(&mut line)? == 0 || line == "\r\n" {
                break;
            }
            line.make_ascii_lowercase();
            if let Some(value) = line.strip_prefix("content-length:") {
                length = value.trim().parse().map_err(|_| bad())?;
            }
            is_chunked |= line.starts_with("transfer-encoding:") && line.contains("chunked");
        }
        self.body.clear();
        if !is_chunked {
            self.read_body(length)?;
            return Ok(status);
        }
        loop {
            line.clear();
            self.stream.read_line(&mut line)?;
            let size = u64::from_str_radix(line.trim(), 16).map_err(|_| bad())?;
            self.read_body(size)?;
            self.stream.read_line(&mut line)?;
            if size == 0 {
                return Ok(status);
            }
        }
    }

    /// Appends to the body. Zeroing the space first would dominate an unoptimized build's time.
    fn read_body(&mut self, length: u64) -> io::Result<()> {
        let read = self.stream.by_ref().take(length).read_to_end(&mut self.body)?;
        if read as u64 == length { Ok(()) } else { Err(io::ErrorKind::UnexpectedEof.into()) }
    }
}
