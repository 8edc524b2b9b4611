//! The grants of portals, connectors and `admin` certificates, and the access mode.

use super::{Done, check_unchanged, fields::split_list, filter_box, record_digest, redirect_done};
use crate::prelude::*;
use okno_client::v1::AccessMode;

const LIST: &str = "/admin/grants";
const ONE: &str = "/admin/grants/one";

pub fn routes() -> Pages {
    Pages::new()
        .route(LIST, ADMINS, get(list))
        .route(ONE, ADMINS, get_post(one, save))
        .route("/admin/grants/revoke", ADMINS, post(revoke))
        .route("/admin/grants/mode", ADMINS, post(switch_mode))
}

fn kinds(l: Language) -> [(&'static str, &'static str); 3] {
    [
        ("portal", l.t("Портал", "Portal")),
        ("connector", l.t("Программа обмена", "Connector")),
        ("admin", l.t("Инженер кластера", "Cluster operator")),
    ]
}

fn link(kind: &str, id: &str) -> Html {
    html! { a href=(url_with(ONE, &[("kind", kind), ("id", id)])) { (kind) "/" (id) } }
}

/// Describes the cases that a grant reaches.
pub(crate) fn reach(l: Language, grant: &v1::Grant) -> &'static str {
    let limited = !grant.services.is_empty() || !grant.offices.is_empty();
    match (grant.kind.as_str(), grant.all_cases, limited) {
        _ if grant.actions.is_empty() => l.t("никакие: права отозваны", "none: revoked"),
        ("admin", ..) if grant.actions.iter().any(|action| action == "read-cases") => l.t("все", "all"),
        ("admin", ..) => l.t("никакие", "none"),
        (_, true, false) => l.t("все", "all"),
        (_, true, true) => l.t("все по указанным услугам и офисам", "all of the listed services and offices"),
        (_, false, _) => l.t("только свои", "only its own"),
    }
}

async fn list(admin: SignedIn, Query(done): Query<Done>) -> PageResult<Html> {
    let l = admin.l;
    let found = admin.call(v1::ListGrantsRequest::default()).await?;
    let strict = found.mode() == AccessMode::Strict;
    let title = l.t("Права систем", "Grants");
    let content = html! {
        h1 { (title) }
        (done.note(l))
        section #mode.panel {
            h2 { @if strict { (l.t("Строгий режим", "Strict mode")) } @else { (l.t("Прежний режим", "Legacy mode")) } }
            @if strict {
                p { (l.t("Портал или программа обмена без разрешения работает только со своими делами и в пределах квот.", "A portal or connector without a grant works only with its own cases, and within the quotas.")) }
            } @else {
                (note(l, false, l.t("Порталу или программе обмена без разрешения доступны все дела региона. Выдайте разрешения тем, кому нужны чужие дела, и включите строгий режим.", "A portal or connector without a grant reaches every case of the region. Give grants to those that need other cases than their own, and switch to strict mode.")))
            }
            details { summary { (l.t("Сменить режим", "Switch the mode")) }
                p { (l.t("Режим сменится сразу. От него зависят и другие строгие умолчания: они перечислены в руководстве администратора.", "The mode changes at once. It also governs other strict defaults, which the administrator's manual lists.")) }
                form.act method="post" action="/admin/grants/mode" {
                    (request())
                    input type="hidden" name="mode" value=(if strict { "legacy" } else { "strict" });
                    button.danger[strict] { @if strict { (l.t("Вернуть прежний режим", "Return to legacy mode")) } @else { (l.t("Включить строгий режим", "Switch to strict mode")) } }
                }
            }
        }
        @if found.grants.len() + found.unlisted.len() > 8 { (filter_box(l, "#grants")) }
        @if found.grants.is_empty() && found.unlisted.is_empty() { (empty_message(l.t("Разрешений пока нет", "There are no grants yet"))) }
        @else {
            table {
                (columns(l, &[Column::Text("Сертификат", "Certificate"), Column::Text("Дела", "Cases"), Column::Text("Основание", "Note")]))
                tbody #grants {
                    @for grant in &found.grants {
                        tr { th scope="row" { (link(&grant.kind, &grant.id)) } td { (reach(l, grant)) } td { (grant.note) } }
                    }
                    @for caller in &found.unlisted {
                        @let default = found.defaults.iter().find(|grant| grant.kind == caller.kind);
                        tr {
                            th scope="row" { (link(&caller.kind, &caller.id)) }
                            td { (default.map_or("", |grant| reach(l, grant))) }
                            td { @if caller.kind == "admin" {
                                span.tag.bad { (l.t("не ограничен: все права", "not limited: every right")) }
                            } @else {
                                span.tag.bad[!strict] { (l.t("права по умолчанию", "default rights")) }
                            } }
                        }
                    }
                }
            }
        }
        form.panel method="get" action=(ONE) {
            h2 { (l.t("Новое разрешение", "A new grant")) }
            (choice("kind", l.t("Вид сертификата", "Kind of certificate"), "portal", kinds(l)))
            (field(Field { name: "id", label: l.t("Имя в сертификате", "Id in the certificate"), hint: l.t("Для portal/region это region", "For portal/region, it is region"), required: true, ..Field::default() }))
            button { (l.t("Далее", "Next")) }
        }
    };
    Ok(admin.page(title, content))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Identity {
    kind: String,
    id: String,
}

