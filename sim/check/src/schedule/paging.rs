//! Pages by hand, and the receivers that only they reach.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{
    Span, Webhook,
    rota::{WITHOUT_FALLBACK, local_time},
};

/// The receiver [`Paging::RECEIVER`], and its pages. No route leads to it, so the notifications of
/// all other receivers must be as without pages.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Paging {
    /// The webhook of each recipient. Its role has no meaning.
    pub webhooks: BTreeMap<Recipient, Webhook>,
    /// `after` of the step, and of the fallback if there is one.
    pub after: f64,
    /// When the successor takes over, in whole seconds, if the receiver has an `on_call` key.
    pub handoff: Option<f64>,
    /// The pages.
    pub pages: Vec<Page>,
}

/// A receiver that a page can reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Recipient {
    /// The paged receiver, or its person until the handoff.
    First,
    /// Its person after the handoff.
    Successor,
    /// The receiver of its step.
    Step,
    /// Its fallback, which only a receiver without a handoff has.
    Fallback,
}

/// A page by hand, and the reactions to it. Those need the ID from its response.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Page {
    /// When the request arrives.
    pub at: f64,
    /// The member that gets the request.
    pub member: usize,
    /// The group whose alerts it copies. Without one, it has a text.
    pub copies: Option<usize>,
    /// An acknowledgement that names it: the member, and a period of whole seconds.
    pub answer: Option<(usize, Span)>,
    /// When the same member is asked to expire that acknowledgement.
    pub taken_back_at: Option<f64>,
    /// A request to resolve it: the member and the time.
    pub resolution: Option<(usize, f64)>,
}

/// A request about a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PageRequest {
    /// It creates the page.
    Create,
    /// It acknowledges the page.
    Answer,
    /// It expires that acknowledgement.
    TakeBack,
    /// It resolves the page.
    Resolve,
}

impl Page {
    /// Returns the summary or the comment of the page with an index. It identifies the page in a
    /// notification, even if a crash has kept its ID from its author.
    pub fn text(index: usize) -> String {
        format!("page {index}")
    }

    /// Returns its requests, each with its member and its time.
    pub fn requests(&self) -> impl Iterator<Item = (PageRequest, usize, f64)> {
        let take_back = self.answer.zip(self.taken_back_at);
        [
            Some((PageRequest::Create, self.member, self.at)),
            self.answer.map(|(member, span)| (PageRequest::Answer, member, span.from)),
            take_back.map(|((member, _), at)| (PageRequest::TakeBack, member, at)),
            self.resolution.map(|(member, at)| (PageRequest::Resolve, member, at)),
        ]
        .into_iter()
        .flatten()
    }
}

impl Recipient {
    /// Returns the URL of its webhook.
    pub fn url(self) -> String {
        format!("http://pager/{self:?}")
    }
}

impl Paging {
    /// The name of the receiver that is paged.
    pub const RECEIVER: &str = "paged";

    /// Returns its elements of `receivers` in the main file.
    pub(super) fn receivers(&self) -> String {
        let mut text = String::new();
        text.extend(self.handoff.map(|_| format!("- name: {}\n", Self::RECEIVER)));
        for (recipient, Webhook { send_resolved, .. }) in &self.webhooks {
            let is_first = *recipient == Recipient::First;
            text += &match self.handoff {
                None if is_first => format!("- name: {}\n", Self::RECEIVER),
                _ => format!("- name: paged{recipient:?}\n"),
            };
            if is_first && self.webhooks.contains_key(&Recipient::Fallback) {
                text +=
                    &format!("  on_failure: {{receiver: pagedFallback, after: {}s}}\n", self.after);
            }
            let url = recipient.url();
            text +=
                &format!("  webhook_configs: [{{url: '{url}', send_resolved: {send_resolved}}}]\n");
        }
        text
    }

    /// Adds its elements to the sections of an extensions file.
    pub(super) fn extend(&self, text: &mut String) {
        let mut add = |section: &str, elements: String| add_to_section(text, section, elements);
        let (receiver, after) = (Self::RECEIVER, self.after);
        // A page that matches no escalation of its receiver takes the first.
        let escalation = format!(
            "- receiver: {receiver}\n  matchers: [alertname=Group0]\n  \
             steps: [{{after: {after}s, receiver: pagedStep}}]\n"
        );
        add("escalations", escalation);
        let Some(handoff) = self.handoff else { return };
        let on_call = "on_call: {schedule: help, via: page}";
        add("receivers", format!("- name: {receiver}\n  {on_call}\n{WITHOUT_FALLBACK}"));
        let mut schedule =
            "- name: help\n  location: UTC\n  fallback: pagedFirst\n  rotations:\n".to_owned();
        for (person, from) in [(Recipient::First, -3600.0), (Recipient::Successor, handoff)] {
            add("people", format!("- {{name: {person:?}, via: {{page: paged{person:?}}}}}\n"));
            let from = local_time(from);
            schedule += &format!("  - {{from: {from}, every: 1h, people: [{person:?}]}}\n");
        }
        add("schedules", schedule);
    }
}

/// Adds elements to a section of an extensions file, which is created if it is missing.
pub(super) fn add_to_section(text: &mut String, section: &str, elements: String) {
    let heading = format!("{section}:\n");
    match format!("\n{text}").find(&format!("\n{heading}")) {
        Some(start) => text.insert_str(start + heading.len(), &elements),
        None => *text += &(heading + &elements),
    }
}
