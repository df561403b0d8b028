//! The grid: one alert, under every combination of settings, webhook fault, and event during the
//! first delivery.

use super::flushes::BEGINNING;
use crate::schedule::{
    Alert, Config, Fault, Layout, Outage, OutageKind, Response, Role, Schedule, Selector, Sender,
    Silence, Span, Webhook,
};

/// The number of members, and the peer timeout in milliseconds.
const CLUSTERS: [(usize, u32); 7] =
    [(1, 15_000), (2, 200), (2, 1000), (2, 15_000), (3, 200), (3, 1000), (3, 15_000)];
/// The faults: of the first of two webhooks, or of the only one for the first member.
const FAULTS: [&str; 9] = [
    "good",
    "webhook-hangs",
    "webhook-refuses",
    "webhook-fails",
    "webhook-slow",
    "member-hangs",
    "member-refuses",
    "member-fails",
    "member-slow",
];
/// The events that happen half a second after the first flush.
const EVENTS: [&str; 6] = ["nothing", "kill", "stop", "reload", "back", "silence"];

/// Returns every schedule of the grid with its name, in order.
pub fn grid() -> impl Iterator<Item = (String, Schedule)> {
    (0..).map_while(cell)
}

/// Takes the lowest digit of a number whose digits select one choice each.
fn choose<T: Copy>(number: &mut usize, choices: &[T]) -> T {
    let choice = choices[*number % choices.len()];
    *number /= choices.len();
    choice
}

fn cell(mut number: usize) -> Option<(String, Schedule)> {
    let number = &mut number;
    let (fault, event) = (choose(number, &FAULTS), choose(number, &EVENTS));
    let (muted, resolved) = (choose(number, &[true, false]), choose(number, &[true, false]));
    let (interval, wait) = (choose(number, &[1.0, 10.0, 300.0]), choose(number, &[0.0, 30.0]));
    let (members, timeout) = *CLUSTERS.get(*number)?;
    let mut it = super::empty(1, members);
    (it.settings.group_wait, it.settings.group_interval) = (wait, interval);
    (it.settings.peer_timeout, it.settings.resolve_muted) = (f64::from(timeout) / 1000.0, muted);
    it.settings.batch_size = Some(1);
    let is_everywhere = fault.starts_with("webhook");
    it.webhooks = vec![Webhook::new(Role::Primary, resolved); 1 + usize::from(is_everywhere)];
    if let Some((_, kind)) = fault.split_once('-') {
        let response = match kind {
            "hangs" => Response::Hang,
            "refuses" => Response::Refused,
            "fails" => Response::status(503),
            _ => Response::Status { code: 200, retry_after: None, after: 3.0 },
        };
        let member = (!is_everywhere).then_some(0);
        it.webhooks[0].faults.push(Fault { member, ..Fault::new(Span::ALWAYS, response) });
    }
    let flush = BEGINNING + 1.0 + wait;
    let span = Span::new(flush + 0.5, flush + 20.5);
    let moved = Config { layout: Layout::Moved, ..Config::default() };
    match event {
        "kill" => it.add_outage(Outage::new(0, span, OutageKind::Kill)),
        "stop" => it.add_outage(Outage::new(0, span, OutageKind::Stop)),
        "reload" => it.reloads.push((span.from, Config::default())),
        "back" => it.reloads.extend([(span.from, moved), (span.until, Config::default())]),
        "silence" => it.silences.push(Silence::new(0, Selector::Instance(0), span)),
        _ => {}
    }
    // The alert resolves a minute after its first flush, and fires again a minute later.
    let again = Span::new(flush + 120.0, f64::INFINITY);
    it.alerts.push(Alert::new(0, 0, vec![Span::new(flush - wait, flush + 60.0), again]));
    it.end = super::end(&it, again.from);
    Sender::prometheus(0..members).post(&mut it, 0..1, || 0.0);
    let name = format!(
        "members={members},T={timeout}ms,wait={wait}s,interval={interval}s,resolved={resolved},\
         muted={muted},way={fault},event={event}"
    );
    Some((name, it))
}
