//! The stored form of a date of birth: the text of a [`BirthDate`]. A complete date has the bytes that every
//! release has written. An incomplete one needs [`level::INTAKE`].

use crate::{level, since};
use okno_application::typed::BirthDate;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error};

pub fn serialize<S: Serializer>(born: &Option<BirthDate>, serializer: S) -> Result<S::Ok, S::Error> {
    if born.is_some_and(|born| born.complete().is_none()) {
        since::require(level::INTAKE);
    }
    born.map(|born| born.to_string()).serialize(serializer)
}

pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<BirthDate>, D::Error> {
    Option::<String>::deserialize(deserializer)?
        .map(|text| text.parse().map_err(D::Error::custom))
        .transpose()
}
