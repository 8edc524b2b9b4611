//! The absences and substitutes of an office's staff, which its head or an administrator enters.

use crate::prelude::*;
use okno_application::typed;

pub const PATH: &str = "/head/absences";

pub fn routes() -> Pages {
    Pages::new().route(PATH, MANAGERS, get_post(show, save)).route(
        "/head/absences/remove",
        MANAGERS,
        post(remove),
    )
}

/// The fields of the forms. In a query, `person` and `first_day` select the absence to change.
#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Fields {
    request: String,
    office: String,
    person: String,
    first_day: String,
    last_day: String,
    substitute: String,
}

async fn show(signed: SignedIn, Query(query): Query<Fields>) -> PageResult<Html> {
    let l = signed.l;
    let code = if query.office.is_empty() { signed.office()?.code.clone() } else { query.office.clone() };
    let office = signed.call(v1::GetOfficeRequest { read: None, code }).await?.office.unwrap_or_default();
    let all =
        signed.call(v1::ListAbsencesRequest { read: None, office: office.code.clone() }).await?.absences;
    let mut people = every!(signed.call, ListPeopleRequest { office: office.code.clone() }, people);
    people.retain(|person| is_among(&person.role, CLERKS));
    people.sort_by(|one, other| one.name.cmp(&other.name));
    let changed = all.iter().find(|one| one.person_id == query.person && one.first_day == query.first_day);
    let title = l.t("Отсутствия", "Absences");
    let content = html! {
        h1 { (title) " · " (office.name) }
        @if signed.me.works_in.len() > 1 {
            nav.choices aria-label=(l.t("Офис", "Office")) { @for own in &signed.me.works_in {
                a href=(url_with(PATH, &[("office", &own.code)])) aria-current=[(own.code == office.code).then_some("page")] { (own.name) }
            } }
        }
        @if all.is_empty() { (empty_message(l.t("Все на месте, отсутствий не запланировано", "Nobody is absent, and no absence is planned"))) }
        @else { (table(&signed, &office.code, &all)) }
        (form(l, &office, &people, changed))
    };
    Ok(page::full(&signed, title, content))
}

fn table(signed: &SignedIn, office: &str, all: &[v1::Absence]) -> Html {
    let l = signed.l;
    let substitute_is_absent = |one: &v1::Absence| {
        all.iter().any(|own| {
            own.person_id == one.substitute && own.first_day <= one.last_day && one.first_day <= own.last_day
        })
    };
    html! { table #absences {
        (columns(l, &[Column::Text("Сотрудник", "Person"), Column::Text("Дни", "Days"), Column::Text("Замещает", "Substitute"), Column::Actions]))
        tbody { @for one in all {
            @let key = [("office", office), ("person", one.person_id.as_str()), ("first_day", one.first_day.as_str())];
            tr {
                th scope="row" { (one.person_name) @if one.current { " " (Tag::Plain.of(l.t("сейчас отсутствует", "absent now"))) } }
                td { (time::day(&one.first_day)) " – " (time::day(&one.last_day)) }
                td {
                    @if one.substitute.is_empty() { (l.t("никто", "nobody")) } @else { (one.substitute_name) }
                    @if substitute_is_absent(one) { " " span.tag.bad { (l.t("тоже отсутствует", "also absent")) } }
                }
                td.actions {
                    @if signed.is(Role::Head) { a href=(url_with("/cases", &[("office", office), ("officer", &one.person_id)])) { (l.t("Передать дела", "Reassign the cases")) } " " }
                    a href=(url_with(PATH, &key)) { (l.t("Изменить", "Change")) } " "
                    (action_form("/head/absences/remove", l.t("Удалить", "Remove"), "", "small", html! {
                        @for (name, value) in key { input type="hidden" name=(name) value=(value); }
                    }))
                }
            }
        } }
    } }
}

fn form(
    l: Language,
    office: &v1::Office,
    people: &[v1::OfficePerson],
    changed: Option<&v1::Absence>,
) -> Html {
    let names = people.iter().map(|person| (person.person_id.as_str(), person.name.as_str()));
    let today = time::day(&time::today(office.utc_offset_minutes).to_string());
    let last_day = changed.map(|one| time::day(&one.last_day)).unwrap_or_default();
    let substitute = changed.map_or("", |one| one.substitute.as_str());
    html! { form #absence.panel method="post" action=(PATH) {
        (request())
        input type="hidden" name="office" value=(office.code);
        @if let Some(one) = changed {
            h2 { (one.person_name) (l.t(": отсутствие с ", ": absence from ")) (time::day(&one.first_day)) }
            input type="hidden" name="person" value=(one.person_id);
            input type="hidden" name="first_day" value=(one.first_day);
        } @else {
            h2 { (l.t("Новое отсутствие", "A new absence")) }
            (choice("person", l.t("Кто отсутствует", "Who is absent"), "", [("", l.t("выберите", "choose"))].into_iter().chain(names.clone())))
        }
        div.row {
            @if changed.is_none() { (field(Field { name: "first_day", label: l.t("Первый день", "First day"), value: &today, required: true, ..Field::default() })) }
            (field(Field { name: "last_day", label: l.t("Последний день", "Last day"), value: &last_day, required: true, focus: changed.is_some(), ..Field::default() }))
        }
        (choice("substitute", l.t("Кто замещает", "Who stands in"), substitute, [("", l.t("никто", "nobody"))].into_iter().chain(names)))
        p { (l.t("В эти дни новые дела сотруднику не назначаются.", "No new cases are assigned to the person on these days.")) }
        button { (l.t("Сохранить", "Save")) }
    } }
}

/// Reads the date that was typed into the field `name`, and returns it in ISO 8601.
pub fn typed_day(l: Language, name: &str, text: &str) -> PageResult<String> {
    let message = l.t(
        "Такой даты нет. Напишите день, месяц и год: 31.01.2027",
        "There is no such date. Write the day, month and year: 31.01.2027",
    );
    let day = typed::short_date(text);
    day.map(|day| day.to_string()).ok_or_else(|| PageError::new(l, "").with_field(name, message))
}

async fn save(signed: SignedIn, Form(form): Form<Fields>) -> PageResult<Redirect> {
    let l = signed.l;
    if form.person.is_empty() {
        return Err(PageError::new(l, "").with_field("person", l.t("Выберите сотрудника", "Choose a person")));
    }
    let request = v1::PutAbsenceRequest {
        meta: forms::meta(&form.request, 0),
        person_id: form.person,
        first_day: typed_day(l, "first_day", &form.first_day)?,
        last_day: typed_day(l, "last_day", &form.last_day)?,
        substitute: form.substitute,
    };
    signed.call(request).await?;
    Ok(page::saved(&url_with(PATH, &[("office", &form.office)])))
}

async fn remove(signed: SignedIn, Form(form): Form<Fields>) -> PageResult<Redirect> {
    let meta = forms::meta(&form.request, 0);
    signed.call(v1::RemoveAbsenceRequest { meta, person_id: form.person, first_day: form.first_day }).await?;
    Ok(page::saved(&url_with(PATH, &[("office", &form.office)])))
}
