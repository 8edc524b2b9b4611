//! Finds and describes the records that privacy calls name, and handles their legal holds.

use super::{Also, PAGE};
use crate::{
    backend::Backend,
    call::{Call, NodeRead, NodeWrite},
    case_numbers::NamedCase,
    event_text::{EventText, event_text},
    failure::{Failure, Language, Result},
    lookup::{case_ref, case_unknown},
    wire::{actor, required, timestamp},
};
use okno_domain::{
    case,
    catalogue::Catalogue,
    complaint,
    entity::{EntityRef, Kind},
    entry,
    erasure::Tombstone,
    privacy::{self, HoldChange, Restriction, Restrictions},
    refusal::{COMPLAINT_UNKNOWN, RECORD_ERASED, REGISTER_ENTRY_UNKNOWN, refuse},
    registry::AnyCommand,
    typed,
};
use okno_proto::v1;
use okno_runtime::personal::{Content, PersonalCopy, Record, scope_name};

impl Backend {
    /// Returns a typed line without the people of `records`, because it outlasts their data.
    pub(super) fn lasting_line(
        &self,
        text: &str,
        records: impl IntoIterator<Item = EntityRef>,
    ) -> Result<String> {
        let people = self.blocking_read(|| {
            let (snapshot, mut people) = (self.query.snapshot()?, Vec::new());
            for record in Record::load_all(&snapshot, records)? {
                people.extend(record.people());
                people.extend(record.linked_people(&snapshot)?);
            }
            Ok(people)
        })?;
        Ok(privacy::without_people(&typed::line(text), &people))
    }

    /// Loads the record that a person has typed or a response has named.
    pub(super) fn record_named(&self, text: &str) -> Result<Record> {
        let text = required("record", text)?.trim();
        let invalid = |russian, english| Failure::field("record", russian, english);
        let form = || {
            invalid(
                "ожидается номер дела из 11 цифр",
                "expected a case's number or id, complaint/<id> or entry/<register>/<number>",
            )
        };
        let snapshot = self.blocking_read(|| self.query.snapshot())?;
        let (found, unknown) = match text.split_once('/').unwrap_or(("case", text)) {
            ("case", case) => {
                let found = match self.named_case("record", case, |_| false)? {
                    NamedCase::Id(id) | NamedCase::Erased(id) => Some(EntityRef { kind: Kind::Case, id }),
                    NamedCase::Unknown => None,
                };
                (found, case_unknown())
            }
            ("complaint", id) => {
                let id = case_ref(id).map_err(|_| form())?.id;
                (Some(EntityRef { kind: Kind::Complaint, id }), Failure::Refused(refuse(COMPLAINT_UNKNOWN)))
            }
            ("entry", entry) => {
                let is_id = |letter: char| letter.is_ascii_alphanumeric() || "._-:/".contains(letter);
                if entry.len() > 100 || !entry.chars().all(is_id) {
                    return Err(form());
                }
                let found = match entry.split_once('/') {
                    Some((register, number)) => {
                        let number: u64 = number.parse().map_err(|_| form())?;
                        self.blocking_read(|| match snapshot.register_entry(register, number)? {
                            Some((id, _)) => Ok(Some(EntityRef { kind: Kind::Entry, id })),
                            None if register.is_empty() => Ok(None),
                            None => snapshot.erased_by_number(register, &number.to_string()),
                        })?
                    }
                    // An entry that has no number yet is named by its id.
                    None if entry.contains(':') => {
                        Some(EntityRef { kind: Kind::Entry, id: entry.to_owned() })
                    }
                    None => return Err(form()),
                };
                (found, Failure::Refused(refuse(REGISTER_ENTRY_UNKNOWN)))
            }
            _ => return Err(form()),
        };
        let Some(entity) = found else { return Err(unknown) };
        self.blocking_read(|| Record::load(&snapshot, entity))?.ok_or(unknown)
    }
}

impl Call {
    /// Returns the tombstone of an erased case, if the caller could have read that case.
    pub(crate) fn erased_case(&self, id: &str) -> Result<Option<Tombstone>> {
        let (scope, case) = (self.scope()?, EntityRef { kind: Kind::Case, id: id.to_owned() });
        let tombstone = self.query.snapshot().and_then(|snapshot| snapshot.tombstone(&case));
        Ok(tombstone
            .map_err(|error| self.storage_failure(error))?
            .filter(|one| scope.covers(&one.record.office)))
    }

    /// Returns the refusal for a case that the store lacks. It says if and when the case was erased.
    pub(crate) fn missing_case(&self, id: &str) -> Failure {
        let tombstone = match self.erased_case(id) {
            Ok(Some(tombstone)) => tombstone,
            Ok(None) => return case_unknown(),
            Err(failure) => return failure,
        };
        let on = privacy::day_of(tombstone.at_ms, &self.query.world().directory);
        let mut refusal =
            refuse(RECORD_ERASED).with("erased_on", on.to_string()).with("ground", tombstone.ground.name());
        refusal.text_ru = format!("Персональные данные этого дела уничтожены {}", on.strftime("%d.%m.%Y"));
        refusal.text_en = format!("The case's personal data was erased on {on}");
        Failure::Refused(refusal)
    }
}

