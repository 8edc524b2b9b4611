//! Lists erased records, and renders their act of destruction and log extract (Roskomnadzor's order 179).

use super::{Also, records::record_proto};
use crate::{
    backend::Backend,
    call::NodeRead,
    failure::{Failure, Result},
    features::forms::sheets::operator,
    wire::date_opt,
    written,
};
use okno_domain::{
    directory::Directory,
    entity::Principal,
    erasure::{Ground, Tombstone},
    privacy,
    time::{MINUTE_MS, local_hour_ms, plus_days},
};
use okno_proto::v1;
use okno_runtime::{
    Snapshot,
    erasure::ErasedRecord,
    personal::{Content, Record},
};
use okno_storage::error::StorageError;
use okno_templates::privacy::{Destroyed, Destruction};
use std::{collections::BTreeSet, ops::Range};

const PAGE: (u32, u32) = (100, 1_000);
/// The size of the reasons at which a page ends early, so that its sheets stay within their limit.
const REASON_BYTES_MAX: usize = 64 * 1024;
/// The records that were erased with a case share its act, and are looked for this long before and after it.
const TOGETHER_MS: i64 = MINUTE_MS;
const SCAN_PAGE: usize = 256;

fn record_of(erased: ErasedRecord) -> Record {
    Record { entity: erased.entity, content: Content::Erased(Box::new(erased.tombstone)) }
}

/// Returns a page of the records erased within `period`, and the index after which the next page starts.
fn of_period(
    snapshot: &Snapshot,
    period: &Range<i64>,
    after: Option<u64>,
    size: usize,
) -> Result<(Vec<Record>, Option<u64>), StorageError> {
    let after = after.map_or_else(|| snapshot.erasures_from(period.start), Ok)?;
    let (mut found, mut last, mut bytes) = (Vec::new(), after, 0);
    for one in snapshot
        .erased_records(after, size + 1)?
        .into_iter()
        .take_while(|one| one.tombstone.at_ms < period.end)
    {
        if found.len() == size || bytes > REASON_BYTES_MAX {
            return Ok((found, Some(last)));
        }
        (last, bytes) = (one.index, bytes + one.tombstone.reason.len());
        found.push(record_of(one));
    }
    Ok((found, None))
}

/// Returns those of `records` that are erased, followed by the records that were erased with them.
fn with_related(snapshot: &Snapshot, mut records: Vec<Record>) -> Result<Vec<Record>, StorageError> {
    records.retain(|record| record.tombstone().is_some());
    let shared = records.iter().filter_map(Record::tombstone).filter(|tombstone| !tombstone.act.is_empty());
    let (times, acts): (BTreeSet<_>, BTreeSet<_>) = shared.map(|one| (one.at_ms, one.act.clone())).unzip();
    let mut scanned_ms = i64::MIN;
    for at_ms in times {
        let (period, mut after) = (scanned_ms.max(at_ms - TOGETHER_MS)..at_ms + TOGETHER_MS, None);
        scanned_ms = period.end;
        loop {
            let (page, next) = of_period(snapshot, &period, after, SCAN_PAGE)?;
            for one in
                page.into_iter().filter(|one| one.tombstone().is_some_and(|own| acts.contains(&own.act)))
            {
                if records.iter().all(|known| known.entity != one.entity) {
                    records.push(one);
                }
            }
            after = next;
            if after.is_none() {
                break;
            }
        }
    }
    Ok(records)
}

fn destroyer(by: &Principal, directory: &Directory) -> String {
    match by.kind.as_str() {
        "node" => "Система, автоматически".to_owned(),
        "operator" => {
            format!(
                "{}, специалист по безопасности",
                directory.person(&by.id).map_or(&by.id, |person| &person.name)
            )
        }
        _ => format!("Инженер эксплуатации, сертификат {}/{}", by.kind, by.id),
    }
}

