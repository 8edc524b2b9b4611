//! Shows what a target can restore, alike in every command.

use crate::cli::{
    Failure,
    output::{table, timestamp},
};
use okno_client::v1::Restorable;
use okno_ops::backup::{
    BackupError, NoObserver,
    coverage::{Fault, Live},
    inventory::Inventory,
    now_ms,
    target::Folder,
};
use serde_json::{Value, json};

/// A folder's inventory with its faults.
pub struct Surveyed {
    pub found: Inventory,
    faults: Vec<Fault>,
}

impl Surveyed {
    pub fn of(folder: &Folder) -> Result<Self, BackupError> {
        let found = Inventory::listed(folder, &NoObserver)?;
        Ok(Self { faults: found.faults(&Live { now_ms: now_ms(), ..Live::default() }), found })
    }

    fn texts(&self) -> Vec<String> {
        self.faults.iter().map(|fault| fault.text.clone()).collect()
    }

    pub fn text(&self) -> String {
        text(&self.found.messages(""), &self.texts())
    }

    /// Adds `restorable`, `evidence` and `faults` to a command's JSON object.
    pub fn add_to(&self, mut object: Value) -> String {
        let range = |one| json!({"keys": self.found.keys_of(&one), "generation": one.generation, "from": one.from, "to": one.to});
        object["restorable"] = self.found.ranges().into_iter().map(range).collect();
        (object["evidence"], object["faults"]) = (json!(self.found.evidence()), json!(self.texts()));
        object.to_string()
    }

    /// Fails if a default restore would fail or lose something.
    pub fn expect_sound(&self) -> Result<(), Failure> {
        self.found.objection().map_or(Ok(()), |text| Err(Failure::Broken(text)))
    }
}

pub fn text(ranges: &[Restorable], faults: &[String]) -> String {
    let moment = |time: Option<&prost_types::Timestamp>, index: u64| match time {
        Some(time) => {
            format!("{} (entry {index})", timestamp(Some(&prost_types::Timestamp { nanos: 0, ..*time })))
        }
        None => format!("entry {index}"),
    };
    let row = |one: &Restorable| {
        let keys = if one.keys.is_empty() { "none".to_owned() } else { one.keys.join(" and ") };
        [moment(one.from.as_ref(), one.from_index), moment(one.to.as_ref(), one.to_index), keys]
    };
    let shown = ranges.last().map_or("NOTHING can be restored".to_owned(), |last| {
        format!(
            "{}\nevidence: {}",
            table(["RESTORABLE FROM", "TO", "KEYS NEEDED"], ranges.iter().map(row)),
            last.evidence
        )
    });
    faults.iter().fold(shown, |text, fault| format!("{text}\nPROBLEM: {fault}"))
}
