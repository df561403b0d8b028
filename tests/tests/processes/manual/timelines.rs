//! The worked timelines of the guides, against their configuration tests in `docs/timelines`.

use std::{collections::BTreeSet, fs, path::Path};

use campana_core::time::duration::parse_prometheus;
use campana_tests::drivers::ctl;

/// The pages with timelines, and the names of their tests.
const GUIDES: [(&str, &str); 7] = [
    ("DELIVERY", "delivery"),
    ("DURABILITY", "durability"),
    ("HISTORY", "history"),
    ("ON-CALL", "on-call"),
    ("SCHEDULES", "schedules"),
    ("WEB-UI", "web-ui"),
    ("reference/on-call", "on-call-rules"),
];

const HEADER: &str = "| Time | Event | Notification |\n|---|---|---|\n";

/// The times of a timeline's events, and those of its notifications with their recipients.
#[derive(Debug, Default)]
struct Timeline {
    events: BTreeSet<String>,
    notifications: BTreeSet<(String, String)>,
}

/// Reads a table. A recipient is a name in backticks before any colon.
fn of_table(table: &str) -> Timeline {
    let mut timeline = Timeline::default();
    for row in table.lines().take_while(|it| it.starts_with('|')) {
        let cells = Vec::from_iter(row.split('|').map(str::trim));
        let recipients = cells[3].split(':').next().unwrap_or_default();
        let names = recipients.split('`').skip(1).step_by(2);
        timeline.notifications.extend(names.map(|it| (cells[1].to_owned(), it.to_owned())));
        timeline.events.insert(cells[1].to_owned());
    }
    timeline
}

/// Reads a test, in which each event and expectation is a line that begins with its time.
fn of_test(test: &str) -> Timeline {
    let mut timeline = Timeline::default();
    for line in test.lines().map(str::trim) {
        let value = |key: &str| line.split_once(key)?.1.split([',', ']']).next();
        let time = match line.split_once(':') {
            Some(("- {at", _)) => clock(value("at: ").expect("a time")),
            Some(("- {between", _)) => format!("by {}", clock(value(", ").expect("an end"))),
            _ => continue,
        };
        let channel = value(" via: ").map(|via| format!("/{via}")).unwrap_or_default();
        match value(" receiver: ").or_else(|| value(" person: ")) {
            Some(name) => timeline.notifications.insert((time, format!("{name}{channel}"))),
            None => timeline.events.insert(time),
        };
    }
    timeline
}

/// Formats a duration since midnight as a clock time, with seconds only if it has any.
fn clock(duration: &str) -> String {
    let seconds = parse_prometheus(duration).expect("a duration").as_secs();
    let minutes = format!("{:02}:{:02}", seconds / 3600, seconds / 60 % 60);
    if seconds.is_multiple_of(60) { minutes } else { format!("{minutes}:{:02}", seconds % 60) }
}

#[test]
fn each_timeline_has_the_times_of_a_test_that_passes() {
    let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs");
    let directory = campana_tests::tempdir();
    for (guide, stem) in GUIDES {
        let file = docs.join(format!("timelines/{stem}.test.yml"));
        ctl(&directory, &["test", &file.display().to_string()]).success();

        let page = fs::read_to_string(docs.join(format!("{guide}.md"))).expect("the guide exists");
        let tests = fs::read_to_string(file).expect("its tests exist");
        let tests = Vec::from_iter(tests.split("\n  - name: ").skip(1));
        assert_eq!(page.matches("| Time |").count(), tests.len(), "{guide}");
        for test in tests {
            let name = test.lines().next().expect("a name");
            let (_, rest) = page.split_once(&format!("\n## {name}\n")).expect(name);
            let section = rest.split("\n## ").next().unwrap_or(rest);
            let (shown, tested) =
                (of_table(section.split_once(HEADER).expect(name).1), of_test(test));
            assert_eq!(shown.notifications, tested.notifications, "{guide}: {name}");
            assert!(shown.events.is_superset(&tested.events), "{name}: {shown:?} {tested:?}");
        }
    }
}
