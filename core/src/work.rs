//! Runs a node's [`Work`], on any thread. This module is in a layer above the node, because some
//! jobs run nodes of their own.

use alloc::boxed::Box;

use crate::{
    engine::{Records, Work, WorkResult, load_config},
    simulation::{reload, what_if},
};

impl Work {
    /// Runs the job and returns its result.
    pub fn run(self) -> WorkResult {
        match self {
            Self::DecodeRecords { key, data, source } => {
                WorkResult::Records(Box::new(Records::decode(&key, &data).sorted()), source)
            }
            Self::Free(garbage) => {
                drop(garbage);
                WorkResult::Freed
            }
            Self::EncodeState(state) => WorkResult::State(state.encode()),
            Self::EncodeCheckpoint(state) => WorkResult::Checkpoint(state.encode()),
            Self::LoadConfig { text, settings } => {
                WorkResult::Config(Box::new(load_config(&text, &settings)))
            }
            Self::CompleteConfig { config, files } => {
                WorkResult::Config(Box::new(config.complete(&files)))
            }
            Self::PackHistory(job) => WorkResult::HistoryPacked(Box::new(job.run())),
            Self::Part(part) => WorkResult::Part(part.go_on()),
            Self::ReadStream(unread) => WorkResult::StreamRead(Box::new(unread.read())),
            Self::Regroup(job) => WorkResult::Regrouped(Box::new(job.run())),
            Self::DryRun(dry_run) => WorkResult::DryRun(reload::dry_run(*dry_run)),
            Self::Step(work) => WorkResult::Step(Box::new(work.run())),
            Self::WhatIf(request) => WorkResult::Part(what_if::start(*request)),
        }
    }
}
