//! Staff management: people, their roles and offices, and their sign-in credentials.

use super::{
    Done, Keeper,
    fields::{Fields, has_words, latin},
    missing_at, narrow,
    secret::Secret,
    seen, then, unchanged,
};
use crate::{
    error::{Shown, Trouble},
    forms,
    screens::lists::every,
    server::App,
    ui::{
        Language, labels,
        parts::{Field, choice, field, note, nothing, request},
        time,
    },
};
use axum::{
    Form, Router,
    extract::Query,
    response::Response,
    routing::{get, post},
};
use maud::{Markup, html};
use okno_client::v1::{self, AccountKind};
use serde::Deserialize;
use std::{collections::BTreeMap, sync::Arc};

/// The length of an initial password, in characters.
const PASSWORD: usize = 12;
/// The maximum number of rows displayed. To find others, the user types more of the name.
const SHOWN: usize = 200;

pub fn routes() -> Router<Arc<App>> {
    Router::new()
        .route("/admin/people", get(list))
        .route("/admin/people/list", get(part))
        .route("/admin/people/add", get(add).post(create))
        .route("/admin/people/one", get(one).post(save))
        .route("/admin/people/password", post(password))
        .route("/admin/people/signatory", post(super::signatory::save))
        .route("/admin/people/esia", post(esia))
        .route("/admin/people/close", post(close))
        .route("/admin/people/remove", post(remove))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Find {
    find: String,
}

async fn list(keeper: Keeper, Query(find): Query<Find>, Query(done): Query<Done>) -> Shown<Markup> {
    let l = keeper.l;
    let rows = rows(&keeper, &find.find).await?;
    let content = html! {
        h1 { (l.t("Сотрудники", "People")) }
        (done.note(l))
        div.bar {
            form.inline method="get" action="/admin/people" role="search" {
                div.field {
                    label for="find" { (l.t("Найти", "Find")) }
                    input #find name="find" type="search" value=(find.find) data-find="/admin/people/list" data-into="#people" autocomplete="off" spellcheck="false";
                }
                button.second { (l.t("Найти", "Find")) }
            }
            a.button href="/admin/people/add" { (l.t("Добавить сотрудника", "Add a person")) }
        }
        div #people { (rows) }
    };
    Ok(keeper.page(l.t("Сотрудники", "People"), content))
}

async fn part(keeper: Keeper, Query(find): Query<Find>) -> Shown<Markup> {
    rows(&keeper, &find.find).await
}

async fn accounts(keeper: &Keeper) -> Shown<BTreeMap<String, v1::Account>> {
    let accounts = every!(keeper.call, ListAccountsRequest { kind: AccountKind::Operator.into() }, accounts);
    Ok(accounts.into_iter().map(|account| (account.id.clone(), account)).collect())
}

async fn rows(keeper: &Keeper, find: &str) -> Shown<Markup> {
    let l = keeper.l;
    let people = every!(keeper.call, ListPeopleRequest {}, people);
    let offices = every!(keeper.call, ListOfficesRequest {}, offices);
    let accounts = accounts(keeper).await?;
    let offset = offices.first().map_or(0, |office| office.utc_offset_minutes);
    let names: BTreeMap<&str, &str> =
        offices.iter().map(|office| (office.code.as_str(), office.name.as_str())).collect();
    let mut rows: Vec<(v1::OfficePerson, String)> = people
        .into_iter()
        .map(|person| {
            let at: Vec<&str> =
                person.offices.iter().map(|code| names.get(code.as_str()).copied().unwrap_or(code)).collect();
            let at = at.join(", ");
            (person, at)
        })
        .filter(|(person, at)| {
            let role = labels::role(l, &person.role);
            has_words(&format!("{} {} {role} {at}", person.name, person.person_id), find)
        })
        .collect();
    rows.sort_by(|(one, _), (other, _)| one.name.cmp(&other.name));
    Ok(html! {
        @if rows.is_empty() { (nothing(l.t("Никого не нашлось", "Nobody was found"))) }
        @else {
            table {
                thead { tr { th { (l.t("Сотрудник", "Person")) } th { (l.t("Имя для входа", "Name to sign in")) } th { (l.t("Роль", "Role")) } th { (l.t("Офисы", "Offices")) } th { (l.t("Вход", "Access")) } } }
                tbody { @for (person, at) in rows.iter().take(SHOWN) {
                    tr {
                        th scope="row" { a href=(format!("/admin/people/one?id={}", person.person_id)) { (person.name) } }
                        td { (person.person_id) } td { (labels::role(l, &person.role)) } td { (at) }
                        td { (access(l, accounts.get(&person.person_id), offset)) }
                    }
                } }
            }
            @if rows.len() > SHOWN { p { (l.t("Показаны первые ", "Shown are the first ")) (SHOWN) (l.t(" из ", " of ")) (rows.len()) (l.t(": введите часть имени", ": type a part of the name")) } }
        }
    })
}

/// Renders the state of a person's account: no password, locked or last used, and its sign-in methods.
fn access(l: Language, account: Option<&v1::Account>, offset: i32) -> Markup {
    let Some(account) = account else {
        return html! { span.tag.bad { (l.t("нет пароля", "no password")) } };
    };
    html! {
        @if account.locked_until.is_some() {
            span.tag.bad { (l.t("закрыт до ", "locked until ")) (time::clock(account.locked_until.as_ref(), offset)) } " " (l.t("неверные пароли", "wrong passwords"))
        } @else if account.password_due { (l.t("первый пароль ещё не сменён", "first password not changed yet")) }
        @else if account.used_at.is_some() { (l.t("последний раз ", "last seen ")) (time::moment(account.used_at.as_ref(), offset)) }
        @else { (l.t("сейчас не в системе", "not signed in")) }
        @if account.second_factor { " " span.tag { (l.t("вход с кодом", "second factor")) } }
        @if account.esia_oid != 0 { " " span.tag { (l.t("Госуслуги", "ESIA")) } }
    }
}

fn form(l: Language, person: &v1::OfficePerson, offices: &[v1::Office], adding: bool) -> Markup {
    let roles = ["officer", "head", "administrator", "auditor"].map(|role| (role, labels::role(l, role)));
    html! {
        (field(Field { name: "person.name", label: l.t("Фамилия, имя, отчество", "Name"), value: &person.name, required: true, focus: adding, ..Field::default() }))
        @if adding {
            (field(Field { name: "person.id", label: l.t("Имя для входа", "Name to sign in"), hint: l.t("Пусто — сделаем из фамилии: obraztsova", "Empty: made from the last name, such as obraztsova"), ..Field::default() }))
        } @else { input type="hidden" name="person.id" value=(person.person_id); }
        (choice("person.role", l.t("Роль", "Role"), &person.role, roles))
        fieldset {
            legend { (l.t("Офисы, где работает", "Offices where the person works")) }
            @if offices.len() > 8 { (narrow(l, "#offices")) }
            div #offices.boxes { @for office in offices {
                label { input type="checkbox" name="person.offices" value=(office.code) checked[person.offices.contains(&office.code)]; (office.name) }
            } }
        }
    }
}

