//! Describes audit records in words that need no knowledge of the API.

use crate::{access::recorder::SUPPRESSED, failure::Language};
use okno_domain::{
    directory::Directory,
    method::{Disclosure, Method},
};
use okno_infra::security_log::{Action, Event};

/// Russian and English texts by key. A key may be several names separated by spaces.
type Texts = &'static [(&'static str, &'static str, &'static str)];

const ACTIONS: Texts = &[
    ("sign_in", "Вход", "Sign-in"),
    ("sign_out", "Выход", "Sign-out"),
    ("denied", "Обращение к системе", "A call"),
    ("read", "Просмотр персональных данных", "Viewing personal data"),
    ("changed", "Изменение данных", "Changing data"),
    ("exported", "Выгрузка данных", "Exporting data"),
    ("rights_changed", "Изменение прав", "Changing rights"),
    ("settings_changed", "Изменение настроек", "Changing settings"),
    ("power", "Событие электропитания", "A power event"),
];

const REASONS: Texts = &[
    ("SIGN_IN_WRONG", "неверный пароль или код", "wrong password or code"),
    ("SIGN_IN_LOCKED TRIES_EXHAUSTED", "слишком много попыток", "too many attempts"),
    ("SESSION_OVER", "сеанс закончился или не существует", "the session has ended or never existed"),
    ("RECEIPT_UNKNOWN", "неверный номер или код расписки", "wrong receipt number or code"),
    ("OFFICE_FOREIGN OFFICE_ACCOUNT_FOREIGN", "другой офис", "another office"),
    ("CASE_UNKNOWN", "дела нет или оно недоступно", "the case does not exist or is out of reach"),
    ("ACCOUNT_CLOSED", "вход закрыт", "the account is closed"),
    ("METHOD_UNKNOWN", "такого метода нет", "there is no such method"),
    ("CERTIFICATE_WRONG_KIND", "сертификат другого вида", "a certificate of another kind"),
    ("GRANT_OWN", "свои права менять нельзя", "a caller cannot change its own grant"),
    (
        "ESIA_REFUSES ESIA_UNTRUE ESIA_AWAY",
        "Госуслуги не подтвердили вход",
        "ЕСИА did not confirm the sign-in",
    ),
    ("ESIA_UNLINKED", "нет привязки к Госуслугам", "no account is linked to ЕСИА"),
    ("ESIA_NOT_ENOUGH", "нужен второй фактор", "a second factor is required"),
    ("PERSON_UNKNOWN", "сотрудника нет в справочнике", "the employee is not in the directory"),
    ("ACCESS_DENIED METHOD_NOT_ALLOWED FILE_UNKNOWN", "нет прав", "no right"),
];

/// The fields of a subject that are worth showing.
const FIELDS: Texts = &[
    ("person", "сотрудник", "employee"),
    ("holder", "учётная запись", "account"),
    ("role", "роль", "role"),
    ("authority", "ведомство", "authority"),
    ("department", "подразделение", "department"),
    ("office offices", "офис", "office"),
    ("window", "окно", "window"),
    ("workstation", "рабочее место", "workstation"),
    ("actions", "действия", "actions"),
    ("services", "услуги", "services"),
    ("all_cases", "все дела", "all cases"),
    ("mode", "режим", "mode"),
    ("report", "отчёт", "report"),
    ("register", "реестр", "register"),
    ("module", "модуль", "module"),
    ("node", "узел", "node"),
    ("level", "уровень", "level"),
    ("dry_run", "только проверка", "dry run"),
    ("step", "шаг", "step"),
    ("outcome", "исход", "outcome"),
];

const VALUES: Texts = &[
    ("officer", "специалист", "officer"),
    ("head", "руководитель", "head"),
    ("administrator", "администратор", "administrator"),
    ("auditor", "аудитор", "auditor"),
    ("editor", "методолог", "service editor"),
    ("director", "директор сети", "director of the network"),
    ("courier", "курьер", "courier"),
    ("call-operator", "оператор колл-центра", "call-centre operator"),
    ("authority", "сотрудник ведомства", "authority employee"),
    ("security", "специалист по безопасности", "security officer"),
    ("ACCESS_MODE_STRICT", "строгий", "strict"),
    ("ACCESS_MODE_LEGACY", "прежний", "legacy"),
    ("accept", "приём", "acceptance"),
    ("withdraw", "отзыв", "withdrawal"),
    ("send", "передача в ведомство", "sending to the authority"),
    ("suspend", "приостановка", "suspension"),
    ("resume", "возобновление", "resumption"),
    ("issue", "выдача результата", "issuing the result"),
    ("archive", "передача в архив", "archiving"),
    ("true", "да", "yes"),
    ("false", "нет", "no"),
    ("unknown", "неизвестен", "unknown"),
];

fn text(texts: Texts, key: &str, language: Language) -> Option<&'static str> {
    let found = texts.iter().find(|(keys, ..)| keys.split(' ').any(|own| own == key));
    found.map(|(_, russian, english)| language.t(russian, english))
}

/// Returns true if the event's method discloses this much.
pub fn discloses(event: &Event, disclosure: Disclosure) -> bool {
    Method::find(&event.method).is_some_and(|method| method.discloses == disclosure)
}

/// Splits the subject of an office server's record, `in office/<code> at <time>: <subject>`, into the last two parts.
fn office_parts(event: &Event) -> Option<(&str, &str)> {
    event.subject.strip_prefix("in office/")?.split_once(" at ")?.1.split_once(": ")
}

/// Returns the subject as the program that served the call wrote it.
pub fn subject(event: &Event) -> &str {
    office_parts(event).map_or(&event.subject, |(_, subject)| subject)
}

