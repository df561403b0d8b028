//! A schedule: the settings, posts, user actions and faults of one run, as plain data.
//!
//! The same schedule is played against campana, the [reference model](crate::model) and the real
//! Alertmanager. Times are seconds since the members first started. Alerts, groups, members and
//! webhooks are identified by their index.

mod actions;
mod attempt;
mod config;
mod contacts;
mod faults;
mod paging;
mod posts;
mod rota;
mod times;

pub use campana_sim_world::script::{
    Answer, BEGINS_AT, CALL_LENGTH, Fault, Form, Medium, NEW_PATH, RateLimit, Responder, Response,
    Role, Span, Webhook,
};
use serde::{Deserialize, Serialize};

pub(crate) use self::config::name as receiver_name;
pub use self::{
    actions::{Acknowledgement, Alert, Beat, Escalation, Post, Selector, Silence, Timestamps},
    attempt::Attempt,
    config::{Config, Layout, Settings},
    contacts::{Contact, Entry, Team},
    faults::{ClockError, Cut, Link, Outage, OutageKind, Partition},
    paging::{Page, PageRequest, Paging, Recipient},
    posts::{Ending, Sender},
    rota::Rota,
    times::Times,
};

/// Everything that happens to a cluster from outside. A member that does not run gets no request.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Schedule {
    /// The seed of the nodes and of the network.
    pub seed: u64,
    /// The number of members.
    pub members: usize,
    /// The flags and timers, which all members share.
    pub settings: Settings,
    /// Further flags, on which no check depends.
    pub flags: Vec<String>,
    /// The first configuration.
    pub config: Config,
    /// The times at which all members get another configuration file and reload it, in order.
    pub reloads: Vec<(f64, Config)>,
    /// The integrations of all receivers. Those of the primary receiver come first.
    pub webhooks: Vec<Webhook>,
    /// The one-way network delay between a member and a webhook.
    pub latency: f64,
    /// The alerts.
    pub alerts: Vec<Alert>,
    /// The posts of alerts, in order.
    pub posts: Vec<Post>,
    /// The silences.
    pub silences: Vec<Silence>,
    /// The acknowledgements.
    pub acknowledgements: Vec<Acknowledgement>,
    /// The times at which the latest accepted acknowledgement is expired.
    pub withdrawals: Vec<f64>,
    /// The manual escalations.
    pub escalations: Vec<Escalation>,
    /// The pages by hand, and their receiver.
    pub paging: Option<Paging>,
    /// The periods in which the polls for receipts and replies fail.
    pub poll_faults: Vec<Span>,
    /// An on-call schedule.
    pub rota: Option<Rota>,
    /// A schedule whose people have contact lists.
    pub team: Option<Team>,
    /// The beats of the heartbeat.
    pub beats: Vec<Beat>,
    /// The periods in which a member does not run, in order. Those of one member do not overlap.
    pub outages: Vec<Outage>,
    /// The partitions.
    pub partitions: Vec<Partition>,
    /// The links between members.
    pub link: Link,
    /// The clock of each member. Empty if all are exact.
    pub clocks: Vec<ClockError>,
    /// Steps of wall clocks: the time, the member and the seconds.
    pub clock_steps: Vec<(f64, usize, f64)>,
    /// How long a disk operation takes.
    pub disk_delay: f64,
    /// The periods in which a member's disk is full.
    pub full_disks: Vec<(usize, Span)>,
    /// The end of the run.
    pub end: f64,
}

