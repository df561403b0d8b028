//! The blocking dialer: resolves a host, applies the egress rules and races its addresses.

use std::{
    io,
    net::{IpAddr, SocketAddr, TcpStream},
    thread,
    time::Instant,
};

use campana_client::{SendError, egress::Egress};
use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    io::Errno,
};

use crate::{
    dial::{Race, Step},
    names::{LOOKUP_STACK, Lookup},
    send_error,
};

/// Returns a blocking socket that is connected to a host; gives up at `deadline`.
pub(super) fn connect(
    host: &str,
    port: u16,
    deadline: Option<Instant>,
    egress: &Egress,
) -> Result<TcpStream, SendError> {
    let failed = |e: io::Error| send_error::connect(host, port, &e);
    let mut race = Race::new(egress.pass(look_up(host, port, deadline)?)?, Ok);
    loop {
        let until = match race.advance() {
            Step::Done(result) => {
                let stream = result.map_err(failed)?;
                stream.set_nonblocking(false).map_err(failed)?;
                return Ok(stream);
            }
            Step::Wait(until) => deadline.map_or(until, |deadline| deadline.min(until)),
        };
        let now = Instant::now();
        if deadline.is_some_and(|deadline| deadline <= now) {
            return Err(send_error::deadline_exceeded());
        }
        let mut sockets: Vec<_> =
            race.sockets().map(|it| PollFd::new(it, PollFlags::OUT)).collect();
        let timeout = Timespec::try_from(until.saturating_duration_since(now)).unwrap_or_default();
        match poll(&mut sockets, Some(&timeout)) {
            Ok(_) | Err(Errno::INTR) => {}
            Err(e) => return Err(failed(e.into())),
        }
    }
}

/// Resolves a host. `getaddrinfo` has no timeout, so it runs on a thread of its own.
fn look_up(host: &str, port: u16, deadline: Option<Instant>) -> Result<Vec<SocketAddr>, SendError> {
    if let Ok(ip) = host.parse::<IpAddr>() {
        return Ok(vec![SocketAddr::new(ip, port)]);
    }
    let failed = |e: io::Error| send_error::lookup(host, port, &e);
    let builder = thread::Builder::new().name("names".into()).stack_size(LOOKUP_STACK);
    let lookup = Lookup::begin(host, port, |job| builder.spawn(job).map(drop));
    let found = lookup.map_err(failed)?.wait(deadline);
    found.ok_or_else(send_error::deadline_exceeded)?.map_err(failed)
}