/// Returns the stored grant of a certificate, or an empty message if it has none.
fn stored(found: &v1::ListGrantsResponse, kind: &str, id: &str) -> v1::Grant {
    found.grants.iter().find(|grant| grant.kind == kind && grant.id == id).cloned().unwrap_or_default()
}

async fn one(
    admin: SignedIn,
    Query(identity): Query<Identity>,
    Query(done): Query<Done>,
) -> PageResult<Html> {
    let l = admin.l;
    // People paste the whole identity, whose kind then wins over the chosen one.
    let mut typed = identity.id.rsplit('/').map(str::trim);
    let (id, kind) = (typed.next().unwrap_or_default(), typed.next().unwrap_or(&identity.kind));
    let found = admin.call(v1::ListGrantsRequest::default()).await?;
    let default = found.defaults.iter().find(|grant| grant.kind == kind && !id.is_empty());
    let default = default.ok_or_else(|| PageError::not_found(l))?;
    let grant = stored(&found, kind, id);
    let allowed = if grant.id.is_empty() { &default.actions } else { &grant.actions };
    let quotas = grant.quotas.unwrap_or_default();
    let quota = |name: &str, label: &str, value: Option<u32>, hint: &str| {
        let value = value.map(|value| value.to_string()).unwrap_or_default();
        field(Field { name, label, value: &value, hint, digits: true, ..Field::default() })
    };
    let of = || html! { (request()) input type="hidden" name="kind" value=(kind); input type="hidden" name="id" value=(id); };
    let title = format!("{kind}/{id}");
    let content = html! {
        h1 { (title) }
        (done.note(l))
        form.panel method="post" action=(ONE) {
            (of())
            input type="hidden" name="seen" value=(record_digest(&grant));
            fieldset {
                legend { (l.t("Что разрешено", "Allowed actions")) }
                div.boxes { @for action in found.actions.iter().filter(|action| action.kinds.iter().any(|own| own == kind)) {
                    label { input type="checkbox" name="grant.actions" value=(action.name) checked[allowed.contains(&action.name)]; (action.description) }
                } }
            }
            @if kind != "admin" {
                @let all = l.t("Коды через запятую. Пусто — все", "Codes, separated by commas. Empty: all");
                (choice("grant.all_cases", l.t("Какие дела доступны", "Which cases it reaches"), if grant.all_cases { "1" } else { "" }, [("", l.t("Только свои", "Only its own")), ("1", l.t("Все дела этих услуг и офисов", "All cases of these services and offices"))]))
                (field(Field { name: "grant.services", label: l.t("Услуги", "Services"), value: &grant.services.join(", "), hint: all, ..Field::default() }))
                (field(Field { name: "grant.offices", label: l.t("Офисы", "Offices"), value: &grant.offices.join(", "), hint: all, ..Field::default() }))
                (quota("grant.quotas.bookings_percent", l.t("Доля мест для записи на день, %", "Share of a day's slots, %"), quotas.bookings_percent, l.t("Пусто — 50", "Empty: 50")))
                (quota("grant.quotas.bookings_per_reference", l.t("Записей на одного заявителя", "Bookings under one reference"), quotas.bookings_per_reference, l.t("Пусто — 5", "Empty: 5")))
                (quota("grant.quotas.documents_per_case", l.t("Документов в одно дело", "Documents per case"), quotas.documents_per_case, l.t("Пусто — 100", "Empty: 100")))
            }
            (field(Field { name: "grant.note", label: l.t("Основание", "Note"), value: &grant.note, hint: l.t("Например, номер соглашения", "For example, the number of a contract"), ..Field::default() }))
            button { (l.t("Сохранить", "Save")) } " "
            a.button.second href=(LIST) { (l.t("К списку", "Back to the list")) }
        }
        details { summary { (l.t("Отозвать права", "Revoke")) }
            p { (l.t("Сертификат сразу потеряет все права, пока вы не выдадите их снова.", "The certificate loses every right at once, until you grant them again.")) }
            form.act method="post" action="/admin/grants/revoke" { (of()) button.danger { (l.t("Отозвать все права", "Revoke every right")) } }
        }
    };
    Ok(admin.page(&title, content))
}

