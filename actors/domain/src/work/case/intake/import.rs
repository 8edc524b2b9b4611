//! Imports a case that another system accepted.
//!
//! Invariants:
//!
//! - One commit creates the case in its state. It records no steps, so no notice, status or report fact arises.
//! - The case's id derives from its office and old number, and importing it again changes nothing.
//! - The deadline is the one that the applicant was told. A calendar or an edition never moves it.

use crate::{
    access::stamp,
    case::{
        Assignment, Case, DueDates, Edition, Event, InteragencyRequest, Lifecycle, Markers, Opened, Opening,
        Outcome, Reply, Root, Stamp, State, Suspension, check, correspondence::Correspondences,
        deadlines::TermContext, decide::done, listing::listed, part_name, put, routes, timers,
    },
    catalogue::{CatalogueError, Dated, Deadline, Service, ServiceDeadlines},
    checked::Checked,
    entity::{Context, Decision, EntityRef, Kind, PartName, Principal, Refusal, Row, Send},
    level, limits,
    message::Message,
    people::Applicant,
    refusal::{
        EDITION_ASSUMED, IMPORT_CONFLICT, IMPORT_IN_USE, IMPORT_INVALID, OFFICE_UNKNOWN, SERVICE_UNKNOWN,
        refuse,
    },
    rows,
    time::{local_hour_ms, plus_days},
    typed::place_key,
    validators::expect_len,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

pub use crate::number::number_words;

/// The number of days from today beyond which a date counts as mistyped: about twenty years.
const DAYS_MAX: i32 = 7_300;
/// The local hour that stands for the unknown time of an earlier day's action.
const NOON: i8 = 12;

/// An open case as another system describes it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OldCase {
    pub old_number: String,
    pub office: String,
    pub service: String,
    pub applicant: Applicant,
    pub accepted_on: Date,
    pub state: State,
    /// The day on which the case entered its state.
    pub since: Option<Date>,
    /// The last day of the term, without the current suspension.
    pub deadline: Option<Date>,
    /// The last day of the suspension, or of the result's storage.
    pub until: Option<Date>,
    /// The code or name of a suspension's reason, or the text of a refusal's reason.
    pub reason: String,
    /// The document that is ready or unclaimed.
    pub outcome: Outcome,
    pub suspended_in_office: bool,
    pub officer: String,
    pub note: String,
    pub on_portal: bool,
    /// The applicants after the first.
    #[serde(with = "crate::since::Since::<10>")]
    pub others: Vec<Applicant>,
    /// The last day for the decision, if it is known.
    #[serde(
        default,
        with = "crate::since::Since::<11>",
        skip_serializing_if = "crate::since::Since::<11>::is_absent"
    )]
    pub decide_by: Option<Date>,
}

/// The state in which a case was imported.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Imported {
    pub old_number: String,
    pub life: Lifecycle,
    pub due: DueDates,
    /// The markers whose time had already come. The other system has reported those delays.
    pub marks: Markers,
    /// True if the state portal knows the application under the old number.
    pub on_portal: bool,
}

fn invalid(field: &str, russian: &str, english: &str) -> Refusal {
    Refusal {
        text_ru: russian.to_owned(),
        text_en: english.to_owned(),
        ..refuse(IMPORT_INVALID).with("field", field)
    }
}

impl OldCase {
    fn applicants(&self) -> impl Iterator<Item = &Applicant> {
        std::iter::once(&self.applicant).chain(&self.others)
    }

