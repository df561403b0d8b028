//! Seeded properties: rows predict what receivers then get, and timelines record what they got.

use std::{collections::BTreeSet, env, ops::Range};

use campana_core::time::{
    Timestamp,
    rfc3339::{parse_rfc3339, utc_millis},
};
use campana_sim_world::SimRng;
use serde_json::json;

use super::{ctl, recording::Recording};

const PEOPLE: [&str; 4] = ["ann", "bob", "cem", "dee"];
const ALERT: [(&str, &str); 1] = [("alertname", "Disk")];

/// The seeds, which `CAMPANA_SEEDS` can raise.
fn seeds() -> Range<u64> {
    0..env::var("CAMPANA_SEEDS").map_or(8, |count| count.parse().expect("a number of seeds"))
}

/// Draws both files. All intervals and handoffs are within the first hours of the recording.
fn draw(rng: &mut SimRng) -> (String, String) {
    let mut routes = Vec::new();
    for _ in 0..=rng.below(3) {
        let receiver = rng.pick(&["db-duty", "db-duty", "web-duty", "chat"]);
        let key = rng.pick(&["active_time_intervals", "mute_time_intervals"]);
        let names = rng.pick(&["", "early", "early", "late"]);
        let (continues, interval) = (rng.happens(0.8), rng.pick(&["1m", "5m", "7m"]));
        routes.push(format!(
            "{{receiver: {receiver}, {key}: [{names}], continue: {continues}, \
             group_interval: {interval}, matchers: [route!=r{}]}}",
            routes.len()
        ));
    }
    let mut interval = |hour: u64| {
        let [start, end] = [hour, hour + 1].map(|hour| format!("{hour:02}:{:02}", rng.below(60)));
        format!("[{{times: [{{start_time: '{start}', end_time: '{end}'}}]}}]")
    };
    let (early, late) = (interval(6), interval(7));
    let main = format!(
        "route: {{receiver: chat, group_by: [alertname], group_wait: 30s, routes: [{}]}}
time_intervals: [{{name: early, time_intervals: {early}}}, {{name: late, time_intervals: {late}}}]
receivers: [{{name: chat, log_configs: [{{}}]}}, {{name: db-duty}}, {{name: web-duty}}]",
        routes.join(", ")
    );
    let mut escalations = Vec::new();
    for source in ["db-duty", "web-duty", "chat"] {
        let mut after = 0;
        let steps = Vec::from_iter((0..rng.below(3)).map(|_| {
            after += 2 + rng.below(25);
            format!(
                "{{after: {after}m, receiver: {}}}",
                rng.pick(&["db-backup", "web-duty", "lead"])
            )
        }));
        let repeat = if rng.happens(0.3) { ", repeat: 1h" } else { "" };
        let escalation = format!("{{receiver: {source}, steps: [{}]{repeat}}}", steps.join(", "));
        escalations.extend((!steps.is_empty()).then_some(escalation));
    }
    let people = PEOPLE.map(|name| {
        let (first, second) = (rng.pick(&[0, 0, 0, 1]), 1 + rng.below(20));
        let via = match rng.happens(0.6) {
            true => format!("[{{after: {first}m, receiver: {name}-push}}, {{after: {second}m, receiver: {name}-sms}}]"),
            false => format!("{name}-push"),
        };
        format!("{{name: {name}, via: {{urgent: {via}}}}}")
    });
    let channels =
        PEOPLE.iter().flat_map(|name| ["push", "sms"].map(|kind| format!("{name}-{kind}")));
    let channels = channels
        .map(|name| format!("- {{name: {name}, log_configs: [{{send_resolved: true}}]}}\n"));
    let extensions = format!(
        "people: [{}]
schedules:
- {{name: db, location: UTC, fallback: lead,
   rotations: [{{from: 2026-01-04T07:{:02}, every: 1d, people: [ann, bob, cem]}}]}}
- {{name: web, location: UTC, fallback: lead, rotations: [{{from: 2026-01-04, every: 1w, people: [dee]}}]}}
escalations: [{}]
receivers:
- {{name: db-duty, on_call: {{schedule: db, via: urgent}}}}
- {{name: db-backup, on_call: {{schedule: db, via: urgent, next: true}}}}
- {{name: web-duty, on_call: {{schedule: web, via: urgent}}}}
- {{name: lead, log_configs: [{{}}]}}
{}",
        people.join(", "),
        rng.below(60),
        escalations.join(", "),
        String::from_iter(channels)
    );
    (main, extensions)
}

/// Makes one of the changes that move pages: an acknowledgement, or a silence that may begin later.
fn disturb(recording: &mut Recording, rng: &mut SimRng) {
    let minutes = |count: u64| std::time::Duration::from_secs(60 * count);
    let (start, length) = (recording.now() + minutes(rng.below(2) * 10), 1 + rng.below(30));
    if rng.happens(0.5) {
        let duration = format!("{length}m");
        let body = json!({"matchers": [{"name": "alertname", "value": "Disk", "isRegex": false}], "createdBy": "ann", "duration": duration});
        recording.post_json("/api/v2/acknowledgements", &body);
    } else {
        let body = json!({
            "matchers": [{"name": "alertname", "value": "Disk", "isRegex": false}],
            "startsAt": utc_millis(start), "endsAt": utc_millis(start + minutes(length)),
            "createdBy": "ann", "comment": "work",
        });
        recording.post_json("/api/v2/silences", &body);
    }
}

/// Returns the text between two marks.
fn between<'a>(text: &'a str, start: &str, end: &str) -> Option<&'a str> {
    Some(text.split_once(start)?.1.split_once(end)?.0)
}

