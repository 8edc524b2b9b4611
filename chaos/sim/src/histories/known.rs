//! The faults that the product is known to have, as `tests/known-faults.toml` lists them.

use super::Violation;
use serde::Deserialize;

#[derive(Debug, Clone, Deserialize)]
pub struct KnownFault {
    pub finding: String,
    /// A part of the violation's message.
    pub says: String,
    pub script: String,
}

impl KnownFault {
    /// Returns the entries of a list that the histories have found. Those of other finders may have other keys.
    pub fn read(list: &str) -> Result<Vec<Self>, toml::de::Error> {
        #[derive(Deserialize)]
        struct List {
            #[serde(default)]
            fault: Vec<toml::Value>,
        }
        let mut all = toml::from_str::<List>(list)?.fault;
        all.retain(|one| one.get("found_by").and_then(toml::Value::as_str) == Some("histories"));
        all.into_iter().map(toml::Value::try_into).collect()
    }
}

impl Violation {
    /// Returns the known fault that explains this violation.
    pub fn among<'a>(&self, known: &'a [KnownFault]) -> Option<&'a KnownFault> {
        let message = self.to_string();
        known.iter().find(|fault| message.contains(&fault.says))
    }
}
