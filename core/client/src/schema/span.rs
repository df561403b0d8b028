//! The three duration formats of the configuration.

use alloc::format;
use core::{ops::ControlFlow, time::Duration};

use campana_base::time::duration::{self, format_go, format_prometheus};
use campana_yaml::{Abort, Cursor, Out, scalar::Resolved};

use super::{Context, Field};

/// A duration in Prometheus' form: `1h30m`, `2d`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PromDuration(pub Duration);

/// Reads a duration in Prometheus' form; `None` for null and after a collected type error.
///
/// # Errors
/// The string is not a valid duration.
pub fn read_duration(at: &Cursor<'_>) -> Result<Option<Duration>, Abort> {
    let Some(text) = at.text() else { return Ok(None) };
    duration::parse_prometheus(text).map(Some).map_err(|error| {
        at.fail(format!("{error}; write whole numbers with units, such as 30s, 5m or 1h30m"))
    })
}

impl Field for PromDuration {
    fn read(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        if let Some(span) = read_duration(at)? {
            self.0 = span;
        }
        Ok(())
    }

    fn print(&self) -> Out {
        Out::text(&format_prometheus(self.0))
    }

    fn is_zero(&self) -> bool {
        self.0.is_zero()
    }
}

/// A duration in Go's form, in nanoseconds; a bare number counts nanoseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GoDuration(pub i64);

impl GoDuration {
    /// Returns the duration as a limit; zero and negative values mean no limit.
    pub fn limit(self) -> Option<Duration> {
        u64::try_from(self.0).ok().filter(|ns| *ns > 0).map(Duration::from_nanos)
    }
}

impl Field for GoDuration {
    fn read(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        let ns = match at.resolved() {
            ControlFlow::Continue(Resolved::Null) => return Ok(()),
            ControlFlow::Continue(Resolved::Int(ns)) => i64::try_from(ns).ok(),
            ControlFlow::Continue(Resolved::Float(ns)) => {
                (ns.abs() < 9_223_372_036_854_775_808.0).then_some(ns as i64)
            }
            ControlFlow::Continue(_) => {
                at.node.text().and_then(|text| duration::parse_go(text).ok())
            }
            ControlFlow::Break(()) => None,
        };
        match ns {
            Some(ns) => self.0 = ns,
            None => {
                let hint = "write a number with a unit from ns to h, such as 1.5s";
                at.wrong_type("time.Duration", hint);
            }
        }
        Ok(())
    }

    fn print(&self) -> Out {
        Out::text(&format_go(self.0))
    }

    fn is_zero(&self) -> bool {
        self.0 == 0
    }
}

/// A duration in Go's form that requires a unit, in nanoseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GoDurationString(pub i64);

impl Field for GoDurationString {
    fn read(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        if let Some(text) = at.text().filter(|_| !at.node.is_null()) {
            self.0 = duration::parse_go(text).map_err(|error| {
                at.fail(format!("{error}; write a number with a unit from ns to h, such as 1.5s"))
            })?;
        }
        Ok(())
    }

    fn print(&self) -> Out {
        Out::text(&format_go(self.0))
    }

    fn is_zero(&self) -> bool {
        self.0 == 0
    }
}
