//! Arbitrary files in the data directory, which must be loaded, rejected or repaired without a
//! panic.
#![no_main]

use campana_storage::persist::{self, CHECKPOINT_FILE, DataFile};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let _ = persist::decode(bytes);
    for name in [CHECKPOINT_FILE, "campana.journal.00000001", "nflog", "silences"] {
        for repair in [false, true] {
            let found = DataFile { name: name.to_owned(), bytes: bytes.to_vec() };
            let _ = persist::recover(vec![found], repair);
        }
    }
});