    /// Returns the edition under which the case was accepted, and a warning if that is a guess among several.
    fn edition<'a>(&self, dated: Dated<'a>) -> Result<(&'a Service, Option<String>), Refusal> {
        let (catalogue, code) = (dated.catalogue, self.service.as_str());
        let unknown = || refuse(SERVICE_UNKNOWN).with("service", code);
        // The service may no longer be offered, but its open cases must be finished.
        let present =
            dated.in_force(&self.office, code).or_else(|| catalogue.service(code)).ok_or_else(unknown)?;
        let (then, is_known) = match catalogue.service_as_of(code, self.accepted_on) {
            Checked::Yes(service) => (service, true),
            Checked::No => return Err(unknown()),
            Checked::Unknown(_) => {
                (catalogue.earliest_edition(code, self.accepted_on).ok_or_else(unknown)?, false)
            }
        };
        // The row's state belongs to today's route.
        let fits = |one: &&Service| {
            one.details.edition >= then.details.edition && one.details.route == present.details.route
        };
        let service = catalogue.editions(code).find(fits).unwrap_or(present);
        let is_guess = !is_known && service.details.edition != present.details.edition;
        Ok((service, is_guess.then(|| EDITION_ASSUMED.code.to_owned())))
    }

    fn check(&self, today: Date, context: &Context<'_>) -> Result<(), Refusal> {
        expect_len("old_number", &self.old_number, limits::CODE_MAX)?;
        expect_len("note", &self.note, check::LINE_MAX)?;
        expect_len("reason", &self.reason, check::TEXT_MAX)?;
        if number_words(&self.old_number).is_empty() {
            return Err(invalid("old_number", "У дела нет номера", "The case has no number"));
        }
        if self.applicants().any(|one| one.display_name().trim().is_empty()) {
            return Err(invalid("applicant", "Не указан сам заявитель", "The applicant is not named"));
        }
        if self.others.len() >= limits::APPLICANTS_MAX {
            return Err(invalid("others", "Заявителей слишком много", "There are too many applicants"));
        }
        if !self.others.is_empty() && !level::allows(context.level, level::PARTIES) {
            return Err(invalid(
                "others",
                "Для нескольких заявителей завершите обновление кластера",
                "Several applicants need feature level 10",
            ));
        }
        let officer = context.directory.person(&self.officer);
        if !self.officer.is_empty() && !officer.is_some_and(|person| person.works_on_cases_in(&self.office)) {
            let russian = "Сотрудник не ведёт дела в этом офисе";
            return Err(invalid("officer", russian, "The person does not work on this office's cases"));
        }
        let dates = [
            ("accepted_on", Some(self.accepted_on), true),
            ("state_since", self.since, true),
            ("deadline", self.deadline, false),
            ("decide_by", self.decide_by, false),
            ("until", self.until, false),
        ];
        for (field, day, is_past) in dates {
            let Some(day) = day else { continue };
            let (russian, english) =
                if !(plus_days(today, -DAYS_MAX)..=plus_days(today, DAYS_MAX)).contains(&day) {
                    (
                        "Проверьте год: до этой даты больше двадцати лет",
                        "Check the year: the date is over twenty years away",
                    )
                } else if is_past && day > today {
                    ("Этот день ещё не наступил", "The day is in the future")
                } else if day < self.accepted_on {
                    ("Дата раньше дня приёма", "The date is before the day of acceptance")
                } else if field == "until" && Some(day) < self.since {
                    ("Дата раньше даты состояния", "The date is before the day on which the state began")
                } else {
                    continue;
                };
            return Err(invalid(field, russian, english));
        }
        Ok(())
    }

    fn life(&self, place: &TermContext<'_>, now_ms: i64) -> Result<Lifecycle, Refusal> {
        let route = place.service.details.route;
        if !routes::states_of(route).contains(&self.state) {
            let russian = "У дел этой услуги не бывает такого состояния: проверьте её маршрут в каталоге";
            return Err(invalid(
                "state",
                russian,
                "The service's route has no such state: check the catalogue",
            ));
        }
        let (outcome, since) = (self.outcome, self.since.unwrap_or(place.date(now_ms)));
        let since_ms = moment(since, place, now_ms);
        Ok(match self.state {
            State::Accepted => Lifecycle::Accepted,
            State::Interagency => Lifecycle::Interagency,
            State::AtAuthority => Lifecycle::AtAuthority { since_ms },
            State::Suspended if self.since.is_none() => {
                let russian = "Укажите день приостановления: от него зависит срок";
                return Err(invalid("state_since", russian, "The deadline needs the day of the suspension"));
            }
            State::Suspended => {
                let given = place_key(&self.reason);
                let reason = place.service.suspensions.iter().find(|known| {
                    [&known.code, &known.name.ru].into_iter().any(|name| place_key(name) == given)
                });
                let in_office = self.suspended_in_office || routes::centre_decides(route);
                Lifecycle::Suspended(Suspension {
                    from: if in_office { State::Accepted } else { State::AtAuthority },
                    reason: reason.map(|known| known.code.clone()).unwrap_or_default(),
                    since,
                    until: self.until,
                })
            }
            State::ResultReceived => Lifecycle::ResultReceived { reference: String::new() },
            State::Refused => Lifecycle::Refused { reason: self.reason.clone(), reference: String::new() },
            State::ReadyForIssue => {
                // Ignored: the recount that follows a new calendar fills it in.
                let stored = || place.last_day(&place.service.storage.as_ref()?.term, since).ok();
                Lifecycle::ReadyForIssue { since_ms, outcome, keep_until: self.until.or_else(stored) }
            }
            State::Unclaimed => Lifecycle::Unclaimed { since_ms, outcome },
            State::Unopened | State::Draft | State::Issued | State::Withdrawn | State::Archived => {
                let russian = "Переносятся только принятые и ещё не закрытые дела";
                return Err(invalid(
                    "state",
                    russian,
                    "Only accepted cases that are still open are imported",
                ));
            }
        })
    }

    fn due(&self, place: &TermContext<'_>, now_ms: i64) -> Result<DueDates, Refusal> {
        let counted =
            place.catalogue.service_deadlines(place.service, self.accepted_on, &place.office.region);
        let deadlines = match self.deadline {
            Some(date) => {
                // Ignored: the row's own deadline holds.
                let usual = counted.ok().filter(|own| own.ready.date == date).map(|own| own.execution.date);
                let [execution, ready] = [self.decide_by.or(usual).unwrap_or(date).min(date), date]
                    .map(|date| Deadline { date, provisional: None });
                ServiceDeadlines { execution, ready }
            }
            None => match counted {
                Err(CatalogueError::YearMissing { year, .. }) if year < place.date(now_ms).year() => {
                    return Err(invalid(
                        "accepted_on",
                        "Проверьте год. Если дело и правда такое давнее, укажите его срок",
                        "Check the year. If the case really is that old, give its deadline",
                    ));
                }
                counted => counted?,
            },
        };
        Ok(DueDates {
            accepted_ms: moment(self.accepted_on, place, now_ms),
            accepted_on: self.accepted_on,
            catalogue_version: place.catalogue.version(),
            deadlines,
            verified: self.deadline.is_some() || place.service.term_verified(),
            // Ignored: the calendar of an earlier year may be missing.
            transfer: place.transfer_day(self.accepted_on).ok().flatten(),
        })
    }
}

