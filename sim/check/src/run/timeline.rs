//! A run in words: its setup, and a line for each post, fault and notification.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::Value;

use super::{PageAttempt, Reply, Run};
use crate::schedule::{
    Attempt, ClockError, Config, Cut, Event, Form, Layout, Link, OutageKind, Page, PageRequest,
    Post, Response, Role, Schedule, Selector, Settings, Span, Timestamps, Webhook, receiver_name,
};

/// A time, and what happens then.
type Line = (f64, String);

/// The posts that a member has got of an alert since its status last changed.
#[derive(Default)]
struct Posted {
    fires: bool,
    valid_until: f64,
    /// The bits of each `startsAt`.
    starts: BTreeSet<u64>,
}

impl Run<'_> {
    /// Describes the members, the timers and the integrations, and all that differs from a default.
    pub fn setup(&self, defaults: Settings) -> String {
        let Schedule { settings, config, link, clocks, rota, webhooks, .. } = self.schedule;
        let Settings { group_wait, group_interval, repeat_interval, .. } = *settings;
        let usual = Settings { group_wait, group_interval, repeat_interval, ..defaults };
        let mut text = format!(
            "Members: {}. Alerts are named ALERTNAME/INSTANCE, and times are in seconds.\n\
             Route: group_wait {group_wait}, group_interval {group_interval}, \
             repeat_interval {repeat_interval}\n",
            members(0..self.schedule.members)
        );
        let mut add = |title: &str, details: String| {
            text.extend((!details.is_empty()).then(|| format!("{title}: {details}\n")));
        };
        add("Settings", differences(settings, &usual));
        add("Flags", self.schedule.flags.join(" "));
        add("Configuration", differences(config, &Config::default()));
        add("Network", differences(link, &Link::default()));
        add("Disk delay", differences(&self.schedule.disk_delay, &0.0));
        add("On-call schedule", differences(rota, &None));
        add("Contact lists", differences(&self.schedule.team, &None));
        if let Some(paging) = &self.schedule.paging {
            add("Paged receiver", format!("after {}, handoff {:?}", paging.after, paging.handoff));
            for (recipient, webhook) in &paging.webhooks {
                add(&format!("Recipient {recipient:?}"), differences(webhook, &Webhook::default()));
            }
        }
        for (member, clock) in clocks.iter().enumerate() {
            add(&format!("Clock of m{member}"), differences(clock, &ClockError::default()));
        }
        for (index, it) in webhooks.iter().enumerate() {
            // The timeline has the faults.
            let plain = Webhook { faults: vec![], losses: vec![], rate_limit: None, ..it.clone() };
            let title = format!("Receiver {}", integration(self.schedule, index));
            add(&title, differences(&plain, &Webhook::new(it.role, !it.send_resolved)));
        }
        text + "\n"
    }

    /// Returns the events and the attempts, unsorted. It leaves out renewals of alerts and failed
    /// retries. `duplicates` has the cause of each correct one, by the index of its attempt.
    pub fn timeline(&self, duplicates: &BTreeMap<usize, &str>) -> Vec<(f64, String)> {
        let mut lines = faults(self.schedule);
        lines.extend(events(self.schedule));
        for Reply { at, member, role, alerts, .. } in &self.replies {
            let alerts = if alerts.is_empty() { "nothing".into() } else { self.labels(alerts) };
            let from = receiver(*role);
            lines.push((*at, format!("m{member} reads a reply of {from}, for {alerts}")));
        }
        let mut last = BTreeMap::new();
        for (index, it) in self.attempts.iter().chain(&self.old_summaries).enumerate() {
            let text = self.describe(it);
            let before = last.insert((it.member, it.webhook, it.group), text.clone());
            if it.response.is_success() || before.as_ref() != Some(&text) {
                lines.push((it.at, format!("  {text}")));
            }
            if let Some(cause) = duplicates.get(&index) {
                lines.push((it.at, format!("    a correct duplicate: {cause}")));
            }
        }
        let mut last_failure = BTreeMap::new();
        for sent in &self.page_attempts {
            let text = self.describe_page(sent);
            let before = last_failure
                .insert((sent.member, sent.recipient, sent.page, sent.original), text.clone());
            if sent.response.is_success() || before.as_ref() != Some(&text) {
                lines.push((sent.at, format!("  {text}")));
            }
        }
        let mut last_results = BTreeMap::new();
        for sent in &self.contact_attempts {
            let sign = if sent.fires { '+' } else { '-' };
            let (label, response) = (self.schedule.alerts[sent.alert].label(), sent.response);
            let text =
                format!("m{} -> {:?}: {sign}{label}, {response:?}", sent.member, sent.contact);
            let before =
                last_results.insert((sent.member, sent.contact.url(), sent.alert), text.clone());
            if response.is_success() || before.as_ref() != Some(&text) {
                lines.push((sent.at, format!("  {text}")));
            }
        }
        lines.push((
            self.schedule.end,
            "the run ends, and is checked against the delivery rules".into(),
        ));
        lines
    }

    /// Describes an attempt in one line.
    pub fn describe(&self, attempt: &Attempt) -> String {
        let Attempt { member, webhook, firing, resolved, reason, .. } = attempt;
        let alerts = [(firing, "firing"), (resolved, "resolved")].into_iter();
        let alerts = alerts.filter(|it| !it.0.is_empty());
        let mut text = format!(
            "m{member} notifies {}: {}{} ({reason}), {}",
            integration(self.schedule, *webhook),
            list(alerts.map(|(alerts, status)| format!("{} {status}", self.labels(alerts)))),
            match (attempt.is_old, attempt.is_summary) {
                (true, _) => " in a summary of old pages",
                (false, true) => " in a summary",
                (false, false) => "",
            },
            response(attempt.response),
        );
        text.extend(attempt.rings_until.map(|at| match at.is_finite() {
            true => format!(", rings until {at:.3}"),
            false => ", keeps ringing".to_owned(),
        }));
        text.extend(attempt.is_lost.then_some(", but does not arrive"));
        for (at, form) in &attempt.answers {
            let answer = match form {
                Form::Plain => "answered",
                Form::Like => "liked",
                Form::Dislike => "disliked",
                Form::Stranger => "answered by a stranger",
                Form::OnFirst => "answered on the thread's first message",
            };
            text += &format!(", {answer} at {at:.3}");
        }
        text
    }

    /// Describes an alert in a request that has a page, in one line.
    pub fn describe_page(&self, sent: &PageAttempt) -> String {
        let recipient = sent.recipient.map_or("another receiver".into(), |own| format!("{own:?}"));
        let status = if sent.fires { "firing" } else { "resolved" };
        let alert = self.page_label(sent.page, sent.original);
        format!("m{} pages {recipient}: {alert} {status}, {}", sent.member, response(sent.response))
    }

    /// Names an alert of a page.
    pub fn page_label(&self, page: Option<usize>, original: Option<usize>) -> String {
        let original = original.map(|alert| self.schedule.alerts[alert].label());
        Vec::from_iter(page.map(Page::text).into_iter().chain(original)).join(" for ")
    }

    fn labels(&self, alerts: &[usize]) -> String {
        Vec::from_iter(alerts.iter().map(|it| self.schedule.alerts[*it].label())).join(" ")
    }
}

