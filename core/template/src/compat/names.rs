//! The released names of renamed items, by module. New code does not use them.

/// Defines the released names of a module, which calls this macro with its path. An alias has to be
/// inside its module, and importing it from here would make a cycle.
macro_rules! released_names {
    (limits) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::TEMPLATE_ERRORS_MAX as TEMPLATE_FLAWS_MAX;
    };
}