fn moment(day: Date, place: &TermContext<'_>, now_ms: i64) -> i64 {
    local_hour_ms(day, NOON, place.office.utc_offset_minutes).min(now_ms)
}

impl Imported {
    /// Returns the document that the authority had sent before the import.
    pub const fn outcome(&self) -> Option<Outcome> {
        match &self.life {
            Lifecycle::ResultReceived { .. } => Some(Outcome::Result),
            Lifecycle::Refused { .. } => Some(Outcome::Refusal),
            Lifecycle::ReadyForIssue { outcome, .. } | Lifecycle::Unclaimed { outcome, .. } => Some(*outcome),
            _ => None,
        }
    }

    /// Returns the reason of the refusal with which the case was imported, or an empty text.
    pub fn refusal_reason(&self) -> &str {
        if let Lifecycle::Refused { reason, .. } = &self.life { reason } else { "" }
    }

    /// Returns when the result became ready, if that was before the import.
    pub const fn ready_ms(&self) -> Option<i64> {
        if let Lifecycle::ReadyForIssue { since_ms, .. } = &self.life { Some(*since_ms) } else { None }
    }

    /// Returns the request that stands for those of the other system. Its answer lets the case continue.
    fn request(&self) -> Option<InteragencyRequest> {
        (self.life == Lifecycle::Interagency).then(|| InteragencyRequest {
            number: 1,
            authority: "Ведомство".to_owned(),
            subject: "Запросы, направленные из прежней системы".to_owned(),
            sent_ms: self.due.accepted_ms,
            answered_ms: None,
            answer: String::new(),
            ways: Correspondences::default(),
            internal: None,
        })
    }

    pub(crate) fn touched(&self) -> Vec<PartName> {
        let request = self.request().map(|request| part_name("request", request.number));
        request.into_iter().chain([part_name("imported", 1), part_name("officer", 1)]).collect()
    }

    pub(crate) fn row(&self) -> Row {
        rows::case_by_old_number(&self.old_number)
    }
}

impl Case {
    pub fn imported(&self) -> Option<&Imported> {
        self.imported.as_deref()
    }

    /// Returns the number that the case had in another system, or an empty text.
    pub fn old_number(&self) -> &str {
        self.imported().map_or("", |imported| &imported.old_number)
    }

    /// Returns the number of interagency requests that came with the import, and therefore have no step.
    pub fn imported_requests(&self) -> usize {
        usize::from(self.imported().is_some_and(|imported| imported.life == Lifecycle::Interagency))
    }

    /// Returns true if `old` agrees with what never changes in this case: its service and day of acceptance.
    pub fn is_same_application(&self, old: &OldCase) -> bool {
        self.root.service == old.service
            && self.root.due.as_ref().is_some_and(|due| due.accepted_on == old.accepted_on)
    }

    /// Returns true if `old` names this case's first applicant.
    pub fn has_applicant_of(&self, old: &OldCase) -> bool {
        self.applicants().next().is_some_and(|own| own.display_name() == old.applicant.display_name())
    }

