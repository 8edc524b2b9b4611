//! Handlers of `okno.v1.FormService` for a case's forms: printing, reprinting, and attaching the scan of a
//! signed sheet.
//!
//! Printing reads the case, fills the form, stores the sheet on a quorum, and then records it in the case. A
//! sheet that no case refers to is removed after seven days, or fourteen from the feature level of office
//! servers.

use super::{
    convert::{self, form_from},
    now, parties,
    renderer::Rendered,
    sheets,
};
use crate::{
    backend::{Backend, unexpected_reply},
    blobs::IN_TRANSIT,
    call::{Call, ReadCall, WriteCall},
    failure::{Failure, Result},
    lookup::case_ref,
    wire::file_id,
};

use okno_domain::case::{Document, State, ledger::custody::Item, release::Way};
use okno_domain::{
    case::{
        Case, Command, Lifecycle, Reply,
        printable::{Confirms, not_due},
        prints::{Print, Sheet},
    },
    entity::EntityRef,
    exchange::{TEXT_MAX, sha256},
    file::{FileId, FileRef, Media},
    level,
    refusal::{LINE_NEEDED, PRINT_UNKNOWN, refuse},
    validators::expect_len,
};
use okno_proto::v1::{self, copy_original::Of};

use okno_templates::{Form, data, pages};
use serde_json::json;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// The longest that a visitor waits for a receipt to be stored, capped at half of the call's remaining time.
/// After that, the receipt is returned without being stored.
const STORE_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the case event that `form` certifies, and that must have happened before it is printed. `note` is
/// the clerk's reason for a refusal. Other forms return `None`.
const fn confirmed_by(form: Form, note: &str) -> Option<Confirms<'_>> {
    match form {
        Form::Receipt => Some(Confirms::Acceptance),
        Form::PaperCopy => Some(Confirms::Registration),
        Form::Issue => Some(Confirms::HandOut),
        Form::Refusal => Some(Confirms::Refusal { note }),
        _ => None,
    }
}

/// Returns the web path of a file's page as an image for printing, rotated by `quarters` quarter turns.
pub(crate) fn page_address((file, page): (FileId, u32), quarters: u8) -> String {
    format!("/files/{file}/pages/{page}?turn={}&full=true&print=true", u32::from(quarters) * 90)
}

/// Returns the digest that decides whether an earlier print of `form` can be reused. `blank` is the version of
/// the official blank, or 0 for none, if the caller asked for one.
fn fingerprint(form: Form, case: &data::Case, blank: Option<u32>) -> [u8; 32] {
    let mut bytes = parties::fingerprint(&case.applicants);
    let further = match (form, blank) {
        (Form::Papers, _) => Some(json!(case.moved)),
        (Form::Issue, _) => Some(json!(case.received_by)),
        (Form::Fee | Form::Refund, _) => Some(json!(case.fee)),
        (Form::Application, Some(blank)) => Some(json!([case.answers, case.number, case.documents, blank])),
        (Form::Application, None) if !case.answers.is_empty() => Some(json!(case.answers)),
        _ => None,
    };
    bytes.extend(further.iter().flat_map(|further| further.to_string().into_bytes()));
    // The digests of released applications, which have no answers, lack the КПП.
    if form == Form::Application && further.is_some() {
        bytes.extend(case.applicants.iter().flat_map(|one| one.party.kpp.bytes()));
    }
    sha256(&bytes)
}

impl Backend {
    /// Returns the cases of a case's batch that share its receipt: those accepted, or those issued to the same person on its day.
    fn batch_of(&self, case: &Case, form: Form) -> Result<Vec<data::BatchCase>> {
        let mut members = self.batch_beside(case)?;
        members.extend((!case.head().details.batch.is_empty()).then(|| case.clone()));
        members.sort_by_key(|one| one.head().opened.as_ref().map(|stamp| stamp.at_ms));
        let recipient = |one: &Case| match &one.head().life {
            Lifecycle::Issued { received_by, at_ms, .. } => Some((received_by.clone(), at_ms / 86_400_000)),
            _ => None,
        };
        let belongs = |one: &&Case| {
            !one.is_annulled()
                && !one.is_blocked()
                // Each party gets the receipt, and so the access codes on it.
                && if form == Form::Receipt { one.has_applicants_of(case) } else { recipient(one) == recipient(case) }
        };
        let row = |one: &Case| {
            Some(data::BatchCase {
                number: one.head().public_number()?.to_string(),
                code: one.receipt_code(),
                // The cases of a batch may end differently.
                object: match form {
                    Form::Receipt => one.object().to_owned(),
                    _ => format!(
                        "{} — {}",
                        one.object(),
                        crate::features::cases::papers::name(
                            one,
                            Item::Result,
                            &self.query.world().catalogue
                        )
                    ),
                },
            })
        };
        Ok(members.iter().filter(belongs).filter_map(row).collect())
    }
}

