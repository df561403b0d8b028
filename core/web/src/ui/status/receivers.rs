//! The receivers on the status page: their health on this member, and the button that tests one.

use alloc::{collections::BTreeSet, vec::Vec};
use core::iter::once;

use campana_base::json::Json;
use campana_config::{Receiver, access::Permission};
use campana_model::health::{Health, IntegrationKey, State};
use maud::{Html, html};

use crate::ui::{
    alerts,
    context::Context,
    formatting::{and, of_total, short},
    layout::icon,
    people,
};

/// Maximum refused pages that a row names. The API has all.
const REFUSED_PAGES_SHOWN: usize = 5;

/// A row of the table.
struct Row<'a> {
    receiver: &'a Receiver,
    /// The receivers that its `on_call` key selects now. They include a whole contact list.
    selected: Vec<&'a Receiver>,
    /// The integrations of the receiver, and of those that it selects.
    health: Vec<(IntegrationKey, Health)>,
}

impl<'a> Row<'a> {
    fn of(cx: Context<'a>, receiver: &'a Receiver) -> Self {
        let selected = cx.view.roster().selected(&receiver.name, cx.now);
        let selected = Vec::from_iter(selected.filter_map(|name| cx.view.config.receiver(name)));
        let senders = once(receiver).chain(selected.iter().copied());
        let health = senders.flat_map(|sender| cx.view.health_of(sender)).collect();
        Self { receiver, selected, health }
    }

    fn count(&self, has: impl Fn(&State) -> bool) -> usize {
        self.health.iter().filter(|(_, health)| has(&health.state)).count()
    }

    fn needs_attention(&self, cx: Context<'_>) -> bool {
        self.health.iter().any(|(_, health)| {
            matches!(health.state, State::Fails { .. }) || health.failed_test(cx.now).is_some()
        })
    }

    /// Returns the receivers that a test of this row sends to, as JSON.
    fn senders(&self) -> Json {
        let senders = once(self.receiver).chain(self.selected.iter().copied());
        let mut json = Json::default();
        json.list(senders.filter(|sender| !sender.integrations.is_empty()), |json, sender| {
            json.string(&sender.name);
        });
        json
    }

    fn show(&self, cx: Context<'_>, has_peers: bool) -> Html {
        let name = &self.receiver.name;
        let schedules = &cx.view.config.extensions().schedules;
        let channels = self.selected.iter().filter(|own| schedules.target(&own.name).is_none());
        let channels = Vec::from_iter(channels.map(|own| short(&own.name, 80)));
        let channel = channels.first();
        let kinds = BTreeSet::from_iter(self.receiver.integrations.iter().map(|it| it.name));
        let kinds = Vec::from_iter(kinds.into_iter().chain(channel.map(|_| "on_call")));
        // The figures of a channel are in its own row.
        let own = &self.health[..self.receiver.integrations.len()];
        let has_figures = channel.is_none() || !own.is_empty();
        let own = || own.iter().map(|(_, health)| health);
        html! { tr {
            th scope="row" {
                a href=(alerts::of_receiver(cx, name)) { bdi { (short(name, 80)) } } " "
                small { (kinds.join(", ")) }
            }
            td {
                (self.state(cx, has_peers))
                (self.refused(cx))
                @if channel.is_some() {
                    p.err {
                        "pages " bdi { (people::paged_by(cx, name, cx.now)) }
                        " via " bdi { (and(&channels)) }
                    }
                }
            }
            td.num.wideonly {
                @if has_figures { (own().map(|it| it.delivered_of_late(cx.now)).sum::<u64>()) }
            }
            td.num.wideonly { @if has_figures { (own().map(|it| it.waiting).sum::<usize>()) } }
            td.num.wideonly { @match own().filter_map(|it| it.delivered_at).max() {
                _ if !has_figures => {},
                Some(at) => (cx.time(at)),
                None => "none",
            } }
            @if cx.may(Permission::Admin) { td.num.only-script { @if !self.health.is_empty() {
                button type="button" data-test=(name) data-senders=(self.senders().text)
                    aria-label=(alloc::format!("Test {}", short(name, 80))) { "Test" }
            } } }
        } }
    }

