//! Moves the parties, documents and scans of an annulled case into a reception of the right service. `MoveCase` moves its money.

use super::{documents, draft::Reception, parties, people, scans::Scans, service, visits};
use crate::{
    prelude::*,
    screens::scans::case::{self, RESULT},
};
use okno_application::documents::APPLICATIONS;
use std::collections::BTreeMap;

/// The draft's field with the id of the annulled case, until a service is chosen.
const FROM: &str = "moved_from";
/// The field that has this id afterwards.
pub const COPIED_FROM: &str = "copied_from";

/// Fails for a blocked case, because the new case would pass on its data without the block.
pub fn expect_unblocked(reception: &Reception, case: &v1::Case) -> PageResult<()> {
    let text = reception.l.t(
        "Данные прежнего дела заблокированы по обращению человека. Перенести их можно только после снятия блокировки. Если перенос уже начат, отложите или сотрите его.",
        "The earlier case's data is blocked at a person's request. It can be moved only after the block is lifted. Park or discard a move that has begun.",
    );
    if case.blocked { Err(PageError::new(reception.l, text)) } else { Ok(()) }
}

/// Fails if the reception continues a case that has been blocked or erased since the move began.
pub async fn check_source(reception: &Reception) -> PageResult<()> {
    match reception.fields.get(COPIED_FROM) {
        "" => Ok(()),
        id => expect_unblocked(reception, &visits::case(&reception.signed, id).await?),
    }
}

/// Returns true if the reception has scans of the annulled case, although one of that case's people is not among the `applicants`.
pub async fn has_scans_of_stranger(reception: &Reception, applicants: &[v1::Applicant]) -> PageResult<bool> {
    let id = reception.fields.get(COPIED_FROM);
    if id.is_empty() {
        return Ok(false);
    }
    let (before, now) =
        (members(&visits::case(&reception.signed, id).await?.applicants), members(applicants));
    if before.iter().all(|old| now.iter().any(|new| is_same_member(old, new))) {
        return Ok(false);
    }
    Ok(Scans::of(reception).await?.shares_file_with(&case::of(&reception.signed, id).await?))
}

/// Returns the fields of each applicant and each representative.
fn members(applicants: &[v1::Applicant]) -> Vec<Fields> {
    let all = applicants.iter().map(people::write).flat_map(|all| [all.within(people::REPRESENTATIVE), all]);
    all.filter(|one| !people::name(one).is_empty()).collect()
}

/// Returns true if the name or a number is the same, as it is after a corrected slip of the pen.
fn is_same_member(old: &Fields, new: &Fields) -> bool {
    visits::is_same(&people::name(old), &people::name(new))
        || visits::NUMBERS.iter().any(|name| old.has(name) && visits::is_same(old.get(name), new.get(name)))
}

/// Returns the fields that begin the new reception.
pub fn begin(case: &v1::Case) -> Fields {
    let mut fields =
        Fields::from_iter([(FROM, &*case.case_id), ("parties", &case.applicants.len().to_string())]);
    for (n, party) in case.applicants.iter().enumerate() {
        fields.merge(people::write(party).under(&parties::prefix(n)));
    }

    fields
}

/// Copies the annulled case's scans, and returns the rows of its documents in the list of `chosen`. The old application stays
/// behind, because a new one is signed.
pub async fn documents(reception: &Reception, chosen: &v1::Service) -> PageResult<Fields> {
    let (id, mut fields) = (reception.fields.get(FROM), Fields::default());
    if id.is_empty() {
        return Ok(fields);
    }
    let (old, scanned) =
        tokio::try_join!(visits::case(&reception.signed, id), case::of(&reception.signed, id))?;
    expect_unblocked(reception, &old)?;
    let (listed, _) = service::with_form(&reception.signed, &old.service, Some(old.edition)).await?;
    let (mut scans, old_parties) =
        (BTreeMap::new(), Vec::from_iter(old.applicants.iter().map(people::write)));
    // A paper that nobody gets back would become an original to return, if the new service does not list its kind.
    let is_copied = |kind: &str| {
        kind != RESULT
            && !APPLICATIONS.contains(&kind)
            && (!okno_application::documents::KEPT.contains(&kind)
                || chosen.documents.iter().any(|one| one.code == kind))
    };
    for (n, document) in old.documents.iter().filter(|one| is_copied(&one.kind)).enumerate() {
        let own = format!("doc.{}.", document.kind);
        let is_listed =
            chosen.documents.iter().any(|kind| kind.code == document.kind) && fields.within(&own).is_empty();
        let row = if is_listed { own } else { format!("own.{n}.") };
        let kind = listed.documents.iter().find(|kind| kind.code == document.kind);
        let name = kind.map_or(&*document.note, |kind| service::document(reception.l, kind));
        fields.merge(
            documents::row_of(document, if name.is_empty() { &document.kind } else { name }).under(&row),
        );
        // The row then follows a correction or a replacement of the party whose document it cites.
        fields.put(&format!("{row}cited"), &documents::cited(&document.kind, &old_parties));
        scans.extend(
            scanned
                .iter()
                .find(|scan| scan.document == document.number && !scan.files.is_empty())
                .map(|scan| (row, scan.clone())),
        );
    }
    Scans::replace(reception, scans).await?;
    fields.set("documents_of", chosen.code.as_str());
    fields.set(FROM, "");
    fields.set(COPIED_FROM, id);
    Ok(fields)
}
