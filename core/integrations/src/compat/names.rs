//! The released names of renamed items, by module. New code does not use them.

/// Defines the released names of a module, which calls this macro with its path. An alias has to be
/// inside its module, and importing it from here would make a cycle.
macro_rules! released_names {
    (limits) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{
            FALLBACK_ALERTS_MAX as FACTS_ALERTS_MAX, FALLBACK_BYTES_MAX as FACTS_BYTES_MAX,
            FALLBACK_SECONDARY_BYTES_MAX as FACTS_ASIDE_BYTES_MAX,
            FALLBACK_SUMMARY_BYTES_MAX as FACTS_SAYING_BYTES_MAX,
        };
    };
    (notify) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{
            NotificationAlert as Told, fallback_message as facts, sample_render as trial,
        };
    };
    (notify::attempt) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{
            AttemptWarnings as Remarks, FallbackReport as Replaced, SessionInput as Fed,
        };
    };
    (notify::fallback_message) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::FieldFormat as Form;
    };
    (notify::job) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::NotificationAlert as Told;
    };
    (notify::render) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::TemplateFailure as Broken;
    };
    (notify::sample_render) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{
            SampleRenderer as Trials, TemplateDefect as Flaw, TemplateFailure as Broken,
        };
    };
    (notify::service) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{AttemptContext as Talk, NextAction as Turn, SavedState as Keep};
    };
}
