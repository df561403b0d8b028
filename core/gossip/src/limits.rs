//! Re-exports the limits that have a released path or that other packages need. Each is defined
//! beside the code that enforces it.

pub use crate::{
    cluster::{
        GOSSIP_INBOUND_SYNCS_MAX,
        bulk::{GOSSIP_BULK_BYTES_MAX, GOSSIP_BULK_MESSAGE_BYTES},
        dial::{GOSSIP_DIALS_MAX, GOSSIP_FAILED_PEERS_MAX},
        digest::GOSSIP_DIGESTS_MAX,
        gossip::{
            GOSSIP_BULK_STREAMS_MAX, GOSSIP_FULL_FANOUT_MAX, GOSSIP_FULL_STATE_RELAYS_MAX,
            GOSSIP_QUEUE_MAX,
        },
        local::GOSSIP_LOG_TOPICS_MAX,
        merge::GOSSIP_MEMBERS_MAX,
        probe::GOSSIP_RELAYS_MAX,
        settle::GOSSIP_STATE_WAIT_MAX,
        state::{
            GOSSIP_CHUNK_BYTES, GOSSIP_CHUNK_BYTES_MAX, GOSSIP_CHUNK_BYTES_PER_RECORD,
            GOSSIP_STATE_SENT_MAX,
        },
        streams::{GOSSIP_HELD_BYTES_MAX, GOSSIP_STREAMS_MAX},
        tls::{GOSSIP_PIPE_PACKETS_MAX, GOSSIP_PIPES_MAX},
        transfer::GOSSIP_FEEDS_MAX,
    },
    wire::{
        gossip::{GOSSIP_FRAME_BYTES_MAX, MESH_RECORD_BYTES_MAX},
        memberlist::{
            body::{GOSSIP_META_BYTES_MAX, GOSSIP_NAME_BYTES_MAX},
            packet::{GOSSIP_NESTING_MAX, GOSSIP_PACKET_BYTES, GOSSIP_UNPACKED_BYTES_MAX},
            stream::{
                GOSSIP_ERROR_BYTES_MAX, GOSSIP_NODES_MAX, GOSSIP_PACKED_BYTES_MAX,
                GOSSIP_STATE_BYTES_MAX, GOSSIP_STREAM_BYTES_MAX, GOSSIP_STRUCT_BYTES_MAX,
                GOSSIP_UNPACKED_FACTOR_MAX, GOSSIP_UNPACKED_FREE_BYTES,
            },
        },
    },
};

released_names!(limits);
