//! The query parameters of a request.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_base::event::Event;
use campana_labels::{Matcher, Mode, Regex, parse, quote::quote};
use campana_model::silence::States;
use campana_snapshot::{AlertFilter, FILTERS_MAX};

use super::{
    acknowledgements, head::parse_query, history::Resource, response::Response, route::Operation,
    unknown::is_refused,
};

const TRUE: [&str; 10] =
    ["true", "1", "yes", "ok", "y", "on", "selected", "checked", "t", "enabled"];
const FALSE: [&str; 7] = ["false", "0", "no", "n", "off", "f", "disabled"];

/// The parameters of campana's own endpoints that take several values.
const REPEATABLE: [&str; 3] = ["filter", "kind", "label"];

/// The parameters of one request.
pub(super) struct Params {
    pairs: Vec<(String, String)>,
    mode: Mode,
    /// Warnings about the parameters, to be logged.
    pub(super) events: Vec<Event>,
}

impl Params {
    pub(super) fn new(query: &str, mode: Mode) -> Self {
        Self { pairs: parse_query(query), mode, events: Vec::new() }
    }

    /// Returns the values of a parameter.
    pub(super) fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.pairs.iter().filter(move |(n, _)| n == name).map(|(_, value)| &**value)
    }

    /// Rejects the parameters that one of campana's own operations must not ignore.
    pub(super) fn check(&self, operation: Operation, query: &str) -> Result<(), Response> {
        let Some(known) = names_of(operation) else { return Ok(()) };
        if let Some(pair) = query.split('&').find(|it| !it.is_empty() && parse_query(it).is_empty())
        {
            let text = format!("{} in query is invalid; write % as %25 and ; as %3B", quote(pair));
            return Err(invalid(&text));
        }
        for (name, _) in &self.pairs {
            if !known.contains(&&**name) {
                if is_refused(name, known.iter().copied()) {
                    return Err(unknown(name, known));
                }
            } else if !REPEATABLE.contains(&&**name) && self.all(name).nth(1).is_some() {
                return Err(invalid(&format!("{name} in query must be given only once")));
            }
        }
        Ok(())
    }

    /// Returns whether a reload is a dry run. A misspelt one must not reload.
    pub(super) fn dry_run(&self) -> Result<bool, Response> {
        let is_misspelt = |name: &str| name != "dry_run" && name.to_lowercase().contains("dry");
        match self.pairs.iter().find(|(name, _)| is_misspelt(name)) {
            Some((name, _)) => Err(unknown(name, &["dry_run"])),
            None => self.strict_flag("dry_run", false),
        }
    }

    /// Parses a boolean of campana's own endpoints, for which an unknown word is an error.
    pub(super) fn strict_flag(&self, name: &str, default: bool) -> Result<bool, Response> {
        match self.all(name).last() {
            None => Ok(default),
            Some(_) if self.flag(name) => Ok(true),
            Some(value) if FALSE.iter().any(|word| word.eq_ignore_ascii_case(value)) => Ok(false),
            Some(value) => {
                Err(invalid(&format!("{name} in query must be true or false: {}", quote(value))))
            }
        }
    }

    /// Parses a boolean as Alertmanager's framework does: a few words are true and any other is
    /// false. The last value wins, and an empty or missing one means true.
    fn flag(&self, name: &str) -> bool {
        match self.all(name).last() {
            None | Some("") => true,
            Some(value) => TRUE.iter().any(|word| word.eq_ignore_ascii_case(value)),
        }
    }

    /// Parses a repeatable parameter that holds one matcher per value.
    pub(super) fn matchers(&mut self, name: &str, what: &str) -> Result<Vec<Matcher>, Response> {
        let mut matchers = Vec::new();
        let mut events = Vec::new();
        for value in self.all(name) {
            if matchers.len() == FILTERS_MAX {
                let text = format!("{what}more than {FILTERS_MAX} values of {name}");
                return Err(Response::message(400, &text));
            }
            let (matcher, warning) = parse::matcher(self.mode, value)
                .map_err(|e| Response::message(400, &format!("{what}{e}")))?;
            if let Some(warning) = warning {
                events.push(Event::MatcherWarning {
                    input: value.to_string(),
                    origin: "api".to_string(),
                    warning: warning.to_string(),
                });
            }
            matchers.push(matcher);
        }
        self.events.append(&mut events);
        Ok(matchers)
    }

    pub(super) fn alert_filter(&mut self) -> Result<AlertFilter, Response> {
        let matchers = self.matchers("filter", "")?;
        let receiver = match self.all("receiver").last() {
            None | Some("") => None,
            Some(pattern) => Some(Regex::anchored(pattern).map_err(|e| {
                Response::message(400, &format!("failed to parse receiver param: {e}"))
            })?),
        };
        Ok(AlertFilter {
            active: self.flag("active"),
            silenced: self.flag("silenced"),
            inhibited: self.flag("inhibited"),
            muted: self.flag("muted"),
            matchers,
            receiver,
            receiver_matchers: self.receiver_matchers()?,
        })
    }

    pub(super) fn receiver_matchers(&mut self) -> Result<Vec<Matcher>, Response> {
        self.matchers("receiver_matchers", "failed to parse receiver_matchers param: ")
    }

    pub(super) fn acknowledgements(&mut self) -> Result<acknowledgements::Filter, Response> {
        let expired = self.strict_flag("expired", false)?;
        let matchers = self.matchers("filter", "")?;
        Ok(acknowledgements::Filter {
            active: self.strict_flag("active", true)?,
            expired,
            matchers,
        })
    }

    pub(super) fn silences(&mut self) -> Result<(States, Vec<Matcher>), Response> {
        let states = States {
            active: self.flag("active"),
            pending: self.flag("pending"),
            expired: self.flag("expired"),
        };
        Ok((states, self.matchers("filter", "")?))
    }
}

/// Returns the parameters of an operation, or `None` if it accepts any: Alertmanager's operations
/// ignore unknown ones, and those of a beat or of clearing its failure are labels.
const fn names_of(operation: Operation) -> Option<&'static [&'static str]> {
    Some(match operation {
        Operation::Status
        | Operation::Receivers
        | Operation::Alerts
        | Operation::PostAlerts
        | Operation::Groups
        | Operation::Silences
        | Operation::PostSilence
        | Operation::Silence
        | Operation::ExpireSilence
        | Operation::Beat
        | Operation::ClearFailures => return None,
        Operation::Acknowledgements => &["active", "expired", "filter"],
        Operation::History(Resource::Events) => {
            &["since", "until", "filter", "receiver", "q", "fingerprint", "skip", "limit", "kind"]
        }
        Operation::History(Resource::Problems) => {
            &["since", "until", "filter", "receiver", "q", "fingerprint", "skip", "limit"]
        }
        Operation::History(Resource::Report) => &["since", "until", "timezone", "format", "limit"],
        Operation::History(Resource::Shifts) => &["since", "until", "timezone", "format"],
        Operation::History(Resource::Files) | Operation::AskWhatIf => &["since"],
        Operation::Schedules => &["at"],
        Operation::Calendar => &["person"],
        Operation::Overrides => &["expired"],
        Operation::TestReceiver => &["receiver", "label"],
        _ => &[],
    })
}

fn unknown(name: &str, known: &[&str]) -> Response {
    let known = if known.is_empty() { "none".into() } else { known.join(", ") };
    invalid(&format!("{} in query is unknown; valid parameters: {known}", quote(name)))
}

pub(super) fn invalid(text: &str) -> Response {
    Response::error(422, 601, text)
}
