//! The event loop policy: how many inputs one turn handles, and in which order.
//!
//! Both runtimes and the simulator call `Engine::turn` and nothing else, so that batching, order
//! and fairness are decided, and tested, once.

use crate::engine::{Output, Work, WorkResult};

/// Maximum inputs per turn of the event loop. At about a microsecond per refreshed alert and 64
/// alerts per request they take a millisecond, which keeps timers punctual and limits the delay of
/// responses, which are sent at the end of the turn.
pub(crate) const INPUTS_PER_TURN_MAX: usize = 16;

/// Maximum light work items that the event loop runs inline per turn. At 10 to 20 microseconds
/// each, they delay inputs by about a millisecond at most.
pub(crate) const LIGHT_WORK_PER_TURN_MAX: usize = 64;

/// Executes outputs asynchronously: starts each one and returns at once.
pub trait Execute {
    /// Starts one output. Results come back as inputs of a later turn.
    fn execute(&mut self, output: Output);

    /// Runs a light job on the calling thread, and catches its panic.
    fn run(&mut self, work: Work) -> WorkResult;
}
