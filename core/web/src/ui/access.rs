//! Shows who is signed in, and the actions that the access rules allow and forbid.

use alloc::{collections::BTreeSet, string::String, vec::Vec};

use campana_config::access::{Actor, Permission, Scope};
use campana_labels::{Labels, Matcher, Matchers, Op};
use campana_model::{
    alert::Entry,
    nflog::hashes::has,
    on_call::{Acknowledgement, HandPage},
    page_label::is_page,
};
use campana_snapshot::selects;
use maud::{Html, html};

use super::{context::Context, formatting::short};

impl<'a> Context<'a> {
    /// Returns the name of the signed-in user.
    pub(super) fn user(self) -> Option<&'a str> {
        self.actor.and_then(Actor::user).map(|name| &**name)
    }

    /// Returns whether the user has a permission. Without access rules everybody has all.
    pub(super) fn may(self, permission: Permission) -> bool {
        self.actor.is_none_or(|actor| actor.may(permission))
    }

    /// Returns whether the user may use a permission on something with these matcher sets.
    pub(super) fn may_change(self, permission: Permission, sets: &[Matchers]) -> bool {
        self.actor.is_none_or(|actor| actor.check_scope(permission, "", sets).is_ok())
    }

    /// Returns whether the user may use a permission on at least one of some alerts.
    pub(super) fn may_act_on(self, permission: Permission, alerts: &[&Entry]) -> bool {
        self.may(permission) && alerts.iter().any(|alert| self.is_open_to_user(permission, alert))
    }

    /// Returns whether no scope keeps the user from an alert. Whoever is paged may acknowledge.
    pub(super) fn is_open_to_user(self, permission: Permission, alert: &Entry) -> bool {
        let was_paged = |user| self.view.pages().have_reached(user, alert);
        self.is_in_scope(permission, &alert.alert.labels)
            || permission == Permission::Acknowledge && self.user().is_some_and(was_paged)
    }

    /// Returns whether the user may resolve a page by hand: as its author, or as one who may
    /// answer.
    pub(super) fn may_resolve(self, page: &HandPage) -> bool {
        self.may(Permission::Acknowledge)
            || self.may(Permission::Page) && self.user() == Some(&*page.created_by)
    }

    /// Returns whether the user may create and end the overrides of a schedule.
    pub(super) fn may_override(self, schedule: &str) -> bool {
        self.actor.is_none_or(|actor| actor.check_schedule(schedule).is_ok())
    }

    /// Returns whether the user may end an acknowledgement for an alert, as one of its team or
    /// as somebody whom it has paged.
    pub(super) fn may_unacknowledge(self, it: &Acknowledgement, alert: &Entry) -> bool {
        has(&it.alerts, alert.nflog_hash) && self.may_act_on(Permission::Acknowledge, &[alert])
    }

    /// Narrows a proposed matcher set to the user's silence scopes: one set for each team that has
    /// matching alerts or, if no alert matches, one for the first team. A set that needs no change
    /// or cannot be narrowed is returned as it is.
    pub(super) fn narrow_to_scope(self, set: Vec<Matcher>) -> Vec<Vec<Matcher>> {
        if self.may_change(Permission::Silence, &[Matchers::new(set.clone())]) {
            return [set].into();
        }
        let scopes = || self.actor.into_iter().flat_map(|it| it.scopes(Permission::Silence));
        let alerts = self.view.alerts_where(self.now, |it| !set.is_empty() && selects(&set, it));
        let team_of = |labels: &'a Labels| {
            let scope = scopes().find(|it| it.contains(labels))?;
            scope.0.iter().map(|(name, _)| Some((&**name, labels.get(name)?))).collect()
        };
        let mut teams: BTreeSet<Vec<(&str, &str)>> =
            alerts.iter().filter_map(|it| team_of(&it.alert.labels)).collect();
        if let Some(scope) = scopes().next().filter(|_| alerts.is_empty()) {
            let open = scope.0.iter().filter(|(name, _)| set.iter().all(|it| it.name() != name));
            teams.insert(open.map(|(name, values)| (&**name, &*values[0])).collect());
        }
        let narrow = |team: &Vec<(&str, &str)>| {
            let others = set.iter().filter(|it| team.iter().all(|(name, _)| it.name() != *name));
            let own = team.iter().flat_map(|(name, value)| Matcher::new(name, Op::Equal, value));
            others.cloned().chain(own).collect()
        };
        if teams.is_empty() { [set].into() } else { teams.iter().map(narrow).collect() }
    }

    /// Returns the labels of a permission's scopes. The access rules accept only matcher sets that
    /// name them.
    pub(super) fn scope_labels(self, permission: Permission) -> Vec<&'a str> {
        let scopes = self.actor.into_iter().flat_map(|it| it.scopes(permission));
        scopes.flat_map(|it| &it.0).map(|(name, _)| &**name).collect()
    }

    /// Returns whether an alert is within one of the scopes of a permission, or there are none.
    /// Any scope may answer a page by hand, and no silence applies to one.
    pub(super) fn is_in_scope(self, permission: Permission, labels: &Labels) -> bool {
        if is_page(labels) {
            return permission == Permission::Acknowledge;
        }
        let mut scopes = self.actor.into_iter().flat_map(|it| it.scopes(permission)).peekable();
        scopes.peek().is_none() || scopes.any(|it| it.contains(labels))
    }
}

