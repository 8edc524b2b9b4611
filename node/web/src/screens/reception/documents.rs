//! The documents step of a reception: the documents that the applicant has submitted. The catalogue's checklist
//! starts with the required documents ticked, and others can be added.

use super::{
    draft::{Reception, StepForm},
    fee, parties,
    people::{self, FieldErrors, REPRESENTATIVE},
    scans::{self, Scans},
    service,
};
use crate::{prelude::*, ui::counted};
use okno_application::{
    limits::{LINE_MAX, SHEETS_MAX},
    typed::{self, Citation, DocumentKind},
};
use okno_client::v1::{DocumentForm, DocumentHandling, DocumentNeed, DocumentPresentation};

/// The kind of a document that is not in the catalogue. Its name is stored in the note.
const OTHER: &str = "other";
/// The maximum number of documents added beyond the catalogue's checklist.
pub const ADDED_MAX: usize = 100;

/// The ways to take a document: the value in forms, the Russian and English labels, and the API's values. Those
/// with a handling need feature level 9.
const WAYS: [(&str, &str, &str, DocumentForm, DocumentHandling); 4] = [
    ("original", "Оригинал", "Original", DocumentForm::Original, DocumentHandling::Unspecified),
    ("copy", "Копия", "Copy", DocumentForm::Copy, DocumentHandling::Unspecified),
    (
        "both",
        "Оригинал и копия",
        "Original and copy",
        DocumentForm::Original,
        DocumentHandling::OriginalAndCopy,
    ),
    (
        "shown",
        "Предъявлен и возвращён",
        "Shown and returned",
        DocumentForm::Original,
        DocumentHandling::Shown,
    ),
];

/// Returns the position in [`WAYS`] of a form's value. The default is the original.
fn way_of(value: &str) -> usize {
    WAYS.iter().position(|(one, ..)| *one == value).unwrap_or(0)
}

/// One row of the document checklist.
pub struct Row {
    /// The prefix of this row's form field names.
    pub field: String,
    /// The document's kind in the catalogue, or `None` for a document that the officer added.
    kind: Option<v1::DocumentKind>,
    /// The name of a document that the officer added.
    name: String,
    pub taken: bool,
    /// The position in [`WAYS`].
    way: usize,
    sheets: String,
    reference: String,
    /// What the applicant step says about this document. The form posts it back as `cited`, so that a later
    /// correction of that step can be applied to `reference`.
    cited: String,
    /// The kind and the note of a document that came from the case, while its name is unchanged.
    of_case: Option<(String, String)>,
}

impl Row {
    pub fn label(&self, l: Language) -> &str {
        match &self.kind {
            Some(kind) => service::document(l, kind),
            None if self.is_unnamed() => l.t("Иной документ", "Other document"),
            None => &self.name,
        }
    }

    pub fn is_unnamed(&self) -> bool {
        self.kind.is_none() && self.name.is_empty()
    }

    /// Returns true if submitting the row would leave this document of the case as it is.
    pub fn holds(&self, l: Language, document: &v1::Document) -> bool {
        taken(l, std::slice::from_ref(self)).is_ok_and(|own| own == [entry(document)])
    }

    /// Formats the row's details, e.g. `оригинал, 2 листа, 4512 123456`.
    pub fn details(&self, l: Language) -> String {
        let (_, russian, english, ..) = WAYS[self.way];
        let count = typed::digits(&self.sheets).parse().unwrap_or(1);
        let parts = [l.t(russian, english).to_lowercase(), sheets(l, count), self.reference.clone()];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
    }
}

/// Returns the checklist as saved in the draft, or the service's default if the draft has none for this
/// service. An added row that has a scan is taken even without a name.
pub fn rows(service: &v1::Service, fields: &Fields, scans: &Scans) -> Vec<Row> {
    let saved = fields.get("documents_of") == service.code;
    let parties = parties::all(fields);
    let listed = service.documents.iter().map(|kind| {
        let field = format!("doc.{}.", kind.code);
        let own = fields.within(&field);
        let way = way_of(match kind.presentation() {
            _ if kind.returned => "shown",
            DocumentPresentation::Copy | DocumentPresentation::OriginalAndCopy => "copy",
            _ => "original",
        });
        let (name, cited) = (String::new(), cited(&kind.code, &parties));
        // A rule may have added the row after the list was saved.
        if saved && (own.has("form") || own.has("reference") || own.has("sheets")) {
            let text = |name: &str| own.get(name).to_owned();
            let (taken, way) = (!own.get("taken").is_empty(), way_of(own.get("form")));
            return Row {
                field,
                kind: Some(kind.clone()),
                name,
                taken,
                way,
                sheets: text("sheets"),
                reference: recited(own.get("reference"), own.get("cited"), &cited),
                cited,
                of_case: None,
            };
        }
        let taken = kind.need() == DocumentNeed::Required || (kind.code != "passport" && !cited.is_empty());
        let reference = cited.clone();
        Row {
            field,
            kind: Some(kind.clone()),
            name,
            taken,
            way,
            sheets: "1".to_owned(),
            reference,
            cited,
            of_case: None,
        }
    });
    let added = (0..ADDED_MAX).map(|n| added(fields, n));
    let added = added
        .filter(|row| (saved && row.taken) || scans.has(&row.field))
        .map(|row| Row { taken: true, ..row });
    listed.chain(added).collect()
}

