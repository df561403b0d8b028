//! The keys of a receiver for which the released structs have no field.

use alloc::{collections::BTreeMap, string::String, vec::Vec};

use super::{limit::Limit, on_call, receiver::Receiver};
use crate::{
    notify::notice,
    on_call::OnCallTarget,
    yaml::{Out, Problem, decode::SourceLocation, emit::Fields},
};

/// The options of the receivers, by name.
pub(in crate::config) type OptionsByName = BTreeMap<String, ReceiverOptions>;

#[derive(Clone, Debug, Default)]
pub(in crate::config) struct ReceiverOptions {
    pub(in crate::config) limit: Option<(Limit, SourceLocation)>,
    pub(in crate::config) on_call: Option<(OnCallTarget, SourceLocation)>,
    /// Where `acknowledge_by_reply` and `notify_acknowledged` are set to true.
    pub(in crate::config) replies: Option<SourceLocation>,
    pub(in crate::config) notices: Option<SourceLocation>,
    /// Whether `optional` is true. It belongs to an entry, so a merge drops it.
    pub(in crate::config) is_optional: bool,
}

impl ReceiverOptions {
    /// Adds the keys that the extensions file sets.
    pub(in crate::config) fn merge(&mut self, other: Self) {
        self.limit = self.limit.take().or(other.limit);
        self.on_call = self.on_call.take().or(other.on_call);
        self.replies = self.replies.take().or(other.replies);
        self.notices = self.notices.take().or(other.notices);
    }

    pub(in crate::config) fn locations(&mut self) -> impl Iterator<Item = &mut SourceLocation> {
        self.limit
            .iter_mut()
            .map(|it| &mut it.1)
            .chain(&mut self.replies)
            .chain(&mut self.notices)
            .chain(self.on_call.as_mut().map(|it| &mut it.1))
    }

    /// Checks the keys against the integrations of both files.
    pub(in crate::config) fn check(&self, receiver: &Receiver, problems: &mut Vec<Problem>) {
        problems.extend(self.limit.as_ref().and_then(|it| Limit::conflict(receiver, &it.1)));
        let kinds = || receiver.entries.iter().map(|it| &it.kind);
        if let Some(at) = &self.replies
            && !kinds().filter_map(|it| it.follower()).any(|it| it.abilities().replies)
        {
            let text = "this receiver cannot get replies; remove acknowledge_by_reply, or add \
                Twilio SMS from a phone number, Pushover with priority 2, Slack with a bot token, \
                or Matrix";
            problems.push(at.problem("", text));
        }
        if let Some(at) = &self.notices
            && kinds().all(|it| notice::settings(it).is_none())
        {
            let text = "this receiver cannot send a quiet message; remove notify_acknowledged, or \
                add a chat, email, SMS, push or webhook integration";
            problems.push(at.problem("", text));
        }
    }

    pub(in crate::config) fn print(&self, fields: &mut Fields) {
        if let Some((target, _)) = &self.on_call {
            fields.put("on_call", on_call::print(target));
        }
        if let Some((limit, _)) = &self.limit {
            fields.put("limit", limit.print());
        }
        for (key, at) in
            [("acknowledge_by_reply", &self.replies), ("notify_acknowledged", &self.notices)]
        {
            if at.is_some() {
                fields.put(key, Out::boolean(true));
            }
        }
        if self.is_optional {
            fields.put("optional", Out::boolean(true));
        }
    }
}
