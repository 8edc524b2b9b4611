//! Describes journal events for people and programs. Each event gets a stable kind name, a sentence in the
//! caller's language, and key-value details.

pub(crate) mod handlers;
pub(crate) mod openers;
pub(crate) mod watch;

use super::cases::{convert::step_note, corrections, fee};
use crate::{
    access::outside::Outsider,
    event_text::{EventText, event_text},
    failure::Language,
};
use okno_domain::{
    case::{Event, LinkAnswer, Marker, Step},
    exchange::hex,
    registry::AnyEvent,
};
use okno_runtime::sys::{PowerNote, PowerState, SysEvent, SystemJournalEvent};

/// Describes an event. Case events are described in full, and events of other entities only by their kind.
pub fn describe(event: &AnyEvent, language: Language) -> EventText {
    match event {
        AnyEvent::Case(event) => describe_case(event, language),
        AnyEvent::Queue(_) => {
            event_text("queue_changed", language, "Очередь изменилась".into(), "queue changed".into(), [])
        }
        AnyEvent::Catalogue(_) => event_text(
            "catalogue_changed",
            language,
            "Каталог изменился".into(),
            "catalogue changed".into(),
            [],
        ),
        AnyEvent::Channel(_) => {
            event_text("channel_changed", language, "Канал изменился".into(), "channel changed".into(), [])
        }
        AnyEvent::Directory(_) => event_text(
            "directory_changed",
            language,
            "Справочник изменился".into(),
            "directory changed".into(),
            [],
        ),
        AnyEvent::Register(_) | AnyEvent::Entry(_) => {
            event_text("register_changed", language, "Реестр изменился".into(), "register changed".into(), [])
        }
        AnyEvent::Complaint(_) => event_text(
            "complaint_changed",
            language,
            "Жалоба изменилась".into(),
            "complaint changed".into(),
            [],
        ),
        AnyEvent::PrivacyRequest(_) => event_text(
            "privacy_request_changed",
            language,
            "Обращение о данных изменилось".into(),
            "privacy request changed".into(),
            [],
        ),
        AnyEvent::Canary(_) => {
            event_text("canary_written", language, "Контрольная запись".into(), "canary record".into(), [])
        }
        AnyEvent::Feed(_) => {
            event_text("feed_changed", language, "Выгрузка изменилась".into(), "feed changed".into(), [])
        }
        AnyEvent::Signatory(_) => event_text(
            "signatory_changed",
            language,
            "СНИЛС для подписи изменён".into(),
            "signatory changed".into(),
            [],
        ),
        AnyEvent::Outpost(_) => {
            event_text("outpost_changed", language, "Офисный сервер".into(), "office's machine".into(), [])
        }
        AnyEvent::Mark(_) => {
            event_text("mark_changed", language, "Оценка качества".into(), "quality mark".into(), [])
        }
        AnyEvent::Reporting(_) => event_text(
            "reporting_changed",
            language,
            "Отчёты изменились".into(),
            "reports changed".into(),
            [],
        ),
        AnyEvent::Guide(_) => {
            event_text("guide_changed", language, "Подсказки изменились".into(), "guide changed".into(), [])
        }
        AnyEvent::Account(_) => event_text(
            "account_changed",
            language,
            "Учётная запись изменилась".into(),
            "account changed".into(),
            [],
        ),
        AnyEvent::Transfer(_) => event_text(
            "transfer_changed",
            language,
            "Реестр передачи изменился".into(),
            "transfer register changed".into(),
            [],
        ),
        AnyEvent::Form(_) => {
            event_text("form_changed", language, "Шаблон изменился".into(), "template changed".into(), [])
        }
        AnyEvent::Draft(_) => {
            event_text("draft_changed", language, "Черновик изменился".into(), "draft changed".into(), [])
        }
        AnyEvent::File(_) => {
            event_text("file_changed", language, "Файл изменился".into(), "file changed".into(), [])
        }
    }
}