/// Returns the fields of the default checklist, unless the draft has one for this service.
fn checklist(service: &v1::Service, fields: &Fields) -> Fields {
    let mut changes = Fields::default();
    if fields.get("documents_of") != service.code {
        changes.set("documents_of", service.code.as_str());
        for Row { field, taken, way, sheets, reference, cited, .. } in
            rows(service, fields, &Scans::default())
        {
            let taken = if taken { "1" } else { "" };
            for (name, text) in [
                ("taken", taken),
                ("form", WAYS[way].0),
                ("sheets", &sheets),
                ("reference", &reference),
                ("cited", &cited),
            ] {
                changes.set(format!("{field}{name}"), text);
            }
        }
    }
    changes
}

/// Returns the fields that tick a row and give it a number of sheets.
pub fn with_sheets(service: &v1::Service, fields: &Fields, row: &str, sheets: u32) -> Fields {
    let mut changes = checklist(service, fields);
    changes.set(format!("{row}taken"), "1");
    changes.set(format!("{row}sheets"), sheets.to_string());
    changes
}

/// Returns the fields that untick a row, if one is named.
pub fn without(service: &v1::Service, fields: &Fields, row: &str) -> Fields {
    let mut changes = checklist(service, fields);
    if row.starts_with("own.") {
        fields.within(row).iter().for_each(|(name, _)| changes.set(format!("{row}{name}"), ""));
    } else if !row.is_empty() {
        changes.set(format!("{row}taken"), "");
        changes.set(format!("{row}sheets"), "1");
    }
    changes
}

/// Returns the row and the fields for a document of the reception's own case. `former` is the row that it had, if any.
pub fn placed(
    l: Language,
    service: &v1::Service,
    fields: &Fields,
    scans: &Scans,
    (former, document): (&str, &v1::Document),
) -> (String, Fields) {
    let all = rows(service, fields, scans);
    let listed = all.iter().find(|row| row.kind.as_ref().is_some_and(|kind| kind.code == document.kind));
    if let Some(row) = listed.filter(|row| !row.taken && document.note.is_empty()) {
        let mut own = row_of(document, "");
        own.set("cited", &row.cited);
        return (row.field.clone(), own.under(&row.field));
    }
    let free = (0..ADDED_MAX)
        .map(|n| added(fields, n).field)
        .find(|field| all.iter().all(|row| row.field != *field));
    let row = free.filter(|_| !former.starts_with("own.")).unwrap_or_else(|| former.to_owned());
    let title = match listed {
        _ if !document.note.is_empty() => &document.note,
        Some(row) if !row.label(l).is_empty() => row.label(l),
        _ if document.kind == OTHER => l.t("Иной документ", "Other document"),
        _ => &document.kind,
    };
    let mut own = row_of(document, title);
    [("kind", &*document.kind), ("note", &document.note), ("title", title)]
        .into_iter()
        .for_each(|(name, text)| own.set(name, text));
    let own = own.under(&row);
    (row, own)
}

/// Returns the entry that submits a document of a case as it is.
pub fn entry(document: &v1::Document) -> v1::AddDocumentRequest {
    let v1::Document { kind, form, handling, sheets, reference, note, .. } = document.clone();
    v1::AddDocumentRequest { kind, form, handling, sheets, reference, note, ..Default::default() }
}

/// Returns the fields of the row that holds a document of a case.
pub fn row_of(document: &v1::Document, name: &str) -> Fields {
    let way = WAYS
        .iter()
        .find(|way| (way.3, way.4) == (document.form(), document.handling()))
        .unwrap_or(&WAYS[3])
        .0;
    Fields::from_iter([
        ("taken", "1"),
        ("name", name),
        ("form", way),
        ("sheets", &document.sheets.to_string()),
        ("reference", &document.reference),
    ])
}

