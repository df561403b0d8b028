//! Alerts as clients post them, and the store that merges the posts.

mod batch;
pub mod firing;
mod limit;
pub(crate) mod silence_memo;
mod store;

pub use campana_labels::alert::Alert;

pub use self::store::{AtStop, Restored, Watch, fingerprints};
pub use self::{
    batch::{AlertBatch, Posted, PostedRef},
    firing::Update,
    store::{AlertTimes, Change, Entry, Mark, Rejected, RouteLists, Store},
};
