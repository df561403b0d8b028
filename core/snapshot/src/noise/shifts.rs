//! The report for payroll: each past shift, with the firings that paged its person.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::ops::Range;

use campana_base::{
    json::{Escape, Json},
    text::export::{csv_cell, for_terminal},
    time::{Stamp, Timestamp, rfc3339::write_seconds},
};
use campana_config::Config;
use campana_model::{
    on_call::{Roster, Shift},
    page_label::page_id,
};
use campana_storage::history::{
    AlertIndex, EventKind, Gap, RecordedHistory, Resolution, gaps_json,
    merge::{merge, shared_gaps},
    time_json,
};

use super::{
    Clock,
    hours::{decimal, unknown_note},
    lost_notifications,
    owners::Owners,
    people::is_page,
};
use crate::past_rosters::visit_rosters;

/// The shifts of a period. Turns as the backup and times without a person are not among them.
#[derive(Clone, Debug)]
pub struct ShiftReport {
    period: Range<Timestamp>,
    clock: Clock,
    /// Sorted by schedule and start.
    rows: Vec<ShiftRow>,
    gaps: Vec<Gap>,
    notes: Vec<String>,
}

/// The part of a shift that lies within the period.
#[derive(Clone, Debug)]
struct ShiftRow {
    schedule: Arc<str>,
    person: Arc<str>,
    period: Range<Timestamp>,
    override_id: Option<Arc<str>>,
    /// When the shift began, which can be before the row does.
    starts_at: Timestamp,
    firings: usize,
}

/// What counts once in a shift, however many notifications it causes.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Firing<'a> {
    /// An alert, and how often it has resolved before.
    OfAlert(AlertIndex, usize),
    /// A page by hand with all of its copies, by its ID.
    ByHand(&'a str),
}

impl ShiftReport {
    /// Builds the report from the histories of one or more members. `config` saves loading itself
    /// again.
    pub fn new(
        members: &[RecordedHistory],
        period: Range<Timestamp>,
        clock: &Clock,
        config: Option<&Config>,
    ) -> Self {
        let (mut rows, mut owners, mut schedules) =
            (Vec::new(), Owners::default(), BTreeMap::new());
        let all = Vec::from_iter(members);
        let unknown = visit_rosters(&all, period.clone(), config, |part, recorded, overrides| {
            owners.add(part.start, recorded);
            for (receiver, target) in &recorded.extensions().schedules.targets {
                schedules.entry(receiver.clone()).or_insert_with(|| target.schedule.clone());
            }
            if let Some(overrides) = overrides {
                add_rows(&mut rows, &part, recorded.roster(overrides));
            }
        });
        join(&mut rows);
        let merged = (members.len() > 1).then(|| merge(members, period.end));
        let history = merged.as_ref().or(members.first()).expect("there is at least one member");
        count_firings(&mut rows, history, &owners, &schedules);
        let unread = members.iter().flat_map(|member| member.read_errors().iter().cloned());
        let unknown_note = unknown_note(unknown.length())
            .map(|note| note + ", except within a shift that is recorded on both sides");
        let notes = unread.chain(unknown_note).collect();
        let gaps = shared_gaps(members, period.start, period.end);
        Self { period, clock: clock.clone(), rows, gaps, notes }
    }

    /// Returns whether history has any record of the period.
    pub fn is_covered(&self) -> bool {
        !Gap::covered(&self.gaps, self.period.start, self.period.end).is_zero()
    }

    /// Returns caveats about the rows, other than the gaps in history.
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    /// Returns the report as lines whose columns end with tabs.
    pub fn text(&self) -> String {
        let (since, until) = (self.local(self.period.start), self.local(self.period.end));
        let mut out = format!("From {since} to {until}.\n");
        for note in self.gaps.iter().map(Gap::describe).chain(self.notes.iter().cloned()) {
            out += &format!("Note: {}\n", for_terminal(&note));
        }
        if self.rows.is_empty() {
            return out + "\nNo shift is recorded in this period.\n";
        }
        out += "\nSchedule\tPerson\tStarts At\tEnds At\tHours\tOverride\tFirings\n";
        for row in &self.rows {
            out += &(self.cells(row, |name| for_terminal(name).into_owned()).join("\t") + "\n");
        }
        out
    }

    /// Returns the rows as CSV.
    pub fn csv(&self) -> String {
        let lines = self.rows.iter().map(|row| self.cells(row, csv_cell).join(",") + "\r\n");
        lines.fold(
            "schedule,person,startsAt,endsAt,hours,override,firings\r\n".into(),
            |all, line| all + &line,
        )
    }

