//! Converts signatures to protobuf and to texts for a case's history, and generates the statements that
//! officers sign.

use crate::{
    event_text::{EventText, event_text},
    failure::{Failure, Language},
    features::{cases::convert::step_note, forms::sheets},
    wire::{Converted, actor, file_ref, timestamp},
    written,
};
use okno_domain::{
    case::{
        Case, Stamp, Step, StepRecord,
        signatures::{Check, Signed, Signing, Subject},
    },
    catalogue::Dated,
    directory::Directory,
    exchange::{hex, sha256},
    kinds::DataKind,
};
use okno_proto::v1;

pub fn subject_from(subject: Option<&v1::SignedSubject>) -> Converted<Subject> {
    subject.and_then(|subject| Subject::parse(&subject.kind, subject.number)).ok_or_else(|| {
        Failure::field(
            "subject.kind",
            "ожидается decision, request, scan или document",
            "expected decision, request, scan or document",
        )
    })
}

pub fn subject(subject: Subject) -> Option<v1::SignedSubject> {
    let (kind, number) = subject.parts();
    Some(v1::SignedSubject { kind: kind.to_owned(), number })
}

pub fn check(check: &Check, language: Language) -> (v1::SignatureCheck, Option<v1::SignatureFinding>) {
    match check {
        Check::Unchecked => (v1::SignatureCheck::Unchecked, None),
        Check::Valid(holder) => {
            let finding = v1::SignatureFinding {
                name: holder.name.clone(),
                issuer: holder.issuer.clone(),
                serial: holder.serial.clone(),
                valid_from: timestamp(holder.from_ms),
                valid_until: timestamp(holder.until_ms),
                revocation_checked: holder.revocation_checked,
                revoked_later: holder.revoked_ms.and_then(timestamp),
                ..Default::default()
            };
            (v1::SignatureCheck::Valid, Some(finding))
        }
        Check::Invalid(fault) => {
            let (name, russian, english) = fault.labels();
            let (fault, why) = (name.to_owned(), language.t(russian, english).to_owned());
            (v1::SignatureCheck::Invalid, Some(v1::SignatureFinding { fault, why, ..Default::default() }))
        }
    }
}

/// Describes the result of a signature check, in Russian and English.
pub(crate) fn describe_check(check: &Check) -> (String, String) {
    match check {
        Check::Unchecked => ("подпись не проверена".to_owned(), "signature unchecked".to_owned()),
        Check::Valid(holder) => {
            (format!("подпись верна: {}", holder.name), format!("signature good: {}", holder.name))
        }
        Check::Invalid(fault) => {
            (format!("подпись неверна: {}", fault.labels().1), format!("signature bad: {}", fault.labels().2))
        }
    }
}

/// Describes a signing or a repeated check for the case's history. The details include the file digests, so
/// that a third party can verify which content was meant.
pub(crate) fn describe(signed: &Signed, again: bool, language: Language) -> EventText {
    let Signing { subject, content, signature, check } = &signed.signing;
    let ((kind, number), (russian, english)) = (subject.parts(), describe_check(check));
    let what = if matches!(subject, Subject::Request(_)) { "запроса" } else { "решения" };
    let (name, russian, english) = if again {
        (
            "signature_checked",
            format!("Повторная проверка {what} № {number}: {russian}"),
            format!("{kind} {number} checked again: {english}"),
        )
    } else {
        (
            "signed",
            format!("Подписан текст {what} № {number} ({russian})"),
            format!("{kind} {number} is signed ({english})"),
        )
    };
    event_text(
        name,
        language,
        russian,
        english,
        [
            (kind, number.to_string()),
            ("content", content.id.to_string()),
            ("signature", signature.id.to_string()),
        ],
    )
}

