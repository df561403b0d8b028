//! The items that moved from `notify` to [`client`](crate::client).

pub use crate::client::{
    Answer, Cause, Environment, Exchange, Fed, HttpConfig, Outcome, Secret, SecretSource,
    SendError, SendErrorKind,
};

/// Defines deprecated modules that re-export those of the same name in `client`.
macro_rules! moved {
    ($($name:ident)*) => { $(
        #[doc = concat!("Moved to `client::", stringify!($name), "`.")]
        #[deprecated(note = "it is in `client` now")]
        pub mod $name {
            pub use crate::client::$name::*;
        }
    )* };
}

moved!(dialogue egress exchange grpc http memory proxy secret smtp way);

/// Moved to [`client::exchange`](crate::client::exchange).
#[deprecated(note = "it is in `client` now")]
pub mod oauth2 {
    pub use crate::client::exchange::Signing;
}

/// Moved to [`client::request`](crate::client::request).
#[deprecated(note = "it is in `client` now")]
pub mod request {
    pub use crate::client::{
        files::Files,
        redactor::{Hidden, shorten},
        request::title,
    };
    use crate::{
        client::{self, Exchange, HttpResponse, Outcome, Request, Secret, redactor::Redactor},
        notify::Job,
    };

    /// Builds the outgoing request.
    ///
    /// # Errors
    /// Those of [`client::request::exchange`].
    pub fn exchange(
        request: &Request,
        job: &Job,
        files: &Files,
        token: Option<&Secret>,
        hidden: &mut Redactor,
    ) -> Result<Exchange, Outcome> {
        client::request::exchange(request, &job.sender(), files, token, hidden)
    }

    /// Classifies a response.
    pub fn judge(
        job: &Job,
        response: &HttpResponse,
        hidden: &Redactor,
        also_retry: &[u16],
        detail: &str,
    ) -> Outcome {
        client::request::classify_response(
            job.notification.tick,
            response,
            hidden,
            also_retry,
            detail,
        )
    }
}
