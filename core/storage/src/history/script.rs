//! Turns recorded history into the steps of a replay.
//!
//! A script has everything that a [`ReplayInput`] has, plus the data that only a replay
//! needs: the state at each start, pauses, and the responses to individual groups.

mod responses;

use alloc::{boxed::Box, collections::BTreeMap, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

pub use self::responses::Failure;

use campana_base::time::{Stamp, Timestamp};
use campana_model::{
    alert::Alert,
    nflog,
    on_call::{HandPage, hand_page::PageAlert, record::Id},
};

use self::responses::Responses;
use super::{
    AlertIndex,
    chain::Chain,
    coverage::GapCause,
    detail::{AlertState, Detail, Post, Process, Redirected, Running, SinglePostHold, State},
    format::{Lifecycle, Resolution, TICK},
    page_update::{PageChange, PageUpdate},
    read::{Event, EventKind, Record, RecordedHistory, Text},
    replay_input::{ReplayInput, Step, TimedStep, with_defaults_of},
};
use crate::persist::Saved;

/// How long an alert fires unless it is resolved. Renewals are not recorded, so its real end is a
/// separate step.
pub const LONG: Duration = Duration::from_secs(10 * 366 * 86_400);

/// The purpose of a script.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// To reproduce history: each process starts from its recorded state, and each group gets its
    /// recorded responses.
    Repeat,
    /// To compare configurations: a replay keeps its own notification log and timers over restarts,
    /// and an outage affects all groups of an integration.
    Compare,
}

/// The complete input of a replay: its initial state, its steps and the receiver failures.
#[derive(Clone, Debug)]
pub struct Script {
    /// Everything but the steps.
    pub replay_input: ReplayInput,
    /// Whether the replay reproduces history or compares configurations.
    pub purpose: Purpose,
    /// The state in which the replay begins.
    pub first: Restart,
    /// The steps, in chronological order.
    pub steps: Vec<Scripted>,
    /// The periods in which requests to receivers fail.
    pub failures: Vec<Failure>,
}

/// An action with its time, as in [`TimedStep`].
#[derive(Clone, Debug)]
pub struct Scripted {
    /// The time of the action, as if the wall clock had never jumped.
    pub at: Timestamp,
    /// How long a flush that ran after this action had already been due at that time.
    pub late: Duration,
    /// The input that the replay applies at that time.
    pub action: Action,
}

/// One input of a replay.
#[derive(Clone, Debug)]
pub enum Action {
    /// Any step but [`Step::Config`].
    Step(Step),
    /// A reload changed the masked text to this one.
    Config(Chain),
    /// An alert expires because its sender did not renew it.
    Expire(Alert),
    /// A resolved alert is posted and joins its groups again.
    Rejoin(Alert),
    /// A firing alert has other annotations.
    Annotate(Alert),
    /// As [`Detail::Posted`], with the alert.
    Repost(Box<(Alert, Post)>),
    /// As [`Detail::NewStart`], with the time of the last post of the earlier firing.
    NewStart(Alert, Timestamp),
    /// A resolved alert is posted again with other times.
    Repeat(Alert),
    /// As [`Detail::Extended`].
    Extend(Vec<AlertState>, bool),
    /// A reload left the masked text unchanged.
    Reapply,
    /// As [`Detail::Reloaded`], and whether the masked text stayed the same.
    Reloaded(Vec<Arc<str>>, bool),
    /// As [`Detail::Redirected`].
    Redirected(Vec<Redirected>),
    /// As [`Detail::Acknowledgement`], [`Detail::ManualEscalation`] or [`Detail::Override`].
    Record(Box<(nflog::Key, nflog::Entry)>),
    /// A page by hand begins. Its alerts are posted like any other.
    Page(Box<HandPage>),
    /// As [`Detail::Hold`], with the alert.
    Hold(Box<(Alert, SinglePostHold)>),
    /// As [`Detail::OpenPost`].
    OpenPost {
        /// The alert after the post.
        alert: Box<Alert>,
        /// The posted times.
        post: Box<Post>,
        /// Whether the alert's next post is recorded too.
        is_followed: bool,
    },
    /// As [`Detail::BeatGap`]. Only a comparison with other timeouts needs it.
    BeatGap(Box<(nflog::Key, Timestamp, Timestamp)>),
    /// A failure is over, so the notifications that it affects are retried.
    Recover(Box<Failure>),
    /// The process stops running until the next [`Resume`](Self::Resume).
    Pause,
    /// The process runs again after a [`Pause`](Self::Pause).
    Resume,
    /// As [`Detail::Settled`].
    Settled,
    /// As [`Detail::Stopping`].
    Stopping,
    /// The records continue after a gap.
    Restart(Box<Restart>),
}

