//! What a visitor asks about a case: where the papers are, and who owes what.

use super::{documents, fee, papers::place};
use crate::{prelude::*, screens::reception::service::text};
use okno_client::v1::{CaseState, FeeStatus, PaperHolder};
use std::collections::BTreeMap;

/// The number of one holder's papers that are named. The others are counted.
const NAMED_MAX: usize = 3;

pub fn section(l: Language, case: &v1::Case, offices: &[v1::Office]) -> Html {
    let (owed, location) =
        (case.obligations.clone().unwrap_or_default(), case.location.clone().unwrap_or_default());
    let office =
        |code: &String| offices.iter().find(|one| one.code == *code).map_or(code, |one| &one.name).clone();
    let mut held = BTreeMap::<PaperHolder, Vec<&str>>::new();
    for paper in &owed.papers {
        held.entry(paper.holder()).or_default().push(&paper.name);
    }
    let (missing, is_open) = (documents::missing(l, case), documents::accepts_documents(case.state()));
    let debts = html! {
        @if !missing.is_empty() { p.note role="status" {
            (l.t("Не хватает документов: ", "Documents are missing: ")) (missing.join("; "))
            @if !owed.documents_due.is_empty() { ". " (l.t("Донести до ", "To bring by ")) strong { (time::day(&owed.documents_due)) } }
        } }
        @if let Some(ground) = &owed.suspension_ground { p.note { (l.t("Дело приостановлено: ", "The case is suspended: ")) (text(l, Some(ground))) } }
        @if !owed.needed.is_empty() { p { (l.t("Чтобы возобновить дело: ", "To resume the case: ")) (owed.needed) } }
        @if owed.unpaid_kopecks > 0 && is_open { p { (l.t("Заявителю осталось заплатить ", "The applicant has yet to pay ")) strong { (labels::roubles(owed.unpaid_kopecks)) } } }
        @if owed.refundable_kopecks > 0 { p { (l.t("Плательщик может вернуть ", "The payer can reclaim ")) strong { (labels::roubles(owed.refundable_kopecks)) } } }
        @if owed.copies_left > 0 { p { (l.t("МФЦ ещё не выдал экземпляров: ", "Copies that the centre has yet to hand out: ")) (owed.copies_left) } }
        @if owed.papers.iter().any(|one| one.due) { p.note { a href="#papers" { (l.t("Есть документы, которые нужно вернуть или дослать", "Some papers must be returned or sent")) } } }
        @if case.state() == CaseState::AtAuthority { p { (l.t("По делу ожидается решение.", "The case awaits its decision.")) } }
        @if owed.recalled { p { (l.t("Ведомство должно вернуть документы.", "The authority must send papers back.")) } }
        @if owed.correcting { p { (l.t("Ведомство должно исправить результат.", "The authority must correct the result.")) } }
        @if let Some(fee) = &case.fee { p {
            (l.t("Пошлина: ", "Fee: ")) @if fee.status() != FeeStatus::Unassessed { (labels::roubles(fee.kopecks)) " " }
            (fee::status(l, fee, owed.unpaid_kopecks))
        } }
    };
    html! {
        section #summary.panel {
            h2 { (l.t("Где документы", "Where the papers are")) }
            @if !location.in_transit_to.is_empty() { p { (l.t("Дело в пути, его ждёт ", "The case is on its way to ")) (office(&location.in_transit_to)) } }
            @for (holder, names) in &held { p {
                (Tag::Plain.of(place(l, *holder))) " " (names[..names.len().min(NAMED_MAX)].join("; "))
                @if names.len() > NAMED_MAX { " " a href="#papers" { (l.t("и ещё ", "and ")) (names.len() - NAMED_MAX) (l.t("", " more")) } }
                @if *holder == PaperHolder::Centre && location.in_transit_to.is_empty() { " " small { (office(case.location.as_ref().map_or(&case.office, |own| &own.holding_office))) } }
            } }
            @if !case.old_number.is_empty() { p { (l.t("Дело перенесено без описи документов. Оригиналы сверяйте по бумажной описи.", "The case was imported without its list of documents. Check the originals against the paper list.")) } }
            @else if held.is_empty() { p { (l.t("Оригиналов для возврата и результата в деле не записано.", "The case records no original to return, and no result.")) } }
            @if location.issuing_office != location.holding_office { p { (l.t("Место выдачи: ", "To be collected in: ")) (office(&location.issuing_office)) } }
            h2 { (l.t("Кто что должен", "Who owes what")) }
            @if crate::ui::is_blank(&debts) { p { (l.t("Недостающих документов и платежей не записано.", "No missing document or payment is recorded.")) } } @else { (debts) }
        }
    }
}
