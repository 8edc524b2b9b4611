//! The search for the records of one person.

use super::{Also, records::record_proto};
use crate::{failure::Failure, middleware::CallContext, node_backend::NodeBackend};
use okno_domain::{
    catalogue::Catalogue,
    privacy::LINE_MAX,
    typed::{self, name_key},
    validators::expect_len,
};
use okno_proto::v1;
use okno_runtime::personal::{Content, Match};
use std::sync::Arc;

pub(super) async fn find(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::FindPersonRecordsRequest,
) -> Result<v1::FindPersonRecordsResponse, Failure> {
    backend.enter_privacy(&context, message.read.as_ref(), Also::Nobody).await?;
    expect_len("person", &message.person, LINE_MAX).map_err(Failure::Refused)?;
    let text = typed::line(&message.person);
    if name_key(&text).is_empty() {
        let english = "expected СНИЛС, ИНН, a document's number or a name";
        return Err(Failure::field("person", "ожидается СНИЛС, ИНН, номер документа или фамилия", english));
    }
    context.audit.note_search(backend.search_hashes(&text));
    backend.record_read(&context, "find person=*")?;
    let (meta, world) = (backend.read_meta(), backend.query.world());
    let found = backend.personal(&context, |data| data.find(&text))?;
    let records = found.records.iter().map(|one| match_proto(one, &world.catalogue)).collect();
    Ok(v1::FindPersonRecordsResponse {
        meta,
        records,
        copies: super::records::copies_proto(&found.copies, context.language),
        partial: found.partial,
    })
}

pub(super) fn match_proto(one: &Match, catalogue: &Catalogue) -> v1::PersonRecord {
    let party = &one.party;
    let mut record = record_proto(&one.record, catalogue);
    if let Content::Case(case) = &one.record.content {
        record.consent_withdrawn = case.consent_withdrawn_ms(party).is_some();
    }
    v1::PersonRecord {
        record: Some(record),
        party: party.position.into(),
        party_id: party.id,
        representative: party.representative,
        name: party.name(),
        birth_date: party.field("birth_date").to_owned(),
        doubtful: one.doubtful,
        shared: matches!(&one.record.content, Content::Case(case) if !party.is_applicant() || case.applicants().len() > 1),
    }
}
