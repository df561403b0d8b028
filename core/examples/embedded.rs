//! Embeds an alert manager in a program: one thread owns the engine, and others send it inputs.
//! Notifications are printed; `docs/EMBEDDING.md` explains how to send them and to keep the state.

#![allow(clippy::print_stdout, clippy::disallowed_methods, clippy::disallowed_types)]

use std::{sync::mpsc, thread, time};

use campana_core::{
    AlertBatch, Event, Labels, Seed,
    engine::{Engine, Input, Output, Request, Settings, Start, load_config},
    id::CallId,
    time::{Instant, Now, Timestamp},
};

const CONFIG: &[u8] = b"
route: {receiver: here, group_by: [alertname], group_wait: 1s}
receivers: [{name: here, log_configs: [{}]}]";

fn run(inputs: &mpsc::Receiver<Input>) {
    let began = time::Instant::now();
    let now = || Now {
        instant: Instant::from_nanos(0) + began.elapsed(),
        wall: Timestamp::EPOCH + time::UNIX_EPOCH.elapsed().expect("it is after 1970"),
    };
    let settings = Settings::from_flags(&["--dispatch.warm-up=0s"]).expect("valid flags");
    let config = load_config(CONFIG, &settings).expect("a valid configuration");
    let start = Start::new(settings.into(), config.into(), Seed::from_number(1));
    let mut engine = Engine::new(now(), start);
    loop {
        while let Some(output) = engine.poll() {
            match output {
                Output::Log(Event::Notification { status, alerts, .. }) => {
                    println!("{status}: {alerts:?}");
                }
                Output::Response(_, Err(error)) => println!("refused: {error}"),
                // This example stores nothing.
                Output::Append(it) => engine.handle(now(), Input::Appended(it.id, Ok(()))),
                Output::Save(id, ..) => engine.handle(now(), Input::Saved(id, Ok(()))),
                // A busier program would run this on another thread, and use `Engine::turn`.
                Output::Work(id, work) => engine.handle(now(), Input::Worked(id, work.run())),
                Output::Stopped => {
                    return println!("{} alerts", engine.snapshot().alerts().count());
                }
                _ => {}
            }
        }
        let wait = engine.deadline().map_or(time::Duration::MAX, |it| it.at.since(now().instant));
        let input = inputs.recv_timeout(wait).unwrap_or(Input::Timeout);
        engine.handle(now(), input);
    }
}

fn main() {
    let (engine, inputs) = mpsc::channel();
    let event_loop = thread::spawn(move || run(&inputs));
    let mut batch = AlertBatch::new();
    for disk in ["sda", "sdb"] {
        let labels = Labels::from_pairs([("alertname", "DiskFull"), ("disk", disk)]);
        batch.push_labels(&labels, &Labels::empty(), "", (None, None));
    }
    engine.send(Input::request(CallId(1), Request::PostAlerts(batch))).expect("it is running");
    thread::sleep(time::Duration::from_millis(1500));
    engine.send(Input::Shutdown).expect("it is running");
    event_loop.join().expect("the event loop does not panic");
}
