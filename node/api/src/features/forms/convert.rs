//! Converts form templates and prints to and from protobuf, and describes prints for a case's history.

use crate::{
    event_text::{EventText, event_text},
    failure::{Failure, Language},
    wire::{Converted, actor, file_ref, required, timestamp},
};
use okno_domain::{
    case::prints::Print,
    form::Version,
    refusal::{FORM_UNKNOWN, TEMPLATE_INVALID, refuse},
    typed::{self, with_known},
};
use okno_proto::v1;
use okno_templates::Form;

/// Parses a user-typed form code.
pub fn form_from(code: &str) -> Converted<Form> {
    required("form", code)?;
    Form::parse(&typed::code(code).to_lowercase().replace('_', "-")).ok_or_else(|| {
        let known = Form::ALL.iter().map(|form| form.code());
        Failure::Refused(with_known(refuse(FORM_UNKNOWN), "form", code, known))
    })
}

/// Decodes an uploaded template file. Line endings are normalized, so that saving the file in another editor
/// does not change the template.
pub fn template_from(bytes: &[u8]) -> Converted<String> {
    let text = okno_settings::decode_text(bytes).map_err(|message| {
        Failure::field("template", "текст не читается: сохраните файл в UTF-8", &message)
    })?;
    if text.trim().is_empty() || text.contains('\0') {
        return Err(Failure::field("template", "ожидается текст шаблона", "expected the text of a template"));
    }
    Ok(text.replace("\r\n", "\n"))
}

pub fn template_invalid(error: &okno_templates::Error) -> Failure {
    let mut refusal = refuse(TEMPLATE_INVALID).with("fault", error.en.clone());
    refusal.details.extend(error.line.map(|line| ("line".to_owned(), line.to_string())));
    refusal.text_ru = format!("{}: {}", refusal.text_ru, error.russian());
    refusal.text_en = format!("The template cannot be filled: {error}");
    Failure::Refused(refusal)
}

pub fn version(version: &Version) -> v1::FormVersion {
    v1::FormVersion {
        number: version.number,
        reset: version.text.is_none(),
        note: version.note.clone(),
        by: actor(&version.by, "", ""),
        at: timestamp(version.at_ms),
    }
}

pub fn summary(form: Form, service: &str, versions: &[Version], language: Language) -> v1::FormSummary {
    let (russian, english) = form.names();
    v1::FormSummary {
        form: form.code().to_owned(),
        service: service.to_owned(),
        name: language.t(russian, english).to_owned(),
        last: versions.last().map(version),
    }
}

pub fn print(print: &Print) -> v1::CasePrint {
    let Print { number, sheet, stamp, signed } = print;
    v1::CasePrint {
        number: *number,
        form: sheet.form.clone(),
        version: sheet.version,
        of_service: sheet.of_service,
        file: Some(file_ref(&sheet.file)),
        by: actor(&stamp.by, &stamp.workstation, &stamp.window),
        at: timestamp(stamp.at_ms),
        signed: signed.iter().map(file_ref).collect(),
        outdated: false,
        discardable: false,
        filled_blank: match sheet.shows.first() {
            Some(pdf) if sheet.form == Form::Application.code() => pdf.to_string(),
            _ => String::new(),
        },
    }
}

/// Describes a print for the case's history. The details include the file digests, so that a third party can
/// verify which content was meant.
pub(crate) fn describe(print: &Print, language: Language) -> EventText {
    let code = print.sheet.form.as_str();
    let (russian, english) = Form::parse(code).map_or((code, code), |form| form.names());
    let signed = print.signed.last();
    let (kind, russian, english) = match signed {
        None => ("printed", format!("Составлен бланк «{russian}»"), format!("form made: {english}")),
        Some(_) => (
            "print_signed",
            format!("Приложен скан подписанного бланка «{russian}»"),
            format!("scan of the signed form: {english}"),
        ),
    };
    let details = [
        ("print", print.number.to_string()),
        ("form", code.to_owned()),
        ("version", print.sheet.version.to_string()),
        ("file", print.sheet.file.id.to_string()),
        ("signed", signed.map(|scan| scan.id.to_string()).unwrap_or_default()),
    ];
    event_text(kind, language, russian, english, details)
}
