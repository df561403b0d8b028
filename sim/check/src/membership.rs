//! Measures the membership protocol alone: failure detection time, traffic and false positives.
//!
//! [`Cluster`](campana_gossip::Cluster) values run on a virtual network without nodes, so
//! that a thousand members are feasible. Every figure is measured with Lifeguard and with plain
//! SWIM on the same seeds, and compared with the papers' predictions. Plain SWIM is the same code
//! with [`lifeguard`](campana_gossip::Settings::lifeguard) off; both have memberlist's other
//! additions, gossip ticks and TCP probes.

mod command;
mod formula;
mod measure;
mod net;
mod report;
#[cfg(test)]
mod tests;

pub(crate) use self::command::command;
