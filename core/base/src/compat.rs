//! The released names of renamed items, by module. New code does not use them.

/// Defines the released names of a module, which calls this macro with its path. An alias has to be
/// inside its module, and importing it from here would make a cycle.
macro_rules! released_names {
    (hash) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::fnv1a_continue as fnv1a_on;
    };
    (id) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{FlushId as FlightId, Requester as Asker};
    };
    (time::duration) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::format_go_duration as format_go_span;
    };
}
