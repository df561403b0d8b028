//! OS access shared by all campana binaries: files, clocks, certificates, sockets and server
//! startup.
//!
//! The I/O here is blocking, and all decisions are left to the core. Each runtime has its own
//! concurrency model.
//!
//! To write one, begin with [`start::restore`] and [`event_loop::Backend`]. The example `pager` is
//! a whole runtime, which `docs/EMBEDDING.md` in the repository explains.

// The core uses this crate; depending on it here enables its CPU feature detection.
use crc32fast as _;

pub mod access;
mod addresses;
pub mod auto_reload;
#[cfg(feature = "client")]
pub mod client;
pub mod clock;
pub mod compress;
pub mod dial;
pub mod download;
pub mod event_loop;
pub mod files;
pub mod gossip;
pub mod history;
pub mod interrupt;
pub mod lanes;
mod lazy_files;
pub mod listen;
mod loading;
pub mod log;
pub mod memory;
mod modes;
pub mod names;
pub mod pool;
pub mod process;
mod quota;
pub mod readers;
mod recovery;
pub mod refusals;
pub mod response;
mod rollback;
pub mod send_error;
pub mod service_manager;
pub mod socket_activation;
pub mod start;
pub mod storage;
pub mod trust;
pub mod unwind;
pub mod validate;
mod volume;
pub mod web;
mod worker;
pub mod zone;