/// The state with which a history file begins.
#[derive(Clone, Debug)]
pub struct Restart {
    /// The wall clock time at which the file begins.
    pub wall: Timestamp,
    /// Whether a process starts. If not, one is running already.
    pub is_start: bool,
    /// The text of the configuration, with its secrets masked.
    pub config: String,
    /// The recorded flags, with the defaults of the version that recorded them.
    pub flags: String,
    /// The state in the form of a checkpoint.
    pub saved: Saved,
    /// Whether `saved` is the complete state of the process. Version 0.2 recorded less.
    pub is_complete: bool,
    /// Whether notifications wait for [`Action::Settled`].
    pub awaits_cluster: bool,
    /// The rest of the state of a running process.
    pub running: Option<RunningState>,
}

/// The state of a running process that [`Saved`] does not hold.
#[derive(Clone, Debug)]
pub struct RunningState {
    /// The start time and the timers of the process.
    pub process: Running,
    /// The times of the stored alerts.
    pub alerts: Vec<AlertState>,
}

impl Script {
    /// Makes a script from the last complete state before `since`, or the first one after it, to
    /// `until`. Returns `None` if there is no such state.
    pub fn new(
        history: &RecordedHistory,
        (since, until): (Timestamp, Timestamp),
        purpose: Purpose,
    ) -> Option<Self> {
        let whole = history.events.iter().filter_map(|event| match event.kind {
            EventKind::Whole(file) => Some((file as usize, event.at)),
            _ => None,
        });
        let before = whole.clone().rfind(|(_, at)| *at <= since);
        let (file, _) = before.or_else(|| whole.clone().next())?;
        let mut builder = Builder::new(history, purpose);
        let (first, known) = builder.open(file);
        builder.not_before = first.wall;
        let mut ends = first.wall;
        for (file, span) in history.spans[..history.file_count()].iter().enumerate().skip(file) {
            if span.began > until {
                break;
            }
            builder.file(file, until);
            ends = span.last.min(until);
        }
        let Builder { mut steps, responses, clock_offset, had_peers, .. } = builder;
        let (failures, outages, deliveries) = responses.finish(until);
        steps.sort_by_key(|step| step.at);
        let replay_input = ReplayInput {
            begins: first.wall,
            ends,
            lasts: shifted(ends, clock_offset).since(first.wall) + TICK,
            saved: known,
            config: first.config.clone(),
            steps: Vec::new(),
            outages,
            deliveries,
            flags: first.flags.clone(),
            warms_up: first.is_start,
            had_peers,
        };
        Some(Self { replay_input, purpose, first, steps, failures })
    }

    /// Returns the alerts that a replay begins with or gets as firing.
    pub fn firing_alerts(&self) -> impl Iterator<Item = &Alert> {
        let posted = self.steps.iter().filter_map(|step| match &step.action {
            Action::Step(Step::Alert(alert)) if !alert.is_resolved(step.at) => Some(alert),
            _ => None,
        });
        self.replay_input.saved.alerts.iter().chain(posted)
    }