/// Returns the row of the `n`-th document that the officer added.
fn added(fields: &Fields, n: usize) -> Row {
    let field = format!("own.{n}.");
    let own = fields.within(&field);
    let text = |name: &str| own.get(name).to_owned();
    let (name, way) = (text("name"), way_of(own.get("form")));
    Row {
        field,
        kind: None,
        taken: !name.is_empty(),
        of_case: (own.has("kind") && own.get("title") == name).then(|| (text("kind"), text("note"))),
        name,
        way,
        sheets: text("sheets"),
        reference: text("reference"),
        cited: String::new(),
    }
}

/// Returns the numbers and dates that the parties' fields give for a kind of document.
pub fn cited(code: &str, parties: &[Fields]) -> String {
    parties.iter().filter_map(|party| known_reference(code, party)).collect::<Vec<_>>().join("; ")
}

/// Brings a row's reference up to date after the applicant step changed what it cites from `before` to `now`.
/// What the officer has added to the reference is kept.
fn recited(reference: &str, before: &str, now: &str) -> String {
    if reference == before {
        return now.to_owned();
    }
    let citations = |text: &str| -> Vec<Citation> {
        let parts = text.split("; ").map(|one| one.split_once(" от ").unwrap_or((one, "")));
        parts
            .map(|(number, day)| Citation { number: number.to_owned(), issued_on: typed::date(day) })
            .collect()
    };
    let (old, new) = (citations(before), citations(now));
    if before.is_empty() || now.is_empty() {
        reference.to_owned()
    } else if old.len() == new.len() {
        let changed: Vec<_> = old.into_iter().zip(new).filter(|(old, new)| old != new).collect();
        typed::corrected_reference(reference, &changed)
    } else {
        reference.replacen(before, now, 1)
    }
}

/// Returns a document's number and date if the applicant step already has them. The passport is that of the
/// person at the window, who may be a representative.
fn known_reference(code: &str, party: &Fields) -> Option<String> {
    let prefix = if people::is_represented(party) { REPRESENTATIVE } else { "" };
    let present = party.within(prefix);
    let is_parent = present.get("basis") == "parent";
    let (of, number, day) = match code {
        "passport" => (&present, "document", "issued_on"),
        "power-of-attorney" if !is_parent => (&present, "poa_number", "poa_issued_on"),
        "birth-certificate" if DocumentKind::is_of_child(party.get("document_kind")) => {
            (party, "document", "issued_on")
        }
        "birth-certificate" if is_parent => (&present, "poa_number", "poa_issued_on"),
        _ => return None,
    };
    match (of.get(number), of.get(day)) {
        ("", _) => None,
        (number, "") => Some(number.to_owned()),
        (number, day) => Some(format!("{number} от {day}")),
    }
}

/// Converts the ticked rows into requests that add them to the case, or returns the validation errors.
pub fn taken(l: Language, rows: &[Row]) -> Result<Vec<v1::AddDocumentRequest>, FieldErrors> {
    let mut errors = FieldErrors::new();
    let mut all = Vec::new();
    for row in rows.iter().filter(|row| row.taken) {
        let sheets = if row.sheets.is_empty() { Some(1) } else { typed::digits(&row.sheets).parse().ok() };
        if !sheets.is_some_and(|sheets| (1..=SHEETS_MAX).contains(&sheets)) {
            errors.insert(
                format!("{}sheets", row.field),
                l.t("Сколько листов? Числом", "How many sheets? A number").to_owned(),
            );
        }
        for (name, text) in [("reference", &row.reference), ("name", &row.name)] {
            if text.chars().count() > LINE_MAX {
                let label = l.t("Слишком длинно: не больше 300 знаков", "Too long: 300 characters at most");
                errors.insert(format!("{}{name}", row.field), label.to_owned());
            }
        }
        let (.., form, handling) = WAYS[row.way];
        let (kind, note) = row.of_case.clone().unwrap_or_else(|| {
            (row.kind.as_ref().map_or(OTHER, |kind| &kind.code).to_owned(), row.name.clone())
        });
        all.push(v1::AddDocumentRequest {
            kind,
            form: form.into(),
            handling: handling.into(),
            sheets: sheets.unwrap_or_default(),
            reference: row.reference.clone(),
            note,
            ..Default::default()
        });
    }
    if errors.is_empty() { Ok(all) } else { Err(errors) }
}

