//! A deterministic simulator that drives whole campana nodes on virtual time.
//!
//! A [`World`] holds hosts, their receivers, the network between them, and one event queue. Nothing
//! waits: the clock jumps from one event to the next. Like the runtimes, a host drives its node
//! only through [`campana_core::Engine::turn`], so every decision is made by production code.
//!
//! ```
//! use campana_sim_world::{HostSpec, World};
//!
//! let mut world = World::new(7);
//! let config = "
//! route: {receiver: team, group_wait: 30s}
//! receivers: [{name: team, webhook_configs: [{url: 'http://pager/hook'}]}]
//! ";
//! let host = world.add_host(HostSpec::new(config)).expect("a good configuration");
//! let body = br#"[{"labels": {"alertname": "Down"}}]"#;
//! let response = world.request(host, "POST", "/api/v2/alerts", body).expect("it responds");
//! assert_eq!(response.status, 200);
//! world.run_for(std::time::Duration::from_secs(31));
//! assert_eq!(world.receivers().received("pager").len(), 1);
//! ```
//!
//! The package `campana-sim` builds random testing on this, and has the program
//! `campana-sim`.

mod clock;
mod disk;
pub mod fleet;
mod heap;
mod host;
mod installation;
mod mail;
mod network;
mod notification;
mod receivers;
mod rng;
pub mod scenario;
pub mod script;
mod sender;
mod streams;
mod trace;
mod world;

pub use self::{
    clock::{Clock, START},
    disk::Disk,
    fleet::Fleet,
    heap::Heap,
    host::{HostId, HostSpec},
    installation::Installation,
    network::{Fault, FaultId, Link, Network, Verdict},
    notification::{Notification, Received},
    receivers::{Behaviour, Carrier, Fate, Receivers, Request, chat_settings, phone_settings},
    rng::SimRng,
    sender::Sender,
    trace::Trace,
    world::{Submitted, World},
};
