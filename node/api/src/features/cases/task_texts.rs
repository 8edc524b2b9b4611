//! The sentences of a case's tasks. Each names its paper, sum or request, and none names a person.

use super::papers;
use okno_application::rules::PartyFact;
use okno_client::money;
use okno_domain::{
    case::{
        Case, StepKind,
        ledger::{Topic, custody::Item},
        todo::Task,
    },
    catalogue::{Dated, DocumentKind},
};
use okno_proto::v1::Text;

fn text(russian: impl Into<String>, english: impl Into<String>) -> Text {
    Text { ru: russian.into(), en: english.into() }
}

/// Returns a sentence that ends with its subject, which is the same in both languages.
fn about(russian: &str, english: &str, subject: &str) -> Text {
    text(format!("{russian} {subject}"), format!("{english} {subject}"))
}

fn roubles(kopecks: u64) -> Text {
    let kopecks = i64::try_from(kopecks).unwrap_or(i64::MAX);
    text(money::roubles(kopecks), money::roubles_in_english(kopecks))
}

/// Returns a sentence that ends with a sum.
fn with_sum(russian: &str, english: &str, kopecks: u64) -> Text {
    let sum = roubles(kopecks);
    text(format!("{russian} {}", sum.ru), format!("{english} {}", sum.en))
}

fn kinds(russian: &str, english: &str, kinds: &[&DocumentKind]) -> Text {
    let names = |english| Vec::from_iter(kinds.iter().map(|kind| kind.name.of(english))).join("; ");
    text(format!("{russian} {}", names(false)), format!("{english} {}", names(true)))
}

/// Returns a paper's name. A result has none in the catalogue, so it is named after its service.
fn name(case: &Case, item: Item, catalogue: Dated<'_>) -> Text {
    let (service, russian) = (case.service(catalogue), papers::name(case, item, catalogue));
    let listed = case.document_of(item).and_then(|document| service?.document(&document.kind));
    match (listed, service) {
        (Some(kind), _) => text(russian, kind.name.of(true)),
        (None, Some(service)) if russian == papers::RESULT => text(
            format!("{russian} «{}»", service.name.ru),
            format!("the result of “{}”", service.name.of(true)),
        ),
        _ if russian == papers::REFUSAL => text(russian, "the notice of refusal"),
        _ => text(&russian, &russian),
    }
}

/// Returns a sentence that ends with the names of papers.
fn naming((russian, english): (&str, &str), case: &Case, items: &[Item], catalogue: Dated<'_>) -> Text {
    let names = items.iter().map(|item| name(case, *item, catalogue));
    let (ru, en): (Vec<_>, Vec<_>) = names.map(|name| (name.ru, name.en)).unzip();
    text(format!("{russian} {}", ru.join("; ")), format!("{english} {}", en.join("; ")))
}

fn office_name<'a>(code: &'a str, catalogue: Dated<'a>) -> &'a str {
    catalogue.directory.office(code).map_or(code, |office| &office.name)
}

