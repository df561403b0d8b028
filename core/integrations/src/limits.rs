//! Re-exports the limits that have a released path or that other packages need. Each is defined
//! beside the code that enforces it.

pub use crate::notify::{
    attempt::ATTEMPT_REQUESTS_MAX,
    email::{
        address::{MAIL_ADDRESSES_MAX, MAIL_COMMENTS_MAX},
        login::REFUSED_LOGIN_PAUSE_MAX,
    },
    fallback_message::{
        FALLBACK_ALERTS_MAX, FALLBACK_BYTES_MAX, FALLBACK_SECONDARY_BYTES_MAX,
        FALLBACK_SUMMARY_BYTES_MAX,
    },
    job::{LIGHT_ALERT_BYTES_MAX, LIGHT_ALERTS_MAX},
    log::{LOG_ALERTS_MAX, LOG_LABELS_BYTES_MAX},
    route_labels::{ROUTE_LABEL_BYTES_MAX, ROUTE_LABEL_DEPTH_MAX, ROUTE_LABEL_STEPS_MAX},
};

released_names!(limits);
