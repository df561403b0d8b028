//! Tests on virtual time. They share one binary, so that core is linked once.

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
