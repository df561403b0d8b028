//! The released form of [`Engine::turn`](engine::Engine::turn).

#![allow(missing_docs, reason = "the items that these adapt are documented")]

use super::node::{Input, Node, Output, Work, WorkResult};
pub use crate::engine::turn::{INPUTS_PER_TURN_MAX, LIGHT_WORK_PER_TURN_MAX};
use crate::{
    engine,
    time::{Deadline, Now},
};

pub trait Execute {
    fn execute(&mut self, output: Output);

    fn run(&mut self, work: Work) -> WorkResult;
}

struct Adapter<'a, E>(&'a mut E);

impl<E: Execute> engine::Execute for Adapter<'_, E> {
    fn execute(&mut self, output: engine::Output) {
        self.0.execute(output.into());
    }

    fn run(&mut self, work: engine::Work) -> engine::WorkResult {
        self.0.run(work.into()).into()
    }
}

pub fn turn(
    node: &mut Node,
    now: Now,
    mut next_input: impl FnMut() -> Option<Input>,
    executor: &mut impl Execute,
) -> Option<Deadline> {
    node.0.turn(now, || next_input().map(Input::into), &mut Adapter(executor))
}
