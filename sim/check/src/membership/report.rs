//! The tables of `MEMBERSHIP.md`.

use std::{fmt::Write as _, time::Duration};

use super::{
    formula,
    measure::{Crash, Errors, Lifecycle, Unfinished, count_false_positives, measure_lifecycle},
    net::Fault,
};

/// What to measure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Plan {
    /// Sizes of clusters.
    pub(crate) sizes: Vec<usize>,
    /// The number of seeds for up to 10 members. Larger clusters use a fifth of it (a tenth with
    /// faults), and from 500 members on a fiftieth, but at least one.
    pub(crate) seeds: u64,
    /// Whether plain SWIM and Lifeguard are measured in parallel, on two cores.
    pub(crate) is_parallel: bool,
}

impl Default for Plan {
    fn default() -> Self {
        Self { sizes: vec![3, 10, 100, 1000], seeds: 50, is_parallel: true }
    }
}

impl Plan {
    fn seeds(&self, n: usize) -> u64 {
        let part = match n {
            0..=10 => 1,
            11..500 => 5,
            _ => 50,
        };
        (self.seeds / part).max(1)
    }

    /// Returns the non-default command-line options that reproduce this plan.
    fn options(&self) -> String {
        let default = Self::default();
        let mut options = String::new();
        if self.sizes != default.sizes {
            options.extend(self.sizes.iter().map(|n| format!(" --nodes {n}")));
        }
        if self.seeds != default.seeds {
            options += &format!(" --seeds {}", self.seeds);
        }
        options
    }

    fn seeds_with_faults(&self, n: usize) -> u64 {
        let part = match n {
            0..=10 => 1,
            11..=FAULTY_LONG_MAX => 10,
            _ => 50,
        };
        (self.seeds / part).max(1)
    }
}

/// How long clusters with faulty members are observed.
const FAULT_SPAN: Duration = Duration::from_secs(300);
/// Larger clusters are observed with one fault only, and for [`FAULT_SPAN_SHORT`]. With a thousand
/// members, even that takes half an hour.
const FAULTY_LONG_MAX: usize = 500;
const FAULT_SPAN_SHORT: Duration = Duration::from_secs(60);
/// The two detectors, in table order: whether Lifeguard is on, and the name.
const ARMS: [(bool, &str); 2] = [(false, "SWIM"), (true, "Lifeguard")];

const fn secs(n: u64) -> Duration {
    Duration::from_secs(n)
}

/// The faults that are tried, and their names.
const FAULTS: [(&str, Fault); 5] = [
    ("blocked 4 s of 5 s", Fault::Blocked { stopped: secs(4), running: secs(1) }),
    ("blocked 16 s of 18 s", Fault::Blocked { stopped: secs(16), running: secs(2) }),
    ("blocked 32 s of 34 s", Fault::Blocked { stopped: secs(32), running: secs(2) }),
    ("paused 16 s of 18 s", Fault::Paused { stopped: secs(16), running: secs(2) }),
    ("40 % of packets lost", Fault::Lossy { permille: 400 }),
];

