//! Alerts as clients post them, and the store that merges the posts.

mod batch;
pub(crate) mod firing;
mod limit;
pub(crate) mod silence_memo;
mod store;

pub use campana_labels::alert::Alert;

pub(crate) use self::store::{AtStop, Restored, Watch, fingerprints};
pub use self::{
    batch::{AlertBatch, Posted, PostedRef},
    firing::Update,
    store::{AlertTimes, Change, Entry, Mark, Rejected, RouteLists, Store},
};
