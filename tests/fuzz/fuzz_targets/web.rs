//! Arbitrary web and gossip TLS configuration files.
#![no_main]

use campana_config::Origin;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let origin = Origin { file: "web.yml", directory: "" };
    let _ = campana_config::web(bytes, &origin);
    let _ = campana_config::gossip_tls(bytes, &origin);
});
