//! Contact with the host as all programs of campana have it: files, clocks, certificates, sockets
//! and the start of a server.
//!
//! Everything here blocks, and nothing here decides. How a program waits is its own.

// Core uses it; here it gets what needs a host.
use crc32fast as _;

pub mod answer;
pub mod caught;
#[cfg(feature = "client")]
pub mod client;
pub mod clock;
pub mod dial;
pub mod fault;
pub mod files;
pub mod gossip;
pub mod handed;
pub mod history;
pub mod lanes;
pub mod listen;
pub mod log;
pub mod memory;
pub mod pack;
pub mod pool;
pub mod process;
pub mod ready;
pub mod refusals;
pub mod start;
pub mod storage;
pub mod trust;
pub mod web;
pub mod zone;
