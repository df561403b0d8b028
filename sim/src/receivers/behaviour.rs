//! How a simulated receiver responds.

use std::time::Duration;

use crate::script::Response;

/// How a receiver treats requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Behaviour {
    /// Responds after a delay.
    Responds {
        /// The status code.
        status: u16,
        /// Header lines; names in lower case.
        headers: Vec<(String, String)>,
        /// The response time.
        after: Duration,
    },
    /// Accepts requests and never responds.
    Hangs,
    /// Refuses connections: the request is not received.
    Refuses,
}

impl Behaviour {
    /// Returns the behaviour that responds immediately with a status.
    pub const fn responds(status: u16) -> Self {
        Self::Responds { status, headers: Vec::new(), after: Duration::ZERO }
    }

    /// Returns the same behaviour in the terms of a script.
    pub(crate) fn response(&self) -> Response {
        match self {
            Self::Hangs => Response::Hang,
            Self::Refuses => Response::Refused,
            Self::Responds { status, headers, after } => {
                let header = headers.iter().find(|(name, _)| name == "retry-after");
                let retry_after = header.and_then(|(_, value)| value.parse().ok());
                Response::Status { code: *status, retry_after, after: after.as_secs_f64() }
            }
        }
    }
}
