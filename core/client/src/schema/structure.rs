//! The `schema!` macro, which declares structs of settings.

/// Declares a struct of settings. Fields are listed, and printed, in Alertmanager's order. A
/// field's key is its name unless `as` gives another; `always` prints it even if it has no value;
/// `hidden` never prints it. The expression after `=` is the default.
///
/// ```text
/// schema! {
///     /// The struct's documentation.
///     pub struct Name check Self::check {
///         /// The field's documentation.
///         pub field: Type,
///         /// One with a default, always printed.
///         pub other: bool = true; always,
///         /// A key that is a Rust keyword.
///         pub kind: String as "type",
///     }
/// }
/// ```
///
/// `check` names a function `fn(&mut self, at, context) -> Result<(), Abort>` that runs when all
/// fields are read, unless the value was null.
#[doc(hidden)]
#[macro_export]
macro_rules! __schema {
    (
        $(#[$meta:meta])*
        pub struct $name:ident $(check $check:path)? {
            $(
                $(#[$field_meta:meta])*
                pub $field:ident: $type:ty
                    $(as $key:literal)? $(= $default:expr)? $(; $mode:ident)?
            ),* $(,)?
        }
    ) => {
        $(#[$meta])*
        #[derive(Clone, Debug, PartialEq)]
        pub struct $name {
            $( $(#[$field_meta])* pub $field: $type, )*
        }

        impl Default for $name {
            fn default() -> Self {
                Self { $( $field: $crate::schema::schema!(@default $($default)?), )* }
            }
        }

        impl $crate::schema::Describe for $name {
            fn describe(declarations: &mut $crate::schema::Declarations) -> alloc::string::String {
                let defaults = Self::default();
                let keys = [$( $crate::schema::DeclaredKey::new(
                    $crate::schema::schema!(@key $field $($key)?), &defaults.$field, declarations,
                ), )*];
                declarations.insert(stringify!($name), keys.into());
                stringify!($name).into()
            }
        }

        impl $crate::schema::Field for $name {
            fn read(
                &mut self,
                at: &$crate::yaml::Cursor<'_>,
                context: &$crate::schema::Context<'_>,
            ) -> Result<(), $crate::yaml::Abort> {
                const KEYS: &[&str] = &[$( $crate::schema::schema!(@key $field $($key)?), )*];
                at.fields(KEYS, |key, at| {
                    $( if key == $crate::schema::schema!(@key $field $($key)?) {
                        if at.node.is_null() {
                            // Null resets the field to its type's zero value, not to its default.
                            self.$field = Default::default();
                        }
                        return $crate::schema::Field::read(&mut self.$field, &at, context);
                    } )*
                    Ok(())
                })?;
                $( if !at.node.is_unset() { $check(self, at, context)?; } )?
                Ok(())
            }

            fn print(&self) -> $crate::yaml::Out {
                let mut fields = $crate::yaml::emit::Fields::default();
                $( $crate::schema::schema!(
                    @print fields, $crate::schema::schema!(@key $field $($key)?),
                    &self.$field, $($mode)?
                ); )*
                fields.done()
            }

            fn is_zero(&self) -> bool {
                true $( && $crate::schema::Field::is_zero(&self.$field) )*
            }
        }
    };
    (@default) => { Default::default() };
    (@default $default:expr) => { $default };
    (@key $field:ident) => { stringify!($field) };
    (@key $field:ident $key:literal) => { $key };
    (@print $fields:ident, $key:expr, $value:expr, always) => {
        $fields.put($key, $crate::schema::Field::print($value));
    };
    (@print $fields:ident, $key:expr, $value:expr, hidden) => {};
    (@print $fields:ident, $key:expr, $value:expr,) => {
        if !$crate::schema::Field::is_zero($value) {
            $fields.put($key, $crate::schema::Field::print($value));
        }
    };
}

pub use __schema as schema;
