//! The encodings that only outbound connections need.

pub mod http2;

pub(crate) use campana_base::wire::{text, url};
