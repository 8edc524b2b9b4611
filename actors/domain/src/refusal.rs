//! The reason codes with which this crate refuses inputs, their messages, and helpers for building refusals.
//!
//! The codes are part of the public interface: they are stable and never change meaning.
//! `docs/client-developer/reasons.md` is generated from [`ALL`] and the catalogue's own list. Refusals are
//! built only from listed reasons, so the list is complete.

use crate::entity::{Refusal, RefusalClass};

/// A refusal's reason code, with its error class and messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reason {
    pub code: &'static str,
    pub class: RefusalClass,
    /// The human-readable message in Russian, the default language.
    pub text_ru: &'static str,
    pub text_en: &'static str,
}

macro_rules! reasons {
    ($($code:ident $class:ident $ru:literal $en:literal;)+) => {
        $(
            #[doc = $en]
            pub const $code: Reason =
                Reason { code: stringify!($code), class: RefusalClass::$class, text_ru: $ru, text_en: $en };
        )+

        /// All reasons defined in this module.
        pub const ALL: &[Reason] = &[$($code,)+];
    };
}

reasons! {
    ACCESS_DENIED PermissionDenied
        "Недостаточно прав для этого действия"
        "The caller may not give this command";
    PERSON_UNKNOWN PermissionDenied
        "Сотрудник не заведён в справочнике"
        "No person of the directory has the id of this certificate";
    OFFICE_FOREIGN PermissionDenied
        "Действие разрешено только в своём офисе"
        "The caller does not work in the office this belongs to";
    FIELD_INVALID InvalidArgument
        "Поле заполнено неверно"
        "A field is not as it must be; details name it and what was expected";
    FIELD_TOO_LONG InvalidArgument
        "Значение поля слишком длинное"
        "A field is longer than its bound; details name both";
    APPLICANT_INVALID InvalidArgument
        "Сведения о заявителе заполнены неверно"
        "Details of an applicant are wrong; details name each field and what was expected";
    MESSAGE_UNEXPECTED FailedPrecondition
        "Сообщение не может быть принято"
        "The entity takes no such message";
    TIMER_UNKNOWN FailedPrecondition
        "Неизвестный таймер"
        "The entity has no such timer";
    MARK_CASE_UNKNOWN NotFound
        "Дела с таким номером нет: проверьте номер по расписке"
        "No case has this number: compare it with the receipt";
    MARK_OFFICE_FOREIGN PermissionDenied
        "Это дело другого офиса: оцените его там или по ссылке с расписки"
        "The case is another office's: it is rated there, or by the link on the receipt";
    MARK_EARLY FailedPrecondition
        "Оценить услугу можно, когда вы получите результат"
        "The case is rated once its result was handed over";
    MARK_GIVEN FailedPrecondition
        "По этому делу оценка уже поставлена"
        "The case has been rated already";
    MARK_RULES_INVALID InvalidArgument
        "В файле правил для оценок есть ошибки"
        "The file of rules for quality marks is wrong; details name each key and what was expected";
    CASE_EXISTS FailedPrecondition
        "Дело с таким номером уже есть"
        "A case with this id was opened already";
    CASE_UNKNOWN NotFound
        "Дело не найдено"
        "There is no such case";
    CASE_STEP_IMPOSSIBLE FailedPrecondition
        "Этот шаг сейчас невозможен"
        "The step is impossible in the case's state; details name state, step and the possible steps";
    CASE_CLOSED FailedPrecondition
        "Дело завершено, изменить его уже нельзя"
        "The case has ended: it takes no documents, corrections or other officer any more";
    CASE_LIMIT FailedPrecondition
        "Достигнут предел записей в деле"
        "The case has as many entries of this kind as it may; details name the bound";
    NOTICE_RULES_INVALID InvalidArgument
        "Правила уведомлений не загружены: в них есть ошибки"
        "The rules for notices were not loaded: they have errors; details name each key and what was expected";
    DOCUMENT_UNKNOWN NotFound
        "Документ в деле не найден"
        "The case has no document with this number";
    DOCUMENT_TAKEN_IN FailedPrecondition
        "Принятый документ нельзя удалить: он указан в расписке"
        "A document stands on the receipt once the case is accepted, and is not removed";
    SERVICE_UNKNOWN FailedPrecondition
        "Услуга не найдена в каталоге"
        "The catalogue has no such service";
    SERVICE_INACTIVE FailedPrecondition
        "Приём по этой услуге прекращён"
        "No new case is taken for this service";
    RECEIVER_NOT_ELIGIBLE FailedPrecondition
        "Заявитель этой категории не может получить услугу"
        "The service is not rendered to this kind of applicant";
    REPRESENTATIVE_NOT_ALLOWED FailedPrecondition
        "Услуга не предоставляется через представителя"
        "The service is rendered to the applicant in person only";
    SUSPENSION_REASON_UNKNOWN FailedPrecondition
        "Такого основания приостановления у услуги нет"
        "The service has no such suspension reason; details list those it has";
    SUSPENSION_TOO_LONG FailedPrecondition
        "Акт не допускает такого долгого приостановления по этому основанию"
        "The act allows no such long suspension for this reason; details say how long, and how much of it the case has had";
    REQUEST_UNKNOWN NotFound
        "Межведомственный запрос в деле не найден"
        "The case has no interagency request with this number";
    REQUEST_ANSWERED FailedPrecondition
        "Ответ на этот запрос уже получен"
        "The interagency request was answered already";
    STORAGE_NOT_OVER FailedPrecondition
        "Срок хранения результата ещё не истёк"
        "The result's storage term is not over";
    APPLICATION_NOT_WAITING FailedPrecondition
        "Это заявление не ждёт решения во входящих"
        "The case is no draft that came from a portal or a connector";
    AUTHORITY_UNKNOWN FailedPrecondition
        "Такого ведомства нет в каталоге"
        "The catalogue has no such authority";
    AUTHORITY_OTHER FailedPrecondition
        "Это дело идёт в другое ведомство"
        "The case's service is another authority's than the register; details name it";
    CASE_NOT_READY FailedPrecondition
        "Дело не готово к такой передаче"
        "The case's state does not suit the register or the sending; details name it";
    CASE_ON_TRANSFER FailedPrecondition
        "Дело уже внесено в реестр"
        "A transfer register holds the case; details name it";
    CASE_NOT_ON_TRANSFER FailedPrecondition
        "Этого дела нет в реестре"
        "The case is not on this transfer register, or went on none";
    CASE_CHECKED_OFF FailedPrecondition
        "Возврат по этому делу уже отмечен"
        "Something has come back for the case already; details say what";
    SET_INCOMPLETE FailedPrecondition
        "Комплект неполон: дополните его или укажите причину"
        "The set lacks what the catalogue asks for, and no reason is given; details name each kind of document and what it lacks";
    SET_TAKEN FailedPrecondition
        "Ведомство уже приняло комплект в электронном виде: отметьте передачу на странице дела"
        "The authority has taken the set through a channel: only the step to the authority is left to take";
    SET_CHANGED FailedPrecondition
        "Документы дела только что изменились: отправьте комплект ещё раз"
        "The case's documents changed while its set was written down: send it again";
    TRANSFER_UNKNOWN NotFound
        "Реестр не найден"
        "There is no such transfer register";
    TRANSFER_EXISTS FailedPrecondition
        "Этот номер только что получил другой реестр: повторите"
        "Another transfer register has just got the number: try again";
    TRANSFER_STATE FailedPrecondition
        "Реестр в другом состоянии"
        "The transfer register's state does not allow this; details name it";
    TRANSFER_BUSY FailedPrecondition
        "Реестр сейчас меняется: повторите через секунду"
        "A case has yet to answer the transfer register, or has just come or gone: try again";
    TRANSFER_EMPTY FailedPrecondition
        "В реестре нет ни одного дела"
        "No case is on the transfer register";
    TRANSFER_NOT_PRINTED FailedPrecondition
        "Реестр не напечатан или изменился после печати: напечатайте его"
        "The transfer register was not printed as it is now";
    TRANSFER_LIMIT FailedPrecondition
        "Реестр заполнен"
        "The transfer register has as many entries of this kind as it may; details name the bound";
    OFFICE_UNKNOWN FailedPrecondition
        "Офис не найден в справочнике"
        "The directory has no such office";
    OFFICE_IN_USE FailedPrecondition
        "На офис ссылаются окна или сотрудники"
        "Windows or people of the directory still name the office";
    WINDOW_UNKNOWN FailedPrecondition
        "Окно не найдено в справочнике"
        "The office has no such window";
    WINDOW_BUSY FailedPrecondition
        "Окно занято другим талоном"
        "The window holds a called ticket or one in service; details name it";
    WINDOW_OTHER FailedPrecondition
        "Талон вызван в другое окно"
        "The ticket is held by another window; details name it";
    WORKSTATION_TAKEN FailedPrecondition
        "Рабочая станция уже закреплена за другим окном"
        "The workstation stands at another window already; details name it";
    DIRECTORY_LIMIT FailedPrecondition
        "Достигнут предел записей справочника"
        "The directory has as many entries of this kind as it may; details name the bound";
    DIRECTORY_ENTRY_UNKNOWN NotFound
        "Записи в справочнике нет"
        "The directory has no such entry";
    ENTRY_CHANGED FailedPrecondition
        "Запись тем временем изменил кто-то другой. Прочитайте её заново и повторите правку"
        "The entry has changed since the version that the change rests on; details name the present one, and who it was: read it again and repeat the change";
    QUEUE_EMPTY FailedPrecondition
        "В очереди никого нет"
        "Nobody waits whom this window serves";
    TICKET_UNKNOWN NotFound
        "Талон не найден"
        "The queue has no such ticket";
    TICKET_STATE FailedPrecondition
        "Талон в другом состоянии"
        "The ticket's state does not allow this; details name the state";
    TICKETS_EXHAUSTED FailedPrecondition
        "Номера талонов этой группы на сегодня закончились"
        "All numbers of this letter are given out for the day";
    TICKET_CASES_LIMIT FailedPrecondition
        "По этому талону открыто слишком много дел"
        "As many cases as may be were opened from this ticket";
    CATEGORY_UNKNOWN FailedPrecondition
        "Такой льготной категории в офисе нет"
        "The office has no such priority category; details list those it has";
    FEATURE_LEVEL_LOW FailedPrecondition
        "Действие станет доступно после завершения обновления кластера"
        "The cluster's feature level does not allow this yet: raise it; details name it and the level needed";
    WINDOW_CLOSED FailedPrecondition
        "Окно закрыто"
        "The window is closed";
    WINDOW_ON_BREAK FailedPrecondition
        "В окне перерыв"
        "The window is on a break; details name its end";
    WINDOW_UNATTENDED FailedPrecondition
        "Рабочее место окна не отвечает"
        "The window's workstation is lost: nobody is called there";
    CALLS_TOO_FEW FailedPrecondition
        "Посетителя нужно вызвать ещё раз"
        "The visitor must be called more often before not having come; details name how often";
    TICKET_LIMIT FailedPrecondition
        "Достигнут предел таких действий с талоном"
        "This was done with the ticket as often as it may be; details name the bound";
    TICKET_BOUND FailedPrecondition
        "Талон закреплён за другим окном"
        "The ticket is bound to another window; details name it";
    KIOSK_REPEATS FailedPrecondition
        "Талон уже выдан"
        "The kiosk asks for the ticket it was just given; details name it";
    OFFICE_CLOSED FailedPrecondition
        "Офис в это время закрыт"
        "The office is closed at this time";
    BOOKING_OFF FailedPrecondition
        "Предварительная запись в офисе не ведётся"
        "The office takes no bookings";
    BOOKING_UNKNOWN NotFound
        "Запись на приём не найдена"
        "The queue has no such booking";
    BOOKING_STATE FailedPrecondition
        "Запись на приём в другом состоянии"
        "The booking's state does not allow this; details name the state";
    BOOKING_EARLY FailedPrecondition
        "Отметиться по записи ещё рано"
        "It is too early to check in; details name the moment from which it is possible";
    BOOKING_LATE FailedPrecondition
        "Время записи прошло"
        "The visitor is too late for the slot, or it is too late to cancel";
    BOOKINGS_LIMIT FailedPrecondition
        "Достигнут предел записей на приём"
        "The queue has as many bookings as it may; details name the bound";
    SLOT_PAST FailedPrecondition
        "Это время уже прошло"
        "The slot is in the past";
    SLOT_TAKEN FailedPrecondition
        "Это время уже занято"
        "Somebody has booked the slot";
    SLOT_UNKNOWN FailedPrecondition
        "На это время записаться нельзя"
        "The service has no slot at this moment; details name the step in minutes";
    SLOT_TOO_FAR FailedPrecondition
        "На этот день запись ещё не открыта"
        "The slot is beyond the horizon of booking; details name the horizon in days";
    OUTSIDE_LIMIT FailedPrecondition
        "Достигнут предел сообщений внешней очереди за день"
        "As many events of outside queues were taken today as may be; details name the bound";
    CONSULTATIONS_LIMIT FailedPrecondition
        "Достигнут предел консультаций за день"
        "As many consultations of the office were recorded today as may be; details name the bound";
    OFFICER_NONE FailedPrecondition
        "В офисе нет сотрудников, которым можно передать дело"
        "The directory has no officer of the office to whom the case could be given";
    ATTENDANCE_STALE FailedPrecondition
        "Сведения о рабочей станции получены от прежнего ведущего узла"
        "A former leader's word on who attends the window; details name its term and the one that rules";
    LEASES_STALE FailedPrecondition
        "Сведения о сроках доставки получены от прежнего ведущего узла"
        "A former leader's clock of deliveries; details name its term and the one that rules";
    OUTSIDE_FOREIGN PermissionDenied
        "Этот коннектор не передаёт события внешней очереди в этот офис"
        "The office's queue settings do not name this connector for the outside system";
    WORK_LIMIT FailedPrecondition
        "Достигнут предел распределённых дел офиса"
        "As many cases of the office are given to officers as may be; details name the bound";
    PERIOD_UNAVAILABLE FailedPrecondition
        "За часть этого месяца статистика по дням уже не хранится"
        "The days of this month are no longer kept apart: ask for the whole month";
    ASK_UNKNOWN FailedPrecondition
        "Такой запрос для услуги не предусмотрен"
        "No process of the service has such an ask; details list those there are";
    ASK_OPEN FailedPrecondition
        "Такой запрос уже направлен, ответ ещё не получен"
        "The same was asked and is not answered yet";
    ASK_UNSATISFIED FailedPrecondition
        "Обязательный запрос ещё не исполнен"
        "A mandatory ask has not succeeded; details name it";
    REQUEST_WITH_CHANNEL FailedPrecondition
        "Ответ на этот запрос придёт по каналу"
        "A channel answers this request; it is not answered by hand while it is open";
    CHANNEL_UNKNOWN NotFound
        "Канал не настроен"
        "There is no such channel";
    CHANNEL_SETTINGS_INVALID InvalidArgument
        "Настройки канала содержат ошибки"
        "Settings of a channel are wrong; details name each key and what was expected";
    CHANNEL_BUSY FailedPrecondition
        "Порядок нельзя менять, пока сообщения в работе"
        "The order is not changed while messages are out: pause the channel first";
    CHANNEL_FOREIGN PermissionDenied
        "Этот коннектор не обслуживает канал"
        "The channel's settings do not name this connector";
    CHANNEL_DRAINING FailedPrecondition
        "Канал завершает работу и не принимает новых запросов"
        "The channel is draining and takes no new requests";
    CHANNEL_FULL FailedPrecondition
        "Очередь канала заполнена"
        "The channel holds as many messages as it may; details name the bound";
    CALL_TOO_LARGE InvalidArgument
        "Слишком много сообщений или байтов в одном вызове"
        "One call brings more than it may; details name the bound";
    CALL_FULL FailedPrecondition
        "В этот вызов больше не помещается: повторите в следующем"
        "What the verdicts before it make fills the commit; bring it in another call";
    BODY_TOO_LARGE InvalidArgument
        "Сообщение больше допустимого размера"
        "A body is larger than it may be; details name the bound";
    MESSAGE_UNKNOWN NotFound
        "Такого сообщения в канале нет"
        "The channel has no such message, or answered it already";
    MESSAGE_STATE FailedPrecondition
        "Сообщение в другом состоянии"
        "The message's state does not allow this; details name the state";
    DELIVERY_LOST FailedPrecondition
        "Сообщение уже не за этим коннектором"
        "The token is not that of the message's newest delivery: it was settled, or handed out anew";
    LEASE_FOREIGN FailedPrecondition
        "Сообщение выдано другому коннектору"
        "Another connector holds the message";
    PROGRESS_LIMIT FailedPrecondition
        "Слишком много сообщений о ходе работы"
        "As many reports of progress as may be were made of this delivery";
    SUBREQUEST_IMPOSSIBLE FailedPrecondition
        "Вложенный запрос невозможен"
        "A request within this request is not possible; details say why";
    LETTER_ID_REUSED FailedPrecondition
        "Под этим номером уже пришло другое сообщение"
        "Another letter came under this outside id";
    LETTER_UNADDRESSED FailedPrecondition
        "Неизвестно, к какому делу относится сообщение"
        "The letter names no case; it is parked for a person";
    ANSWER_UNASKED FailedPrecondition
        "Пришёл ответ на запрос, которого мы не отправляли"
        "The answer is to no request that the channel knows; it is parked for a person";
    OUTSIDE_ID_TAKEN FailedPrecondition
        "Под этим внешним номером уже отправлено другое сообщение"
        "Another message of the channel has this outside id";
    POLLER_OTHER FailedPrecondition
        "Очередь ответов уже читает другая программа обмена"
        "Another process has the right to empty this outside queue";
    LETTER_UNKNOWN NotFound
        "Такого входящего сообщения нет"
        "The channel has no such letter";
    LETTER_STATE FailedPrecondition
        "Входящее сообщение в другом состоянии"
        "The letter's state does not allow this; details name the state";
    CASE_FILES_LIMIT FailedPrecondition
        "Файлы дела вместе больше, чем разрешено"
        "The files of the case together would be larger than the settings allow; details name both in bytes";
    FORM_UNKNOWN NotFound
        "Такого бланка или такой его версии нет"
        "There is no such form, or no such version of its template";
    FORM_CHANGED FailedPrecondition
        "Шаблон тем временем изменил кто-то другой"
        "The template has a later version than its author saw; details name it";
    FORM_LIMIT FailedPrecondition
        "У шаблона слишком много версий"
        "The template has as many versions as it may";
    FORM_NOT_DUE FailedPrecondition
        "Этот бланк по делу сейчас напечатать нельзя"
        "The case has not come to what this form says; details name what is expected";
    TEMPLATE_INVALID InvalidArgument
        "В шаблоне ошибка"
        "The template cannot be filled; details name the line and the fault";
    PRINT_UNKNOWN NotFound
        "Такого напечатанного бланка нет"
        "There is no such printed sheet";
    SCAN_MISSING FailedPrecondition
        "У документа ещё нет скана"
        "The document has no files";
    SCAN_CHANGED FailedPrecondition
        "Скан тем временем изменился"
        "The pages are no longer those that the caller saw or signed";
    SCAN_FIXED FailedPrecondition
        "Дело ушло дальше, этот скан изменить уже нельзя. Добавьте новый документ"
        "The case has taken a step since the scan was made: its pages stay as they are";
    SCAN_NOT_WHOLE FailedPrecondition
        "Сначала соберите страницы в один файл"
        "The document is not one file yet: compose it first";
    SIGNATURE_EXPECTED InvalidArgument
        "Этот файл не является электронной подписью"
        "The file is no detached signature; details name what it is";
    SIGNATURE_INVALID InvalidArgument
        "Подпись не принята"
        "An officer's signature is bad or not their own; details name the fault";
    SIGNATURE_UNKNOWN NotFound
        "В деле нет такого решения, запроса или подписи"
        "The case has no such decision, request or signature";
    STATEMENT_CHANGED FailedPrecondition
        "Текст изменился, пока вы его подписывали. Откройте его заново и подпишите ещё раз"
        "The text to be signed is another by now: get it and sign it again";
    REGISTER_UNKNOWN NotFound
        "Такого реестра нет"
        "There is no such register, or it is not public; details list those there are";
    REGISTER_CLOSED FailedPrecondition
        "Реестр закрыт, новые записи в него не вносятся"
        "The register is closed and takes no new entries";
    REGISTER_LIMIT FailedPrecondition
        "Достигнут предел: слишком много реестров, услуг в реестре или исправлений записи"
        "There are as many registers, services that feed one, or forms of an entry as may be; details name the bound";
    REGISTER_ENTRY_UNKNOWN NotFound
        "Такой записи в реестре нет"
        "The register has no entry with this number";
    REGISTER_ENTRY_STRUCK FailedPrecondition
        "Запись исключена из реестра, изменить её уже нельзя"
        "The entry was struck out and changes no more";
    REPORT_UNKNOWN NotFound
        "Такого отчёта нет"
        "There is no such report, plan, schedule or partner; details list those there are";
    REPORT_INVALID InvalidArgument
        "В файле ошибка"
        "The file of a report, plan, schedule or partner has a fault; text and details name its place";
    REPORT_TOO_LARGE InvalidArgument
        "Отчёт слишком велик"
        "The period is longer than three years, or the report has more than 10000 rows";
    COMPLAINT_UNKNOWN NotFound
        "Жалоба не найдена"
        "There is no such complaint";
    COMPLAINT_CLOSED FailedPrecondition
        "Жалоба уже рассмотрена или направлена в другой орган"
        "The complaint was decided or forwarded already";
    ACCOUNT_UNKNOWN NotFound
        "Такой учётной записи нет"
        "There is no such account";
    SIGN_IN_WRONG PermissionDenied
        "Имя, пароль или код не подходят"
        "Name, password or code is wrong";
    SIGN_IN_LOCKED PermissionDenied
        "Слишком много неверных попыток, подождите"
        "Too many wrong tries; details name the seconds to wait";
    ESIA_NOT_ENOUGH PermissionDenied
        "Вам нужен вход с кодом из приложения: войдите по паролю"
        "This account needs its second factor, and ESIA does not count as one: sign in with the password";
    ESIA_UNLINKED PermissionDenied
        "Эта запись Госуслуг не привязана ни к одному сотруднику"
        "No account is linked to this person of ESIA; details name the oid";
    SESSION_OVER PermissionDenied
        "Сеанс закончился, войдите снова"
        "The session has ended: sign in again";
    DRAFT_CHANGED FailedPrecondition
        "Черновик тем временем изменил кто-то другой"
        "Somebody else has changed the draft meanwhile; details name its revision";
    OFFICE_ALONE FailedPrecondition
        "Офис работает без связи, его очередь ведёт офисный сервер. Откройте страницы по адресу офисного сервера. Если он неисправен, руководитель офиса может его отключить"
        "The office's machine keeps its queue while the line is down: work there, or give the machine up";
    LINE_NEEDED FailedPrecondition
        "Для этого нужна связь с центром. Повторите, когда она восстановится"
        "The office works alone, and this needs the cluster: repeat it when the line is back";
    OFFICE_MACHINE_FENCED PermissionDenied
        "Этот офисный сервер отключён от системы. Обратитесь к администратору"
        "The machine is not the office's any more: its generation was given up, or a copy of it has started since";
    OFFICE_MACHINE_UNKNOWN NotFound
        "У офиса нет такого сервера"
        "The office has no machine of this generation, or none in a state that allows this";
    OFFICE_INVITATION_WRONG PermissionDenied
        "Код приглашения неверен, уже использован или устарел"
        "The code of the invitation is wrong, used or older than a day";
    OFFICE_TELLING_WAITS FailedPrecondition
        "Центр ещё разбирает то, что офис передал раньше"
        "The cluster takes no more of the office's journal now: earlier entries or too many tasks wait";
    CASE_NUMBER_TAKEN FailedPrecondition
        "Номер, который дал офис, уже стоит на другом деле"
        "Another case was accepted under the number that the office has given";
    OFFICE_TASK_UNKNOWN NotFound
        "Такого расхождения нет, или его уже разобрали"
        "The office has no open task of this number";
}