/// Says to staff what must be done.
pub(super) fn sentence(case: &Case, task: &Task<'_>, catalogue: Dated<'_>) -> Text {
    let papers = |russian, english, items: &[Item]| naming((russian, english), case, items, catalogue);
    match task {
        Task::Dispute => text(
            "Платёж записан и в другом деле, поэтому не зачтён. Разберите его на вкладке «Пошлина»",
            "Another case has the same payment, so it does not count. Settle it on the Fee tab",
        ),
        Task::CheckAnswers => text(
            "Участник сменился, а в заявлении остались прежние ответы. Проверьте и сохраните их заново: до этого дело не уйдёт в ведомство",
            "A party has changed, and the application still has the earlier answers. The case stays here until you save them again",
        ),
        Task::Correct { reason } => about(
            "Ведомство вернуло дело на исправление:",
            "The authority returned the case for correction:",
            reason,
        ),
        Task::Ask { party, fact } => {
            let (russian, english) = match fact {
                PartyFact::BirthDate => ("дату рождения", "date of birth"),
                PartyFact::Sex => ("пол", "sex"),
            };
            let (whose, whose_english) = match case.applicants().len() {
                1 => ("заявителя".to_owned(), "the applicant".to_owned()),
                _ => (format!("участника № {}", party + 1), format!("party {}", party + 1)),
            };
            text(
                format!("Впишите {russian} {whose}: от этого зависят документы или пошлина"),
                format!("Enter the {english} of {whose_english}: the documents or the fee depend on it"),
            )
        }
        Task::SignAgain => text(
            "Сведения исправлены после подписи. Напечатайте заявление заново и дайте его подписать",
            "The data was corrected after the signature. Print the application again, and have it signed",
        ),
        Task::Inform if case.has_result() => text(
            "Решение принято по сведениям, которые потом исправили. Сверьте результат с исправленными сведениями",
            "The decision rests on data that has been corrected. Check the result against the corrected data",
        ),
        Task::Inform => text(
            "Сведения исправлены, а в ведомство ушло прежнее заявление. Сообщите ведомству об исправлении",
            "The data was corrected, and the authority has the earlier application. Tell it about the correction",
        ),
        Task::Duplicate => papers(
            "Получите дубликат взамен утраченного:",
            "Get a duplicate of what is lost:",
            &[Item::Result],
        ),
        Task::Loss(items) => papers(
            "Сообщите заявителю об утрате и договоритесь о восстановлении:",
            "Tell the applicant what is lost, and agree on its replacement:",
            items,
        ),
        Task::Settle(request) => about(
            "После запроса к заявителю поступил документ. Если его достаточно, внесите ответ на запрос:",
            "A document has come since the applicant was asked. If it is enough, record the answer to:",
            &request.subject,
        ),
        Task::Request(owed) => {
            let (russian, english) = match owed.obstacle {
                None => ("Отправьте запрос", "Send the request"),
                Some(_) => ("Запросите письмом", "Ask by letter for"),
            };
            text(
                format!("{russian} «{}»", owed.kind.title.ru),
                format!("{english} “{}”", owed.kind.title.of(true)),
            )
        }
        Task::Accept(StepKind::CompleteOnTheSpot) => {
            text("Окажите услугу и выдайте результат", "Provide the service and hand out the result")
        }
        Task::Accept(StepKind::RegisterResult) => text("Зарегистрируйте результат", "Register the result"),
        Task::Accept(_) => text("Проверьте и примите документы", "Check and accept the documents"),
        Task::SendOn(items) => papers("Дошлите в ведомство:", "Send to the authority after the set:", items),
        Task::Resume if case.head().marks.suspension_over_ms.is_some() => text(
            "Срок приостановления истёк: возобновите дело или внесите отказ",
            "The suspension is over: resume the case or enter the refusal",
        ),
        Task::Resume => text(
            "После приостановления поступил документ. Если его достаточно, возобновите дело",
            "A document has come since the suspension. If that is enough, resume the case",
        ),
        Task::StopWaiting => text(
            "Услуга, результата которой ждёт это дело, закончилась без результата. Продолжите без него или оформите отзыв заявления",
            "The service that this case waits for has ended without a result. Go on without it, or withdraw the application",
        ),
        Task::Send => match case.placement().filter(|own| own.stands.holds()) {
            Some(own) => about("Передайте ведомству реестр №", "Hand the authority register", &own.number),
            None => text("Передайте комплект в ведомство", "Send the set to the authority"),
        },
        Task::Decide => text("Примите решение по услуге", "Decide on the service"),
        Task::SignDecision => {
            text("Подпишите решение электронной подписью", "Sign the decision electronically")
        }
        Task::Forward(office) => about(
            "Отправьте документы в офис:",
            "Send the papers to the office:",
            office_name(office, catalogue),
        ),
        Task::Prepare => papers("Подготовьте к выдаче:", "Prepare for collection:", &[Item::Result]),
        Task::Call => text(
            "Уведомление о готовности не дошло. Позвоните заявителю",
            "No notice that the result is ready has reached the applicant. Call them",
        ),
        Task::EndStorage { to_authority: true } => text(
            "Срок хранения результата истёк. Верните его в ведомство по реестру",
            "The storage term is over. Return the result to the authority on a register",
        ),
        Task::EndStorage { to_authority: false } => text(
            "Срок хранения результата истёк. Отметьте его как невостребованный",
            "The storage term is over. Mark the result as unclaimed",
        ),
        Task::HandOut => {
            papers("Когда придёт заявитель, выдайте:", "When the applicant comes, hand out:", &[Item::Result])
        }
        Task::Return(items) => papers("Верните заявителю:", "Give back to the applicant:", items),
        Task::Archive => text("Сдайте дело в архив", "Archive the case"),
        Task::MoveMoney(kopecks) => {
            let sum = roubles(*kopecks);
            text(
                format!("Плательщик может получить обратно {} Или перенесите оплату в верную услугу", sum.ru),
                format!("The payer can reclaim {}. Or move the payment to the right service", sum.en),
            )
        }
        Task::Bring(missing) => kinds("Не хватает документов:", "Documents are missing:", missing),
        Task::Provide { what: "", .. } => text(
            "Заявитель должен устранить причину приостановления",
            "The applicant must remove the cause of the suspension",
        ),
        Task::Provide { what, .. } => about("От заявителя нужно:", "Needed from the applicant:", what),
        Task::Provided => text(
            "После запроса к заявителю в дело поступил документ. Если это не всё, заявитель должен принести остальное",
            "A document has come since the applicant was asked. If it is not enough, they must bring the rest",
        ),
        Task::Enquire { .. } => text(
            "Заявителю предложено позвонить или зайти в офис",
            "The applicant is advised to call or visit the office",
        ),
        Task::ComeToSign => {
            text("Заявитель должен подписать новое заявление", "The applicant must sign the new application")
        }
        Task::Pay(kopecks) => {
            with_sum("Заявителю осталось заплатить", "The applicant has yet to pay", *kopecks)
        }
        Task::Collect(items) => papers("Заявитель может забрать:", "The applicant can collect:", items),
        Task::Reclaim(kopecks) => {
            with_sum("Плательщик может получить обратно", "The payer can reclaim", *kopecks)
        }
        Task::Answer(request) => {
            about("Ждём ответа на запрос:", "A request awaits its answer:", &request.subject)
        }
        Task::AskChannels(group) => text(
            format!("Информационная система должна отправить запрос «{}»", group.title.ru),
            format!("A program must send the request “{}”", group.title.of(true)),
        ),
        Task::TakeSet => text(
            "Ведомство должно подтвердить, что получило комплект",
            "The authority must confirm that it has got the set",
        ),
        Task::Consider if case.note(Topic::Misprint).is_some() => {
            text("Ведомство должно исправить результат", "The authority must correct the result")
        }
        Task::Consider => text("По делу ожидается решение", "The case awaits its decision"),
        Task::Issue => text("Результат выдаёт само ведомство", "The authority issues the result itself"),
        Task::SendBack(items) if items.is_empty() => {
            text("Ведомство должно вернуть документы", "The authority must send the papers back")
        }
        Task::SendBack(items) => {
            papers("Ведомство должно вернуть документы:", "The authority must send the papers back:", items)
        }
        Task::Deliver(office) => about(
            "Курьер везёт документы в офис:",
            "A courier is taking the papers to:",
            office_name(office, catalogue),
        ),
        Task::Precede => text(
            "Дело ждёт результатов других услуг комплексного запроса",
            "The case awaits the results of other services of its complex request",
        ),
        Task::Unblock => text(
            "Дело блокировано, пока не рассмотрят обращение человека",
            "The case is blocked until the person's request is settled",
        ),
    }
}

