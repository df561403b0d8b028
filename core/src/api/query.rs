//! The parameters of GET requests, and the queries they make.

use alloc::{
    boxed::Box,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use super::{Site, head::parse_query, history::Question, response::Response};
use crate::{
    event::Event,
    history::detail::mark_live,
    label::{Matcher, Mode, Regex, parse},
    limits::FILTERS_MAX,
    silence::{Draft, States},
    time::Timestamp,
    ui::{Asset, Page},
    view::{AlertFilter, View},
};

/// A read of the node's state, to be answered over a view.
#[derive(Clone, Debug)]
pub struct Query {
    pub(super) ask: Ask,
    pub(super) handler: &'static str,
    /// The origin whose pages may read the answer, besides the server's own.
    pub(super) allowed: Option<String>,
    /// The files of history that it needs.
    pub(super) past: Option<Vec<(String, Vec<u8>)>>,
}

impl Query {
    /// Returns the folder with the files of history that the answer needs, and since when; `None`
    /// if it needs none. Give them to [`with_history`](Self::with_history).
    pub fn wants_history<'a>(
        &self,
        site: &'a Site,
        now: Timestamp,
    ) -> Option<(&'a str, Timestamp)> {
        match &self.ask {
            Ask::History(question) => Some((&site.storage, question.since(now))),
            Ask::Page(page, offset, _) if !site.storage.is_empty() => {
                Some((&site.storage, page.wants_history(now, *offset)?))
            }
            _ => None,
        }
    }

    /// Takes files of history, by their names and in the order of their numbers.
    #[must_use]
    pub fn with_history(mut self, files: Vec<(String, Vec<u8>)>) -> Self {
        self.past = Some(files);
        self
    }

    /// Returns those files, marked as current if the server is recording.
    pub(super) fn history_files(&self, view: &View, now: Timestamp) -> Vec<(String, Vec<u8>)> {
        let mut files = self.past.clone().unwrap_or_default();
        if view.trail.outlook.is_recording {
            mark_live(&mut files, now);
        }
        files
    }
}

/// What a query asks for.
#[derive(Clone, Debug)]
pub(super) enum Ask {
    Alerts(AlertFilter),
    Groups(AlertFilter),
    /// The families to show; all of them when there are no names.
    Metrics(Vec<String>),
    Ready {
        /// Whether the answer has a body.
        has_body: bool,
    },
    Health,
    History(Box<Question>),
    Receivers(Vec<Matcher>),
    Silence(String),
    Silences(States, Vec<Matcher>),
    Status,
    /// With the minutes by which the reader's clock is ahead of UTC, and the prefix of links.
    Page(Box<Page>, i16, String),
    /// Asked like the rest, because answers to queries are packed.
    Asset(Asset),
    Explain(String),
    /// What a silence would hold back.
    Forecast(Box<Draft>),
}

/// The parameters of one request.
pub(super) struct Params {
    pairs: Vec<(String, String)>,
    mode: Mode,
    /// What the parameters give reason to log.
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

    /// Reads a truth value as Alertmanager's framework does: a few words are true, any other is
    /// false, the last one counts, and an empty one is not there.
    fn flag(&self, name: &str) -> bool {
        const TRUE: [&str; 10] =
            ["true", "1", "yes", "ok", "y", "on", "selected", "checked", "t", "enabled"];
        match self.all(name).last() {
            None | Some("") => true,
            Some(value) => TRUE.iter().any(|word| word.eq_ignore_ascii_case(value)),
        }
    }

    /// Reads a repeatable parameter of matchers, one each.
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

    pub(super) fn silences(&mut self) -> Result<(States, Vec<Matcher>), Response> {
        let states = States {
            active: self.flag("active"),
            pending: self.flag("pending"),
            expired: self.flag("expired"),
        };
        Ok((states, self.matchers("filter", "")?))
    }
}