/// One step of playing a schedule.
#[derive(Clone, Copy, Debug)]
pub enum Event<'a> {
    /// Alerts are posted.
    Post(&'a Post),
    /// The rota's override is requested: the member, the person and the period.
    Override(usize, usize, Span),
    /// An outage begins.
    Down(&'a Outage),
    /// An outage ends.
    Up(&'a Outage),
    /// The configuration file is replaced, and the members reload it.
    Reload(&'a Config),
    /// The silence with this index is created.
    Silence(usize, &'a Silence),
    /// The matchers of a silence are edited, and then list this many further values.
    EditSilence(usize, usize),
    /// A silence is expired.
    ExpireSilence(usize),
    /// The acknowledgement with this index is requested.
    Acknowledge(usize, &'a Acknowledgement),
    /// The latest accepted acknowledgement is expired.
    Withdraw,
    /// The manual escalation with this index is requested.
    Escalate(usize, &'a Escalation),
    /// A member gets a request about the page with this index.
    Page {
        /// The index.
        index: usize,
        /// The page.
        page: &'a Page,
        /// The request.
        request: PageRequest,
        /// The member.
        member: usize,
    },
    /// A beat arrives.
    Beat(&'a Beat),
    /// A partition begins or ends, or the links recover.
    Network,
    /// The disk of a member fills up or recovers.
    Disk(usize),
    /// The wall clock of a member steps by some seconds.
    ClockStep(usize, f64),
}

impl Schedule {
    /// Returns the events up to the end of the run, in order.
    pub fn events(&self) -> Vec<(f64, Event<'_>)> {
        let mut events = vec![(self.link.lossy_until, Event::Network)];
        events.extend(self.reloads.iter().map(|(at, config)| (*at, Event::Reload(config))));
        for it in &self.outages {
            events.extend([(it.span.from, Event::Down(it)), (it.span.until, Event::Up(it))]);
        }
        for Partition { span, .. } in &self.partitions {
            events.extend([span.from, span.until].map(|at| (at, Event::Network)));
        }
        for (member, span) in &self.full_disks {
            events.extend([span.from, span.until].map(|at| (at, Event::Disk(*member))));
        }
        events.extend(self.clock_steps.iter().map(|it| (it.0, Event::ClockStep(it.1, it.2))));
        events.extend(self.withdrawals.iter().map(|at| (*at, Event::Withdraw)));
        let mut request = |member, at, event| {
            events.extend(self.is_running(member, at).then_some((at, event)));
        };
        self.posts.iter().for_each(|it| request(it.member, it.at, Event::Post(it)));
        self.beats.iter().for_each(|it| request(it.member, it.at, Event::Beat(it)));
        if let Some((member, person, span)) = self.rota.as_ref().and_then(|it| it.substitute) {
            request(member, span.from, Event::Override(member, person, span));
        }
        for (index, it) in self.silences.iter().enumerate() {
            request(it.member, it.span.from, Event::Silence(index, it));
            for &(at, values) in &it.edits {
                request(it.member, at, Event::EditSilence(index, values));
            }
            if let Some(at) = it.expired_at {
                request(it.member, at, Event::ExpireSilence(index));
            }
        }
        for (index, it) in self.acknowledgements.iter().enumerate() {
            request(it.member, it.span.from, Event::Acknowledge(index, it));
        }
        for (index, it) in self.escalations.iter().enumerate() {
            request(it.member, it.at, Event::Escalate(index, it));
        }
        for (index, page) in self.paging.iter().flat_map(|paging| &paging.pages).enumerate() {
            for (kind, member, at) in page.requests() {
                request(member, at, Event::Page { index, page, request: kind, member });
            }
        }
        events.retain(|(at, _)| *at <= self.end);
        events.sort_by(|a, b| a.0.total_cmp(&b.0));
        events
    }

    /// Returns the outages of a member, in order.
    pub fn outages_of(&self, member: usize) -> impl DoubleEndedIterator<Item = &Outage> {
        self.outages.iter().filter(move |outage| outage.member == member)
    }

    /// Adds an outage, unless it touches another one of its member.
    pub fn add_outage(&mut self, outage: Outage) {
        let around = outage.span.widened(0.0005, 0.0005);
        if !self.outages_of(outage.member).any(|it| it.span.overlaps(around)) {
            self.outages.push(outage);
            self.outages.sort_by(|a, b| a.span.from.total_cmp(&b.span.from));
        }
    }

    /// Returns whether a member runs at a time.
    pub fn is_running(&self, member: usize, at: f64) -> bool {
        !self.outages_of(member).any(|outage| outage.span.contains(at))
    }

    /// Returns the indexes of the webhooks with a role.
    pub fn webhooks_of(&self, role: Role) -> impl Iterator<Item = usize> + Clone {
        (0..self.webhooks.len()).filter(move |it| self.webhooks[*it].role == role)
    }

    /// Returns the alert that inhibits another one under [`Config::inhibits`].
    pub fn source(&self, alert: usize) -> Option<usize> {
        let target = Some(&self.alerts[alert]).filter(|it| it.is_target())?;
        self.alerts.iter().position(|it| it.group == 0 && it.instance == target.instance)
    }

    /// Returns the configuration file at a time.
    pub fn config_at(&self, at: f64) -> &Config {
        self.reloads.iter().rfind(|it| it.0 <= at).map_or(&self.config, |it| &it.1)
    }

    /// Returns the largest error of a wall clock.
    pub fn clock_error_max(&self) -> f64 {
        let steps = self.clock_steps.iter().flat_map(|it| [it.0 - 0.001, it.0]);
        let errors = |at| (0..self.members).map(move |it| self.clock_offset(it, at).abs());
        steps.chain([0.0, self.end]).flat_map(errors).fold(0.0, f64::max)
    }

    /// Returns how far the wall clock of a member is ahead.
    pub fn clock_offset(&self, member: usize, at: f64) -> f64 {
        let steps = self.clock_steps.iter().filter(|it| it.0 <= at && it.1 == member);
        let steady = self.clocks.get(member).map_or(0.0, |it| it.offset + it.drift * at);
        steps.fold(steady, |sum, it| sum + it.2)
    }
}
