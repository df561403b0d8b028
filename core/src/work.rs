//! Runs a node's [`Work`], on any thread. This module is in a layer above the node, because some
//! jobs run nodes of their own.

use alloc::boxed::Box;

use crate::{
    foresee::{reload, what_if},
    node::{Done, Records, Work, load_config},
};

impl Work {
    /// Runs the job and returns its result.
    pub fn run(self) -> Done {
        match self {
            Self::DecodeRecords { key, data, source } => {
                Done::Records(Box::new(Records::decode(&key, &data).sorted()), source)
            }
            Self::Free(garbage) => {
                drop(garbage);
                Done::Freed
            }
            Self::EncodeState(state) => Done::State(state.encode()),
            Self::EncodeCheckpoint(state) => Done::Checkpoint(state.encode()),
            Self::LoadConfig { text, options } => {
                Done::Config(Box::new(load_config(&text, &options)))
            }
            Self::CompleteConfig { config, files } => {
                Done::Config(Box::new(config.complete(&files)))
            }
            Self::PackHistory(job) => Done::HistoryPacked(Box::new(job.run())),
            Self::Part(part) => Done::Part(part.go_on()),
            Self::ReadStream(unread) => Done::StreamRead(Box::new(unread.read())),
            Self::Regroup(job) => Done::Regrouped(Box::new(job.run())),
            Self::Rehearse(rehearsal) => Done::Rehearsed(reload::answer(*rehearsal)),
            Self::Step(work) => Done::Step(Box::new(work.run())),
            Self::WhatIf(asked) => Done::Part(what_if::begin(*asked)),
        }
    }
}
