//! The handlers that move and list a case's papers, and their descriptions.

use super::{convert::summary, obligations::with_papers};
use crate::{
    call::{NodeRead, NodeWrite},
    event_text::{EventText, event_text},
    failure::{Failure, Language, Result},
    lookup::case_ref,
    wire::term_from,
};
use okno_domain::{
    case::ledger::claims::Standing,
    case::{
        Case,
        ledger::{
            Command, Entry, List, Topic,
            custody::{Cause, Holder, Item},
        },
        todo::Closable,
    },
    catalogue::Dated,
    typed,
};
use okno_proto::v1::{self, PaperHolder};
use okno_runtime::CaseFilter;

const PAGE: (u32, u32) = (50, 50);
/// The names of a decision's paper that the case does not list as a document.
pub(super) const RESULT: &str = "Результат услуги";
pub(super) const REFUSAL: &str = "Уведомление об отказе";
/// The holders that a clerk may name.
const HOLDERS: [(PaperHolder, Holder); 5] = [
    (PaperHolder::Centre, Holder::Centre),
    (PaperHolder::Authority, Holder::Authority),
    (PaperHolder::Kept, Holder::Kept),
    (PaperHolder::Recipient, Holder::Recipient),
    (PaperHolder::Lost, Holder::Lost),
];

pub(crate) fn name(case: &Case, item: Item, catalogue: Dated<'_>) -> String {
    match case.document_of(item) {
        Some(document) => case.document_name(document, catalogue),
        None if case.complex_status() == okno_domain::case::complex::Status::Refused => REFUSAL.to_owned(),
        None => RESULT.to_owned(),
    }
}

pub(super) fn papers(case: &Case, catalogue: Dated<'_>) -> Vec<v1::Paper> {
    let paper = |(item, holder): (Item, Holder)| {
        let known =
            HOLDERS.iter().find(|(_, own)| *own == holder).map_or(PaperHolder::Unknown, |(wire, _)| *wire);
        let (holder, held_by) = match holder {
            Holder::Case(id) => (PaperHolder::Case, id),
            Holder::Centre if case.in_transit_to().is_some() => (PaperHolder::Courier, String::new()),
            _ => (known, String::new()),
        };
        v1::Paper {
            document: case.document_of(item).map_or(0, |one| one.number),
            name: name(case, item, catalogue),
            holder: holder.into(),
            held_by,
            due: case.is_owed(item) || case.must_follow(item),
        }
    };
    case.papers().map(paper).collect()
}

/// Says in Russian and English what a move to this holder is.
pub(crate) const fn direction(to: &Holder) -> (&'static str, &'static str) {
    match to {
        Holder::Centre => ("Поступило в МФЦ", "received by the centre"),
        Holder::Authority => ("Передано в ведомство", "sent to the authority"),
        Holder::Kept => ("Оставлено ведомством у себя", "kept by the authority"),
        Holder::Recipient => ("Возвращено заявителю", "returned to the applicant"),
        Holder::Case(_) => ("Учтено в другом деле", "accounted for in another case"),
        Holder::Lost | Holder::Unknown => ("Утрачено", "lost"),
    }
}

pub(crate) fn describe(entry: &Entry, language: Language) -> EventText {
    let (kind, (russian, english), text) = match entry {
        Entry::Moved(moved) if moved.cause == Cause::Clerk => {
            let items = moved.items.iter().map(|item| match item {
                Item::Result => language.t("результат", "the result").to_owned(),
                Item::Document(number) => format!("{} {number}", language.t("документ №", "document")),
            });
            (
                "papers_moved",
                direction(&moved.to),
                Vec::from_iter(items.chain((!moved.note.is_empty()).then(|| moved.note.clone()))).join("; "),
            )
        }
        Entry::Noted(note) => (
            "papers_noted",
            match note.topic {
                Topic::Recall => ("Документы запрошены из ведомства", "the papers were recalled"),
                Topic::Misprint => ("В результате нужно исправить", "the result must be corrected"),
                Topic::Needed => ("Что нужно для возобновления", "needed to resume"),
            },
            note.text.clone(),
        ),
        Entry::Judged(claim) => (
            "payment_judged",
            match claim.standing {
                Standing::Granted => ("Платёж зачтён", "the payment is granted"),
                Standing::Disputed => ("Платёж занят другим делом", "another case holds the payment"),
                Standing::Claimed | Standing::Earlier => {
                    ("Платёж отправлен на сверку", "the payment is compared again")
                }
            },
            claim.reference.clone(),
        ),
        Entry::Decided(decided) => (
            "result_named",
            ("С решением выдаются документы", "the decision leaves with the documents"),
            match &decided.documents[..] {
                [] => "—".to_owned(),
                numbers => Vec::from_iter(numbers.iter().map(u32::to_string)).join(", "),
            },
        ),
        Entry::Waived { kind, reason } => (
            "request_waived",
            ("Обязательный запрос снят", "a required request is waived"),
            format!("{kind}: {reason}"),
        ),
        Entry::TaskClosed { closed, note } => (
            "task_closed",
            match closed.task {
                Closable::Correct => ("Замечания ведомства устранены", "the returned case is corrected"),
                Closable::Ask => {
                    ("Сведения о заявителе узнать не удалось", "a party's details cannot be learnt")
                }
                Closable::SignAgain => ("Вопрос о новой подписи решён", "the new signature is settled"),
                Closable::Inform => {
                    ("Исправление после передачи учтено", "the late correction is dealt with")
                }
                Closable::Loss => {
                    ("Об утрате оригинала сообщили заявителю", "the applicant was told of the lost original")
                }
                Closable::Call => ("Заявителю позвонили", "the applicant was called"),
            },
            note.clone(),
        ),
        Entry::ScanDiscarded { document, reason } => (
            "scan_discarded",
            ("Удалён скан документа", "the scan of a document was discarded"),
            format!("№ {document}. {reason}"),
        ),
        Entry::SignedDiscarded { print, reason } => (
            "signed_discarded",
            ("Удалены сканы подписанного бланка", "the scans of a signed form were discarded"),
            format!("№ {print}. {reason}"),
        ),
        Entry::AddressLost(_) => {
            return event_text(
                "address_lost",
                language,
                "На исправленный телефон или адрес уведомления не придут".into(),
                "notices cannot reach the corrected telephone or address".into(),
                [],
            );
        }
        Entry::ChangedLate(changes) => {
            let (russian, english) = match changes.is_open {
                true => ("Сведения дела отличаются от переданных", "the data differs from what was sent"),
                false => ("Переданы исправленные сведения", "the corrected data was sent"),
            };
            return event_text("changed_late", language, russian.into(), english.into(), []);
        }
        Entry::ReturnShown(_) => {
            return event_text(
                "return_shown",
                language,
                "Причину возврата видит заявитель".into(),
                "the applicant sees the reason for the return".into(),
                [],
            );
        }
        Entry::Claims(_) => {
            return event_text(
                "payments_claimed",
                language,
                "Платежи закреплены за делом".into(),
                "the case claims its payments".into(),
                [],
            );
        }
        Entry::RequestsOutdated(_) => {
            return event_text(
                "requests_outdated",
                language,
                "Данные участника изменились: прежние письма не заменяют обязательных запросов".into(),
                "a party has changed, so earlier letters no longer replace required requests".into(),
                [],
            );
        }
        Entry::AnswersOutdated(_) => {
            return event_text(
                "answers_outdated",
                language,
                "Ответы заявления нужно проверить".into(),
                "the answers must be checked".into(),
                [],
            );
        }
        Entry::Indexed { .. } => {
            return event_text(
                "keys_listed",
                language,
                "Дело внесено в поиск по региону".into(),
                "the case is found in the whole region".into(),
                [],
            );
        }
        _ => {
            return event_text(
                "ledger_changed",
                language,
                "Обновлён учёт платежей и документов".into(),
                "the ledger changed".into(),
                [],
            );
        }
    };
    event_text(kind, language, format!("{russian}: {text}"), format!("{english}: {text}"), [])
}

