//! The limits that this crate enforces, with the reason for each value.

/// Maximum bytes of a value in a log line. Group keys contain the matchers of their routes, which
/// may list thousands of hosts.
pub const LOG_VALUE_BYTES_MAX: usize = 4096;
