//! The list of reasons: the code, its class, and its message in Russian and English.

use super::{Reason, RefusalClass};

reasons! {
    ACCESS_DENIED PermissionDenied
        "Недостаточно прав для этого действия"
        "The caller is not permitted to run this command";
    PERSON_UNKNOWN PermissionDenied
        "Сотрудник не заведён в справочнике"
        "No person of the directory has the id of this certificate";
    ACCOUNT_CLOSED PermissionDenied
        "Вход для этого сотрудника закрыт. Открыть его может администратор"
        "The person's account is closed, so their certificate has no access until an administrator opens it again";
    DEPARTMENT_UNKNOWN InvalidArgument
        "Такого подразделения нет ни в одной услуге этого ведомства"
        "No service of this authority names such a department";
    ABSENCE_DATES InvalidArgument
        "Проверьте даты: последний день не может быть раньше первого или уже пройти, а обе даты — отстоять от сегодняшней больше чем на четыре года"
        "Check the dates: the last day must not precede the first one or today, and both must be within four years of today";
    ABSENCE_OVERLAPS FailedPrecondition
        "На эти дни у сотрудника уже записано отсутствие: измените или удалите его"
        "The person already has an absence on these days: change or remove it";
    ABSENCE_ROLE FailedPrecondition
        "Отсутствия записываются только специалистам и руководителям офисов"
        "Only the officers and heads of offices have absences";
    SUBSTITUTE_UNFIT InvalidArgument
        "Замещать может только другой специалист или руководитель того же офиса"
        "A substitute must be another officer or head of the same office";
    SUBSTITUTE_ABSENT FailedPrecondition
        "Замещающий сотрудник в эти дни сам отсутствует: выберите другого"
        "The substitute is also absent on these days: choose another one";
    OWN_RIGHTS PermissionDenied
        "Свою роль, свои офисы и свой вход менять нельзя: обратитесь к другому администратору"
        "Nobody changes their own role or offices, or resets their own account: ask another administrator";
    OFFICE_FOREIGN PermissionDenied
        "Действие разрешено только в своём офисе"
        "The caller does not work in the office that this belongs to";
    GRANT_OWN PermissionDenied
        "Свои права изменить нельзя: попросите другого администратора"
        "A caller cannot change its own grant: ask another administrator";
    QUOTA_EXCEEDED FailedPrecondition
        "Исчерпана квота"
        "The caller has used up a quota; details name it and give its limit";
    FIELD_INVALID InvalidArgument
        "Поле заполнено неверно"
        "A field is invalid; details give the field and the expected value";
    FIELD_TOO_LONG InvalidArgument
        "Значение поля слишком длинное"
        "A field exceeds its length limit; details give the field and the limit";
    APPLICANT_INVALID InvalidArgument
        "Сведения о заявителе заполнены неверно"
        "The applicant's data is invalid; details give each field and the expected value";
    MESSAGE_UNEXPECTED FailedPrecondition
        "Сообщение не может быть принято"
        "The entity does not accept this message";
    TIMER_UNKNOWN FailedPrecondition
        "Неизвестный таймер"
        "The entity has no such timer";
    MARK_CASE_UNKNOWN NotFound
        "Дела с таким номером нет: проверьте номер по расписке"
        "No case has this number: compare it with the receipt";
    MARK_OFFICE_FOREIGN PermissionDenied
        "Это дело другого офиса: оцените его там или по ссылке с расписки"
        "The case belongs to another office: rate it there or through the link on the receipt";
    MARK_CODE_NEEDED FailedPrecondition
        "В этом офисе для оценки нужен код с расписки"
        "This office requires the receipt's code for a rating";
    MARK_EARLY FailedPrecondition
        "Оценить услугу можно, когда вы получите результат"
        "The case is rated once its result was handed over";
    MARK_GIVEN FailedPrecondition
        "По этому делу оценка уже поставлена"
        "The case has been rated already";
    MARK_RULES_INVALID InvalidArgument
        "В файле правил для оценок есть ошибки"
        "The rating rules file is invalid; details give each key and the expected value";
    CASE_EXISTS FailedPrecondition
        "Дело с таким номером уже есть"
        "A case with this id already exists";
    IMPORT_INVALID InvalidArgument
        "Строку нельзя перенести"
        "The row cannot be imported; the message gives the cause, and details name the field";
    IMPORT_CONFLICT FailedPrecondition
        "Под этим номером или кодом уже есть запись с другими сведениями: услугой, датой, временем или именем"
        "The record with this number or code has other details: another service, date, time or name";
    IMPORT_IN_USE FailedPrecondition
        "Перенос не отменён: с записью уже работали, или она появилась не при переносе"
        "The import was not taken back: somebody has worked on the record, or no import made it";
    CASE_UNKNOWN NotFound
        "Дело не найдено"
        "There is no such case";
    CASE_STEP_IMPOSSIBLE FailedPrecondition
        "Этот шаг сейчас невозможен"
        "The case's state does not allow this step; details give the state, the step and the allowed steps";
    CASE_CLOSED FailedPrecondition
        "Дело завершено, изменить его уже нельзя"
        "The case is closed: its documents, data and officer can no longer be changed";
    ERASURE_UNCONFIRMED FailedPrecondition
        "Работа по этой записи не завершена. Чтобы всё равно уничтожить её, подтвердите это отдельно"
        "The record is still open, so its erasure needs a separate confirmation";
    RECORD_HELD FailedPrecondition
        "Запись удержана или блокирована. Снимите ограничение или подтвердите уничтожение отдельно"
        "The record is on legal hold or blocked, so its erasure needs a separate confirmation";
    RECORD_BLOCKED FailedPrecondition
        "Данные блокированы по обращению человека. Блокирование снимает специалист по безопасности"
        "The record is blocked until a security officer closes the person's request";
    HOLD_PRESENT FailedPrecondition
        "Запись уже удержана"
        "The record is already on legal hold";
    HOLD_ABSENT FailedPrecondition
        "Запись не удержана"
        "The record is not on legal hold";
    RETENTION_RUNNING FailedPrecondition
        "Срок хранения записи не истёк или приостановлен"
        "The record's retention term is not over, or a hold or a block suspends it";
    RETENTION_UNCONFIRMED FailedPrecondition
        "Срок необычно короткий или сразу уничтожит записи. Проверьте его и подтвердите"
        "The retention term is unusually short or would erase records at once, so it needs a confirmation";
    PRIVACY_REQUEST_UNKNOWN NotFound
        "Такого обращения нет"
        "There is no such request about personal data";
    PRIVACY_REQUEST_CLOSED FailedPrecondition
        "Обращение уже закрыто"
        "The request about personal data is closed";
    DRILL_RUNNING FailedPrecondition
        "На кластере уже идёт другое учение"
        "Another drill is running on the cluster";
    RECORD_ERASED NotFound
        "Персональные данные этой записи уничтожены"
        "The record's personal data has been erased";
    ASSIGNMENT_CHANGED FailedPrecondition
        "Дело уже передано другому сотруднику"
        "The case has gone to another officer since the caller saw it; details name that officer";
    OFFICER_ABSENT FailedPrecondition
        "Сотрудник сегодня отсутствует"
        "The officer is absent today; details give the last day";
    COLLEAGUE_UNKNOWN InvalidArgument
        "В офисе этого дела нет такого специалиста или руководителя"
        "The case's office has no such officer or head";
    CASE_LIMIT FailedPrecondition
        "Достигнут предел записей в деле"
        "The case has reached its limit of entries of this kind; details give the limit";
    NOTICE_RULES_INVALID InvalidArgument
        "Правила уведомлений не загружены: в них есть ошибки"
        "The notice rules are invalid and were not loaded; details give each key and the expected value";
    DOCUMENT_UNKNOWN NotFound
        "Документ в деле не найден"
        "The case has no document with this number";
    STEP_NOT_LAST FailedPrecondition
        "Дело тем временем изменилось: шаг уже отменён или за ним сделан другой. Откройте дело и проверьте историю"
        "The step has been revoked already or is not the last one; check the case, and name the step to revoke by its number";
    STEP_IRREVOCABLE FailedPrecondition
        "Этот шаг отменить нельзя"
        "The last step cannot be revoked, such as an acceptance, a signed decision or an outside system's step";
    PAPER_LEFT FailedPrecondition
        "Шаг отменить нельзя: документы уже покинули офис"
        "The step cannot be revoked, because the documents have left the office";
    HEAD_REQUIRED FailedPrecondition
        "Это может сделать только руководитель офиса"
        "Only the head of the office may revoke a hand-out or extend the term of an overdue case";
    CORRECTION_IMPOSSIBLE FailedPrecondition
        "Такое исправление невозможно"
        "The case does not allow this correction or extension; the message names the cause";
    DOCUMENT_TAKEN_IN FailedPrecondition
        "Принятый документ нельзя удалить: он указан в расписке"
        "The document cannot be removed: the case is accepted and the receipt lists it";
    SERVICE_UNKNOWN FailedPrecondition
        "Услуга не найдена в каталоге"
        "The catalogue has no such service";
    SERVICE_INACTIVE FailedPrecondition
        "Приём по этой услуге прекращён"
        "New cases are no longer accepted for this service";
    EDITION_CHANGED FailedPrecondition
        "Форма заявления изменилась. Проверьте ответы по новой форме и сохраните их"
        "The answers were given to another form than the one in force; details give the edition in force";
    ANSWERS_INVALID InvalidArgument
        "Заявление заполнено с ошибками"
        "The answers do not fit the application form; details give each field and its problem";
    ANSWERS_MISSING InvalidArgument
        "Заявление не заполнено"
        "The service has an application form, but no answers were given. At opening and acceptance this is a warning";
    ANSWERS_FIXED FailedPrecondition
        "Заявление уже принято. Пока документы не переданы, специалист может исправить его, указав причину"
        "The application is accepted. Until its papers leave, an officer may correct it with a reason";
    ROLE_UNKNOWN InvalidArgument
        "Такой роли участника у услуги нет"
        "The service has no such party role; details list those it has";
    PARTIES_MISCOUNTED FailedPrecondition
        "Состав участников не подходит для этой услуги"
        "A role has too few or too many parties; details give each role and its limit. If no party has a role, this is a warning";
    GROUND_UNKNOWN InvalidArgument
        "Такого основания для отказа у услуги нет"
        "The service has no such ground for refusal; details list those it has";
    FEE_NONE FailedPrecondition
        "Эта услуга бесплатна"
        "The service has no fee";
    FEE_EXEMPTION_UNKNOWN InvalidArgument
        "Такой льготы по оплате у услуги нет"
        "The fee has no such exemption; details list those it has";
    FEE_UNDERPAID FailedPrecondition
        "Уплачено меньше, чем нужно"
        "The sum paid is below the sum due; details give both in kopecks";
    PAYMENT_CONFLICT FailedPrecondition
        "Это противоречит платежам и возвратам, записанным в деле"
        "This contradicts the payments and refunds that the case records";
    PAYMENT_UNJUDGED FailedPrecondition
        "Платёж ещё не сверен с другими делами. Повторите, когда будет связь с центром"
        "The payment has not been compared with other cases yet: repeat when the cluster is reachable";
    PAPER_CONFLICT FailedPrecondition
        "Это противоречит тому, где числятся документы"
        "This contradicts the recorded whereabouts of the papers";
    CASE_TASK_UNKNOWN FailedPrecondition
        "Эта задача уже выполнена или больше не нужна. Обновите страницу"
        "The case has no open task of this kind";
    RECEIVER_NOT_ELIGIBLE FailedPrecondition
        "Заявитель этой категории не может получить услугу"
        "The service is not available to this kind of applicant";
    REPRESENTATIVE_NOT_ALLOWED FailedPrecondition
        "Услуга не предоставляется через представителя"
        "The service is not available through a representative";
    SUSPENSION_REASON_UNKNOWN FailedPrecondition
        "Такого основания приостановления у услуги нет"
        "The service has no such suspension reason; details list those it has";
    SUSPENSION_TOO_LONG FailedPrecondition
        "Акт не допускает такого долгого приостановления по этому основанию"
        "The suspension is longer than the act allows for this reason; details give the limit and the time already used";
    REQUEST_UNKNOWN NotFound
        "Межведомственный запрос в деле не найден"
        "The case has no interagency request with this number";
    REQUEST_ANSWERED FailedPrecondition
        "Ответ на этот запрос уже получен"
        "The interagency request was answered already";
    STORAGE_NOT_OVER FailedPrecondition
        "Срок хранения результата ещё не истёк"
        "The result's storage period has not ended";
    APPLICATION_NOT_WAITING FailedPrecondition
        "Это заявление не ждёт решения во входящих"
        "The case is not a draft submitted through a portal or a connector";
    AUTHORITY_UNKNOWN FailedPrecondition
        "Такого ведомства нет в каталоге"
        "The catalogue has no such authority";
    AUTHORITY_OTHER FailedPrecondition
        "Это дело идёт в другое ведомство"
        "The case's service and the register belong to different authorities; details give the authority";
    CASE_NOT_READY FailedPrecondition
        "Дело не готово к такой передаче"
        "The case's state does not allow this register or transfer; details give the state";
    CASE_ON_TRANSFER FailedPrecondition
        "Дело уже внесено в реестр"
        "The case is already on a transfer register; details give the register";
    CASE_NOT_ON_TRANSFER FailedPrecondition
        "Этого дела нет в реестре"
        "The case is not on this transfer register, or was never on one";
    CASE_CHECKED_OFF FailedPrecondition
        "Возврат по этому делу уже отмечен"
        "A return is already recorded for the case; details give its status";
    SET_INCOMPLETE FailedPrecondition
        "Комплект неполон: дополните его или укажите причину"
        "The set lacks what the catalogue asks for, and no reason is given; details name each kind of document and what it lacks";
    SET_UNKNOWN NotFound
        "Такого комплекта у вашего ведомства нет: возможно, коллега уже внёс решение, заявитель отозвал заявление или МФЦ закрыл доступ к делу"
        "Your authority has no such set: a colleague may have entered the decision, the applicant may have withdrawn, or the centre may have restricted the case";
    SET_TAKEN FailedPrecondition
        "Ведомство уже приняло комплект в электронном виде: отметьте передачу на странице дела"
        "The authority has already accepted the document set through a channel: only the transfer step remains to be recorded";
    SET_CHANGED FailedPrecondition
        "Документы дела только что изменились: отправьте комплект ещё раз"
        "The case's documents changed while the set was being prepared: send it again";
    PAPER_ELSEWHERE FailedPrecondition
        "Документы дела находятся в другом офисе: это может сделать только он"
        "Another office holds the case's paper, and only it can do this; details name it";
    PAPER_TRAVELLING FailedPrecondition
        "Дело внесено в реестр для другого офиса: дождитесь приёма или уберите его из реестра"
        "The case is on a register to another office: wait until it is received, or take it off";
    PAPER_NOT_ARRIVED FailedPrecondition
        "Заявитель получает результат в другом офисе: отправьте документы туда или измените офис выдачи"
        "The applicant collects the result in another office: send the paper there, or change that office";
    PAPER_RECEIVED FailedPrecondition
        "Это дело уже принято по реестру"
        "The receiving office has already checked the case off";
    SENDER_OFFLINE FailedPrecondition
        "Офис-отправитель работает без связи и мог уже выдать эти документы: повторите, когда связь появится"
        "The sending office works offline and may have issued this paper: try again when its link is back";
    TRANSFER_UNKNOWN NotFound
        "Реестр не найден"
        "There is no such transfer register";
    TRANSFER_EXISTS FailedPrecondition
        "Этот номер только что получил другой реестр: повторите"
        "The number was just assigned to another transfer register: try again";
    TRANSFER_STATE FailedPrecondition
        "Реестр в другом состоянии"
        "The transfer register's state does not allow this; details name it";
    TRANSFER_BUSY FailedPrecondition
        "Реестр сейчас меняется: повторите через секунду"
        "The transfer register is waiting for a case to confirm, or its list of cases has just changed: try again";
    TRANSFER_EMPTY FailedPrecondition
        "В реестре нет ни одного дела"
        "No case is on the transfer register";
    TRANSFER_NOT_PRINTED FailedPrecondition
        "Реестр не напечатан или изменился после печати: напечатайте его"
        "The current version of the transfer register has not been printed";
    TRANSFER_LIMIT FailedPrecondition
        "Реестр заполнен"
        "The transfer register has reached its limit of entries of this kind; details give the limit";
    OFFICE_UNKNOWN FailedPrecondition
        "Офис не найден в справочнике"
        "The directory has no such office";
    OFFICE_IN_USE FailedPrecondition
        "На офис ссылаются окна или сотрудники"
        "Windows or people in the directory still refer to the office";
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
        "The workstation is already assigned to another window; details give the window";
    DIRECTORY_LIMIT FailedPrecondition
        "Достигнут предел записей справочника"
        "The directory has reached its limit of entries of this kind; details give the limit";
    DIRECTORY_ENTRY_UNKNOWN NotFound
        "Записи в справочнике нет"
        "The directory has no such entry";
    ENTRY_CHANGED FailedPrecondition
        "Запись тем временем изменил кто-то другой. Прочитайте её заново и повторите правку"
        "The entry was changed concurrently; details give the current version and its author: read it again and repeat the change";
    FEATURE_LEVEL_LOW FailedPrecondition
        "Действие станет доступно после завершения обновления кластера"
        "The cluster's feature level does not allow this yet: raise it; details name it and the level needed";
    OFFICER_NONE FailedPrecondition
        "В офисе нет сотрудников, которым можно передать дело"
        "The office has no officer to whom the case can be assigned";
    ATTENDANCE_STALE FailedPrecondition
        "Сведения о рабочей станции получены от прежнего ведущего узла"
        "The attendance report comes from a former leader; details give its term and the current term";
    LEASES_STALE FailedPrecondition
        "Сведения о сроках доставки получены от прежнего ведущего узла"
        "The report on delivery leases comes from a former leader; details give its term and the current term";
    OUTSIDE_FOREIGN PermissionDenied
        "Этот коннектор не передаёт события внешней очереди в этот офис"
        "The office's queue settings do not list this connector for the external system";
    WORK_LIMIT FailedPrecondition
        "Достигнут предел распределённых дел офиса"
        "The office has reached its limit of assigned cases; details give the limit";
    PERIOD_UNAVAILABLE FailedPrecondition
        "За часть этого месяца статистика по дням уже не хранится"
        "Daily statistics for this month are no longer stored: request the whole month";
    ASK_UNKNOWN FailedPrecondition
        "Такой запрос для услуги не предусмотрен"
        "No process of the service defines this outbound request; details list the defined ones";
    ASK_OPEN FailedPrecondition
        "Такой запрос уже направлен, ответ ещё не получен"
        "The same request was already sent and has not been answered yet";
    ASK_UNSATISFIED FailedPrecondition
        "Обязательный запрос ещё не исполнен"
        "A mandatory outbound request has not succeeded; details give the request";
    REQUEST_WITH_CHANNEL FailedPrecondition
        "Ответ на этот запрос придёт по каналу"
        "The response arrives through a channel and cannot be entered manually while the request is open";
    CHANNEL_UNKNOWN NotFound
        "Канал не настроен"
        "There is no such channel";
    CHANNEL_SETTINGS_INVALID InvalidArgument
        "Настройки канала содержат ошибки"
        "The channel settings are invalid; details give each key and the expected value";
    CHANNEL_BUSY FailedPrecondition
        "Порядок нельзя менять, пока сообщения в работе"
        "The ordering cannot be changed while messages are in flight: pause the channel first";
    CHANNEL_FOREIGN PermissionDenied
        "Этот коннектор не обслуживает канал"
        "The channel's settings do not list this connector";
    CHANNEL_DRAINING FailedPrecondition
        "Канал завершает работу и не принимает новых запросов"
        "The channel is draining and accepts no new requests";
    CHANNEL_FULL FailedPrecondition
        "Очередь канала заполнена"
        "The channel has reached its limit of messages; details give the limit";
    CALL_TOO_LARGE InvalidArgument
        "Слишком много сообщений или байтов в одном вызове"
        "The call contains too many messages or bytes; details give the limit";
    CALL_FULL FailedPrecondition
        "В этот вызов больше не помещается: повторите в следующем"
        "The preceding verdicts in this call fill the commit: submit this one in another call";
    BODY_TOO_LARGE InvalidArgument
        "Сообщение больше допустимого размера"
        "The message body exceeds the size limit; details give the limit";
    MESSAGE_UNKNOWN NotFound
        "Такого сообщения в канале нет"
        "The channel has no such message, or it was already answered";
    MESSAGE_STATE FailedPrecondition
        "Сообщение в другом состоянии"
        "The message's state does not allow this; details name the state";
    DELIVERY_LOST FailedPrecondition
        "Сообщение уже не за этим коннектором"
        "The token does not match the message's latest delivery: the message was settled or dispatched again";
    LEASE_FOREIGN FailedPrecondition
        "Сообщение выдано другому коннектору"
        "Another connector holds the message";
    PROGRESS_LIMIT FailedPrecondition
        "Слишком много сообщений о ходе работы"
        "The limit of progress reports for this delivery is reached";
    SUBREQUEST_IMPOSSIBLE FailedPrecondition
        "Вложенный запрос невозможен"
        "A nested request is not possible; details give the reason";
    LETTER_ID_REUSED FailedPrecondition
        "Под этим номером уже пришло другое сообщение"
        "A different inbound message was already received with this external id";
    LETTER_UNADDRESSED FailedPrecondition
        "Неизвестно, к какому делу относится сообщение"
        "The inbound message identifies no case; it is parked for manual handling";
    ANSWER_UNASKED FailedPrecondition
        "Пришёл ответ на запрос, которого мы не отправляли"
        "The response matches no request known to the channel; it is parked for manual handling";
    OUTSIDE_ID_TAKEN FailedPrecondition
        "Под этим внешним номером уже отправлено другое сообщение"
        "Another message of the channel has this external id";
    POLLER_OTHER FailedPrecondition
        "Очередь ответов уже читает другая программа обмена"
        "Another process holds the right to poll this external queue";
    LETTER_UNKNOWN NotFound
        "Такого входящего сообщения нет"
        "The channel has no such inbound message";
    LETTER_STATE FailedPrecondition
        "Входящее сообщение в другом состоянии"
        "The inbound message's state does not allow this; details give the state";
    CASE_FILES_LIMIT FailedPrecondition
        "Файлы дела вместе больше, чем разрешено"
        "The total size of the case's files would exceed the configured limit; details give both in bytes";
    FORM_UNKNOWN NotFound
        "Такого бланка или такой его версии нет"
        "There is no such form, or no such version of its template";
    FORM_CHANGED FailedPrecondition
        "Шаблон тем временем изменил кто-то другой"
        "The template was changed concurrently; details give the current version";
    FORM_LIMIT FailedPrecondition
        "У шаблона слишком много версий"
        "The template has reached its limit of versions";
    FORM_NOT_DUE FailedPrecondition
        "Этот бланк по делу сейчас напечатать нельзя"
        "The form cannot be printed in the case's current state; details give the expected state";
    TEMPLATE_INVALID InvalidArgument
        "В шаблоне ошибка"
        "The template cannot be rendered; details give the line and the error";
    PRINT_UNKNOWN NotFound
        "Такого напечатанного бланка нет"
        "There is no such printed sheet";
    SCAN_MISSING FailedPrecondition
        "У документа ещё нет скана"
        "The document has no files";
    SCAN_CHANGED FailedPrecondition
        "Скан тем временем изменился"
        "The pages have changed since the caller viewed or signed them";
    SCAN_FIXED FailedPrecondition
        "Дело ушло дальше, этот скан изменить уже нельзя. Добавьте новый документ"
        "The case has advanced since the scan was made, so its pages can no longer be changed";
    SCAN_NOT_WHOLE FailedPrecondition
        "Сначала соберите страницы в один файл"
        "The document is not a single file yet: combine its pages first";
    SCAN_INCOMPLETE FailedPrecondition
        "В документе есть файл, который нельзя показать страницами, поэтому заверить документ нельзя. Замените этот файл на PDF или JPEG либо приложите его отдельным документом"
        "The document has a file that cannot be drawn, so it cannot be certified: replace that file with a PDF or JPEG, or make it a separate document";
            RESULT_NOT_ELECTRONIC FailedPrecondition
        "Этот результат можно получить только в офисе"
        "The result is not ready, lacks a valid signature, or its service hands it out only in an office";
    SIGNATURE_MISSING FailedPrecondition
        "Решение не подписано, или его подпись не проверена: откройте страницу «Подписи» этого дела"
        "The service requires a valid signature of the decision before its result is made ready";
    SIGNATURE_EXPECTED InvalidArgument
        "Этот файл не является электронной подписью"
        "The file is not a detached signature; details give its type";
    SIGNATURE_INVALID InvalidArgument
        "Подпись не принята"
        "The officer's signature is invalid or belongs to someone else, or a paper copy's original has an invalid one; details give the error";
    SIGNATURE_UNKNOWN NotFound
        "В деле нет такого решения, запроса или подписи"
        "The case has no such decision, request or signature";
    STATEMENT_CHANGED FailedPrecondition
        "Текст изменился, пока вы его подписывали. Откройте его заново и подпишите ещё раз"
        "The text to be signed has changed: fetch it and sign it again";
    REGISTER_UNKNOWN NotFound
        "Такого реестра нет"
        "There is no such register, or it is not public; details list the available ones";
    REGISTER_CLOSED FailedPrecondition
        "Реестр закрыт, новые записи в него не вносятся"
        "The register is closed and accepts no new entries";
    REGISTER_LIMIT FailedPrecondition
        "Достигнут предел: слишком много реестров, услуг в реестре или исправлений записи"
        "The limit of registers, services per register or revisions of an entry is reached; details give the limit";
    REGISTER_ENTRY_UNKNOWN NotFound
        "Такой записи в реестре нет"
        "The register has no entry with this number";
    REGISTER_ENTRY_STRUCK FailedPrecondition
        "Запись исключена из реестра, изменить её уже нельзя"
        "The entry was struck out and can no longer be changed";
    REPORT_UNKNOWN NotFound
        "Такого отчёта нет"
        "There is no such report, plan, schedule or partner; details list the available ones";
    REPORT_INVALID InvalidArgument
        "В файле ошибка"
        "The report, plan, schedule or partner file has an error; the message and details give its location";
    REPORT_TOO_LARGE InvalidArgument
        "Отчёт слишком велик"
        "The period is longer than three years, or the report has more than 10000 rows";
    COMPLAINT_UNKNOWN NotFound
        "Жалоба не найдена"
        "There is no such complaint";
    COMPLAINT_AGAINST_CALLER PermissionDenied
        "Жалоба зарегистрирована, но она подана на вас, поэтому читают и рассматривают её другие"
        "The complaint is registered, but it is against the caller, so others read and decide it";
    COMPLAINT_CLOSED FailedPrecondition
        "Жалоба уже рассмотрена или направлена в другой орган"
        "The complaint was decided or forwarded already";
    COMPLAINT_OPEN FailedPrecondition
        "Решения по жалобе ещё нет"
        "The complaint has no decision yet";
    COMPLAINT_ANSWER_SENT FailedPrecondition
        "Ответ на жалобу уже отправлен заявителю"
        "The answer to the complaint was already sent";
    COMPLAINT_FOR_FOUNDER FailedPrecondition
        "Жалобу на МФЦ или его руководителя рассматривает учредитель: её можно только направить ему"
        "The founder decides a complaint against the centre or its head, so it can only be forwarded";
    COMPLAINT_FOR_AUTHORITY FailedPrecondition
        "Жалобу на ведомство рассматривает оно само: её можно только направить туда"
        "An authority decides a complaint against it, so it can only be forwarded";
    COMPLEX_REQUEST_IMPOSSIBLE FailedPrecondition
        "В комплексном запросе должно быть ещё одно принятое дело с номером"
        "The cases do not form a complex request, which needs another accepted case of the same applicant and office";
    CASE_WAITING FailedPrecondition
        "Дело ждёт результата другого дела из комплексного запроса"
        "The case waits for the result of another case of its complex request";
    COPY_COLLECTED FailedPrecondition
        "Этот участник уже получил свой экземпляр" "The party has already collected its copy";
    KEY_REUSED FailedPrecondition
        "Под этим номером уже подано другое заявление" "This key names an application with other contents";
    CASE_NOT_WAITING FailedPrecondition
        "Дело не ждёт результатов других дел"
        "The case does not wait for another case";
    ACCOUNT_UNKNOWN NotFound
        "Такой учётной записи нет"
        "There is no such account";
    SIGN_IN_WRONG PermissionDenied
        "Имя, пароль или код не подходят"
        "Name, password or code is wrong";
    SIGN_IN_LOCKED PermissionDenied
        "Слишком много неверных попыток, подождите"
        "There were too many failed attempts; details give the seconds to wait";
    ESIA_NOT_ENOUGH PermissionDenied
        "Вам нужен вход с кодом из приложения: войдите по паролю"
        "This account needs its second factor, and ESIA does not count as one: sign in with the password";
    ESIA_UNLINKED PermissionDenied
        "Эта запись Госуслуг не привязана ни к одному сотруднику"
        "No account is linked to this ESIA user; details give the oid";
    SESSION_OVER PermissionDenied
        "Сеанс закончился, войдите снова"
        "The session has ended: sign in again";
    DRAFT_CHANGED FailedPrecondition
        "Черновик тем временем изменил кто-то другой"
        "The draft was changed concurrently; details give its revision";
    OFFICE_ALONE FailedPrecondition
        "Офис работает без связи, его очередь ведёт офисный сервер. Откройте страницы по адресу офисного сервера. Если он неисправен, руководитель офиса может его отключить"
        "The office is offline and its office server manages the queue: work through that server, or fence it";
    LINE_NEEDED FailedPrecondition
        "Для этого нужна связь с центром. Повторите, когда она восстановится"
        "The office is offline and this action needs the cluster: retry when the link is restored";
    OFFICE_MACHINE_FENCED PermissionDenied
        "Этот офисный сервер отключён от системы. Обратитесь к администратору"
        "The office server is fenced: its generation was revoked, or a clone of it has started since";
    OFFICE_MACHINE_UNKNOWN NotFound
        "У офиса нет такого сервера"
        "The office has no server of this generation, or none in a state that allows this";
    OFFICE_INVITATION_WRONG PermissionDenied
        "Код приглашения неверен, уже использован или устарел"
        "The invitation code is wrong, already used or more than a day old";
    OFFICE_TELLING_WAITS FailedPrecondition
        "Центр ещё разбирает то, что офис передал раньше"
        "The cluster cannot accept more of the office's journal yet: earlier entries or too many tasks are pending";
    CASE_NUMBER_TAKEN FailedPrecondition
        "Номер, который дал офис, уже стоит на другом деле"
        "The number assigned by the office already belongs to another accepted case";
    OFFICE_TASK_UNKNOWN NotFound
        "Такого расхождения нет, или его уже разобрали"
        "The office has no open task with this number";
    CALENDAR_YEAR_MISSING FailedPrecondition
        "Не загружен производственный календарь: срок не может быть вычислен"
        "No production calendar is loaded for a year the deadline needs";
    CALENDAR_UNCONFIRMED FailedPrecondition
        "Календарь не загружен: он убирает праздник или останавливает приём"
        "The calendar was not loaded: it drops a statutory holiday or stops reception, and that was not confirmed";
    DATE_OUT_OF_RANGE FailedPrecondition
        "Дата выходит за допустимые пределы"
        "The date is out of range";
    CATALOGUE_INVALID InvalidArgument
        "Каталог не загружен: в нём есть ошибки"
        "The catalogue has errors and was not loaded; details give each location and expected value";
    CATALOGUE_EMPTY_LOAD InvalidArgument
        "В загрузке нет ни одной услуги, органа или календаря"
        "The import contains no service, authority or calendar";
    SERVICE_CHANGED FailedPrecondition
        "Пока вы работали, опубликована другая редакция этой услуги"
        "Another edition of the service was published in the meantime";
    SERVICE_EXISTS FailedPrecondition
        "Услуга с таким кодом уже есть: выберите другой код"
        "A service with this code already exists";
}
