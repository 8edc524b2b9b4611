//! Handlers of `okno.v1.FormService` for a case's forms: printing, reprinting, and attaching the scan of a
//! signed sheet.
//!
//! Printing reads the case, fills the form, stores the sheet on a quorum, and then records it in the case. A
//! sheet that no case refers to is removed after seven days, or fourteen from the feature level of office
//! servers.

use super::{
    case_data::{self, Beside},
    convert::{self, form_from},
    now,
    renderer::Rendered,
    sheets,
};
use crate::{
    backend::unexpected_reply,
    blobs::IN_TRANSIT,
    call::{Call, ReadCall, WriteCall},
    failure::{Failure, Result},
    lookup::case_ref,
    wire::file_id,
};

use okno_domain::{
    case::{
        Case, Command, Reply, State, ledger,
        printable::Confirms,
        prints::{Print, Sheet},
    },
    entity::{EntityRef, Kind},
    exchange::{TEXT_MAX, sha256},
    file::{FileId, FileRef, Media},
    level,
    refusal::{LINE_NEEDED, PRINT_UNKNOWN, refuse},
    validators::expect_len,
};
use okno_proto::v1::{self, copy_original::Of};

use okno_templates::{Form, data, pages};
use std::{
    collections::{BTreeMap, btree_map::Entry},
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
        Form::Withdrawal => Some(Confirms::Acceptance),
        Form::Refusal => Some(Confirms::Refusal { note }),
        _ => None,
    }
}

