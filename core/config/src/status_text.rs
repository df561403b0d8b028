//! `config.original` of the status API: the printed main file, and the names of the routed
//! receivers that only the extensions file defines.
//!
//! Grafana and amtool load that text alone, and refuse a route to an undefined receiver.

use alloc::{borrow::Cow, format, string::String};

use campana_yaml::{Out, emit::Key};

use crate::{Config, access::Actor};

/// The line before the added names.
const HEADING: &str = "\n# Defined in the extensions file:\n";
/// The start of the section after `receivers`, which is always printed.
const NEXT_SECTION: &str = "\ntemplates:";

impl Config {
    /// Returns `config.original` as an actor may see it.
    #[doc(hidden)]
    pub fn status_text(&self, actor: Option<&Actor>) -> Cow<'_, str> {
        let [main, _] = self.printed_for(actor);
        let names = &self.extensions.routed_receivers;
        if names.is_empty() {
            return main.into();
        }
        let Some((before, after)) = main.split_once(NEXT_SECTION) else { return main.into() };
        let receiver = |name: &String| Out::Map([(Key::text("name"), Out::text(name))].into());
        let list = Out::List(names.iter().map(receiver).collect()).emit();
        let key = if before.contains("\nreceivers:") { "" } else { "receivers:\n" };
        format!("{before}{HEADING}{key}{}{NEXT_SECTION}{after}", list.trim_suffix('\n')).into()
    }
}

/// Returns the printed main file in `config.original`, which can be joined with the extensions.
pub fn main_of_status_text(text: &str) -> String {
    let parts = text.split_once(HEADING).and_then(|(before, rest)| {
        let (_, after) = rest.split_once(NEXT_SECTION)?;
        Some([before, NEXT_SECTION, after])
    });
    parts.map_or_else(|| text.into(), |parts| parts.concat())
}
