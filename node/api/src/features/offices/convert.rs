//! Converts office servers and their tasks to protobuf. A task describes a sync conflict in Russian or
//! English: what the conflict is, what the office and the cluster each recorded, and what a person can do
//! about it.

use crate::{
    failure::Language,
    features::{cases::convert::step_note, history},
    wire::{timestamp, to_wire, wire_enum},
};
use jiff::civil::Date;
use okno_domain::{
    case::{self, Case, State, StepKind},
    directory::Directory,
    office_sync::{ConflictKind, Entry, OfficeSync, OfflineAction, Server, Stage, Task, Warning},
    queue::{self, BookingState, Move},
    registry::AnyEvent,
    time::MINUTE_MS,
};
use okno_proto::v1;
use okno_runtime::world::World;

/// The number of an office's newest server generations that are listed. Older ones are listed only if they
/// are admitted.
const SERVERS_LISTED_MAX: usize = 20;
/// The maximum number of lines for each side of a conflict, and of characters per line. They keep a page of
/// tasks within the message size limit.
const LINES_MAX: usize = 24;
const LINE_MAX: usize = 600;

/// Returns how many case numbers the blocks reserved for an office's server contain. If it is offline, it may
/// have used some already.
pub fn reserved_numbers(sync: &OfficeSync) -> u64 {
    sync.head().blocks.iter().map(|block| block.to - block.from).sum()
}

pub fn servers(sync: &OfficeSync, directory: &Directory) -> v1::OfficeMachines {
    let root = sync.head();
    let newest = sync.servers().rev().enumerate();
    let listed = newest.filter(|(place, one)| *place < SERVERS_LISTED_MAX || one.stage == Stage::Admitted);
    v1::OfficeMachines {
        office: sync.office().to_owned(),
        office_name: directory.office(sync.office()).map(|office| office.name.clone()).unwrap_or_default(),
        machines: listed.map(|(_, one)| server(one)).collect(),
        alone_since: (root.alone_ms != 0).then(|| timestamp(root.alone_ms)).flatten(),
        unsettled: root.unsettled,
        numbers: u32::try_from(reserved_numbers(sync)).unwrap_or(u32::MAX),
        tasks_open: root.tasks_open,
    }
}

wire_enum! { Stage = v1::MachineStage { Invited, InCharge, GivenUp, Admitted } }

fn server(server: &Server) -> v1::OfficeMachine {
    v1::OfficeMachine {
        generation: server.generation,
        stage: to_wire(&server.stage),
        since: timestamp(server.since_ms),
        told: server.told,
        knows_level: server.knows,
    }
}

/// Converts a task of `office`. `case` is the case concerned, if the cluster has it and it belongs to that
/// office.
pub fn task(
    task: &Task,
    office: &str,
    case: Option<&Case>,
    world: &World,
    language: Language,
) -> v1::OfficeTask {
    let offset_minutes = world.directory.office(office).map_or(0, |office| office.utc_offset_minutes);
    let formatter = TaskFormatter { world, language, offset_minutes };
    let (entry, warning) = (&task.finding.entry, &task.finding.warning);
    let (why, title, advice) = explain(warning, &entry.deed);
    let bounded = |lines: Vec<String>| {
        lines.iter().take(LINES_MAX).map(|line| line.chars().take(LINE_MAX).collect()).collect()
    };
    let is_of_case = matches!(entry.deed, OfflineAction::Case(_));
    v1::OfficeTask {
        number: task.number,
        why: why.to_owned(),
        title: formatter.pick(title).to_owned(),
        stands: warning.stands,
        case_id: if is_of_case { entry.entity.clone() } else { String::new() },
        case_number: case
            .and_then(|case| case.head().public_number())
            .map(|number| number.to_string())
            .unwrap_or_default(),
        done_at: timestamp(entry.at_ms),
        done_by: formatter.actor_name(entry),
        found_at: timestamp(task.found_ms),
        in_office: bounded(formatter.in_office(entry, case)),
        in_cluster: bounded(formatter.in_cluster(entry, warning)),
        advice: formatter.pick(advice).to_owned(),
    }
}

/// A text in Russian and in English.
type Bilingual = (&'static str, &'static str);

