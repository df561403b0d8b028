//! The file and standard output sinks of the event recorder.

use alloc::{format, string::String, sync::Arc, vec::Vec};

use campana_base::id::RecordId;

use super::line::Line;
use crate::engine::Output;

/// A file, or standard output. At most one write is in flight.
#[derive(Debug)]
pub(super) struct File {
    /// The output's name in metrics and logs.
    pub(super) label: Arc<str>,
    /// `None` for the standard output.
    pub(super) path: Option<Arc<str>>,
    /// The write in flight.
    pub(super) busy: Option<Write>,
    /// Whether the last write failed. The failure has been logged.
    pub(super) is_failing: bool,
}

/// A write of events to a file.
#[derive(Debug)]
pub(super) struct Write {
    pub(super) id: RecordId,
    pub(super) lines: Vec<Arc<Line>>,
}

impl File {
    pub(super) fn new(name: &str, path: Option<&str>) -> Self {
        let label = label(name, path);
        Self { label: label.into(), path: path.map(Arc::from), busy: None, is_failing: false }
    }

    /// Returns whether this is the configured output with that name and path.
    pub(super) fn matches_config(&self, name: &str, path: Option<&str>) -> bool {
        self.path.as_deref() == path && *self.label == *label(name, path)
    }

    /// Starts a write of `lines`. An empty write only creates the file.
    pub(super) fn write(&mut self, id: RecordId, lines: Vec<Arc<Line>>) -> Output {
        let mut bytes = Vec::with_capacity(lines.iter().map(|line| line.len() + 1).sum());
        for line in &lines {
            line.write(&mut bytes);
            bytes.push(b'\n');
        }
        self.busy = Some(Write { id, lines });
        Output::Record(id, self.path.clone(), bytes)
    }
}

/// Returns the metric label of an output: its name, or its path if it has no name.
fn label(name: &str, path: Option<&str>) -> String {
    let kind = if path.is_some() { "file" } else { "stdout" };
    match (name, path) {
        ("", None) => kind.into(),
        ("", Some(path)) => format!("{kind}:{path}"),
        (name, _) => format!("{kind}:{name}"),
    }
}