    /// Returns the part of the script that a [`ReplayInput`] can hold.
    pub(crate) fn into_replay_input(self) -> ReplayInput {
        let mut config = self.first.config;
        let mut steps = Vec::new();
        for Scripted { at, late, action } in self.steps {
            let mut push = |step| steps.push(TimedStep { at, late, step });
            match action {
                Action::Config(chain) => {
                    config = chain.text();
                    push(Step::Config(config.clone()));
                }
                Action::Step(step) => push(step),
                Action::Expire(alert) | Action::Rejoin(alert) | Action::Annotate(alert) => {
                    push(Step::Alert(alert));
                }
                Action::Restart(restart) => {
                    push(Step::Start);
                    if restart.config != config {
                        config.clone_from(&restart.config);
                        push(Step::Config(restart.config));
                    }
                }
                _ => {}
            }
        }
        ReplayInput { steps, ..self.replay_input }
    }
}

fn shifted(at: Timestamp, by_us: i64) -> Timestamp {
    Timestamp::from_micros(at.as_micros() - by_us)
}

fn ended(alert: Alert, at: Timestamp) -> Alert {
    // An alert that was posted with only an end starts then, and may still be resolved earlier.
    let starts_at = Stamp::utc(alert.starts_at.at.min(at));
    Alert { starts_at, ends_at: Stamp::utc(at), ..alert }
}

struct Builder<'a> {
    history: &'a RecordedHistory,
    purpose: Purpose,
    /// The index of each alert of `history`, by its hash in the notification log.
    by_hash: BTreeMap<u64, AlertIndex>,
    steps: Vec<Scripted>,
    responses: Responses,
    firing: BTreeMap<AlertIndex, Alert>,
    config: Text,
    /// The file whose opening was read last.
    opened: usize,
    /// The sum of the wall clock jumps so far, in microseconds.
    clock_offset: i64,
    /// The time of the last start or clock jump. No later step is scheduled before it.
    not_before: Timestamp,
    /// The start of the next resolved alert, if it is recorded.
    began: Option<Timestamp>,
    /// Whether the next resolved alert follows [`Detail::Repeated`].
    is_repeated: bool,
    /// Between a [`Detail::NewStart`] and its alert: the time of the last post before it.
    new_start: Option<Timestamp>,
    /// Whether the last reload left the masked text unchanged.
    is_same_config: bool,
    had_peers: bool,
}

impl<'a> Builder<'a> {
    fn new(history: &'a RecordedHistory, purpose: Purpose) -> Self {
        let hashes = history.alerts().map(|(alert, labels)| (labels.nflog_hash(), alert));
        Self {
            history,
            purpose,
            by_hash: hashes.collect(),
            steps: Vec::new(),
            responses: Responses::new(history),
            firing: BTreeMap::new(),
            config: Text::default(),
            opened: 0,
            clock_offset: 0,
            not_before: Timestamp::ZERO,
            began: None,
            is_repeated: false,
            new_start: None,
            is_same_config: false,
            had_peers: false,
        }
    }

    fn alert(&self, index: AlertIndex, annotations: Text, starts_at: Timestamp) -> Alert {
        Alert {
            labels: self.history.labels(index).clone(),
            annotations: self.history.annotation_set(annotations),
            generator_url: self.history.generator_url(index).into(),
            starts_at: Stamp::utc(starts_at),
            ends_at: Stamp::utc(starts_at + LONG),
            updated_at: starts_at,
            timeout: false,
        }
    }

    fn push(&mut self, wall: Timestamp, late: Duration, action: Action) {
        // An alert whose end falls in the time skipped by a clock jump resolves at the jump.
        let at = shifted(wall, self.clock_offset).max(self.not_before);
        self.steps.push(Scripted { at, late, action });
    }

    fn push_now(&mut self, wall: Timestamp, action: Action) {
        self.push(wall, Duration::ZERO, action);
    }

