//! Handlers of `okno.v1.BlankService`, which manages official blanks (`docs/administrator/blanks.md`).
//!
//! - `layout`: the stored places. `sources`: the values that can be placed.
//! - `overlay`: what is printed where. `print`: printing a case. `okno_scans` draws the values.

mod layout;
mod overlay;
pub(crate) mod print;
mod sources;

use self::layout::{Layout, PLACES_MAX, Place};
use crate::{
    backend::Backend,
    blobs::scan_failure,
    call::{Call, NodeCall, NodeRead, NodeWrite},
    failure::{Failure, Result},
    features::forms::{application::Application, convert::version, sheets},
    rpc::Routes,
    wire::{file_id, file_ref, required},
};
use bytes::Bytes;
use okno_domain::{
    catalogue::Service,
    exchange::Content,
    file::{FileRef, plain_name},
    form::{self, BLANK, Command, Version, form_ref},
    level,
    refusal::{FORM_UNKNOWN, SERVICE_UNKNOWN, refuse},
};
use okno_proto::v1;
use okno_scans::{Size, blank::Inspected};
use std::sync::Arc;

/// The maximum size of a piece that an office server fetches.
const PIECE_BYTES_MAX: u64 = 512 * 1024;
/// The maximum number of pictures in a preview, which bounds the size of the response.
const PICTURES_MAX: u32 = 25;

/// An uploaded PDF that can serve as a blank.
struct Uploaded {
    file: FileRef,
    pdf: Bytes,
    inspected: Inspected,
}

impl Backend {
    /// Returns the versions of a service's blank, or `None` if it never had one.
    pub(crate) fn blank_entity(&self, service: &str) -> Result<Option<form::Form>> {
        let found =
            self.query.snapshot().and_then(|view| view.entity::<form::Form>(&form_ref(BLANK, service).id));
        Ok(found.map_err(|error| self.storage_failure(error))?.map(|found| found.value))
    }

    /// Returns a version's layout. An office server has only that of the latest version.
    fn blank_layout(&self, version: &Version) -> Result<Option<Layout>> {
        let layout = self.form_text(version)?.map(|json| serde_json::from_str(&json)).transpose();
        layout.map_err(|error| Failure::Internal {
            detail: format!("a blank's places cannot be read: {error}"),
        })
    }

    async fn uploaded_blank(self: &Arc<Self>, id: &str, name: &str) -> Result<Uploaded> {
        let id = file_id("file", id)?;
        let file = FileRef { name: plain_name(name), ..self.blank_file(id)?.file };
        let (pdf, worker) = (self.blank_bytes(id, 0, 0).await?, self.files.worker.clone());
        let own = pdf.clone();
        let inspected =
            self.files.blocking(move || worker.inspect_blank(&own[..])).await?.map_err(scan_failure)?;
        Ok(Uploaded { file, pdf, inspected })
    }

    /// Validates the blank of a request against its file and a service's values.
    async fn checked_blank(
        self: &Arc<Self>,
        blank: Option<v1::Blank>,
        service: &Service,
        form: &okno_application::Form,
    ) -> Result<(Uploaded, Layout)> {
        let v1::Blank { file, places, .. } = blank.unwrap_or_default();
        let file = file.unwrap_or_default();
        let uploaded = self.uploaded_blank(&file.id, &file.name).await?;
        let layout =
            Layout::checked(&uploaded.inspected.pages, places, &sources::list(form, &service.details.roles))?;
        Ok((uploaded, layout))
    }
}

impl Call {
    /// Checks the caller and the feature level, and returns the latest edition of a service.
    async fn edited_service(&self, code: &str) -> Result<Service> {
        self.expect_service_editor()?;
        self.require_level(level::SERVICES).await?;
        required("service", code.trim())?;
        let (code, world) = (self.resolve_service(code)?, self.query.world());
        let latest = world.catalogue.service(&code).cloned();
        latest.ok_or_else(|| Failure::Refused(refuse(SERVICE_UNKNOWN).with("service", code)))
    }
}

/// Registers the handlers of `okno.v1.BlankService`.
pub fn routes(routes: &mut Routes) {
    routes.online().unary(inspect).write(put).write(remove).unary(get).unary(preview).unary(get_content);
}