/// Runs all measurements and returns them as Markdown. `progress` receives progress messages, and
/// `clock` returns the elapsed real time.
///
/// # Errors
/// A measurement did not finish.
pub(crate) fn report(
    plan: &Plan,
    mut progress: impl FnMut(&str),
    clock: impl Fn() -> Duration + Sync,
) -> Result<String, Unfinished> {
    let mut lives = Vec::new();
    for &n in &plan.sizes {
        let crashes = if n < 100 { 3 } else { 5 };
        let run = |lifeguard| {
            let began = clock();
            let lives =
                (0..plan.seeds(n)).map(|seed| measure_lifecycle(n, seed, lifeguard, crashes));
            let lives: Result<Vec<Lifecycle>, Unfinished> = lives.collect();
            (lives, clock().saturating_sub(began))
        };
        for ((lifeguard, arm), (all, real)) in ARMS.into_iter().zip(both(plan, run)) {
            let all = all?;
            let took: Duration = all.iter().map(|life| life.took).sum();
            progress(&format!("{n} members, {arm}: {took:.0?} virtual in {real:.1?}"));
            lives.push((n, lifeguard, all));
        }
    }
    let mut errors = Vec::new();
    for &n in &plan.sizes {
        let (faults, span) = match n {
            ..=FAULTY_LONG_MAX => (&FAULTS[..], FAULT_SPAN),
            _ => (&FAULTS[1..2], FAULT_SPAN_SHORT),
        };
        for &(name, fault) in faults {
            let run = |lifeguard| {
                let mut sum = Errors::default();
                for seed in 0..plan.seeds_with_faults(n) {
                    sum.add(count_false_positives(n, seed, lifeguard, faulty(n), fault, span)?);
                }
                Ok(sum)
            };
            for ((_, arm), sum) in ARMS.into_iter().zip(both(plan, run)) {
                let sum: Errors = sum?;
                progress(&format!("{n} members, {arm}, {name}: {} verdicts", sum.verdicts));
                errors.push((n, name, arm, sum));
            }
        }
    }
    let mut out = HEAD.replace("{options}", &plan.options());
    detection(&mut out, &lives);
    convergence(&mut out, &lives);
    at_rest(&mut out, &lives);
    mistakes(&mut out, plan, &errors);
    Ok(out)
}

/// Runs plain SWIM and Lifeguard.
fn both<T: Send>(plan: &Plan, run: impl Fn(bool) -> T + Sync) -> [T; 2] {
    if !plan.is_parallel {
        return [run(false), run(true)];
    }
    std::thread::scope(|scope| {
        let swim = scope.spawn(|| run(false));
        let lifeguard = run(true);
        [swim.join().expect("the SWIM thread does not panic"), lifeguard]
    })
}

fn faulty(n: usize) -> usize {
    (n / 10).max(1)
}

type Lives = [(usize, bool, Vec<Lifecycle>)];

fn arm(lifeguard: bool) -> &'static str {
    if lifeguard { ARMS[1].1 } else { ARMS[0].1 }
}

fn detection(out: &mut String, lives: &Lives) {
    out.push_str(DETECTION);
    for (n, lifeguard, all) in lives {
        let of = |pick: fn(&Crash) -> Duration| {
            let crashes = all.iter().flat_map(|life| &life.crashes).map(pick);
            Spread::new(crashes.map(|span| span.as_secs_f64()).collect())
        };
        let suspected = of(|c| c.suspected);
        let first = of(|c| c.first);
        let last = of(|c| c.last);
        let spread = of(|c| c.last.saturating_sub(c.first));
        line(
            out,
            &[
                n.to_string(),
                arm(*lifeguard).into(),
                suspected.values.len().to_string(),
                format!("{:.2}", suspected.mean()),
                format!("{:.2}", formula::first_suspicion(*n)),
                first.to_string(),
                format!("{:.2}", formula::first_death(*n, *lifeguard)),
                last.to_string(),
                format!("{:.2}", spread.mean()),
                format!("{:.2}", formula::dissemination(*n)),
                format!("{:.1}", formula::swim_dissemination_bound(*n)),
            ],
        );
    }
    let swim = formula::swim_first_detection();
    let suspicions = lives.iter().filter(|(_, lifeguard, _)| *lifeguard).map(|(n, ..)| {
        let min = formula::suspicion_min(*n);
        let max = formula::suspicion_max(*n);
        if *n < 4 {
            format!("{min:.1} s among {n}")
        } else {
            format!(
                "{max:.1}, {:.1} and {min:.1} s after no, one and two confirmations among {n}",
                formula::suspicion_after_one(*n)
            )
        }
    });
    let suspicions = suspicions.collect::<Vec<_>>().join(", ");
    let _ = writeln!(
        out,
        "\nSWIM's expected detection time from the start of a period: {swim:.3} s. Suspicions last {suspicions}."
    );
}

