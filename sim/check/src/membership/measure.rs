//! The measurements: the lifecycle of a cluster, and false positives under faults.

use std::time::Duration;

use campana_core::time::Instant;

use super::net::{Fault, MemberEvent, Net, Sent};

/// The number of seed members, which the others know at startup.
const SEEDS: usize = 3;
/// Members start within this time.
const JOIN_WAVE: Duration = Duration::from_secs(1);
/// Larger clusters are not partitioned: every member then gossips about every other, and a run
/// takes an hour.
pub(crate) const PARTITION_SIZE_MAX: usize = 500;
/// The simulated time after which a measurement is abandoned.
const TIMEOUT: Duration = Duration::from_secs(900);

/// The detection times of a crash, measured from the crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Crash {
    /// Until the first member suspected the crashed one.
    pub(crate) suspected: Duration,
    /// Until the first member declared it dead.
    pub(crate) first: Duration,
    /// Until the last member declared it dead.
    pub(crate) last: Duration,
}

/// The measurements over the lifetime of one cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Lifecycle {
    /// From the last start until every member knew every other.
    pub(crate) joined: Duration,
    /// From each member's start until it had settled.
    pub(crate) settled: Vec<Duration>,
    /// The traffic of all members during the idle period.
    pub(crate) sent_at_rest: Sent,
    /// The length of the idle period.
    pub(crate) rest: Duration,
    /// From the end of a partition into halves until every member knew every other; `None` in
    /// clusters above [`PARTITION_SIZE_MAX`].
    pub(crate) healed: Option<Duration>,
    /// Members that crashed, one after the other.
    pub(crate) crashes: Vec<Crash>,
    /// Live members that were declared dead, other than during the partition.
    pub(crate) false_deaths: u64,
    /// The total simulated time.
    pub(crate) took: Duration,
}

/// The false positives in a cluster with faulty members.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Errors {
    /// How often a healthy member went from dead for no peer to dead for at least one.
    pub(crate) victims: u64,
    /// How often any member declared a healthy one dead: the paper's FP.
    pub(crate) verdicts: u64,
    /// Those verdicts that healthy members issued: the paper's FP⁻ ("at healthy members").
    pub(crate) verdicts_of_healthy: u64,
    /// How often any member declared a faulty one dead.
    pub(crate) verdicts_on_faulty: u64,
    /// Suspicions, counted at each member.
    pub(crate) suspicions: u64,
    /// The total simulated time, including startup.
    pub(crate) took: Duration,
}

/// Why a measurement has no result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Unfinished(pub &'static str);

impl std::fmt::Display for Unfinished {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} did not come to an end within 15 minutes", self.0)
    }
}

impl std::error::Error for Unfinished {}

/// A network, with each member's view of the membership.
#[derive(Debug)]
struct Observer {
    net: Net,
    began: Instant,
    starts: Vec<Instant>,
    is_up: Vec<bool>,
    /// How many members each should see.
    expected: Vec<usize>,
    views: Vec<usize>,
    /// The number of members whose view has the wrong size.
    wrong: usize,
    settled: Vec<Duration>,
    first_suspicion: Option<Instant>,
    first_death: Option<Instant>,
    errors: Errors,
    is_faulty: Vec<bool>,
    /// For each member, how many peers consider it dead.
    held_dead: Vec<u32>,
}

impl Observer {
    /// Starts `n` members within a second and waits until all know each other.
    fn start(n: usize, seed: u64, lifeguard: bool) -> Result<(Self, Duration), Unfinished> {
        let mut net = Net::new(seed, lifeguard);
        let began = net.now();
        let mut starts = Vec::new();
        for i in 0..n {
            let delay = net.draw(JOIN_WAVE);
            starts.push(began + delay);
            net.add(delay, (0..n.min(SEEDS)).filter(|&seed| seed != i).collect());
        }
        let last = starts.iter().max().copied().unwrap_or(began);
        let mut observer = Self {
            net,
            began,
            starts,
            is_up: vec![true; n],
            expected: vec![n; n],
            views: vec![0; n],
            wrong: n,
            settled: Vec::new(),
            first_suspicion: None,
            first_death: None,
            errors: Errors::default(),
            is_faulty: vec![false; n],
            held_dead: vec![0; n],
        };
        let joined = observer.agree("the join")?.since(last);
        Ok((observer, joined))
    }

    /// Runs until every member sees the expected number of members, and returns that time.
    fn agree(&mut self, what: &'static str) -> Result<Instant, Unfinished> {
        let end = self.net.now() + TIMEOUT;
        while self.wrong > 0 {
            if !self.net.run_until(end) {
                return Err(Unfinished(what));
            }
            self.process_member_events();
        }
        Ok(self.net.now())
    }

    fn run(&mut self, span: Duration) {
        let end = self.net.now() + span;
        while self.net.run_until(end) {
            self.process_member_events();
        }
    }

    /// Processes the members' membership events.
    fn process_member_events(&mut self) {
        for (at, change) in self.net.take_member_events() {
            match change {
                MemberEvent::Settled { by } => self.settled.push(at.since(self.starts[by])),
                MemberEvent::Suspected { .. } => {
                    self.errors.suspicions += 1;
                    self.first_suspicion.get_or_insert(at);
                }
                MemberEvent::Joined { by, member } => {
                    self.held_dead[member] = self.held_dead[member].saturating_sub(1);
                    self.see(by);
                }
                MemberEvent::Left { by, member } => {
                    self.first_death.get_or_insert(at);
                    self.count_verdict(by, member);
                    self.see(by);
                }
            }
        }
    }

