//! The `keys!` macro, which declares the keys of a section that has a reader of its own.

/// Declares the keys of a section as an enum. The reader gets each key from `Cursor::section`, and
/// matches on it without `_`, so that a key without a reader does not compile.
/// Doc comments and the calls after `=>` have the same meaning as in `schema!`.
///
/// A key's type is the name of a value type of the reference in quotes, a Rust type that
/// implements `Describe`, `[TYPE]` for a list, or `{TYPE}` for a map. `..Variant(Other)` inserts
/// the keys of another declaration.
///
/// ```text
/// keys! {
///     /// The description of the section.
///     RouteKey as "route" {
///         /// The description of the key.
///         Continue = "continue": "boolean" => or(false),
///         /// A list of sections.
///         Routes = "routes": [RouteKey],
///     }
/// }
/// ```
#[doc(hidden)]
#[macro_export]
macro_rules! __keys {
    (
        $(#[doc = $doc:literal])+
        $vis:vis $name:ident as $section:literal {$(
            $(#[doc = $help:literal])+
            $variant:ident = $key:literal: $type:tt $(=> $($note:ident($($argument:expr)?)).+)?,
            $(..$nested:ident($other:ident),)?
        )+}
    ) => {
        #[doc(hidden)]
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        $vis enum $name {
            $( $variant, $($nested($other),)? )+
        }

        const _: () = {
            use alloc::{string::String, vec::Vec};
use campana_yaml::SectionKey;
use $crate::schema::{DeclaredKey, Describe, Section, concat_names};

            const COUNT: usize = [$($key),+].len() $($(+ $other::NAMES.len())?)+;

            impl SectionKey for $name {
                const NAMES: &[&str] =
                    &concat_names::<COUNT>(&[$( &[$key], $($other::NAMES,)? )+]);

                fn parse(name: &str) -> Option<Self> {
                    $(
                        if name == $key {
                            return Some(Self::$variant);
                        }
                        $( if let Some(key) = $other::parse(name) {
                            return Some(Self::$nested(key));
                        } )?
                    )+
                    None
                }
            }

            impl $name {
                $vis const fn as_str(self) -> &'static str {
                    match self {
                        $( Self::$variant => $key, $(Self::$nested(key) => key.as_str(),)? )+
                    }
                }

                $vis fn keys(_sections: &mut Vec<Section>) -> Vec<DeclaredKey> {
                    let mut keys = Vec::new();
                    $(
                        let type_name = $crate::schema::keys!(@type _sections $type);
                        let name = Self::$variant.as_str();
                        let key = DeclaredKey::typed(name, &type_name, concat!($($help),+));
                        keys.push(key $($(.$note($($argument)?))+)?);
                        $( keys.extend($other::keys(_sections)); )?
                    )+
                    keys
                }
            }

            impl Describe for $name {
                fn describe(sections: &mut Vec<Section>) -> String {
                    Section::declare(sections, $section, false, concat!($($doc),+), Self::keys)
                }
            }
        };
    };
    (@type $sections:ident [$($item:tt)+]) => {
        alloc::format!("list of {}", $crate::schema::keys!(@type $sections $($item)+))
    };
    (@type $sections:ident {$($value:tt)+}) => {
        alloc::format!("map of {}", $crate::schema::keys!(@type $sections $($value)+))
    };
    (@type $sections:ident $name:literal) => { $name };
    (@type $sections:ident $type:ty) => { <$type>::describe($sections) };
}

pub use __keys as keys;

/// Concatenates lists that have `N` names in total.
pub const fn concat_names<const N: usize>(mut lists: &[&[&'static str]]) -> [&'static str; N] {
    let mut names = [""; N];
    let mut free = names.as_mut_slice();
    while let [list, rest @ ..] = lists {
        let (head, tail) = free.split_at_mut(list.len());
        head.copy_from_slice(list);
        (free, lists) = (tail, rest);
    }
    names
}
