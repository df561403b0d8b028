//! Instruction and allocation budgets for campana's most frequent operations.
//!
//! Timings are unreliable on a shared machine, but counts are deterministic. For each operation, a
//! separate process prepares it, runs it once and counts its cost. The file `budget.txt` holds the
//! limits.

pub mod history;
pub mod load;
pub mod operations;
pub mod pauses;
pub mod table;