/// Renders the user's name for the navigation bar, as a link to the permissions, or the link to
/// sign in.
pub(super) fn badge(cx: Context<'_>) -> Html {
    html! {
        @if let Some(user) = cx.user() {
            a #user href=(cx.link("/settings", &[]) + "#access") {
                span.hide { "Signed in as " } bdi { (short(user, 60)) }
            }
        } @else if cx.actor.is_some() {
            a #user href=(cx.link("/sign-in", &[])) { "Sign in" }
        }
    }
}

/// Explains, above a form, that the user lacks its permission.
pub(super) fn limits(cx: Context<'_>, permission: Permission) -> Html {
    html! {
        @if !cx.may(permission) {
            p #limits.error {
                "You may not " (permission.describe()) ": that needs the permission "
                code { (permission) } "."
                @if cx.user().is_none() { " " a href=(cx.link("/sign-in", &[])) { "Sign in" } }
            }
        }
    }
}

/// Renders the section of the settings page that lists all permissions.
pub(super) fn section(cx: Context<'_>) -> Html {
    let Some(actor) = cx.actor else { return html! {} };
    html! {
        section.card #access aria-labelledby="ah" {
            h2 #ah { "Permissions" }
            p {
                @match cx.user() {
                    Some(user) => { "Signed in as " bdi { (user) } "." }
                    None => "You are not signed in.",
                }
                @if !actor.groups().is_empty() { " Groups: " (actor.groups().join("; ")) "." }
                @if !actor.unmatched_groups().is_empty() {
                    " Groups without a grant: " bdi { (actor.unmatched_groups().join("; ")) } "."
                }
            }
            dl.facts {
                @for permission in Permission::NAMED {
                    dt { code { (permission) } }
                    dd {
                        (if actor.may(permission) { "You may " } else { "You may not " })
                        (permission.describe())
                        @if let Some(matchers) = scopes(actor, permission) {
                            ", with the matcher " code { (matchers) }
                            @if permission == Permission::Acknowledge {
                                ", or if they have paged you or are a page by hand"
                            }
                        }
                        @let schedules = Vec::from_iter(actor.schedules());
                        @if permission == Permission::Override && !schedules.is_empty() {
                            ": " bdi { (schedules.join(", ")) }
                        }
                        "."
                    }
                }
            }
        }
    }
}

fn scopes(actor: &Actor, permission: Permission) -> Option<String> {
    let scopes: Vec<String> = actor.scopes(permission).map(Scope::describe).collect();
    (!scopes.is_empty()).then(|| scopes.join(", or "))
}