/// Returns the time at which an office server recorded the event. It reaches the trail later.
pub fn happened_ms(event: &Event) -> Option<u64> {
    u64::try_from(office_parts(event)?.0.parse::<jiff::Timestamp>().ok()?.as_millisecond()).ok()
}

/// Returns a caller as `<kind>/<id>`. The middleware stores its denials under `okno://<cluster>/<kind>/<id>`.
pub fn principal(stored: &str) -> &str {
    let path = stored.strip_prefix("okno://").and_then(|rest| rest.split_once('/'));
    path.map(|(_, path)| path).filter(|path| path.contains('/')).unwrap_or(stored)
}

/// Returns the account, as `<kind>/<id>`, whose password or code a refused caller tried.
pub fn tried_account(event: &Event) -> Option<String> {
    let (reason, account) = subject(event).split_once(' ')?;
    let (kind, id) = account.split_once(':')?;
    let tried = matches!(reason, "SIGN_IN_WRONG" | "SIGN_IN_LOCKED") && event.action() == Action::Denied;
    tried.then(|| format!("{}/{id}", kind.trim_start_matches("account/")))
}

/// Returns an address without the port 0, which stands for a browser's unknown port.
pub fn address(remote: &str) -> String {
    let portless = remote.parse::<std::net::SocketAddr>().ok().filter(|at| at.port() == 0);
    portless.map_or_else(|| remote.to_owned(), |at| at.ip().to_string())
}

/// Returns the name of the employee that `principal` is, or an empty string.
pub fn name(principal: &str, directory: &Directory) -> String {
    let person = principal.strip_prefix("operator/").and_then(|id| directory.person(id));
    person.map(|person| person.name.clone()).unwrap_or_default()
}

pub fn record(event: &Event, directory: &Directory, language: Language) -> String {
    let (action, subject) = (event.action(), subject(event));
    let what = Method::find(&event.method).map(|Method { description: (ru, en), .. }| language.t(ru, en));
    let what = what.or_else(|| text(ACTIONS, action.name(), language));
    let mut words = subject.split(' ');
    let mut parts = vec![what.unwrap_or_default().to_owned()];
    if action == Action::Denied {
        let mut reason = words.next().unwrap_or_default();
        if reason == SUPPRESSED {
            let label =
                language.t("Повторных отказов без отдельной записи", "Further refusals without a record");
            parts = vec![format!("{label}: {}", words.next().unwrap_or_default())];
            reason = words.next().unwrap_or_default();
        }
        let reason = text(REASONS, reason, language).unwrap_or(reason);
        if !reason.is_empty() {
            parts.push(format!("{}: {reason}", language.t("отказано", "refused")));
        }
    }
    if action != Action::SignIn && action != Action::SignOut {
        parts.extend(words.filter_map(|word| detail(word, directory, language)));
    }
    parts.join("; ")
}

/// Describes one word of a subject: a `name=value` pair, or an account as `[account/]<kind>:<id>`.
fn detail(word: &str, directory: &Directory, language: Language) -> Option<String> {
    let account = word.trim_start_matches("account/").split_once(':');
    let (field, value) = match account {
        Some(("operator", id)) => ("person", id),
        Some(("workstation" | "kiosk" | "board", id)) => ("holder", id),
        _ => word.split_once('=').filter(|(_, value)| !matches!(*value, "" | "*"))?,
    };
    let value = match field {
        "person" => directory.person(value).map(|person| person.name.as_str()),
        "office" | "offices" => directory.office(value).map(|office| office.name.as_str()),
        "role" | "mode" | "all_cases" | "dry_run" | "outcome" | "step" => text(VALUES, value, language),
        _ => None,
    }
    .unwrap_or(value);
    Some(format!("{}: {value}", text(FIELDS, field, language)?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_domain::entity::Entity;

    fn event(action: Action, method: &str, subject: &str) -> Event {
        Event::new(action, String::new(), String::new(), method.into(), subject.into())
    }

    #[test]
    fn records_are_described_without_the_names_of_methods() {
        let directory = Directory::empty(okno_domain::directory::ENTITY_ID);
        let said =
            |action, method, subject| record(&event(action, method, subject), &directory, Language::Russian);
        assert_eq!(
            said(Action::RightsChanged, Method::PutPerson.path, "person=anna role=auditor offices="),
            "Назначение роли и офисов; сотрудник: anna; роль: аудитор"
        );
        assert_eq!(
            said(Action::Denied, Method::SignIn.path, "SIGN_IN_WRONG operator:anna"),
            "Вход; отказано: неверный пароль или код; сотрудник: anna"
        );
        assert_eq!(said(Action::Changed, "SomethingNew", "case/1"), "Изменение данных");
    }

    #[test]
    fn callers_and_addresses_have_one_form() {
        assert_eq!(["okno://dev/admin/night", "admin/night"].map(principal), ["admin/night"; 2]);
        assert_eq!(["127.0.0.1:0", "[::1]:0", "[::1]:7"].map(address), ["127.0.0.1", "::1", "[::1]:7"]);
        let tried = |subject| tried_account(&event(Action::Denied, Method::SignIn.path, subject));
        assert_eq!(tried("SIGN_IN_WRONG operator:anna").as_deref(), Some("operator/anna"));
        assert_eq!((tried("SIGN_IN_WRONG"), tried("ACCESS_DENIED account/operator:anna")), (None, None));
    }

    #[test]
    fn an_office_servers_record_has_its_own_time_and_subject() {
        let event =
            event(Action::Read, Method::GetCase.path, "in office/tikhaya at 1970-01-01T00:00:02Z: a: b");
        assert_eq!((happened_ms(&event), subject(&event)), (Some(2_000), "a: b"));
    }
}
