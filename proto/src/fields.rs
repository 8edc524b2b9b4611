//! Reads and writes the fields of applicants and services by their paths, so that a table of fields can drive a form.
//!
//! A path such as `documents.0.name.ru` omits the name of a oneof and of its variant. Every value is a text: an enum is
//! its number, and a whole list of scalars reads as one item on each line.

use crate::v1;

pub trait Fields {
    /// Returns the value at `path`, or `None` if it is unset or does not exist. A message gives an empty text.
    fn field(&self, path: &str) -> Option<String>;

    /// Sets the value at `path`, and creates the messages above it. The index after a list's end adds an item. Returns
    /// false if there is no such field, or the text does not fit its type.
    fn set_field(&mut self, path: &str, text: &str) -> bool;
}

fn split(path: &str) -> (&str, &str) {
    path.split_once('.').unwrap_or((path, ""))
}

macro_rules! scalars {
    ($($Type:ty)+) => {$(
        impl Fields for $Type {
            fn field(&self, path: &str) -> Option<String> {
                path.is_empty().then(|| self.to_string())
            }

            fn set_field(&mut self, path: &str, text: &str) -> bool {
                path.is_empty() && text.parse().map(|value| *self = value).is_ok()
            }
        }
    )+};
}
scalars!(String bool i32 u32 u64);

impl<T: Fields + Default> Fields for Option<T> {
    fn field(&self, path: &str) -> Option<String> {
        self.as_ref()?.field(path)
    }

    fn set_field(&mut self, path: &str, text: &str) -> bool {
        self.get_or_insert_default().set_field(path, text)
    }
}

impl<T: Fields> Fields for Box<T> {
    fn field(&self, path: &str) -> Option<String> {
        T::field(self, path)
    }

    fn set_field(&mut self, path: &str, text: &str) -> bool {
        T::set_field(self, path, text)
    }
}

impl<T: Fields + Default> Fields for Vec<T> {
    fn field(&self, path: &str) -> Option<String> {
        match split(path) {
            ("", _) => Some(self.iter().filter_map(|item| item.field("")).collect::<Vec<_>>().join("\n")),
            (index, rest) => self.get(index.parse::<usize>().ok()?)?.field(rest),
        }
    }

    fn set_field(&mut self, path: &str, text: &str) -> bool {
        let (index, rest) = split(path);
        let Some(index) = index.parse::<usize>().ok().filter(|index| *index <= self.len()) else {
            return false;
        };
        self.resize_with(self.len().max(index + 1), T::default);
        self[index].set_field(rest, text)
    }
}

include!(concat!(env!("OUT_DIR"), "/fields.rs"));
