//! The receivers on the status page: their health on this member, and the button that tests one.

use alloc::{collections::BTreeSet, vec::Vec};

use maud::{Markup, html};

use crate::{
    access::Permission,
    config::Receiver,
    decision_log::IntegrationId,
    health::{Health, IntegrationKey, State},
    ui::{
        alerts,
        context::Context,
        formatting::{of_total, short},
        layout::icon,
        people,
    },
};

/// A row of the table.
struct Row<'a> {
    receiver: &'a Receiver,
    /// The receiver whose health is shown: the same, or the channel that it selects if it has no
    /// integrations of its own.
    sender: &'a Receiver,
    health: Vec<Health>,
}

impl<'a> Row<'a> {
    fn of(cx: Context<'a>, receiver: &'a Receiver) -> Self {
        let channel = cx.view.roster().selected(&receiver.name, cx.now).last();
        let channel = channel.and_then(|it| cx.view.config.receiver(it));
        let sender = channel.filter(|_| receiver.integrations.is_empty()).unwrap_or(receiver);
        let health = sender.integrations.iter().map(|it| {
            let integration = IntegrationId { name: it.name, index: it.index };
            let key = IntegrationKey { receiver: sender.name.clone(), integration };
            cx.view.health.get(&key).cloned().unwrap_or_default()
        });
        Self { receiver, sender, health: health.collect() }
    }

    fn count(&self, has: impl Fn(&State) -> bool) -> usize {
        self.health.iter().filter(|it| has(&it.state)).count()
    }

    fn show(&self, cx: Context<'_>, has_peers: bool) -> Markup {
        let (name, all) = (&self.receiver.name, &self.health);
        let is_on_call = cx.view.config.extensions().schedules.target(name).is_some();
        let is_own = *name == self.sender.name;
        let kinds = BTreeSet::from_iter(self.receiver.integrations.iter().map(|it| it.name));
        let kinds = Vec::from_iter(kinds.into_iter().chain(is_on_call.then_some("on_call")));
        let who = people::paged_by(cx, name, cx.now);
        html! { tr {
            th scope="row" {
                a href=(alerts::of_receiver(cx, name)) { bdi { (short(name, 80)) } } " "
                small { (kinds.join(", ")) }
            }
            td {
                (self.state(cx, has_peers))
                @if is_on_call {
                    p.err {
                        "pages " bdi { (who) }
                        @if !is_own { " via " bdi { (short(&self.sender.name, 80)) } }
                    }
                }
            }
            // The figures of a channel are in its own row.
            td.num.wideonly {
                @if is_own { (all.iter().map(|it| it.delivered_of_late(cx.now)).sum::<u64>()) }
            }
            td.num.wideonly { @if is_own { (all.iter().map(|it| it.waiting).sum::<usize>()) } }
            td.num.wideonly { @match all.iter().filter_map(|it| it.delivered_at).max() {
                _ if !is_own => {},
                Some(at) => (cx.time(at)),
                None => "none",
            } }
            @if cx.may(Permission::Admin) { td.num.only-script { @if !all.is_empty() {
                button type="button" data-test=(self.sender.name)
                    aria-label=(alloc::format!("Test {}", short(name, 80))) { "Test" }
            } } }
        } }
    }

    fn state(&self, cx: Context<'_>, has_peers: bool) -> Markup {
        let failing = self.health.iter().find_map(|it| match &it.state {
            State::Fails { since, error } => Some((it, *since, error)),
            _ => None,
        });
        let part = |count| {
            html! {
                @if let Some(part) = of_total(count, self.health.len()) { " (" (part) " integrations)" }
            }
        };
        html! {
            @if let Some((health, since, error)) = failing {
                span.to.bad {
                    (icon("bad")) "failing for " (cx.age(since))
                    (part(self.count(|it| matches!(it, State::Fails { .. }))))
                }
                p.err {
                    (short(&cx.view.config.error_for(cx.actor, error), 300))
                    @if let Some(at) = health.paused(cx.now) { ". Next attempt " (cx.wait(at)) "." }
                }
            } @else { span.to { @match self.count(|it| *it == State::Works) {
                _ if self.health.is_empty() => "no integrations",
                0 if has_peers => "not used by this member since its start",
                0 => "not used yet",
                count => { (icon("ok")) "healthy" (part(count)) },
            } } }
        }
    }
}

pub(super) fn section(cx: Context<'_>) -> Markup {
    let used = cx.view.config.receivers.iter().filter(|receiver| receiver.used);
    let mut rows = Vec::from_iter(used.map(|it| Row::of(cx, it)));
    rows.sort_by_key(|row| row.count(|it| matches!(it, State::Fails { .. })) == 0);
    let has_peers = cx.view.cluster.as_ref().is_some_and(|it| it.peers.len() + it.failed_peers > 1);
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
