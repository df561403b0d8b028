//! Shows who is signed in, and the actions that the access rules allow and forbid.

use alloc::{string::String, vec::Vec};

use maud::{Markup, html};

use super::{context::Context, formatting::short};
use crate::{
    access::{Actor, Permission, Scope},
    label::{Labels, Matchers},
};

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

    /// Returns the labels of a permission's scopes. The access rules accept only matcher sets that
    /// name them.
    pub(super) fn scope_labels(self, permission: Permission) -> Vec<&'a str> {
        let scopes = self.actor.into_iter().flat_map(|it| it.scopes(permission));
        scopes.flat_map(|it| &it.0).map(|(name, _)| &**name).collect()
    }

    /// Returns whether an alert is within one of the scopes of a permission, or there are none.
    pub(super) fn is_in_scope(self, permission: Permission, labels: &Labels) -> bool {
        let mut scopes = self.actor.into_iter().flat_map(|it| it.scopes(permission)).peekable();
        scopes.peek().is_none() || scopes.any(|it| it.contains(labels))
    }
}

/// Renders the user's name for the navigation bar, as a link to the permissions.
pub(super) fn badge(cx: Context<'_>) -> Markup {
    html! {
        @if cx.actor.is_some() {
            a #user href=(cx.link("/settings", &[]) + "#access") {
                @match cx.user() {
                    Some(user) => { span.hide { "Signed in as " } bdi { (short(user, 60)) } }
                    None => "Not signed in",
                }
            }
        }
    }
}

/// Explains, above a form, that the user lacks its permission or has it only within scopes.
pub(super) fn limits(cx: Context<'_>, permission: Permission) -> Markup {
    html! {
        @if !cx.may(permission) {
            p #limits.error {
                "You may not " (permission.describe()) ": that needs the permission "
                code { (permission) } "."
            }
        } @else if let Some(matchers) = cx.actor.and_then(|actor| scopes(actor, permission)) {
            p #limits { "Your scope requires the matcher " code { (matchers) } "." }
        }
    }
}

/// Renders the section of the settings page that lists all permissions.
pub(super) fn section(cx: Context<'_>) -> Markup {
    let Some(actor) = cx.actor else { return html! {} };
    html! {
        section.card #access aria-labelledby="ah" {
            h2 #ah { "Permissions" }
            p {
                @match cx.user() {
                    Some(user) => { "Signed in as " bdi { (user) } "." }
                    None => "You are not signed in.",
                }
                @if !actor.groups().is_empty() { " Groups: " (actor.groups().join(", ")) "." }
            }
            dl.facts {
                @for permission in Permission::NAMED {
                    dt { code { (permission) } }
                    dd {
                        (if actor.may(permission) { "You may " } else { "You may not " })
                        (permission.describe())
                        @if let Some(matchers) = scopes(actor, permission) {
                            ", with the matcher " code { (matchers) }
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
