//! An HTTP client with one persistent connection. It uses as little CPU as possible, because it
//! shares the machine with the server being measured.

use std::{
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::{SocketAddr, TcpStream},
    thread,
    time::{Duration, Instant},
};

/// The response timeout. Alertmanager needs minutes for some requests.
const TIMEOUT: Duration = Duration::from_secs(900);

/// A summary of a response whose body was fully read.
#[derive(Clone, Copy, Debug)]
pub struct Response {
    /// The status code.
    pub status: u16,
    /// The body length in bytes.
    pub length: usize,
    /// The time from the first byte of the request to the last byte of the response.
    pub took: Duration,
}

/// A connection.
#[derive(Debug)]
pub struct Client {
    stream: BufReader<TcpStream>,
    host: String,
    body: Vec<u8>,
    /// Whether the chunks of a long response are discarded.
    discards: bool,
}

impl Client {
    /// Opens a connection.
    ///
    /// # Errors
    /// If the connection fails.
    pub fn connect(to: SocketAddr) -> io::Result<Self> {
        let stream = TcpStream::connect(to)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        let stream = BufReader::with_capacity(1 << 17, stream);
        Ok(Self { stream, host: to.to_string(), body: Vec::new(), discards: false })
    }

    /// Makes the client discard long responses, because allocating a gigabyte stalls the machine.
    #[must_use]
    pub fn discarding(self) -> Self {
        Self { discards: true, ..self }
    }

    /// Makes a GET request.
    ///
    /// # Errors
    /// If the connection fails or the response is not HTTP.
    pub fn get(&mut self, path: &str) -> io::Result<Response> {
        self.send("GET", path, b"")
    }

    /// Posts JSON.
    ///
    /// # Errors
    /// As [`Self::get`].
    pub fn post(&mut self, path: &str, body: &[u8]) -> io::Result<Response> {
        self.send("POST", path, body)
    }

    /// Makes a request that must succeed.
    ///
    /// # Errors
    /// As [`Self::get`], or if the status is not 200.
    pub fn request_ok(
        &mut self,
        method: &str,
        path: &str,
        body: &[u8],
    ) -> Result<Response, String> {
        let response = self.send(method, path, body).map_err(|e| format!("{path}: {e}"))?;
        if response.status != 200 {
            let text = String::from_utf8_lossy(&self.body);
            return Err(format!("{path} was answered {}: {text}", response.status));
        }
        Ok(response)
    }

    /// Returns the body of the last response.
    pub fn body(&self) -> &[u8] {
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
        Ok(Response { status, length: self.body.len(), took: began.elapsed() })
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
            self.body.resize(length, 0);
            self.stream.read_exact(&mut self.body)?;
            return Ok(status);
        }
        loop {
            line.clear();
            self.stream.read_line(&mut line)?;
            let size = usize::from_str_radix(line.trim(), 16).map_err(|_| bad())?;
            if self.discards {
                self.body.clear();
            }
            let end = self.body.len();
            self.body.resize(end + size, 0);
            self.stream.read_exact(&mut self.body[end..])?;
            self.stream.read_line(&mut line)?;
            if size == 0 {
                return Ok(status);
            }
        }
    }
}

/// Posts bodies over several concurrent connections and returns the latency of each.
///
/// # Errors
/// If a post fails or is rejected.
pub fn post_all(
    to: SocketAddr,
    path: &str,
    bodies: &[Vec<u8>],
    connections: usize,
) -> Result<Vec<Duration>, String> {
    let share = bodies.len().div_ceil(connections).max(1);
    thread::scope(|scope| {
        let workers: Vec<_> = bodies
            .chunks(share)
            .map(|part| scope.spawn(move || post_some(to, path, part)))
            .collect();
        let mut took = Vec::new();
        for worker in workers {
            took.extend(worker.join().expect("a client does not panic")?);
        }
        Ok(took)
    })
}

fn post_some(to: SocketAddr, path: &str, bodies: &[Vec<u8>]) -> Result<Vec<Duration>, String> {
    let mut client = Client::connect(to).map_err(|e| e.to_string())?;
    bodies.iter().map(|body| Ok(client.request_ok("POST", path, body)?.took)).collect()
}
