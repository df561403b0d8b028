//! Tests on virtual time. They share one binary, so that core is linked once.
//!
//! A test that takes seconds of CPU time is ignored. `.ci/run` plays it in an optimized build.

mod checked_lists;
mod checked_pages;
mod cluster;
mod durability;
mod forecast;
mod history;
mod lost_page;
mod mail;
mod random;
mod rules;
mod seeds;
mod silent;
mod split;
mod state;
mod stored;
mod timeline;