/// Describes a system event, such as the quarantine of an entity, a raised feature level or a change of power
/// state.
pub fn describe_system(event: &SystemJournalEvent, language: Language) -> EventText {
    match event {
        SystemJournalEvent::System(SysEvent::Quarantined { entity, reason }) => event_text(
            "quarantined",
            language,
            format!("Объект {entity} закрыт: {reason}"),
            format!("{entity} is closed: {reason}"),
            [("entity", entity.clone()), ("reason", reason.clone())],
        ),
        SystemJournalEvent::System(SysEvent::Released { entity }) => event_text(
            "released",
            language,
            format!("Объект {entity} снова открыт"),
            format!("{entity} is open again"),
            [("entity", entity.clone())],
        ),
        SystemJournalEvent::System(SysEvent::MessageBuried { source, target, reason }) => event_text(
            "message_buried",
            language,
            format!("Сообщение от {source} к {target} не доставлено: {reason}"),
            format!("a message from {source} to {target} cannot be delivered: {reason}"),
            [("source", source.clone()), ("target", target.clone()), ("reason", reason.clone())],
        ),
        SystemJournalEvent::System(SysEvent::LevelRaised { level }) => event_text(
            "level_raised",
            language,
            format!("Уровень возможностей поднят до {level}"),
            format!("the feature level was raised to {level}"),
            [("level", level.to_string())],
        ),
        SystemJournalEvent::Power(note) => {
            let PowerNote { short, russian, english } = note;
            let nodes = |state| {
                let matching = short.iter().filter(|(_, found)| **found == state);
                matching.map(|(node, _)| node.to_string()).collect::<Vec<_>>().join(" ")
            };
            event_text(
                "power",
                language,
                russian.clone(),
                english.clone(),
                [("on_battery", nodes(PowerState::OnBattery)), ("failing", nodes(PowerState::Failing))],
            )
        }
    }
}

/// Describes a case's exchanges with channels: their ids, their states, and the body hashes that prove what
/// was sent and received (R-I2).
fn describe_exchanges(
    kind: &'static str,
    language: Language,
    (russian, english): (&str, &str),
    update: &okno_domain::case::ExchangeUpdate,
) -> EventText {
    let each = |show: &dyn Fn(&okno_domain::case::Exchange) -> String| {
        update.exchanges.iter().map(|exchange| show(exchange)).collect::<Vec<_>>().join("; ")
    };
    let details = [
        ("messages", each(&|exchange| exchange.id.clone())),
        ("channels", each(&|exchange| exchange.channel.clone())),
        ("states", each(&|exchange| exchange.state.name().to_owned())),
        ("sent_sha256", each(&|exchange| hex(&exchange.body.sha256))),
        (
            "received_sha256",
            each(&|exchange| exchange.answer.as_ref().map(|body| hex(&body.sha256)).unwrap_or_default()),
        ),
        ("ask", update.asking.as_ref().map(|asking| asking.code.clone()).unwrap_or_default()),
        (
            "ask_state",
            update.asking.as_ref().map(|asking| asking.state.name().to_owned()).unwrap_or_default(),
        ),
    ];
    event_text(kind, language, russian.to_owned(), english.to_owned(), details)
}

