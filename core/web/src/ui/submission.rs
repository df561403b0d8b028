//! What the plain forms share: the fields that identify a submission and its author, and the reason
//! and the input of a form that was refused.

use alloc::string::String;

use campana_model::on_call::acknowledgement::ACKNOWLEDGEMENT_AUTHOR_BYTES_MAX;
use maud::{Html, html};

use super::{
    context::{About, Context, RefusedForm, link},
    formatting::{ANNOTATION_TEXT_MAX, excerpt},
};

impl RefusedForm {
    /// The query parameter with the reason. It has no effect in a link.
    pub(crate) const PARAMETER: &str = "refused";

    /// Returns whether it has a reason. Without one, a button has only asked for the form again.
    pub(crate) const fn is_error(&self) -> bool {
        !self.reason.is_empty()
    }

    /// Returns the URL to which a refused form is sent again.
    pub(crate) fn link(
        about: About<'_>,
        path: &str,
        query: &[(&str, &str)],
        reason: &str,
    ) -> String {
        let reason = excerpt(reason, ANNOTATION_TEXT_MAX);
        link(about, path, &[query, &[(Self::PARAMETER, &*reason)]].concat())
    }
}

impl<'a> Context<'a> {
    /// Returns the value of a field in the form that was just refused.
    pub(super) fn filled(self, name: &str) -> Option<&'a str> {
        let field = self.refused_form?.fields.iter().rfind(|(key, _)| key == name);
        field.map(|(_, value)| &**value)
    }
}

/// Renders the hidden field that tells this page load from others. With it, a form that is sent
/// again is the same action.
pub(super) fn id_field(cx: Context<'_>) -> Html {
    let (seconds, nanos) = cx.now.parts();
    html! { input type="hidden" name="formId" value={ (seconds) "-" (nanos) }; }
}

/// Renders the required field with the user's name, which is fixed if they are signed in.
pub(super) fn author_field(cx: Context<'_>) -> Html {
    html! {
        div.field {
            label for="author" { "Your name" }
            input.in #author name="author" required autocomplete="name"
                value=[cx.user().or(cx.filled("author"))] readonly[cx.user().is_some()]
                maxlength=(ACKNOWLEDGEMENT_AUTHOR_BYTES_MAX);
        }
    }
}

/// Says why the form of this page was refused, if it was.
pub(super) fn refusal(cx: Context<'_>) -> Html {
    html! { @if let Some(refused) = cx.refused_form.filter(|form| form.is_error()) {
        p.card.error #refused data-rejected role="alert" { bdi { (refused.reason) } }
    } }
}
