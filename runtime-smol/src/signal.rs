//! Signal handling: SIGTERM and SIGINT shut down, SIGHUP reloads.

use std::{io, process};

use async_signal::{Signal, Signals};
use campana_base::event::{self, Event};
use campana_core::engine::Input;
use campana_host::{log::Log, service_manager};
use smol::stream::StreamExt as _;

use crate::mailbox::Mailbox;

/// Installs the handlers, so that these signals no longer terminate the process directly.
pub(crate) fn take() -> io::Result<Signals> {
    Signals::new([Signal::Term, Signal::Int, Signal::Hup])
}

/// Forwards signals to the event loop. `stop` closes the listeners and drains connections.
pub(crate) async fn pass(mut signals: Signals, mailbox: &Mailbox, log: &Log, stop: impl FnOnce()) {
    let mut stop = Some(stop);
    while let Some(signal) = signals.next().await {
        let signal = match signal {
            Ok(Signal::Hup) => {
                mailbox.push(Input::Hangup);
                continue;
            }
            Ok(Signal::Int) => event::Signal::Interrupt,
            Ok(_) => event::Signal::Terminate,
            Err(_) => continue,
        };
        log.write(&Event::SignalReceived { signal });
        service_manager::notify(log, service_manager::STOPPING);
        match stop.take() {
            Some(stop) => {
                stop();
                mailbox.push(Input::Shutdown);
            }
            // A second signal skips the graceful shutdown.
            None => {
                campana_host::log::flush();
                process::exit(1)
            }
        }
    }
}
