//! One decoded POST request: all label strings in one buffer, with ranges into it.
//!
//! The connection's task decodes, validates, sorts and fingerprints; the event loop then only
//! compares bytes. Refreshing a known alert therefore allocates nothing on the event loop.

use alloc::{boxed::Box, vec::Vec};
use core::ops::Range;

use campana_base::{
    hash::{Fingerprint, fnv1a, fnv1a_each},
    time::Stamp,
};
use campana_labels::{Labels, LabelsBuilder};

use crate::page_label::{self, PAGE_LABEL};

/// How many fingerprints are computed at once.
pub(super) const HASH_LANES: usize = 4;

/// The alerts of one request, in request order.
#[derive(Clone, Debug, Default)]
pub struct AlertBatch {
    bytes: Vec<u8>,
    posted: Vec<Posted>,
}

/// One posted alert: the ranges of its strings in the buffer, and the times the client gave.
#[derive(Clone, Debug)]
pub struct Posted {
    labels: Range<u32>,
    annotations: Range<u32>,
    generator_url: Range<u32>,
    /// Computed for [`HASH_LANES`] alerts at a time; for the last few alerts, on demand.
    fingerprint: Option<Fingerprint>,
    starts_at: Option<Stamp>,
    ends_at: Option<Stamp>,
    invalid: Option<Box<str>>,
}

/// One posted alert, with its strings borrowed from the batch.
#[derive(Clone, Copy, Debug)]
pub struct PostedRef<'a> {
    /// Labels in packed form (see [`Labels::as_bytes`]).
    pub labels: &'a [u8],
    /// Annotations in packed form.
    pub annotations: &'a [u8],
    /// Link to the rule; may be empty.
    pub generator_url: &'a str,
    /// The labels' fingerprint.
    pub fingerprint: Fingerprint,
    /// `startsAt`, if the client gave one.
    pub starts_at: Option<Stamp>,
    /// `endsAt`, if the client gave one.
    pub ends_at: Option<Stamp>,
    /// Why the labels or annotations are invalid. The decoder sets it, and the event loop reports
    /// it after its own checks of the times, because the first failure wins.
    pub invalid: Option<&'a str>,
}

impl AlertBatch {
    /// Creates a batch that posts an existing alert with the given start and end.
    #[doc(hidden)]
    pub fn of(alert: &super::Alert, times: (Option<Stamp>, Option<Stamp>)) -> Self {
        let mut batch = Self::new();
        batch.push_raised(&alert.labels, &alert.annotations, &alert.generator_url, times);
        batch
    }

    /// Makes an empty batch.
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates an empty batch with capacity for the alerts of a request body of this length.
    pub fn for_body(length: usize) -> Self {
        // Most of a typical body is strings that are kept, and an alert takes a few hundred bytes.
        // For other bodies the buffers grow as needed.
        let length = length.min(64 << 10);
        let (bytes, posted) = (Vec::with_capacity(length), Vec::with_capacity(length / 512));
        Self { bytes, posted }
    }

    /// Adds an alert; empties both builders. The label `campana_page` gets the prefix `exported_`.
    pub fn push(
        &mut self,
        labels: &mut LabelsBuilder,
        annotations: &mut LabelsBuilder,
        generator_url: &str,
        times: (Option<Stamp>, Option<Stamp>),
        invalid: Option<Box<str>>,
    ) {
        let labels = if labels.contains(PAGE_LABEL) {
            let exported = page_label::exported(&labels.finish());
            self.append(|bytes| bytes.extend_from_slice(exported.as_bytes()))
        } else {
            self.append(|bytes| labels.finish_into(bytes))
        };
        let annotations = self.append(|bytes| annotations.finish_into(bytes));
        self.push_encoded(labels, annotations, generator_url, times, invalid);
    }

    /// Adds an alert whose label sets are already built. They are not validated, and keep empty
    /// values. `times` are its start and end, which default to now and to `resolve_timeout` later.
    /// The label `campana_page` gets the prefix `exported_`.
    pub fn push_labels(
        &mut self,
        labels: &Labels,
        annotations: &Labels,
        generator_url: &str,
        times: (Option<Stamp>, Option<Stamp>),
    ) {
        let exported = page_label::is_page(labels).then(|| page_label::exported(labels));
        self.push_raised(exported.as_ref().unwrap_or(labels), annotations, generator_url, times);
    }

