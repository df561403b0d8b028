//! Submits emails, and keeps each SMTP connection open briefly for the next email of a burst.

use std::{
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use async_io::Timer;
use campana_core::{
    client::{HttpResponse, SendError, smtp::Session},
    limits::SMTP_QUIT_WAIT,
};
use campana_host::dial::IDLE_SENDS_MAX;
use smol::Executor;

use crate::{dialer::Stream, stream_protocol::Driver};

/// How long an SMTP connection waits for another email before it is closed. The emails of a burst
/// follow each other within milliseconds, and mail servers limit the connections per client.
const SMTP_IDLE_AGE: Duration = Duration::from_millis(250);

/// Runs SMTP sessions and pools their connections.
pub(crate) struct Mailer {
    executor: &'static Executor<'static>,
    driver: &'static Driver,
    pool: Mutex<Pool>,
}

#[derive(Default)]
struct Pool {
    /// The oldest is first.
    idle: Vec<Idle>,
    /// Whether the task that closes idle connections is running.
    is_swept: bool,
}

/// A connection that waits for its next email.
struct Idle {
    /// The last session on the connection.
    session: Box<Session>,
    stream: Box<dyn Stream>,
    since: Instant,
}

impl Mailer {
    /// Makes a mailer whose housekeeping runs on `executor`.
    pub(crate) fn new(executor: &'static Executor<'static>, driver: &'static Driver) -> Self {
        Self { executor, driver, pool: Mutex::default() }
    }

    /// Runs a session until it completes or the deadline `at` passes (`None`: no deadline).
    pub(crate) async fn deliver(
        &'static self,
        mut session: Box<Session>,
        at: Option<Instant>,
    ) -> Result<HttpResponse, SendError> {
        if let Some(idle) = self.take(&session) {
            let mut next = Box::new(session.following(*idle.session));
            let stream = self.driver.run(&mut *next, Some(idle.stream), at).await;
            if !next.needs_new_connection() {
                return self.finish(next, stream);
            }
        }
        session.allow_reuse();
        let stream = self.driver.run(&mut *session, None, at).await;
        self.finish(session, stream)
    }

    fn take(&self, session: &Session) -> Option<Idle> {
        let mut pool = self.pool();
        let found = pool.idle.iter().rposition(|idle| session.can_follow(&idle.session))?;
        Some(pool.idle.remove(found))
    }

    /// Returns the result of a session, and keeps its connection if that is still open.
    fn finish(
        &'static self,
        session: Box<Session>,
        stream: Option<Box<dyn Stream>>,
    ) -> Result<HttpResponse, SendError> {
        let result = session.result();
        if let Some(stream) = stream.filter(|_| session.is_open()) {
            let mut pool = self.pool();
            if pool.idle.len() == IDLE_SENDS_MAX {
                self.close(pool.idle.remove(0));
            }
            pool.idle.push(Idle { session, stream, since: Instant::now() });
            if !pool.is_swept {
                pool.is_swept = true;
                self.executor.spawn(self.sweep()).detach();
            }
        }
        result
    }

    /// Closes connections that have been idle too long. Returns when the pool is empty.
    async fn sweep(&self) {
        loop {
            let due = {
                let mut pool = self.pool();
                let is_old = |idle: &mut Idle| idle.since.elapsed() >= SMTP_IDLE_AGE;
                pool.idle.extract_if(.., is_old).for_each(|idle| self.close(idle));
                let Some(oldest) = pool.idle.first() else {
                    *pool = Pool::default();
                    return;
                };
                oldest.since + SMTP_IDLE_AGE
            };
            Timer::at(due).await;
        }
    }

    /// Sends `QUIT` and closes a connection, in the background.
    fn close(&self, Idle { mut session, stream, .. }: Idle) {
        let driver = self.driver;
        session.quit();
        let quit = async move {
            driver.run(&mut *session, Some(stream), Some(Instant::now() + SMTP_QUIT_WAIT)).await;
        };
        self.executor.spawn(quit).detach();
    }

    fn pool(&self) -> MutexGuard<'_, Pool> {
        self.pool.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
