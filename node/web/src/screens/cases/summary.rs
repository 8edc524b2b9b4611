//! What a visitor asks about a case: where the papers are, and who owes what.

use super::{catalogue::Catalogue, fee, papers::place, tasks};
use crate::{prelude::*, screens::reception::service::text};
use okno_client::v1::{FeeStatus, PaperHolder};
use std::collections::BTreeMap;

/// The number of one holder's papers that are named. The others are counted.
const NAMED_MAX: usize = 3;

/// Renders the papers' places and the open tasks, apart from `next`, which stands beside its button.
pub fn section(
    l: Language,
    case: &v1::Case,
    catalogue: &Catalogue,
    next: Option<&v1::CaseTask>,
    offices: &[v1::Office],
    today: &str,
) -> Html {
    let (owed, location) =
        (case.obligations.clone().unwrap_or_default(), case.location.clone().unwrap_or_default());
    let office =
        |code: &String| offices.iter().find(|one| one.code == *code).map_or(code, |one| &one.name).clone();
    let mut held = BTreeMap::<PaperHolder, Vec<&str>>::new();
    for paper in &owed.papers {
        held.entry(paper.holder()).or_default().push(catalogue.paper(paper));
    }
    let others = tasks::of(case).iter().filter(|task| next != Some(*task));
    // Nobody owes the fee of a case that has ended without it.
    let fee = case.fee.as_ref().filter(|fee| fee.status() != FeeStatus::Due || owed.unpaid_kopecks > 0);
    let debts = html! {
        @if let Some(ground) = &owed.suspension_ground { p.note { (l.t("Дело приостановлено: ", "The case is suspended: ")) (text(l, Some(ground))) } }
        @for task in others { p.note[tasks::is_trouble(task)] data-task=(task.kind().as_str_name()) { (tasks::line(l, task, today)) } }
        @if owed.copies_left > 0 { p { (l.t("МФЦ ещё не выдал экземпляров: ", "Copies that the centre has yet to hand out: ")) (owed.copies_left) } }
        @if let Some(fee) = fee { p {
            (l.t("Пошлина: ", "Fee: ")) @if fee.status() != FeeStatus::Unassessed { (labels::roubles(l, fee.kopecks)) " " }
            (fee::status(l, fee, owed.unpaid_kopecks))
        } }
    };
    html! {
        div #summary { section {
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
        } section {
            h2 { (l.t("Кто что должен", "Who owes what")) }
            @if crate::ui::is_blank(&debts) { p { (l.t("Других задач нет.", "There are no other tasks.")) } } @else { (debts) }
        } }
    }
}
