//! Tasks that record conflicts between the office's offline decisions and the cluster's. Each shows both
//! sides until someone resolves it.

use super::{TasksQuery, office};
use crate::prelude::*;
use okno_application::limits::NOTE_MAX;

pub const PATH: &str = "/tasks";
const PAGE_SIZE: u32 = 20;

pub(super) async fn show(signed: SignedIn, Query(query): Query<TasksQuery>) -> PageResult<Html> {
    let (l, office) = (signed.l, office(&signed, &query.office)?);
    let code = office.code.clone();
    // Request one extra task to learn whether there is a next page.
    let list =
        v1::ListOfficeTasksRequest { read: None, office: code, after: query.after, page_size: PAGE_SIZE + 1 };
    let v1::ListOfficeTasksResponse { mut tasks, open, .. } = signed.call(list).await?;
    let more = tasks.len() > PAGE_SIZE as usize;
    tasks.truncate(PAGE_SIZE as usize);
    let page_url = |after: &str| url_with(PATH, &[("office", &office.code), ("after", after)]);
    let title = l.t("Расхождения", "Tasks");
    let content = html! {
        h1 { (title) @if open > 0 { " " span.count { (open) } } @if signed.me.works_in.len() > 1 { " · " (office.name) } }
        @if query.closed > 0 { (note(l, true, &format!("{}{}", l.t("Разобрано расхождение № ", "Closed task "), query.closed))) }
        p.subject { (l.t(
            "Пока офис работал без связи, в центре кое-что решили иначе. Посмотрите обе стороны, сделайте нужное и запишите это.",
            "While the office worked alone, the centre decided some things otherwise. Look at both sides, do what is needed, and note it.",
        )) }
        @if open == 0 { (empty_message(l.t("Расхождений нет.", "There are none."))) }
        @for task in &tasks { (card(l, office, task)) }
        p {
            @if query.after > 0 { a href=(page_url("")) { (l.t("К началу", "To the first")) } " " }
            @if let Some(last) = tasks.last().filter(|_| more) { a href=(page_url(&last.number.to_string())) { (l.t("Дальше", "Next")) } }
        }
    };
    Ok(page::full(&signed, title, content))
}

fn card(l: Language, office: &v1::Office, task: &v1::OfficeTask) -> Html {
    let side =
        |title: &str, lines: &[String]| html! { div { h3 { (title) } @for line in lines { p { (line) } } } };
    let id = format!("note-{}", task.number);
    html! {
        section.panel.task id=(format!("task-{}", task.number)) data-why=(task.why) {
            h2 { "№ " (task.number) ". " (task.title) }
            p {
                @if task.stands { (Tag::Plain.of(l.t("сделанное в офисе в силе", "what the office did stands"))) }
                @else { span.tag.bad { (l.t("сделанное в офисе не вступило в силу", "what the office did is not in force")) } }
                @if !task.case_id.is_empty() {
                    " " a href=(format!("/cases/{}", task.case_id)) { (l.t("Дело ", "Case ")) (labels::number(&task.case_number)) }
                }
                " " small { (time::moment(task.done_at.as_ref(), office.utc_offset_minutes)) @if !task.done_by.is_empty() { ", " (task.done_by) } }
            }
            div.sides {
                (side(l.t("В офисе", "In the office"), &task.in_office))
                (side(l.t("В центре", "At the centre"), &task.in_cluster))
            }
            @if !task.advice.is_empty() { p { strong { (l.t("Что делать: ", "What to do: ")) } (task.advice) } }
            form.unprinted method="post" action="/tasks/close" {
                (request())
                input type="hidden" name="office" value=(office.code);
                input type="hidden" name="number" value=(task.number);
                (field(Field { name: "note", id: &id, label: l.t("Что сделано", "What was done"), required: true, ..Field::default() }))
                button { (l.t("Закрыть расхождение", "Close")) span.unseen { " № " (task.number) } }
            }
        }
    }
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub(super) struct CloseForm {
    request: String,
    office: String,
    number: u64,
    note: String,
}

pub(super) async fn close(signed: SignedIn, Form(form): Form<CloseForm>) -> PageResult<Redirect> {
    let (l, note) = (signed.l, form.note.trim().to_owned());
    if note.is_empty() {
        return Err(
            PageError::new(l, "").with_field("note", l.t("Напишите, что сделано", "Say what was done"))
        );
    }
    if note.chars().count() > NOTE_MAX {
        return Err(
            PageError::new(l, "").with_field("note", l.t("Не длиннее 500 знаков", "At most 500 characters"))
        );
    }
    let to = url_with(PATH, &[("office", &form.office), ("closed", &form.number.to_string())]);
    let meta = forms::meta(&form.request, 0);
    signed.call(v1::CloseOfficeTaskRequest { meta, office: form.office, number: form.number, note }).await?;
    Ok(page::saved(&to))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_task_shows_both_sides_as_text() {
        let task = v1::OfficeTask {
            number: 3,
            in_office: vec!["Выдано: <b>Образцовой</b>".into()],
            in_cluster: vec!["Отозвано".into()],
            ..Default::default()
        };
        let shown = card(Language::Russian, &v1::Office::default(), &task).into_string();
        assert!(shown.contains("&lt;b&gt;Образцовой") && shown.contains("Отозвано"));
        assert!(shown.contains("не вступило в силу") && !shown.contains("/cases/"));
    }
}
