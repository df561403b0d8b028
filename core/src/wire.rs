//! Wire and file formats that campana shares with peers and other software.

pub mod mesh;

pub use campana_base::wire::{json, protobuf, text, url};
pub use campana_client::wire::http2;
#[cfg(test)]
pub(crate) use campana_gossip::wire::vectors;
pub use campana_gossip::wire::{gossip, memberlist, msgpack};
