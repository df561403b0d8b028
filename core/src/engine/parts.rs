//! The components that one step of the delivery path borrows from the node.

use campana_dispatch::{
    context::Context, delivery::Ids, dispatcher::Dispatcher, notifier::Notifier, on_call::OnCall,
};

/// The components of the delivery path, and the state that they borrow.
pub(super) struct Parts<'a> {
    pub(super) cx: Context<'a>,
    pub(super) dispatcher: &'a mut Dispatcher,
    pub(super) on_call: &'a mut OnCall,
    pub(super) notifier: &'a mut Notifier,
    pub(super) ids: &'a mut Ids,
}
