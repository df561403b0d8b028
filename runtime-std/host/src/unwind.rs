//! Runs computations and turns their panics into results.

use std::{
    any::Any,
    panic::{self, AssertUnwindSafe},
};

use campana_core::{
    Event,
    engine::{Work, WorkResult},
};

use crate::log::Log;

/// Runs work to completion; a panic becomes `WorkResult::Panicked`.
pub fn run_work(work: Work) -> WorkResult {
    catch_panic(|| work.run()).unwrap_or_else(WorkResult::Panicked)
}

/// Runs a part of a client's request. A panic is logged, and returns `None`.
pub fn log_panic<T>(log: Log, work: impl FnOnce() -> T) -> Option<T> {
    catch_panic(work).map_err(|err| log.write(&Event::WorkPanicked { err })).ok()
}

/// Runs a computation; the error is its panic message.
pub fn catch_panic<T>(work: impl FnOnce() -> T) -> Result<T, String> {
    panic::catch_unwind(AssertUnwindSafe(work)).map_err(|panic| panic_message(&*panic))
}

fn panic_message(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(|text| (*text).to_owned());
    text.or_else(|| panic.downcast_ref::<String>().cloned()).unwrap_or_default()
}
