//! Runs many simulations in parallel, and converts panics to errors.

use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::atomic::{AtomicU64, Ordering},
    thread,
};

/// Calls `work` for each number in `0..count` on `jobs` threads, until `should_continue` returns
/// `false`.
pub fn for_each(
    count: u64,
    jobs: u64,
    should_continue: impl Fn() -> bool + Sync,
    work: impl Fn(u64) + Sync,
) {
    let next = AtomicU64::new(0);
    thread::scope(|scope| {
        for _ in 0..jobs {
            scope.spawn(|| {
                loop {
                    let number = next.fetch_add(1, Ordering::Relaxed);
                    if number >= count || !should_continue() {
                        return;
                    }
                    work(number);
                }
            });
        }
    });
}

/// Runs `work` and catches a panic.
///
/// # Errors
/// The error of `work`, or the panic message.
pub fn attempt<T>(work: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().cloned();
        let text = text.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()));
        Err(format!("PANIC: {}", text.unwrap_or_default()))
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;

    #[test]
    fn every_number_is_processed_once() {
        let seen = Mutex::new(Vec::new());
        for_each(50, 3, || true, |number| seen.lock().expect("no panic").push(number));
        let mut seen = seen.into_inner().expect("no panic");
        seen.sort_unstable();
        assert_eq!(seen, (0..50).collect::<Vec<_>>());
    }

    #[test]
    fn a_panic_is_an_error_with_its_text() {
        assert_eq!(attempt(|| Ok(1)), Ok(1));
        let result: Result<(), String> = attempt(|| panic!("stuck at {}", 7));
        assert_eq!(result, Err("PANIC: stuck at 7".to_owned()));
    }
}
