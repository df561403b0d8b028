//! The executor threads and their scheduling.

use std::{io, thread};

use campana_host::unwind::catch_panic;
use smol::{Executor, future};

/// Starts the threads for I/O-bound tasks. They alternate between two executors, so that in an
/// alert storm a client waits for one notification instead of all of them, and vice versa.
///
/// They leave the reactor to async-io's own thread. If they shared it, through
/// `async_io::block_on`, that thread would wake up to ten times after each event.
pub(crate) fn wait(cores: usize, executors: [&'static Executor<'static>; 2]) -> io::Result<()> {
    start(cores, "campana-io", move || future::block_on(alternate(executors)))
}

/// Starts the threads for CPU-bound tasks.
pub(crate) fn compute(cores: usize, executor: &'static Executor<'static>) -> io::Result<()> {
    start(cores, "campana-compute", || future::block_on(executor.run(future::pending())))
}

/// Starts at least two threads, so that one long task does not stop everything.
fn start(cores: usize, name: &str, run: impl Fn() + Copy + Send + 'static) -> io::Result<()> {
    for _ in 0..cores.max(2) {
        // The panic hook has logged a panicking task; the thread continues with the others.
        let work = move || while catch_panic(run).is_err() {};
        thread::Builder::new().name(name.into()).spawn(work)?;
    }
    Ok(())
}

async fn alternate(executors: [&Executor<'_>; 2]) {
    loop {
        if !executors.map(Executor::try_tick).contains(&true) {
            future::or(executors[0].tick(), executors[1].tick()).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;

    #[test]
    fn few_tasks_do_not_wait_for_the_many_of_the_other_executor() {
        let order = Mutex::new(String::new());
        let note = async |letter| order.lock().expect("nobody panics").push(letter);
        let (many, few) = (Executor::new(), Executor::new());
        let mut tasks: Vec<_> = (0..12).map(|_| many.spawn(note('m'))).collect();
        (0..2).for_each(|_| few.spawn(note('f')).detach());
        let last = tasks.pop().expect("there are twelve");
        future::block_on(future::or(last, alternate([&many, &few])));
        assert_eq!(*order.lock().expect("nobody panics"), "mfmfmmmmmmmmmm");
    }
}