/// Returns the start and the end of each fault that lasts for a period.
fn faults(schedule: &Schedule) -> Vec<Line> {
    let mut lines = Vec::new();
    let mut add = |span: Span, fault: String, end: String| {
        lines.extend([(span.from.max(0.0), format!("FAULT: {fault}")), (span.until, end)]);
    };
    for it in &schedule.outages {
        let (fault, end) = match it.kind {
            OutageKind::Stop => ("shuts down", "starts again"),
            OutageKind::Kill => ("crashes", "starts again"),
            OutageKind::PowerCut => ("loses power", "starts again"),
            OutageKind::NewDisk => ("crashes", "starts with an empty disk"),
            OutageKind::Replace => ("shuts down", "starts with an empty disk"),
            OutageKind::Pause => ("freezes", "resumes"),
        };
        add(it.span, format!("m{} {fault}", it.member), format!("m{} {end}", it.member));
    }
    for it in &schedule.partitions {
        let inside = members(it.inside.iter().copied());
        let outside = members((0..schedule.members).filter(|member| !it.inside.contains(member)));
        let effect = match it.cut {
            Cut::Both => format!("separates {inside} from {outside}"),
            Cut::Outbound => format!("drops the traffic from {inside} to {outside}"),
            Cut::Clog => format!("delays the traffic from {inside} to {outside}"),
        };
        add(it.span, format!("a partition {effect}"), format!("the partition of {inside} heals"));
    }
    for (member, span) in &schedule.full_disks {
        let disk = format!("the disk of m{member}");
        add(*span, format!("{disk} is full"), format!("{disk} has space again"));
    }
    for span in &schedule.poll_faults {
        add(*span, "polls for receipts and replies fail".into(), "polls succeed again".into());
    }
    for (index, webhook) in schedule.webhooks.iter().enumerate() {
        let name = integration(schedule, index);
        for it in &webhook.faults {
            let mut requests = format!("requests to {name}");
            requests.extend(it.member.map(|it| format!(" from m{it}")));
            requests.extend(it.groups.as_ref().map(|it| format!(" for groups {it:?}")));
            let response = response(it.response);
            add(
                it.span,
                format!("{requests} get {response}"),
                format!("{requests} no longer get {response}"),
            );
        }
        if let Some(it) = webhook.rate_limit {
            let limit = format!("{name} limits requests to {} in {:.1} s", it.requests, it.window);
            add(it.span, limit, format!("the rate limit of {name} ends"));
        }
        for span in &webhook.losses {
            let messages = format!("messages to {name}");
            add(*span, format!("{messages} do not arrive"), format!("{messages} arrive again"));
        }
    }
    lines.retain(|it| it.0 <= schedule.end);
    lines
}

