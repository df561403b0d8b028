//! The formats that peers exchange.

pub mod gossip;
pub mod memberlist;
pub mod msgpack;
#[doc(hidden)]
pub mod vectors;

pub(crate) use campana_base::wire::protobuf;
