//! The record that a copy ends early on purpose, because `pull --arrived-before` has set the rest of its history aside.
//!
//! A restore repeats the withdrawals of access that it finds after its moment. Such a copy has none, and without this record
//! it would look as if there had been none.

use super::{
    BackupError,
    lineage::{self, Later},
    route::Stretch,
    target::{Folder, Record},
};
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize)]
struct CutOff {
    /// The last entry that the source had.
    source_end: u64,
}

impl Record for CutOff {
    const FILE: &'static str = "cut-off.json";
}

/// Records on the copy how far its source goes, if this pull `cuts` the history or an earlier one has cut the source's.
pub(super) fn record(source: &Folder, copy: &Folder, cuts: bool) -> Result<(), BackupError> {
    let earlier = source.record::<CutOff>()?.map(|record| record.source_end);
    let own = cuts.then(|| lineage::end_of(source, lineage::generation_of(source)?)).transpose()?;
    earlier.max(own).map_or(Ok(()), |source_end| copy.put_record(&CutOff { source_end }))
}

/// Says what was set aside of a restored cluster's history, and of the later ones'.
pub(super) fn all_set_aside(own: &Stretch, later: &[Later]) -> Result<Vec<String>, BackupError> {
    let mut reasons = Vec::from_iter(set_aside(&own.folder, own.generation)?);
    for cluster in later {
        reasons.extend(set_aside(&cluster.folder, cluster.generation)?);
    }
    Ok(reasons)
}

/// Returns `None` if nothing was set aside, or if it has arrived since.
fn set_aside(folder: &Folder, generation: u64) -> Result<Option<String>, BackupError> {
    let end = lineage::end_of(folder, generation)?;
    let last = match folder.record::<CutOff>() {
        Ok(Some(CutOff { source_end })) if source_end > end => source_end.to_string(),
        Ok(_) => return Ok(None),
        Err(BackupError::Damaged { .. }) => "an unknown one".to_owned(),
        Err(error) => return Err(error),
    };
    Ok(Some(format!(
        "in cluster {}, `pull --arrived-before` has set aside the entries from {} to {last}. \
         `restore --rehearsal --until` on the full copy lists their work, and the access to withdraw again",
        folder.cluster,
        end + 1
    )))
}