/// Returns all other events, with one line for a post that goes to several members.
fn events(schedule: &Schedule) -> Vec<Line> {
    let mut lines: Vec<Line> = Vec::new();
    let mut posted = BTreeMap::<(usize, usize), Posted>::new();
    for (at, event) in schedule.events() {
        match event {
            Event::Post(post) => {
                for &(alert, times) in &post.alerts {
                    if !posted.entry((post.member, alert)).or_default().insert(post, times) {
                        continue;
                    }
                    let text = format!(
                        "{} is posted as {} to ",
                        schedule.alerts[alert].label(),
                        status(post, times)
                    );
                    let mut recent = lines.iter_mut().rev().take_while(|it| at < it.0 + 0.5);
                    match recent.find(|it| it.1.starts_with(&text)) {
                        Some((_, line)) => *line += &format!(", m{}", post.member),
                        None => lines.push((at, format!("{text}m{}", post.member))),
                    }
                }
            }
            Event::Up(it) => posted.retain(|(member, _), _| *member != it.member),
            _ => lines.extend(action(event).map(|text| (at, text))),
        }
    }
    lines
}

impl Posted {
    /// Records a post, and returns whether it is more than a renewal.
    fn insert(&mut self, post: &Post, times: Span) -> bool {
        let fires = times.until > post.at;
        if fires != self.fires || fires && self.valid_until < post.at {
            self.starts.clear();
        }
        (self.fires, self.valid_until) = (fires, times.until);
        let has_start = post.timestamps == Timestamps::Both;
        self.starts.insert(if has_start { times.from.to_bits() } else { 0 })
    }
}

fn status(post: &Post, times: Span) -> String {
    let (from, until) = (number(times.from), number(times.until));
    let status = if times.until > post.at { "firing" } else { "resolved" };
    match post.timestamps {
        Timestamps::Both => format!("{status} (startsAt {from}, endsAt {until})"),
        Timestamps::End => format!("{status} (endsAt {until})"),
        Timestamps::None => status.to_owned(),
    }
}

