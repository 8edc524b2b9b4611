//! Describes audit records in words that need no knowledge of the API.

use crate::{access::recorder::SUPPRESSED, failure::Language};
use okno_domain::directory::Directory;
use okno_infra::security_log::{Action, Event};

/// Russian and English texts by key. A key may be several names separated by spaces.
type Texts = &'static [(&'static str, &'static str, &'static str)];

/// What each method does. A method that is missing here is described by its action.
const METHODS: Texts = &[
    ("SignIn", "Вход", "Sign-in"),
    ("SignInByEsia", "Вход через Госуслуги", "Sign-in through ЕСИА"),
    ("GetCase", "Просмотр дела", "Viewing a case"),
    ("SearchRegion", "Поиск во всех офисах", "Searching all offices"),
    ("GetRegionCase", "Просмотр заявителя из другого офиса", "Viewing another office's applicant"),
    ("ChooseIssuingOffice", "Выбор офиса выдачи", "Choosing the issuing office"),
    ("FindCaseStatus", "Поиск дела по звонку", "Finding a case for a caller"),
    ("ListAuthoritySets GetAuthoritySet", "Просмотр комплектов ведомством", "An authority viewing its sets"),
    ("HandleAuthoritySet", "Отметка ведомства о комплекте", "An authority's entry about a set"),
    ("PutAbsence RemoveAbsence", "Изменение отсутствий сотрудника", "Changing an employee's absences"),
    ("GetAnswers", "Просмотр заявления", "Viewing an application"),
    ("ImportCase ImportBooking", "Перенос из прежней системы", "Import from the previous system"),
    ("ExportCases", "Выгрузка открытых дел", "Exporting open cases"),
    ("GetCaseHistory", "Просмотр истории дела", "Viewing a case's history"),
    ("GetCaseProof", "Выгрузка истории дела с доказательством", "Exporting a case's history with its proof"),
    ("ListCases FindCaseByNumber", "Поиск или список дел", "Searching or listing cases"),
    ("ListReadyCases ListInbox ListInternalRequests ListWaitingRequests", "Список дел", "Listing cases"),
    ("WatchCases", "Слежение за изменениями дел", "Watching changes of cases"),
    ("ListScans GetDocumentSet ListPrints", "Просмотр списка документов", "Listing documents"),
    ("ListSignatures GetStatement CheckSignature", "Просмотр подписей", "Viewing signatures"),
    ("GetPicture", "Просмотр скана", "Viewing a scan"),
    ("GetFileContent", "Скачивание файла", "Downloading a file"),
    ("GetSheet PrintCaseForm PrintPaymentDocument PrintTransfer", "Печать документа", "Printing a document"),
    ("ProposeRequests", "Просмотр дела: какие сведения нужны", "Viewing a case: the data that it needs"),
    ("CheckRequest", "Подготовка запроса в ведомство", "Preparing a request to an authority"),
    ("AskKinds AskSigned AskChannels RecordRequest", "Запрос в ведомство", "Request to an authority"),
    ("ListKindRequests ListExchanges", "Просмотр запросов в ведомства", "Viewing requests to authorities"),
    (
        "GetAnswer GetMessageBody GetChannelBody FetchParkedLetters",
        "Чтение сообщения или ответа",
        "Reading a message or an answer",
    ),
    (
        "AttachConnector PullMessages SettleMessages FetchBody",
        "Передача во внешнюю систему",
        "Delivery to an outside system",
    ),
    ("ListCaseNotices", "Просмотр уведомлений заявителю", "Viewing an applicant's notices"),
    ("GetProgress", "Проверка хода дела по коду расписки", "Checking a case by its receipt code"),
    ("GetCaseByTelephone ListCallerCases", "Справка по телефону", "Inquiry by telephone"),
    ("SendAppointmentCode", "Отправка кода для записи", "Sending a code for a booking"),
    ("BookAppointment MoveAppointment CancelAppointment", "Запись на сайте", "Booking on the site"),
    ("GetDraft", "Просмотр черновика", "Viewing a draft"),
    (
        "ListBookings ListConsultations",
        "Просмотр записи или консультаций",
        "Viewing bookings or consultations",
    ),
    ("GetTransfer", "Просмотр реестра передачи", "Viewing a transfer"),
    ("GetComplaint ListComplaints", "Просмотр жалоб", "Viewing complaints"),
    ("GetRegisterEntry ListRegisterEntries", "Просмотр реестра", "Viewing a register"),
    ("OpenCase", "Создание дела", "Creating a case"),
    ("AdvanceCase", "Изменение состояния дела", "Changing a case's state"),
    ("CorrectApplicants", "Исправление данных заявителя", "Correcting an applicant's data"),
    ("PutAnswers", "Заполнение заявления", "Filling in an application"),
    ("ListWork", "Рабочий список дел", "Listing cases for work"),
    ("AssignCase", "Назначение специалиста по делу", "Assigning a case"),
    ("AddComment", "Комментарий к делу", "Commenting on a case"),
    (
        "ListComments ListUnreadComments MarkCommentRead",
        "Чтение комментариев к делу",
        "Reading comments on a case",
    ),
    ("TakeOverCase", "Принятие дела от другого специалиста", "Taking over a case"),
    ("AddDocument AddScan AttachSignedSheet FinishUpload", "Добавление документа", "Adding a document"),
    ("RemoveDocument", "Удаление документа", "Removing a document"),
    ("RevokeStep", "Отмена шага дела", "Revoking a case's step"),
    ("ExtendTerm", "Продление срока", "Extending a term"),
    ("CorrectDocument StrikeDocument", "Исправление списка документов", "Correcting the list of documents"),
    ("CorrectResult", "Исправление результата", "Correcting a result"),
    ("ChooseNotices", "Выбор уведомлений заявителю", "Choosing an applicant's notices"),
    ("RecordComplaint", "Регистрация жалобы", "Recording a complaint"),
    ("EndComplaint", "Решение по жалобе", "Deciding a complaint"),
    ("CorrectComplaint RevokeComplaintDecision", "Исправление жалобы", "Correcting a complaint"),
    ("AttachComplaintFiles RemoveComplaintFile", "Приложения к жалобе", "Changing a complaint's attachments"),
    ("RecordComplaintAnswerSent", "Отправка ответа на жалобу", "Sending the answer to a complaint"),
    ("RenderComplaint", "Печать по жалобе", "Printing for a complaint"),
    ("JoinComplexRequest StopWaiting", "Изменение комплексного запроса", "Changing a complex request"),
    ("GetComplexRequest RenderComplexReceipt", "Просмотр комплексного запроса", "Viewing a complex request"),
    ("AddRegisterEntry CorrectRegisterEntry StrikeRegisterEntry", "Изменение реестра", "Changing a register"),
    ("PutPerson", "Назначение роли и офисов", "Assigning a role and offices"),
    ("RemovePerson", "Удаление сотрудника", "Removing an employee"),
    ("PutAccount", "Выдача пароля или кода устройства", "Issuing a password or a device code"),
    ("CloseAccount", "Закрытие входа", "Closing an account"),
    ("UnlockAccount", "Снятие блокировки входа", "Unlocking an account"),
    ("SetPassword", "Смена пароля", "Changing a password"),
    ("SetSecondFactor", "Настройка второго фактора", "Setting up a second factor"),
    ("LinkEsia SetEsiaLink", "Привязка к Госуслугам", "Linking to ЕСИА"),
    ("PutGrant", "Выдача прав сертификату", "Granting rights to a certificate"),
    ("RevokeGrant", "Отзыв прав сертификата", "Revoking a certificate's rights"),
    ("SetAccessMode", "Смена режима доступа", "Changing the access mode"),
    (
        "InviteMachine AdmitMachine GiveUpMachine ExchangeWithOffice",
        "Допуск сервера офиса",
        "An office server's access",
    ),
    (
        "PutOffice RemoveOffice PutWindow RemoveWindow PutQueueSettings",
        "Настройка офиса",
        "Configuring an office",
    ),
    ("LoadCatalogue PublishServices", "Изменение каталога услуг", "Changing the catalogue"),
    ("GetReport ListReportFacts", "Просмотр отчёта", "Viewing a report"),
    ("GetReportFile", "Скачивание отчёта", "Downloading a report"),
    ("ListJournalLines", "Выгрузка журнала событий", "Exporting the journal"),
    ("CreateBackup", "Резервное копирование", "Making a backup"),
    ("RestartConnector", "Перезапуск коннектора", "Restarting a connector"),
    ("GetSupportData", "Выгрузка данных для поддержки", "Exporting support data"),
    (
        "ListAuditRecords ListUnusualActivity CheckAuditTrail",
        "Просмотр журнала аудита",
        "Viewing the audit trail",
    ),
    ("ListAffectedPeople", "Список затронутых людей", "Listing affected people"),
    ("GetPrivacyPolicy PreviewRetentionTerm", "Просмотр сроков хранения", "Viewing retention terms"),
    ("PutRetentionTerm", "Изменение срока хранения", "Changing a retention term"),
    ("PutPrivacySettings", "Изменение сведений об операторе", "Changing the operator's details"),
    ("PutHold", "Удержание записи или его снятие", "Placing or releasing a legal hold"),
    (
        "ListHolds PreviewErasure ListErasures",
        "Просмотр удержаний и уничтожений",
        "Viewing holds and erasures",
    ),
    ("EraseRecord", "Уничтожение персональных данных", "Erasing personal data"),
    ("PurgeNode", "Очистка диска от уничтоженных данных", "Purging erased data from a disk"),
    ("FindPersonRecords", "Поиск записей человека", "Finding a person's records"),
    ("RegisterPrivacyRequest", "Регистрация обращения о данных", "Registering a person's request"),
    ("ExtendPrivacyRequest", "Продление срока обращения о данных", "Extending a person's request"),
    ("ClosePrivacyRequest", "Закрытие обращения о данных", "Closing a person's request"),
    ("ListPrivacyRequests GetPrivacyRequest", "Просмотр обращений о данных", "Viewing people's requests"),
    ("GetPersonExport", "Выгрузка сведений для человека", "Exporting a person's data"),
    ("WriteCanary GetCanary", "Контрольные записи учения", "A drill's canary records"),
    ("ListRights", "Просмотр прав", "Viewing rights"),
];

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
    found.map(|(_, russian, english)| language.pick(russian, english))
}

