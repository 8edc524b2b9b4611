//! Staff management: people, their roles and offices, and their sign-in credentials.

use super::{
    Done, check_unchanged, fields::latin, filter_box, missing_at, record_digest, redirect_done,
    secret::Secret,
};
use crate::{prelude::*, screens::directory};
use okno_client::v1::AccountKind;
use std::collections::BTreeMap;

/// The length of an initial password, in characters.
const PASSWORD_LEN: usize = 12;
/// The maximum number of rows displayed. To find others, the user types more of the name.
const ROWS_MAX: usize = 200;

pub fn routes() -> Pages {
    Pages::new()
        .route("/admin/people", ADMINS, get_post(list, list))
        .route("/admin/people/list", ADMINS, get_post(fragment, fragment))
        .route("/admin/people/add", ADMINS, get_post(add, create))
        .route("/admin/people/one", ADMINS, get_post(one, save))
        .route("/admin/people/password", ADMINS, post(password))
        .route("/admin/people/signatory", ADMINS, post(super::signatory::save))
        .route("/admin/people/esia", ADMINS, post(esia))
        .route("/admin/people/unlock", ADMINS, post(unlock))
        .route("/admin/people/close", ADMINS, post(close))
        .route("/admin/people/remove", ADMINS, post(remove))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Find {
    find: String,
}

async fn list(admin: SignedIn, Query(done): Query<Done>, Form(find): Form<Find>) -> PageResult<Html> {
    let l = admin.l;
    let rows = rows(&admin, &find.find).await?;
    let content = html! {
        h1 { (l.t("Сотрудники", "Staff")) }
        (done.note(l))
        div.bar {
            form.inline method="post" action="/admin/people" role="search" data-personal {
                div.field {
                    label for="find" { (l.t("Сотрудник", "Name")) }
                    input #find name="find" type="search" value=(find.find) data-find="/admin/people/list" data-into="#people" autocomplete="off" spellcheck="false";
                }
                button.second { (l.t("Найти", "Find")) }
            }
            a.button href="/admin/people/add" { (l.t("Добавить сотрудника", "Add a person")) }
        }
        div #people { (rows) }
    };
    Ok(admin.page(l.t("Сотрудники", "Staff"), content))
}

async fn fragment(admin: SignedIn, Form(find): Form<Find>) -> PageResult<Html> {
    rows(&admin, &find.find).await
}

async fn accounts(admin: &SignedIn, ids: Vec<String>) -> PageResult<BTreeMap<String, v1::Account>> {
    if ids.is_empty() {
        return Ok(BTreeMap::new());
    }
    let accounts = every!(
        admin.call,
        ListAccountsRequest { kind: AccountKind::Operator.into(), ids: ids.clone() },
        accounts
    );
    Ok(accounts.into_iter().map(|account| (account.id.clone(), account)).collect())
}

async fn rows(admin: &SignedIn, find: &str) -> PageResult<Html> {
    let l = admin.l;
    let (people, (offices, names)) =
        tokio::try_join!(directory::all_people(admin), directory::named_offices(admin))?;
    let offset = offices.first().map_or(0, |office| office.utc_offset_minutes);
    let at = |person: &v1::OfficePerson| {
        Vec::from_iter(person.offices.iter().map(|code| crate::screens::names::named(&names, code)))
            .join(", ")
    };
    let find = directory::folded(find);
    let rows = people.iter().filter(|(_, text)| find.split_whitespace().all(|word| text.contains(word)));
    let rows = Vec::from_iter(rows.map(|(person, _)| person));
    let accounts =
        accounts(admin, rows.iter().take(ROWS_MAX).map(|person| person.person_id.clone()).collect()).await?;
    Ok(html! {
        @if rows.is_empty() { (empty_message(l.t("Никого не нашлось", "Nobody was found"))) }
        @else {
            table {
                (columns(l, &[
                    Column::Text("Сотрудник", "Person"), Column::Text("Имя для входа", "User name"), Column::Text("Роль", "Role"),
                    Column::Text("Офисы", "Offices"), Column::Text("Вход", "Access"),
                ]))
                tbody { @for person in rows.iter().take(ROWS_MAX) {
                    tr {
                        th scope="row" { a href=(format!("/admin/people/one?id={}", person.person_id)) { (person.name) } }
                        td { (person.person_id) } td { (labels::role(l, &person.role)) @if let Some(position) = &person.position { br; small { (position.post) } } } td { (at(person)) }
                        td { (access(l, accounts.get(&person.person_id), offset)) }
                    }
                } }
            }
            @if rows.len() > ROWS_MAX { p { (l.t("Показаны первые ", "Shown are the first ")) (ROWS_MAX) (l.t(" из ", " of ")) (rows.len()) (l.t(": введите часть имени", ": type a part of the name")) } }
        }
    })
}

/// Renders the state of a person's account: no password, locked or last used, and its sign-in methods.
fn access(l: Language, account: Option<&v1::Account>, offset: i32) -> Html {
    let Some(account) = account else {
        return html! { span.tag.bad { (l.t("нет пароля", "no password")) } };
    };
    html! {
        @if account.locked_until.is_some() {
            span.tag.bad { (l.t("закрыт до ", "locked until ")) (time::clock(account.locked_until.as_ref(), offset)) } " " (l.t("неверные пароли", "wrong passwords"))
        } @else if account.password_due { (l.t("первый пароль ещё не сменён", "first password not changed yet")) }
        @else if account.used_at.is_some() { (l.t("последний раз ", "last seen ")) (time::moment(account.used_at.as_ref(), offset)) }
        @else { (l.t("сейчас не в системе", "not signed in")) }
        @if account.second_factor { " " (Tag::Plain.of(l.t("вход с кодом", "second factor"))) }
        @if account.esia_oid != 0 { " " (Tag::Plain.of(l.t("Госуслуги", "ESIA"))) }
    }
}

async fn form(
    admin: &SignedIn,
    person: &v1::OfficePerson,
    offices: &[v1::Office],
    adding: bool,
) -> PageResult<Html> {
    let (l, position) = (admin.l, person.position.clone().unwrap_or_default());
    let authorities = admin.call(v1::ListAuthoritiesRequest::default()).await?.authorities;
    let authorities = authorities.iter().map(|one| (one.code.as_str(), labels::text(l, one.name.as_ref())));
    let roles = [
        Role::Officer.name(),
        Role::Head.name(),
        Role::Director.name(),
        Role::Courier.name(),
        Role::CallOperator.name(),
        Role::Authority.name(),
        Role::Administrator.name(),
        Role::Editor.name(),
        Role::Auditor.name(),
        Role::Security.name(),
    ]
    .map(|role| (role, labels::role(l, role)));
    Ok(html! {
        (field(Field { name: "person.name", label: l.t("Фамилия, имя, отчество", "Name"), value: &person.name, required: true, focus: adding, ..Field::default() }))
        @if adding {
            (field(Field { name: "person.id", label: l.t("Имя для входа", "User name"), hint: l.t("Пусто — сделаем из фамилии: obraztsova", "Empty: made from the last name, such as obraztsova"), ..Field::default() }))
        } @else { input type="hidden" name="person.id" value=(person.person_id); }
        (choice("person.role", l.t("Роль", "Role"), &person.role, roles))
        (field(Field { name: "person.position.post", label: l.t("Должность", "Post"), value: &position.post, hint: l.t("Печатается рядом с подписью", "It is printed beside the signature"), ..Field::default() }))
        div data-when="person.role" data-equals=r#"["authority"]"# {
            (choice("person.position.authority", l.t("Ведомство", "Authority"), &position.authority, [("", l.t("выберите", "choose"))].into_iter().chain(authorities)))
            (field(Field { name: "person.position.department", label: l.t("Подразделение ведомства", "Department of the authority"), value: &position.department, hint: l.t("Как в описании услуги. Пусто — все подразделения", "As the service names it. Empty: all departments"), ..Field::default() }))
        }
        fieldset {
            legend { (l.t("Офисы, где работает", "Offices where the person works")) }
            @if offices.len() > 8 { (filter_box(l, "#offices")) }
            div #offices.boxes { @for office in offices {
                label { input type="checkbox" name="person.offices" value=(office.code) checked[person.offices.contains(&office.code)]; (office.name) }
            } }
        }
    })
}

