//! A cheap scan of all alerts, so that the web UI can count them without building the details that
//! it shows for only a few.

use alloc::vec::Vec;

use campana_base::{id::AlertId, time::Timestamp};
use campana_labels::Labels;
use campana_model::alert::Entry;

use crate::{
    AlertFilter, Scratch, View,
    list::{cmp_listed, has_ended, selects},
};

/// A one-byte summary of each alert that passes a filter.
#[derive(Clone, Debug)]
pub struct AlertSummaries(Vec<u8>);

/// The summary of one alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AlertSummary {
    /// Whether the alert is silenced.
    pub is_silenced: bool,
    /// Whether the alert is inhibited.
    pub is_inhibited: bool,
    /// The class that the caller assigned to the alert.
    pub class: u8,
}

/// The flags in the upper bits of the byte; the lower bits hold the class.
const CHOSEN: u8 = 0x80;
const SILENCED: u8 = 0x40;
const INHIBITED: u8 = 0x20;

impl AlertSummaries {
    /// Returns the summary of an alert; `None` if the alert does not pass the filter.
    pub fn of(&self, id: AlertId) -> Option<AlertSummary> {
        let byte = self.0.get(id.0 as usize).copied().filter(|byte| byte & CHOSEN != 0)?;
        Some(AlertSummary {
            is_silenced: byte & SILENCED != 0,
            is_inhibited: byte & INHIBITED != 0,
            class: byte & !(CHOSEN | SILENCED | INHIBITED),
        })
    }
}

impl AlertSummary {
    /// Returns whether the alert is silenced or inhibited.
    pub const fn is_muted(&self) -> bool {
        self.is_silenced || self.is_inhibited
    }
}

impl View {
    /// Summarizes the unresolved alerts that match the filter's matchers and have a route that it
    /// selects, in one pass in memory order. `class` must return a number below 32.
    pub fn summarize<'a>(
        &'a self,
        filter: &AlertFilter,
        now: Timestamp,
        mut class: impl FnMut(&'a Labels) -> u8,
    ) -> AlertSummaries {
        let Scratch { mut silences, mut inhibition } = Scratch::default();
        let is_live = move |id| self.can_inhibit(id, now);
        let mut inhibited = self.inhibitor.query(is_live, &mut inhibition);
        let routes = self.chosen_routes(filter);
        let is_chosen = |id: u32, entry: &Entry| {
            let through = self.routes(AlertId(id), entry);
            let mut chosen = through.iter().map(|id| routes.get(id.0 as usize));
            chosen.any(|it| it == Some(&true))
                || through.iter().any(|route| self.is_escalated_to(filter, *route, entry))
        };
        let mut bytes = Vec::with_capacity(self.alerts.len());
        for (id, entry) in self.alerts.iter() {
            let labels = &entry.alert.labels;
            if has_ended(entry, now) || !is_chosen(id, entry) || !selects(&filter.matchers, labels)
            {
                continue;
            }
            let bit = |is_set, bit| if is_set { bit } else { 0 };
            bytes.resize(id as usize, 0);
            bytes.push(
                CHOSEN
                    | bit(self.silences.silences_alert(entry, now, &mut silences), SILENCED)
                    | bit(self.config.is_in_maintenance(labels, now), SILENCED)
                    | bit(inhibited.inhibited_by(labels).is_some(), INHIBITED)
                    | class(labels),
            );
        }
        AlertSummaries(bytes)
    }

    /// Returns for each route, by index, whether the filter selects its receiver.
    pub fn chosen_routes(&self, filter: &AlertFilter) -> Vec<bool> {
        self.select_routes(filter).iter().map(|it| it.by_name && it.by_labels).collect()
    }

    /// Returns the alert with a fingerprint, given as 16 hex digits as in the API.
    pub fn alert_by_print(&self, text: &str) -> Option<(AlertId, &Entry)> {
        let wanted = u64::from_str_radix(text, 16).ok().filter(|_| text.len() == 16)?;
        let found = self.alerts.iter().find(|(_, entry)| entry.fingerprint.0 == wanted)?;
        Some((AlertId(found.0), found.1))
    }

    /// Returns the unresolved alerts whose labels satisfy `holds`, in the API's order.
    pub fn alerts_where(&self, now: Timestamp, holds: impl Fn(&Labels) -> bool) -> Vec<&Entry> {
        let fires = |entry: &&Entry| !has_ended(entry, now) && holds(&entry.alert.labels);
        let mut found: Vec<&Entry> = self.alerts.iter().map(|it| it.1).filter(fires).collect();
        found.sort_unstable_by(|a, b| cmp_listed(a, b));
        found
    }
}
