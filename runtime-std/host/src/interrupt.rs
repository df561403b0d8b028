//! Interrupted system calls.

use std::io;

/// Repeats a call until it is not interrupted. Linux never restarts one on a socket with a timeout,
/// not even after the process was merely stopped and continued.
pub fn retry<T>(mut call: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    loop {
        match call() {
            Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
            result => return result,
        }
    }
}
