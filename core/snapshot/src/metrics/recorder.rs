//! Metrics of the event recorder.

use alloc::{collections::BTreeMap, sync::Arc};

use super::{
    Counter,
    text::{Kind, Page},
};

/// Counters of the event recorder, if it is enabled. Event types are passed as their label values.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Recorder {
    recorded: BTreeMap<(&'static str, Arc<str>, bool), Counter>,
    bytes: BTreeMap<(&'static str, Arc<str>), Counter>,
    dropped: BTreeMap<&'static str, Counter>,
    output_drops: BTreeMap<Arc<str>, Counter>,
    waiting: u64,
}

impl Recorder {
    /// Removes the series of the outputs that no longer exist.
    pub fn retain_outputs(&mut self, exists: impl Fn(&Arc<str>) -> bool) {
        self.recorded.retain(|key, _| exists(&key.1));
        self.bytes.retain(|key, _| exists(&key.1));
        self.output_drops.retain(|output, _| exists(output));
    }

    /// Records an event passed to an output: its encoded size, or that it failed.
    pub fn record_event(
        &mut self,
        event: &'static str,
        output: &Arc<str>,
        result: Result<usize, ()>,
    ) {
        let key = (event, output.clone(), result.is_ok());
        self.recorded.entry(key).or_default().increase();
        if let Ok(bytes) = result {
            self.bytes.entry((event, output.clone())).or_default().add(bytes as u64);
        }
    }

    /// Records an event dropped because the recorder's queue was full.
    pub fn record_dropped(&mut self, event: &'static str) {
        self.dropped.entry(event).or_default().increase();
    }

    /// Records events dropped because an output's queue was full; 0 only registers the output.
    pub fn record_output_drops(&mut self, output: &Arc<str>, events: u64) {
        self.output_drops.entry(output.clone()).or_default().add(events);
    }

    /// Sets how many events wait to be handed to the outputs.
    pub fn set_waiting(&mut self, events: u64) {
        self.waiting = events;
    }

    pub(super) fn collect(&self, page: &mut Page) {
        let family = page.family(
            "alertmanager_events_recorded_total",
            Kind::Counter,
            "Events passed to event recorder outputs.",
        );
        for ((event, output, ok), &counter) in &self.recorded {
            let result = if *ok { "success" } else { "error" };
            let labels = [("event_type", *event), ("output", output), ("result", result)];
            family.count(&labels, counter);
        }
        let family = page.family(
            "alertmanager_event_recorder_bytes_written_total",
            Kind::Counter,
            "Bytes passed to event recorder outputs.",
        );
        for ((event, output), &counter) in &self.bytes {
            family.count(&[("event_type", *event), ("output", output)], counter);
        }
        page.gauge(
            "alertmanager_event_recorder_queue_length",
            "Number of events in the event recorder's queue.",
            self.waiting as f64,
        );
        let family = page.family(
            "alertmanager_events_dropped_total",
            Kind::Counter,
            "Events dropped because the event recorder's queue was full.",
        );
        for (event, &counter) in &self.dropped {
            family.count(&[("event_type", *event)], counter);
        }
        let family = page.family(
            "alertmanager_event_output_drops_total",
            Kind::Counter,
            "Events dropped because the queue of an output was full.",
        );
        for (output, &counter) in &self.output_drops {
            family.count(&[("output", &**output)], counter);
        }
    }
}
