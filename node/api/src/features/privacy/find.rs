//! The search for the records of one person.

use super::{Also, records::record_proto};
use crate::{
    call::NodeRead,
    failure::{Failure, Result},
    features::cases::convert::pick,
};
use okno_domain::{
    catalogue::Catalogue,
    level,
    privacy::LINE_MAX,
    typed::{self, name_key},
    validators::expect_len,
};
use okno_proto::v1;
use okno_runtime::personal::{Content, Match};

pub(super) async fn find(
    call: NodeRead,
    message: v1::FindPersonRecordsRequest,
) -> Result<v1::FindPersonRecordsResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.enter_privacy(Also::Nobody).await?;
    expect_len("person", &message.person, LINE_MAX).map_err(Failure::Refused)?;
    let text = typed::line(&message.person);
    if name_key(&text).is_empty() {
        let english = "expected СНИЛС, ИНН, a document's number or a name";
        return Err(Failure::field("person", "ожидается СНИЛС, ИНН, номер документа или фамилия", english));
    }
    call.context.audit.note_search(call.search_hashes(&text));
    call.record_read("find person=*")?;
    let (meta, world) = (call.read_meta(), call.query.world());
    let found = call.personal(|data| data.find(&text))?;
    let records = found.records.iter().map(|one| match_proto(one, &world.catalogue)).collect();
    let caveat = if !level::allows(call.platform.level(), level::DELIVERIES) {
        pick(
            call.context.language,
            "Пока обновление программы не завершено, поиск может пропустить человека, который назван только в межведомственном запросе.",
            "Until the upgrade is complete, the search may miss somebody whom only an interagency request names.",
        )
    } else if found.records.is_empty() && text.contains(char::is_numeric) {
        pick(
            call.context.language,
            "Этого номера может не быть в сведениях о заявителе, даже если он вписан в запрос. Поищите ещё по паспорту и по имени.",
            "An applicant's details may lack this number, even if a request has it. Search by the passport and the name too.",
        )
    } else {
        ""
    };
    Ok(v1::FindPersonRecordsResponse {
        meta,
        records,
        copies: super::records::copies_proto(&found.copies, call.context.language),
        partial: found.partial,
        caveat: caveat.to_owned(),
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
