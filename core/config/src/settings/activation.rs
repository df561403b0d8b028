//! Socket activation: listeners that the service manager passes to the process at startup.

use alloc::{format, string::String};
use core::ops::Range;

/// Maximum sockets that a service manager may pass by socket activation. A larger `LISTEN_FDS` is
/// probably a mistake, and fails the start.
pub(crate) const ACTIVATED_SOCKETS_MAX: u32 = 64;

/// The first file descriptor that the service manager passes.
const FIRST_FD: i32 = 3;

/// Returns the file descriptors passed to the process `pid`, given the values of `LISTEN_PID` and
/// `LISTEN_FDS`.
///
/// # Errors
/// Fails if there are none, or if the variables refer to another process.
pub fn activation_fds(
    pid: i32,
    listen_pid: Option<&str>,
    listen_fds: Option<&str>,
) -> Result<Range<i32>, String> {
    let none = "no socket activation file descriptors found";
    let (Some(target_pid), Some(count)) = (listen_pid, listen_fds) else { return Err(none.into()) };
    if target_pid.parse() != Ok(pid) {
        return Err(format!("{none}: LISTEN_PID is not this process"));
    }
    match count.parse::<u32>() {
        Ok(0) => Err(none.into()),
        Ok(count) if count <= ACTIVATED_SOCKETS_MAX => {
            Ok(FIRST_FD..FIRST_FD.saturating_add_unsigned(count))
        }
        _ => Err(format!("{none}: LISTEN_FDS must be a number up to {ACTIVATED_SOCKETS_MAX}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_sockets_for_this_process_are_accepted() {
        assert_eq!(activation_fds(7, Some("7"), Some("2")), Ok(3..5));
        for (pid, fds) in [
            (None, None),
            (Some("7"), None),
            (Some("8"), Some("1")),
            (Some("7"), Some("0")),
            (Some("7"), Some("-1")),
            (Some("7"), Some("65")),
            (Some(""), Some("1")),
        ] {
            let error = activation_fds(7, pid, fds).expect_err("nothing is handed over");
            assert!(error.starts_with("no socket activation file descriptors found"));
        }
    }
}
