//! The table of cases that lists and searches display.

use super::{assign, is_finished};
use crate::{
    prelude::*,
    screens::{
        cases::{list::due, tasks},
        names::{Names, named},
    },
};

pub struct CaseTable<'a> {
    pub l: Language,
    pub services: &'a Names,
    pub people: &'a Names,
    /// The offices that the list covers. With several, each row names its own.
    pub offices: &'a [v1::Office],
    /// True if unfinished cases get a checkbox for assignment.
    pub selectable: bool,
}

/// Returns a case's number as printed, or the word for a case that has none.
pub fn title(l: Language, number: &str) -> Html {
    html! { @if number.is_empty() { (l.t("черновик", "draft")) } @else { (labels::number(number)) } }
}

impl CaseTable<'_> {
    pub fn render(&self, cases: &[v1::CaseSummary]) -> Html {
        let l = self.l;
        html! { @if !cases.is_empty() {
            table.cases.work {
                thead { tr {
                    @if self.selectable { th { span.unseen { (l.t("Выбор", "Selection")) } } }
                    th { (l.t("Дело", "Case")) } th { (l.t("Заявитель", "Applicant")) } th { (l.t("Услуга", "Service")) }
                    th { (l.t("Состояние", "State")) } th { (l.t("Ведёт", "Officer")) } th { (l.t("Срок", "Due")) }
                } }
                tbody { @for case in cases { (self.row(case)) } }
            }
        } }
    }

    fn row(&self, case: &v1::CaseSummary) -> Html {
        let l = self.l;
        let office = self.offices.iter().find(|office| office.code == case.office);
        let offset = office.or(self.offices.first()).map_or(0, |office| office.utc_offset_minutes);
        let today = time::today(offset).to_string();
        let (transfer_late, transfer_today) = (case.transfer_due < today, case.transfer_due == today);
        html! { tr {
            @if self.selectable { td { @if !is_finished(case.state()) {
                input type="checkbox" name="case" value=(assign::selection(case))
                    aria-label=(format!("{} {} {}", l.t("Отметить дело", "Select case"), case.number, case.applicant));
            } } }
            th scope="row" {
                a href=(format!("/cases/{}", case.case_id)) { (title(l, &case.number)) }
                @if !case.old_number.is_empty() { small { (l.t("прежний № ", "formerly no. ")) (case.old_number) } }
                small.date {
                    @if case.opened_on.is_empty() { (time::moment(case.opened_at.as_ref(), offset)) }
                    @else { (time::day(&case.opened_on)) }
                }
            }
            td {
                (case.applicant)
                @if !case.matched_party.is_empty() { small.matched { (l.t("найдено: ", "matched: ")) strong { (case.matched_party) } } }
                @let owed = case.obligations.clone().unwrap_or_default();
                @let missing = labels::missing(l, &owed).join("; ");
                div.owed {
                    @if !case.object.is_empty() { small { (case.object) } " " }
                    @if !owed.documents_due.is_empty() { small.tag.soon title=(missing) { (l.t("донести до ", "to bring by ")) (time::day(&owed.documents_due)) } " " }
                    @if owed.unpaid_kopecks > 0 { small { (l.t("не оплачено ", "unpaid: ")) (labels::roubles(l, owed.unpaid_kopecks)) } " " }
                    @if owed.copies_left > 0 { small { (l.t("не выдано экземпляров: ", "copies to collect: ")) (owed.copies_left) } " " }
                    @if !owed.documents_due.is_empty() { small.missing title=(missing) { (missing) } }
                }
            }
            @let service = named(self.services, &case.service);
            td title=(service) { span.clipped { (service) } }
            td {
                (Tag::for_case(case.state(), case.refused, case.returned).of(labels::listed(l, case)))
                @let mut own = case.obligations.iter().flat_map(|owed| &owed.tasks).filter(|task| tasks::is_centres(task));
                @if let Some(tag) = own.next().and_then(|task| tasks::tag(l, task)) { " " (tag) }
            }
            td {
                @match self.people.get(&case.officer) {
                    Some(name) => (name),
                    None if case.officer.is_empty() => span.count { (l.t("не назначен", "nobody")) },
                    None => span.count { (l.t("сотрудник другого офиса", "someone outside this office")) },
                }
                @if let Some(office) = office.filter(|_| self.offices.len() > 1) { small { (office.name) } }
            }
            td {
                (due(l, case.state(), case.deadline.as_ref(), &today))
                @if !case.transfer_due.is_empty() {
                    small.date.tag[transfer_late || transfer_today].late[transfer_late].soon[transfer_today] {
                        @if transfer_late { (l.t("не передано к ", "not passed on by ")) } @else { (l.t("передать до ", "pass on by ")) }
                        (time::day(&case.transfer_due))
                    }
                }
            }
        } }
    }
}
