//! Replaces the URLs in the labels of an excerpt, and everything that is derived from labels.
//!
//! Different URLs get different aliases, and a matcher that would notice the change is rewritten.
//! So a replay has the same alerts, groups, routes and silences as the recording.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use campana_config::{Config, Selector, rewrite_selectors, shareable};
use campana_dispatch::state::group_timer;
use campana_integrations::data::quote_meta;
use campana_labels::{Labels, Matcher, Matchers, Mode, Op, parse};
use campana_model::{
    nflog::{self, Value, hashes::sorted},
    on_call::{
        hand_page::PageAlert,
        record::{Content, Id, Record},
    },
};
use campana_storage::{
    history::{
        EventKind, RecordedHistory,
        detail::{Detail, MuteCause, Process, State},
    },
    persist::GroupMark,
};

use super::urls::{clean_urls, replace_urls};
use crate::simulation::{ReplayError, past::read_recorded_config};

/// The hexadecimal digits of a hash in the data of a log entry.
const HASH_DIGITS: usize = 16;

/// The replacements for one excerpt. Whatever a table lacks stays as it is.
#[derive(Default)]
pub(super) struct Aliases {
    /// The number in the alias of each URL.
    urls: BTreeMap<String, usize>,
    /// The values of the excerpt's alerts and their aliases, by label name.
    values: BTreeMap<String, BTreeMap<String, String>>,
    /// The hashes of alerts in the notification log, and their fingerprints.
    hashes: BTreeMap<u64, u64>,
    group_keys: BTreeMap<String, String>,
    marks: BTreeMap<GroupMark, GroupMark>,
}

impl Aliases {
    /// Finds the aliases. `included` has the hashes of all alerts that the excerpt may name.
    pub(super) fn new(
        history: &RecordedHistory,
        included: &BTreeSet<u64>,
    ) -> Result<Self, ReplayError> {
        let mut aliases = Self::default();
        let alerts = || history.label_sets();
        for (_, value) in alerts().flat_map(Labels::iter) {
            replace_urls(value, |url| {
                let number = aliases.urls.len() + 1;
                aliases.urls.entry(url.into()).or_insert(number).to_string()
            });
        }
        for labels in alerts() {
            let new = aliases.labels(labels);
            if new != *labels {
                aliases.hashes.insert(labels.nflog_hash(), new.nflog_hash());
                aliases.hashes.insert(labels.fingerprint().0, new.fingerprint().0);
            }
            for (name, value) in labels.iter().filter(|_| included.contains(&labels.nflog_hash())) {
                let alias = aliases.text(value);
                aliases.values.entry(name.into()).or_default().insert(value.into(), alias);
            }
        }
        let (mut flags, mut seen) = (String::new(), BTreeSet::new());
        for event in history.events() {
            match event.kind {
                EventKind::Run(_, recorded, _) => flags = history.text(recorded).into(),
                EventKind::Config(_, text) if seen.insert(history.text(text)) => {
                    let old = shareable(&history.text(text))?;
                    let new = aliases.config(&old);
                    if new != old || !aliases.hashes.is_empty() {
                        let read = |text: &str| read_recorded_config(text, &flags);
                        aliases.add_groups(alerts(), &read(&old)?, &read(&new)?);
                    }
                }
                _ => {}
            }
        }
        Ok(aliases)
    }

