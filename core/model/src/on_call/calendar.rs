//! The shifts of a schedule as an iCalendar file (RFC 5545).

use alloc::{format, string::String};
use core::{ops::Range, time::Duration};

use campana_base::{
    hash::fnv1a,
    time::{Timestamp, civil::Civil},
};

use super::{OnCallSchedule, Roster};

/// How far ahead a calendar has shifts.
const CALENDAR_HORIZON: Duration = Duration::from_secs(180 * 86_400);

/// Maximum bytes of a line in RFC 5545. A longer one is folded.
const CALENDAR_LINE_BYTES_MAX: usize = 75;

const UTC_ZONE: [&str; 8] = [
    "BEGIN:VTIMEZONE",
    "TZID:UTC",
    "BEGIN:STANDARD",
    "DTSTART:19700101T000000",
    "TZOFFSETFROM:+0000",
    "TZOFFSETTO:+0000",
    "END:STANDARD",
    "END:VTIMEZONE",
];

impl<'a> Roster<'a> {
    /// Returns the shifts and absences of the next 180 days, or those of one person, as UTC events.
    pub fn calendar(
        &self,
        schedule: &'a OnCallSchedule,
        only: Option<&str>,
        now: Timestamp,
    ) -> String {
        let (name, mut out) = (&schedule.name, String::new());
        let mut line = |text: &str| fold(&mut out, text);
        line("BEGIN:VCALENDAR");
        line("VERSION:2.0");
        line("PRODID:-//campana//On-call schedules//EN");
        line(&format!("X-WR-CALNAME:On call for {}", escape(name)));
        line("REFRESH-INTERVAL;VALUE=DURATION:PT1H");
        line("X-PUBLISHED-TTL:PT1H");
        // A calendar needs a component, even if it has no shift.
        for text in UTC_ZONE {
            line(text);
        }
        let is_wanted = |person: &str| only.is_none_or(|only| person == only);
        let mut event = |subject: &str, period: Range<Timestamp>, summary: &str| {
            let (start, end) = (utc(period.start), utc(period.end));
            // An event must last for at least a second.
            if start == end {
                return;
            }
            line("BEGIN:VEVENT");
            line(&format!("UID:{name}-{:016x}-{start}@campana", fnv1a(subject.as_bytes())));
            line(&format!("DTSTAMP:{}", utc(now)));
            line(&format!("DTSTART:{start}"));
            line(&format!("DTEND:{end}"));
            line(&format!("SUMMARY:{}", escape(summary)));
            line("TRANSP:TRANSPARENT");
            line("END:VEVENT");
        };
        for shift in self.shifts(schedule, now..now + CALENDAR_HORIZON) {
            let Some(person) = shift.person.filter(|person| is_wanted(person)) else { continue };
            let reason = shift.away.map(|away| format!(" ({away} is away)")).unwrap_or_default();
            let summary = format!("{person} on call for {name}{reason}");
            event(&person, shift.starts_at..shift.ends_at, &summary);
        }
        let absences = schedule.absences.within(now..now + CALENDAR_HORIZON).into_iter();
        for (person, period) in absences.filter(|(person, _)| is_wanted(person)) {
            let summary = format!("{person} is away from {name}");
            event(&summary, period, &summary);
        }
        line("END:VCALENDAR");
        out
    }
}

fn utc(at: Timestamp) -> String {
    let Civil { year, month, day, hour, minute, second, .. } = Civil::at(at, 0);
    format!("{year:04}{month:02}{day:02}T{hour:02}{minute:02}{second:02}Z")
}

fn escape(text: &str) -> String {
    let mut out = String::new();
    for c in text.chars() {
        match c {
            '\\' | ';' | ',' => out.extend(['\\', c]),
            _ if c.is_control() || c.is_whitespace() => out.push(' '),
            _ => out.push(c),
        }
    }
    out
}

fn fold(out: &mut String, line: &str) {
    let mut bytes = 0;
    for c in line.chars() {
        if bytes + c.len_utf8() > CALENDAR_LINE_BYTES_MAX {
            out.push_str("\r\n ");
            bytes = 1;
        }
        out.push(c);
        bytes += c.len_utf8();
    }
    out.push_str("\r\n");
}