async fn add(keeper: Keeper) -> Shown<Markup> {
    let l = keeper.l;
    let offices = every!(keeper.call, ListOfficesRequest {}, offices);
    let person = v1::OfficePerson { role: "officer".to_owned(), ..Default::default() };
    let content = html! {
        h1 { (l.t("Новый сотрудник", "A new person")) }
        form.panel method="post" action="/admin/people/add" {
            (request())
            input type="hidden" name="code" value=(okno_client::new_code(PASSWORD));
            (form(l, &person, &offices, true))
            button { (l.t("Добавить и выдать пароль", "Add and give a password")) }
        }
    };
    Ok(keeper.page(l.t("Новый сотрудник", "A new person"), content))
}

/// Builds a person from the form. An empty sign-in name is derived from the surname.
fn typed(l: Language, fields: &Fields) -> Shown<v1::OfficePerson> {
    let name = fields.get("person.name");
    let id = match fields.get("person.id") {
        "" => latin(name.split_whitespace().next().unwrap_or_default()),
        id => id.to_owned(),
    };
    let (role, offices) = (fields.get("person.role"), fields.all("person.offices").map(str::to_owned));
    let offices: Vec<String> = offices.collect();
    if ["officer", "head"].contains(&role) && offices.is_empty() {
        return Err(Trouble::new(l, l.t("Отметьте хотя бы один офис", "Tick at least one office")));
    }
    Ok(v1::OfficePerson { person_id: id, name: name.to_owned(), role: role.to_owned(), offices })
}

async fn create(keeper: Keeper, Form(fields): Form<Fields>) -> Shown<Markup> {
    let l = keeper.l;
    let mut person = typed(l, &fields)?;
    // The sign-in page converts names to lowercase.
    person.person_id = person.person_id.to_lowercase();
    let version = match missing_at(person_at(&keeper, &person.person_id).await)? {
        Err(version) => version,
        // An identical person means that this form was resubmitted.
        Ok((other, version)) if other == person => version,
        Ok((other, _)) => {
            let words = format!("{} {}", l.t("Так входит", "This is the name of"), other.name);
            return Err(Trouble::new(
                l,
                l.t("Имя для входа уже занято, впишите другое", "The name is taken: type another one"),
            )
            .at("person.id", words));
        }
    };
    let meta = forms::meta_seen(fields.get("request"), 0, version);
    let request = v1::PutPersonRequest { meta, person: Some(person.clone()) };
    keeper.put(request).await?;
    give(&keeper, &fields, 1, &person).await
}

