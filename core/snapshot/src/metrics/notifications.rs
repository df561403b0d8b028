//! Notifications by integration and, as a feature, by receiver.

use alloc::{collections::BTreeMap, sync::Arc};

use campana_integrations::integration::METRIC_NAMES;

use super::{
    Counter, FailureReason, Histogram,
    text::{Kind, Label, Page},
};

/// The names of Alertmanager's integrations, as the label `integration` shows them. campana's own
/// have series only once a configuration uses them.
pub const INTEGRATIONS: [&str; 18] = *METRIC_NAMES.first_chunk().expect("they come first");

/// Why alerts were left out of a notification.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Suppressed {
    /// Outside every active time interval of the route.
    ActiveTimeInterval,
    /// Another alert inhibits them.
    Inhibition,
    /// Inside a mute time interval of the route.
    MuteTimeInterval,
    /// A silence mutes them.
    Silence,
}

impl Suppressed {
    /// Returns the value of the label `reason`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::ActiveTimeInterval => "active_time_interval",
            Self::Inhibition => "inhibition",
            Self::MuteTimeInterval => "mute_time_interval",
            Self::Silence => "silence",
        }
    }
}

const REASONS: usize = FailureReason::ALL.len();

const LATENCY: [f64; 5] = [1.0, 5.0, 10.0, 15.0, 20.0];

#[derive(Clone, Debug, PartialEq)]
struct Counts {
    total: Counter,
    failed: [Counter; REASONS],
    requests: Counter,
    requests_failed: Counter,
    replaced: Counter,
    warnings: Counter,
    abandoned: Counter,
    latency: Histogram<5>,
}

const ZERO: Counts = Counts {
    total: Counter(0),
    failed: [Counter(0); REASONS],
    requests: Counter(0),
    requests_failed: Counter(0),
    replaced: Counter(0),
    warnings: Counter(0),
    abandoned: Counter(0),
    latency: Histogram::new(&LATENCY),
};

/// Selects the counter that a family shows.
type Read = fn(&Counts) -> Counter;

