//! Wire and file formats that campana shares with peers and other software.

pub mod gossip;
pub mod http2;
pub mod json;
pub mod memberlist;
pub mod mesh;
pub mod msgpack;
pub mod protobuf;
pub mod punycode;
pub mod text;

#[cfg(test)]
pub(crate) mod vectors;
