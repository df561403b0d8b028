//! The query of a report.
//!
//! Programs append `/RESULT`, `?QUERY` or both to the text of their URL, even if that has a query.
//! The values that a heartbeat lists under `expect` tell those from a part of a value.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};

use campana_base::url;
use campana_labels::Labels;

use super::statement::{Claim, Statement, Statements, is_among, quoted};

/// The failures that count after any value. Others, such as `resources`, are too often the end of a
/// path.
const APPENDED_FAILURES: &str = "fail failed failure fatal error down";

/// The values of each label under a heartbeat's `expect`.
#[derive(Clone, Debug, Default)]
pub struct ListedValues(BTreeMap<String, BTreeSet<String>>);

/// The labels and results in a query.
#[derive(Debug, Default)]
pub struct Query {
    pub(crate) labels: Labels,
    pub(super) statements: Statements,
    /// A quoted label, and the end of its value that may be a result.
    pub(super) ambiguous: Option<(String, String)>,
}

/// The meaning of the text after the last slash of a pair.
enum Ending<'a> {
    Value,
    Result { pair: &'a str, statement: Statement },
    Ambiguous { pair: &'a str, status: &'a str },
}

impl ListedValues {
    pub(crate) fn add(&mut self, set: &Labels) {
        for (name, value) in set.iter() {
            self.0.entry(name.into()).or_default().insert(value.into());
        }
    }

    /// Returns whether any set has this label.
    pub(crate) fn has_label(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// Returns whether any set has a pair of the query, which is not decoded yet.
    fn has_pair(&self, pair: &str) -> bool {
        let (name, value) = decode_pair(pair);
        self.0.get(&name).is_some_and(|values| values.contains(&value))
    }
}

impl Query {
    /// Reads a query as it was sent. Results are split off only if it `may_have_result`.
    pub(super) fn read(raw: &str, listed: &ListedValues, may_have_result: bool) -> Self {
        let (mut query, mut labels) = (Self::default(), Vec::new());
        let mut pieces = raw.split('&').peekable();
        while let Some(piece) = pieces.next() {
            let (own, appended) = piece.split_at(own_length(piece, listed));
            let mut pairs = [own].into_iter().chain(appended.split('?').skip(1)).peekable();
            let mut is_label = true;
            while let Some(pair) = pairs.next() {
                // Some programs follow their `/fail` with further fields.
                let ends_query =
                    pairs.peek().is_some() || pieces.peek().is_none() || pair.ends_with("/fail");
                let ending = if may_have_result && ends_query {
                    ending(pair, listed)
                } else {
                    Ending::Value
                };
                let label = query.add(pair, ending, listed);
                // The first pair of a second query may belong to a URL in the value.
                if core::mem::take(&mut is_label) && !label.is_empty() {
                    labels.push(decode_pair(label));
                }
            }
        }
        Self { labels: Labels::from_pairs(labels), ..query }
    }

    /// Adds the statements of a pair, and returns the pair without its ending.
    fn add<'a>(&mut self, whole: &'a str, ending: Ending<'a>, listed: &ListedValues) -> &'a str {
        let (field, label) = match ending {
            Ending::Value => (whole, whole),
            Ending::Result { pair, statement } => {
                self.statements.add(statement);
                (pair, pair)
            }
            Ending::Ambiguous { pair, status } => {
                let (name, _) = decode_pair(pair);
                self.ambiguous = Some((quoted(&name), status.into()));
                (whole, pair)
            }
        };
        // An expected label is not a result, whatever its name.
        if !listed.has_pair(field) {
            let (name, value) = decode_pair(field);
            self.statements.add_field(&name, &value);
        }
        label
    }
}

/// Returns where a second query begins in a piece between two `&`, or else its length.
fn own_length(piece: &str, listed: &ListedValues) -> usize {
    let (Some(first), Some(last)) = (piece.find('?'), piece.rfind('?')) else { return piece.len() };
    let is_listed = |end: &usize| match ending(&piece[..*end], listed) {
        Ending::Result { pair, .. } => listed.has_pair(pair),
        Ending::Value | Ending::Ambiguous { .. } => listed.has_pair(&piece[..*end]),
    };
    [piece.len(), last].into_iter().find(is_listed).unwrap_or(first)
}

fn ending<'a>(whole: &'a str, listed: &ListedValues) -> Ending<'a> {
    let split = whole.trim_end_matches('/').rsplit_once('/');
    let Some((pair, status)) = split.filter(|_| !listed.has_pair(whole)) else {
        return Ending::Value;
    };
    let statement = Statement::of_segment(status);
    let (name, value) = decode_pair(pair);
    let is_appended = value.is_empty()
        || name == "instance"
        || listed.has_pair(pair)
        || is_among(APPENDED_FAILURES, status);
    let is_usual = statement.claim == Claim::Start
        || status == "log"
        || status.parse::<u8>().is_ok_and(|status| status > 0);
    if statement.claim == Claim::Unknown {
        Ending::Value
    } else if is_appended {
        Ending::Result { pair, statement }
    } else if is_usual && !whole.ends_with('/') {
        Ending::Ambiguous { pair, status }
    } else {
        Ending::Value
    }
}

/// Decodes `NAME=VALUE`. A pair with a bad escape is kept, because it may state a failure.
pub fn decode_pair(pair: &str) -> (String, String) {
    let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
    (decode(name), decode(value))
}

pub(super) fn decode(text: &str) -> String {
    url::decode(text.replace('+', " ").as_bytes())
}