    /// Notes the keys and marks of the groups of some alerts, before and after the replacement.
    fn add_groups<'a>(
        &mut self,
        alerts: impl Iterator<Item = &'a Labels>,
        old: &Config,
        new: &Config,
    ) {
        for labels in alerts {
            let (alias, mut routes) = (self.labels(labels), Vec::new());
            old.tree.matches(labels, &mut routes);
            for id in routes {
                let (old_route, new_route) = (old.tree.route(id), new.tree.route(id));
                let old_labels = old_route.group_labels(labels);
                let new_labels = new_route.group_labels(&alias);
                self.group_keys
                    .insert(old_route.group_key(&old_labels), new_route.group_key(&new_labels));
                self.marks.insert(
                    group_timer::mark(old_route, &old_labels),
                    group_timer::mark(new_route, &new_labels),
                );
            }
        }
    }

    /// Reduces each URL in a label value to its scheme, its host and a number.
    fn text(&self, text: &str) -> String {
        replace_urls(text, |url| match self.urls.get(url) {
            Some(number) => format!("<secret-{number}>"),
            None => "<secret>".into(),
        })
    }

    pub(super) fn labels(&self, labels: &Labels) -> Labels {
        let pairs = Vec::from_iter(labels.iter().map(|(name, value)| (name, self.text(value))));
        Labels::from_pairs(pairs)
    }

    pub(super) fn matchers(&self, matchers: &Matchers) -> Matchers {
        Matchers::new(matchers.iter().map(|matcher| self.matcher(matcher)).collect())
    }

    /// Returns a matcher that selects the aliases of the values which `matcher` selects.
    fn matcher(&self, matcher: &Matcher) -> Matcher {
        let (name, op, value) = (matcher.name(), matcher.op(), matcher.value());
        let selects = |value: &str| matcher.matches_value(value.as_bytes()) == op.is_positive();
        let known = || self.values.get(name).into_iter().flatten();
        let value = if !op.is_regex() {
            self.text(value)
        } else if clean_urls(value) == value
            && known().all(|(old, new)| selects(old) == selects(new))
        {
            return matcher.clone();
        } else {
            let selected = known().filter(|(old, _)| selects(old)).map(|(_, new)| quote_meta(new));
            let all = Vec::from_iter(selected.chain(selects("").then(String::new)));
            if all.is_empty() { "<secret>".into() } else { all.join("|") }
        };
        Matcher::new(name, op, &value).expect("a list of quoted values is a regular expression")
    }

    /// Rewrites a list of matchers in any syntax. An unchanged one stays as it is written.
    fn matcher_text(&self, text: &str) -> String {
        let Ok(parsed) = parse::matchers(Mode::Fallback, text) else { return clean_urls(text) };
        let old = Matchers::new(parsed.matchers);
        let new = self.matchers(&old);
        if new == old { text.into() } else { new.to_string() }
    }

    /// Rewrites the matchers and labels of a [shareable] configuration.
    pub(super) fn config(&self, text: &str) -> String {
        rewrite_selectors(text, |selector, text| match selector {
            Selector::Matchers => self.matcher_text(text),
            Selector::Value => self.text(text),
            Selector::Regex(name) => match Matcher::new(name, Op::Regex, text) {
                Ok(matcher) => self.matcher(&matcher).value().into(),
                Err(_) => clean_urls(text),
            },
        })
    }

    pub(super) fn group_key(&self, key: &str) -> String {
        self.group_keys.get(key).cloned().unwrap_or_else(|| clean_urls(key))
    }

    pub(super) fn mark(&self, mark: GroupMark) -> GroupMark {
        // The own end of an extended alert is stored under the alert's hash.
        self.marks.get(&mark).copied().unwrap_or_else(|| GroupMark(self.hash(mark.0)))
    }

    fn hash(&self, hash: u64) -> u64 {
        self.hashes.get(&hash).copied().unwrap_or(hash)
    }

    fn hash_list(&self, hashes: &[u64]) -> Vec<u64> {
        sorted(hashes.iter().map(|hash| self.hash(*hash)).collect())
    }

    /// Replaces the hashes in a list of hexadecimal numbers. Any other text stays as it is.
    fn hexadecimal(&self, text: &str) -> String {
        if self.hashes.is_empty() || !text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return text.into();
        }
        let numbers = (0..text.len()).step_by(HASH_DIGITS).map(|at| {
            let digits = &text[at..text.len().min(at + HASH_DIGITS)];
            let alias =
                u64::from_str_radix(digits, 16).ok().and_then(|hash| self.hashes.get(&hash));
            alias.map_or_else(|| digits.into(), |hash| format!("{hash:016x}"))
        });
        numbers.collect::<Vec<String>>().concat()
    }

    pub(super) fn log_key(&self, key: &nflog::Key) -> nflog::Key {
        nflog::Key {
            group_key: self.group_key(&key.group_key).into(),
            // An on-call record has the hash of its alert here.
            integration: self.hexadecimal(&key.integration).into(),
            ..key.clone()
        }
    }

    /// Rewrites a log entry or an on-call record.
    fn record(&self, key: &mut nflog::Key, entry: &mut nflog::Entry) {
        if let Some(id @ Id::HandPage(_)) = Id::decode(key) {
            return self.page(&id, entry);
        }
        *key = self.log_key(key);
        for hashes in [&mut entry.firing, &mut entry.resolved] {
            *hashes = Arc::from(self.hash_list(hashes));
        }
        for (name, value) in &mut entry.receiver_data {
            let Value::Str(text) = value else { continue };
            *text = match &**name {
                "comment" => clean_urls(text),
                "matchers" => {
                    Vec::from_iter(text.split('\n').map(|set| self.matcher_text(set))).join("\n")
                }
                _ => self.hexadecimal(text),
            };
        }
    }

    /// Rewrites the record of a page, of which [`State::reduce_log`] has left only the labels.
    fn page(&self, id: &Id, entry: &mut nflog::Entry) {
        let mut record = Record::decode(id, entry);
        if let Content::HandPage(page) = &mut record.content {
            for alert in &mut Arc::make_mut(page).alerts {
                *alert = PageAlert::of_labels(self.labels(&alert.labels), alert.follows_original);
            }
        }
        *entry = record.encode();
    }

    /// Rewrites a detail. The match is exhaustive, because a new one may name alerts or groups.
    pub(super) fn detail(&self, detail: &mut Detail) {
        match detail {
            Detail::Retrying(target, _) | Detail::Queued(target) => {
                target.group_key = self.group_key(&target.group_key);
            }
            Detail::State(state) => self.state(state),
            Detail::Extended(alerts, _) => {
                alerts.iter_mut().for_each(|alert| alert.hash = self.hash(alert.hash));
            }
            Detail::Posted(post) | Detail::OpenPost(post, _) => post.hash = self.hash(post.hash),
            Detail::Acknowledgement(key, entry) | Detail::ManualEscalation(key, entry) => {
                self.record(key, entry);
            }
            Detail::Hold(hash, _) => *hash = self.hash(*hash),
            Detail::Page(update) => {
                update.text = clean_urls(&update.text).into();
                for alert in &mut update.alerts {
                    alert.hash = self.hash(alert.hash);
                    alert.original = alert.original.map(|hash| self.hash(hash));
                }
            }
            Detail::Coverage(coverage) => coverage.alerts = self.hash_list(&coverage.alerts),
            Detail::Muted(cause, hashes) => {
                *hashes = self.hash_list(hashes);
                if let MuteCause::Inhibition(fingerprint, subject) = cause {
                    (*fingerprint, *subject) = (self.hash(*fingerprint), self.text(subject));
                }
            }
            Detail::Alive
            | Detail::Live(_)
            | Detail::AfterGap
            | Detail::Paused(_)
            | Detail::Outcome(_)
            | Detail::Began(_)
            | Detail::Repeated
            | Detail::Reloaded(_)
            | Detail::Redirected(_)
            | Detail::Settled
            | Detail::Stopping
            | Detail::Audit(_)
            | Detail::BeatGap(..)
            | Detail::NewStart
            | Detail::Override(..)
            | Detail::Overrides(_)
            | Detail::IgnoredReply(_)
            | Detail::Duty(_) => {}
        }
    }

    fn state(&self, state: &mut State) {
        state.alerts.iter_mut().for_each(|alert| alert.hash = self.hash(alert.hash));
        state.nflog.iter_mut().for_each(|(key, entry)| self.record(key, entry));
        match &mut state.process {
            Process::Starts { groups, .. } => {
                groups.iter_mut().for_each(|(mark, _)| *mark = self.mark(*mark));
            }
            Process::Runs(running) => {
                for timer in &mut running.timers {
                    timer.mark = self.mark(timer.mark);
                    timer.resolved = self.hash_list(&timer.resolved);
                }
            }
        }
    }
}
