//! The administrator's pages for defining registers: their columns, who may read them and which services add
//! entries to them.

use super::{registers, services::Listed};
use crate::{prelude::*, screens::names};
use okno_application::limits::COLUMNS_MAX;
use okno_client::v1::{ColumnKind, ColumnSource};
use sha2::{Digest, Sha256};

const PATH: &str = "/admin/registers";
/// The placeholder code in the URL of a new register. No real code starts with a hyphen.
const NEW: &str = "-new";
/// The number of blank rows for new columns. Saving the form provides as many again.
const BLANK_ROWS: usize = 5;

const SOURCES: [(ColumnSource, &str, &str); 11] = [
    (ColumnSource::Unspecified, "вручную", "by hand"),
    (ColumnSource::Service, "услуга", "service"),
    (ColumnSource::Office, "офис", "office"),
    (ColumnSource::ResultDate, "день получения результата", "day of the result"),
    (ColumnSource::ResultReference, "номер и дата результата", "number and date of the result"),
    (ColumnSource::ResultNote, "заметка к результату (ПДн)", "note on the result (personal)"),
    (ColumnSource::CaseNumber, "номер дела (ПДн)", "number of the case (personal)"),
    (ColumnSource::ApplicantName, "заявитель (ПДн)", "applicant (personal)"),
    (ColumnSource::ApplicantInn, "ИНН заявителя (ПДн)", "applicant's INN (personal)"),
    (ColumnSource::ApplicantSnils, "СНИЛС заявителя (ПДн)", "applicant's SNILS (personal)"),
    (ColumnSource::ApplicantAddress, "адрес заявителя (ПДн)", "applicant's address (personal)"),
];
const KINDS: [(ColumnKind, &str, &str); 3] = [
    (ColumnKind::Text, "текст", "text"),
    (ColumnKind::Date, "дата", "date"),
    (ColumnKind::Number, "число", "number"),
];

pub fn routes() -> Pages {
    Pages::new().route(PATH, ADMINS, get_post(all, save)).route("/admin/registers/{code}", ADMINS, get(one))
}

async fn all(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let l = signed.l;
    let found = signed.call(v1::ListRegistersRequest::default()).await?.registers;
    let title = l.t("Реестры результатов", "Registers of results");
    let content = html! {
        div.bar { h1 { (title) } a.button href=(format!("{PATH}/{NEW}")) { (l.t("Создать реестр", "Create a register")) } }
        @if query.has("saved") { (note(l, true, l.t("Реестр сохранён", "The register is saved"))) }
        (registers(l, PATH, &found))
    };
    Ok(page::full(&signed, title, content))
}

async fn one(signed: SignedIn, Path(code): Path<String>, Query(query): Query<Posted>) -> PageResult<Html> {
    let l = signed.l;
    let found = signed.call(v1::ListRegistersRequest::default()).await?.registers;
    let register = match found.into_iter().find(|register| register.code == code) {
        Some(register) => register,
        None if code == NEW => v1::Register::default(),
        None => return Err(PageError::not_found(l)),
    };
    let services = names::service_titles(&signed.visit).await?;
    let listed =
        Listed::find(&signed.visit, query.text("find"), |code| register.services.contains(code)).await?;
    let advice =
        l.t("Сохраните изменения, прежде чем искать другие", "Save your changes before you look for others");
    let title =
        if code == NEW { l.t("Новый реестр", "New register") } else { register.name.as_str() };
    let (empty, lines) =
        (v1::RegisterColumn::default(), (register.columns.len() + BLANK_ROWS).min(COLUMNS_MAX));
    let content = html! {
        h1 { (title) }
        (listed.search(l, &format!("{PATH}/{code}"), advice))
        form #register method="post" action=(PATH) {
            (request())
            input type="hidden" name="revision" value=(register.revision);
            section.panel {
                div.row {
                    (field(Field { name: "name", label: l.t("Название", "Name"), value: &register.name, required: true, ..Field::default() }))
                    @if code == NEW {
                        (field(Field { name: "code", label: l.t("Код", "Code"), required: true,
                            hint: l.t("Латиницей, для адреса страницы и других систем. Потом не меняется.", "In Latin letters, for the page's address and other systems. It stays."), ..Field::default() }))
                    } @else { input type="hidden" name="code" value=(register.code); }
                }
                label { input type="checkbox" name="public" checked[register.public]; (l.t("Открыт всем, без входа", "Public, without signing in")) }
                label { input type="checkbox" name="closed" checked[register.closed]; (l.t("Закрыт: новые записи не вносятся", "Closed: it takes no new entries")) }
            }
            section.panel {
                h2 { (l.t("Графы", "Columns")) }
                p { small { (l.t("Графа без названия убирается. Персональные данные (ПДн) из дел попадают в открытый реестр, только если это отмечено в самой графе.",
                    "A column without a name goes. Personal data from cases get into a public register only where the column says so.")) } }
                table.defined {
                    thead { tr { @for heading in headings(l) { th { (heading) } } } }
                    tbody { @for place in 0..lines { (column(l, place, register.columns.get(place).unwrap_or(&empty))) } }
                }
            }
            fieldset.panel {
                legend.unseen { (l.t("Услуги", "Services")) }
                h2 { (l.t("Пополняется результатами услуг", "Fed by the results of")) }
                label { input type="checkbox" name="services" value="*" checked[register.services.iter().any(|one| one == "*")]; (l.t("Все услуги, в том числе будущие", "All services, also future ones")) }
                div.boxes { @for service in &listed.codes {
                    label { input type="checkbox" name="services" value=(service) checked[register.services.contains(service)]; (names::named(&services, service)) }
                } }
                // A ticked service that the list does not show stays ticked.
                @for service in register.services.iter().filter(|one| services.contains_key(*one) && !listed.codes.contains(one)) {
                    input type="hidden" name="services" value=(service);
                }
            }
            div.save { button { (l.t("Сохранить", "Save")) } }
        }
    };
    Ok(page::full(&signed, title, content))
}

