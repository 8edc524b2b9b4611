//! Declarative settings. One declaration gives a setting's name, type, default, bounds and description.
//! Parsing, validation and its row in `docs/operator/settings.md` are derived from that.
//!
//! Each component declares its own section of the settings file with [`section!`] and uses the parsed struct
//! directly. The node combines the sections and reads the file (`node/server/src/settings/`).
//!
//! [`text`] reads text files for all Okno programs, and [`from_toml`] explains the errors in them.

mod bounds;
mod colour;
pub mod text;
mod value;

pub use bounds::{Bounds, at_least, at_most, between};
pub use bytesize::ByteSize;
pub use colour::Colour;
pub use okno_toml_errors::{TomlError, from_toml};
pub use text::{decode as decode_text, read_text};
pub use value::{Bytes, Value, form};

/// The prefix of environment variables that override a node's settings.
pub const ENV_PREFIX: &str = "OKNO_";

/// One setting's row in the generated settings reference.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Row {
    /// The setting's dotted path within its section.
    pub key: String,
    /// The default value as written in a settings file, or empty if there is none.
    pub default: String,
    pub unit: &'static str,
    /// The allowed values, or empty if any value of the type is allowed.
    pub bounds: String,
    pub about: String,
}

impl Row {
    fn under(mut self, key: &str) -> Self {
        self.key = if self.key.is_empty() { key.to_owned() } else { format!("{key}.{}", self.key) };
        self
    }
}

/// A validation error for one setting.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InvalidSetting {
    /// The setting's dotted path.
    pub key: String,
    /// A description of the expected value.
    pub detail: String,
}

impl InvalidSetting {
    pub fn new(key: &str, detail: impl Into<String>) -> Self {
        Self { key: key.to_owned(), detail: detail.into() }
    }

    /// Prefixes the error's path with the `key` of the enclosing table.
    #[must_use]
    pub fn under(self, key: &str) -> Self {
        Self { key: format!("{key}.{}", self.key), ..self }
    }
}

/// The unit shown for a row that represents a table of settings.
pub const TABLE: &str = "table";

/// Returns the reference rows of one field: its own if it has a description, followed by those of nested
/// settings. `unit`, `bounds` and `about` are empty if the declaration omits them.
#[doc(hidden)]
pub fn rows_of<T: Value>(
    key: &str,
    value: &T,
    unit: &[&'static str],
    bounds: &[Bounds<T>],
    about: &[&str],
) -> Vec<Row> {
    let own = Row {
        key: String::new(),
        default: if T::UNIT == TABLE { String::new() } else { value.to_toml() },
        unit: unit.first().copied().unwrap_or(T::UNIT),
        bounds: bounds.first().map(ToString::to_string).unwrap_or_default(),
        about: if about.is_empty() { T::about() } else { sentence(about) },
    };
    let own = (!own.about.is_empty()).then_some(own);
    own.into_iter().chain(value.rows()).map(|row| row.under(key)).collect()
}

/// Joins the lines of a doc comment into one string.
#[doc(hidden)]
pub fn sentence(lines: &[&str]) -> String {
    lines.iter().map(|line| line.trim()).collect::<Vec<_>>().join(" ")
}

/// Declares a section of the settings file, or a table in one: a struct that `serde` reads, with its defaults, bounds and
/// meanings.
///
/// ```
/// use okno_settings::{Value, InvalidSetting, at_least, between, section};
/// use std::time::Duration;
///
/// section! {
///     /// How tea is made.
///     pub struct Tea {
///         /// How long it draws.
///         draws: Duration = Duration::from_secs(240), between(Duration::from_secs(60), Duration::from_secs(600));
///         /// Sugar in a cup.
///         sugar: u8 ["spoons"] = 0;
///         /// Lemon in a cup.
///         lemon: u8 ["slices"] = 1;
///     }
///     check = not_too_much;
/// }
///
/// /// What the bounds of single settings cannot say.
/// fn not_too_much(tea: &Tea) -> Result<(), InvalidSetting> {
///     if tea.sugar > 2 && tea.lemon > 2 {
///         return Err(InvalidSetting::new("lemon", "expected at most 2 with so much sugar"));
///     }
///     Ok(())
/// }
///
/// assert_eq!(Tea::default().lemon, 1);
/// let short = Tea { draws: Duration::from_secs(1), ..Tea::default() };
/// assert_eq!(short.check().unwrap_err(), InvalidSetting::new("draws", "expected 1m to 10m"));
/// let sweet = Tea { sugar: 3, lemon: 3, ..Tea::default() };
/// assert_eq!(sweet.check().unwrap_err().key, "lemon");
/// assert_eq!(Tea::default().rows()[1].unit, "spoons");
/// ```
///
/// A field is `name: Type ["unit"] = default, bounds;`, where unit and bounds may be left out. `check` may be too.
#[macro_export]
macro_rules! section {
    (
        $(#[doc = $about:literal])+
        $vis:vis struct $name:ident {
            $($(#[doc = $help:literal])* $field:ident: $type:ty $([$unit:literal])? = $default:expr $(, $bounds:expr)?;)+
        }
        $(check = $check:expr;)?
    ) => {
        $(#[doc = $about])+
        #[derive(Debug, Clone, PartialEq, ::serde::Serialize, ::serde::Deserialize)]
        #[serde(deny_unknown_fields, default)]
        $vis struct $name {
            $(
                $(#[doc = $help])*
                #[serde(with = "okno_settings::form", skip_serializing_if = "okno_settings::Value::is_absent")]
                pub $field: $type,
            )+
        }

        impl Default for $name {
            fn default() -> Self {
                Self { $($field: $default),+ }
            }
        }

        impl $crate::Value for $name {
            const UNIT: &'static str = $crate::TABLE;

            fn read<'de, D: ::serde::Deserializer<'de>>(input: D) -> Result<Self, D::Error> {
                ::serde::Deserialize::deserialize(input)
            }

            fn write<S: ::serde::Serializer>(&self, output: S) -> Result<S::Ok, S::Error> {
                ::serde::Serialize::serialize(self, output)
            }

            // The reference shows a table as rows. The default method would compile a second serializer for it.
            fn to_toml(&self) -> String {
                String::new()
            }

            fn about() -> String {
                $crate::sentence(&[$($about),+])
            }

            fn rows(&self) -> Vec<$crate::Row> {
                let mut rows = Vec::new();
                $(rows.extend($crate::rows_of(
                    stringify!($field), &self.$field, &[$($unit)?], &[$($bounds)?], &[$($help),*],
                ));)+
                rows
            }

            fn check(&self) -> Result<(), $crate::InvalidSetting> {
                $(
                    $($bounds.check(&self.$field).map_err(|detail| $crate::InvalidSetting::new(stringify!($field), detail))?;)?
                    $crate::Value::check(&self.$field).map_err(|wrong| wrong.under(stringify!($field)))?;
                )+
                $($check(self)?;)?
                Ok(())
            }
        }
    };
}
