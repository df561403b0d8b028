//! The log: events as lines on standard error.
//!
//! While a server runs, a background thread writes the lines, so that a log file on a slow disk
//! delays neither requests nor notifications.

use std::{
    io::Write as _,
    mem,
    sync::{Condvar, Mutex, MutexGuard, PoisonError},
    thread,
    time::Duration,
};

use campana_base::event::{Event, Format, Level};

use crate::clock;

/// Bytes of lines that may wait for standard error. Beyond that, logging blocks instead of dropping
/// lines, which may be the notifications of a `log` receiver.
const BACKLOG_BYTES_MAX: usize = 16 << 20;

/// How long lines are batched after a write, so that a storm does not wake the writer for each
/// line.
const GATHER: Duration = Duration::from_millis(2);

const WRITER_STACK: usize = 64 << 10;

static BACKLOG: Mutex<Backlog> =
    Mutex::new(Backlog { lines: String::new(), is_open: false, is_idle: false });

/// Signals lines to an idle writer, and room to threads that wait for it.
static CHANGED: Condvar = Condvar::new();

struct Backlog {
    lines: String,
    /// Whether there is a background writer.
    is_open: bool,
    /// Whether the writer has written everything and waits for lines.
    is_idle: bool,
}

/// Writes events at or above a log level.
#[derive(Clone, Copy, Debug)]
pub struct Log {
    /// The minimum level that is written.
    pub level: Level,
    /// The format of lines.
    pub format: Format,
}

impl Log {
    /// Writes a human-readable message, if the log format is logfmt.
    pub fn welcome(&self, text: &str) {
        if self.format == Format::Logfmt {
            put(text);
        }
    }

    /// Writes an event as one line, without interleaving.
    pub fn write(&self, event: &Event) {
        if event.level() >= self.level {
            let mut line = String::with_capacity(256);
            event.write_line(clock::wall(), self.format, &mut line);
            put(&line);
        }
    }
}

/// Runs `serve` with a background writer for the log, and waits until its lines are written.
pub(crate) fn in_background<T>(serve: impl FnOnce() -> T) -> T {
    /// Drains the backlog after a panic too.
    struct Drain;
    impl Drop for Drain {
        fn drop(&mut self) {
            let idle = CHANGED.wait_while(backlog(), |it| it.is_open && !it.is_drained());
            idle.unwrap_or_else(PoisonError::into_inner).is_open = false;
        }
    }
    let writer = thread::Builder::new().name("campana-log".into()).stack_size(WRITER_STACK);
    // Without a thread, lines are written directly.
    let is_open = writer.spawn(write_backlog).is_ok();
    backlog().is_open = is_open;
    let _drain = Drain;
    serve()
}

/// Gives the background writer a moment to finish. Call it before `process::exit`.
pub fn flush() {
    let wait = Duration::from_millis(100);
    drop(CHANGED.wait_timeout_while(backlog(), wait, |it| it.is_open && !it.is_drained()));
}

impl Backlog {
    fn is_drained(&self) -> bool {
        self.is_idle && self.lines.is_empty()
    }
}

fn backlog() -> MutexGuard<'static, Backlog> {
    BACKLOG.lock().unwrap_or_else(PoisonError::into_inner)
}

fn put(text: &str) {
    let room = CHANGED.wait_while(backlog(), |it| it.lines.len() >= BACKLOG_BYTES_MAX);
    let mut backlog = room.unwrap_or_else(PoisonError::into_inner);
    if !backlog.is_open {
        drop(backlog);
        return write_out(text);
    }
    backlog.lines.push_str(text);
    if mem::take(&mut backlog.is_idle) {
        drop(backlog);
        CHANGED.notify_all();
    }
}

fn write_backlog() {
    loop {
        let mut backlog = backlog();
        while backlog.lines.is_empty() {
            backlog.is_idle = true;
            CHANGED.notify_all();
            backlog = CHANGED.wait(backlog).unwrap_or_else(PoisonError::into_inner);
        }
        let lines = mem::take(&mut backlog.lines);
        drop(backlog);
        CHANGED.notify_all();
        write_out(&lines);
        thread::sleep(GATHER);
    }
}

fn write_out(text: &str) {
    // A closed standard error must not stop the server.
    std::io::stderr().write_all(text.as_bytes()).ok();
}