fn reason(tombstone: &Tombstone) -> String {
    let ground = match tombstone.ground {
        Ground::Term => "Истёк срок хранения",
        Ground::Request => "По требованию",
        Ground::Restore => "Повторно после восстановления",
    };
    if tombstone.reason.is_empty() { ground.to_owned() } else { format!("{ground}: {}", tombstone.reason) }
}

impl Backend {
    fn destruction(&self, records: &[Record]) -> Destruction {
        let world = self.query.world();
        let directory = &world.directory;
        let erased = || records.iter().filter_map(|record| Some((record, record.tombstone()?)));
        let categories: BTreeSet<_> =
            erased().flat_map(|(_, one)| one.record.categories.iter().copied()).collect();
        let office = directory.offices().next().map_or("", |office| &office.code);
        let row = |(record, tombstone): (&Record, &Tombstone)| {
            let own =
                (1..).zip(&categories).filter(|(_, category)| tombstone.record.categories.contains(category));
            Destroyed {
                record: record.title(),
                categories: own
                    .map(|(number, _): (u32, _)| number.to_string())
                    .collect::<Vec<_>>()
                    .join(", "),
                reason: reason(tombstone),
                at: written::moment(directory, office, tombstone.at_ms),
                by: destroyer(&tombstone.by, directory),
            }
        };
        let people =
            erased().filter(|(_, one)| one.by.kind != "node").map(|(_, one)| destroyer(&one.by, directory));
        Destruction {
            operator: operator(directory.privacy()),
            date: written::day(Some(privacy::day_of(self.wall_ms(), directory))),
            categories: categories.iter().map(|category| category.text_ru().to_owned()).collect(),
            destroyers: people.collect::<BTreeSet<_>>().into_iter().collect(),
            records: erased().map(row).collect(),
        }
    }
}

pub(super) async fn list(
    call: NodeRead,
    message: v1::ListErasuresRequest,
) -> Result<v1::ListErasuresResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.enter_privacy(Also::Auditors).await?;
    let (meta, world) = (call.read_meta(), call.query.world());
    let (from, to) = (date_opt("from", &message.from)?, date_opt("to", &message.to)?);
    if from.zip(to).is_some_and(|(from, to)| to < from) {
        return Err(Failure::field("to", "конец периода раньше начала", "the period ends before it begins"));
    }
    let midnight = |day| local_hour_ms(day, 0, privacy::utc_offset(&world.directory));
    let period = from.map_or(i64::MIN, midnight)..to.map_or(i64::MAX, |to| midnight(plus_days(to, 1)));
    let filter = format!("{period:?}");
    let page = call.page(message.page_size, PAGE, filter.as_bytes(), &message.page_token)?;
    let after = page.after.map(|bytes| bytes.try_into().map(u64::from_be_bytes)).transpose();
    let after = after.map_err(|_| Failure::page_token_stale())?;
    let named = if !message.record.trim().is_empty() {
        Some(vec![call.record_named(&message.record)?.entity])
    } else if !message.request.trim().is_empty() {
        Some(
            call.request_named(&message.request)?.1.subjects().iter().map(|one| one.record.clone()).collect(),
        )
    } else {
        None
    };
    let (records, next) = call.blocking_read(|| {
        let snapshot = call.query.snapshot()?;
        match named {
            Some(named) => Ok((with_related(&snapshot, Record::load_all(&snapshot, named)?)?, None)),
            None => of_period(&snapshot, &period, after, page.size),
        }
    })?;
    let mut response = v1::ListErasuresResponse {
        meta,
        records: records.iter().map(|record| record_proto(record, &world.catalogue)).collect(),
        next_page_token: next
            .map(|next| call.next_page(filter.as_bytes(), &next.to_be_bytes()))
            .unwrap_or_default(),
        ..Default::default()
    };
    if message.sheets && !records.is_empty() {
        let destruction = call.destruction(&records);
        let sheets = tokio::task::block_in_place(|| Ok((destruction.act()?, destruction.log_extract()?)));
        (response.act, response.log_extract) =
            sheets.map_err(|error: okno_templates::Error| Failure::Internal { detail: error.en })?;
    }
    Ok(response)
}