async fn add(admin: SignedIn) -> PageResult<Html> {
    let l = admin.l;
    let offices = directory::all_offices(&admin).await?;
    let person = v1::OfficePerson { role: Role::Officer.name().to_owned(), ..Default::default() };
    let inputs = form(&admin, &person, &offices, true).await?;
    let content = html! {
        h1 { (l.t("Новый сотрудник", "A new person")) }
        form.panel method="post" action="/admin/people/add" {
            (request())
            input type="hidden" name="code" value=(okno_client::new_code(PASSWORD_LEN));
            (inputs)
            button { (l.t("Добавить и выдать пароль", "Add and set a password")) }
        }
    };
    Ok(admin.page(l.t("Новый сотрудник", "A new person"), content))
}

/// Builds a person from the form. An empty sign-in name is derived from the surname.
fn from_form(l: Language, fields: &Posted) -> PageResult<v1::OfficePerson> {
    let name = fields.get("person.name");
    let id = match fields.get("person.id") {
        "" => latin(name.split_whitespace().next().unwrap_or_default()),
        id => id.to_owned(),
    };
    let (role, offices) = (fields.get("person.role"), fields.all("person.offices").map(str::to_owned));
    let offices: Vec<String> = offices.collect();
    if is_among(role, &[Role::Officer, Role::Head, Role::Courier]) && offices.is_empty() {
        return Err(PageError::new(l, l.t("Отметьте хотя бы один офис", "Tick at least one office")));
    }
    let of_authority =
        |name: &str| if is_among(role, AUTHORITIES) { fields.get(name).to_owned() } else { String::new() };
    let position = v1::StaffPosition {
        post: okno_application::typed::line(fields.get("person.position.post")),
        authority: of_authority("person.position.authority"),
        department: of_authority("person.position.department"),
    };
    // An empty position is unset, as it is in the responses with which the result is compared.
    let position = Some(position).filter(|position| *position != v1::StaffPosition::default());
    Ok(v1::OfficePerson { person_id: id, name: name.to_owned(), role: role.to_owned(), offices, position })
}