/// Reads a quota as people type it, with spaces or a percent sign. An empty field means the default.
fn quota_from(l: Language, fields: &Posted, name: &str) -> PageResult<Option<u32>> {
    let digits: String = fields.get(name).chars().filter(|one| !one.is_whitespace() && *one != '%').collect();
    let message =
        l.t("Впишите целое число или оставьте поле пустым", "Type a whole number, or leave the field empty");
    let number = (!digits.is_empty()).then(|| digits.parse()).transpose();
    number.map_err(|_| PageError::new(l, message).with_field(name, message))
}

async fn save(admin: SignedIn, fields: Posted) -> PageResult {
    let (l, kind, id) = (admin.l, fields.get("kind"), fields.get("id"));
    let codes = |name: &str| {
        let mut codes = split_list(&fields.get(name).replace(' ', ","));
        codes.sort();
        codes
    };
    let wanted = v1::Grant {
        kind: kind.to_owned(),
        id: id.to_owned(),
        actions: fields.all("grant.actions").map(str::to_owned).collect(),
        services: codes("grant.services"),
        offices: codes("grant.offices"),
        all_cases: fields.is_set("grant.all_cases"),
        quotas: Some(v1::GrantQuotas {
            bookings_percent: quota_from(l, &fields, "grant.quotas.bookings_percent")?,
            bookings_per_reference: quota_from(l, &fields, "grant.quotas.bookings_per_reference")?,
            documents_per_case: quota_from(l, &fields, "grant.quotas.documents_per_case")?,
        }),
        note: fields.get("grant.note").to_owned(),
    };
    let found = admin.call(v1::ListGrantsRequest::default()).await?;
    check_unchanged(l, &fields, &stored(&found, kind, id), &wanted)?;
    let put = v1::PutGrantRequest { meta: fields.meta(), grant: Some(wanted) };
    admin.put(put).await.map_err(|error| {
        let unknown = [("service", "grant.services"), ("office", "grant.offices")]
            .into_iter()
            .find_map(|(detail, name)| Some((name, error.details.get(detail)?.clone())));
        match unknown {
            Some((name, code)) => {
                error.with_field(name, format!("{}: {code}", l.t("Нет такого кода", "No such code")))
            }
            None => error,
        }
    })?;
    Ok(redirect_done(LIST, &[], "saved", &format!("{kind}/{id}")))
}

async fn revoke(admin: SignedIn, fields: Posted) -> PageResult {
    let (kind, id) = (fields.get("kind").to_owned(), fields.get("id").to_owned());
    let name = format!("{kind}/{id}");
    admin.put(v1::RevokeGrantRequest { meta: fields.meta(), kind, id }).await?;
    Ok(redirect_done(LIST, &[], "revoked", &name))
}

async fn switch_mode(admin: SignedIn, fields: Posted) -> PageResult {
    let (mode, name) = match fields.get("mode") {
        "strict" => (AccessMode::Strict, admin.l.t("строгий режим", "strict mode")),
        "legacy" => (AccessMode::Legacy, admin.l.t("прежний режим", "legacy mode")),
        _ => (AccessMode::Unspecified, ""),
    };
    admin.put(v1::SetAccessModeRequest { meta: fields.meta(), mode: mode.into() }).await?;
    Ok(redirect_done(LIST, &[], "saved", name))
}