/// Returns the name of the event's method without its service.
pub fn method(event: &Event) -> &str {
    event.method.rsplit('/').next().unwrap_or_default()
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
    let what = text(METHODS, method(event), language).or_else(|| text(ACTIONS, action.name(), language));
    let mut words = subject.split(' ');
    let mut parts = vec![what.unwrap_or_default().to_owned()];
    if action == Action::Denied {
        let mut reason = words.next().unwrap_or_default();
        if reason == SUPPRESSED {
            let label =
                language.pick("Повторных отказов без отдельной записи", "Further refusals without a record");
            parts = vec![format!("{label}: {}", words.next().unwrap_or_default())];
            reason = words.next().unwrap_or_default();
        }
        let reason = text(REASONS, reason, language).unwrap_or(reason);
        if !reason.is_empty() {
            parts.push(format!("{}: {reason}", language.pick("отказано", "refused")));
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
        Event::new(action, String::new(), String::new(), format!("/okno.v1.S/{method}"), subject.into())
    }

    #[test]
    fn records_are_described_without_the_names_of_methods() {
        let directory = Directory::empty(okno_domain::directory::ENTITY_ID);
        let said =
            |action, method, subject| record(&event(action, method, subject), &directory, Language::Russian);
        assert_eq!(
            said(Action::RightsChanged, "PutPerson", "person=anna role=auditor offices="),
            "Назначение роли и офисов; сотрудник: anna; роль: аудитор"
        );
        assert_eq!(
            said(Action::Denied, "SignIn", "SIGN_IN_WRONG operator:anna"),
            "Вход; отказано: неверный пароль или код; сотрудник: anna"
        );
        assert_eq!(said(Action::Changed, "SomethingNew", "case/1"), "Изменение данных");
    }

    #[test]
    fn callers_and_addresses_have_one_form() {
        assert_eq!(["okno://dev/admin/night", "admin/night"].map(principal), ["admin/night"; 2]);
        assert_eq!(["127.0.0.1:0", "[::1]:0", "[::1]:7"].map(address), ["127.0.0.1", "::1", "[::1]:7"]);
        let tried = |subject| tried_account(&event(Action::Denied, "SignIn", subject));
        assert_eq!(tried("SIGN_IN_WRONG operator:anna").as_deref(), Some("operator/anna"));
        assert_eq!((tried("SIGN_IN_WRONG"), tried("ACCESS_DENIED account/operator:anna")), (None, None));
    }

    #[test]
    fn every_described_method_exists() {
        for name in METHODS.iter().flat_map(|(names, ..)| names.split(' ')) {
            assert!(crate::access::methods().any(|path| path.ends_with(&format!("/{name}"))), "{name}");
        }
    }

    #[test]
    fn an_office_servers_record_has_its_own_time_and_subject() {
        let event = event(Action::Read, "GetCase", "in office/tikhaya at 1970-01-01T00:00:02Z: a: b");
        assert_eq!((happened_ms(&event), subject(&event)), (Some(2_000), "a: b"));
    }
}
