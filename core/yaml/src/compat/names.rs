//! The released names of renamed items, by module. New code does not use them.

/// Defines the released names of a module, which calls this macro with its path. An alias has to be
/// inside its module, and importing it from here would make a cycle.
macro_rules! released_names {
    (yaml) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::Cursor as At;
    };
    (yaml::decode) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{Cursor as At, SourceLocation as Spot};
    };
}