/// Formats a number of sheets, e.g. `2 листа`.
pub fn sheets(l: Language, count: u32) -> String {
    match l {
        Language::Russian => counted(count.into(), ["лист", "листа", "листов"]),
        Language::English => format!("{count} {}", if count == 1 { "sheet" } else { "sheets" }),
    }
}

pub async fn show(reception: Reception) -> PageResult {
    if let Some(elsewhere) = super::detour(&reception) {
        return Ok(elsewhere);
    }
    let code = reception.fields.get("service");
    let (service, scans) = tokio::try_join!(service::chosen(&reception), Scans::of(&reception))?;
    let guide = crate::screens::registers::guides::panel(&reception.signed, code, true).await;
    let content = html! { (guide) (scans::scanner_options(&reception)) (form(&reception, &service, &scans)) };
    Ok(super::step(&reception, "documents", Some(&service), content).into_response())
}

fn form(reception: &Reception, service: &v1::Service, scans: &Scans) -> Html {
    let l = reception.l;
    let mut rows = rows(service, &reception.fields, scans);
    let last = (0..ADDED_MAX)
        .rev()
        .map(|n| (n, added(&reception.fields, n)))
        .find(|(_, row)| row.taken || scans.has(&row.field));
    rows.push(added(&Fields::default(), last.map_or(0, |(last, _)| last + 1)));
    // An officer who has just added a document is likely to add another, so focus the blank row.
    let adding = reception.fields.has("more");
    html! {
        form.panel.documents #documents method="post" action=(reception.path("documents")) data-steps data-draft=(reception.path("draft")) {
            button.unseen tabindex="-1" aria-hidden="true" { (l.t("Дальше", "Next")) }
            (reception.hidden())
            input type="hidden" name="documents_of" value=(service.code);
            table {
                (columns(l, &[
                    Column::Text("Принесли", "Brought"), Column::Text("Оригинал или копия", "Original or copy"), Column::Text("Листов", "Sheets"),
                    Column::Text("Номер, дата", "Number, date"), Column::Text("Скан", "Scan"),
                ]))
                tbody {
                    @for row in &rows { (line(reception, scans, row, adding && !row.taken && row.kind.is_none())) }
                }
            }
            p { button.small name="more" value="1" { (l.t("Добавить документ", "Add a document")) } }
            (fee::inputs(reception, service, !adding))
            p.onward {
                button data-next autofocus[!adding && !fee::is_awaited(reception, service)] { (l.t("Дальше: проверка", "Next: check")) " " kbd { "Ctrl+Enter" } }
                button.second name="go" value=(if service.has_form { "application" } else { "applicant" }) { (l.t("Назад", "Back")) }
                @if service.fee.is_some() { button.plain name="go" value="fee" { (l.t("Квитанция и поиск платежа", "Payment slip and search")) } }
            }
        }
        @for row in &rows { (scans::form(reception, &row.field)) }
    }
}

fn line(reception: &Reception, scans: &Scans, row: &Row, focus: bool) -> Html {
    let l = reception.l;
    let name = |field: &str| format!("{}{field}", row.field);
    let other = l.t("Другой документ", "Another document");
    let of = if row.is_unnamed() { other } else { row.label(l) };
    let label = |words: &str| format!("{words}: {of}");
    let need = row.kind.as_ref().map(v1::DocumentKind::need);
    html! {
        tr {
            td {
                @match &row.kind {
                    Some(kind) => {
                        // An unticked checkbox sends nothing, so this hidden field supplies the empty value.
                        input type="hidden" name=(name("taken")) value="";
                        label {
                            input type="checkbox" name=(name("taken")) value="1" checked[row.taken];
                            span { (service::document(l, kind)) }
                            @if matches!(need, Some(DocumentNeed::Required)) {
                                small.missing { (l.t("Обязателен: в расписке будет, что его нет", "Required: the receipt will say that it is missing")) }
                            }
                        }
                        @match need {
                            Some(DocumentNeed::Required) => {},
                            Some(DocumentNeed::Interagency) => small { (l.t("Можно не приносить: запросим сами", "We can request it ourselves")) },
                            _ => small { (l.t("Нужен не всегда", "Not always needed")) },
                        }
                    }
                    None => input name=(name("name")) value=(row.name) autofocus[focus] autocomplete="off" aria-label=(other) placeholder=(other);,
                }
            }
            td {
                select name=(name("form")) aria-label=(label(l.t("Оригинал или копия", "Original or copy"))) {
                    @for (way, (value, russian, english, _, handling)) in WAYS.into_iter().enumerate() {
                        @if handling == DocumentHandling::Unspecified || reception.has_services_level() {
                            option value=(value) selected[way == row.way] { (l.t(russian, english)) }
                        }
                    }
                }
            }
            td {
                input.sheets name=(name("sheets")) value=(if row.sheets.is_empty() { "1" } else { &row.sheets })
                    inputmode="numeric" autocomplete="off" aria-label=(label(l.t("Листов", "Sheets")));
            }
            td {
                input name=(name("reference")) value=(row.reference) autocomplete="off" aria-label=(label(l.t("Номер, дата", "Number, date")));
                @if row.kind.is_some() { input type="hidden" name=(name("cited")) value=(row.cited); }
            }
            td.scan { (scans.summary(reception, &row.field)) (scans::button(reception, &row.field, of)) }
        }
    }
}