    /// Decides an import. The reply is [`Reply::Opened`] for a new case, and [`Reply::None`] for a known one.
    pub(crate) fn import(&self, old: &OldCase, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        if self.is_same_application(old) {
            return Ok(self.with_number(done(Vec::new(), Reply::None), context));
        }
        if self.root.opened.is_some() {
            return Err(refuse(IMPORT_CONFLICT));
        }
        let (catalogue, now_ms) = (context.catalogue, context.now_ms);
        let office = context.directory.office(&old.office);
        let office = office.ok_or_else(|| refuse(OFFICE_UNKNOWN).with("office", old.office.as_str()))?;
        let today = check::today(&old.office, context);
        let (service, doubt) = old.edition(context.dated())?;
        let place = TermContext { catalogue, office, service };
        old.check(today, context)?;
        let mut opening = Opening::new(&old.office, &old.service, old.applicants().cloned());
        opening.details.note.clone_from(&old.note);
        // The other system has accepted these details, so their errors are only warnings.
        let mut warnings = check::corrected(&opening.applicants, &opening.applicants, today, context.level)?;
        warnings.extend(doubt);

        let (life, due) = (old.life(&place, now_ms)?, old.due(&place, now_ms)?);
        let mut root = Root { life, due: Some(due.clone()), ..Root::default() };
        for (marker, due_ms) in
            timers::wanted(&root, &place).into_iter().filter(|(_, due_ms)| *due_ms <= now_ms)
        {
            *root.marks.get_mut(marker) = Some(due_ms);
        }
        // An opener of the kind `operator` would count as the case's officer.
        let by = Principal { kind: "admin".to_owned(), id: context.origin.principal.id.clone() };
        let opened = Opened {
            opening: Arc::new(opening),
            stamp: Stamp { at_ms: due.accepted_ms, by, ..stamp(&old.office, context) },
            warnings: warnings.clone(),
            edition: Edition::recorded(service, context),
            receipt_code: context.directory.key().map(|key| key.receipt_code(&self.id)),
        };
        let imported = Imported {
            old_number: old.old_number.clone(),
            life: root.life,
            due,
            marks: root.marks,
            on_portal: old.on_portal,
        };
        let officer = (!old.officer.is_empty()).then(|| Arc::new(Assignment::own(&old.officer, now_ms)));
        let queue = EntityRef { kind: Kind::Queue, id: old.office.clone() };
        Ok(Decision {
            events: vec![
                Event::Opened(Box::new(opened)),
                Event::Imported(Arc::new(imported)),
                listed(1, officer),
            ],
            reply: Reply::Opened { state: old.state, warnings },
            sends: vec![Send { target: queue, message: Message::NumberWanted }],
            timers: Vec::new(),
        })
    }

    /// Refuses unless the case was imported, and has since changed only by the clock and the calendar.
    pub(crate) fn expect_untouched(&self, context: &Context<'_>) -> Result<(), Refusal> {
        context.require_level(level::PARTIES)?;
        let is_untouched = self.imported.is_some()
            && self.all_steps().all(|record| record.step.kind() == crate::case::StepKind::Recount)
            && (self.root.documents_last, self.requests().len()) == (0, self.imported_requests())
            && (self.root.fee.is_none() && self.root.answers.is_none() && self.choice().is_none())
            && (self.prints.is_empty()
                && self.comments().all(|comment| comment.cause.is_some())
                && self.exchanges().next().is_none())
            && (self.restrictions.is_none()
                && self.handover.is_none()
                && self.links.is_none()
                && *self.ledger()
                    == crate::case::ledger::Ledger {
                        indexed: self.ledger().indexed,
                        lists: self.ledger().lists.clone(),
                        queued: self.ledger().queued.clone(),
                        ..Default::default()
                    });
        if is_untouched { Ok(()) } else { Err(refuse(IMPORT_IN_USE)) }
    }

    /// Folds [`Event::Imported`].
    pub(crate) fn apply_import(&mut self, imported: &Arc<Imported>) {
        self.root.life = imported.life.clone();
        self.root.due = Some(imported.due.clone());
        self.root.marks = imported.marks.clone();
        if let Some(request) = imported.request() {
            self.root.requests_last = request.number;
            put(&mut self.requests, request.number, Arc::new(request));
            self.count_open();
        }
        (self.prior, self.imported) = (imported.steps().into(), Some(Arc::clone(imported)));
    }

    /// Returns true if the case was imported from a row like `old`.
    pub fn is_imported_from(&self, old: &OldCase) -> bool {
        let is_alike = |own: &Imported| {
            own.life.state() == old.state
                && old.deadline.is_none_or(|day| day == own.due.deadlines.ready.date)
                && (old.state.term_runs() || own.outcome().is_none_or(|outcome| outcome == old.outcome))
        };
        self.is_same_application(old) && self.has_applicant_of(old) && self.imported().is_some_and(is_alike)
    }
}