fn describe_case(event: &Event, language: Language) -> EventText {
    match event {
        Event::Opened(opened) => event_text(
            "opened",
            language,
            format!("Дело открыто: услуга {}, офис {}", opened.opening.service, opened.opening.office),
            format!("case opened: service {}, office {}", opened.opening.service, opened.opening.office),
            [
                ("service", opened.opening.service.clone()),
                ("office", opened.opening.office.clone()),
                (
                    "ticket",
                    opened.opening.ticket.as_ref().map(|ticket| ticket.number.clone()).unwrap_or_default(),
                ),
                ("warnings", opened.warnings.join("; ")),
            ],
        ),
        Event::DocumentAdded(document) => event_text(
            "document_added",
            language,
            format!("Принят документ № {}: {}", document.number, document.kind),
            format!("document {} added: {}", document.number, document.kind),
            [
                ("number", document.number.to_string()),
                ("kind", document.kind.clone()),
                ("form", document.form.name().to_owned()),
                ("sheets", document.sheets.to_string()),
                ("reference", document.reference.clone()),
            ],
        ),
        Event::DocumentRemoved { number } => event_text(
            "document_removed",
            language,
            format!("Документ № {number} исключён"),
            format!("document {number} removed"),
            [("number", number.to_string())],
        ),
        Event::Amended(amended) => crate::features::corrections::history::describe(amended, language),
        Event::Stepped(stepped) => {
            if let Some(text) = crate::features::corrections::history::describe_step(stepped, language) {
                return text;
            }
            let record = &stepped.record;
            let grounds = record.grounds.clone().unwrap_or_default();
            let (russian, english) = if matches!(record.step, Step::Recount { .. }) {
                (
                    "Срок пересчитан: изменился производственный календарь или день начала срока".to_owned(),
                    "recount: the production calendar or the start of the term changed".to_owned(),
                )
            } else if matches!(record.step, Step::HandOut { .. }) {
                (
                    "Выдан экземпляр одного из участников".to_owned(),
                    "one party's copy was handed out".to_owned(),
                )
            } else if matches!(record.step, Step::Annul { .. }) {
                (
                    "Дело аннулировано как заведённое по ошибке".to_owned(),
                    "the case was annulled as entered by mistake".to_owned(),
                )
            } else if matches!(record.step, Step::RefuseApplication { .. }) {
                ("Отказано в приёме заявления".to_owned(), "the application was refused".to_owned())
            } else if matches!(record.step, Step::ReturnForCorrection { .. }) {
                (
                    "Ведомство вернуло дело на доработку".to_owned(),
                    "the authority returned the case for correction".to_owned(),
                )
            } else if matches!(record.step, Step::RegisterResult { .. }) {
                (
                    "Зарегистрирован результат, заказанный не в центре".to_owned(),
                    "a result that was ordered elsewhere was registered".to_owned(),
                )
            } else {
                (
                    format!("Состояние: {} → {}", record.from.text_ru(), record.to.text_ru()),
                    format!("{}: {} → {}", record.step.kind().name(), record.from.name(), record.to.name()),
                )
            };
            event_text(
                "stepped",
                language,
                russian,
                english,
                [
                    ("step", record.step.name().to_owned()),
                    ("number", record.number.to_string()),
                    ("from", record.from.name().to_owned()),
                    ("to", record.to.name().to_owned()),
                    ("note", step_note(&record.step)),
                    (
                        "deadline",
                        stepped
                            .due
                            .as_ref()
                            .map(|due| due.deadlines.ready.date.to_string())
                            .unwrap_or_default(),
                    ),
                    ("warnings", record.warnings.join("; ")),
                    (
                        "edition",
                        stepped.edition.map(|edition| edition.number.to_string()).unwrap_or_default(),
                    ),
                    ("grounds", grounds.codes.join(", ")),
                    ("missing_documents", grounds.missing_documents.join(", ")),
                ],
            )
        }
        Event::Marked { mark } => {
            let (russian, english) = match mark {
                Marker::DeadlineNear => ("Срок близко", "the deadline comes near"),
                Marker::DeadlinePassed => ("Срок нарушен", "the deadline has passed"),
                Marker::SuspensionOver => ("Срок приостановления истёк", "the suspension's term is over"),
                Marker::StorageOver => ("Срок хранения результата истёк", "the storage term is over"),
            };
            event_text(
                "marked",
                language,
                russian.into(),
                english.into(),
                [("mark", mark.timer().to_owned())],
            )
        }
        Event::TicketAnswered { answer } => {
            let (russian, english, state) = match answer {
                LinkAnswer::Pending => {
                    ("Талон ждёт ответа очереди", "the ticket waits for the queue", "pending")
                }
                LinkAnswer::Linked => ("Талон связан с делом", "the ticket knows the case", "linked"),
                LinkAnswer::Refused(reason) => {
                    ("Очередь не приняла талон", "the queue refused the ticket", reason.as_str())
                }
            };
            event_text(
                "ticket_answered",
                language,
                russian.into(),
                english.into(),
                [("answer", state.to_owned())],
            )
        }
        Event::OfficerSet(assignment) => {
            let officer = &assignment.officer;
            let (russian, english) = if officer.is_empty() {
                ("Дело ждёт нового исполнителя".to_owned(), "the case needs a new officer".to_owned())
            } else if assignment.by_load {
                (format!("Дело передано сотруднику {officer}"), format!("given to officer {officer} by load"))
            } else {
                (format!("Дело принял сотрудник {officer}"), format!("taken over by officer {officer}"))
            };
            event_text("officer_set", language, russian, english, [("officer", officer.clone())])
        }
        Event::Asked(update) => {
            describe_exchanges("asked", language, ("Направлены запросы", "channels were asked"), update)
        }
        Event::Exchanged(update)
            if update.exchanges.is_empty() && update.requests.iter().any(|one| one.answered_ms.is_none()) =>
        {
            event_text(
                "requests_reopened",
                language,
                "Внутренние запросы снова ждут ответа".into(),
                "internal requests reopened".into(),
                [("requests", update.requests.len().to_string())],
            )
        }
        Event::Exchanged(update) if update.exchanges.is_empty() && update.asking.is_none() => event_text(
            "requests_withdrawn",
            language,
            "Внутренние запросы отозваны".into(),
            "internal requests withdrawn".into(),
            [("requests", update.requests.len().to_string())],
        ),
        Event::Exchanged(update) => describe_exchanges(
            "exchanged",
            language,
            ("Сведения из каналов", "channels have answered"),
            update,
        ),
        Event::LetterTaken(letter) => event_text(
            "letter_taken",
            language,
            format!("Поступило сообщение по каналу {}: {}", letter.channel, letter.letter.subject),
            format!("a letter came by channel {}: {}", letter.channel, letter.letter.subject),
            [
                ("number", letter.number.to_string()),
                ("channel", letter.channel.clone()),
                ("outside_id", letter.letter.outside_id.clone()),
                ("kind", letter.letter.kind.clone()),
                ("sha256", hex(&letter.letter.body.sha256)),
            ],
        ),
        Event::BodiesForgotten { exchanges, letters } => event_text(
            "bodies_forgotten",
            language,
            "Истёк год хранения сообщений".into(),
            "messages were kept for their year".into(),
            [("exchanges", exchanges.len().to_string()), ("letters", letters.len().to_string())],
        ),
        // The number is omitted here. The case itself shows it, and only from acceptance on.
        Event::NumberGiven(_) => event_text(
            "number_given",
            language,
            "Номер дела зарезервирован".into(),
            "a case number is reserved".into(),
            [],
        ),
        Event::Listed { officer, .. } => event_text(
            "listed",
            language,
            "Дело внесено в поиск по фамилии, телефону и сотруднику".into(),
            "the case is found by names, telephones and officer".into(),
            [("officer", officer.as_ref().map(|one| one.officer.clone()).unwrap_or_default())],
        ),
        Event::Handover(event) => crate::features::handover::convert::describe(event, language),
        Event::ApplicantsCorrected(corrected) => corrections::describe(corrected, language),
        Event::ApplicantsReplaced(replaced) => corrections::describe_replacement(replaced, language),
        // The history is kept for ever, so it has the digest of the answers and never their text.
        Event::AnswersPut(stored) if !stored.notes.reason.is_empty() => event_text(
            "answers_put",
            language,
            format!("Заявление исправлено: {}", stored.notes.reason),
            format!("the application was corrected: {}", stored.notes.reason),
            [("edition", stored.edition.number.to_string()), ("sha256", hex(&stored.body.sha256))],
        ),
        Event::AnswersPut(stored) => event_text(
            "answers_put",
            language,
            format!("Заявление заполнено по форме редакции {}", stored.edition.number),
            format!("the application form of edition {} was filled in", stored.edition.number),
            [("edition", stored.edition.number.to_string()), ("sha256", hex(&stored.body.sha256))],
        ),
        Event::FeeRecorded(record) => fee::describe(record, language),
        Event::Imported(imported) => crate::features::migration::convert::describe(imported, language),
        Event::Complex(event) => crate::features::complex::describe(event, language),
        Event::Restricted(change) => crate::features::privacy::describe_restriction(change, language),
        Event::Erased { .. } | Event::Released { .. } => event_text(
            "erased",
            language,
            "Персональные данные дела уничтожены".into(),
            "the case's personal data was erased".into(),
            [],
        ),
        Event::Work(event) => crate::features::work::convert::describe(event, language),
        Event::Identified(_) | Event::Copied(_) => event_text(
            "copies_listed",
            language,
            "Обновлён учёт участников и копий их данных".into(),
            "the list of parties and of the copies of their data changed".into(),
            [],
        ),
        Event::Ledger(entry) => crate::features::cases::papers::describe(entry, language),
        Event::KeysListed(_) => event_text(
            "keys_listed",
            language,
            "Дело внесено в поиск по номерам документов всех участников".into(),
            "the case is found by the numbers of all its parties".into(),
            [],
        ),
        Event::Printed(print) => crate::features::forms::convert::describe(print, language),
        Event::Scanned { what, scan } => crate::features::scans::convert::describe(*what, scan, language),
        Event::Signed(signed) => crate::features::signatures::convert::describe(signed, false, language),
        Event::SignatureChecked(signed) => {
            crate::features::signatures::convert::describe(signed, true, language)
        }
        Event::ScanRemoved { document } => event_text(
            "scan_removed",
            language,
            format!("Скан документа № {document} исключён"),
            format!("the scan of document {document} removed"),
            [("document", document.to_string())],
        ),
        Event::NoticesChosen(choice) => crate::features::notices::convert::describe_choice(choice, language),
        Event::Noticed(noticed) => crate::features::notices::convert::describe(noticed, language),
        Event::TimersSet => event_text(
            "timers_set",
            language,
            "Напоминания о сроке переставлены по новому производственному календарю".into(),
            "reminders moved: another production calendar counts".into(),
            [],
        ),
    }
}

/// Returns true if an event holds a text that only staff may read.
pub(crate) fn is_internal(event: &AnyEvent) -> bool {
    matches!(event, AnyEvent::Case(event) if event.has_internal_text())
}

/// Describes an event for an outside system, or else for staff.
pub(crate) fn describe_for(reader: Option<&Outsider<'_>>, event: &AnyEvent, language: Language) -> EventText {
    match reader {
        Some(reader) => reader.describe(event, language),
        None => describe(event, language),
    }
}