/// Integration and receiver; the receiver is empty unless the feature is on.
type Key = (&'static str, Arc<str>);

/// Notification metrics. A clone copies one pointer until the next change.
#[derive(Clone, Debug, PartialEq)]
pub struct Notifications {
    by_receiver: bool,
    counts: Arc<BTreeMap<Key, Counts>>,
    suppressed: BTreeMap<Suppressed, Counter>,
}

impl Notifications {
    pub(super) fn new(by_receiver: bool) -> Self {
        let mut counts = BTreeMap::new();
        if !by_receiver {
            let none: Arc<str> = Arc::from("");
            counts.extend(INTEGRATIONS.map(|name| ((name, Arc::clone(&none)), ZERO)));
        }
        Self { by_receiver, counts: Arc::new(counts), suppressed: BTreeMap::new() }
    }

    /// Starts over at zero with the pairs of integration and receiver of a new configuration.
    /// Without the label `receiver_name`, only adds the integrations that have no series yet.
    pub fn seed<'a>(&mut self, pairs: impl IntoIterator<Item = (&'a str, &'a str)>) {
        if self.by_receiver {
            let known = pairs.into_iter().filter_map(|(integration, receiver)| {
                Some(((name_of(integration)?, Arc::from(receiver)), ZERO))
            });
            self.counts = Arc::new(known.collect());
        } else {
            for (integration, _) in pairs.into_iter().filter(|(it, _)| !INTEGRATIONS.contains(it)) {
                self.with(integration, "", |_| {});
            }
        }
    }

    /// Records the start of an integration's notification, even if nothing is sent.
    pub fn record_notification(&mut self, integration: &str, receiver: &str) {
        self.with(integration, receiver, |counts| counts.total.increase());
    }

    /// Records a notification that one integration gave up.
    pub fn record_failed(&mut self, integration: &str, receiver: &str, reason: FailureReason) {
        self.with(integration, receiver, |counts| counts.failed[reason as usize].increase());
    }

    /// Records one attempt and how long it took.
    pub fn record_attempt(&mut self, integration: &str, receiver: &str, seconds: f64, ok: bool) {
        self.with(integration, receiver, |counts| {
            counts.requests.increase();
            counts.latency.observe(seconds);
            if !ok {
                counts.requests_failed.increase();
            }
        });
    }

    /// Records an attempt in which a field was omitted or replaced because its template failed.
    pub fn record_replaced(&mut self, integration: &str, receiver: &str) {
        self.with(integration, receiver, |counts| counts.replaced.increase());
    }

    /// Records warnings about an integration's settings.
    pub fn record_remarks(&mut self, integration: &str, receiver: &str, count: u64) {
        self.with(integration, receiver, |counts| counts.warnings.add(count));
    }

    /// Records alerts whose notification was abandoned.
    pub fn record_abandoned(&mut self, integration: &str, receiver: &str, alerts: u64) {
        self.with(integration, receiver, |counts| counts.abandoned.add(alerts));
    }

    /// Records alerts that were left out of a flush.
    pub fn record_suppressed(&mut self, reason: Suppressed, alerts: u64) {
        self.suppressed.entry(reason).or_default().add(alerts);
    }

    /// Changes the counts of one integration; a name without metrics is not counted.
    fn with(&mut self, integration: &str, receiver: &str, change: impl FnOnce(&mut Counts)) {
        let Some(name) = name_of(integration) else { return };
        let receiver = if self.by_receiver { Arc::from(receiver) } else { Arc::default() };
        change(Arc::make_mut(&mut self.counts).entry((name, receiver)).or_insert(ZERO));
    }

    pub(super) fn collect(&self, page: &mut Page) {
        let counters: [(_, _, Read); 6] = [
            (
                "alertmanager_notifications_total",
                "Notifications started, by integration.",
                |counts| counts.total,
            ),
            (
                "alertmanager_notification_requests_total",
                "Delivery attempts including retries, by integration.",
                |counts| counts.requests,
            ),
            (
                "alertmanager_notification_requests_failed_total",
                "Failed delivery attempts, by integration.",
                |counts| counts.requests_failed,
            ),
            (
                "campana_notification_requests_with_broken_templates_total",
                "Delivery attempts in which a template failed, so that a field was omitted or \
                 replaced with the fallback message, by integration.",
                |counts| counts.replaced,
            ),
            (
                "campana_notification_remarks_total",
                "Warnings about settings that a service ignores and recipients that it rejects, \
                 by integration.",
                |counts| counts.warnings,
            ),
            (
                "campana_notification_alerts_abandoned_total",
                "Alerts that were due but will never be delivered as firing, by integration.",
                |counts| counts.abandoned,
            ),
        ];
        for (name, help, value) in counters {
            let family = page.family(name, Kind::Counter, help);
            self.each(|labels, counts| family.count(labels, value(counts)));
        }
        let family = page.family(
            "alertmanager_notifications_failed_total",
            Kind::Counter,
            "Notifications that failed after their last attempt in a flush, by integration and \
             reason.",
        );
        for ((integration, receiver), counts) in &*self.counts {
            for reason in FailureReason::ALL {
                let counter = counts.failed[reason as usize];
                let labels = [
                    ("integration", *integration),
                    ("reason", reason.as_str()),
                    ("receiver_name", receiver),
                ];
                family.count(&labels[..if self.by_receiver { 3 } else { 2 }], counter);
            }
        }
        let family = page.family(
            "alertmanager_notification_latency_seconds",
            Kind::Histogram,
            "Duration of delivery attempts.",
        );
        self.each(|labels, counts| family.histogram(labels, &counts.latency));
        let family = page.family(
            "alertmanager_notifications_suppressed_total",
            Kind::Counter,
            "Alerts omitted from notifications because they were muted, by reason.",
        );
        for (reason, &counter) in &self.suppressed {
            family.count(&[("reason", reason.as_str())], counter);
        }
    }

    /// Calls `add` with the labels and counts of each integration (and receiver).
    fn each(&self, mut add: impl FnMut(&[Label<'_>], &Counts)) {
        for ((integration, receiver), counts) in &*self.counts {
            let labels = [("integration", *integration), ("receiver_name", receiver)];
            add(&labels[..if self.by_receiver { 2 } else { 1 }], counts);
        }
    }
}

fn name_of(integration: &str) -> Option<&'static str> {
    METRIC_NAMES.into_iter().find(|&name| name == integration)
}
