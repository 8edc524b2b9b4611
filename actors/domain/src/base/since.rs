//! Versioned fields, which let stored records and forwarded calls gain fields after the first release.
//!
//! A record states the feature level it was written at. A field marked `#[serde(with = "Since::<4>")]` is
//! absent from records of lower levels: it takes no bytes there and is read as its default. Writing a
//! non-default value at a lower level is reported in [`Written::needed`], since members running an older
//! binary would lose it.
//!
//! ```
//! use okno_domain::since::{self, Since};
//!
//! #[derive(Debug, Default, PartialEq, serde::Serialize, serde::Deserialize)]
//! struct Person {
//!     name: String,
//!     #[serde(with = "Since::<4>")]
//!     birth_place: String,
//! }
//!
//! let person = Person { name: "Примеров".into(), birth_place: String::new() };
//! let older = since::write_at(3, || bincode::serialize(&person).unwrap());
//! assert_eq!(older.needed, None);
//! let read: Person = since::read_at(3, || bincode::deserialize(&older.value).unwrap());
//! assert_eq!(read, person);
//! ```
//!
//! The level is thread-local, because serde cannot pass context down to fields. If no level is set, as in
//! JSON and in tests, all fields are present.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::cell::Cell;

/// The state of the encoding or decoding in progress on this thread.
#[derive(Clone, Copy)]
struct CodecState {
    level: u32,
    /// The highest level required by a value that could not be written, or 0 if there was none.
    needed: u32,
}

thread_local! {
    static NOW: Cell<CodecState> = const { Cell::new(CodecState { level: u32::MAX, needed: 0 }) };
}

/// Marks a field that records contain from feature level `LEVEL` on. The default of the field's type must
/// mean "not given".
#[derive(Debug)]
pub struct Since<const LEVEL: u32>;

impl<const LEVEL: u32> Since<LEVEL> {
    /// Returns true if a record of the current level lacks this value. With `skip_serializing_if`, JSON that is
    /// written at a lower level omits the field too, so digests of it stay as that level calculated them.
    pub fn is_absent<T: Default + PartialEq>(value: &T) -> bool {
        NOW.get().level < LEVEL && *value == T::default()
    }

    pub fn serialize<T, S>(value: &T, serializer: S) -> Result<S::Ok, S::Error>
    where
        T: Serialize + Default + PartialEq,
        S: Serializer,
    {
        if NOW.get().level >= LEVEL {
            return value.serialize(serializer);
        }
        if *value != T::default() {
            require(LEVEL);
        }
        // A unit takes no bytes in bincode, the only encoding that is written at a specific level.
        serializer.serialize_unit()
    }

    pub fn deserialize<'de, T, D>(deserializer: D) -> Result<T, D::Error>
    where
        T: Deserialize<'de> + Default,
        D: Deserializer<'de>,
    {
        if NOW.get().level >= LEVEL { T::deserialize(deserializer) } else { Ok(T::default()) }
    }
}

/// Reports that the value being encoded cannot be read below `level`.
pub(crate) fn require(level: u32) {
    let state = NOW.get();
    if state.level < level {
        NOW.set(CodecState { needed: state.needed.max(level), ..state });
    }
}

/// The result of encoding at a feature level.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Written<T> {
    pub value: T,
    /// If set, `value` lacks fields that require this level, and must not be used.
    pub needed: Option<u32>,
}

/// Runs `encode` using the format of the given feature level.
pub fn write_at<T>(level: u32, encode: impl FnOnce() -> T) -> Written<T> {
    let _restore = Restore::enter(level);
    let value = encode();
    let needed = NOW.get().needed;
    Written { value, needed: (needed > 0).then_some(needed) }
}

/// Runs `decode` on data written at the given feature level.
pub fn read_at<T>(level: u32, decode: impl FnOnce() -> T) -> T {
    let _restore = Restore::enter(level);
    decode()
}

/// Restores the thread's previous level when dropped. This also covers a panic during encoding, after which
/// the thread continues with other entities.
struct Restore(CodecState);

impl Restore {
    fn enter(level: u32) -> Self {
        Self(NOW.replace(CodecState { level, needed: 0 }))
    }
}

impl Drop for Restore {
    fn drop(&mut self) {
        NOW.set(self.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::panic::{AssertUnwindSafe, catch_unwind};

    #[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
    struct Inner {
        one: u32,
        #[serde(with = "Since::<5>")]
        two: Option<String>,
    }

    #[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
    struct Outer {
        first: String,
        #[serde(with = "Since::<4>")]
        second: Vec<Inner>,
        /// An unversioned field that follows a versioned one.
        last: u8,
    }

    fn value() -> Outer {
        let inner = Inner { one: 7, two: Some("two".into()) };
        Outer { first: "first".into(), second: vec![inner], last: 9 }
    }

    fn round_trip(level: u32, value: &Outer) -> (Option<u32>, Outer) {
        let written = write_at(level, || bincode::serialize(value).expect("encodable"));
        (written.needed, read_at(level, || bincode::deserialize(&written.value).expect("decodable")))
    }

    #[test]
    fn dropping_a_value_unsupported_at_a_level_is_reported() {
        let whole = value();
        assert_eq!(round_trip(5, &whole), (None, whole.clone()));
        let mut four = whole.clone();
        four.second[0].two = None;
        assert_eq!(round_trip(4, &whole), (Some(5), four.clone()));
        assert_eq!(round_trip(4, &four), (None, four.clone()));
        let three = Outer { second: Vec::new(), ..whole.clone() };
        assert_eq!(round_trip(3, &whole), (Some(4), three.clone()));
        assert_eq!(round_trip(3, &three), (None, three.clone()));

        #[derive(Serialize)]
        struct Older<'a>(&'a str, u8);
        let older = bincode::serialize(&Older("first", 9)).expect("encodable");
        assert_eq!(write_at(3, || bincode::serialize(&three).expect("encodable")).value, older);
    }

    #[test]
    fn the_encoding_level_is_restored_after_its_scope() {
        let whole = value();
        let panicked = catch_unwind(AssertUnwindSafe(|| write_at(3, || panic!("planted"))));
        assert!(panicked.is_err());
        let json =
            read_at(3, || write_at(u32::MAX, || serde_json::to_string(&whole).expect("encodable")).value);
        assert!(json.contains("\"two\":\"two\""), "{json}");
        assert_eq!(serde_json::from_str::<Outer>(&json).expect("decodable"), whole);
    }
}
