//! The officer's register pages: searching entries, adding one manually, correcting it and striking it out.

use super::{ListQuery, display_value, listing, public, registers};
use crate::{prelude::*, screens::names};
use okno_client::v1::ColumnKind;
use std::collections::BTreeMap;

/// The prefix that precedes a column's code in the name of its form field.
const VALUE_PREFIX: &str = "values.";

type Values = BTreeMap<String, String>;

pub fn routes() -> Pages {
    Pages::new()
        .route("/registers", CLERKS, get(all))
        .route("/registers/{code}", CLERKS, get_post(one, add))
        .route("/registers/{code}/find", CLERKS, get_post(one, one))
        .route("/registers/{code}/{number}", CLERKS, get_post(entry, correct))
        .route("/registers/{code}/{number}/strike", CLERKS, post(strike))
}

async fn all(signed: SignedIn) -> PageResult<Html> {
    let l = signed.l;
    let found = signed.call(v1::ListRegistersRequest::default()).await?.registers;
    let title = l.t("Реестры результатов", "Registers of results");
    let content = html! {
        h1 { (title) }
        (registers(l, "/registers", &found))
        p { a href=(public::PATH) target="_blank" { (l.t("Что видно без входа", "What is seen without signing in")) } }
    };
    Ok(page::full(&signed, title, content))
}

fn fields(l: Language, register: &v1::Register, values: &Values) -> Html {
    html! {
        @if register.public { p { (l.t("Реестр открыт всем: то, что вы запишете, увидит любой.", "The register is public: anybody will see what you write.")) } }
        @for column in &register.columns {
            (field(Field {
                name: &format!("{VALUE_PREFIX}{}", column.code), label: &column.name, required: column.required,
                value: &display_value(l, column, values.get(&column.code)),
                hint: if column.kind() == ColumnKind::Date { l.t("Дата: 21.11.2026", "A date: 21.11.2026") } else { "" },
                ..Field::default()
            }))
        }
    }
}

fn values(form: &Posted) -> Values {
    form.0
        .iter()
        .filter_map(|(name, text)| Some((name.strip_prefix(VALUE_PREFIX)?.to_owned(), text.clone())))
        .collect()
}

async fn one(signed: SignedIn, Path(code): Path<String>, Form(query): Form<ListQuery>) -> PageResult<Html> {
    let l = signed.l;
    let search = query.q.clone();
    let list = v1::ListRegisterEntriesRequest {
        register: code,
        search,
        page_token: query.page,
        ..Default::default()
    };
    let found = signed.call(list).await?;
    let register = found.register.unwrap_or_default();
    let path = format!("/registers/{}", register.code);
    let content = html! {
        h1 { (register.name) " " span.tag { (if register.public { l.t("открыт всем", "public") } else { l.t("служебный", "internal") }) } }
        @if !register.closed {
            details.panel.adding #add {
                summary { (l.t("Новая запись", "New entry")) }
                form method="post" action=(path) {
                    (request())
                    (fields(l, &register, &Values::new()))
                    button { (l.t("Внести в реестр", "Enter it")) }
                }
            }
        }
        (listing(l, (&path, true), &register, &found.entries, (&query.q, &found.next_page_token)))
    };
    Ok(page::full(&signed, &register.name, content))
}

/// Redirects to an entry's page, or to the register's page if `number` is 0. The cluster has already accepted
/// `code` as a register's code.
fn redirect_to(code: &str, number: u64) -> Redirect {
    let code: String =
        code.chars().filter(|letter| letter.is_ascii_alphanumeric() || "._-".contains(*letter)).collect();
    Redirect::to(&if number == 0 {
        format!("/registers/{code}")
    } else {
        format!("/registers/{code}/{number}")
    })
}

async fn add(signed: SignedIn, Path(code): Path<String>, form: Posted) -> PageResult<Redirect> {
    let add = v1::AddRegisterEntryRequest {
        meta: form.meta(),
        register: code.clone(),
        office: signed.office()?.code.clone(),
        values: values(&form),
    };
    Ok(redirect_to(&code, signed.call(add).await.map_err(PageError::placed)?.number))
}

