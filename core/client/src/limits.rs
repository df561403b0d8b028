//! Re-exports the limits that have a released path or that other packages need. Each is defined
//! beside the code that enforces it.

pub use crate::client::{
    connection_plan::tunnel::PROXY_HEAD_BYTES_MAX,
    grpc::{GRPC_HEADERS_MAX, GRPC_RESPONSE_MAX, GRPC_WAIT},
    redactor::ERROR_DETAIL_BYTES_MAX,
    redirect::REDIRECTS_MAX,
    request::RETRY_AFTER_MAX,
    response::RESPONSE_BYTES_MAX,
    session::LIGHT_RESPONSE_BYTES_MAX,
    smtp::{SMTP_ACCEPT_WAIT, SMTP_QUIT_WAIT, SMTP_REPLY_WAIT, reply::SMTP_REPLY_BYTES_MAX},
};

released_names!(limits);
