//! The configuration and the delivery errors as clients see them that are not admins.
//!
//! Any header value, payload or URL path can be a credential, although its type is not a secret.
//! They are found by their declarations, so a new integration is covered too.

use alloc::{
    borrow::Cow,
    boxed::Box,
    collections::BTreeSet,
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::cmp::Reverse;

use campana_base::url::{MASKED, decode, escape_query, redact_path, split_authority};
use campana_client::{redactor::may_be_key, secret::MASK};
use campana_yaml::{Form, Node, Out, Scalar, Value};

use crate::{
    Config,
    access::{Actor, Permission, phone},
    connection::Syntax,
    declarations::{EXTENSIONS, MAIN},
    walk::{Place, Schema},
};

/// The minimum length of a value that is masked in errors. A shorter one would garble them.
const VALUE_BYTES_MIN: usize = 4;

/// The printed files without the values that only admins see. They can still be loaded.
#[derive(Debug)]
pub(super) struct ReaderView {
    main: String,
    extensions: String,
    /// Those values and the keys in them, which a service may echo; the longest first.
    hidden: Vec<String>,
}

/// Returns whether a client sees only what a reader may. Without access rules, there is no actor.
pub fn is_reader(actor: Option<&Actor>) -> bool {
    actor.is_some_and(|actor| !actor.may(Permission::Admin))
}

impl Config {
    /// Returns the printed main file and extensions file as an actor may see them.
    #[doc(hidden)]
    pub fn printed_for(&self, actor: Option<&Actor>) -> [&str; 2] {
        if !is_reader(actor) {
            return [&self.original, &self.extensions.original];
        }
        let ReaderView { main, extensions, .. } = self.reader_view();
        [main, extensions]
    }

    /// Returns a delivery error as an actor may see it.
    #[doc(hidden)]
    pub fn error_for<'a>(&self, actor: Option<&Actor>, error: &'a str) -> Cow<'a, str> {
        if is_reader(actor) { self.public_error(error).into() } else { error.into() }
    }

    /// Returns a delivery error without phone numbers and the values that only admins see.
    #[doc(hidden)]
    pub fn public_error(&self, error: &str) -> String {
        let hidden = self.reader_view().hidden.iter().filter(|value| error.contains(*value));
        phone::mask_error(
            &hidden.fold(error.into(), |text: String, value| text.replace(value, MASK)),
        )
    }

    fn reader_view(&self) -> &ReaderView {
        self.reader_view.get_or_init(|| {
            let mut values = BTreeSet::new();
            let main = mask_file(&self.original, MAIN, &mut values);
            let extensions = mask_file(&self.extensions.original, EXTENSIONS, &mut values);
            let mut hidden = Vec::from_iter(values);
            hidden.sort_by_key(|value| Reverse(value.len()));
            Box::new(ReaderView { main, extensions, hidden })
        })
    }
}

/// Masks a printed file, and adds the masked values to `hidden`.
fn mask_file(printed: &str, section: &str, hidden: &mut BTreeSet<String>) -> String {
    let Ok(Some(mut root)) = campana_yaml::load(printed) else { return String::new() };
    Schema::shared().walk(&mut root, section, &mut |place, node| mask(place, node, hidden));
    phone::mask_config(&Out::from(&root).emit())
}

fn mask(place: &Place<'_>, node: &mut Node, hidden: &mut BTreeSet<String>) {
    let is_payload = matches!(&*place.key.type_name, "any" | "map of any" | "map of string")
        && (place.section.ends_with("_config") || place.section == "oauth2");
    if let Value::Map(entries) = &mut node.value
        && (is_payload || place.key.name.contains("header") && place.type_name.starts_with("map"))
    {
        // Without a space after its colon, a value is a part of its key.
        for (index, (key, _)) in entries.iter_mut().enumerate() {
            if let Some((name, _)) = key.text().and_then(|key| key.split_once([':', '='])) {
                set(key, &format!("{name}-{MASKED}-{index}"));
            }
        }
    }
    let Some(text) = node.text().filter(|text| !text.is_empty() && *text != MASK) else { return };
    if is_payload && !node.is_null() || place.key.name == "values" {
        hide(text, hidden);
        hidden.extend((text.len() >= VALUE_BYTES_MIN).then(|| text.to_string()));
        set(node, MASK);
    } else if (Syntax::of(place.section, place.key).is_some_and(Syntax::is_url)
        || matches!(place.key.name, "audience" | "endpoint"))
        // Some of Slack's settings load only with this public URL.
        && text != Syntax::SlackUrl.placeholder(0)
    {
        let (_, path) = split_authority(text.split_once("://").map_or(text, |(_, rest)| rest));
        hide(path, hidden);
        hide(&decode(path.as_bytes()), hidden);
        set(node, &redact_path(text));
    }
}

/// Adds the words of a value that may be keys.
fn hide(text: &str, hidden: &mut BTreeSet<String>) {
    let words = text.split(|c: char| c.is_whitespace() || "/?&=:,;\"'{}".contains(c));
    for word in words.filter(|word| may_be_key(word)) {
        hidden.extend([word.into(), escape_query(word)]);
    }
}

fn set(node: &mut Node, text: &str) {
    node.value = Value::Scalar(Scalar { text: text.into(), form: Form::Text });
}
