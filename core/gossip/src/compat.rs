//! The released names of renamed items, by module. New code does not use them.

/// Defines the released names of a module, which calls this macro with its path. An alias has to be
/// inside its module, and importing it from here would make a cycle.
macro_rules! released_names {
    (cluster) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{
            RecordInfo as Listed, StateChunk as Given, StateRequest as Wanted, TlsStats as Secured,
        };
    };
    (limits) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{
            GOSSIP_CHUNK_BYTES as GOSSIP_PIECE_BYTES,
            GOSSIP_CHUNK_BYTES_MAX as GOSSIP_PIECE_BYTES_MAX,
            GOSSIP_CHUNK_BYTES_PER_RECORD as GOSSIP_PIECE_BYTES_PER_RECORD,
            GOSSIP_DIGESTS_MAX as GOSSIP_SUMS_MAX, GOSSIP_FULL_FANOUT_MAX as GOSSIP_TELLS_ALL_MAX,
            GOSSIP_INBOUND_SYNCS_MAX as GOSSIP_ANSWERS_MAX,
            GOSSIP_LOG_TOPICS_MAX as GOSSIP_NAMES_TOLD_MAX,
        };
    };
    (wire::gossip) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::FrameCursor as Place;
    };
}
