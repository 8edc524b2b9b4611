//! Renders the answer to a person's request for information.

use super::Also;
use crate::{
    call::NodeRead,
    failure::{Failure, Result},
    features::forms::sheets::operator,
    written,
};
use okno_domain::privacy;
use okno_proto::v1;
use okno_runtime::personal::{self, Content, matches_of};
use okno_templates::privacy::{Export, ExportedRecord, Fact, Section};

/// The maximum size of both forms of an export together, which a stock gRPC client can still receive.
const BYTES_MAX: usize = 3 * 1024 * 1024;

pub(super) async fn get(
    call: NodeRead,
    message: v1::GetPersonExportRequest,
) -> Result<v1::GetPersonExportResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.enter_privacy(Also::Nobody).await?;
    let (meta, world) = (call.read_meta(), call.query.world());
    let (id, request) = call.request_named(&message.request)?;
    request.expect_open().map_err(Failure::Refused)?;
    call.record_read(&format!("privacyrequest/{id}"))?;
    let records = call.personal(|data| {
        let found = matches_of(data.snapshot, &request)?;
        let cases = found.iter().filter(|one| matches!(one.record.content, Content::Case(_)));
        cases.for_each(|one| call.context.audit.note_cases(&one.record.entity.id));
        data.export(&found)
    })?;
    let export = Export {
        operator: operator(world.directory.privacy()),
        request: request.number(),
        date: written::day(Some(privacy::day_of(call.wall_ms(), &world.directory))),
        records: records.into_iter().map(printable).collect(),
    };
    let json = format!("{:#}\n", serde_json::json!(export));
    let sheet = tokio::task::block_in_place(|| export.sheet())
        .ok()
        .filter(|sheet| sheet.len() + json.len() <= BYTES_MAX);
    let sheet = sheet.ok_or_else(|| {
        Failure::field(
            "request",
            "сведений слишком много для одного ответа: разделите записи между несколькими обращениями",
            "too much data for one answer: divide the records among several requests",
        )
    })?;
    Ok(v1::GetPersonExportResponse { meta, sheet, json })
}

fn printable(
    personal::ExportedRecord { kind, title, sections, withheld }: personal::ExportedRecord,
) -> ExportedRecord {
    let fact = |personal::Fact { key, label, value }| Fact { key, label, value };
    let section = |personal::Section { key, title, facts }| Section {
        key,
        title,
        facts: facts.into_iter().map(fact).collect(),
    };
    ExportedRecord { kind, title, sections: sections.into_iter().map(section).collect(), withheld }
}
