//! Merges the histories of several cluster members into one that has each event once.
//!
//! The result has what a report counts: firings, notifications, acknowledgements and silences. It
//! is one file without a configuration, and [`shared_gaps`] has its gaps.

mod firings;
mod notifications;

use alloc::{collections::BTreeMap, string::String, vec::Vec};

use campana_base::time::{Stamp, Timestamp};
use campana_labels::Labels;
use campana_model::{alert::Alert, silence::Silence};

use self::{firings::Firing, notifications::Notification};
use super::{
    Change, Gap, Lifecycle, RecordedHistory, Writer, detail::Detail, header, periods::Periods,
};

/// A record of the merged history.
enum Merged<'a> {
    Start(&'a Firing<'a>),
    End(&'a Firing<'a>),
    Notification(Notification<'a>),
    Acknowledgement(&'a Detail),
}

/// Merges the records up to a time.
pub fn merge(members: &[RecordedHistory], until: Timestamp) -> RecordedHistory {
    let first_times =
        members.iter().filter_map(|member| member.events.first().map(|event| event.at));
    let began = first_times.min().unwrap_or(until);
    let (firings, mut records) = (firings::merge(members, until), Vec::new());
    for firing in &firings {
        records.push((firing.seen.start, Merged::Start(firing)));
        records.extend(firing.ended_at.map(|_| (firing.seen.end, Merged::End(firing))));
    }
    let sent = notifications::merge(members).into_iter();
    records.extend(sent.map(|sent| (sent.at, Merged::Notification(sent))));
    records.extend(acknowledgements(members).map(|(at, own)| (at, Merged::Acknowledgement(own))));
    // The sort is stable, so the firings of an alert stay in their order.
    records.sort_by_key(|(at, _)| *at);

    let mut writer = Writer::default();
    writer.run(began, "", "", Lifecycle::Starts);
    silences(members).for_each(|silence| writer.silence(began, silence, Change::Known));
    let mut bytes = [header(began.as_micros()), writer.take()].concat();
    // The length of a block is limited.
    for chunk in records.chunks(4096) {
        chunk.iter().for_each(|(at, record)| write(&mut writer, *at, record));
        bytes.extend(writer.take());
    }
    // The firings that are open last until then.
    writer.detail(until, &Detail::Alive);
    bytes.extend(writer.take());
    let mut merged = RecordedHistory::read([(String::from("merged history"), bytes)].into());
    merged.read_errors.extend(members.iter().flat_map(|member| member.read_errors.iter().cloned()));
    merged
}

/// Returns the parts of a period that no member has recorded, with the causes of the first.
pub fn shared_gaps(members: &[RecordedHistory], since: Timestamp, until: Timestamp) -> Vec<Gap> {
    let mut missing = Periods::of(since..until);
    for member in members {
        let mut recorded = Periods::of(since..until);
        member.gaps(since, until).iter().for_each(|gap| _ = recorded.take(gap.from..gap.until));
        recorded.iter().for_each(|part| _ = missing.take(part));
    }
    let mut shared = Vec::new();
    for gap in members.iter().take(1).flat_map(|first| first.gaps(since, until)) {
        let parts = missing.take(gap.from..gap.until).into_iter();
        shared.extend(parts.map(|part| Gap { from: part.start, until: part.end, ..gap }));
    }
    shared
}

/// Returns each version of an acknowledgement, with the time at which a member first had it.
fn acknowledgements(members: &[RecordedHistory]) -> impl Iterator<Item = (Timestamp, &Detail)> {
    let mut all = BTreeMap::new();
    for (at, detail) in members.iter().flat_map(RecordedHistory::details) {
        if let Detail::Acknowledgement(key, entry) = detail {
            let (first_at, _) = all.entry((key, entry.timestamp)).or_insert((at, detail));
            *first_at = at.min(*first_at);
        }
    }
    all.into_values()
}

/// Returns the last version of each silence.
fn silences(members: &[RecordedHistory]) -> impl Iterator<Item = &Silence> {
    let mut versions = Vec::from_iter(
        members.iter().flat_map(|member| member.silences().map(|(_, silence)| silence)),
    );
    versions.sort_by_key(|silence| silence.updated_at);
    BTreeMap::from_iter(versions.into_iter().map(|silence| (&*silence.id.0, silence))).into_values()
}

fn write(writer: &mut Writer, at: Timestamp, record: &Merged<'_>) {
    match record {
        Merged::Start(Firing { labels, starts_at, .. }) => {
            writer.fires(at, &alert(labels, *starts_at), labels.nflog_hash(), false);
        }
        Merged::End(Firing { labels, ended_at, .. }) => {
            writer.ends(at, labels.nflog_hash(), ended_at.unwrap_or(at), true);
        }
        Merged::Notification(Notification { history, record: sent, .. }) => {
            let mut alerts = Vec::new();
            for (index, is_resolved) in history.notified_alerts(sent) {
                let labels = history.labels(*index);
                writer.alert(&alert(labels, at), labels.nflog_hash());
                alerts.push((labels.nflog_hash(), *is_resolved));
            }
            if let Some(duty) = history.duty(sent) {
                writer.detail(at, &Detail::Duty(duty.clone()));
            }
            history.with_fields(sent, |fields| writer.notified(at, &fields, alerts.into_iter()));
        }
        Merged::Acknowledgement(detail) => writer.detail(at, detail),
    }
}

fn alert(labels: &Labels, starts_at: Timestamp) -> Alert {
    Alert {
        labels: labels.clone(),
        annotations: Labels::empty(),
        generator_url: "".into(),
        starts_at: Stamp::utc(starts_at),
        ends_at: Stamp::utc(starts_at),
        updated_at: starts_at,
        timeout: false,
    }
}