    /// As [`push_labels`](Self::push_labels), for an alert that campana raises or replays itself.
    /// It keeps all labels.
    #[doc(hidden)]
    pub fn push_raised(
        &mut self,
        labels: &Labels,
        annotations: &Labels,
        generator_url: &str,
        times: (Option<Stamp>, Option<Stamp>),
    ) {
        let labels = self.append(|bytes| bytes.extend_from_slice(labels.as_bytes()));
        let annotations = self.append(|bytes| bytes.extend_from_slice(annotations.as_bytes()));
        self.push_encoded(labels, annotations, generator_url, times, None);
    }

    /// Computes the fingerprints of the last few alerts, which would otherwise be recomputed each
    /// time the event loop needs them. Call it after the last alert was added.
    pub fn complete(&mut self) {
        let rest = self.posted.len() % HASH_LANES;
        let first = self.posted.len() - rest;
        for posted in &mut self.posted[first..] {
            posted.fingerprint = Some(Fingerprint(fnv1a(slice(&self.bytes, &posted.labels))));
        }
    }

    /// Returns the alerts in the order they were posted.
    pub fn iter(&self) -> impl Iterator<Item = PostedRef<'_>> {
        // The alerts of one rule share their URL, which is then validated once.
        let mut url = "";
        self.posted.iter().map(
            // With several callers, the compiler would call this once per posted alert.
            #[inline(always)]
            move |posted| PostedRef {
                labels: slice(&self.bytes, &posted.labels),
                annotations: slice(&self.bytes, &posted.annotations),
                generator_url: {
                    let bytes = slice(&self.bytes, &posted.generator_url);
                    if bytes != url.as_bytes() {
                        url = core::str::from_utf8(bytes).expect("pushed as a str");
                    }
                    url
                },
                fingerprint: self.fingerprint(posted),
                starts_at: posted.starts_at,
                ends_at: posted.ends_at,
                invalid: posted.invalid.as_deref(),
            },
        )
    }

    /// Returns the identity of each alert: its fingerprint and its packed labels.
    pub fn keys(&self) -> impl Iterator<Item = (Fingerprint, &[u8])> {
        let key = |posted| (self.fingerprint(posted), slice(&self.bytes, &posted.labels));
        self.posted.iter().map(key)
    }

    #[inline]
    fn fingerprint(&self, posted: &Posted) -> Fingerprint {
        let compute = || Fingerprint(fnv1a(slice(&self.bytes, &posted.labels)));
        posted.fingerprint.unwrap_or_else(compute)
    }

    /// Returns the number of alerts.
    pub fn len(&self) -> usize {
        self.posted.len()
    }

    /// Returns whether the batch holds no alert.
    pub fn is_empty(&self) -> bool {
        self.posted.is_empty()
    }

    /// Adds an alert whose label sets are in the buffer already.
    fn push_encoded(
        &mut self,
        labels: Range<u32>,
        annotations: Range<u32>,
        generator_url: &str,
        (starts_at, ends_at): (Option<Stamp>, Option<Stamp>),
        invalid: Option<Box<str>>,
    ) {
        let generator_url = self.append(|bytes| bytes.extend_from_slice(generator_url.as_bytes()));
        self.posted.push(Posted {
            labels,
            annotations,
            generator_url,
            fingerprint: None,
            starts_at,
            ends_at,
            invalid,
        });
        if self.posted.len().is_multiple_of(HASH_LANES)
            && let Some(last) = self.posted.last_chunk_mut::<HASH_LANES>()
        {
            let texts = last.each_ref().map(|posted| slice(&self.bytes, &posted.labels));
            for (posted, hash) in last.iter_mut().zip(fnv1a_each(texts)) {
                posted.fingerprint = Some(Fingerprint(hash));
            }
        }
    }

    fn append(&mut self, write: impl FnOnce(&mut Vec<u8>)) -> Range<u32> {
        let at = |n: usize| u32::try_from(n).expect("limits keep bodies below 4 GiB");
        let start = at(self.bytes.len());
        write(&mut self.bytes);
        start..at(self.bytes.len())
    }
}

#[inline]
fn slice<'a>(bytes: &'a [u8], span: &Range<u32>) -> &'a [u8] {
    &bytes[span.start as usize..span.end as usize]
}
