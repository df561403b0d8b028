//! Arbitrary Alertmanager data files. Exporting imported state and importing it again must
//! round-trip.
#![no_main]

use std::time::Duration;

use campana_storage::persist::{DataFile, export, recover};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    for name in ["silences", "nflog"] {
        let take = |bytes: Vec<u8>, repair| {
            recover(vec![DataFile { name: name.to_owned(), bytes }], repair).map(|it| it.saved)
        };
        let _ = take(bytes.to_vec(), false);
        let Ok(mut saved) = take(bytes.to_vec(), true) else { continue };
        let files = export(&saved, Duration::from_secs(60));
        let (.., bytes) = files.into_iter().find(|(_, file, ..)| *file == name).expect("both");
        let again = take(bytes, false).expect("we wrote it");
        // The export orders silences by ID.
        saved.silences.sort_by(|left, right| left.id.cmp(&right.id));
        assert_eq!((saved.silences, saved.nflog), (again.silences, again.nflog));
    }
});
