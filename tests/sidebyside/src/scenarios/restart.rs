//! Clean restarts and restarts after a crash.

use std::{thread, time::Duration};

use serde::de::IgnoredAny;

use super::{
    ALERTS, Part, Row, SILENCES, Scenario, Schedule, Values, config, millis, open_sink, wait_for,
};
use crate::{
    Subject,
    load::{self, Groups},
};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "restart",
    title: "Restart",
    about: "A server restarts with 10,000 notified groups and 1,000 silences. Only campana also \
            restores the alerts.\nThen 100 more silences and notifications are followed by \
            `kill -9`. That is the worst case for Alertmanager,\nwhich saves every 15 minutes and \
            in a cluster recovers from its peers.",
    rounds: 3,
    schedule: Schedule::InTurn,
    parts: &[Part {
        rows: &[
            Row::new("Startup, empty", "ms"),
            Row::new("Startup, 10,000 groups", "ms"),
            Row::charted("Startup after a crash, 10,000 groups", "ms"),
            Row::new("New silences lost in a crash, of 100", ""),
            Row::new("Notifications repeated after a crash, of 100", ""),
        ],
        measure,
    }],
};

fn measure(subject: &Subject) -> Values {
    let [groups, silences, more] = [10_000, 1000, 100].map(|full| subject.size(full));
    let sink = open_sink()?;
    let mut server = subject.start(&config(&sink, "0s", "1h"), &[])?;
    let empty = millis(server.ready_after);
    server.post_all(ALERTS, &load::alerts(0..groups, Groups::Each), 4)?;
    wait_for(groups, || sink.count())?;
    server.post_all(SILENCES, &load::silences(0..silences), 4)?;
    server.restart(true)?;
    let clean = millis(server.ready_after);
    server.wait_idle()?;

    let (alerts, before) = (load::alerts(groups..groups + more, Groups::Each), sink.count());
    server.post_all(SILENCES, &load::silences(silences..silences + more), 4)?;
    server.post_all(ALERTS, &alerts, 2)?;
    wait_for(before + more, || sink.count())?;
    thread::sleep(Duration::from_secs(1));
    let before = sink.count();
    server.restart(false)?;
    let restored = server.json::<Vec<IgnoredAny>>(SILENCES)?.len();
    if restored < silences {
        return Err(format!("{restored} of {silences} saved silences were restored"));
    }
    server.post_all(ALERTS, &alerts, 2)?;
    thread::sleep(Duration::from_secs(1));
    server.wait_idle()?;
    let (lost, repeated) = (silences + more - restored, sink.count() - before);
    Ok(vec![empty, clean, millis(server.ready_after), lost as f64, repeated as f64])
}
