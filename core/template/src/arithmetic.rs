//! The template functions `add`, `sub` and `div`. Labels are strings, so they accept those too.

use crate::{
    call_error::CallError,
    exec::Exec,
    funcs,
    number::parse_float_strict,
    value::{IntType, Val, Value},
};

pub(super) fn add(_: &mut Exec<'_>, args: &[Val]) -> funcs::Result {
    args[1..].iter().try_fold(args[0].clone(), |sum, next| {
        combine(&sum.value, &next.value, i64::checked_add, |a, b| a + b)
    })
}

pub(super) fn sub(_: &mut Exec<'_>, args: &[Val]) -> funcs::Result {
    combine(&args[0].value, &args[1].value, i64::checked_sub, |a, b| a - b)
}

pub(super) fn div(_: &mut Exec<'_>, args: &[Val]) -> funcs::Result {
    let (dividend, divisor) = (&args[0].value, &args[1].value);
    if to_float(divisor)? == 0.0 {
        return Err(CallError::DivisionByZero);
    }
    // Truncation must not depend on whether a measured value happens to be whole.
    if dividend.as_text().or(divisor.as_text()).is_some() {
        return Ok(Value::Float(to_float(dividend)? / to_float(divisor)?).into());
    }
    combine(dividend, divisor, i64::checked_div, |a, b| a / b)
}

/// Converts a number, a numeric string or a duration, which becomes seconds.
pub(super) fn to_float(value: &Value) -> Result<f64, CallError> {
    Ok(match value {
        Value::Float(value) => *value,
        Value::Str(text) => parse_float_strict(text)?,
        Value::Int(ns, IntType::Duration) => {
            (ns / 1_000_000_000) as f64 + (ns % 1_000_000_000) as f64 / 1e9
        }
        Value::Int(value, IntType::Int | IntType::Int64) => *value as f64,
        other => return Err(CallError::NotAFloat(other.type_name())),
    })
}

fn to_integer(value: &Value) -> Option<i64> {
    match value {
        Value::Int(value, kind) if *kind != IntType::Duration => Some(*value),
        Value::Str(text) => text.parse().ok(),
        _ => None,
    }
}

/// Computes with integers if both operands and the result are integers, and otherwise with floats.
fn combine(
    a: &Value,
    b: &Value,
    integers: fn(i64, i64) -> Option<i64>,
    floats: fn(f64, f64) -> f64,
) -> funcs::Result {
    Ok(match to_integer(a).zip(to_integer(b)).and_then(|(a, b)| integers(a, b)) {
        Some(result) => Value::int(result).into(),
        None => Value::Float(floats(to_float(a)?, to_float(b)?)).into(),
    })
}