    /// Reads the opening of a file. Returns it, and the part that every version has recorded.
    fn open(&mut self, file: usize) -> (Restart, Saved) {
        let history = self.history;
        let (opening, state) = history.opening(file);
        let (begun, span) = (&history.begun[file], &history.spans[file]);
        let mut known =
            Saved { nflog: begun.nflog.clone(), groups: begun.groups.clone(), ..Saved::default() };
        let mut flags = String::new();
        // A very large server leaves its alerts out.
        if opening.iter().any(|event| matches!(event.kind, EventKind::Whole(_))) {
            self.firing.clear();
        }
        for event in opening {
            match event.kind {
                EventKind::Fires { alert, annotations, starts_at, .. } => {
                    self.firing.insert(alert, self.alert(alert, annotations, starts_at));
                }
                EventKind::Silence(index, _) => {
                    known.silences.push(history.silence(index).clone());
                }
                EventKind::Config(_, text) => self.config = text,
                EventKind::Run(version, text, _) => {
                    flags = with_defaults_of(&history.text(version), &history.text(text));
                }
                _ => {}
            }
        }
        known.alerts = self.firing.values().cloned().collect();
        self.opened = file;
        let mut restart = Restart {
            wall: span.began,
            is_start: span.life == Lifecycle::Starts,
            config: history.text(self.config).into_owned(),
            flags,
            saved: known.clone(),
            is_complete: state.is_some(),
            awaits_cluster: state.is_some_and(|state| state.awaits_cluster),
            running: None,
        };
        state.inspect(|state| self.complete(&mut restart, state));
        (restart, known)
    }

    fn complete(&self, restart: &mut Restart, state: &State) {
        let saved = &mut restart.saved;
        saved.alerts.clear();
        for it in &state.alerts {
            let Some(&index) = self.by_hash.get(&it.hash) else { continue };
            let firing = self.firing.get(&index);
            let is_renewed = firing.is_some() && !restart.is_start;
            saved.alerts.push(Alert {
                starts_at: Stamp::utc(it.starts_at),
                ends_at: Stamp::utc(if is_renewed { it.starts_at + LONG } else { it.ends_at }),
                updated_at: it.updated_at,
                timeout: it.timeout,
                ..firing.cloned().unwrap_or_else(|| self.alert(index, Text::default(), it.ends_at))
            });
        }
        saved.nflog.clone_from(&state.nflog);
        match &state.process {
            Process::Starts { groups, has_read_journal } => {
                (saved.groups, saved.is_replayed) = (groups.clone(), *has_read_journal);
            }
            Process::Runs(running) => {
                restart.running =
                    Some(RunningState { process: running.clone(), alerts: state.alerts.clone() })
            }
        }
    }

    fn file(&mut self, file: usize, until: Timestamp) {
        if file != self.opened
            && let Some((last, cause)) = self.history.break_before(file)
        {
            self.restart(file, last, cause);
        }
        let (opening, state) = self.history.opening(file);
        self.responses.set_per_group(self.purpose == Purpose::Repeat && state.is_some());
        let mut members = Vec::new();
        for (index, record) in self.history.records(file) {
            match record {
                Record::Event(Event { kind: EventKind::Member(name, true), .. }) => {
                    members.push(self.history.text(*name));
                    members.dedup();
                }
                Record::Event(event) if index >= opening.len() && event.at <= until => {
                    self.event(event);
                }
                Record::Detail(at, detail) if index >= opening.len() && at <= until => {
                    self.detail(at, detail)
                }
                Record::Event(_) | Record::Detail(..) => {}
            }
        }
        // A member lists itself, too.
        self.had_peers |= members.len() > 1;
    }