fn decision_label(step: &Step) -> (&'static str, &'static str) {
    match step {
        Step::Accept | Step::AcceptFor(_) => ("Документы приняты", "Documents accepted"),
        Step::RefuseApplication { .. } => ("Отказано в приёме", "Application refused"),
        Step::SendToAuthority { .. } => ("Передано в ведомство", "Sent to the authority"),
        Step::Suspend { .. } => ("Приостановлено", "Suspended"),
        Step::Resume { .. } => ("Возобновлено", "Resumed"),
        Step::ReceiveResult { .. } => ("Получен результат", "Result received"),
        Step::ReceiveRefusal { .. } => ("Получен отказ ведомства", "The authority's refusal received"),
        Step::MakeReady { .. } => ("Готово к выдаче", "Ready to hand out"),
        Step::Annul { .. } => ("Аннулировано", "Annulled"),
        Step::HandOut { .. } | Step::Issue { .. } => ("Выдано", "Handed out"),
        Step::Withdraw { .. } => ("Отозвано заявителем", "Withdrawn by the applicant"),
        Step::MarkUnclaimed => ("Не востребовано", "Unclaimed"),
        Step::Archive => ("Сдано в архив", "Archived"),
        Step::Extend(_) => ("Срок продлён", "Term extended"),
        Step::ReturnForCorrection { .. } => ("Возвращено на доработку", "Returned for correction"),
        Step::RegisterResult { .. } => ("Зарегистрирован результат", "Result registered"),
        Step::RequestInteragency { .. }
        | Step::InteragencyAnswered { .. }
        | Step::Recount { .. }
        | Step::Revoke { .. }
        | Step::CompleteOnTheSpot { .. }
        | Step::RefuseAcceptance { .. }
        | Step::RefuseOnGrounds { .. }
        | Step::RequestInternal { .. } => ("", ""),
    }
}

/// A case with the catalogue and directory that resolve its codes to names.
pub struct NamedCase<'a> {
    pub case: &'a Case,
    pub catalogue: Dated<'a>,
    pub directory: &'a Directory,
}

/// A text of `label: value` lines. Line breaks and control characters are replaced, so that user input cannot
/// forge a line.
struct StatementText(String);

impl StatementText {
    fn line(&mut self, label: &str, value: &str) {
        let breaks =
            |ch: char| ch.is_control() || matches!(ch, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
        let value = format!("{label}: {value}");
        self.0.push_str(value.replace(breaks, " ").trim_end());
        self.0.push_str("\r\n");
    }

    fn unless_empty(&mut self, label: &str, value: &str) {
        if !value.is_empty() {
            self.line(label, value);
        }
    }
}

impl NamedCase<'_> {
    fn decision(&self, number: u32) -> Option<&StepRecord> {
        self.case.steps().find(|record| record.number == number && record.is_decision())
    }

    pub fn person(&self, stamp: &Stamp) -> String {
        if stamp.by.kind == "node" {
            return "Система".to_owned();
        }
        sheets::act(self.directory, &self.case.head().office, stamp).officer
    }

    pub fn title(&self, subject: Subject, language: Language) -> String {
        let document = |number| {
            let found = self.case.documents().find(|document| document.number == number);
            found.map(|document| self.case.document_name(document, self.catalogue))
        };
        let ((russian, english), about) = match subject {
            Subject::Decision(number) => {
                let labels = self.decision(number).map(|record| decision_label(&record.step));
                (
                    ("Решение", "Decision"),
                    labels.map(|(russian, english)| language.t(russian, english).to_owned()),
                )
            }
            Subject::Request(number) => (
                ("Запрос", "Request"),
                self.case.requests().find(|one| one.number == number).map(|one| one.subject.clone()),
            ),
            Subject::Scan(number) => {
                (("Соответствие бумаге, документ", "Matches the paper, document"), document(number))
            }
            Subject::Document(number) => (("Документ", "Document"), document(number)),
        };
        format!("{} № {}: {}", language.t(russian, english), subject.parts().1, about.unwrap_or_default())
    }

    pub fn signature(&self, signing: &Signing, stamp: &Stamp, language: Language) -> v1::CaseSignature {
        let (found, finding) = check(&signing.check, language);
        v1::CaseSignature {
            subject: subject(signing.subject),
            title: self.title(signing.subject, language),
            content: Some(file_ref(&signing.content)),
            signature: Some(file_ref(&signing.signature)),
            check: found.into(),
            finding,
            by: actor(&stamp.by, &stamp.workstation, &stamp.window),
            by_name: self.person(stamp),
            at: timestamp(stamp.at_ms),
        }
    }

