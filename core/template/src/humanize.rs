//! Prometheus' template functions that format numbers for people.

use alloc::{format, string::String};

use crate::{
    arithmetic::to_float,
    call_error::CallError,
    clock::Time,
    exec::Exec,
    float::format_float,
    funcs::{Result, done},
    value::Val,
};

pub(super) fn decimal(_: &mut Exec<'_>, args: &[Val]) -> Result {
    let value = to_float(&args[0].value)?;
    if value.abs() < 1.0 {
        return done(fraction(value));
    }
    done(multiple(value, 1000.0, ["k", "M", "G", "T", "P", "E", "Z", "Y"]))
}

pub(super) fn binary(_: &mut Exec<'_>, args: &[Val]) -> Result {
    let prefixes = ["ki", "Mi", "Gi", "Ti", "Pi", "Ei", "Zi", "Yi"];
    done(multiple(to_float(&args[0].value)?, 1024.0, prefixes))
}

pub(super) fn percentage(_: &mut Exec<'_>, args: &[Val]) -> Result {
    done(digits(to_float(&args[0].value)? * 100.0) + "%")
}

/// Formats Unix seconds in UTC, truncated to milliseconds.
pub(super) fn timestamp(_: &mut Exec<'_>, args: &[Val]) -> Result {
    let seconds = to_float(&args[0].value)?;
    if !seconds.is_finite() {
        return done(digits(seconds));
    }
    let nanos = seconds * 1e9;
    if nanos.abs() > i64::MAX as f64 {
        return Err(CallError::TimestampRange);
    }
    let time = Time::from_parts(0, 0).plus(nanos as i64 / 1_000_000 * 1_000_000);
    done(time.format("2006-01-02 15:04:05.999 +0000 UTC"))
}

pub(super) fn duration(_: &mut Exec<'_>, args: &[Val]) -> Result {
    done(duration_text(to_float(&args[0].value)?))
}

fn digits(value: f64) -> String {
    format_float(value, 'g', Some(4))
}

/// Writes a number with the prefix of the largest power of `base` that it reaches.
fn multiple(mut value: f64, base: f64, prefixes: [&str; 8]) -> String {
    let mut prefix = "";
    for next in prefixes {
        if value.is_finite() && value.abs() >= base {
            (value, prefix) = (value / base, next);
        }
    }
    digits(value) + prefix
}

/// Writes a number between -1 and 1 with an SI prefix.
fn fraction(mut value: f64) -> String {
    let mut prefix = "";
    for next in ["m", "u", "n", "p", "f", "a", "z", "y"] {
        if value != 0.0 && value.abs() < 1.0 {
            (value, prefix) = (value * 1000.0, next);
        }
    }
    digits(value) + prefix
}

/// Writes seconds as `1h 2m 3s`, `12.35s` or `100ms`.
fn duration_text(seconds: f64) -> String {
    if !seconds.is_finite() {
        return digits(seconds);
    }
    if seconds.abs() < 1.0 {
        return fraction(seconds) + "s";
    }
    let sign = if seconds < 0.0 { "-" } else { "" };
    let seconds = seconds.abs();
    // A value that overflows an integer becomes the minimum integer, as in Go.
    let whole = if seconds < 9_223_372_036_854_775_808.0 { seconds as i64 } else { i64::MIN };
    let s = whole % 60;
    let m = whole / 60 % 60;
    let h = whole / 3600 % 24;
    let d = whole / 86_400;
    if d != 0 {
        format!("{sign}{d}d {h}h {m}m {s}s")
    } else if h != 0 {
        format!("{sign}{h}h {m}m {s}s")
    } else if m != 0 {
        format!("{sign}{m}m {s}s")
    } else {
        format!("{sign}{}s", digits(seconds))
    }
}