fn headings(l: Language) -> [&'static str; 5] {
    [
        l.t("Название", "Name"),
        l.t("Откуда", "From"),
        l.t("Вид, если вручную", "Kind, if by hand"),
        l.t("Обязательна", "Required"),
        l.t("Публиковать ПДн", "Publish personal data"),
    ]
}

fn column(l: Language, place: usize, column: &v1::RegisterColumn) -> Html {
    let name = |field: &str| format!("column.{place}.{field}");
    let labels = headings(l).map(|heading| format!("{} {}: {heading}", l.t("Графа", "Column"), place + 1));
    html! {
        tr {
            td {
                input type="hidden" name=(name("code")) value=(column.code);
                input name=(name("name")) value=(column.name) aria-label=(labels[0]) autocomplete="off";
            }
            td { select name=(name("source")) aria-label=(labels[1]) {
                @for (source, russian, english) in SOURCES { option value=(i32::from(source)) selected[source == column.source()] { (l.t(russian, english)) } }
            } }
            td { select name=(name("kind")) aria-label=(labels[2]) {
                @for (kind, russian, english) in KINDS { option value=(i32::from(kind)) selected[kind == column.kind()] { (l.t(russian, english)) } }
            } }
            td { input type="checkbox" name=(name("required")) checked[column.required] aria-label=(labels[3]); }
            td { input type="checkbox" name=(name("publish")) checked[column.publish_personal] aria-label=(labels[4]); }
        }
    }
}

async fn save(signed: SignedIn, sent: Posted) -> PageResult<Redirect> {
    let l = signed.l;
    let (form, revision) = (sent.text("request"), sent.number::<u64>("revision"));
    let column = |place: usize| {
        let name = |field: &str| format!("column.{place}.{field}");
        let (code, source) = (sent.text(&name("code")), sent.number(&name("source")));
        // Derive the code from the revision, so that a new column never reuses the code of a removed one
        // whose values entries still hold.
        let fresh = || format!("c{}", hex::encode(&Sha256::digest(format!("{revision} {place}"))[..4]));
        v1::RegisterColumn {
            code: if code.is_empty() { fresh() } else { code },
            name: sent.text(&name("name")),
            // A column filled from a case takes its kind from the source.
            kind: if source == 0 { sent.number(&name("kind")) } else { 0 },
            source,
            required: sent.has(&name("required")),
            publish_personal: sent.has(&name("publish")),
        }
    };
    let register = v1::Register {
        code: sent.get("code").trim().to_owned(),
        name: sent.text("name"),
        public: sent.has("public"),
        closed: sent.has("closed"),
        columns: (0..COLUMNS_MAX).map(column).filter(|column| !column.name.trim().is_empty()).collect(),
        services: sent.all("services").map(str::to_owned).collect(),
        revision,
        entries: 0,
    };
    if revision == 0 {
        let known = signed.call(v1::ListRegistersRequest::default()).await?.registers;
        // An identical, still empty register means that this form was resubmitted.
        let same = |other: &v1::Register| {
            other.revision == 1 && other.name == register.name.trim() && other.entries == 0
        };
        if known.iter().any(|other| other.code.eq_ignore_ascii_case(&register.code) && !same(other)) {
            return Err(PageError::new(l, "").with_field(
                "code",
                l.t("Реестр с таким кодом уже есть", "A register has this code already"),
            ));
        }
    }
    signed
        .call(v1::PutRegisterRequest { meta: forms::meta(&form, 0), register: Some(register) })
        .await
        .map_err(PageError::placed)?;
    Ok(Redirect::to(&format!("{PATH}?saved=1")))
}