fn convergence(out: &mut String, lives: &Lives) {
    out.push_str(CONVERGENCE);
    for (n, lifeguard, all) in lives {
        let joined = all.iter().map(|life| life.joined.as_secs_f64());
        let healed: Vec<f64> =
            all.iter().filter_map(|life| life.healed).map(|span| span.as_secs_f64()).collect();
        let settled = all.iter().flat_map(|life| &life.settled).map(Duration::as_secs_f64);
        line(
            out,
            &[
                n.to_string(),
                arm(*lifeguard).into(),
                Spread::new(joined.collect()).to_string(),
                Spread::new(settled.collect()).to_string(),
                if healed.is_empty() {
                    "not measured".into()
                } else {
                    Spread::new(healed).to_string()
                },
                all.iter().map(|life| life.false_deaths).sum::<u64>().to_string(),
            ],
        );
    }
}

fn at_rest(out: &mut String, lives: &Lives) {
    out.push_str(AT_REST);
    for (n, lifeguard, all) in lives {
        let rate = |pick: fn(&Lifecycle) -> u64| {
            let sum: u64 = all.iter().map(pick).sum();
            let span: f64 = all.iter().map(|life| life.rest.as_secs_f64()).sum();
            format!("{:.1}", sum as f64 / span / *n as f64)
        };
        line(
            out,
            &[
                n.to_string(),
                arm(*lifeguard).into(),
                rate(|life| life.sent_at_rest.packets),
                rate(|life| life.sent_at_rest.packet_bytes),
                rate(|life| life.sent_at_rest.stream_bytes),
            ],
        );
    }
}

fn mistakes(out: &mut String, plan: &Plan, errors: &[(usize, &str, &str, Errors)]) {
    out.push_str(MISTAKES);
    for (n, name, arm, sum) in errors {
        line(
            out,
            &[
                format!("{n}, {}", faulty(*n)),
                (*name).into(),
                (*arm).into(),
                plan.seeds_with_faults(*n).to_string(),
                sum.victims.to_string(),
                sum.verdicts.to_string(),
                sum.verdicts_of_healthy.to_string(),
                sum.verdicts_on_faulty.to_string(),
                sum.suspicions.to_string(),
            ],
        );
    }
    let fewer = errors.chunks(2).filter_map(|arms| {
        let [(n, name, _, swim), (.., lifeguard)] = arms else { return None };
        let swim = swim.verdicts_of_healthy;
        let lifeguard = lifeguard.verdicts_of_healthy;
        (lifeguard > 0).then(|| format!("{:.1} ({n}, {name})", swim as f64 / lifeguard as f64))
    });
    let fewer: Vec<String> = fewer.collect();
    if !fewer.is_empty() {
        let _ = writeln!(out, "{FEWER} {}.", fewer.join(", "));
    }
}

fn line(out: &mut String, cells: &[String]) {
    let _ = writeln!(out, "| {} |", cells.join(" | "));
}

/// A sorted sample.
struct Spread {
    values: Vec<f64>,
}

impl Spread {
    fn new(mut values: Vec<f64>) -> Self {
        values.sort_by(f64::total_cmp);
        Self { values }
    }

    fn mean(&self) -> f64 {
        self.values.iter().sum::<f64>() / (self.values.len() as f64).max(1.0)
    }

    fn at(&self, share: f64) -> f64 {
        let place = ((self.values.len() as f64 * share).ceil() as usize).max(1) - 1;
        self.values.get(place).copied().unwrap_or(0.0)
    }
}

/// Mean, median, 99th percentile.
impl std::fmt::Display for Spread {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:.2} / {:.2} / {:.2}", self.mean(), self.at(0.5), self.at(0.99))
    }
}