/// Returns a conflict's code, title and advice.
fn explain(warning: &Warning, action: &OfflineAction) -> (&'static str, Bilingual, Bilingual) {
    let either = |stands, not| if warning.stands { stands } else { not };
    match warning.why {
        ConflictKind::ServiceEnded => (
            "SERVICE_ENDED",
            (
                "Дело принято по услуге, которую уже не оказывают",
                "A case was taken for a service that had ended",
            ),
            (
                "Расписка действительна. Узнайте в ведомстве, примет ли оно дело; если нет, сообщите заявителю и верните документы.",
                "The receipt is good. Ask the authority whether it takes the case; if not, tell the applicant and return the documents.",
            ),
        ),
        ConflictKind::TermChanged => (
            "TERM_CHANGED",
            (
                "Срок в расписке отличается от срока в центре",
                "The receipt names another deadline than the centre",
            ),
            either(
                (
                    "Действует срок из расписки. Если новый срок короче, поторопите дело; если длиннее, предупредите ведомство.",
                    "The receipt's deadline counts. If the new one is shorter, hurry the case; if longer, tell the authority.",
                ),
                (
                    "В деле стоит срок центра, а заявителю обещан срок из расписки. Выполните дело к более раннему из них.",
                    "The case has the centre's deadline, and the applicant was promised the receipt's. Keep the earlier one.",
                ),
            ),
        ),
        ConflictKind::CaseMoved => (
            "CASE_MOVED",
            (
                "Дело изменили и в офисе, и в центре",
                "The case was changed both in the office and at the centre",
            ),
            either(
                (
                    "Сделанное в офисе внесено в дело. Откройте его историю и проверьте, не нужно ли сообщить заявителю или ведомству.",
                    "What the office did is in the case. Read its history, and see whether applicant or authority must be told.",
                ),
                (
                    "Сделанное в офисе в дело не внесено. Откройте дело, повторите шаг, если он ещё нужен, и свяжитесь с заявителем.",
                    "What the office did is not in the case. Open it, repeat the step if it is still needed, and call the applicant.",
                ),
            ),
        ),
        ConflictKind::SlotTaken => (
            "SLOT_TAKEN",
            ("На одно время записаны двое", "Two visitors are booked for one time"),
            (
                "Обе записи действуют. Откройте на это время ещё одно окно или договоритесь с одним из посетителей о другом времени.",
                "Both bookings stand. Open one more window for that time, or agree on another time with one of the visitors.",
            ),
        ),
        ConflictKind::BookingCancelled => (
            "BOOKING_CANCELLED",
            ("Посетитель пришёл по отменённой записи", "A visitor came with a booking that was cancelled"),
            (
                "Визит учтён. Если посетитель записался заново, отмените лишнюю запись.",
                "The visit counts. If the visitor has booked anew, cancel that booking.",
            ),
        ),
        ConflictKind::NameTwice if matches!(action, OfflineAction::Case(_)) => (
            "NAME_TWICE",
            ("Делу дали два номера", "A case was given two numbers"),
            (
                "Дело ищется только по номеру, который стоит в нём сейчас. Сообщите этот номер заявителю и напечатайте расписку заново.",
                "The case is found only by the number that it has now. Tell the applicant that number, and print the receipt again.",
            ),
        ),
        ConflictKind::NameTwice => (
            "NAME_TWICE",
            ("Один номер выдан двум посетителям", "Two visitors were given one number"),
            (
                "Оба посетителя учтены. Если у записи новый код, сообщите его посетителю; если это талон, проверьте, к тем ли делам он привязан.",
                "Both visitors count. If the booking has a new code, tell the visitor; if it is a ticket, check the cases that name it.",
            ),
        ),
        ConflictKind::PersonBarred => (
            "PERSON_BARRED",
            ("Работал тот, у кого уже не было прав", "Somebody worked who had lost the right to"),
            either(
                (
                    "Сделанное действует. Покажите это руководителю офиса и проверьте дело.",
                    "What was done stands. Show this to the office's head, and check the case.",
                ),
                (
                    "Центр этого не принял. Сообщите руководителю офиса и проверьте, что сделано под этим именем без связи.",
                    "The centre has not taken this. Tell the office's head, and check what was done under this name without the line.",
                ),
            ),
        ),
        ConflictKind::Refused => (
            "REFUSED",
            ("Центр не принял сделанное в офисе", "The centre refuses what the office did"),
            (
                "Это сохранилось только здесь. Устраните причину и повторите действие; если у заявителя на руках бумага, свяжитесь с ним.",
                "Only this task keeps it. Mend the cause and do it again; if the applicant holds a paper of it, call them.",
            ),
        ),
        ConflictKind::ClockWrong => (
            "CLOCK_WRONG",
            ("Часы офисного сервера шли неверно", "The clock of the office's machine was wrong"),
            (
                "Попросите инженера проверить часы. Сверьте дату приёма и срок в деле с настоящим днём визита; если срок вышел поздним, выполните дело к верному и сообщите заявителю.",
                "Ask the engineer to check the clock. Compare the case's date and deadline with the real day of the visit; if the deadline is late, keep the right one and tell the applicant.",
            ),
        ),
        ConflictKind::EntriesMissing => (
            "ENTRIES_MISSING",
            ("Часть работы офиса не дошла до центра", "Part of the office's work has not reached the centre"),
            (
                "Сообщите инженеру сегодня. Сверьте бумажные расписки до этого времени с делами и заведите недостающие заново.",
                "Tell the engineer today. Compare the paper receipts before this time with the cases, and enter those that lack.",
            ),
        ),
    }
}