/// Describes an event, unless it is a post or one of the [`faults`].
fn action(event: Event<'_>) -> Option<String> {
    let matcher = |selector: Selector| {
        let (name, value) = selector.label();
        format!("{name}={value}")
    };
    Some(match event {
        Event::Post(_) | Event::Down(_) | Event::Up(_) | Event::Network | Event::Disk(_) => {
            return None;
        }
        Event::Override(member, person, span) => {
            format!("m{member} puts person{person} on call until {:.3}", span.until)
        }
        Event::Reload(it) if *it == Config::default() => "reload: the plain configuration".into(),
        Event::Reload(it) => format!("reload: {}", differences(it, &Config::default())),
        Event::Silence(index, it) => format!(
            "m{} creates silence {index} for {} until {:.3}",
            it.member,
            matcher(it.selector),
            it.span.until
        ),
        Event::EditSilence(index, _) => format!("the matchers of silence {index} are edited"),
        Event::ExpireSilence(index) => format!("silence {index} is expired"),
        Event::Acknowledge(_, it) => format!(
            "m{} acknowledges {} until {:.3}",
            it.member,
            matcher(it.selector),
            it.span.until
        ),
        Event::Withdraw => "the last acknowledgement is withdrawn".into(),
        Event::Escalate(_, it) => {
            format!("m{} escalates {} by hand", it.member, matcher(it.selector))
        }
        Event::Page { index, page, request, member } => {
            let text = Page::text(index);
            match (request, page.copies, page.answer) {
                (PageRequest::Create, None, _) => format!("m{member} creates {text}"),
                (PageRequest::Create, Some(group), _) => {
                    format!("m{member} creates {text} for {}", matcher(Selector::Group(group)))
                }
                (PageRequest::Answer, _, answer) => {
                    let (_, span) = answer?;
                    format!("m{member} answers {text} until {:.3}", span.until)
                }
                (PageRequest::TakeBack, ..) => format!("m{member} takes back the answer to {text}"),
                (PageRequest::Resolve, ..) => format!("m{member} resolves {text}"),
            }
        }
        Event::Beat(it) if it.fails => format!("the heartbeat reports a failure to m{}", it.member),
        Event::Beat(it) => format!("the heartbeat reports to m{}", it.member),
        Event::ClockStep(member, by) => format!("FAULT: the clock of m{member} steps by {by:+.3}"),
    })
}

fn response(response: Response) -> String {
    match response {
        Response::Status { code, retry_after, after } => {
            let mut text = format!("status {code}");
            text.extend(retry_after.map(|it| format!(" with Retry-After {it}")));
            text.extend((after > 0.0).then(|| format!(" after {} s", number(after))));
            text
        }
        Response::Hang => "no response".into(),
        Response::Refused => "no connection".into(),
    }
}

fn receiver(role: Role) -> String {
    receiver_name(role, Layout::Plain)
}

/// Names an integration by its receiver, and by its position if the receiver has several.
fn integration(schedule: &Schedule, webhook: usize) -> String {
    let role = schedule.webhooks[webhook].role;
    let position = schedule.webhooks_of(role).take_while(|it| *it < webhook).count();
    match schedule.webhooks_of(role).count() {
        1 => receiver(role),
        _ => format!("{}[{position}]", receiver(role)),
    }
}

fn members(all: impl Iterator<Item = usize>) -> String {
    list(all.map(|it| format!("m{it}")))
}

fn list(all: impl Iterator<Item = String>) -> String {
    Vec::from_iter(all).join(", ")
}

fn number(value: f64) -> String {
    ((value * 1e4).round() / 1e4).to_string()
}

/// Lists the fields in which a value differs from the usual one, by their names in a schedule file.
fn differences<T: Serialize>(value: &T, usual: &T) -> String {
    fn show(value: &Value, usual: &Value) -> String {
        let nested = |it: &Value| match it {
            Value::Object(_) | Value::Array(_) => format!("({})", show(it, &Value::Null)),
            _ => show(it, &Value::Null),
        };
        match value {
            _ if value == usual => String::new(),
            Value::Object(fields) => {
                let changed = fields.iter().filter(|(name, it)| **it != usual[name.as_str()]);
                list(changed.map(|(name, it)| format!("{name} {}", nested(it))))
            }
            Value::Array(all) => list(all.iter().map(nested)),
            Value::String(text) => text.escape_debug().to_string(),
            _ => value.as_f64().map_or_else(|| value.to_string(), number),
        }
    }
    let [value, usual] = [value, usual].map(|it| serde_json::to_value(it).expect("plain data"));
    show(&value, &usual)
}
