//! The event loop policy: how many inputs one turn handles, and in which order.
//!
//! Both runtimes and the simulator call [`turn`] and nothing else, so that batching, order and
//! fairness are decided, and tested, once.

use crate::{
    node::{Input, Node, Output, Work, WorkResult},
    time::{Deadline, Now},
};

/// Maximum inputs per turn of the event loop. At about a microsecond per refreshed alert and 64
/// alerts per request they take a millisecond, which keeps timers punctual and limits the delay of
/// responses, which are sent at the end of the turn.
pub const INPUTS_PER_TURN_MAX: usize = 16;

/// Maximum light work items that the event loop runs inline per turn. At 10 to 20 microseconds
/// each, they delay inputs by about a millisecond at most.
pub const LIGHT_WORK_PER_TURN_MAX: usize = 64;

/// Executes outputs asynchronously: starts each one and returns at once.
pub trait Execute {
    /// Starts one output. Results come back as inputs of a later turn.
    fn execute(&mut self, output: Output);

    /// Runs a light job on the calling thread, and catches its panic.
    fn run(&mut self, work: Work) -> WorkResult;
}

/// Runs one iteration of the event loop: handles the available inputs, executes the node's outputs,
/// and returns the next deadline.
///
/// At most [`INPUTS_PER_TURN_MAX`] inputs are handled. A passed deadline is then handled in every
/// turn, so that a flood of inputs cannot starve timers. Inputs come first so that timers see all
/// available information: a flush must not send an alert whose silence or inhibiting alert has
/// already arrived, and a request must not time out if its response has arrived. Call the function
/// again at the returned deadline or on the next input, whichever is first; `None` means that only
/// an input can make the node act.
///
/// [Light](Work::is_light) jobs run inline, because a round trip to another thread costs more than
/// the job. Beyond [`LIGHT_WORK_PER_TURN_MAX`] per turn they go to a worker anyway, so that a burst
/// cannot delay inputs.
pub fn turn(
    node: &mut Node,
    now: Now,
    mut next_input: impl FnMut() -> Option<Input>,
    executor: &mut impl Execute,
) -> Option<Deadline> {
    for _ in 0..INPUTS_PER_TURN_MAX {
        let Some(input) = next_input() else { break };
        node.handle(now, input);
    }
    if node.deadline().is_some_and(|deadline| deadline.at <= now.instant) {
        node.handle(now, Input::Timeout);
    }
    let mut run = 0;
    while let Some(output) = node.poll() {
        match output {
            Output::Work(id, work) if run < LIGHT_WORK_PER_TURN_MAX && work.is_light() => {
                run += 1;
                let done = executor.run(work);
                node.handle(now, Input::Worked(id, done));
            }
            output => executor.execute(output),
        }
    }
    node.deadline()
}
