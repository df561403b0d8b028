//! The released names of renamed items, by module. New code does not use them.

/// Defines the released names of a module, which calls this macro with its path. An alias has to be
/// inside its module, and importing it from here would make a cycle.
macro_rules! released_names {
    (client) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{
            HttpResponse as Answer, HttpSession as Conversation, SessionInput as Fed,
            connection_plan as way, redactor as hidden, secret_cache as memory,
            session as conversation, stream_protocol as dialogue,
        };
    };
    (client::connection_plan) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{ConnectionPlan as Way, PoolKey as Peer};
    };
    (client::exchange) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::HttpResponse as Answer;
    };
    (client::redactor) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::Redactor as Hidden;
    };
    (client::request) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{classify_response as judge, go_method_name as title};
    };
    (client::secret_cache) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::SecretCache as Memory;
    };
    (client::session) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{HttpSession as Conversation, SessionInput as Fed};
    };
    (client::smtp) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::IoRequest as Want;
    };
    (client::stream_protocol) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{IoRequest as Want, StreamProtocol as Dialogue};
    };
    (limits) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{
            GRPC_RESPONSE_MAX as GRPC_ANSWER_MAX,
            LIGHT_RESPONSE_BYTES_MAX as LIGHT_ANSWER_BYTES_MAX,
            SMTP_QUIT_WAIT as SMTP_FAREWELL_WAIT,
        };
    };
    (schema) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{
            GoDuration as GoSpan, GoDurationString as TextSpan, PromDuration as Span,
            read_duration as read_span,
        };
    };
}
