//! Access for measurements of cost, which must exclude the simulator's own work and records.

use campana_core::{
    engine::{Engine, Input, Request},
    id::CallId,
};
use campana_model::alert::AlertBatch;

use super::World;
use crate::host::{Confirmed, HostId};

impl World {
    /// Posts decoded alerts, without waiting for the response.
    pub(crate) fn post(&mut self, id: HostId, batch: AlertBatch) {
        self.host_mut(id).calls += 1;
        self.put(id, Input::request(CallId(self.host(id).calls), Request::PostAlerts(batch)));
    }

    /// Returns the bytes that a host has written to its journal, checkpoints and history.
    pub fn bytes_written(&self, id: HostId) -> u64 {
        self.host(id).written_bytes
    }

    /// Discards the logs, the responses, and the requests that the receivers have recorded.
    pub fn discard_records(&mut self) {
        self.receivers.discard_requests();
        for host in &mut self.hosts {
            host.log.clear();
            host.replies.clear();
            host.sends.values_mut().for_each(|request| *request = None);
            host.confirmed = Confirmed::default();
        }
    }

    /// Ends the simulation, and returns the running nodes.
    pub fn into_nodes(self) -> Vec<Engine> {
        self.hosts.into_iter().filter_map(|host| host.node).collect()
    }
}