/// Sets a person's initial password, as call number `n` of the form, and displays it.
async fn give(keeper: &Keeper, fields: &Fields, n: u32, person: &v1::OfficePerson) -> Shown<Markup> {
    let (l, code) = (keeper.l, fields.get("code"));
    let request = v1::PutAccountRequest {
        meta: forms::meta(fields.get("request"), n),
        kind: AccountKind::Operator.into(),
        id: person.person_id.clone(),
        password: code.to_owned(),
    };
    keeper.put(request).await?;
    let secret = Secret {
        title: l.t("Первый пароль", "First password"),
        facts: vec![
            (l.t("Сотрудник", "Person"), &person.name),
            (l.t("Имя для входа", "Name to sign in"), &person.person_id),
        ],
        label: l.t("Пароль", "Password"),
        code,
        how: html! { p { (l.t("Вводится без пробелов, большими буквами. При первом входе система попросит придумать свой.", "Type it without spaces, in capitals. At the first sign-in one chooses an own one.")) } },
        back: "/admin/people",
    };
    Ok(secret.page(keeper))
}

#[derive(Debug, Deserialize)]
struct Id {
    id: String,
}

async fn person(keeper: &Keeper, id: &str) -> Shown<v1::OfficePerson> {
    person_at(keeper, id).await.map(|(person, _)| person)
}

/// Fetches a person, together with the directory version that a subsequent change must name.
async fn person_at(keeper: &Keeper, id: &str) -> Shown<(v1::OfficePerson, u64)> {
    let request = v1::GetPersonRequest { person_id: id.to_owned(), ..Default::default() };
    let found = keeper.call(request).await?;
    Ok((found.person.unwrap_or_default(), found.version))
}

async fn one(keeper: Keeper, Query(id): Query<Id>, Query(done): Query<Done>) -> Shown<Markup> {
    let l = keeper.l;
    let person = person(&keeper, &id.id).await?;
    let account = accounts(&keeper).await?.remove(&person.person_id);
    let offices = every!(keeper.call, ListOfficesRequest {}, offices);
    let offset = offices.first().map_or(0, |office| office.utc_offset_minutes);
    let signatory = super::signatory::panel(&keeper, &person).await;
    let own = person.person_id == keeper.me.id;
    let of = || html! { (request()) input type="hidden" name="id" value=(person.person_id); };
    let content = html! {
        h1 { (person.name) }
        (done.note(l))
        div.columns {
            form.panel method="post" action="/admin/people/one" {
                (request())
                input type="hidden" name="seen" value=(seen(&person));
                (form(l, &person, &offices, false))
                button { (l.t("Сохранить", "Save")) }
            }
            div.panel {
                h2 { (l.t("Вход в систему", "Access")) }
                p { (l.t("Имя для входа: ", "Name to sign in: ")) strong { (person.person_id) } }
                p { (access(l, account.as_ref(), offset)) }
                @if own { p { a href="/account" { (l.t("Сменить свой пароль", "Change your own password")) } } }
                @else {
                    (note(l, false, l.t("Новый пароль отменяет прежний пароль, коды из приложения и привязку к Госуслугам и снимает запрет после неверных попыток. Открытые сеансы закончатся.", "A new password ends the old one, the second factor, the link to ESIA and a lock after wrong tries. Open sessions end.")))
                    form.act method="post" action="/admin/people/password" {
                        (of()) input type="hidden" name="code" value=(okno_client::new_code(PASSWORD));
                        button { @if account.is_some() { (l.t("Выдать новый пароль", "Give a new password")) } @else { (l.t("Выдать пароль", "Give a password")) } }
                    }
                    @if let Some(account) = account.as_ref().filter(|account| keeper.visit.app.settings.esia || account.esia_oid != 0) {
                        @let oid = if account.esia_oid == 0 { String::new() } else { account.esia_oid.to_string() };
                        form method="post" action="/admin/people/esia" {
                            (of())
                            (field(Field { name: "oid", label: l.t("Номер записи на Госуслугах", "Number in ESIA"), value: &oid, digits: true, hint: l.t("Сотрудник видит его, когда пробует войти через Госуслуги. Пусто — отвязать", "The person sees it on trying to sign in through ESIA. Empty: no link"), ..Field::default() }))
                            button { (l.t("Сохранить привязку", "Save the link")) }
                        }
                    }
                    @if account.is_some() {
                        details { summary { (l.t("Закрыть вход", "Close the access")) }
                            p { (l.t("Человек сразу выйдет из системы и не сможет войти, пока вы не выдадите новый пароль.", "The person is signed out at once and stays out until you give a new password.")) }
                            form.act method="post" action="/admin/people/close" { (of()) button.danger { (l.t("Закрыть вход", "Close the access")) } }
                        }
                    }
                    details { summary { (l.t("Удалить сотрудника", "Remove the person")) }
                        p { (l.t("Вход закроется. Дела остаются в офисе, их продолжит любой специалист.", "The access ends. Cases stay with the office; any officer goes on with them.")) }
                        form.act method="post" action="/admin/people/remove" { (of()) button.danger { (l.t("Удалить сотрудника", "Remove the person")) } }
                    }
                }
            }
            (signatory)
        }
    };
    Ok(keeper.page(&person.name, content))
}

