//! Event encoding: the JSON mapping of protocol buffers, as Alertmanager writes it. Empty fields
//! are omitted, and 64-bit numbers are strings.

use alloc::{format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{
    hash::{Fingerprint, sha256_hex},
    json::{self as wire, Escape},
    time::{Stamp, Timestamp, rfc3339::write_seconds},
};
use campana_integrations::NotificationAlert;
use campana_labels::{Labels, Matcher, Op};
use campana_model::{alert::Alert, inhibit::Rule, nflog::Reason, silence::Silence};

use super::line::{Fragment, Kind, Line};

/// The formats of events.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Format {
    /// That of Alertmanager 0.33 and 0.34.
    #[default]
    V1,
    /// `events.v2`, since Alertmanager 0.35: labels are plain maps.
    V2,
}

/// A JSON writer for one event. It omits empty fields.
#[derive(Debug)]
pub(super) struct Json {
    inner: wire::Json,
    format: Format,
    insert: Option<(usize, Arc<Fragment>)>,
}

impl Json {
    pub(super) const fn new(format: Format) -> Self {
        Self { inner: wire::Json::new(Escape::Nothing), format, insert: None }
    }

    /// Returns the encoded event.
    pub(super) fn into_line(self, kind: Kind) -> Line {
        let mut text = self.inner.text;
        text.shrink_to_fit();
        Line { kind, text, insert: self.insert }
    }

    /// Returns the text of a [`Fragment`] with the members that `write` writes, at least one.
    pub(super) fn fragment(format: Format, write: impl FnOnce(&mut Self)) -> String {
        let mut json = Self::new(format);
        write(&mut json);
        json.inner.text + ","
    }

    /// Begins an object's members with a fragment. At least one more member must follow.
    pub(super) fn insert(&mut self, fragment: Arc<Fragment>) {
        assert!(self.inner.text.ends_with('{'), "only a first member needs no comma before it");
        self.insert = Some((self.inner.text.len(), fragment));
    }

    /// Writes an object.
    pub(super) fn object(&mut self, write: impl FnOnce(&mut Self)) {
        self.inner.open('{');
        write(self);
        self.inner.close('}');
    }

    /// Writes a member that is an object.
    pub(super) fn member(&mut self, name: &str, write: impl FnOnce(&mut Self)) {
        self.inner.key(name);
        self.object(write);
    }

    /// Writes a member that is an array of objects, unless it is empty.
    pub(super) fn list<T>(
        &mut self,
        name: &str,
        elements: impl IntoIterator<Item = T>,
        mut write: impl FnMut(&mut Self, T),
    ) {
        let mut elements = elements.into_iter().peekable();
        if elements.peek().is_none() {
            return;
        }
        self.inner.key(name);
        self.inner.open('[');
        for element in elements {
            self.object(|json| write(json, element));
        }
        self.inner.close(']');
    }

    /// Writes a member that is a string, unless it is empty.
    pub(super) fn text(&mut self, name: &str, text: &str) {
        if !text.is_empty() {
            self.inner.text(name, text);
        }
    }

    /// Writes a member that is a 32-bit number.
    pub(super) fn small_number(&mut self, name: &str, number: usize) {
        self.inner.number(name, number);
    }

    /// Writes a member that is a 64-bit number, unless it is zero.
    pub(super) fn number(&mut self, name: &str, number: u64) {
        if number != 0 {
            self.inner.text(name, &format!("{number}"));
        }
    }

    /// Writes a member that is a time.
    pub(super) fn time(&mut self, name: &str, at: Timestamp) {
        let mut text = String::new();
        write_seconds(&mut text, Stamp::utc(at));
        text.pop();
        let (_, nanos) = at.parts();
        let nanos = if at.is_zero() { 0 } else { nanos };
        self.inner.text(name, &format!("{text}{}Z", fraction(nanos)));
    }

    /// Writes a member that is a duration.
    pub(super) fn duration(&mut self, name: &str, duration: Duration) {
        let text = format!("{}{}s", duration.as_secs(), fraction(duration.subsec_nanos()));
        self.inner.text(name, &text);
    }

    pub(super) fn labels(&mut self, name: &str, labels: &Labels) {
        if self.format == Format::V2 {
            return self.map(name, labels.iter());
        }
        self.member(name, |json| {
            json.list("labels", labels.iter(), |json, (key, value)| {
                json.text("key", key);
                json.text("value", value);
            });
        });
    }

