//! Starting, observing and stopping the processes under test.

use std::{
    io::{self, BufRead as _, BufReader},
    net::SocketAddr,
    process::{Child, Command, Stdio},
    sync::{Arc, Mutex},
    thread,
    time::{Duration, Instant},
};

use rustix::process::{Pid, Signal, kill_process};

use crate::http;

/// The timeout for a process to start listening, to log a line or to exit.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The timeout for the end of the log after an exit. A descendant may keep the pipe open.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);

/// A running process, which is killed on drop.
#[derive(Debug)]
pub struct Program {
    child: Child,
    log: Arc<Mutex<Vec<String>>>,
    /// The thread that reads the log until EOF.
    reader: Option<thread::JoinHandle<()>>,
    address: SocketAddr,
}

impl Program {
    /// Starts a process and waits for a log line that contains `listening`, followed by ` address=`
    /// and the listen address.
    ///
    /// # Errors
    /// The reason why the process did not start, with its log.
    pub fn spawn(command: Command, listening: &str) -> Result<Self, String> {
        Self::spawn_with(command, Stdio::null(), listening)
    }

    /// Like [`Self::spawn`], with a standard input.
    ///
    /// # Errors
    /// As [`Self::spawn`].
    pub fn spawn_with(
        command: Command,
        standard_input: Stdio,
        listening: &str,
    ) -> Result<Self, String> {
        let nowhere = SocketAddr::from(([127, 0, 0, 1], 0));
        let mut program = Self::spawn_at(command, standard_input, nowhere)?;
        program.wait_listening(listening)?;
        Ok(program)
    }

    /// Starts a process whose listen address is already known, without waiting for it.
    ///
    /// # Errors
    /// If the process cannot be spawned.
    pub fn spawn_at(
        mut command: Command,
        standard_input: Stdio,
        address: SocketAddr,
    ) -> Result<Self, String> {
        let mut child = command
            .stdin(standard_input)
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .map_err(|e| format!("{command:?}: {e}"))?;
        let log = Arc::new(Mutex::new(Vec::new()));
        let stderr = child.stderr.take().expect("it is piped");
        let lines = log.clone();
        let reader = thread::spawn(move || {
            for line in BufReader::new(stderr).lines().map_while(Result::ok) {
                lines.lock().expect("no thread panics with the lock held").push(line);
            }
        });
        Ok(Self { child, log, reader: Some(reader), address })
    }

    /// Returns whether the process has exited.
    pub fn has_ended(&mut self) -> bool {
        !matches!(self.child.try_wait(), Ok(None))
    }

    /// Returns the listen address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the server's base URL.
    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Returns the process id.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Returns the log lines so far. A line can arrive after the response or notification that it
    /// accompanies. The log is complete after [`Self::stop`], [`Self::wait`] and [`Self::kill`].
    pub fn log(&self) -> Vec<String> {
        self.log.lock().expect("no thread panics with the lock held").clone()
    }

    /// Waits for a log line that contains `text`. Returns `false` on timeout.
    pub fn wait_log(&self, text: &str, timeout: Duration) -> bool {
        let end = Instant::now() + timeout;
        while Instant::now() < end {
            if self.log().iter().any(|line| line.contains(text)) {
                return true;
            }
            thread::sleep(Duration::from_millis(20));
        }
        false
    }

    /// Waits for a log line that contains all `parts`, and returns every such line so far.
    ///
    /// # Panics
    /// On timeout.
    #[track_caller]
    pub fn wait_lines(&self, parts: &[&str]) -> Vec<String> {
        let end = Instant::now() + TIMEOUT;
        loop {
            let mut lines = self.log();
            lines.retain(|line| parts.iter().all(|part| line.contains(*part)));
            if !lines.is_empty() {
                return lines;
            }
            assert!(Instant::now() < end, "no line has {parts:?}:\n{}", self.log().join("\n"));
            thread::sleep(Duration::from_millis(20));
        }
    }

    /// Makes a request. Like a real sender, it retries a post of alerts while the disk of a loaded
    /// machine is too slow for the server to acknowledge it.
    ///
    /// # Errors
    /// As [`http::request`].
    pub fn request(&self, method: &str, path: &str, body: &[u8]) -> io::Result<http::Response> {
        for _ in 0..50 {
            let response = self.request_once(method, path, body)?;
            let text = || String::from_utf8_lossy(&response.body);
            if response.status != 503 || !text().contains("the disk is too slow") {
                return Ok(response);
            }
            thread::sleep(Duration::from_millis(100));
        }
        self.request_once(method, path, body)
    }

    /// Makes exactly one request.
    ///
    /// # Errors
    /// As [`http::request`].
    pub fn request_once(
        &self,
        method: &str,
        path: &str,
        body: &[u8],
    ) -> io::Result<http::Response> {
        http::request(self.address, method, path, body)
    }

    /// Returns the process id.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Sends a signal.
    pub fn signal(&self, signal: Signal) {
        let pid = Pid::from_child(&self.child);
        // The process may already have exited, which the caller will notice.
        let _ = kill_process(pid, signal);
    }

    /// Sends SIGTERM and returns the exit code.
    ///
    /// # Errors
    /// If the process does not exit in time.
    pub fn stop(&mut self) -> Result<i32, String> {
        self.signal(Signal::TERM);
        self.wait()
    }

    /// Waits for the process to exit and returns its exit code, or -1 if a signal killed it.
    ///
    /// # Errors
    /// If the process does not exit in time.
    pub fn wait(&mut self) -> Result<i32, String> {
        let end = Instant::now() + TIMEOUT;
        while Instant::now() < end {
            if let Some(status) = self.child.try_wait().map_err(|e| e.to_string())? {
                self.drain_log();
                return Ok(status.code().unwrap_or(-1));
            }
            thread::sleep(Duration::from_millis(5));
        }
        Err("it does not end".into())
    }

    /// Kills the process with SIGKILL.
    pub fn kill(&mut self) {
        // Both calls fail only if the process has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
        self.drain_log();
    }

    /// Waits until the whole log of the exited process is read.
    fn drain_log(&mut self) {
        let Some(reader) = self.reader.take() else { return };
        let end = Instant::now() + DRAIN_TIMEOUT;
        while !reader.is_finished() && Instant::now() < end {
            thread::sleep(Duration::from_millis(1));
        }
    }

    fn wait_listening(&mut self, listening: &str) -> Result<(), String> {
        let end = Instant::now() + TIMEOUT;
        while Instant::now() < end {
            let ended = self.child.try_wait().map_err(|e| e.to_string())?;
            let log = self.log();
            let line = log.iter().find(|line| line.contains(listening));
            let address = line.and_then(|line| line.split_once(" address="));
            if let Some((_, rest)) = address {
                let text = rest.split_whitespace().next().unwrap_or_default().trim_matches('"');
                self.address = text.parse().map_err(|e| format!("{text}: {e}"))?;
                return Ok(());
            }
            if let Some(status) = ended {
                self.drain_log();
                return Err(format!("it ended with {status}:\n{}", self.log().join("\n")));
            }
            thread::sleep(Duration::from_millis(5));
        }
        Err(format!("it does not listen:\n{}", self.log().join("\n")))
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        // Nobody can read the log any more, so there is no need to wait for its end.
        self.reader = None;
        self.kill();
    }
}