/// Returns whom a page names after a word, and for what time.
fn promise(page: &str, word: &str) -> Option<(String, Timestamp)> {
    let (_, rest) = page.split_once(&format!("{word}: <bdi>"))?;
    let at = parse_rfc3339(between(rest, "datetime=\"", "\"")?).expect("a time").at;
    Some((rest.split_once("</bdi>")?.0.to_owned(), at))
}

#[test]
fn whoever_a_row_names_as_next_is_paged_at_that_time() {
    let (mut checked, mut unannounced, mut steps) = (0, 0, 0);
    for seed in seeds() {
        let rng = &mut SimRng::new(seed, 0);
        let (main, extensions) = draw(rng);
        let mut recording = Recording::on_monday(&main, &extensions);
        let mut seconds = rng.below(3600);
        recording.at(seconds).fire(&ALERT);
        let (mut promises, disturbed_at) = (BTreeSet::new(), seconds + rng.below(3600));
        let mut is_disturbed = rng.happens(0.4);
        while seconds < 3 * 3600 {
            seconds += 1 + rng.below(600);
            let known = recording.received().len();
            recording.at(seconds);
            for sent in
                recording.received()[known..].iter().filter(|sent| &*sent.receiver == "lead")
            {
                steps += 1;
                unannounced += usize::from(promises.iter().all(|(_, at)| *at != sent.at));
            }
            if !is_disturbed && seconds > disturbed_at {
                // A row says what happens if nothing changes.
                promises.retain(|(_, at)| *at <= recording.now());
                disturb(&mut recording, rng);
                is_disturbed = true;
            }
            let row = promise(&recording.get("/?state=all", ""), "next");
            if rng.happens(0.03) {
                let headline = promise(&recording.get(&Recording::page_of(&ALERT), ""), "Next");
                assert_eq!(row, headline, "seed {seed}");
            }
            promises.extend(row);
        }
        recording.at(5 * 3600);
        promises.retain(|(_, at)| *at < recording.now());
        for (names, at) in promises {
            let paged = recording.received().iter().filter(|sent| sent.at == at && sent.firing > 0);
            let paged = Vec::from_iter(paged.map(|sent| &*sent.receiver));
            for name in names.replace(" and ", ", ").split(", ") {
                // `ann (backup)`, `ann via ann-sms` or `lead`.
                let receiver = name
                    .split_once(" via ")
                    .map_or_else(|| name.split(' ').next(), |(_, own)| Some(own));
                assert!(
                    paged
                        .iter()
                        .any(|own| Some(*own) == receiver || own.split('-').next() == receiver),
                    "seed {seed}: {name} is promised for {}, but {paged:?} are paged\n{main}\n{extensions}",
                    utc_millis(at)
                );
                checked += 1;
            }
        }
    }
    // A row that never names anybody would pass too.
    assert!(checked > 2 * seeds().count(), "only {checked} promises");
    assert!(2 * unannounced < steps, "{unannounced} of {steps} steps came unannounced");
}

#[test]
fn a_timeline_has_what_the_receivers_got() {
    let mut compared = 0;
    for seed in seeds() {
        let rng = &mut SimRng::new(seed, 1);
        let (main, extensions) = draw(rng);
        let mut recording = Recording::on_monday(&main, &extensions);
        recording.at(rng.below(1800)).fire(&ALERT);
        for part in 1..=3 {
            disturb(recording.at(part * 1800 + rng.below(1800)), rng);
        }
        let path = recording.at(3 * 3600).firing_of(&ALERT);
        let page = recording.resolve(&ALERT).at(4 * 3600).read(&path);
        let got = recording.received().iter().map(|sent| {
            (utc_millis(sent.at)[11..19].to_owned(), sent.receiver.to_string(), sent.firing == 0)
        });
        let got = sorted(got);
        let context = format!("seed {seed}\n{main}\n{extensions}\n{page}");

        // `- 2026-01-05 06:00:30 UTC: **ann (on call) was notified** via ann-push`
        let lines = page.lines().filter(|line| line.starts_with("- 2026-"));
        let copied = lines.clone().filter_map(|line| {
            let name = between(line, "**", " was notified**")?;
            let channel =
                line.split_once(" via ").and_then(|(_, rest)| rest.split([':', ' ']).next());
            let receiver = channel.unwrap_or(name).to_owned();
            Some((line[13..21].to_owned(), receiver, line.contains("of the resolution")))
        });
        assert_eq!(sorted(copied), got, "{context}");

        // Nobody gets the firing while the timeline has it silenced.
        let (mut silences, mut silenced_at) = (0, "");
        for line in lines {
            silences -= i32::from(line.contains("**The silence ran out**"));
            if line.contains("**Silenced by ") {
                (silences, silenced_at) = (silences + 1, &line[13..21]);
            }
            let is_page = line.contains(" was notified**") && !line.contains("of the resolution");
            assert!(!is_page || silences == 0 || line[13..21] == *silenced_at, "{line}: {context}");
        }

        let directory = recording.stop();
        let history = format!("--history={}", directory.path().display());
        let words = ["history", "Disk", &history, "--since=2026-01-04", "--date.format=15:04:05"];
        let out = ctl(directory.path(), &words).success();
        let printed = out.lines().filter_map(|line| {
            let [at, "delivered", receiver, _, state, ..] =
                Vec::from_iter(line.split_whitespace())[..]
            else {
                return None;
            };
            Some((at.to_owned(), receiver.to_owned(), state == "resolved"))
        });
        assert_eq!(sorted(printed), got, "{context}");
        compared += got.len();
    }
    assert!(compared > 3 * seeds().count(), "only {compared} notifications");
}

fn sorted<T: Ord>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut all = Vec::from_iter(items);
    all.sort();
    all
}
