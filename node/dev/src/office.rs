//! Fills the story's office with work: cases in every state, and visitors who wait. The ledger records all of it, so
//! the final check covers it.

use crate::{
    application,
    client::DemoClient,
    fixtures::{self, STORY_OFFICE},
    hours,
    ledger::Ledger,
    terminal::{Terminal, tr},
};
use anyhow::{Context, Result};
use okno_client::v1::{self as proto, CaseState, advance_case_request::Step};

/// The number from which the applicants' СНИЛС and passport numbers are derived.
const FIRST_PERSON: u32 = 200;
/// The services for which visitors wait, in the order of their arrival.
const WAITING: [&str; 5] =
    ["mvd.passport", "portal.account", "rosreestr.extract", "sfr.snils", "mvd.driving-licence"];

/// What an applicant has yet to bring or to pay.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Owes {
    Nothing,
    Document,
    Fee,
}

struct Sample {
    name: &'static str,
    born: &'static str,
    service: &'static str,
    /// The answers that replace those of the form's example.
    answers: &'static [(&'static str, &'static str)],
    state: CaseState,
    owes: Owes,
}

#[rustfmt::skip]
const SAMPLES: [Sample; 15] = {
    use CaseState as S;
    const fn sample(name: &'static str, born: &'static str, (service, answers): Kind, state: S, owes: Owes) -> Sample {
        Sample { name, born, service, answers, state, owes }
    }
    type Kind = (&'static str, &'static [(&'static str, &'static str)]);
    const PASSPORT: Kind = ("mvd.passport", &[("reason", "age")]);
    const DAMAGED: Kind = ("mvd.passport", &[("reason", "damaged")]);
    const ABROAD: Kind = ("mvd.passport-abroad", &[("reason", "first")]);
    const LICENCE: Kind = ("mvd.driving-licence", &[]);
    const RECORD: Kind = ("mvd.no-criminal-record", &[("regions", "Вымышленная область")]);
    const EXTRACT: Kind = ("rosreestr.extract", &[]);
    const INN: Kind = ("fns.inn", &[]);
    [
        sample("Черновикова Дарья Примеровна", "1994-05-17", ABROAD, S::Draft, Owes::Fee),
        sample("Выдумкин Игорь Примерович", "1981-11-02", PASSPORT, S::Accepted, Owes::Document),
        sample("Сказкина Елена Вымысловна", "1976-08-23", LICENCE, S::Accepted, Owes::Fee),
        sample("Макетов Роман Примерович", "1999-01-30", INN, S::Accepted, Owes::Nothing),
        sample("Шаблонова Ирина Примеровна", "1988-04-09", RECORD, S::Interagency, Owes::Nothing),
        sample("Небылицын Степан Вымыслович", "1965-12-14", EXTRACT, S::AtAuthority, Owes::Nothing),
        sample("Эскизова Полина Примеровна", "2001-07-06", DAMAGED, S::Suspended, Owes::Nothing),
        sample("Пробников Денис Примерович", "1990-10-21", ABROAD, S::ResultReceived, Owes::Nothing),
        sample("Понарошкин Юрий Вымыслович", "1972-03-11", LICENCE, S::Refused, Owes::Nothing),
        sample("Наброскова Галина Примеровна", "1958-06-28", EXTRACT, S::ReadyForIssue, Owes::Nothing),
        sample("Придумов Артём Примерович", "1981-09-15", PASSPORT, S::ReadyForIssue, Owes::Nothing),
        sample("Условнова Софья Вымысловна", "1997-02-04", RECORD, S::ReadyForIssue, Owes::Nothing),
        sample("Фантазёров Павел Примерович", "1985-05-25", INN, S::Issued, Owes::Nothing),
        sample("Передумкина Алла Примеровна", "1979-12-08", ABROAD, S::Withdrawn, Owes::Nothing),
        sample("Забывалкин Семён Вымыслович", "1969-07-19", RECORD, S::Unclaimed, Owes::Nothing),
    ]
};

/// Adds the hours, the staff's СНИЛС, the visitors, and the cases that an earlier run has not added.
pub async fn fill(
    admin: &DemoClient,
    officer: &DemoClient,
    ledger: &Ledger,
    terminal: &Terminal,
) -> Result<()> {
    hours::set(admin).await?;
    for (person, snils) in fixtures::STAFF_SNILS {
        let request = proto::GetSignatoryRequest { read: None, person_id: person.into() };
        if admin.read(request).await.context("reading an employee's СНИЛС")?.snils.is_empty() {
            let request =
                proto::PutSignatoryRequest { meta: None, person_id: person.into(), snils: snils.into() };
            admin.read(request).await.context("setting an employee's СНИЛС")?;
        }
    }
    let cases = (FIRST_PERSON..).zip(&SAMPLES).map(|(n, sample)| async move {
        sample.add(n, officer, ledger).await.with_context(|| format!("the case of {}", sample.name))
    });
    futures::future::try_join_all(cases).await?;
    for service in WAITING {
        officer.take_ticket(ledger, STORY_OFFICE, service).await.context("taking a ticket")?;
    }
    let cases = terminal.counted(SAMPLES.len(), ["дело", "дела", "дел"], "case");
    let visitors = terminal.counted(WAITING.len(), ["посетитель", "посетителя", "посетителей"], "visitor");
    terminal.step(&tr!(
        terminal,
        "В центре идёт обычный день: {cases} на разных шагах, в очереди {visitors}",
        "The centre has an ordinary day: {cases} at various steps, and {visitors} in the queue"
    ));
    Ok(())
}