async fn create(admin: SignedIn, fields: Posted) -> PageResult<Html> {
    let l = admin.l;
    let mut person = from_form(l, &fields)?;
    // The sign-in page converts names to lowercase.
    person.person_id = person.person_id.to_lowercase();
    let version = match missing_at(person_versioned(&admin, &person.person_id).await)? {
        Err(version) => version,
        // An identical person means that this form was resubmitted.
        Ok((other, version)) if other == person => version,
        Ok((other, _)) => {
            let message = format!("{} {}", l.t("Так входит", "This is the name of"), other.name);
            return Err(PageError::new(
                l,
                l.t("Имя для входа уже занято, впишите другое", "The name is taken: type another one"),
            )
            .with_field("person.id", message));
        }
    };
    let meta = forms::meta_seen(fields.get("request"), 0, version);
    let request = v1::PutPersonRequest { meta, person: Some(person.clone()) };
    admin.put(request).await?;
    issue_password(&admin, &fields, 1, &person).await
}

/// Sets a person's initial password and displays it. The call's request id is derived from the form's id and
/// `n` (see [`forms::meta`]).
async fn issue_password(
    admin: &SignedIn,
    fields: &Posted,
    n: u32,
    person: &v1::OfficePerson,
) -> PageResult<Html> {
    let (l, code) = (admin.l, fields.get("code"));
    let request = v1::PutAccountRequest {
        meta: forms::meta(fields.get("request"), n),
        kind: AccountKind::Operator.into(),
        id: person.person_id.clone(),
        password: code.to_owned(),
    };
    admin.put(request).await?;
    let secret = Secret {
        title: l.t("Временный пароль", "Temporary password"),
        facts: vec![
            (l.t("Сотрудник", "Person"), &person.name),
            (l.t("Имя для входа", "User name"), &person.person_id),
        ],
        label: l.t("Пароль", "Password"),
        code,
        instructions: html! { p { (l.t("Вводится без пробелов, большими буквами. При первом входе система попросит придумать свой.", "Type it without spaces, in capitals. At the first sign-in one chooses an own one.")) } },
        back: "/admin/people",
    };
    Ok(secret.page(admin))
}