    fn count_verdict(&mut self, by: usize, member: usize) {
        self.held_dead[member] += 1;
        if !self.is_up[member] {
        } else if self.is_faulty[member] {
            self.errors.verdicts_on_faulty += 1;
        } else {
            self.errors.victims += u64::from(self.held_dead[member] == 1);
            self.errors.verdicts += 1;
            self.errors.verdicts_of_healthy += u64::from(!self.is_faulty[by]);
        }
    }

    fn see(&mut self, by: usize) {
        let was_wrong = self.is_up[by] && self.views[by] != self.expected[by];
        self.views[by] = self.net.view(by);
        let is_wrong = self.is_up[by] && self.views[by] != self.expected[by];
        self.wrong = self.wrong + usize::from(is_wrong) - usize::from(was_wrong);
    }

    fn expect(&mut self, expected: impl Fn(usize) -> usize) {
        self.wrong = 0;
        for i in 0..self.views.len() {
            self.expected[i] = expected(i);
            self.wrong += usize::from(self.is_up[i] && self.views[i] != self.expected[i]);
        }
    }

    fn crash(&mut self, victim: usize) -> Result<Crash, Unfinished> {
        (self.first_suspicion, self.first_death) = (None, None);
        self.net.crash(victim);
        self.is_up[victim] = false;
        let left = self.is_up.iter().filter(|is_up| **is_up).count();
        self.expect(|_| left);
        let now = self.net.now();
        let last = self.agree("the crash")?;
        let since = |at: Option<Instant>| at.unwrap_or(last).since(now);
        Ok(Crash {
            suspected: since(self.first_suspicion),
            first: since(self.first_death),
            last: last.since(now),
        })
    }
}

/// Measures a cluster of `n` members through a join, an idle period, a partition into halves that
/// heals, and `crashes` consecutive crashes.
///
/// # Errors
/// A phase did not converge in time.
pub(crate) fn measure_lifecycle(
    n: usize,
    seed: u64,
    lifeguard: bool,
    crashes: usize,
) -> Result<Lifecycle, Unfinished> {
    let (mut observer, joined) = Observer::start(n, seed, lifeguard)?;
    let mut life = Lifecycle { joined, ..Lifecycle::default() };
    // Let the broadcasts of the join drain and all members settle.
    observer.run(drain_time(n));
    let before = observer.net.sent();
    life.rest = Duration::from_secs(120);
    observer.run(life.rest);
    life.sent_at_rest = observer.net.sent().since(before);
    life.settled.clone_from(&observer.settled);
    life.false_deaths = observer.errors.verdicts;
    if n <= PARTITION_SIZE_MAX {
        life.healed = Some(partition(&mut observer)?);
    }
    let verdicts = observer.errors.verdicts;
    // Seed members do not crash, so that starting members have a peer to contact.
    let mut left: Vec<usize> = if n > SEEDS { (SEEDS..n).collect() } else { (1..n).collect() };
    for _ in 0..crashes.min(n.saturating_sub(2)).min(left.len()) {
        let pause = observer.net.draw(Duration::from_secs(2));
        observer.run(Duration::from_secs(40) + pause);
        let place = observer.net.draw(Duration::from_secs(left.len() as u64)).as_secs() as usize;
        let victim = left.swap_remove(place);
        life.crashes.push(observer.crash(victim)?);
    }
    life.false_deaths += observer.errors.verdicts - verdicts;
    life.took = observer.net.now().since(observer.began);
    Ok(life)
}

/// Returns the time allowed for broadcast queues to drain. A thousand members queue 16 times as
/// much gossip about each other as can be sent in a second.
fn drain_time(n: usize) -> Duration {
    Duration::from_secs(60 + n as u64 / 20)
}

/// Partitions the cluster into halves until each sees only itself, plus a minute. Returns how long
/// it took to converge after healing.
fn partition(observer: &mut Observer) -> Result<Duration, Unfinished> {
    let n = observer.views.len();
    for i in 0..n {
        observer.net.set_side(i, u8::from(i >= n / 2));
    }
    observer.expect(|i| if i < n / 2 { n / 2 } else { n - n / 2 });
    observer.agree("the partition")?;
    observer.run(Duration::from_secs(60));
    for i in 0..n {
        observer.net.set_side(i, 0);
    }
    observer.expect(|_| n);
    let healed = observer.net.now();
    let agreed = observer.agree("the end of the partition")?;
    // Health scores recover before anything else is measured.
    observer.run(drain_time(n));
    Ok(agreed.since(healed))
}

/// Counts false positives in a cluster of `n` members whose last `faulty` have a fault for `span`.
///
/// # Errors
/// The cluster did not form.
pub(crate) fn count_false_positives(
    n: usize,
    seed: u64,
    lifeguard: bool,
    faulty: usize,
    fault: Fault,
    span: Duration,
) -> Result<Errors, Unfinished> {
    let (mut observer, _) = Observer::start(n, seed, lifeguard)?;
    observer.run(Duration::from_secs(60));
    observer.errors = Errors::default();
    for i in n - faulty..n {
        observer.is_faulty[i] = true;
        observer.net.set_fault(i, Some(fault));
    }
    observer.run(span);
    observer.errors.took = observer.net.now().since(observer.began);
    Ok(observer.errors)
}
