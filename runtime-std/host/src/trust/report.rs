//! The callback through which TLS file problems reach the log.

use campana_base::event::Event;

/// Logs that a changed file cannot be used.
pub type Report<'a> = &'a dyn Fn(&Event);