#[derive(Debug, Deserialize)]
struct Id {
    id: String,
}

async fn person(admin: &SignedIn, id: &str) -> PageResult<v1::OfficePerson> {
    person_versioned(admin, id).await.map(|(person, _)| person)
}

/// Fetches a person, together with the directory version that a subsequent change must name.
async fn person_versioned(admin: &SignedIn, id: &str) -> PageResult<(v1::OfficePerson, u64)> {
    let request = v1::GetPersonRequest { person_id: id.to_owned(), ..Default::default() };
    let found = admin.call(request).await?;
    Ok((found.person.unwrap_or_default(), found.version))
}

async fn one(admin: SignedIn, Query(id): Query<Id>, Query(done): Query<Done>) -> PageResult<Html> {
    let l = admin.l;
    let person = person(&admin, &id.id).await?;
    let account = accounts(&admin, vec![person.person_id.clone()]).await?.remove(&person.person_id);
    let offices = directory::all_offices(&admin).await?;
    let offset = offices.first().map_or(0, |office| office.utc_offset_minutes);
    let signatory = super::signatory::panel(&admin, &person).await;
    let inputs = form(&admin, &person, &offices, false).await?;
    let own = person.person_id == admin.me.id;
    let of = || html! { (request()) input type="hidden" name="id" value=(person.person_id); };
    let content = html! {
        h1 { (person.name) }
        (done.note(l))
        div.columns {
            form.panel method="post" action="/admin/people/one" {
                (request())
                input type="hidden" name="seen" value=(record_digest(&person));
                (inputs)
                button { (l.t("Сохранить", "Save")) }
            }
            div.panel {
                h2 { (l.t("Вход в систему", "Access")) }
                p { (l.t("Имя для входа: ", "User name: ")) strong { (person.person_id) } }
                p { (access(l, account.as_ref(), offset)) }
                @if account.as_ref().is_some_and(|account| account.locked_until.is_some()) {
                    form.act method="post" action="/admin/people/unlock" { (of()) button.second { (l.t("Снять запрет после неверных попыток", "Unlock the account")) } }
                }
                @if own { p { a href="/account" { (l.t("Сменить свой пароль", "Change your own password")) } } }
                @else {
                    (note(l, false, l.t("Новый пароль отменяет прежний пароль, коды из приложения и привязку к Госуслугам и снимает запрет после неверных попыток. Открытые сеансы закончатся.", "A new password ends the old one, the second factor, the link to ESIA and a lock after wrong tries. Open sessions end.")))
                    form.act method="post" action="/admin/people/password" {
                        (of()) input type="hidden" name="code" value=(okno_client::new_code(PASSWORD_LEN));
                        button.second { @if account.is_some() { (l.t("Выдать новый пароль", "Reset the password")) } @else { (l.t("Выдать пароль", "Set a password")) } }
                    }
                    @if let Some(account) = account.as_ref().filter(|account| admin.visit.app.settings.esia || account.esia_oid != 0) {
                        @let oid = if account.esia_oid == 0 { String::new() } else { account.esia_oid.to_string() };
                        form method="post" action="/admin/people/esia" {
                            (of())
                            (field(Field { name: "oid", label: l.t("Номер записи на Госуслугах", "Number in ESIA"), value: &oid, digits: true, hint: l.t("Сотрудник видит его, когда пробует войти через Госуслуги. Пусто — отвязать", "The person sees it on trying to sign in through ESIA. Empty: no link"), ..Field::default() }))
                            button.second { (l.t("Сохранить привязку", "Save the link")) }
                        }
                    }
                    @if account.is_some() {
                        details { summary { (l.t("Закрыть вход", "Block access")) }
                            p { (l.t("Человек сразу выйдет из системы и не сможет войти, пока вы не выдадите новый пароль.", "The person is signed out at once and stays out until you give a new password.")) }
                            form.act method="post" action="/admin/people/close" { (of()) button.danger { (l.t("Закрыть вход", "Block access")) } }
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
    Ok(admin.page(&person.name, content))
}

async fn save(admin: SignedIn, fields: Posted) -> PageResult {
    let l = admin.l;
    let mut wanted = from_form(l, &fields)?;
    let (now, version) = person_versioned(&admin, &wanted.person_id).await?;
    check_unchanged(l, &fields, &now, &wanted)?;
    if wanted.person_id == admin.me.id && wanted.role != now.role {
        let message = l.t(
            "Свою роль изменить нельзя: попросите другого администратора",
            "Nobody changes the own role: ask another administrator",
        );
        return Err(PageError::new(l, message).with_field("person.role", message));
    }
    // An unset position would keep the stored one.
    wanted.position.get_or_insert_default();
    let (id, name) = (wanted.person_id.clone(), wanted.name.clone());
    let meta = forms::meta_seen(fields.get("request"), 0, version);
    admin.put(v1::PutPersonRequest { meta, person: Some(wanted) }).await?;
    Ok(redirect_done("/admin/people/one", &[("id", &id)], "saved", &name))
}

/// Returns the id of the person that the form acts on. Fails if it is the administrator's own, so that nobody
/// can lock themselves out.
fn other_person_id(admin: &SignedIn, fields: &Posted) -> PageResult<String> {
    let (l, id) = (admin.l, fields.get("id"));
    if id != admin.me.id {
        return Ok(id.to_owned());
    }
    Err(PageError::new(
        l,
        l.t("Это вы сами: попросите другого администратора", "This is you: ask another administrator"),
    ))
}

async fn password(admin: SignedIn, fields: Posted) -> PageResult<Html> {
    let person = person(&admin, &other_person_id(&admin, &fields)?).await?;
    issue_password(&admin, &fields, 0, &person).await
}

async fn close_account(admin: &SignedIn, fields: &Posted, id: &str) -> PageResult<()> {
    let (meta, kind) = (fields.meta(), AccountKind::Operator.into());
    match admin.put(v1::CloseAccountRequest { meta, kind, id: id.to_owned() }).await {
        Err(error) if !error.is(reason::ACCOUNT_UNKNOWN) => Err(error),
        _ => Ok(()),
    }
}

async fn esia(admin: SignedIn, fields: Posted) -> PageResult {
    let id = other_person_id(&admin, &fields)?;
    let digits: String = fields
        .get("oid")
        .chars()
        .filter(|character| !character.is_whitespace() && *character != '№')
        .collect();
    let message = admin.l.t("Номер состоит из одних цифр", "The number has digits only");
    let oid = if digits.is_empty() { Ok(0) } else { digits.parse() };
    let oid = oid.map_err(|_| PageError::new(admin.l, message).with_field("oid", message))?;
    admin.put(v1::SetEsiaLinkRequest { meta: fields.meta(), id: id.clone(), oid }).await?;
    Ok(redirect_done("/admin/people/one", &[("id", &id)], "saved", &id))
}

async fn unlock(admin: SignedIn, fields: Posted) -> PageResult {
    let (meta, id) = (fields.meta(), fields.get("id"));
    admin
        .put(v1::UnlockAccountRequest { meta, kind: AccountKind::Operator.into(), id: id.to_owned() })
        .await?;
    Ok(redirect_done("/admin/people/one", &[("id", id)], "saved", id))
}

async fn close(admin: SignedIn, fields: Posted) -> PageResult {
    let id = other_person_id(&admin, &fields)?;
    close_account(&admin, &fields, &id).await?;
    Ok(redirect_done("/admin/people/one", &[("id", &id)], "closed", &id))
}

async fn remove(admin: SignedIn, fields: Posted) -> PageResult<Response> {
    let id = other_person_id(&admin, &fields)?;
    // Close the account first, so that nobody can be signed in without being in the directory.
    close_account(&admin, &fields, &id).await?;
    let request =
        v1::RemovePersonRequest { meta: forms::meta(fields.get("request"), 1), person_id: id.clone() };
    admin.put(request).await?;
    Ok(redirect_done("/admin/people", &[], "removed", &id))
}