    /// Lists the old pages that the receiver's own integrations refuse.
    fn refused(&self, cx: Context<'_>) -> Html {
        let own = self.health[..self.receiver.integrations.len()].iter();
        let pages = Vec::from_iter(own.flat_map(|(_, health)| health.refused.iter()));
        html! {
            @for page in pages.iter().take(REFUSED_PAGES_SHOWN) {
                p.err {
                    "refuses the resolved alert "
                    bdi { (short(&alloc::format!("{}", page.labels), 120)) } ": "
                    (short(&cx.view.config.error_for(cx.actor, &page.error), 300))
                }
            }
            @if pages.len() > REFUSED_PAGES_SHOWN {
                p.err { "and " (pages.len() - REFUSED_PAGES_SHOWN) " more" }
            }
        }
    }

    fn state(&self, cx: Context<'_>, has_peers: bool) -> Html {
        let failing = self.health.iter().find_map(|(key, health)| match &health.state {
            State::Fails { since, error } => Some((key, health, *since, error)),
            _ => None,
        });
        let failed_test =
            self.health.iter().find_map(|(key, health)| Some((key, health.failed_test(cx.now)?)));
        let part = |count| {
            html! {
                @if let Some(part) = of_total(count, self.health.len()) { " (" (part) " integrations)" }
            }
        };
        let describe = |key: &IntegrationKey, error: &str| {
            html! {
                @if key.receiver != self.receiver.name { bdi { (short(&key.receiver, 80)) } ": " }
                (short(&cx.view.config.error_for(cx.actor, error), 300))
            }
        };
        html! {
            @if let Some((key, health, since, error)) = failing {
                span.to.bad {
                    (icon("bad")) "failing for " (cx.age(since))
                    (part(self.count(|it| matches!(it, State::Fails { .. }))))
                }
                p.err {
                    (describe(key, error))
                    @if let Some(at) = health.paused(cx.now) { ". Next attempt " (cx.wait(at)) "." }
                }
            } @else if let Some((key, test)) = failed_test {
                span.to.bad { (icon("bad")) "failed a test at " (cx.time(test.at)) }
                p.err { (describe(key, &test.error)) }
            } @else { span.to { @match self.count(|it| *it == State::Works) {
                _ if self.health.is_empty() => "no integrations",
                0 if has_peers => "not used by this member since its start",
                0 => "not used yet",
                count => { (icon("ok")) "healthy" (part(count)) },
            } } }
        }
    }
}

pub(super) fn section(cx: Context<'_>) -> Html {
    let used = cx.view.receivers_in_use();
    let mut rows = Vec::from_iter(used.map(|it| Row::of(cx, it)));
    rows.sort_by_key(|row| !row.needs_attention(cx));
    let has_peers = cx
        .view
        .cluster
        .as_ref()
        .is_some_and(|cluster| cluster.peers.len() + cluster.missing_peers.len() > 1);
    html! {
        section.card.flat #receivers aria-labelledby="rh" {
            h2.head #rh {
                "Receivers " span.soft { "last 24 hours" @if has_peers { ", on this member" } }
            }
            div.wide tabindex="0" role="group" aria-labelledby="rh" { table {
                thead { tr {
                    th scope="col" { "Name" } th scope="col" { "State" }
                    th.num.wideonly scope="col" { "Delivered" }
                    th.num.wideonly scope="col" { "Pending" }
                    th.num.wideonly scope="col" { "Last delivery" }
                    @if cx.may(Permission::Admin) { th.only-script scope="col" { span.hide { "Test" } } }
                } }
                tbody { @for row in &rows { (row.show(cx, has_peers)) } }
            } }
        }
    }
}
