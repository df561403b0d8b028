//! Tests of core through its public API. They share one binary, so that core is linked once.

mod api_golden;
mod config_golden;
mod every_kind;
mod notify_golden;
mod page_texts;
mod webhook_doc;
