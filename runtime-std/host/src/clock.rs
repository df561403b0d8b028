//! The monotonic clock, the wall clock and the random seed.

use std::{
    fs::File,
    io::{self, Read as _},
    sync::atomic::{AtomicI64, Ordering::Relaxed},
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use campana_core::time::{self, Now, Timestamp};

/// Reads both clocks; the monotonic one starts with the process.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    start: Instant,
    /// The wall clock time of `start` in nanoseconds, shared by all copies.
    offset: &'static AtomicI64,
}

impl Clock {
    /// Starts the monotonic clock. This allocates a word that is never freed.
    pub fn start() -> Self {
        Self { start: Instant::now(), offset: Box::leak(Box::default()) }
    }

    /// Reads both clocks. Their difference never grows unless the wall clock is set.
    ///
    /// Two raw readings differ by however long the thread took between them. If `repeat_interval`
    /// is a multiple of `group_interval`, those nanoseconds would decide which flush repeats a
    /// notification, and no replay could reproduce that.
    pub fn now(&self) -> Now {
        let (before, wall, after) = (self.elapsed(), wall().as_nanos(), self.elapsed());
        let (lowest, highest) = (wall.saturating_sub(after), wall.saturating_sub(before));
        let known = self.offset.load(Relaxed);
        let offset = if (lowest..=highest).contains(&known) {
            known
        } else {
            // If another thread was faster, the next reading checks its value.
            _ = self.offset.compare_exchange(known, highest, Relaxed, Relaxed);
            highest
        };
        Now {
            instant: time::Instant::from_nanos(before.unsigned_abs()),
            wall: Timestamp::from_nanos(offset.saturating_add(before)),
        }
    }

    /// Returns the nanoseconds since the start.
    fn elapsed(&self) -> i64 {
        i64::try_from(self.start.elapsed().as_nanos()).unwrap_or(i64::MAX)
    }

    /// Returns the time until an instant; zero if it has passed.
    pub fn until(&self, at: time::Instant) -> Duration {
        Duration::from_nanos(at.as_nanos()).saturating_sub(self.start.elapsed())
    }

    /// Converts an instant to a `std` instant; `None` if it is out of range.
    pub fn system(&self, at: time::Instant) -> Option<Instant> {
        self.start.checked_add(Duration::from_nanos(at.as_nanos()))
    }
}

/// Reads the wall clock.
pub fn wall() -> Timestamp {
    match SystemTime::now().duration_since(UNIX_EPOCH) {
        Ok(after) => Timestamp::from_parts(
            i64::try_from(after.as_secs()).unwrap_or(i64::MAX),
            after.subsec_nanos(),
        ),
        Err(before) => Timestamp::EPOCH - before.duration(),
    }
}

/// Reads a random seed from `/dev/urandom`.
pub fn seed() -> io::Result<[u8; 32]> {
    let mut seed = [0; 32];
    File::open("/dev/urandom")?.read_exact(&mut seed)?;
    Ok(seed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wall_clock_is_current_and_never_gains_on_the_monotonic_clock() {
        let clock = Clock::start();
        let mut last = clock.now();
        for _ in 0..100_000 {
            let (before, now) = (wall(), clock.now());
            assert!(before <= now.wall, "{before:?} {now:?}");
            let passed = now.instant.since(last.instant);
            assert!(now.wall <= last.wall + passed, "{last:?} {now:?}");
            last = now;
        }
    }
}