impl Errors {
    fn add(&mut self, other: Self) {
        self.victims += other.victims;
        self.verdicts += other.verdicts;
        self.verdicts_of_healthy += other.verdicts_of_healthy;
        self.verdicts_on_faulty += other.verdicts_on_faulty;
        self.suspicions += other.suspicions;
        self.took += other.took;
    }
}

const HEAD: &str = "# Membership: measured against SWIM and Lifeguard

Written by `cargo run --release -p campana-sim -- membership{options} --write`.
All tables are deterministic. Members use Alertmanager's defaults: one probe per second, a
500 ms probe timeout, three indirect probes, and gossip to three members every 200 ms. One-way latency
is 0.2 to 2 ms. *SWIM* is the same code without Lifeguard: no health score, nacks or buddy system, and
the minimum suspicion timeout. Both variants have memberlist's gossip ticks and TCP probe, and use the
same seeds, counted from 0. Distributions are mean / p50 / p99, in seconds.
";

const DETECTION: &str = "
## Crashes

A member crashes. The table shows the time until any member suspects it, until any member declares it
dead (the first verdict), and until all do. The expected first suspicion is after `(n - 1) / n + 1`
periods, because members probe round-robin and out of phase. The first verdict follows after the
minimum suspicion timeout, plus Lifeguard's wait for confirmations. The last follows after
`log4 n + ln(n) / 3` gossip ticks, or sooner, because each member also runs its own suspicion timer.
SWIM's bound is `2 ln n` periods.

| Members | Detector | Crashes | Suspected | expected | First verdict | expected | Last verdict | \
Last - first | expected | bound |
|--:|---|--:|--:|--:|---|--:|---|--:|--:|--:|
";

const CONVERGENCE: &str = "
## Joining, settling, and after a partition

All members start within a second, each with three known peers.

- *Joined*: from the last start until every member sees all others.
- *Settled*: from a member's own start. The minimum is five polls of 2 s after its peers respond.
- *Healed*: from the end of a partition until every member sees all others. The partition lasts until
  each half has declared the other dead, plus a minute. Failed peers are retried every 10 s. The longest
  times are members that gossip missed, which wait for the next push/pull (180 s with 100 members).
- *False deaths*: verdicts on live members, other than during the partition.

| Members | Detector | Joined | Settled | Healed | False deaths |
|--:|---|---|---|---|--:|
";

const AT_REST: &str = "
## Idle traffic

The traffic that one idle member sends per second, without UDP, TCP and IP headers. SWIM predicts that
packet traffic is independent of the cluster size. Streams are push/pull exchanges, whose size grows with
the cluster. They run every 60 s with up to 32 members, and every 360 s with 1,000.

| Members | Detector | Packets | Packet bytes | Stream bytes |
|--:|---|--:|--:|--:|
";

const MISTAKES: &str = "
## False positives

A tenth of the members, at least one, are faulty for 300 virtual seconds. With 1,000 members, one fault
runs for 60 s, which takes half an hour to simulate. A *blocked* member neither reads nor sends, but its
timers run, as in the Lifeguard paper. A *paused* member stops entirely, and reads its queued packets
before its timers when it resumes. It queues 277 packets, like a socket with Linux's default buffer.

A victim is a healthy member that is declared dead, counted once until the last member retracts that.
Verdicts are counted at every member that issues or accepts them (the paper's FP), and separately at
healthy members (FP⁻). Values are sums over all seeds.

| Members, faulty | Fault | Detector | Seeds | Victims | Verdicts | by healthy members | \
Verdicts on the faulty | Suspicions |
|--:|---|---|--:|--:|--:|--:|--:|--:|
";

const FEWER: &str = "
The Lifeguard paper reports 50 to 100 times fewer false positives. Three members are too few to confirm
a suspicion, and memberlist waits for two confirmations instead of the paper's three. Here Lifeguard
reduces false positives at healthy members by these factors (a fault that caused
none is left out):";