/// The maximum length of a refusal detail, in characters. It is enough for any code or list of codes.
const DETAIL_MAX: usize = 300;

/// Creates a refusal with the reason's standard messages and no details.
pub fn refuse(reason: Reason) -> Refusal {
    Refusal {
        class: reason.class,
        reason: reason.code.to_owned(),
        text_ru: reason.text_ru.to_owned(),
        text_en: reason.text_en.to_owned(),
        details: Default::default(),
    }
}

impl Refusal {
    /// Adds a detail. A long value is truncated, because it may be the caller's own text and refusals are
    /// stored as remembered replies.
    #[must_use]
    pub fn with(mut self, key: impl Into<String>, value: impl Into<String>) -> Self {
        let mut value = value.into();
        if let Some((end, _)) = value.char_indices().nth(DETAIL_MAX) {
            value.truncate(end);
            value.push('…');
        }
        self.details.insert(key.into(), value);
        self
    }
}

/// Returns all reasons of the domain, including the catalogue's, sorted by code.
pub fn all() -> impl Iterator<Item = &'static Reason> {
    let mut all: Vec<_> = ALL.iter().chain(crate::catalogue::REASONS).collect();
    all.sort_by_key(|reason| reason.code);
    all.into_iter()
}

/// Renders all reasons as a Markdown table, for `docs/client-developer/reasons.md`.
pub fn markdown() -> String {
    let mut text = String::from("| Reason | Class | Meaning | Shown to people |\n|---|---|---|---|\n");
    for Reason { code, class, text_ru, text_en } in all() {
        text.push_str(&format!("| `{code}` | {class:?} | {text_en} | {text_ru} |\n"));
    }
    text
}
