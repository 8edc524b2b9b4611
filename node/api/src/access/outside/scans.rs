//! An outsider's view of a scan, which has only the files that it may download.

use super::{Outsider, public};
use okno_proto::v1;

/// The id of a file that stands for withheld ones. No content has this hash, so its download is refused.
const NO_FILE: &str = "0000000000000000000000000000000000000000000000000000000000000000";

impl Outsider<'_> {
    /// Returns the public part of a scan without the files whose ids are `withheld`.
    pub(crate) fn scan(&self, staff: v1::Scan, withheld: &[String]) -> v1::Scan {
        let given = |file: &v1::FileRef| !withheld.contains(&file.id);
        let signature = |own: v1::ScanSignature| {
            let is_given = own.file.iter().all(given);
            is_given.then(|| public!(ScanSignature of own { file, signs, check, by, at, finding }))
        };
        let mut files = Vec::from_iter(staff.files.into_iter().filter(given));
        if self.backend.earlier.list_withheld_files && !withheld.is_empty() {
            files.push(v1::FileRef { id: NO_FILE.to_owned(), ..Default::default() });
        }
        public!(Scan of staff {
            document, revision, fixed, changed_by, changed_at;
            files: files,
            undrawn: staff.undrawn.into_iter().filter(given).collect(),
            pages: staff.pages.into_iter().filter(|page| !withheld.contains(&page.file)).collect(),
            whole: staff.whole.filter(given),
            signatures: staff.signatures.into_iter().filter_map(signature).collect(),
            certified: staff.certified.and_then(signature)
        })
    }
}
