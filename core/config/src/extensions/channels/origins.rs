//! Where the receivers of addresses come from, so that a problem names what the file has.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    sync::Arc,
    vec::Vec,
};

use campana_yaml::{Cursor, Problem, decode::SourceLocation};

/// The channel and the address of each receiver that a rewrite has added.
#[derive(Clone, Debug, Default)]
pub(crate) struct Origins {
    /// The number of elements of `receivers` that precede them.
    written_count: usize,
    receivers: Vec<Origin>,
    /// The path of each address, by the line and column of its value.
    addresses: BTreeMap<(u32, u32), Arc<str>>,
    channels: BTreeSet<Arc<str>>,
}

#[derive(Clone, Debug)]
struct Origin {
    /// The index in `channels`.
    channel: usize,
    address: SourceLocation,
}

impl Origins {
    pub(super) fn add_channel(&mut self, name: &Arc<str>) {
        self.channels.insert(name.clone());
    }

    /// Adds the receiver of the address at a cursor.
    pub(super) fn add_receiver(&mut self, channel: usize, at: &Cursor<'_>) {
        let (value, address) = (at.node.get("file").unwrap_or(at.node), at.source_location());
        self.addresses.insert((value.line, value.column), address.path.clone());
        self.receivers.push(Origin { channel, address });
    }

    pub(super) const fn set_written_count(&mut self, count: usize) {
        self.written_count = count;
    }

    /// Returns whether the file has a channel of this name.
    pub(crate) fn has_channel(&self, name: &str) -> bool {
        self.channels.contains(name)
    }

    /// Returns the path of the address at which a problem is located.
    pub(crate) fn address_at(&self, problem: &Problem) -> Option<&str> {
        self.addresses.get(&(problem.line, problem.column)).map(|path| &**path)
    }

    /// Gives a problem of an added receiver the path of its address or of its channel.
    pub(crate) fn relocate(&self, problem: &mut Problem) {
        let Some((origin, rest)) = self.find(&problem.path) else { return };
        let of_channel = || format!("channels[{}]{rest}", origin.channel);
        problem.path = self.address_at(problem).map_or_else(of_channel, Into::into);
    }

    /// Moves the error of an added receiver to its address. The channel alone has been checked.
    pub(crate) fn blame_address(&self, problem: &mut Problem) {
        if let Some((origin, _)) = self.find(&problem.path) {
            *problem = Problem { kind: problem.kind, ..origin.address.problem("", &*problem.text) };
        }
    }

    /// Returns the added receiver at which a path begins, and the rest of the path.
    fn find<'p>(&self, path: &'p str) -> Option<(&Origin, &'p str)> {
        let (index, rest) = path.strip_prefix("receivers[")?.split_once(']')?;
        let index = index.parse::<usize>().ok()?.checked_sub(self.written_count)?;
        Some((self.receivers.get(index)?, rest))
    }
}
