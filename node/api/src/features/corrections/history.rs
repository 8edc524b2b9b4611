//! Describes revocations, extensions and corrections in a case's history.

use crate::{
    event_text::{EventText, event_text},
    failure::Language,
    features::cases::convert::{pick, title},
    wire::date_text,
    written::day,
};
use okno_domain::case::{
    Document, DocumentForm, DocumentHandling, Step, Stepped,
    amend::{Amended, Change},
};

/// Describes a revocation or an extension. Returns `None` for any other step.
pub(crate) fn describe_step(stepped: &Stepped, language: Language) -> Option<EventText> {
    let record = &stepped.record;
    let deadline = stepped.due.as_ref().map(|due| due.deadlines.ready.date);
    let (kind, russian, english, note, revoked) = match &record.step {
        Step::Revoke { step, of, reason } => (
            "step_revoked",
            format!("Отменён шаг «{}». Причина: {reason}", title(*of, language)),
            format!("Step {step} “{}” was revoked. Reason: {reason}", title(*of, language)),
            reason,
            step.to_string(),
        ),
        Step::Extend(extension) => {
            let (before, ground) = (extension.before.ready.date, &extension.ground);
            (
                "term_extended",
                format!("Срок продлён: {} → {}. Основание: {ground}", day(Some(before)), day(deadline)),
                format!("The term was extended: {before} → {}. Ground: {ground}", date_text(deadline)),
                ground,
                String::new(),
            )
        }
        _ => return None,
    };
    let details = [
        ("step", record.step.name().to_owned()),
        ("number", record.number.to_string()),
        ("from", record.from.name().to_owned()),
        ("to", record.to.name().to_owned()),
        ("note", note.clone()),
        ("deadline", date_text(deadline)),
        ("revoked", revoked),
    ];
    Some(event_text(kind, language, russian, english, details))
}

/// The labels and values of a record's fields.
type Fields = Vec<(&'static str, String)>;

fn document_fields(document: &Document, language: Language) -> Fields {
    let form = match (document.handling, document.form) {
        (DocumentHandling::OriginalAndCopy, _) => pick(language, "оригинал и копия", "original and copy"),
        (DocumentHandling::Shown, _) => pick(language, "предъявлен и возвращён", "shown and returned"),
        (DocumentHandling::Taken, DocumentForm::Original) => pick(language, "оригинал", "original"),
        (DocumentHandling::Taken, DocumentForm::Copy) => pick(language, "копия", "copy"),
    };
    vec![
        (pick(language, "реквизиты", "reference"), document.reference.clone()),
        (pick(language, "форма", "form"), form.to_owned()),
        (pick(language, "листов", "sheets"), document.sheets.to_string()),
        (pick(language, "примечание", "note"), document.note.clone()),
    ]
}

fn result_fields(step: &Step, language: Language) -> Fields {
    let (reference, text) = step.result_details().unwrap_or_default();
    vec![
        (pick(language, "номер и дата", "reference"), reference.to_owned()),
        (pick(language, "текст", "text"), text.to_owned()),
    ]
}

fn differences(before: Fields, after: Fields) -> Vec<String> {
    let changed = before.into_iter().zip(after).filter(|(before, after)| before != after);
    changed.map(|((label, before), (_, after))| format!("{label} «{before}» → «{after}»")).collect()
}

pub(crate) fn describe(amended: &Amended, language: Language) -> EventText {
    let (kind, heading, number, kinds, facts) = match &amended.change {
        Change::Document { before, after } => {
            let mut facts = differences(document_fields(before, language), document_fields(after, language));
            if before.kind != after.kind {
                facts.push(pick(language, "изменён вид документа", "the kind was changed").to_owned());
            }
            let number = before.number;
            let heading =
                (format!("Исправлен документ № {number}"), format!("Document {number} was corrected"));
            ("document_corrected", heading, number, (after.kind.as_str(), before.kind.as_str()), facts)
        }
        Change::Struck(document) => {
            let fields =
                document_fields(document, language).into_iter().filter(|(_, value)| !value.is_empty());
            let facts = fields.map(|(label, value)| format!("{label} «{value}»")).collect();
            let number = document.number;
            let heading =
                (format!("Вычеркнут документ № {number}"), format!("Document {number} was struck out"));
            ("document_struck", heading, number, (document.kind.as_str(), ""), facts)
        }
        Change::Result { before, after } => {
            let facts =
                differences(result_fields(&before.step, language), result_fields(&after.step, language));
            let heading = ("Исправлен результат".to_owned(), "The result was corrected".to_owned());
            ("result_corrected", heading, before.number, ("", ""), facts)
        }
    };
    let (facts, reason) = (facts.join(", "), &amended.reason);
    event_text(
        kind,
        language,
        format!("{}: {facts}. Причина: {reason}", heading.0),
        format!("{}: {facts}. Reason: {reason}", heading.1),
        [
            ("number", number.to_string()),
            ("kind", kinds.0.to_owned()),
            ("kind_before", kinds.1.to_owned()),
            ("reason", reason.clone()),
        ],
    )
}