    /// Ends a run whose records end at `last`, and begins the next one with a file.
    fn restart(&mut self, file: usize, last: Timestamp, cause: GapCause) {
        if cause != GapCause::Stopped {
            self.push_now(last + TICK, Action::Step(Step::Stop));
        }
        let before = self.firing.clone();
        let (restart, _) = self.open(file);
        self.responses.end_run(last + 2 * TICK, restart.wall);
        let ends = restart.saved.alerts.iter().map(|it| (it.labels.nflog_hash(), it.ends_at.at));
        let ends: BTreeMap<u64, Timestamp> = ends.collect();
        // Alerts that resolved or started during the gap, without a record.
        for (_, alert) in
            before.iter().filter(|(id, _)| !self.firing.contains_key(id)).collect::<Vec<_>>()
        {
            let end = ends.get(&alert.labels.nflog_hash()).copied().unwrap_or(restart.wall);
            let end = end.min(restart.wall);
            self.push_now(end, Action::Expire(ended(alert.clone(), end)));
        }
        let new = self.firing.iter().filter(|(id, _)| !before.contains_key(id));
        let new: Vec<Alert> = new.map(|(_, alert)| alert.clone()).collect();
        // The wall clock may have been set back in between.
        self.clock_offset += (restart.wall.as_micros() - last.as_micros()).min(0);
        let wall = restart.wall;
        // A crash may have lost an acknowledgement, page or override, which the disk has.
        let mut acknowledgements = restart.saved.nflog.clone();
        acknowledgements.retain(|(key, _)| {
            matches!(
                Id::decode(key),
                Some(
                    Id::Acknowledgement(_)
                        | Id::Override(_)
                        | Id::ManualEscalation(_)
                        | Id::HandPage(_)
                )
            )
        });
        self.push_now(wall, Action::Restart(Box::new(restart)));
        self.not_before = shifted(wall, self.clock_offset);
        new.into_iter().for_each(|alert| self.push_now(wall, Action::Annotate(alert)));
        acknowledgements.into_iter().for_each(|it| self.push_now(wall, Action::Record(it.into())));
    }

    fn event(&mut self, event: &Event) {
        let (history, now) = (self.history, event.at);
        let action = match event.kind {
            EventKind::Fires { alert: index, annotations, starts_at, .. } => {
                let alert = self.alert(index, annotations, starts_at);
                self.firing.insert(index, alert.clone());
                if let Some(posted_at) = self.new_start.take() {
                    Action::NewStart(alert, posted_at)
                } else if history.is_update(event) {
                    Action::Annotate(alert)
                } else {
                    Action::Step(Step::Alert(alert))
                }
            }
            EventKind::Ends { alert: index, ended_at: end, how } => {
                let began = self.began.take().unwrap_or(end);
                if let Some(posted_at) = &mut self.new_start {
                    return *posted_at = began;
                }
                let is_repeated = core::mem::take(&mut self.is_repeated);
                match (self.firing.remove(&index), how) {
                    // It expired before a flush noticed that, even one at the same instant.
                    (Some(alert), Resolution::Silent) => {
                        return self.push(end, TICK, Action::Expire(ended(alert, end)));
                    }
                    (Some(alert), _) => Action::Step(Step::Alert(ended(alert, end))),
                    (None, Resolution::Again) => {
                        let alert = ended(self.alert(index, Text::default(), began), end);
                        if is_repeated { Action::Repeat(alert) } else { Action::Rejoin(alert) }
                    }
                    (None, _) => return,
                }
            }
            EventKind::Silence(index, _) => {
                Action::Step(Step::Silence(history.silence(index).clone()))
            }
            EventKind::Config(_, text) => {
                let old = core::mem::replace(&mut self.config, text);
                let chain = history.chain(text);
                self.is_same_config = old == text || history.chain(old).has_text_of(&chain);
                if self.is_same_config { Action::Reapply } else { Action::Config(chain) }
            }
            EventKind::Run(_, _, Lifecycle::Stops) => Action::Step(Step::Stop),
            EventKind::Clock(by) => {
                self.clock_offset += by;
                self.not_before = shifted(now, self.clock_offset);
                Action::Step(Step::Clock(by))
            }
            EventKind::Notification(index) => {
                let notification = history.notification(index);
                self.had_peers |= notification.is_by_peer();
                if let Some(failure) = self.responses.notification(history, now, notification) {
                    self.push_now(failure.until, Action::Recover(Box::new(failure)));
                }
                return;
            }
            EventKind::Run(..) | EventKind::Member(..) | EventKind::Whole(_) => return,
        };
        self.push(now, event.late(), action);
    }