    /// Writes a member that is a map of strings, unless it is empty.
    fn map<'a>(&mut self, name: &str, pairs: impl IntoIterator<Item = (&'a str, &'a str)>) {
        let mut pairs = pairs.into_iter().peekable();
        if pairs.peek().is_some() {
            self.inner.map(name, pairs);
        }
    }

    pub(super) fn matchers<'a>(
        &mut self,
        name: &str,
        matchers: impl IntoIterator<Item = &'a Matcher>,
    ) {
        self.list(name, matchers, |json, matcher| {
            json.text(
                "type",
                match matcher.op() {
                    Op::Equal => "TYPE_EQUAL",
                    Op::Regex => "TYPE_REGEXP",
                    Op::NotEqual => "TYPE_NOT_EQUAL",
                    Op::NotRegex => "TYPE_NOT_REGEXP",
                },
            );
            json.text("name", matcher.name());
            json.text("pattern", matcher.value());
            json.text("rendered", &format!("{matcher}"));
        });
    }

    /// Writes the members of an alert.
    pub(super) fn alert(&mut self, alert: &Alert, fingerprint: Fingerprint, is_resolved: bool) {
        self.number("fingerprint", fingerprint.0);
        self.text("name", alert.labels.get("alertname").unwrap_or_default());
        self.labels("labels", &alert.labels);
        self.labels("annotations", &alert.annotations);
        self.time("startsAt", alert.starts_at.at);
        self.time("endsAt", alert.ends_at.at);
        if is_resolved {
            self.inner.truth("resolved", true);
        }
    }

    /// Writes the member that identifies an alert in a group.
    pub(super) fn identity(&mut self, hash: u64, fingerprint: Fingerprint) {
        match self.format {
            Format::V1 => self.number("hash", hash),
            Format::V2 => self.number("fingerprint", fingerprint.0),
        }
    }

    /// Writes a member that lists alerts without their details.
    pub(super) fn identities<'a>(
        &mut self,
        name: &str,
        alerts: impl Iterator<Item = &'a NotificationAlert>,
    ) {
        let mut alerts = Vec::from_iter(alerts);
        if self.format == Format::V1 {
            alerts.sort_unstable_by_key(|alert| alert.hash);
        }
        self.list(name, alerts, |json, alert| json.identity(alert.hash, alert.fingerprint));
    }

    /// Writes the members of a muted alert.
    pub(super) fn muted(&mut self, labels: &Labels, fingerprint: Fingerprint) {
        self.member("mutedAlert", |json| {
            json.labels("labels", labels);
            json.number("fingerprint", fingerprint.0);
        });
    }

    pub(super) fn silence(&mut self, silence: &Silence) {
        self.member("silence", |json| {
            json.text("id", &silence.id.0);
            if json.format == Format::V2 {
                let annotations = &silence.annotations;
                json.map(
                    "annotations",
                    annotations.iter().map(|(name, value)| (&**name, &**value)),
                );
            }
            json.matchers("matchers", silence.matcher_sets.first().into_iter().flatten());
            json.time("startsAt", silence.starts_at);
            json.time("endsAt", silence.ends_at);
            json.time("updatedAt", silence.updated_at);
            json.text("createdBy", &silence.created_by);
            json.text("comment", &silence.comment);
            json.list("matcherSets", &silence.matcher_sets, |json, set| {
                json.matchers("matchers", set.iter());
            });
        });
    }

    pub(super) fn rule(&mut self, rule: &Rule) {
        self.list("inhibitRules", [rule], |json, rule| {
            json.text("name", rule.name.as_deref().unwrap_or_default());
            json.matchers("sourceMatchers", rule.source.iter());
            json.matchers("targetMatchers", rule.target.iter());
            let mut equal = Vec::from_iter(rule.equal.iter().map(|name| &**name));
            if json.format == Format::V2 {
                equal.sort_unstable();
                equal.dedup();
            }
            json.texts("equalLabels", equal);
        });
    }

    /// Writes a member that is an array of strings, unless it is empty.
    pub(super) fn texts<'a>(&mut self, name: &str, texts: impl IntoIterator<Item = &'a str>) {
        let mut texts = texts.into_iter().peekable();
        if texts.peek().is_some() {
            self.inner.texts(name, texts);
        }
    }

    /// Writes the members that all events about a group share.
    pub(super) fn group(&mut self, key: &str, labels: &Labels, receiver: &str) {
        self.text("groupKey", key);
        self.labels("groupLabels", labels);
        self.text("groupId", &sha256_hex(key));
        self.text("receiverName", receiver);
    }
}

/// Returns a fraction of a second with as many groups of three digits as it needs.
fn fraction(nanos: u32) -> String {
    let digits = match nanos {
        0 => return String::new(),
        _ if nanos.is_multiple_of(1_000_000) => 3,
        _ if nanos.is_multiple_of(1000) => 6,
        _ => 9,
    };
    format!(".{}", &format!("{nanos:09}")[..digits])
}

/// Returns the protobuf enum name of a notification reason.
pub(super) const fn reason(reason: Reason) -> &'static str {
    match reason {
        Reason::FirstNotification => "NOTIFY_REASON_FIRST_NOTIFICATION",
        Reason::NewAlertsAdded => "NOTIFY_REASON_NEW_ALERTS_IN_GROUP",
        Reason::SomeAlertsResolved => "NOTIFY_REASON_NEW_RESOLVED_ALERTS",
        Reason::AllAlertsResolved => "NOTIFY_REASON_ALL_ALERTS_RESOLVED",
        Reason::RepeatIntervalElapsed => "NOTIFY_REASON_REPEAT_INTERVAL_ELAPSED",
        Reason::None | Reason::Unknown => "",
    }
}
