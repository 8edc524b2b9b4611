//! What a node holds, sampled over time. With retention, the number of cases levels off, and so should the rest.

use crate::centre::Centre;
use okno_e2e::{people, rig};
use std::collections::BTreeMap;

const KEPT: &str = "cases kept";
const RECEIVED: &str = "cases received";

#[derive(Default)]
pub struct Growth(Vec<(jiff::civil::Date, BTreeMap<String, u64>)>);

impl Growth {
    pub async fn sample(&mut self, centre: &Centre, received: u64) {
        let (rows, mut counts) = (centre.rows("").await, BTreeMap::new());
        counts.insert(RECEIVED.into(), received);
        counts.insert(KEPT.into(), rows.get("row CaseByName").map_or(0, |(count, _)| *count));
        counts.insert("rows: all, kB".into(), rows.values().map(|(_, bytes)| bytes).sum::<u64>() / 1_000);
        counts.extend(rows.into_iter().map(|(kind, (count, _))| (format!("rows: {kind}"), count)));
        let parts = std::fs::read_dir(&centre.cluster.entry(1).data)
            .expect("the node's data")
            .flatten()
            .map(|entry| entry.path());
        for folder in parts.filter(|path| path.is_dir()).chain([centre.cluster.shared_target()]) {
            // The node deletes files meanwhile.
            let files = walkdir::WalkDir::new(&folder)
                .into_iter()
                .flatten()
                .filter_map(|entry| entry.metadata().ok());
            let sizes = Vec::from_iter(files.filter(|file| file.is_file()).map(|file| file.len()));
            let name = folder.file_name().unwrap_or_default().to_string_lossy();
            counts.insert(format!("files: {name}"), sizes.len() as u64);
            counts.insert(format!("files: {name}, kB"), sizes.iter().sum::<u64>() / 1_000);
        }
        let metrics = centre.metrics().await;
        for name in [
            "process_resident_memory_bytes",
            "process_open_fds",
            "process_threads",
            "okno_runtime_entities_resident",
        ] {
            let value = metrics.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok());
            counts.insert(format!("memory: {name}"), value.expect(name));
        }
        for (quota, (used, most)) in centre.probe::<BTreeMap<String, (u64, u64)>>("quotas").await {
            counts.insert(format!("quota: {quota}, of {most}"), used);
        }
        for name in [rig::CHANNEL, "mail", "sms"] {
            let channel = centre.channel(name).await;
            counts.insert(format!("quota: depth of {name}"), (channel.live + channel.dead).into());
            counts.insert(format!("quota: inbound.depth of {name}"), channel.letters.into());
        }
        self.0.push((people::today(), counts));
    }

    /// Compares the end with the middle. A count has grown if it exceeds its share of the cases kept by a tenth, or by one
    /// for every four cases received.
    pub fn print(&self) {
        let (Some((middle, before)), Some((end, after))) = (self.0.get(self.0.len() / 2), self.0.last())
        else {
            return;
        };
        println!("\n{:56}{:>12}{:>12}{:>12}", "", "peak", middle.to_string(), end.to_string());
        let cases = (after[RECEIVED] - before[RECEIVED]).max(1);
        for (name, last) in after {
            let (first, peak) = (
                before.get(name).unwrap_or(&0),
                self.0.iter().filter_map(|(_, counts)| counts.get(name)).max().unwrap_or(last),
            );
            let expected = first * after[KEPT].max(before[KEPT]) / before[KEPT].max(1);
            let has_grown =
                *last > expected.max(*first) + 2 + (first / 10).min(cases / 4) && name != RECEIVED;
            let remark = if has_grown {
                format!("  GREW by {:.1} a case", (last - first) as f64 / cases as f64)
            } else {
                String::new()
            };
            println!("{name:56}{peak:12}{first:12}{last:12}{remark}");
        }
    }
}
