//! API requests with an arbitrary target and body.
#![no_main]

use campana_config::settings::{ExternalUrl, Settings};
use campana_web::api::{Head, Site};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|request: (&str, &[u8])| {
    let (target, body) = request;
    let external = ExternalUrl { text: "http://am".into(), route_prefix: "/".into() };
    let site = Site::with_settings(&Settings::default(), &external, 1);
    let headers = [("Content-Type", "application/json")];
    for method in ["GET", "POST"] {
        let head = Head { method, target, headers: &headers };
        let _ = site.admit(&head);
        let _ = site.route(&head, body, None);
    }
    for target in ["/api/v2/alerts", "/api/v2/silences"] {
        let head = Head { method: "POST", target, headers: &headers };
        let _ = site.route(&head, body, None);
    }
});