pub async fn next(mut reception: Reception, Form(sent): Form<StepForm>) -> PageResult {
    reception.check_form(&sent).await?;
    let (service, scans) = tokio::try_join!(service::chosen(&reception), Scans::of(&reception))?;
    let mut draft = reception.fields.clone();
    draft.merge(sent.fields.clone());
    let wrong = fee::Payment::of(reception.paying(), &service, &draft).unwrap_or_default().errors;
    let checked = taken(reception.l, &rows(&service, &draft, &scans))
        .and_then(|all| if wrong.is_empty() { Ok(all) } else { Err(wrong) });
    let more = sent.fields.has("more");
    let next = match (sent.go.as_str(), &checked) {
        ("", Ok(_)) if !more => "check",
        ("applicant", _) => "applicant",
        ("fee", _) => "fee",
        ("application", _) => "application",
        _ => "documents",
    };
    let mut fields = sent.fields;
    fee::fix_sum(&reception, &service, &mut fields);
    // A page of the previous release does not post what it cited.
    let parties = parties::all(&draft);
    for kind in &service.documents {
        let name = format!("doc.{}.cited", kind.code);
        if !fields.has(&name) {
            fields.set(name, cited(&kind.code, &parties));
        }
    }
    fields.set("step", next);
    fields.set("more", if more { "1" } else { "" });
    reception.save(&sent.base, &sent.request, fields).await?;
    // The next page shows what the move brings.
    if ["check", "fee"].contains(&next)
        && reception.fields.has(super::moving::COPIED_FROM)
        && let Ok(contents) = super::opening::Contents::of(&reception).await
        && let Err(error) = super::opening::store(&mut reception, &contents).await
    {
        return super::opening::refused(&mut reception, error).await;
    }
    match checked {
        Err(errors) if next == "documents" => Err(super::invalid_fields(&reception, errors)),
        _ => Ok(Redirect::to(&reception.path(next)).into_response()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn service() -> v1::Service {
        let kind = |code: &str, need: DocumentNeed| v1::DocumentKind {
            code: code.to_owned(),
            need: need.into(),
            ..Default::default()
        };
        let documents =
            vec![kind("passport", DocumentNeed::Required), kind("fee", DocumentNeed::Interagency)];
        v1::Service { code: "mvd.passport".to_owned(), documents, ..Default::default() }
    }

    #[test]
    fn the_list_begins_as_the_service_requires_it() {
        let mut fields = Fields::default();
        fields.set("document", "4512 123456");
        let rows = rows(&service(), &fields, &Scans::default());
        let taken = taken(Language::Russian, &rows).expect("nothing is wrong");
        assert_eq!(taken.len(), 1);
        assert_eq!(
            (taken[0].kind.as_str(), taken[0].sheets, taken[0].reference.as_str()),
            ("passport", 1, "4512 123456")
        );
    }

    #[test]
    fn a_scanned_row_is_ticked_and_counted_and_the_others_keep_their_defaults() {
        let mut fields = Fields::default();
        let changes = with_sheets(&service(), &fields, "doc.fee.", 4);
        fields.merge(changes);
        let taken = taken(Language::Russian, &rows(&service(), &fields, &Scans::default()))
            .expect("nothing is wrong");
        let taken: Vec<_> = taken.iter().map(|one| (one.kind.as_str(), one.sheets)).collect();
        assert_eq!(taken, [("passport", 1), ("fee", 4)]);
    }

    #[test]
    fn a_document_of_the_case_comes_back_from_its_row_as_it_was() {
        let (l, scans, mut fields) =
            (Language::Russian, Scans::default(), Fields::from_iter([("document", "4512 123456")]));
        let kinds = [
            ("passport", ""),
            ("fee", ""),
            ("fee", "вторая"),
            ("other", ""),
            ("other", "Справка"),
            ("unlisted", ""),
        ];
        for (n, (kind, note)) in kinds.into_iter().enumerate() {
            let (.., form, handling) = WAYS[n % WAYS.len()];
            let (kind, note, form, handling) = (kind.into(), note.into(), form.into(), handling.into());
            let document = v1::Document { kind, note, form, handling, sheets: 2, ..Default::default() };
            fields.merge(without(&service(), &fields, ""));
            let (row, own) = placed(l, &service(), &fields, &scans, ("", &document));
            fields.merge(own);
            assert!(
                rows(&service(), &fields, &scans)
                    .iter()
                    .any(|own| own.field == row && own.holds(l, &document)),
                "{document:?}"
            );
        }
        assert_eq!(
            taken(l, &rows(&service(), &fields, &scans)).expect("nothing is wrong").len(),
            kinds.len() + 1
        );
    }

    #[test]
    fn a_corrected_passport_corrects_its_row() {
        for (reference, corrected) in [
            ("0000 777777 от 01.03.2002", "0000 777778 от 01.03.2004"),
            ("0000 777777 от 01.03.2002, с пропиской", "0000 777778 от 01.03.2004, с пропиской"),
            ("паспорт супруга", "паспорт супруга"),
        ] {
            let mut fields = Fields::default();
            for (name, text) in [
                ("document", "0000 777778"),
                ("issued_on", "01.03.2004"),
                ("documents_of", "mvd.passport"),
                ("doc.passport.cited", "0000 777777 от 01.03.2002"),
                ("doc.passport.reference", reference),
            ] {
                fields.set(name, text);
            }
            assert_eq!(rows(&service(), &fields, &Scans::default())[0].reference, corrected);
        }
    }

    #[test]
    fn a_parent_brings_the_birth_certificate_and_no_power_of_attorney() {
        let kind =
            |code: &str, returned| v1::DocumentKind { code: code.to_owned(), returned, ..Default::default() };
        let documents = vec![kind("power-of-attorney", false), kind("birth-certificate", true)];
        let mut fields = Fields::default();
        fields.set("rep_basis", "parent");
        fields.set("rep_poa_number", "IV-АИ 123456");
        let rows = rows(
            &v1::Service { code: "a".to_owned(), documents, ..Default::default() },
            &fields,
            &Scans::default(),
        );
        let taken = taken(Language::Russian, &rows).expect("nothing is wrong");
        let taken: Vec<_> = taken.iter().map(|one| (one.kind.as_str(), one.handling())).collect();
        assert_eq!(taken, [("birth-certificate", DocumentHandling::Shown)]);
    }

    #[test]
    fn unticked_documents_are_missing_and_added_ones_are_present() {
        let mut fields = Fields::default();
        for (name, text) in [
            ("documents_of", "mvd.passport"),
            ("doc.passport.form", "original"),
            ("own.0.name", "=1+1"),
            ("own.0.sheets", "2 "),
            ("own.0.form", "copy"),
        ] {
            fields.set(name, text);
        }
        let found = rows(&service(), &fields, &Scans::default());
        assert!(!found[0].taken);
        let all = taken(Language::Russian, &found).expect("nothing is wrong");
        assert_eq!(
            (all.len(), all[0].kind.as_str(), all[0].note.as_str(), all[0].sheets),
            (1, "other", "=1+1", 2)
        );
        fields.set("own.0.sheets", "много");
        let errors =
            taken(Language::Russian, &rows(&service(), &fields, &Scans::default())).expect_err("no number");
        assert!(errors.contains_key("own.0.sheets"));
    }

    #[test]
    fn a_scan_without_a_name_is_taken_and_one_without_a_row_is_noticed() {
        let scans = Scans::with_rows(&["own.1.", "doc.of-another-service."]);
        let found = rows(&service(), &Fields::default(), &scans);
        let all = taken(Language::Russian, &found).expect("nothing is wrong");
        assert_eq!(all.iter().map(|one| one.kind.as_str()).collect::<Vec<_>>(), ["passport", "other"]);
        assert_eq!((found[2].field.as_str(), found[2].label(Language::Russian)), ("own.1.", "Иной документ"));
        assert_eq!(scans.without_row(&found).collect::<Vec<_>>(), ["doc.of-another-service."]);
    }
}