/// Returns the web path of a file's page as an image for printing, rotated by `quarters` quarter turns.
pub(crate) fn page_address((file, page): (FileId, u32), quarters: u8) -> String {
    format!("/files/{file}/pages/{page}?turn={}&full=true&print=true", u32::from(quarters) * 90)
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

    /// Returns the newest print of a form that still says what `data` says, apart from the act of printing. A new template alone makes
    /// no print outdated, so each is compared under its own.
    async fn current_print<'a>(
        &self,
        case: &'a Case,
        form: Form,
        data: &data::Case,
    ) -> Result<Option<&'a Print>> {
        let mut digests = BTreeMap::new();
        for print in case.prints().rev().filter(|print| print.sheet.form == form.code()) {
            let template = (print.sheet.version, print.sheet.of_service);
            if let Entry::Vacant(unknown) = digests.entry(template) {
                unknown.insert(self.digest(form, &case.head().service, template, data.clone()).await?);
            }
            if digests[&template] == Some(print.sheet.applicants) {
                return Ok(Some(print));
            }
        }
        Ok(None)
    }

    /// Returns the digest of a print of the form that says what a new one would, if the case has such a print.
    async fn current_digest(&self, case: &Case, form: Form) -> Result<Option<[u8; 32]>> {
        if !case.prints().any(|print| print.sheet.form == form.code() && print.sheet.is_comparable) {
            return Ok(None);
        }
        let (world, application) = (self.query.world(), self.application_of(case)?);
        let batch = if form == Form::Receipt { self.batch_beside(case)? } else { Vec::new() };
        let (catalogue, original) = (self.dated(&world), data::Original::default());
        let stated = case_data::data(
            form,
            case,
            Beside { catalogue, application: &application, batch: &batch, original },
        );
        Ok(self.current_print(case, form, &stated).await?.map(|print| print.sheet.applicants))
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
    call.expect_officer(&case)?;
    let case = if form == Form::Refund { call.with_verdicts(case).await? } else { case };
    let (scope, world) = (call.scope()?, call.query.world());
    let office =
        &case.other_holder().filter(|holder| scope.covers(holder)).unwrap_or(&case.head().office).to_owned();
    let catalogue = call.dated(&world);
    // A sheet would call an unknown service free.
    case.known_service(catalogue).map_err(Failure::Refused)?;
    if form == Form::Fee {
        case.expect_payable(catalogue).map_err(Failure::Refused)?;
    }
    if form == Form::Application {
        case.expect_current_answers().map_err(Failure::Refused)?;
    }
    let balance = case.balance(catalogue);
    if form == Form::Refund {
        if let Some(known) = case.refunds().last().filter(|_| balance.refundable == 0) {
            let (sheet, print) = (call.sheet(known.sheet.file.id).await?, Some(convert::print(known)));
            let meta = call.first_reply(Kind::Case)?.and_then(|(_, meta)| meta);
            return Ok(v1::PrintCaseFormResponse { meta, sheet, print, ..Default::default() });
        }
        case.expect_refundable(catalogue).map_err(Failure::Refused)?;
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
    // The queue reserves the number shortly after the case is created.
    let has_numbers = level::allows(call.platform.level(), level::NUMBERS);
    let is_signed_early = case.state() == State::Draft && matches!(form, Form::Application | Form::Consent);
    let case = if is_signed_early && has_numbers && case.head().number.is_none() {
        call.wait_for_number::<Case>(case.id(), &mut None, |one| one.head().number.is_some())
            .await
            .unwrap_or(case)
    } else {
        case
    };
    let (mut shows, mut original) = (Vec::new(), data::Original::default());
    if form == Form::PaperCopy {
        case.expect_happened(Confirms::Registration).map_err(Failure::Refused)?;
        let requested = message.original.unwrap_or_default();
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
        original = call.original(&case, requested).await?;
    }
    let application = call.application_of(&case)?;
    let batch = if awaited { call.batch_beside(&case)? } else { Vec::new() };
    let stated = case_data::data(
        form,
        &case,
        Beside { catalogue, application: &application, batch: &batch, original },
    );
    let blank_digest = blank.as_ref().map(|blank| blank.digest(&stated, &application.answers));
    let known = match blank_digest {
        _ if !message.once || form == Form::Refund => None,
        Some(digest) => case.prints().rfind(|print| print.sheet.applicants == digest),
        None => call.current_print(&case, form, &stated).await?,
    };
    let (mut read_failure, mut once) = (None, message.once);
    if let Some(known) = known {
        match call.sheet(known.sheet.file.id).await {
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
    let data = data::Case {
        status_address: call.form_renderer.status_address(),
        printed: sheets::act(&world.directory, office, &stamp),
        note: message.note.trim().to_owned(),
        ..stated.clone()
    };
    if let Some(event) = confirmed_by(form, &data.note) {
        case.expect_happened(event).map_err(Failure::Refused)?;
    }
    case_data::expect_stated(form, &data, has_numbers).map_err(Failure::Refused)?;
    let (rendered, digest) = match blank {
        Some(blank) => {
            let (rendered, pdf) = call.print_blank(office, blank, (&data, &application.answers)).await?;
            shows.push(pdf);
            (rendered, blank_digest)
        }
        None => {
            let (number, service) = (data.number.clone(), &case.head().service);
            let rendered = call.render_form(form, service, data).await?;
            let digest = call.digest(form, service, (rendered.version, rendered.of_service), stated).await?;
            (Rendered { html: pages::numbered(&rendered.html, &number), ..rendered }, digest)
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
        // A template that needs the act of printing has no digest, and its sheet is never reused.
        applicants: digest.unwrap_or_else(|| sha256(rendered.html.as_bytes())),
        file,
        shows,
        kopecks: if form == Form::Refund && call.platform.level() >= level::LEDGERS {
            balance.refundable
        } else {
            0
        },
        is_comparable: digest.is_some() && level::allows(call.platform.level(), level::TASKS),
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
    let mut current = BTreeMap::new();
    for form in [Form::Fee, Form::Receipt] {
        current.insert(form.code(), call.current_digest(&case.value, form).await?);
    }
    let shown = |print: &Print| {
        let differs = current
            .get(print.sheet.form.as_str())
            .is_some_and(|digest| *digest != Some(print.sheet.applicants));
        v1::CasePrint {
            outdated: differs && print.sheet.is_comparable || case.value.is_print_outdated(print),
            discardable: !print.signed.is_empty() && case.value.can_discard_signed(print),
            ..convert::print(print)
        }
    };
    let prints = case.value.prints().map(shown).collect();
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
    let command = match &message.discard_reason {
        Some(_) if call.platform.office().is_some() => return Err(Failure::Refused(refuse(LINE_NEEDED))),
        Some(reason) => {
            ledger::Command::DiscardSigned { print: message.print, reason: okno_domain::typed::line(reason) }
                .into()
        }
        None => {
            let scan = Box::new(call.resolve_file(&named.id, &named.name).await?);
            Command::AttachSigned { print: message.print, scan }
        }
    };
    let (print, meta) = call.print_command(target, command).await?;
    Ok(v1::AttachSignedSheetResponse { meta, print: Some(convert::print(&print)) })
}
