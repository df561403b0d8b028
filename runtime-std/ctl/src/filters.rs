//! Warnings about filters that find nothing for another reason than the user would assume.
//!
//! They are not errors: `state` or `person` can be a real label, and scripts rely on exit status 0
//! for an empty result.

use std::{collections::BTreeSet, fmt};

use campana_base::text::export::for_terminal;
use campana_core::label::{Regex, parse};

use crate::{configuration, session::Session};

/// The filters of the web UI that look like label matchers.
const WEB_FILTERS: [&str; 3] = ["person", "receiver", "state"];

/// The maximum number of known names in a warning.
const NAMES_MAX: usize = 20;

/// Warns of matchers that look like filters of the web UI, unless a result has their label.
pub(crate) fn check_labels(
    session: &Session,
    matchers: &[String],
    has_label: impl Fn(&str) -> bool,
) {
    for (matcher, _) in matchers.iter().flat_map(|it| parse::matcher(session.mode, it)) {
        let name = matcher.name();
        if WEB_FILTERS.contains(&name) && !has_label(name) {
            warn(
                session,
                format_args!(
                    "{matcher} is a label matcher here, and no result has the label {name:?}; the \
                 filter by {name} is supported only in the web UI"
                ),
            );
        }
    }
}

/// Warns if the value of a flag is none of the names that occur in the data.
pub(crate) fn check_name<'a>(session: &Session, flag: &str, names: impl Iterator<Item = &'a str>) {
    let Some(wanted) = session.optional(flag) else { return };
    let names = BTreeSet::from_iter(names);
    if !names.contains(wanted) {
        unknown(session, flag, names);
    }
}

/// Warns if `--receiver` matches no receiver of a route, because the API selects alerts by those.
pub(crate) fn check_receiver(session: &Session) {
    // amtool makes no further request.
    let Some(text) = session.optional("receiver").filter(|_| !session.is_amtool()) else { return };
    let (Ok(pattern), Ok(config)) = (Regex::anchored(text), configuration::of_server(session))
    else {
        return;
    };
    let routed = BTreeSet::from_iter(config.tree.iter().map(|it| &*it.receiver));
    if !config.receivers.iter().any(|it| pattern.is_match(it.name.as_bytes())) {
        unknown(session, "receiver", routed);
    } else if !routed.iter().any(|it| pattern.is_match(it.as_bytes())) {
        warn(
            session,
            format_args!(
                "--receiver selects alerts by their route, and no route has the receiver \
                 {text:?}; for a person's channel, a step or a fallback, use `history --receiver` \
                 or the web UI"
            ),
        );
    }
}

/// Warns that the value of a flag is not among some names.
pub(crate) fn unknown(session: &Session, flag: &str, names: BTreeSet<&str>) {
    let mut known = Vec::from_iter(names.iter().copied().take(NAMES_MAX));
    known.extend((names.len() > NAMES_MAX).then_some("..."));
    known.extend(names.is_empty().then_some("none"));
    let (value, known) = (session.text(flag), known.join(", "));
    warn(
        session,
        format_args!(
            "--{flag}: {value:?} is unknown or unused; names in use: {}",
            for_terminal(&known)
        ),
    );
}

fn warn(session: &Session, text: impl fmt::Display) {
    if session.is_amtool() { session.hint(text) } else { session.warn(text) }
}
