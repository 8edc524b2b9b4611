//! The exported table has every open case, and nobody whose cases are all blocked or erased.

use super::markers;
use crate::{centre::Centre, walk::Walk};
use okno_client::v1::{self, CaseState};
use okno_e2e::members::oknoctl;

impl Walk {
    pub async fn export_cases(&mut self, centre: &mut Centre) {
        let file = centre.cluster.scratch().join("cases.csv");
        oknoctl(&centre.cluster, &["export", "cases", &file.display().to_string()]).await.done();
        let mut table = std::fs::read_to_string(&file).expect("the exported table");
        std::fs::remove_file(file).expect("the test's own file");
        if let Some(plant) = centre.planted {
            plant.corrupt_export(&mut table);
        }
        let unblocked = Vec::from_iter(self.cases.iter().filter(|case| !case.blocked).cloned());
        let is_open = |case: &&v1::Case| {
            use CaseState::{Archived, Draft, Issued, Unclaimed, Unspecified, Withdrawn};
            ![Unspecified, Draft, Issued, Withdrawn, Unclaimed, Archived].contains(&case.state())
        };
        for case in unblocked.iter().filter(is_open) {
            *centre.coverage.comparisons.entry("exported cases").or_default() += 1;
            if !table.contains(&case.number) {
                self.fail("the export misses an open case");
            }
        }
        let exported = &markers::people_in(&table) & &self.markers.people;
        if exported.iter().any(|person| unblocked.iter().all(|case| !markers::parties(case).contains(person)))
        {
            self.fail("the export has somebody who is blocked, erased or no party");
        }
    }
}