impl Sample {
    /// Submits the application of person `n` and advances it to its state, unless that person has a case.
    async fn add(&self, n: u32, officer: &DemoClient, ledger: &Ledger) -> Result<()> {
        let filter =
            Some(proto::CaseFilter { by: Some(proto::case_filter::By::Applicant(fixtures::snils(n))) });
        if !officer.read(proto::ListCasesRequest { filter, ..Default::default() }).await?.cases.is_empty() {
            return Ok(());
        }
        let own = self.answers.iter().chain(&[("birth_place", "Вымышленск")]);
        let own = own.map(|(name, value)| ((*name).to_owned(), (*value).into())).collect();
        let (service, answers_json) = application::filled(officer, self.service, &own).await?;
        let application = proto::OpenCaseRequest {
            office: STORY_OFFICE.into(),
            service: self.service.into(),
            applicants: vec![fixtures::named(self.name, self.born, n)],
            answers_json,
            ..Default::default()
        };
        let mut request =
            proto::SubmitApplicationRequest { application: Some(application), ..Default::default() };
        // The service's rules choose the documents and the fee, so a first draft shows what is needed.
        let case = officer.submit(ledger, request.clone()).await?;
        let mut needed = officer.get_case(&case).await?.obligations.unwrap_or_default();
        if self.owes == Owes::Document {
            needed.missing_documents.pop();
        }
        for (number, kind) in (1..).zip(needed.missing_documents) {
            let is_shown = service.documents.iter().any(|one| one.code == kind.code && one.returned);
            let handling = if is_shown { proto::DocumentHandling::Shown } else { Default::default() };
            let entry = proto::AddDocumentRequest {
                kind: kind.code,
                form: proto::DocumentForm::Original.into(),
                handling: handling.into(),
                sheets: 1,
                reference: format!("№ {n}-{number}"),
                ..Default::default()
            };
            request.documents.push(proto::SubmittedDocument { entry: Some(entry), files: Vec::new() });
        }
        request.fee =
            (needed.unpaid_kopecks > 0 && self.owes != Owes::Fee).then(|| proto::RecordFeeRequest {
                reference: format!("{n:07}"),
                paid_kopecks: needed.unpaid_kopecks,
                checked: true,
                ..Default::default()
            });
        request.case_id.clone_from(&case);
        officer.submit(ledger, request).await?;
        for step in self.steps_to(self.state, &service, n) {
            officer.advance(ledger, &case, step).await?;
        }
        Ok(())
    }

    /// Returns the steps that lead from a draft to `state`.
    fn steps_to(&self, state: CaseState, service: &proto::Service, n: u32) -> Vec<Step> {
        use CaseState as S;
        let reference = format!("№ 00-{n:04}");
        let (before, last) = match state {
            S::Unspecified | S::Draft => return Vec::new(),
            S::Accepted => (S::Draft, Step::Accept(proto::AcceptStep {})),
            S::Interagency => {
                let authority = service.authority.clone().unwrap_or_default().code;
                let subject = "сведения о регистрации".into();
                let step = proto::RequestInteragencyStep { authority, subject, ..Default::default() };
                (S::Accepted, Step::RequestInteragency(step))
            }
            S::Withdrawn => (
                S::Accepted,
                Step::Withdraw(proto::WithdrawStep {
                    reason: "услуга больше не нужна".into()
                }),
            ),
            S::AtAuthority => (S::Accepted, Step::SendToAuthority(Default::default())),
            S::Suspended => {
                let reason = service.suspension_reasons.first().cloned().unwrap_or_default().code;
                (S::AtAuthority, Step::Suspend(proto::SuspendStep { reason, term: None }))
            }
            S::Refused => {
                let reason = "в медицинском заключении есть противопоказания".into();
                let step = proto::ReceiveRefusalStep { reason, reference, ..Default::default() };
                (S::AtAuthority, Step::ReceiveRefusal(step))
            }
            S::ResultReceived => (
                S::AtAuthority,
                Step::ReceiveResult(proto::ReceiveResultStep { reference, note: String::new() }),
            ),
            S::ReadyForIssue => {
                let note = format!("Шкаф 1, полка {}", n % 4 + 1);
                (S::ResultReceived, Step::MakeReady(proto::MakeReadyStep { note }))
            }
            S::Issued => {
                let step = proto::IssueStep { received_by: self.name.into(), ..Default::default() };
                (S::ReadyForIssue, Step::Issue(step))
            }
            S::Unclaimed => (S::ReadyForIssue, Step::MarkUnclaimed(proto::MarkUnclaimedStep {})),
            S::Archived => (S::Issued, Step::Archive(proto::ArchiveStep {})),
        };
        let mut steps = self.steps_to(before, service, n);
        steps.push(last);
        steps
    }
}
