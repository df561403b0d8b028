//! Metrics of the journal.

use campana_storage::persist::Volume;

use super::{Counter, text::Page};

const SPACE: [(&str, &str); 4] = [
    ("campana_journal_size_bytes", "Size of the journal files."),
    ("campana_journal_size_limit_bytes", "Size of the journal that triggers a checkpoint."),
    ("campana_storage_free_bytes", "Free space on the volume of the data directory."),
    ("campana_storage_reserve_bytes", "Free space below which history is deleted."),
];

/// The journal's counters and health.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Journal {
    appends: Counter,
    syncs: Counter,
    bytes: Counter,
    failures: Counter,
    has_failed: bool,
    /// The values of [`SPACE`], if the runtime measures its volume.
    space: Option<[u64; 4]>,
}

impl Journal {
    /// Records an append of `bytes`, with or without fsync.
    pub fn record_append(&mut self, bytes: u64, sync: bool) {
        self.appends.increase();
        self.bytes.add(bytes);
        if sync {
            self.syncs.increase();
        }
    }

    /// Records that writing failed. Returns whether it worked before.
    pub fn record_failure(&mut self) -> bool {
        self.failures.increase();
        !core::mem::replace(&mut self.has_failed, true)
    }

    /// Returns whether writing failed, and has not worked since.
    pub const fn has_failed(&self) -> bool {
        self.has_failed
    }

    /// Records that everything is on disk again after a failure.
    pub fn record_recovery(&mut self) {
        self.has_failed = false;
    }

    /// Sets the disk space gauges, in bytes: `journal_limit` is the journal size that triggers a
    /// checkpoint, and `reserve` is the free space below which history is deleted.
    pub const fn set_space(&mut self, volume: Volume, journal_limit: u64, reserve: u64) {
        self.space = Some([volume.journal, journal_limit, volume.free, reserve]);
    }

    pub(super) fn collect(&self, page: &mut Page) {
        for (index, (name, help)) in SPACE.into_iter().enumerate() {
            page.gauge(name, help, self.space.map_or(0.0, |it| it[index] as f64));
        }
        page.counter("campana_journal_appends_total", "Writes to the journal.", self.appends);
        page.counter("campana_journal_syncs_total", "Calls of fsync on the journal.", self.syncs);
        page.counter("campana_journal_bytes_total", "Bytes written to the journal.", self.bytes);
        page.counter(
            "campana_journal_failures_total",
            "Writes to the journal that failed.",
            self.failures,
        );
        page.gauge(
            "campana_journal_healthy",
            "Whether journal writes succeed (1) or fail (0).",
            f64::from(!self.has_failed),
        );
    }
}