pub(super) async fn put_hold(call: NodeWrite, message: v1::PutHoldRequest) -> Result<v1::PutHoldResponse> {
    call.read_barrier(None).await?;
    call.enter_privacy(Also::Nobody).await?;
    let Record { entity, content } = call.record_named(&message.record)?;
    let change = HoldChange { reason: typed::line(&message.reason), release: message.release };
    let command = match content {
        Content::Case(_) => AnyCommand::Case(case::Command::Hold(change)),
        Content::Complaint(_) => AnyCommand::Complaint(complaint::Command::Hold(change)),
        Content::Entry(_) => AnyCommand::Entry(entry::Command::Hold(change)),
        Content::Erased(_) => return Err(Failure::Refused(refuse(RECORD_ERASED))),
    };
    let (_, meta) = call.command(entity, command).await?;
    Ok(v1::PutHoldResponse { meta })
}

pub(super) async fn list_holds(
    call: NodeRead,
    message: v1::ListHoldsRequest,
) -> Result<v1::ListHoldsResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.enter_privacy(Also::Auditors).await?;
    let page = call.page(message.page_size, PAGE, &[], &message.page_token)?;
    let after =
        page.after.as_deref().map(str::from_utf8).transpose().map_err(|_| Failure::page_token_stale())?;
    let (meta, world) = (call.read_meta(), call.query.world());
    let found = call.blocking_read(|| {
        let snapshot = call.query.snapshot()?;
        Record::load_all(&snapshot, snapshot.restricted_records(after, page.size + 1)?)
    })?;
    let last = found.get(page.size - 1).filter(|_| found.len() > page.size);
    Ok(v1::ListHoldsResponse {
        meta,
        records: found.iter().take(page.size).map(|record| record_proto(record, &world.catalogue)).collect(),
        next_page_token: last
            .map(|last| call.next_page(&[], last.entity.to_string().as_bytes()))
            .unwrap_or_default(),
    })
}

/// Describes a change of restrictions for a case's history. Portals read the history too, so it gives no reason.
pub(crate) fn describe_restriction(change: &Restriction, language: Language) -> EventText {
    let (kind, russian, english) = match change {
        Restriction::Held(_) => ("hold_placed", "Дело удержано от уничтожения", "legal hold placed"),
        Restriction::Released { .. } => ("hold_released", "Удержание снято", "legal hold released"),
        Restriction::Blocked { .. } => {
            ("blocked", "Данные блокированы по обращению", "blocked on a person's request")
        }
        Restriction::Unblocked { .. } => {
            ("unblocked", "Блокирование по обращению снято", "a request's block ended")
        }
        Restriction::ConsentWithdrawn { .. } | Restriction::ConsentWithdrawnBy { .. } => {
            ("consent_withdrawn", "Согласие на обработку данных отозвано", "consent to processing withdrawn")
        }
    };
    event_text(kind, language, russian.to_owned(), english.to_owned(), [])
}

pub(super) fn record_proto(record: &Record, catalogue: &Catalogue) -> v1::PrivacyRecord {
    let ((number, office, code), restrictions) = (record.summary(), record.restrictions());
    let hold = restrictions.and_then(|own| own.hold.as_ref()).map(|hold| v1::LegalHold {
        reason: hold.reason.clone(),
        placed_at: timestamp(hold.at_ms),
        placed_by: actor(&hold.by, "", ""),
    });
    v1::PrivacyRecord {
        record: record.name(),
        kind: record.entity.kind.name().to_owned(),
        case_id: if record.entity.kind == Kind::Case { record.entity.id.clone() } else { String::new() },
        number,
        office: office.to_owned(),
        subject: scope_name(catalogue, record.entity.kind == Kind::Entry, code),
        open: record.is_open(),
        hold,
        blocked: restrictions.is_some_and(Restrictions::is_blocked),
        consent_withdrawn: restrictions.is_some_and(|own| own.last_withdrawal_ms().is_some()),
        erasure: record.tombstone().map(|tombstone| v1::Erasure {
            erased_at: timestamp(tombstone.at_ms),
            erased_by: actor(&tombstone.by, "", ""),
            ground: tombstone.ground.name().to_owned(),
            reason: tombstone.reason.clone(),
        }),
    }
}

pub(super) fn copies_proto(copies: &[PersonalCopy], language: Language) -> Vec<v1::PersonalCopy> {
    let convert = |copy: &PersonalCopy| v1::PersonalCopy {
        kind: copy.kind().to_owned(),
        office: copy.office.clone(),
        text: copy.title(language == Language::Russian),
        kept: copy.kept.is_some(),
    };
    copies.iter().take(privacy::request::RECORDS_MAX).map(convert).collect()
}
