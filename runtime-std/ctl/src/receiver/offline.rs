//! Receiver tests without a server: a node in this process builds the notifications as a server
//! would, and they are really sent.

use std::{
    sync::{
        Arc,
        mpsc::{Receiver, Sender, channel},
    },
    thread,
    time::Duration,
};

use campana_base::{
    event::{Format, Level},
    rng::Seed,
};
use campana_client::{HttpResponse, SendError};
use campana_config::{Config, settings::Settings};
use campana_core::{
    engine::{
        Capability, Engine, Execute, Input, Output, Request, RequestResult, Response, Start, Work,
        WorkResult,
    },
    id::{CallId, SendId},
    label::Labels,
    simulation::{run::successful_result, simulation_settings},
};
use campana_host::{
    client::{Client, Mailer},
    clock::{self, Clock},
    files,
    log::Log,
    process,
    unwind::run_work,
};
use campana_web::api::{IntegrationTestResult, ReceiverTest};

use crate::session::Failure;

/// Sends test notifications to a receiver of a configuration, and returns the results.
pub(super) fn test(
    config: &Arc<Config>,
    receiver: &str,
    labels: Labels,
) -> Result<Vec<IntegrationTestResult>, Failure> {
    let settings = Settings::default()
        .with_environment(process::environment())
        .with(Capability::AccessControl);
    let clock = Clock::start();
    let start = Start::new(
        Arc::new(simulation_settings(&settings)),
        config.clone(),
        Seed(clock::seed().map_err(|e| format!("/dev/urandom: {e}"))?),
    )
    .with_address(
        format!("http://{}:9093", process::hostname()).into(),
        process::hostname().into(),
    );
    let mut node = Engine::new(clock.now(), start);

    let (sender, inputs) = channel();
    let request = ReceiverTest { receiver: receiver.to_owned(), labels, is_rate_limited: false };
    push(&sender, Input::request(CallId(1), Request::TestReceiver(Box::new(request))));
    let log = Log { level: Level::Error, format: Format::Logfmt };
    let mut executor = Executor {
        clock,
        client: Arc::new(Client::new(settings.egress().clone(), log)),
        mailer: Arc::new(Mailer::new(settings.egress().clone(), log)),
        inputs: sender,
        reply: None,
    };
    run_until_reply(&mut node, &inputs, &mut executor)
}

/// Runs the node until it replies.
fn run_until_reply(
    node: &mut Engine,
    inputs: &Receiver<Input>,
    executor: &mut Executor,
) -> Result<Vec<IntegrationTestResult>, Failure> {
    let mut next = None;
    loop {
        let take = || next.take().or_else(|| inputs.try_recv().ok());
        let deadline = node.turn(executor.clock.now(), take, executor);
        match executor.reply.take() {
            Some(Ok(Response::ReceiverTested(results))) => return Ok(results),
            Some(reply) => return Err(format!("cannot start the receiver test: {reply:?}")),
            None => {}
        }
        let wait = deadline.map_or(Duration::from_secs(1), |it| executor.clock.until(it.at));
        next = inputs.recv_timeout(wait).ok();
    }
}

/// Executes the node's outputs.
struct Executor {
    clock: Clock,
    client: Arc<Client>,
    mailer: Arc<Mailer>,
    inputs: Sender<Input>,
    reply: Option<RequestResult>,
}

impl Executor {
    /// Runs a blocking delivery on its own thread.
    fn send(
        &self,
        id: SendId,
        deliver: impl FnOnce() -> Result<HttpResponse, SendError> + Send + 'static,
    ) {
        let inputs = self.inputs.clone();
        thread::spawn(move || push(&inputs, Input::Sent(id, deliver())));
    }
}

impl Execute for Executor {
    fn execute(&mut self, output: Output) {
        let clock = self.clock;
        match output {
            Output::Send(id, exchange, at) => {
                let client = self.client.clone();
                self.send(id, move || client.deliver(*exchange, clock.until(at)));
            }
            Output::Mail(id, session, at) => {
                let mailer = self.mailer.clone();
                self.send(id, move || mailer.deliver(session, clock.until(at)));
            }
            Output::Read(id, path) => push(&self.inputs, Input::Read(id, files::read(&path))),
            Output::Response(_, reply) => self.reply = Some(reply),
            Output::Work(id, work) => push(&self.inputs, Input::Worked(id, run_work(work))),
            output => {
                if let Some(input) = successful_result(output) {
                    push(&self.inputs, input);
                }
            }
        }
    }

    fn run(&mut self, work: Work) -> WorkResult {
        run_work(work)
    }
}

/// Queues an input for the node. Once the node has replied the channel is closed, which is
/// harmless.
fn push(inputs: &Sender<Input>, input: Input) {
    inputs.send(input).ok();
}
