//! Compares campana's deliveries with those of the [reference model](crate::model).
//!
//! Every firing episode that the model delivers, campana must deliver too, at most 10 s plus one
//! peer timeout per member later. Each further [`Allowance`] is counted when it is needed. At the
//! end of a run, a webhook must not show an alert as resolved that still fires.

mod check;
mod comparison;
mod deadline;
mod knowledge;
mod report;

pub(crate) use self::comparison::{describe_attempts, last_status};
pub use self::{
    comparison::Comparison,
    report::{Allowance, Release, Report},
};
