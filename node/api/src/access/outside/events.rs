//! An outsider's description of a case's event: its kind, and only the sentence and details that [`listed`] names.

use super::{Outsider, public_note};
use crate::{event_text::EventText, failure::Language, features::history::describe};
use okno_domain::{
    case::{Event, InteragencyRequest},
    registry::AnyEvent,
};

enum Sentence {
    /// The staff's sentence, which must quote nothing but public fields.
    Same,
    /// A sentence in Russian and English, in place of one that quotes an internal text.
    Own(&'static str, &'static str),
}

/// Returns the sentence and the details that outsiders get for a kind of event. A detail such as `applicants[0].snils` is listed
/// as `applicants`. `for_authority` is true for the system of an authority, which gets the set.
fn listed(kind: &str, for_authority: bool) -> (Sentence, &'static str) {
    use Sentence::{Own, Same};
    match kind {
        // The application.
        "opened" => (Same, "service office ticket warnings"),
        "imported" => (Same, "old_number accepted_on state"),
        "number_given" | "keys_listed" | "copies_listed" | "timers_set" | "ledger_changed" => (Same, ""),
        "listed" | "officer_set" => (Same, "officer"),
        "ticket_answered" => (Same, "answer"),
        "answers_put" => (
            Own("Заявление заполнено или исправлено", "the application was filled in or corrected"),
            "edition sha256",
        ),
        "applicants_corrected" => (
            Own("Исправлены сведения о заявителе", "details of the applicant corrected"),
            "applicants documents",
        ),
        "applicants_replaced" => {
            (Own("Изменён состав участников", "the parties were changed"), "before after")
        }
        "fee_recorded" => (Same, "exemption reference paid_kopecks checked"),
        "papers_asked" => (Same, "what until"),
        "application_refused" => (Same, "reason"),
        "complex_request" => (Own("Изменился комплексный запрос", "the complex request changed"), ""),
        // Steps. `describe_public` decides about their notes.
        "stepped" => (Same, "step number from to deadline warnings edition grounds missing_documents"),
        "term_extended" => (Same, "step number from to deadline"),
        "step_revoked" => (Own("Шаг отменён", "a step was revoked"), "step number from to deadline revoked"),
        "result_corrected" => (Own("Исправлен результат", "the result was corrected"), "number"),
        "marked" => (Same, "mark"),
        // Documents, scans and sheets.
        "document_added" => (Same, "number kind form sheets reference"),
        "document_removed" => (Same, "number"),
        "document_corrected" => {
            (Own("Исправлен документ", "a document was corrected"), "number kind kind_before")
        }
        "document_struck" => (Own("Вычеркнут документ", "a document was struck out"), "number kind"),
        "scanned" | "scan_composed" | "scan_removed" | "scan_certified" | "signature_attached"
        | "signature_checked" | "signed" => {
            (Same, "document files whole signature request decision scan content")
        }
        "printed" | "print_signed" => (Same, "print form version file signed"),
        // The way of the papers. A recall, a misprint and the reason why a set is incomplete are written for the authority.
        "papers_noted" if for_authority => (Same, ""),
        "placed" if for_authority => (Same, "transfer stands reason"),
        "set_sent" if for_authority => (Same, "asking files reason"),
        "placed" => (
            Own("Изменилась запись в реестре передачи", "the entry in a transfer register changed"),
            "transfer stands",
        ),
        "located" => (Same, "change office"),
        "set_sent" => {
            (Own("Комплект отправлен в электронном виде", "the set was sent electronically"), "asking files")
        }
        "set_received" => (Same, "sent_by_step"),
        "papers_moved" => (Own("Отмечена передача документов", "a move of papers was recorded"), ""),
        "papers_noted" => (Own("Сделана отметка о документах", "a note about the papers was made"), ""),
        // Correspondence and notices.
        "asked" | "exchanged" => (Same, "messages channels states sent_sha256 received_sha256 ask ask_state"),
        "requests_reopened" | "requests_withdrawn" => (Same, "requests"),
        "letter_taken" => {
            (Own("Поступило сообщение", "a letter came"), "number channel outside_id kind sha256")
        }
        "bodies_forgotten" => (Same, "exchanges letters"),
        "notices_chosen" => (Same, "ways"),
        "noticed" => (Same, "numbers occasions ways states"),
        "commented" | "comment_read" => (Same, "comment"),
        // Personal data.
        "hold_placed" | "hold_released" | "blocked" | "unblocked" | "consent_withdrawn" | "erased" => {
            (Same, "")
        }
        _ => (Own("Дело изменилось", "the case changed"), ""),
    }
}

fn describe_public(
    event: &AnyEvent,
    language: Language,
    for_authority: bool,
    reads_request: impl Fn(&InteragencyRequest) -> bool,
) -> EventText {
    let EventText { kind, text, details: all } = describe(event, language);
    let (sentence, names) = listed(kind, for_authority);
    let text = match sentence {
        Sentence::Same => text,
        Sentence::Own(russian, english) => language.t(russian, english).to_owned(),
    };
    let is_listed = |name: &str| names.split(' ').any(|own| Some(own) == name.split('[').next());
    let mut details =
        std::collections::BTreeMap::from_iter(all.into_iter().filter(|(name, _)| is_listed(name)));
    if let AnyEvent::Case(Event::Stepped(stepped)) = event {
        let note = public_note(&stepped.record.step, stepped.request.iter().all(|own| reads_request(own)));
        if !note.is_empty() {
            details.insert("note".to_owned(), note);
        }
    }
    EventText { kind, text, details }
}

/// Describes an event for whoever is shown a proof of the case's history.
pub(crate) fn describe_for_anybody(event: &AnyEvent, language: Language) -> EventText {
    describe_public(event, language, false, |request| !request.is_for_staff())
}

impl Outsider<'_> {
    pub(crate) fn describe(&self, event: &AnyEvent, language: Language) -> EventText {
        match event {
            // A late answer arrives as a letter, whose subject is its summary. The channel's connector has brought it.
            AnyEvent::Case(Event::LetterTaken(letter)) if self.serves(&letter.channel) => {
                describe(event, language)
            }
            _ => describe_public(event, language, self.is_authority(), |request| {
                self.reads_request(request, None)
            }),
        }
    }
}
