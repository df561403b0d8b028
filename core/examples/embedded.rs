//! Embeds an alert manager in a program: one thread owns the node, and other threads send it
//! inputs. Notifications are printed; a program that sends them must also handle `Output::Send`.

#![allow(
    clippy::print_stdout,
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "whoever runs a node has what core does without: clocks and threads"
)]

use std::{
    sync::{
        Arc,
        mpsc::{self, RecvTimeoutError, Sender},
    },
    thread::{self, JoinHandle},
    time::{self, Duration, SystemTime},
};

use campana_core::{
    AlertBatch, Call, Event, Input, Labels, Node, Options, Output, Saved, Seed, Start, Work,
    WorkResult,
    drive::{self, Execute},
    id::CallId,
    load_config,
    time::{Instant, Now, Timestamp},
};

const CONFIG: &str = "
route: {receiver: here, group_by: [alertname], group_wait: 1s}
receivers: [{name: here, log_configs: [{}]}]
";

/// Executes the node's outputs.
struct Executor {
    inputs: Sender<Input>,
    is_stopped: bool,
}

impl Execute for Executor {
    fn execute(&mut self, output: Output) {
        let input = match output {
            Output::Log(Event::Notification { status, alerts, .. }) => {
                println!("{status}: {alerts:?}");
                return;
            }
            Output::Stopped => {
                self.is_stopped = true;
                return;
            }
            // This example persists nothing across restarts.
            Output::Append(append) => Input::Appended(append.id, Ok(())),
            Output::Save(id, ..) => Input::Saved(id, Ok(())),
            // A busier program would run this on another thread.
            Output::Work(id, work) => Input::Worked(id, work.run()),
            _ => return,
        };
        self.inputs.send(input).expect("the event loop is running");
    }

    fn run(&mut self, work: Work) -> WorkResult {
        work.run()
    }
}

fn start() -> (Sender<Input>, JoinHandle<()>) {
    let (inputs, received) = mpsc::channel();
    let mut executor = Executor { inputs: inputs.clone(), is_stopped: false };
    let options = Arc::new(Options::default());
    let start = Start {
        config: Arc::new(load_config(CONFIG.as_bytes(), &options).expect("it is valid")),
        options,
        external_url: "http://localhost:9093".into(),
        hostname: "localhost".into(),
        saved: Saved::default(),
        gossip: None,
        seed: Seed::from_number(1),
    };
    let event_loop = thread::spawn(move || {
        let begin = time::Instant::now();
        let now = || {
            let wall = SystemTime::UNIX_EPOCH.elapsed().expect("it is after 1970");
            let instant = Instant::from_nanos(0) + begin.elapsed();
            Now { instant, wall: Timestamp::EPOCH + wall }
        };
        let mut node = Node::new(now(), start);
        let mut first = None;
        loop {
            let next = || first.take().or_else(|| received.try_recv().ok());
            let deadline = drive::turn(&mut node, now(), next, &mut executor);
            if executor.is_stopped {
                return;
            }
            let wait = deadline.map_or(Duration::MAX, |next| next.at.since(now().instant));
            match received.recv_timeout(wait) {
                Ok(input) => first = Some(input),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    });
    (inputs, event_loop)
}

fn main() {
    let (node, event_loop) = start();
    let mut batch = AlertBatch::new();
    for disk in ["sda", "sdb"] {
        let labels = Labels::from_pairs([("alertname", "DiskFull"), ("disk", disk)]);
        batch.push_labels(&labels, &Labels::empty(), "", (None, None));
    }
    let send = |input| node.send(input).expect("the event loop is running");
    send(Input::Call(CallId(1), Call::PostAlerts(batch)));
    thread::sleep(Duration::from_millis(1500));
    send(Input::Shutdown);
    event_loop.join().expect("the event loop does not panic");
}
