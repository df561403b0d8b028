//! Real processes on loopback. Most of these tests wait for something, so they are one program that
//! runs them side by side.

mod aws;
mod conformance;
mod crash;
mod ctl;
mod cut;
mod drills;
mod faults;
mod first_page;
mod history;
mod hostile;
mod http_client;
mod input;
mod interop;
mod local_zone;
mod mail;
mod manual;
mod migration;
mod moved;
mod network;
mod packaging;
mod parity;
mod prometheus;
mod recorder;
mod released;
mod strangers;
mod templates;
mod testing;
mod tracing;
mod walk;
mod web;
