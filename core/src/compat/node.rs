//! The released form of the [`Engine`].

#![allow(missing_docs, reason = "the items that these adapt are documented")]

use alloc::{string::String, sync::Arc};
use core::net::{IpAddr, SocketAddr};

pub use super::io::{Input, Output, ReloadDryRun, WhatIf, Work, WorkResult};
use super::options::Options;
pub use crate::engine::{
    Checkpoint, Decision, EncodedState, FullState, Garbage, Packed, Packing, Part, PartResult,
    Records, Regroup, Regrouped, Served, Stage,
};
use crate::{
    access::Rules,
    cluster,
    config::{Config, ConfigError},
    engine::{self, Capability, Engine},
    event::Event,
    nflog::Log,
    persist::Saved,
    rng::Seed,
    time::{Deadline, Now},
    view::View,
};

#[derive(Debug)]
pub struct Start {
    pub options: Arc<Options>,
    pub external_url: Arc<str>,
    pub hostname: Arc<str>,
    pub config: Arc<Config>,
    pub gossip: Option<cluster::Settings>,
    pub saved: Saved,
    pub seed: Seed,
}

#[derive(Debug)]
pub struct Node(pub(super) Engine);

impl Node {
    pub fn new(now: Now, start: Start) -> Self {
        let Start { options, external_url, hostname, config, gossip, saved, seed } = start;
        let start = engine::Start::new(options.settings().into(), config, seed);
        Self(Engine::new(now, engine::Start { external_url, hostname, gossip, saved, ..start }))
    }

    pub fn handle(&mut self, now: Now, input: Input) {
        self.0.handle(now, input.into());
    }

    #[must_use = "outputs must be carried out"]
    pub fn poll(&mut self) -> Option<Output> {
        self.0.poll().map(Output::from)
    }

    pub fn deadline(&self) -> Option<Deadline> {
        self.0.deadline()
    }

    pub fn view(&self) -> Arc<View> {
        self.0.view()
    }

    pub fn nflog(&self) -> &Log {
        self.0.nflog()
    }

    pub fn trust_calls(&mut self) {
        self.0.enable(Capability::AccessControl);
    }

    pub fn let_writes_overtake_syncs(&mut self) {
        self.0.enable(Capability::OrderedWrites);
    }

    pub fn access_rules(&self) -> Option<&Arc<Rules>> {
        self.0.access_rules()
    }

    pub fn pending(&self) -> String {
        self.0.pending()
    }

    pub fn persist_refresh_tokens(&mut self, stored: Result<Option<&[u8]>, String>) {
        self.0.persist_refresh_tokens(stored);
    }

    pub fn set_batch_size(&mut self, batch_size: usize) {
        self.0.set_batch_size(batch_size);
    }

    #[deprecated(note = "renamed to `set_batch_size`")]
    #[doc(hidden)]
    pub fn set_helping(&mut self, batch_size: usize) {
        self.set_batch_size(batch_size)
    }
}

pub fn load_config(text: &[u8], options: &Options) -> Result<Config, ConfigError> {
    engine::load_config(text, &options.settings())
}

pub fn gossip_settings(
    options: &Options,
    advertise: SocketAddr,
) -> Result<cluster::Settings, String> {
    engine::gossip_settings(&options.settings(), advertise)
}

pub fn gossip_start(
    options: &Options,
    bound: SocketAddr,
    own: impl IntoIterator<Item = IpAddr>,
) -> Result<(cluster::Settings, Option<Event>), String> {
    engine::gossip_start(&options.settings(), bound, own)
}

released_names!(node);
