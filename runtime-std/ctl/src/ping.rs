//! The command `ping`, which is the health check of the container image.

use crate::{
    client::Client,
    session::{Failure, Session, print},
};

/// Runs the server's liveness check.
pub(crate) fn ping(session: &Session) -> Result<(), Failure> {
    Client::new(session)?.get("/-/healthy")?.check("GET /-/healthy")?;
    print("OK\n")
}
