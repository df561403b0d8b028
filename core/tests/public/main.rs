//! Tests of core through its public API. They share one binary, so that core is linked once.

mod api_golden;
mod config_golden;
mod deprecated;
mod every_kind;
mod first_example;
mod notify_golden;
mod old_paths;
mod webhook_doc;