struct TaskFormatter<'a> {
    world: &'a World,
    language: Language,
    /// The office's offset from UTC.
    offset_minutes: i32,
}

impl TaskFormatter<'_> {
    fn pick(&self, (russian, english): Bilingual) -> &'static str {
        self.language.t(russian, english)
    }

    fn line(&self, label: Bilingual, value: &str) -> String {
        format!("{}: {value}", self.pick(label))
    }

    fn day(&self, day: Date) -> String {
        day.strftime(self.pick(("%d.%m.%Y", "%Y-%m-%d"))).to_string()
    }

    fn moment(&self, at_ms: i64) -> String {
        let local = at_ms.saturating_add(i64::from(self.offset_minutes) * MINUTE_MS);
        let form = self.pick(("%d.%m.%Y %H:%M", "%Y-%m-%d %H:%M"));
        jiff::Timestamp::from_millisecond(local)
            .map_or_else(|_| at_ms.to_string(), |at| at.strftime(form).to_string())
    }

    fn service(&self, code: &str) -> String {
        self.world.catalogue.service(code).map_or_else(
            || code.to_owned(),
            |service| format!("{} ({code})", service.name.of(self.language == Language::English)),
        )
    }

    fn person(&self, id: &str) -> String {
        self.world.directory.person(id).map_or(id, |person| &person.name).to_owned()
    }

    /// Returns the display name of a principal, given as `<kind>/<id>` or as a bare id.
    fn principal_name(&self, principal: &str) -> String {
        match principal.split_once('/') {
            Some(("operator", id)) => self.person(id),
            Some(("portal", id)) => format!("{} {id}", self.pick(("портал", "the portal"))),
            Some(("connector", id)) => {
                format!("{} {id}", self.pick(("внешняя система", "the outside system")))
            }
            Some(("web", _)) => self.pick(("заявитель на сайте", "the applicant on the site")).to_owned(),
            Some(("node", _)) => self.pick(("система", "the system")).to_owned(),
            Some((_, id)) => id.to_owned(),
            None => self.person(principal),
        }
    }

    fn actor_name(&self, entry: &Entry) -> String {
        let by = &entry.origin.principal;
        match (&entry.deed, entry.entity.split_once(':')) {
            // The principal of a sign-in is the web server, so show the account's holder instead.
            (OfflineAction::Account(_), Some((holder, id))) => self.principal_name(&format!("{holder}/{id}")),
            _ => self.principal_name(&format!("{}/{}", by.kind, by.id)),
        }
    }

    fn in_office(&self, entry: &Entry, case: Option<&Case>) -> Vec<String> {
        let lines: Vec<String> = match &entry.deed {
            OfflineAction::Case(done) => {
                // An `Opened` event already lists the applicants.
                let opens = done.events.iter().any(|event| matches!(event, case::Event::Opened(_)));
                let applicants = case.filter(|_| !opens).into_iter().flat_map(Case::applicants);
                let applicants =
                    applicants.map(|one| self.line(("Заявитель", "applicant"), &one.display_name()));
                done.events.iter().flat_map(|event| self.of_case(event)).chain(applicants).collect()
            }
            OfflineAction::Queue(done) => {
                done.events.iter().filter_map(|event| self.of_queue(event)).collect()
            }
            OfflineAction::Draft(_) => {
                vec![self.line(("Изменён черновик", "a draft was changed"), &entry.entity)]
            }
            OfflineAction::Account(_) => {
                vec![
                    self.line(("Работа под учётной записью", "an account was used"), &self.actor_name(entry)),
                ]
            }
        };
        if lines.is_empty() {
            vec![self.pick(("Служебная запись", "a note of the system")).to_owned()]
        } else {
            lines
        }
    }

    fn of_case(&self, event: &case::Event) -> Vec<String> {
        let mut lines = vec![history::describe(&AnyEvent::Case(event.clone()), self.language).text];
        match event {
            case::Event::Opened(opened) => {
                lines =
                    vec![self.line(("Открыто дело", "case opened"), &self.service(&opened.opening.service))];
                let applicants = opened.opening.applicants.iter();
                lines
                    .extend(applicants.map(|one| self.line(("Заявитель", "applicant"), &one.display_name())));
            }
            case::Event::Stepped(stepped) => {
                let step = &stepped.record.step;
                let label = if step.kind() == StepKind::Accept {
                    ("Срок в расписке", "deadline on the receipt")
                } else {
                    ("Срок", "deadline")
                };
                lines.extend(
                    stepped.due.as_ref().map(|due| self.line(label, &self.day(due.deadlines.ready.date))),
                );
                lines.extend(Some(step_note(step)).filter(|note| !note.is_empty()));
            }
            case::Event::NumberGiven(number) => {
                lines = vec![self.line(("Номер в расписке", "number on the receipt"), &number.to_string())];
            }
            case::Event::Listed { .. }
            | case::Event::KeysListed(_)
            | case::Event::Identified(_)
            | case::Event::Copied(_)
            | case::Event::Ledger(_)
            | case::Event::TimersSet => lines.clear(),
            _ => {}
        }
        lines
    }

    fn of_queue(&self, event: &queue::Event) -> Option<String> {
        Some(match event {
            queue::Event::Moved(moved) => {
                let what = match moved.what {
                    Move::Taken => ("Выдан талон", "ticket given"),
                    Move::Called | Move::CalledAgain => ("Вызван талон", "ticket called"),
                    Move::Begun => ("Начат приём по талону", "service begun for ticket"),
                    Move::Finished => ("Окончен приём по талону", "service finished for ticket"),
                    _ => ("Изменён талон", "ticket changed"),
                };
                self.line(what, &moved.ticket.ticket.number)
            }
            queue::Event::BookingChanged(booking) => {
                let what = match booking.state {
                    BookingState::Booked => ("Сделана запись", "booked"),
                    BookingState::Cancelled { .. } => ("Отменена запись", "booking cancelled"),
                    BookingState::Came { .. } => {
                        ("Посетитель пришёл по записи", "the visitor came for booking")
                    }
                    BookingState::Lapsed { .. } => {
                        ("Посетитель не пришёл по записи", "nobody came for booking")
                    }
                };
                let service = self.service(&booking.service);
                let facts = [
                    booking.booking.code.clone(),
                    self.moment(booking.slot_ms),
                    service,
                    booking.reference.clone(),
                ];
                let facts: Vec<_> = facts.into_iter().filter(|fact| !fact.is_empty()).collect();
                self.line(what, &facts.join(", "))
            }
            queue::Event::WindowChanged(desk) => self.line(("Изменено окно", "window changed"), &desk.window),
            queue::Event::Consulted { consultation, .. } => {
                self.line(("Записана консультация", "consultation recorded"), &consultation.note)
            }
            queue::Event::DayClosed(_) => self.pick(("Закрыт день", "the day was closed")).to_owned(),
            _ => return None,
        })
    }

    fn in_cluster(&self, entry: &Entry, warning: &Warning) -> Vec<String> {
        /// The display order of a conflict's facts. Facts that a later release adds come last.
        const ORDER: [&str; 8] =
            ["service", "state", "ticket", "booking", "slot_ms", "reference", "at_ms", "by"];
        let mut facts: Vec<_> = warning.there.iter().filter(|(_, value)| !value.is_empty()).collect();
        facts.sort_by_key(|(name, _)| ORDER.iter().position(|known| known == name).unwrap_or(ORDER.len()));
        let mut lines: Vec<_> = facts
            .into_iter()
            .filter_map(|(name, value)| self.fact(entry, warning.why, name, value))
            .collect();
        lines.extend(warning.refusal.as_ref().map(|refusal| {
            self.line(("Отказ", "refused"), self.language.t(&refusal.text_ru, &refusal.text_en))
        }));
        if lines.is_empty() {
            lines.push(self.pick(("Подробностей нет", "no details")).to_owned());
        }
        lines
    }

    fn fact(&self, entry: &Entry, why: ConflictKind, name: &str, value: &str) -> Option<String> {
        let moment = || value.parse().map_or_else(|_| value.to_owned(), |at_ms| self.moment(at_ms));
        let (label, value) = match (name, why) {
            // The `state` fact already describes this in readable form.
            ("step", _) => return None,
            ("service", _) => (("Услугу больше не оказывают", "the service has ended"), self.service(value)),
            ("deadline", _) => {
                let day = value.parse().map_or_else(|_| value.to_owned(), |day| self.day(day));
                (("Срок по данным центра", "deadline at the centre"), day)
            }
            ("state", _) => (("Состояние", "state"), self.state(entry, value).to_owned()),
            ("number", _) => (("Номер, который дал центр", "the centre's number"), value.to_owned()),
            ("ticket", _) => {
                (("Другой талон с этим номером", "another ticket of this number"), value.to_owned())
            }
            ("booking", ConflictKind::BookingCancelled) => {
                (("Запись отменена", "booking cancelled"), value.to_owned())
            }
            ("booking", _) => (("Другая запись", "another booking"), value.to_owned()),
            ("new_code", _) => {
                (("Новый код записи из офиса", "new code of the office's booking"), value.to_owned())
            }
            ("paper", _) => {
                let name = self.world.directory.office(value).map_or(value, |office| &office.name);
                (("Документы отправлены в офис", "the paper was sent to"), name.to_owned())
            }
            ("slot_ms", _) => (("На время", "for"), moment()),
            ("reference", _) => (("Пометка", "reference"), value.to_owned()),
            ("at_ms", ConflictKind::ClockWrong) => {
                (("Записано временем", "recorded with the time"), moment())
            }
            ("at_ms", _) => (("Когда", "when"), moment()),
            ("by", _) => (("Кто", "by"), self.principal_name(value)),
            ("person", _) => {
                (("Больше не работает в этом офисе", "no longer works in this office"), self.person(value))
            }
            ("account", _) => {
                let what = match value {
                    "closed" => ("закрыта", "closed"),
                    "new-password" => ("пароль сменён", "its password was changed"),
                    _ => ("больше не относится к этому офису", "no longer this office's"),
                };
                (("Учётная запись", "the account"), self.pick(what).to_owned())
            }
            ("told", _) => {
                let between = format!("{value} … {}", entry.sequence);
                (("Нет записей журнала офиса между", "entries of the office's journal lack between"), between)
            }
            ("reason", _) => {
                let known = okno_domain::refusal::all().find(|reason| reason.code == value);
                let text = known.map_or(value, |reason| self.pick((reason.text_ru, reason.text_en)));
                (("Причина", "reason"), text.to_owned())
            }
            _ => return Some(format!("{name}: {value}")),
        };
        Some(self.line(label, &value))
    }

    /// Returns the display text for the state of a case or a ticket, given its code.
    fn state<'a>(&self, entry: &Entry, name: &'a str) -> &'a str {
        let russian = match (&entry.deed, name) {
            (OfflineAction::Case(_), _) => State::parse(name).map_or(name, |state| state.text_ru()),
            (_, "waiting") => "ждёт",
            (_, "called") => "вызван",
            (_, "in-service") => "на приёме",
            (_, "finished") => "приём окончен",
            (_, "put-off") => "отложен",
            (_, "closed") => "закрыт",
            _ => name,
        };
        self.language.t(russian, name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_domain::{
        catalogue::Catalogue,
        entity::{Entity, Origin, Principal},
        office_sync::{Conflict, Decided, Precondition},
        refusal::{CASE_UNKNOWN, refuse},
    };
    use std::sync::Arc;

    fn render_task(warning: &Warning, language: Language) -> v1::OfficeTask {
        let events = vec![case::Event::DocumentRemoved { number: 2 }];
        let principal = Principal { kind: "operator".into(), id: "anna".into() };
        let entry = Entry {
            sequence: 9,
            at_ms: 0,
            entity: "a".into(),
            origin: Origin { principal, workstation: String::new() },
            request: None,
            footing: Precondition::default(),
            deed: OfflineAction::Case(Decided { command: None, events, reply: None }),
            sends: Vec::new(),
            timers: Vec::new(),
        };
        let finding = Arc::new(Conflict { entry: Arc::new(entry), warning: warning.clone() });
        let world = World {
            index: 0,
            catalogue: Arc::new(Catalogue::empty("")),
            directory: Arc::new(Directory::empty("")),
        };
        task(&Task { number: 1, found_ms: 0, finding }, "tikhaya", None, &world, language)
    }

    #[test]
    fn every_cause_has_a_message_in_both_languages() {
        let at = "86400000";
        let warnings = [
            (
                Warning::new(ConflictKind::ServiceEnded, true).with("service", "s"),
                "Услугу больше не оказывают: s",
            ),
            (
                Warning::new(ConflictKind::TermChanged, true).with("deadline", "2027-01-15"),
                "Срок по данным центра: 15.01.2027",
            ),
            (
                Warning::new(ConflictKind::CaseMoved, false)
                    .with("by", "portal/region")
                    .with("at_ms", at)
                    .with("step", "withdraw")
                    .with("state", "withdrawn"),
                "Состояние: отозвано заявителем; Когда: 02.01.1970 00:00; Кто: портал region",
            ),
            (
                Warning::new(ConflictKind::SlotTaken, true)
                    .with("booking", "123456")
                    .with("slot_ms", at)
                    .with("reference", ""),
                "Другая запись: 123456; На время: 02.01.1970 00:00",
            ),
            (
                Warning::new(ConflictKind::BookingCancelled, true).with("booking", "123456"),
                "Запись отменена: 123456",
            ),
            (Warning::new(ConflictKind::NameTwice, true).with("number", "1"), "Номер, который дал центр: 1"),
            (
                Warning::new(ConflictKind::PersonBarred, false).with("account", "new-password"),
                "Учётная запись: пароль сменён",
            ),
            (Warning::refused(refuse(CASE_UNKNOWN)), &*format!("Отказ: {}", CASE_UNKNOWN.text_ru)),
            (
                Warning::new(ConflictKind::ClockWrong, true).with("at_ms", at),
                "Записано временем: 02.01.1970 00:00",
            ),
            (
                Warning::new(ConflictKind::EntriesMissing, true).with("told", "4"),
                "Нет записей журнала офиса между: 4 … 9",
            ),
        ]
        .map(|(warning, text)| (warning, text.to_owned()));
        for (warning, in_cluster) in warnings {
            let (russian, english) =
                (render_task(&warning, Language::Russian), render_task(&warning, Language::English));
            assert_eq!(russian.in_cluster.join("; "), in_cluster);
            assert_eq!(russian.in_office, ["Документ № 2 исключён"]);
            assert!(!russian.title.is_ascii() && !russian.advice.is_ascii(), "{russian:?}");
            let all = format!("{english:?}");
            assert!(!all.contains(|letter| ('А'..='я').contains(&letter)), "{all}");
        }
    }
}