async fn inspect(call: NodeCall, message: v1::InspectBlankRequest) -> Result<v1::InspectBlankResponse> {
    call.read_barrier(None).await?;
    call.expect_service_editor()?;
    let Uploaded { file, inspected, .. } = call.uploaded_blank(&message.file, "").await?;
    if inspected.fields.len() > PLACES_MAX {
        return Err(Failure::field(
            "file",
            "в файле больше 400 полей: напечатайте его в обычный PDF и расставьте поля сами",
            "the file has more than 400 fields: print it to a plain PDF and place the values yourself",
        ));
    }
    let places = inspected.fields.into_iter().map(|(title, area)| Place::of_field(title, &area)).collect();
    Ok(v1::InspectBlankResponse {
        blank: Some(Layout::new(&inspected.pages, places).to_proto(file_ref(&file))),
    })
}

async fn put(call: NodeWrite, message: v1::PutBlankRequest) -> Result<v1::PutBlankResponse> {
    call.read_barrier(None).await?;
    let service = call.edited_service(&message.service).await?;
    let form = call.service_form(&service)?;
    let (uploaded, layout) = call.checked_blank(message.blank, &service, &form).await?;
    if layout.places.iter().all(|place| place.source.is_empty()) {
        return Err(Failure::field(
            "blank.places",
            "выберите значение хотя бы для одного поля",
            "expected at least one place with a source",
        ));
    }
    let json =
        serde_json::to_vec(&layout).map_err(|error| Failure::Internal { detail: error.to_string() })?;
    let (file, note, seen) = (Box::new(uploaded.file), message.note, message.seen);
    let command = Command::PutBlank { places: Content(json), file, note, seen };
    let (version, meta) = call.form_command((BLANK, service.code), command).await?;
    Ok(v1::PutBlankResponse { meta, version })
}

async fn remove(call: NodeWrite, message: v1::RemoveBlankRequest) -> Result<v1::RemoveBlankResponse> {
    call.read_barrier(None).await?;
    let code = call.edited_service(&message.service).await?.code;
    let (version, meta) = call.form_command((BLANK, code), Command::RemoveBlank).await?;
    Ok(v1::RemoveBlankResponse { meta, version })
}

async fn get(call: NodeRead, message: v1::GetBlankRequest) -> Result<v1::GetBlankResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let service = call.edited_service(&message.service).await?;
    let (meta, entity) = (call.read_meta(), call.blank_entity(&service.code)?);
    let versions = entity.as_ref().map_or(&[][..], form::Form::versions);
    let wanted = match message.version {
        None => versions.last(),
        Some(number) => Some(versions.iter().find(|version| version.number == number).ok_or_else(|| {
            Failure::Refused(refuse(FORM_UNKNOWN).with("version", format!("1 to {}", versions.len())))
        })?),
    };
    let layout = wanted.map(|version| call.blank_layout(version)).transpose()?.flatten();
    let file = wanted.and_then(|version| version.file.as_ref());
    Ok(v1::GetBlankResponse {
        meta,
        blank: layout.zip(file).map(|(layout, file)| layout.to_proto(file_ref(file))),
        versions: versions.iter().map(version).collect(),
        sources: sources::list(&call.service_form(&service)?, &service.details.roles),
    })
}

async fn preview(call: NodeCall, message: v1::PreviewBlankRequest) -> Result<v1::PreviewBlankResponse> {
    call.read_barrier(None).await?;
    let service = call.edited_service(&message.service).await?;
    let form = call.service_form(&service)?;
    let (uploaded, layout) = call.checked_blank(message.blank, &service, &form).await?;
    let application = Application { answers: okno_application::example(&form), form };
    let roles = service.details.roles.iter().map(|role| (role.code.clone(), role.name.ru.clone())).collect();
    let case = application.example(sheets::edition(&call.query.world().catalogue, &service), roles);
    let filled =
        call.fill_blank(uploaded.pdf, overlay::overlay(&layout.places, &case, &application.answers)).await?;
    if !message.pictures {
        return Ok(v1::PreviewBlankResponse { pdf: filled.pdf.into(), pictures: Vec::new() });
    }
    let (worker, pages) = (call.files.worker.clone(), PICTURES_MAX.min(filled.pages.len() as u32));
    let draw = move || {
        let picture = |page| worker.draw(&filled.pdf[..], page, 0, Size::Full).map(Bytes::from);
        (1..=pages).map(picture).collect::<Result<Vec<_>, _>>()
    };
    let pictures = call.files.blocking(draw).await?.map_err(scan_failure)?;
    Ok(v1::PreviewBlankResponse { pdf: Bytes::new(), pictures })
}

async fn get_content(
    call: NodeCall,
    message: v1::GetBlankContentRequest,
) -> Result<v1::GetBlankContentResponse> {
    let (id, length) = (file_id("file", &message.file)?, message.length.clamp(1, PIECE_BYTES_MAX));
    Ok(v1::GetBlankContentResponse { data: call.blank_bytes(id, message.offset, length).await? })
}