pub(super) async fn move_papers(
    call: NodeWrite,
    message: v1::MovePapersRequest,
) -> Result<v1::MovePapersResponse> {
    let items = message
        .papers
        .iter()
        .map(|number| if *number == 0 { Item::Result } else { Item::Document(*number) })
        .collect();
    let command = Command::Move {
        items,
        to: HOLDERS
            .into_iter()
            .find(|(wire, _)| *wire == message.to())
            .map(|(_, holder)| holder)
            .ok_or_else(|| {
                Failure::field("to", "укажите, у кого документы", "expected the holder of the papers")
            })?,
        note: typed::line(&message.note),
        seen: message.seen_moves,
        twin: 0,
    };
    let (_, meta) = call.command_to::<Case>(case_ref(&message.case_id)?, command.into()).await?;
    Ok(v1::MovePapersResponse { meta })
}

pub(super) async fn recall(
    call: NodeWrite,
    message: v1::RecallPapersRequest,
) -> Result<v1::RecallPapersResponse> {
    let command = Command::Recall { reason: typed::line(&message.reason) };
    let (_, meta) = call.command_to::<Case>(case_ref(&message.case_id)?, command.into()).await?;
    Ok(v1::RecallPapersResponse { meta })
}

pub(super) async fn return_result(
    call: NodeWrite,
    message: v1::ReturnResultRequest,
) -> Result<v1::ReturnResultResponse> {
    let command = Command::ReturnResult {
        reason: typed::line(&message.reason),
        term: term_from("term", &message.term.unwrap_or_default())?,
    };
    let (_, meta) = call.command_to::<Case>(case_ref(&message.case_id)?, command.into()).await?;
    Ok(v1::ReturnResultResponse { meta })
}

pub(super) async fn list(
    call: NodeRead,
    message: v1::ListPaperWorkRequest,
) -> Result<v1::ListPaperWorkResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let office = call.readable_office(&message.office).await?;
    call.record_read(&format!("list papers office={office}"))?;
    let list = match (message.disputed, message.to_send) {
        (true, _) => List::Disputed,
        (false, true) => List::ToSend,
        (false, false) => List::ToReturn,
    };
    // An ended case stays on the list of its office after that has closed, so the successor reads those lists too.
    let world = call.query.world();
    let closed = world.directory.offices().filter(|one| one.details.successor == office);
    let keys =
        Vec::from_iter([&office].into_iter().chain(closed.map(|one| &one.code)).map(|code| list.key(code)));
    let filter = keys.concat();
    let page = call.page(0, PAGE, &filter, &message.page_token)?;
    let mut after = page.after.as_deref().map(super::cursor_from).transpose()?;
    let first = after.as_ref().and_then(|after| keys.iter().position(|key| after.key.starts_with(key)));
    let mut response = v1::ListPaperWorkResponse { meta: call.read_meta(), ..Default::default() };
    for key in &keys[first.unwrap_or(0)..] {
        let start = after.take();
        let found = call.blocking_read(|| {
            call.query.list_cases(&CaseFilter::Applicant(*key), start.as_ref(), page.size)
        })?;
        response.cases.extend(found.cases.iter().map(|read| v1::CaseSummary {
            obligations: with_papers(&read.value, call.dated(&world)),
            ..summary(&read.value)
        }));
        if let Some(next) = found.next {
            response.next_page_token = call.next_page(&filter, &super::cursor_bytes(&next));
            break;
        }
    }
    Ok(response)
}
