//! The value types of settings, and their representation in the settings file.

use crate::{InvalidSetting, Row};
use bytesize::ByteSize;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::DeserializeOwned, de::Error as _};
use std::{collections::BTreeMap, net::SocketAddr, path::PathBuf, time::Duration};

/// A type that can be a setting or a table of settings.
pub trait Value: Sized {
    /// The unit or format shown in the settings reference.
    const UNIT: &'static str;

    /// Parses the value. The error describes what was expected.
    fn read<'de, D: Deserializer<'de>>(input: D) -> Result<Self, D::Error>;

    /// Serialises the value so that [`Self::read`] returns it exactly.
    fn write<S: Serializer>(&self, output: S) -> Result<S::Ok, S::Error>;

    /// Returns true if this value is omitted from the file.
    fn is_absent(&self) -> bool {
        false
    }

    /// Returns a table's description.
    fn about() -> String {
        String::new()
    }

    /// Returns the reference rows of a table's settings, with this value's fields as their defaults.
    fn rows(&self) -> Vec<Row> {
        Vec::new()
    }

    /// Validates a table and returns the error of its first invalid setting.
    fn check(&self) -> Result<(), InvalidSetting> {
        Ok(())
    }

    /// Formats the value as it is written in the settings file.
    fn to_toml(&self) -> String {
        if self.is_absent() {
            return String::new();
        }
        toml::Value::try_from(AsSerde(self)).expect("a setting is a value that TOML can hold").to_string()
    }
}

/// An adapter that lets `serde` serialise a [`Value`].
struct AsSerde<'a, T>(&'a T);

impl<T: Value> Serialize for AsSerde<'_, T> {
    fn serialize<S: Serializer>(&self, output: S) -> Result<S::Ok, S::Error> {
        self.0.write(output)
    }
}

/// The `serde(with)` module used for every field of a section.
pub mod form {
    use super::Value;
    use serde::{Deserializer, Serializer};

    pub fn serialize<T: Value, S: Serializer>(value: &T, output: S) -> Result<S::Ok, S::Error> {
        value.write(output)
    }

    pub fn deserialize<'de, T: Value, D: Deserializer<'de>>(input: D) -> Result<T, D::Error> {
        T::read(input)
    }
}

/// Implements [`Value`] for types that use their own `serde` representation: `plain! { Colour: "red or blue";
/// }`.
#[macro_export]
macro_rules! plain {
    ($($type:ty: $unit:literal;)+) => {$(
        impl $crate::Value for $type {
            const UNIT: &'static str = $unit;

            fn read<'de, D: ::serde::Deserializer<'de>>(input: D) -> Result<Self, D::Error> {
                ::serde::Deserialize::deserialize(input)
            }

            fn write<S: ::serde::Serializer>(&self, output: S) -> Result<S::Ok, S::Error> {
                ::serde::Serialize::serialize(self, output)
            }
        }
    )+};
}

plain! {
    u8: "number";
    u16: "number";
    u32: "number";
    u64: "number";
    usize: "number";
    f64: "number";
    bool: "true or false";
    String: "text";
    PathBuf: "path";
    uuid::Uuid: "UUID";
}

/// Reads one TOML value and converts it with `take`. If that returns `None`, the error names `expected` and
/// the value found.
fn read_as<'de, T, D: Deserializer<'de>>(
    input: D,
    expected: &str,
    take: impl FnOnce(&toml::Value) -> Option<T>,
) -> Result<T, D::Error> {
    let found = toml::Value::deserialize(input)?;
    take(&found).ok_or_else(|| D::Error::custom(format!("expected {expected}, found {found}")))
}

impl Value for SocketAddr {
    const UNIT: &'static str = "address:port";

    fn read<'de, D: Deserializer<'de>>(input: D) -> Result<Self, D::Error> {
        read_as(input, "address:port such as 0.0.0.0:7400", |found| found.as_str()?.parse().ok())
    }

    fn write<S: Serializer>(&self, output: S) -> Result<S::Ok, S::Error> {
        output.collect_str(self)
    }
}

impl Value for Duration {
    const UNIT: &'static str = "time";

    fn read<'de, D: Deserializer<'de>>(input: D) -> Result<Self, D::Error> {
        let expected = "a time with its unit such as \"500ms\", \"10s\" or \"5m\"";
        read_as(input, expected, |found| humantime::parse_duration(found.as_str()?).ok())
    }

    fn write<S: Serializer>(&self, output: S) -> Result<S::Ok, S::Error> {
        output.collect_str(&humantime::format_duration(*self))
    }
}

impl Value for ByteSize {
    const UNIT: &'static str = "size";

    fn read<'de, D: Deserializer<'de>>(input: D) -> Result<Self, D::Error> {
        read_as(input, "a size such as \"64MiB\", or a number of bytes", |found| match found {
            toml::Value::Integer(bytes) => u64::try_from(*bytes).ok().map(Self),
            other => other.as_str()?.parse().ok(),
        })
    }

    fn write<S: Serializer>(&self, output: S) -> Result<S::Ok, S::Error> {
        // The form with a unit, such as `1.5 GiB`, is rounded to one decimal place. Write a plain number of
        // bytes if that would change the value.
        let text = self.to_string().replace(".0 ", " ");
        if text.parse() == Ok(*self) {
            output.serialize_str(&text)
        } else {
            output.serialize_u64(self.as_u64())
        }
    }
}