/// Says to the applicant what they must do. It is `None` for anybody else's task.
pub(super) fn advice(case: &Case, task: &Task<'_>, catalogue: Dated<'_>) -> Option<Text> {
    let day = case.last_day(task).map(|day| day.strftime("%d.%m.%Y").to_string());
    let (until, by) = day.map_or_else(Default::default, |day| (format!(" до {day}"), format!(" by {day}")));
    Some(match task {
        Task::Bring(missing) => {
            let Text { ru, en } =
                kinds(&format!("Принесите в офис{until}:"), &format!("Bring to the office{by}:"), missing);
            text(ru + ".", en + ".")
        }
        Task::Provide { what: "", .. } | Task::Enquire { reason: None } => text(
            "Пожалуйста, позвоните или зайдите в офис: мы подскажем, что нужно сделать.",
            "Call or visit the office: they will tell you what to do.",
        ),
        Task::Provide { what, .. } => {
            about(&format!("Что нужно{until}:"), &format!("What is needed{by}:"), what)
        }
        Task::Provided => text(
            "В дело поступил новый документ. Если вы принесли ещё не всё, о чём вас просили, принесите остальное. Что именно нужно, подскажут в офисе или по телефону.",
            "A new document has been added. If you have not brought everything that was asked for, bring the rest. The office can tell you what is needed.",
        ),
        Task::Enquire { reason: Some(reason) } => text(
            format!(
                "Ведомство написало: «{reason}». Пожалуйста, позвоните или зайдите в офис: мы подскажем, нужно ли что-то от вас."
            ),
            format!(
                "The authority wrote: “{reason}”. Call or visit the office: they will tell you if you must do anything."
            ),
        ),
        Task::ComeToSign => text(
            format!("Сведения в заявлении исправлены. Зайдите в офис{until}, чтобы подписать его заново."),
            format!("Your application was corrected. Visit the office{by} to sign it again."),
        ),
        Task::Pay(kopecks) => with_sum(
            "По нашим сведениям, осталось заплатить",
            "By our records, the sum still due is",
            *kopecks,
        ),
        Task::Collect(items) if items.contains(&Item::Result) => text(
            "Приходите в офис. Возьмите расписку и паспорт. Если паспорта нет, возьмите документ, который его заменяет.",
            "Come to the office. Bring the receipt, and your passport or the document that replaces it.",
        ),
        Task::Collect(items) => naming(
            ("Заберите свои документы в офисе:", "Collect your papers at the office:"),
            case,
            items,
            catalogue,
        ),
        Task::Reclaim(kopecks) => with_sum(
            "В офисе можно подать заявление о возврате",
            "At the office you may apply for a refund of",
            *kopecks,
        ),
        _ => return None,
    })
}
