//! Collects the body of a report, which may have any length, in bounded memory.

use alloc::vec::Vec;

use campana_model::on_call::job_result::REPORT_BODY_MAX;

use crate::api::OTHER_BODY_MAX;

/// How many bytes are kept of each end of a body that is cut.
const END_BYTES: usize = OTHER_BODY_MAX / 2;

/// The length of the longest escape sequence of JSON, `\u0000`.
const ESCAPE_BYTES: usize = 6;

/// Follows a body of which a part is missing. It is not valid UTF-8, and a sender that ends its
/// body with it only makes its own report unreadable.
const CUT_MARK: &[u8] = b"\xffcut";

/// A body as it arrives. Beyond 16 MiB, only its beginning and its end are kept. The middle of a
/// long report is the output of the job, so the rest is still a form or a JSON object.
#[derive(Debug, Default)]
pub struct ReportBody {
    bytes: Vec<u8>,
    is_cut: bool,
}

impl ReportBody {
    /// Adds the next bytes of the body. `reserve` is asked for the memory that they need; without
    /// it, the body is cut.
    pub fn push(&mut self, bytes: &[u8], reserve: impl FnOnce(usize) -> bool) {
        let fits = !self.is_cut && self.bytes.len() + bytes.len() <= REPORT_BODY_MAX;
        let is_kept = fits && reserve(bytes.len());
        self.bytes.extend_from_slice(bytes);
        if !is_kept && self.bytes.len() > 2 * END_BYTES {
            self.bytes.drain(END_BYTES..self.bytes.len() - END_BYTES);
            self.bytes.shrink_to(4 * END_BYTES);
            self.is_cut = true;
        }
    }

    /// Returns the body to route. It `is_complete` unless the connection ended or timed out.
    pub fn finish(mut self, is_complete: bool) -> Vec<u8> {
        if self.is_cut {
            // Half an escape sequence would end a JSON string, or make it invalid.
            let last = self.bytes.split_off(END_BYTES);
            while self.bytes.iter().rev().take(ESCAPE_BYTES).any(|byte| *byte == b'\\') {
                self.bytes.pop();
            }
            self.bytes.extend(last.into_iter().skip_while(|byte| matches!(byte, b'\\' | b'"')));
        }
        if self.is_cut || !is_complete {
            self.bytes.extend_from_slice(CUT_MARK);
        }
        self.bytes
    }
}

/// Returns a body without the mark of [`ReportBody::finish`], and whether it had that.
pub(super) fn split_mark(body: &[u8]) -> (&[u8], bool) {
    body.strip_suffix(CUT_MARK).map_or((body, false), |rest| (rest, true))
}