    /// Returns the record of a page that begins, with those of its alerts that history has.
    fn page(&self, update: &PageUpdate) -> Option<HandPage> {
        let indexes = update.alerts.iter().filter_map(|alert| self.by_hash.get(&alert.hash));
        let alerts = Vec::from_iter(indexes.map(|index| {
            let labels = self.history.labels(*index);
            PageAlert::of_labels(labels.clone(), update.change == PageChange::Following)
        }));
        let mut page = HandPage {
            id: update.id.clone(),
            receiver: update.receiver.clone(),
            created_by: update.created_by.clone(),
            text: update.text.clone(),
            created_at: update.created_at,
            selection: 0,
            alerts,
        };
        // The aliases of an excerpt have changed the order.
        page.alerts.sort_by_key(|alert| alert.hash);
        (update.change.is_beginning() && !page.alerts.is_empty()).then_some(page)
    }

    fn detail(&mut self, now: Timestamp, detail: &Detail) {
        let action = match detail {
            Detail::Paused(us) => {
                self.push_now(now - Duration::from_micros(*us) - TICK, Action::Pause);
                Action::Resume
            }
            Detail::Retrying(target, ago_us) => {
                return self.responses.retrying(target, now - Duration::from_micros(*ago_us));
            }
            Detail::Queued(target) => return self.responses.delayed(target, now),
            Detail::Extended(alerts, has_changed) => Action::Extend(alerts.clone(), *has_changed),
            Detail::NewStart => return self.new_start = Some(now),
            Detail::Repeated => return self.is_repeated = true,
            Detail::Posted(post) => {
                let index = self.by_hash.get(&post.hash);
                let Some(alert) = index.and_then(|it| self.firing.get_mut(it)) else { return };
                alert.starts_at = Stamp::utc(post.starts_at);
                Action::Repost(Box::new((alert.clone(), *post)))
            }
            Detail::Began(at) => return self.began = Some(*at),
            Detail::Reloaded(receivers) => Action::Reloaded(receivers.clone(), self.is_same_config),
            Detail::Acknowledgement(key, entry)
            | Detail::ManualEscalation(key, entry)
            | Detail::Override(key, entry) => Action::Record((key.clone(), entry.clone()).into()),
            Detail::BeatGap(key, from, until) => {
                Action::BeatGap((key.clone(), *from, *until).into())
            }
            Detail::Page(update) => {
                let Some(page) = self.page(update) else { return };
                Action::Page(Box::new(page))
            }
            Detail::OpenPost(post, is_followed) => {
                let index = self.by_hash.get(&post.hash);
                let Some(alert) = index.and_then(|index| self.firing.get(index)) else { return };
                let (alert, post) = (Box::new(alert.clone()), Box::new(*post));
                Action::OpenPost { alert, post, is_followed: *is_followed }
            }
            Detail::Hold(hash, hold) => {
                let index = self.by_hash.get(hash);
                let Some(alert) = index.and_then(|index| self.firing.get(index)) else { return };
                Action::Hold(Box::new((alert.clone(), *hold)))
            }
            Detail::Redirected(integrations) => Action::Redirected(integrations.clone()),
            Detail::Settled => Action::Settled,
            Detail::Stopping => Action::Stopping,
            Detail::Alive
            | Detail::Audit(_)
            | Detail::Coverage(_)
            | Detail::Duty(_)
            | Detail::Muted(..)
            | Detail::IgnoredReply(_)
            | Detail::Live(_)
            | Detail::AfterGap
            | Detail::Outcome(_)
            | Detail::Overrides(_)
            | Detail::State(_) => return,
        };
        self.push_now(now, action);
    }
}

/// Builds the replay input from history. It begins at the last complete state before `since`, or
/// else the first one after it, and ends at `until`. Returns `None` if there is no such state.
pub fn replay_input(
    history: &RecordedHistory,
    since: Timestamp,
    until: Timestamp,
) -> Option<ReplayInput> {
    Script::new(history, (since, until), Purpose::Compare).map(Script::into_replay_input)
}
