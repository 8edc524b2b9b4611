//! Handlers that read the journal itself, one bounded range per call: checking the stored facts against it,
//! and exporting it.

use super::{facts::Journal, position, query};
use crate::{call::NodeRead, failure::Result};
use okno_cluster::api::Proposer;
use okno_domain::time::{DAY_MS, local_hour_ms};
use okno_proto::v1;
use okno_reports::{export, extract::Extractor};
use std::time::{Duration, Instant};

/// The time that one call may spend reading. It is well within a caller's deadline.
const READ_BUDGET: Duration = Duration::from_secs(2);
/// The number of facts in memory at which a check ends its page.
const FACTS_MAX: usize = 100_000;
/// The size in bytes at which a page of exported lines ends.
const BYTES_MAX: usize = 1024 * 1024;

pub async fn check(call: NodeRead, message: v1::CheckFiguresRequest) -> Result<v1::CheckFiguresResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let period = query::period(&message.from, &message.to, &call.query.world().directory)?;
    let filter = format!("{} {} {}", call.node_id, message.from, message.to).into_bytes();
    let checked = position(call.page(0, (1, 1), &filter, &message.page_token)?.after.as_deref())?;
    let view = call.node.reports.view(call.node.cluster.applied_index()).await?;
    let (reader, end) = (call.node.cluster.state(), view.index());
    let compared = call.node.reports.run(&call.caller().principal, move || {
        let journal = Journal::of(&reader)?;
        // A fact is never recorded before its day, but may be recorded long after it. So read from the
        // period's start to the journal's end.
        let after = match checked {
            Some(checked) => checked,
            None => journal.before(local_hour_ms(period.from, 0, 0) - 2 * DAY_MS)?,
        };
        let (mut extractor, mut facts, mut through) = (Extractor::new(&journal, after)?, Vec::new(), after);
        let (began, mut of_entry) = (Instant::now(), Vec::new());
        while through < end && began.elapsed() < READ_BUDGET && facts.len() < FACTS_MAX {
            let read = journal.read(
                through,
                |_| false,
                |entry| {
                    extractor.process(entry, &journal, &mut of_entry)?;
                    facts.extend(
                        of_entry.drain(..).filter(|fact| fact.index <= end && period.contains(fact.day)),
                    );
                    Ok(())
                },
            );
            through = read?.min(end);
        }
        let differences =
            view.compare(period, &(checked.map_or(0, |checked| checked + 1)..=through), &facts)?;
        Ok((through, through.saturating_sub(after), facts.len() as u64, differences))
    });
    let (through, entries, facts, differences) = compared.await?;
    if !differences.is_empty() {
        tracing::error!(days = differences.len(), "the kept figures are not those of the journal");
    }
    let differences = differences.into_iter().map(|one| v1::FiguresDifference {
        day: one.day.to_string(),
        only_kept: one.only_stored,
        only_in_journal: one.only_derived,
    });
    let next = (through < end).then(|| call.next_page(&filter, &through.to_be_bytes()));
    Ok(v1::CheckFiguresResponse {
        meta: call.read_meta_at(through),
        entries,
        facts,
        differences: differences.collect(),
        next_page_token: next.unwrap_or_default(),
    })
}

pub async fn lines(
    call: NodeRead,
    message: v1::ListJournalLinesRequest,
) -> Result<v1::ListJournalLinesResponse> {
    let after = position(call.page(0, (1, 1), &[], &message.page_token)?.after.as_deref())?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let reader = call.node.cluster.state();
    let read = call.node.reports.run(&call.caller().principal, move || {
        let (journal, began) = (Journal::of(&reader)?, Instant::now());
        let (mut through, mut lines, mut bytes) = (after.unwrap_or(0), Vec::new(), 0);
        while through < journal.0.applied_index && began.elapsed() < READ_BUDGET && bytes < BYTES_MAX {
            through = journal.read(
                through,
                |_| false,
                |entry| {
                    lines.extend(export::lines(entry).inspect(|line| bytes += line.len()));
                    Ok(())
                },
            )?;
        }
        Ok((lines, through, journal.0.applied_index))
    });
    let (lines, through, end) = read.await?;
    let next = (through < end).then(|| call.next_page(&[], &through.to_be_bytes()));
    Ok(v1::ListJournalLinesResponse {
        meta: call.read_meta_at(through),
        lines,
        next_page_token: next.unwrap_or_default(),
    })
}
