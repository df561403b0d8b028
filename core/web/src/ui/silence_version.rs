//! The version of a silence that a page shows, and the silences that have taken its place.

use alloc::{format, string::String};

use campana_base::{json::Json, time::rfc3339::utc_millis};
use campana_model::silence::{Silence, State};
use maud::{Html, html};

use super::{conditions, context::Context, formatting::short};

/// The maximum number of successors that a page links to.
const SUCCESSORS_MAX: usize = 5;

/// Serializes the fields by which the script detects that a silence has changed. A change of its
/// matchers ends a silence.
pub(super) fn as_json(silence: &Silence) -> String {
    let mut json = Json::default();
    json.object(|json| {
        json.text("id", &silence.id.0);
        json.text("endsAt", &utc_millis(silence.ends_at));
        json.text("updatedAt", &utc_millis(silence.updated_at));
        json.text("comment", &silence.comment);
    });
    json.text
}

/// Links to the silences that apply instead of an expired one: those with its matchers, and the one
/// that started in the instant in which an edit ended it.
pub(super) fn successors(cx: Context<'_>, expired: &Silence) -> Html {
    let was_ended_by_hand = expired.updated_at >= expired.ends_at;
    let found = cx.view.silences.iter().filter(|other| {
        other.state(cx.now) != State::Expired
            && (other.matcher_sets == expired.matcher_sets
                || was_ended_by_hand
                    && [other.starts_at, other.updated_at].contains(&expired.ends_at))
    });
    html! { @for other in found.take(SUCCESSORS_MAX) {
        p.successor {
            "Replaced by "
            a href=(cx.link(&format!("/silences/{}", other.id), &[])) {
                bdi { (short(&conditions::in_words(other), 200)) }
            }
            ", until " (cx.time(other.ends_at)) "."
        }
    } }
}