async fn save(keeper: Keeper, Form(fields): Form<Fields>) -> Shown {
    let l = keeper.l;
    let wanted = typed(l, &fields)?;
    let (now, version) = person_at(&keeper, &wanted.person_id).await?;
    unchanged(l, &fields, &now, &wanted)?;
    if wanted.person_id == keeper.me.id && wanted.role != now.role {
        let words = l.t(
            "Свою роль изменить нельзя: попросите другого администратора",
            "Nobody changes the own role: ask another administrator",
        );
        return Err(Trouble::new(l, words).at("person.role", words));
    }
    let (id, name) = (wanted.person_id.clone(), wanted.name.clone());
    let meta = forms::meta_seen(fields.get("request"), 0, version);
    keeper.put(v1::PutPersonRequest { meta, person: Some(wanted) }).await?;
    Ok(then("/admin/people/one", &[("id", &id)], "saved", &name))
}

/// Returns the id of the person that the form acts on. Fails if it is the administrator's own, so that nobody
/// can lock themselves out.
fn another(keeper: &Keeper, fields: &Fields) -> Shown<String> {
    let (l, id) = (keeper.l, fields.get("id"));
    if id != keeper.me.id {
        return Ok(id.to_owned());
    }
    Err(Trouble::new(
        l,
        l.t("Это вы сами: попросите другого администратора", "This is you: ask another administrator"),
    ))
}

async fn password(keeper: Keeper, Form(fields): Form<Fields>) -> Shown<Markup> {
    let person = person(&keeper, &another(&keeper, &fields)?).await?;
    give(&keeper, &fields, 0, &person).await
}

async fn close_account(keeper: &Keeper, fields: &Fields, id: &str) -> Shown<()> {
    let (meta, kind) = (forms::meta(fields.get("request"), 0), AccountKind::Operator.into());
    match keeper.put(v1::CloseAccountRequest { meta, kind, id: id.to_owned() }).await {
        Err(trouble) if !trouble.is("ACCOUNT_UNKNOWN") => Err(trouble),
        _ => Ok(()),
    }
}

async fn esia(keeper: Keeper, Form(fields): Form<Fields>) -> Shown {
    let id = another(&keeper, &fields)?;
    let digits: String =
        fields.get("oid").chars().filter(|sign| !sign.is_whitespace() && *sign != '№').collect();
    let words = keeper.l.t("Номер состоит из одних цифр", "The number has digits only");
    let oid = if digits.is_empty() { Ok(0) } else { digits.parse() };
    let oid = oid.map_err(|_| Trouble::new(keeper.l, words).at("oid", words))?;
    keeper
        .put(v1::SetEsiaLinkRequest { meta: forms::meta(fields.get("request"), 0), id: id.clone(), oid })
        .await?;
    Ok(then("/admin/people/one", &[("id", &id)], "saved", &id))
}

async fn close(keeper: Keeper, Form(fields): Form<Fields>) -> Shown {
    let id = another(&keeper, &fields)?;
    close_account(&keeper, &fields, &id).await?;
    Ok(then("/admin/people/one", &[("id", &id)], "closed", &id))
}

async fn remove(keeper: Keeper, Form(fields): Form<Fields>) -> Shown<Response> {
    let id = another(&keeper, &fields)?;
    // Close the account first, so that nobody can be signed in without being in the directory.
    close_account(&keeper, &fields, &id).await?;
    let request =
        v1::RemovePersonRequest { meta: forms::meta(fields.get("request"), 1), person_id: id.clone() };
    keeper.put(request).await?;
    Ok(then("/admin/people", &[], "removed", &id))
}
