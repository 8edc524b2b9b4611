//! The search in all offices, and the card of another office's case.

use super::{
    office_names,
    paper::{self, ChoiceForm},
    works_in,
};
use crate::{
    prelude::*,
    screens::cases::{
        catalogue::Titles,
        find::{Area, find_in, search_label},
    },
};

pub fn routes() -> Pages {
    Pages::new()
        .route("/region", CLERKS, get_post(async |signed: SignedIn| results(&signed, "").await, search))
        .route("/region/cases/{id}", CLERKS, get_post(card, collect_here))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct SearchForm {
    find: String,
}

async fn search(signed: SignedIn, Form(form): Form<SearchForm>) -> PageResult<Html> {
    results(&signed, form.find.trim()).await
}

async fn results(signed: &SignedIn, typed: &str) -> PageResult<Html> {
    let l = signed.l;
    let (found, titles, names) =
        tokio::try_join!(find_in(signed, Area::Region, typed), Titles::load(signed), office_names(signed))?;
    let title = l.t("Поиск во всех офисах", "Search in all offices");
    let content = html! {
        h1 { (title) }
        p { (l.t("Каждый такой поиск записывается в журнал аудита.", "The audit trail records each such search.")) }
        form.scanner role="search" method="post" action="/region" data-personal {
            (field(Field { name: "find", label: search_label(l), value: typed, kind: "search", focus: true, ..Field::default() }))
            button { (l.t("Найти", "Find")) }
        }
        @if !found.cases.is_empty() {
            table #region-cases.cases {
                (columns(l, &[
                    Column::Text("Заявитель", "Applicant"), Column::Text("Дело", "Case"), Column::Text("Услуга", "Service"),
                    Column::Text("Состояние", "State"), Column::Text("Где документы", "The paper"),
                ]))
                tbody { @for case in &found.cases {
                    @let location = paper::location(&case.office, case.location.as_ref());
                    @let is_own = works_in(signed, &case.office) || works_in(signed, &location.holding_office);
                    tr {
                        th scope="row" { a href=(format!("{}/cases/{}", if is_own { "" } else { "/region" }, case.case_id)) { (case.applicant) } }
                        td.phone { (labels::number(&case.number)) @if !case.old_number.is_empty() { br; small { (case.old_number) } } }
                        td { (titles.service(&case.service)) }
                        td { (labels::listed(l, case)) }
                        td { (paper::place(l, case.set_at_authority, &location, &names)) }
                    }
                } }
            }
        }
        (found.remarks(l))
    };
    Ok(page::full(signed, title, content))
}

async fn card(signed: SignedIn, Path(id): Path<String>) -> PageResult<Html> {
    let (l, own) = (signed.l, &signed.office()?.code);
    let fetch = signed.call(v1::GetRegionCaseRequest { read: None, case_id: id });
    let (found, titles, names) = tokio::try_join!(fetch, Titles::load(&signed), office_names(&signed))?;
    let case = found.case.unwrap_or_default();
    let location = paper::location(&case.office, case.location.as_ref());
    let title = format!("{} {}", l.t("Дело", "Case"), labels::number(&case.number));
    let content = html! {
        h1 { (title) " " span.state { (labels::case(l, case.state())) } }
        section #offices.panel {
            dl {
                dt { (l.t("Заявитель", "Applicant")) } dd { (case.applicant) }
                dt { (l.t("Услуга", "Service")) } dd { (titles.service(&case.service)) }
                @if let Some(deadline) = &case.deadline { dt { (l.t("Срок", "Due")) } dd { (time::day(&deadline.date)) } }
                (paper::facts(l, &case.office, (case.state(), case.set_at_authority), &location, &names))
            }
            @if location.holding_office == *own || case.office == *own {
                p { a.button href=(format!("/cases/{}", case.case_id)) { (l.t("Открыть дело", "Open the case")) } }
            } @else if !paper::is_finished(case.state()) && signed.has_editions() {
                @if location.issuing_office == *own {
                    p.note.good role="status" { (l.t("Результат привезут в ваш офис. Выдать его можно после приёма по реестру.", "The result will be brought to your office. You can issue it once you have received it.")) }
                } @else {
                    (action_form(&format!("/region/cases/{}", case.case_id), l.t("Заказать доставку в наш офис", "Have it brought to our office"), "", "", html! {
                        input type="hidden" name="issuing_office" value=(own);
                        p { (l.t("Если заявитель хочет получить результат здесь, проверьте его паспорт и закажите доставку.", "If the applicant wants to collect the result here, check their identity and order the delivery.")) }
                    }))
                }
            }
        }
        p { a href="/region" { (l.t("Найти другое дело", "Find another case")) } }
    };
    Ok(page::full(&signed, &title, content))
}

async fn collect_here(
    signed: SignedIn,
    Path(id): Path<String>,
    Form(form): Form<ChoiceForm>,
) -> PageResult<Redirect> {
    paper::choose(&signed, &id, form).await?;
    Ok(page::saved(&format!("/region/cases/{id}")))
}