    /// Returns the statement to sign for a decision or a request, or `None` if the case has no such subject.
    /// The text is understandable without the system, and does not depend on when it is generated. `body` is
    /// the request's body, if it is still stored.
    pub fn statement(&self, subject: Subject, body: Option<&[u8]>) -> Option<String> {
        let (case, office, mut text) = (self.case, &self.case.head().office, self.heading());
        match subject {
            Subject::Decision(number) => self.write_decision(self.decision(number)?, &mut text),
            Subject::Request(number) => {
                let request = case.requests().find(|one| one.number == number)?;
                text.line(&format!("Межведомственный запрос № {number}"), &request.subject);
                text.line("Куда", &request.authority);
                text.line("Когда", &written::moment(self.directory, office, request.sent_ms));
                if let Some(exchange) = case.exchanges().find(|one| one.number == number) {
                    text.line("Вид сведений", &exchange.kind);
                    let fields =
                        body.and_then(|body| serde_json::from_slice::<serde_json::Map<_, _>>(body).ok());
                    for (name, value) in
                        fields.iter().flatten().filter(|(name, _)| *name != okno_client::state::EXTRAS)
                    {
                        text.line(
                            &format!("Поле {name}"),
                            &value.as_str().map_or_else(|| value.to_string(), str::to_owned),
                        );
                    }
                    text.line("SHA-256 отправленного", &hex(&exchange.body.sha256));
                }
            }
            Subject::Scan(_) | Subject::Document(_) => return None,
        }
        Some(text.0)
    }

    /// Returns the statement to sign for a request that has not been sent yet. `rows` are its fields for
    /// display, and `body` is the message for the channel.
    pub fn unsent(&self, kind: &DataKind, rows: &[v1::AnswerRow], body: &[u8], officer: &str) -> String {
        let mut text = self.heading();
        text.line("Межведомственный запрос", &kind.title.ru);
        text.line("Вид сведений", &kind.code);
        rows.iter().for_each(|row| text.line(&row.label, &row.value));
        text.line(
            "Кто запрашивает",
            &format!("{} ({officer})", self.directory.person(officer).map_or("", |person| &person.name)),
        );
        text.line("SHA-256 полей запроса", &hex(&sha256(body)));
        text.0
    }

    fn heading(&self) -> StatementText {
        let (case, office) = (self.case, &self.case.head().office);
        let filled = sheets::case(case, self.catalogue, self.directory);
        let mut text = StatementText(String::new());
        text.line("Многофункциональный центр", &format!("{} ({office})", filled.office.name));
        text.line("Дело", format!("{} ({})", filled.number, case.id()).trim_start());
        text.line("Услуга", &format!("{} ({})", filled.service.name, filled.service.code));
        filled.applicants.iter().for_each(|applicant| text.line("Заявитель", &applicant.party.name));
        text.0.push_str("\r\n");
        text
    }

    fn write_decision(&self, record: &StepRecord, text: &mut StatementText) {
        let act = sheets::act(self.directory, &self.case.head().office, &record.stamp);
        text.line(&format!("Решение № {}", record.number), decision_label(&record.step).0);
        text.unless_empty("Подробности", &step_note(&record.step));
        text.line("Дело после решения", record.to.text_ru());
        text.line("Кто решил", &format!("{} ({})", act.officer, record.stamp.by.id));
        text.line("Когда", &act.at);
        for document in self.case.documents().filter(|document| document.added_ms <= record.stamp.at_ms) {
            let name = self.case.document_name(document, self.catalogue);
            text.line(&format!("Документ № {}", document.number), &format!("{name} {}", document.reference));
            // Files that were attached before the step can no longer change.
            let scan = self.case.scan(document.number).filter(|scan| scan.after_step < record.number);
            scan.iter()
                .flat_map(|scan| &scan.files)
                .for_each(|file| text.line("  SHA-256 файла", &file.id.to_string()));
        }
    }
}