    /// Returns the report as a JSON object.
    pub fn json(&self) -> String {
        let mut json = Json::new(Escape::Separators);
        json.object(|json| {
            time_json(json, "since", self.period.start);
            time_json(json, "until", self.period.end);
            gaps_json(json, &self.gaps);
            json.texts("notes", self.notes.iter().map(|note| &**note));
            json.key("shifts");
            json.list(&self.rows, |json, row| {
                json.object(|json| {
                    json.text("schedule", &row.schedule);
                    json.text("person", &row.person);
                    time_json(json, "startsAt", row.period.start);
                    time_json(json, "endsAt", row.period.end);
                    json.number("hours", row.hours());
                    json.truth("override", row.override_id.is_some());
                    json.number("firings", row.firings);
                });
            });
        });
        json.text
    }

    fn cells(&self, row: &ShiftRow, escape: fn(&str) -> String) -> [String; 7] {
        [
            escape(&row.schedule),
            escape(&row.person),
            self.local(row.period.start),
            self.local(row.period.end),
            row.hours(),
            row.override_id.is_some().to_string(),
            row.firings.to_string(),
        ]
    }

    /// Formats a time on the report's clock, with its offset.
    fn local(&self, at: Timestamp) -> String {
        let mut text = String::new();
        write_seconds(&mut text, Stamp { at, offset_minutes: self.clock.offset_at(at) });
        text
    }
}

impl ShiftRow {
    fn hours(&self) -> String {
        decimal(self.period.end.since(self.period.start))
    }
}

/// Adds the shifts of a part of the period, in which neither the files nor the overrides change.
fn add_rows(rows: &mut Vec<ShiftRow>, part: &Range<Timestamp>, roster: Roster<'_>) {
    for schedule in roster.schedules.iter() {
        for shift in roster.shifts(schedule, part.clone()) {
            let Shift { person: Some(person), starts_at, ends_at, override_id, .. } = shift else {
                continue;
            };
            rows.push(ShiftRow {
                schedule: schedule.name.clone(),
                person,
                period: starts_at.max(part.start)..ends_at.min(part.end),
                override_id,
                starts_at,
                firings: 0,
            });
        }
    }
}

/// Sorts rows, and joins those that a reload, a new history file or a gap in history has divided.
/// Two turns of one person stay apart.
fn join(rows: &mut Vec<ShiftRow>) {
    rows.retain(|row| !row.period.is_empty());
    rows.sort_by(|a, b| (&a.schedule, a.period.start).cmp(&(&b.schedule, b.period.start)));
    rows.dedup_by(|later, earlier| {
        let continues = later.starts_at < earlier.period.end
            && (&earlier.schedule, &earlier.person, &earlier.override_id)
                == (&later.schedule, &later.person, &later.override_id);
        if continues {
            earlier.period.end = later.period.end;
        }
        continues
    });
}

/// Counts each page in one of its person's running shifts: that of the schedule which has selected
/// them, or else the first. `schedules` has the schedule of each `on_call` receiver.
fn count_firings(
    rows: &mut [ShiftRow],
    history: &RecordedHistory,
    owners: &Owners,
    schedules: &BTreeMap<Arc<str>, Arc<str>>,
) {
    let mut by_person = BTreeMap::<Arc<str>, Vec<usize>>::new();
    for (index, row) in rows.iter().enumerate() {
        by_person.entry(row.person.clone()).or_default().push(index);
    }
    let (mut resolutions, mut counted) = (BTreeMap::<AlertIndex, usize>::new(), BTreeSet::new());
    let lost = lost_notifications(history);
    for event in history.events() {
        let (at, id) = match event.kind {
            EventKind::Notification(id) if !lost.contains(&id) => (event.at, id),
            EventKind::Ends { alert, how, .. } if how != Resolution::Again => {
                *resolutions.entry(alert).or_default() += 1;
                continue;
            }
            _ => continue,
        };
        let sent = history.notification(id);
        let duty = history.duty(sent);
        let owner = || Some(&owners.get(&history.text(sent.receiver), at)?.name);
        let person = duty.and_then(|duty| duty.person.as_ref()).or_else(owner);
        let own = person.filter(|_| is_page(history, sent)).and_then(|name| by_person.get(name));
        let schedule = duty.and_then(|duty| schedules.get(duty.selected_by.as_ref()?));
        let running = own.into_iter().flatten().filter(|index| rows[**index].period.contains(&at));
        let Some(&index) = running.min_by_key(|index| Some(&rows[**index].schedule) != schedule)
        else {
            continue;
        };
        for &(alert, _) in
            history.notified_alerts(sent).iter().filter(|(_, is_resolved)| !is_resolved)
        {
            let firing = match page_id(history.labels(alert)) {
                Some(id) => Firing::ByHand(id),
                None => Firing::OfAlert(alert, resolutions.get(&alert).copied().unwrap_or(0)),
            };
            rows[index].firings += usize::from(counted.insert((index, firing)));
        }
    }
}
