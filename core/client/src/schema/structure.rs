//! The `schema!` macro, which declares structs of settings.

/// Declares a struct of settings. Fields are listed, and printed, in Alertmanager's order. A
/// field's key is its name unless `as` gives another; `always` prints it even if it has no value;
/// `hidden` never prints it. The expression after `=` is the default.
///
/// The doc comments are the descriptions in the reference. After `=>`, the methods of
/// [`DeclaredKey`](super::DeclaredKey) add facts to it; they do not affect parsing.
///
/// ```text
/// schema! {
///     /// The description of the section.
///     pub struct Name as "name_in_the_reference" check Self::check {
///         /// The description of the key.
///         pub field: Type => templated().required(),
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
        $(#[doc = $doc:literal])+
        pub struct $name:ident as $section:literal $(check $check:path)? {
            $(
                $(#[doc = $help:literal])+
                pub $field:ident: $type:ty
                    $(as $key:literal)? $(= $default:expr)? $(; $mode:ident)?
                    $(=> $($note:ident($($argument:expr)?)).+)?
            ),* $(,)?
        }
    ) => {
        $(#[doc = $doc])+
        #[derive(Clone, Debug, PartialEq)]
        pub struct $name {
            $( $(#[doc = $help])+ pub $field: $type, )*
        }

        impl Default for $name {
            fn default() -> Self {
                Self { $( $field: $crate::schema::schema!(@default $($default)?), )* }
            }
        }

        impl $crate::schema::Describe for $name {
            fn describe(
                sections: &mut alloc::vec::Vec<$crate::schema::Section>,
            ) -> alloc::string::String {
                use $crate::schema::{DeclaredKey, Section};
                Section::declare(sections, $section, true, concat!($($doc),+), |sections| {
                    let defaults = Self::default();
                    alloc::vec![$( DeclaredKey::of_field(
                        $crate::schema::schema!(@key $field $($key)?),
                        &defaults.$field,
                        concat!($($help),+),
                        sections,
                    ) $($(.$note($($argument)?))+)?, )*]
                })
            }
        }

        impl $crate::schema::Field for $name {
            fn read(
                &mut self,
                at: &campana_yaml::Cursor<'_>,
                context: &$crate::schema::Context<'_>,
            ) -> Result<(), campana_yaml::Abort> {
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

            fn print(&self) -> campana_yaml::Out {
                let mut fields = campana_yaml::emit::Fields::default();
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