impl Call {
    /// Returns the HTML of a stored sheet, if the caller may read it.
    pub(crate) async fn sheet(&self, id: FileId) -> Result<String> {
        // Check the media type before reading, because an uploaded file may be large.
        if self.file_readable(id).await?.file.media != Media::Html {
            return Err(Failure::Refused(refuse(PRINT_UNKNOWN).with("file", id.to_string())));
        }
        let (_, bytes) = self.read_file_bytes(id).await?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// Stores a sheet, with a timeout that leaves time to respond without storing it.
    async fn store_with_timeout(&self, office: &str, form: Form, html: &str) -> Result<FileRef> {
        let within = STORE_TIMEOUT.min(self.context.deadline.saturating_duration_since(Instant::now()) / 2);
        let stored = tokio::time::timeout(within, self.store_sheet(office, form, html)).await;
        stored.unwrap_or_else(|_| Err(Failure::exhausted("OVERLOADED", "the sheet was not kept in time")))
    }
}

impl WriteCall {
    pub(crate) async fn print_command(
        &self,
        case: EntityRef,
        command: Command,
    ) -> Result<(Arc<Print>, Option<v1::WriteMeta>)> {
        match self.command_to::<Case>(case, command).await? {
            (Reply::Printed(print), meta) => Ok((print, meta)),
            _ => Err(unexpected_reply()),
        }
    }
}

pub(crate) async fn print(
    call: WriteCall,
    message: v1::PrintCaseFormRequest,
) -> Result<v1::PrintCaseFormResponse> {
    let (target, form) = (case_ref(&message.case_id)?, form_from(&message.form)?);
    if !form.is_of_case() {
        return Err(Failure::field("form", "этот бланк не относится к делу", "expected a form of a case"));
    }
    expect_len("note", &message.note, TEXT_MAX).map_err(Failure::Refused)?;
    call.read_barrier(None).await?;
    let case = call.readable_case(&target.id)?.value;
    let (scope, world) = (call.scope()?, call.query.world());
    let office = case.other_holder().filter(|holder| scope.covers(holder)).unwrap_or(&case.head().office);
    call.expect_officer(&case)?;
    if form == Form::Fee {
        case.expect_payable(&world.catalogue).map_err(Failure::Refused)?;
    }
    let case = if form == Form::Refund { call.as_judged(case.clone())? } else { case.clone() };
    let balance = case.balance(&world.catalogue);
    if form == Form::Refund {
        if let Some(known) = case.refunds().last().filter(|_| balance.refundable == 0) {
            let (sheet, print) = (call.sheet(known.sheet.file.id).await?, Some(convert::print(known)));
            return Ok(v1::PrintCaseFormResponse { sheet, print, ..Default::default() });
        }
        case.expect_refundable(&world.catalogue).map_err(Failure::Refused)?;
    }
    let wants_blank = form == Form::Application && message.official_blank;
    let version = if wants_blank { call.blank_version(&case)? } else { None };
    let blank = match &version {
        Some(version) => call.load_blank(version).await?,
        None => None,
    };
    let blank_missing = version.is_some() && blank.is_none();
    let answer = |meta, sheet, print: &Print| v1::PrintCaseFormResponse {
        meta,
        sheet,
        print: Some(convert::print(print)),
        blank_missing,
        ..Default::default()
    };
    // A visitor is waiting for these forms, so they are returned even if file storage fails.
    let awaited = matches!(form, Form::Receipt | Form::Issue);
    let mut filled = sheets::case(&case, &world.catalogue, &world.directory);
    if form == Form::Fee {
        // A region's own template of the slip also prints `amount` as the sum to pay.
        filled.fee.amount = super::fee::written(balance.unpaid);
    }
    if form == Form::Issue {
        // The receipt is for the latest hand-out, so it names only the parties whose copies that covered.
        let (latest, mut parties) =
            (case.steps().filter(|record| record.step.kind().hands_out()).last(), case.parties().into_iter());
        filled
            .applicants
            .retain(|_| parties.next().is_some_and(|party| case.hand_out_to(party.id) == latest));
        let named = |one: &Document| sheets::paper(&case, Item::Document(one.number), &world.catalogue);
        filled.originals =
            latest.into_iter().flat_map(|record| case.returned_with(record)).map(named).collect();
        let results = case.release(Way::Desk, &world.catalogue).unwrap_or_default();
        filled.results = results
            .into_iter()
            .filter(|one| !(one.note.is_empty() && one.reference.is_empty()))
            .map(named)
            .collect();
    }
    if form == Form::Papers {
        filled.moved = sheets::last_move(&case, &world.catalogue, &world.directory).ok_or_else(|| {
            Failure::Refused(not_due("Сначала отметьте передачу документов", "a recorded move of papers"))
        })?;
    }
    if matches!(form, Form::Issue | Form::PaperCopy | Form::Papers) {
        filled.office = sheets::office(&world.directory, case.holding_office());
    }
    let application = call.application_of(&case)?;
    application.add_to(&mut filled);
    let mut applicants =
        fingerprint(form, &filled, wants_blank.then(|| blank.as_ref().map_or(0, |blank| blank.number)));
    if matches!(form, Form::Receipt | Form::Issue) {
        filled.batch = call.batch_of(&case, form)?;
    }
    // Released versions made a receipt anew only in these cases, and their digests must still be recognised.
    let has_rules = case.service(&world.catalogue).is_some_and(|service| !service.details.rules.is_empty());
    let has_late_documents = filled.documents.iter().any(|one| !one.added_at.is_empty());
    if !filled.batch.is_empty() || form == Form::Receipt && (has_rules || has_late_documents) {
        let fee = (&filled.fee.amount, &filled.fee.paid, &filled.fee.status);
        applicants = sha256(
            json!([applicants, filled.batch, filled.documents, filled.missing, fee]).to_string().as_bytes(),
        );
    }
    // The sheet of a revoked hand-out names another day, and perhaps another recipient.
    if let Some(revocation) = case.revoked_steps().next_back().filter(|_| form == Form::Issue) {
        applicants = sha256(&[&applicants[..], &revocation.number.to_be_bytes()[..]].concat());
    }
    // A receipt is made anew when anything that it states has changed.
    let (released, fee) = (applicants, &filled.fee);
    let stated =
        [&fee.reference, &fee.exemption, &filled.ready_by, &filled.missing_until, &filled.collect_in];
    if form == Form::Receipt {
        let fee = [&fee.amount, &fee.paid, &fee.status, &fee.payer];
        applicants =
            sha256(json!([released, stated, fee, filled.documents, filled.missing]).to_string().as_bytes());
    }
    let current = |print: &&Print| {
        print.sheet.form == form.code() && [applicants, released].contains(&print.sheet.applicants)
    };
    let (mut read_failure, mut once) = (None, message.once);
    if let Some(known) = case.prints().rfind(current).filter(|_| message.once && form != Form::Refund) {
        match call.sheet(known.sheet.file.id).await {
            Ok(sheet)
                if known.sheet.applicants != applicants
                    && stated.iter().any(|text| !sheet.contains(*text)) => {}
            Ok(sheet) => return Ok(answer(None, sheet, known)),
            // The sheet was printed through the cluster and the link is now down, so render it again.
            Err(failure) if failure.reason() == LINE_NEEDED.code => once = false,
            Err(failure) if awaited => read_failure = Some(failure),
            Err(failure) => return Err(failure),
        }
    }

    let mut stamp = now(&call);
    let window =
        world.directory.window_of(&call.request.workstation).filter(|window| window.office == *office);
    stamp.window = window.map(|window| window.number.clone()).unwrap_or_default();
    let mut data = data::Case {
        status_address: call.form_renderer.status_address(),
        printed: sheets::act(&world.directory, office, &stamp),
        note: message.note.trim().to_owned(),
        ..filled
    };
    // What is signed before the acceptance has the number that is reserved for the case.
    if case.state() == State::Draft
        && matches!(form, Form::Application | Form::Consent)
        && level::allows(call.platform.level(), level::NUMBERS)
    {
        let numbered =
            call.wait_for_number::<Case>(case.id(), &mut None, |one| one.head().number.is_some()).await;
        data.number =
            numbered.and_then(|one| one.head().number).map(|number| number.to_string()).unwrap_or_default();
    }
    if let Some(event) = confirmed_by(form, &data.note) {
        case.expect_happened(event).map_err(Failure::Refused)?;
    }
    // The queue assigns the case number shortly after the case is created.
    if form == Form::Receipt && data.number.is_empty() && level::allows(call.platform.level(), level::NUMBERS)
    {
        return Err(Failure::Refused(not_due(
            "Номер дела ещё присваивается",
            "a case that has got its number: try again",
        )));
    }
    let mut shows = Vec::new();
    if let Some(requested) = (form == Form::PaperCopy).then(|| message.original.unwrap_or_default()) {
        if let Some(Of::Document(number)) = requested.of {
            shows.extend(case.scan(number).iter().flat_map(|scan| &scan.files).map(|file| file.id));
        }
        // The print makes the office a reader of these files, and a scan that was synced may name any file.
        if call.platform.office().is_none() {
            for id in &shows {
                match call.file_readable(*id).await {
                    Err(failure) if failure.reason() != IN_TRANSIT => return Err(failure),
                    _ => {}
                }
            }
        }
        data.original = call.original(&case, requested).await?;
    }
    let rendered = match blank {
        Some(blank) => {
            let (rendered, pdf) = call.print_blank(office, blank, (&data, &application.answers)).await?;
            shows.push(pdf);
            rendered
        }
        None => {
            let number = data.number.clone();
            let rendered = call.render_form(form, &case.head().service, data).await?;
            Rendered { html: pages::numbered(&rendered.html, &number), ..rendered }
        }
    };
    let stored = match read_failure {
        Some(failure) => Err(failure),
        None if awaited => call.store_with_timeout(office, form, &rendered.html).await,
        None => call.store_sheet(office, form, &rendered.html).await,
    };
    let file = match stored {
        Ok(file) => file,
        Err(failure) if awaited => {
            let not_kept = failure.reason().to_owned();
            tracing::info!(form = form.code(), reason = not_kept, "a sheet is given without being kept");
            return Ok(v1::PrintCaseFormResponse { sheet: rendered.html, not_kept, ..Default::default() });
        }
        Err(failure) => return Err(failure),
    };
    let id = file.id;
    let sheet = Sheet {
        form: form.code().to_owned(),
        version: rendered.version,
        of_service: rendered.of_service,
        applicants,
        file,
        shows,
        kopecks: if form == Form::Refund && call.platform.level() >= level::LEDGERS {
            balance.refundable
        } else {
            0
        },
    };
    let command = Command::RecordPrint { sheet: Box::new(sheet), once };
    let (print, meta) = call.print_command(target, command).await?;
    // An earlier attempt or another browser tab may have recorded a sheet with a different time. The recorded
    // sheet takes precedence.
    let sheet = match print.sheet.file.id {
        recorded if recorded == id => rendered.html,
        recorded => match call.sheet(recorded).await {
            // The recorded sheet is stored at the other end of the office's link and cannot be read now.
            // Return the one just rendered, because a visitor is waiting.
            Err(failure) if awaited && [LINE_NEEDED.code, IN_TRANSIT].contains(&failure.reason()) => {
                let not_kept = failure.reason().to_owned();
                return Ok(v1::PrintCaseFormResponse {
                    meta,
                    sheet: rendered.html,
                    not_kept,
                    ..Default::default()
                });
            }
            other => other?,
        },
    };
    Ok(answer(meta, sheet, &print))
}

pub(crate) async fn list(call: ReadCall, message: v1::ListPrintsRequest) -> Result<v1::ListPrintsResponse> {
    let target = case_ref(&message.case_id)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let case = call.readable_case(&target.id)?;
    let prints = case.value.prints().map(convert::print).collect();
    Ok(v1::ListPrintsResponse { meta: call.read_meta_at(case.applied_index), prints })
}

pub(crate) async fn get(call: ReadCall, message: v1::GetSheetRequest) -> Result<v1::GetSheetResponse> {
    let id = file_id("file", &message.file)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, sheet) = (call.read_meta(), call.sheet(id).await?);
    call.record_file_read(id)?;
    Ok(v1::GetSheetResponse { meta, sheet })
}

pub(crate) async fn attach_signed(
    call: WriteCall,
    message: v1::AttachSignedSheetRequest,
) -> Result<v1::AttachSignedSheetResponse> {
    let (target, named) = (case_ref(&message.case_id)?, message.file.unwrap_or_default());
    let scan = Box::new(call.resolve_file(&named.id, &named.name).await?);
    let command = Command::AttachSigned { print: message.print, scan };
    let (print, meta) = call.print_command(target, command).await?;
    Ok(v1::AttachSignedSheetResponse { meta, print: Some(convert::print(&print)) })
}