async fn entry(signed: SignedIn, Path((code, number)): Path<(String, u64)>) -> PageResult<Html> {
    let (l, office) = (signed.l, signed.office()?);
    let found = signed.call(v1::GetRegisterEntryRequest { read: None, register: code, number }).await?;
    let (register, entry) = (found.register.unwrap_or_default(), found.entry.unwrap_or_default());
    let people = names::people(&signed.visit, &office.code).await?;
    let path = format!("/registers/{}", register.code);
    let title = format!("{} № {number}", l.t("Запись", "Entry"));
    let reason = |id| {
        field(Field {
            id,
            name: "reason",
            label: l.t("Основание", "Reason"),
            required: true,
            ..Field::default()
        })
    };
    let content = html! {
        h1 { (title) }
        p.subject { a href=(path) { (register.name) } }
        @if entry.struck { (note(l, false, &format!("{} {}", l.t("Запись исключена:", "Struck out:"), entry.struck_reason))) }
        div.columns {
            div {
                section.panel #entry {
                    dl { @for column in &register.columns { dt { (column.name) } dd { (display_value(l, column, entry.values.get(&column.code))) } } }
                    @if !entry.case_id.is_empty() { p { a href=(format!("/cases/{}", entry.case_id)) { (l.t("Дело, из которого запись", "The case that it came from")) } } }
                }
                (changes(l, &register, &found.changes, &people, office.utc_offset_minutes))
            }
            @if !entry.struck && signed.me.offices.contains(&entry.office) {
                section.panel {
                    h2 { (l.t("Что сделать", "What to do")) }
                    details #correct {
                        summary { (l.t("Исправить запись", "Correct the entry")) }
                        form method="post" action=(format!("{path}/{number}")) {
                            (request())
                            input type="hidden" name="revision" value=(entry.revision);
                            (fields(l, &register, &entry.values))
                            (reason("correct-reason"))
                            button { (l.t("Сохранить", "Save")) }
                        }
                    }
                    details #strike {
                        summary { (l.t("Исключить из реестра", "Strike it out")) }
                        form method="post" action=(format!("{path}/{number}/strike")) {
                            (request())
                            p { (l.t("Вернуть запись будет нельзя. Её номер и история останутся.", "It cannot be brought back. Its number and history stay.")) }
                            (reason("strike-reason"))
                            button.danger { (l.t("Да, исключить", "Yes, strike it out")) }
                        }
                    }
                }
            }
        }
    };
    Ok(page::full(&signed, &title, content))
}

fn changes(
    l: Language,
    register: &v1::Register,
    changes: &[v1::RegisterEntryChange],
    people: &names::Names,
    offset: i32,
) -> Html {
    html! {
        section.panel #changes {
            h2 { (l.t("История", "History")) }
            @for (place, change) in changes.iter().enumerate() {
                @let by = change.actor.as_ref().filter(|actor| actor.kind != "node").map_or("", |actor| names::named(people, &actor.id));
                p {
                    strong { (match change.kind.as_str() { "made" => l.t("Внесена", "Made"), "struck" => l.t("Исключена", "Struck out"), _ => l.t("Исправлена", "Corrected") }) }
                    " " small { (time::moment(change.time.as_ref(), offset)) " " (by) }
                    @if !change.reason.is_empty() { br; (change.reason) }
                    @if let (Some(before), "corrected") = (changes[..place].last(), change.kind.as_str()) {
                        @for column in &register.columns {
                            @let (old, new) = (before.values.get(&column.code), change.values.get(&column.code));
                            @if old != new { br; (column.name) ": " del { (display_value(l, column, old)) } " → " ins { (display_value(l, column, new)) } }
                        }
                    }
                }
            }
        }
    }
}

async fn correct(
    signed: SignedIn,
    Path((code, number)): Path<(String, u64)>,
    form: Posted,
) -> PageResult<Redirect> {
    let correct = v1::CorrectRegisterEntryRequest {
        meta: form.meta(),
        register: code.clone(),
        number,
        values: values(&form),
        reason: form.text("reason"),
        revision: form.number("revision"),
    };
    signed.call(correct).await.map_err(PageError::placed)?;
    Ok(redirect_to(&code, number))
}

async fn strike(
    signed: SignedIn,
    Path((code, number)): Path<(String, u64)>,
    form: Posted,
) -> PageResult<Redirect> {
    let (meta, reason) = (form.meta(), form.text("reason"));
    signed
        .call(v1::StrikeRegisterEntryRequest { meta, register: code.clone(), number, reason })
        .await
        .map_err(PageError::placed)?;
    Ok(redirect_to(&code, number))
}
