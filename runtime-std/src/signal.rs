//! Signal handling: SIGTERM and SIGINT shut down, SIGHUP reloads.

use std::{io, process, thread};

use campana_base::event::{self, Event};
use campana_core::engine::Input;
use campana_host::{log::Log, service_manager};
use signal_hook::{
    consts::{SIGHUP, SIGINT, SIGTERM},
    iterator::Signals,
};

use crate::mailbox::Mailbox;

/// Installs the handlers, so that these signals no longer terminate the process directly.
pub(crate) fn take() -> io::Result<Signals> {
    Signals::new([SIGTERM, SIGINT, SIGHUP])
}

/// Starts forwarding signals to the event loop. `stop` closes the listeners and drains connections.
pub(crate) fn pass(
    mut signals: Signals,
    mailbox: Mailbox,
    log: Log,
    stop: impl FnOnce() + Send + 'static,
) -> io::Result<()> {
    let mut stop = Some(stop);
    let pass = move || {
        for signal in signals.forever() {
            if signal == SIGHUP {
                mailbox.push(Input::Hangup);
                continue;
            }
            let signal = match signal {
                SIGINT => event::Signal::Interrupt,
                _ => event::Signal::Terminate,
            };
            log.write(&Event::SignalReceived { signal });
            service_manager::notify(&log, service_manager::STOPPING);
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
    };
    thread::Builder::new().name("signals".into()).stack_size(64 << 10).spawn(pass).map(drop)
}