/// A size that is always written as a plain number of bytes, because version 0.1.0 accepts nothing else for
/// some settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Bytes(pub u64);

impl Value for Bytes {
    const UNIT: &'static str = ByteSize::UNIT;

    fn read<'de, D: Deserializer<'de>>(input: D) -> Result<Self, D::Error> {
        ByteSize::read(input).map(|size| Self(size.as_u64()))
    }

    fn write<S: Serializer>(&self, output: S) -> Result<S::Ok, S::Error> {
        output.serialize_u64(self.0)
    }
}

impl<T: Value> Value for Option<T> {
    const UNIT: &'static str = T::UNIT;

    fn read<'de, D: Deserializer<'de>>(input: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(transparent, bound = "")]
        struct Present<T: Value>(#[serde(with = "form")] T);
        Ok(Option::<Present<T>>::deserialize(input)?.map(|value| value.0))
    }

    fn write<S: Serializer>(&self, output: S) -> Result<S::Ok, S::Error> {
        self.as_ref().map(AsSerde).serialize(output)
    }

    fn is_absent(&self) -> bool {
        self.is_none()
    }
}

/// A list of values. A validation error names the element's position, starting at 1.
impl<T: Value + Default + Serialize + DeserializeOwned> Value for Vec<T> {
    const UNIT: &'static str = "list";

    fn read<'de, D: Deserializer<'de>>(input: D) -> Result<Self, D::Error> {
        Self::deserialize(input)
    }

    fn write<S: Serializer>(&self, output: S) -> Result<S::Ok, S::Error> {
        self.serialize(output)
    }

    fn rows(&self) -> Vec<Row> {
        T::default().rows()
    }

    fn check(&self) -> Result<(), InvalidSetting> {
        let mut places = self.iter().zip(1..);
        places.try_for_each(|(value, place)| value.check().map_err(|wrong| wrong.under(&place.to_string())))
    }
}

/// A map of tables or values under names chosen in the file.
impl<T: Value + Default + Serialize + DeserializeOwned> Value for BTreeMap<String, T> {
    const UNIT: &'static str = crate::TABLE;

    fn read<'de, D: Deserializer<'de>>(input: D) -> Result<Self, D::Error> {
        Self::deserialize(input)
    }

    fn write<S: Serializer>(&self, output: S) -> Result<S::Ok, S::Error> {
        self.serialize(output)
    }

    fn about() -> String {
        T::about()
    }

    fn rows(&self) -> Vec<Row> {
        T::default().rows().into_iter().map(|row| row.under("<name>")).collect()
    }

    fn check(&self) -> Result<(), InvalidSetting> {
        self.iter().try_for_each(|(name, value)| value.check().map_err(|wrong| wrong.under(name)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read<T: Value>(text: &str) -> Result<T, String> {
        let table: toml::Table = toml::from_str(&format!("v = {text}")).expect("TOML");
        T::read(table["v"].clone()).map_err(|error| error.to_string().trim().to_owned())
    }

    #[test]
    fn values_round_trip_through_text() {
        for bytes in [0, 1, 1_000, 1_500_000, 64 << 20, (4 << 30) + 1] {
            let size = ByteSize(bytes);
            assert_eq!(read(&size.to_toml()), Ok(size), "{}", size.to_toml());
        }
        for time in [Duration::ZERO, Duration::from_millis(1_500), Duration::from_secs(90_061)] {
            assert_eq!(read(&time.to_toml()), Ok(time));
        }
        let list = vec!["a\"b".to_owned(), String::new()];
        assert_eq!(read(&list.to_toml()), Ok(list));
        assert_eq!(None::<PathBuf>.to_toml(), "");
        assert_eq!(ByteSize::mib(64).to_toml(), "\"64 MiB\"");
    }

    #[test]
    fn spellings_of_times_and_sizes() {
        assert_eq!(read("\"1h 30m\""), Ok(Duration::from_secs(5_400)));
        assert_eq!(read("\"100 msec\""), Ok(Duration::from_millis(100)));
        for size in ["\"1 MiB\"", "\"1mib\"", "\"1024 KiB\"", "\"1048576\"", "1048576", "\"1.0MiB\""] {
            assert_eq!(read(size), Ok(ByteSize::mib(1)), "{size}");
        }
        assert_eq!(read("10"), Ok(10.0));
    }

    #[test]
    fn errors_say_what_was_expected_and_what_was_found() {
        let unit = "expected a time with its unit such as \"500ms\", \"10s\" or \"5m\", found ";
        assert_eq!(read::<Duration>("500"), Err(format!("{unit}500")));
        assert_eq!(read::<Duration>("\"500\""), Err(format!("{unit}\"500\"")));
        assert_eq!(read::<Duration>("\"5S\""), Err(format!("{unit}\"5S\"")));
        let size = "expected a size such as \"64MiB\", or a number of bytes, found ";
        assert_eq!(read::<ByteSize>("-1"), Err(format!("{size}-1")));
        assert_eq!(read::<ByteSize>("\"64 megs\""), Err(format!("{size}\"64 megs\"")));
    }
}
