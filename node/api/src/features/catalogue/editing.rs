//! The handlers that load, publish and export services.

use super::{convert, definition::publication_from, unknown_edition, unknown_service};
use crate::{
    backend::unexpected_reply,
    call::{Call, NodeRead, NodeWrite, ReadCall, WriteCall},
    failure::{Failure, Language, Result},
    features::queue::bookings::BookingScope,
    preview::preview,
    wire::required,
};
use okno_domain::{
    catalogue::{
        CalendarReview, Catalogue, Command, ENTITY_ID, Load, Reply, SourceFile, check, files, region_day,
    },
    entity::{EntityRef, Kind, Refusal},
    level,
    refusal::{CATALOGUE_EMPTY_LOAD, refuse},
    typed,
};
use okno_proto::v1;
use okno_runtime::world::World;
use prost::Message;
use std::{sync::Arc, time::Instant};

/// The number of warnings in the reply to a load.
const WARNINGS_MAX: usize = 20;

/// The number of cases that are examined between two looks at the clock.
const CASES_PAGE: usize = 200;

/// The maximum size of the definitions in one request. It leaves room for the rest of a commit.
const PUBLICATION_BYTES_MAX: usize = 192 * 1024;

/// The outcome of a load or a publication.
struct Loaded {
    meta: Option<v1::WriteMeta>,
    version: u64,
    changed: u32,
    unchanged: u32,
}

async fn submit(call: &WriteCall, command: Command) -> Result<Loaded> {
    let target = EntityRef { kind: Kind::Catalogue, id: ENTITY_ID.to_owned() };
    match call.command_to::<Catalogue>(target, command).await {
        Ok((Reply::Loaded { version, changed, unchanged }, meta)) => {
            Ok(Loaded { meta, version, changed, unchanged })
        }
        Ok((Reply::Nothing, _)) => Err(unexpected_reply()),
        Err(Failure::Refused(refusal)) if refusal.reason == "COMMIT_TOO_LARGE" => {
            Err(Failure::Refused(Refusal {
                text_ru: "Каталог не изменён: за один раз записывается до 256 КБ. Загрузите услуги по частям"
                    .into(),
                text_en:
                    "The catalogue is unchanged: one load writes at most 256 KiB. Load the services in parts"
                        .into(),
                ..refusal
            }))
        }
        Err(failure) => Err(failure),
    }
}

/// Reads the files of a load, and runs the checks that a load and its dry run share.
async fn review(call: &Call, files: Vec<v1::CatalogueFile>) -> Result<(Load, CalendarReview)> {
    let sources: Vec<SourceFile> =
        files.into_iter().map(|file| SourceFile::new(file.path, file.text)).collect();
    // The files may refer to existing records, such as an authority loaded earlier. The leader validates the
    // load again when it decides.
    let world = call.query.world();
    let load = files::read(&sources, &world.catalogue)
        .map_err(|problems| Failure::Refused(check::refusal(&problems)))?;
    call.require_level(load.level()).await?;
    let today = region_day(&world.directory, call.wall_ms());
    let review =
        world.catalogue.review_calendars(&load, &world.directory, today).map_err(Failure::Refused)?;
    Ok((load, review))
}

pub(super) async fn check_catalogue(
    call: NodeRead,
    message: v1::CheckCatalogueRequest,
) -> Result<v1::CheckCatalogueResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.expect_service_editor()?;
    let (load, CalendarReview { after, risks, warnings }) = review(&call, message.files).await?;
    let (world, this) = (call.query.world(), EntityRef { kind: Kind::Catalogue, id: ENTITY_ID.to_owned() });
    preview::<Catalogue>(&call, (&this, &world.catalogue), &Command::Load(load))?;
    let texts = |all: Vec<(String, String)>| {
        all.into_iter()
            .map(|(ru, en)| if call.context.language == Language::English { en } else { ru })
            .collect()
    };
    let mut response = v1::CheckCatalogueResponse {
        meta: call.read_meta(),
        risks: texts(risks),
        warnings: texts(warnings),
        ..Default::default()
    };
    let Some(after) = after else { return Ok(response) };
    let (world, mut cursor) = (World { catalogue: Arc::new(after), ..World::clone(&world) }, None);
    let until = Instant::now() + call.context.deadline.saturating_duration_since(Instant::now()) * 3 / 4;
    loop {
        let (moved, next) =
            call.blocking_read(|| call.query.snapshot()?.moved_cases(&world, cursor.as_ref(), CASES_PAGE))?;
        (response.deadlines_moved, response.partly_counted) =
            (response.deadlines_moved + moved.len() as u32, next.is_some());
        if next.is_none() || Instant::now() > until {
            return Ok(response);
        }
        cursor = next;
        tokio::task::yield_now().await;
    }
}

pub(super) async fn load_catalogue(
    call: NodeWrite,
    message: v1::LoadCatalogueRequest,
) -> Result<v1::LoadCatalogueResponse> {
    let (load, review) = review(&call, message.files).await?;
    if !message.confirm && !call.earlier.unconfirmed_calendars {
        review.expect_no_risk().map_err(Failure::Refused)?;
    }
    let Loaded { meta, version, changed, unchanged } = submit(&call, Command::Load(load)).await?;
    let hindered_bookings = call.hindered_after(meta.as_ref(), BookingScope::AllOffices).await;
    let (world, language) = (call.query.world(), call.context.language);
    let barred = world.catalogue.barred_requests().into_iter().take(WARNINGS_MAX).map(|(service, kind)| {
        let what = language.t(
            "требует запроса, которого нет в соглашении с ведомством",
            "requires a request that its authority's agreement does not allow",
        );
        format!("{} {what}: {kind}", service.code)
    });
    Ok(v1::LoadCatalogueResponse {
        meta,
        version,
        changed,
        unchanged,
        hindered_bookings,
        warnings: barred.collect(),
    })
}

pub(super) async fn publish_services(
    call: NodeWrite,
    message: v1::PublishServicesRequest,
) -> Result<v1::PublishServicesResponse> {
    if message.services.iter().map(Message::encoded_len).sum::<usize>() > PUBLICATION_BYTES_MAX {
        let limit = PUBLICATION_BYTES_MAX / 1024;
        return Err(Failure::field(
            "services",
            &format!("за один раз публикуется до {limit} КБ: опубликуйте услуги по частям"),
            &format!("expected at most {limit} KiB; publish the services in parts"),
        ));
    }
    if message.services.is_empty() {
        return Err(Failure::Refused(refuse(CATALOGUE_EMPTY_LOAD)));
    }
    // A parent, an office or the caller's role may have been written through another node a moment ago.
    call.read_barrier(None).await?;
    call.expect_service_editor()?;
    call.require_level(level::SERVICES).await?;
    let (world, now_ms) = (call.query.world(), call.wall_ms());
    let today = region_day(&world.directory, now_ms);
    let (publication, mut problems) = publication_from(&message.services, &world.catalogue, today);
    let review = world.catalogue.review(&publication, &world.directory, now_ms);
    problems.extend(review.problems);
    let (services, authorities) = (publication.load.services.len(), publication.load.authorities.len());
    let (meta, changed) = if !problems.is_empty() {
        (None, review.changed)
    } else if message.dry_run {
        world.catalogue.expect(&publication, today).map_err(Failure::Refused)?;
        (None, review.changed)
    } else {
        // Only the leader checks what the author has seen, so that a retry gets the reply of its first attempt.
        let loaded = submit(&call, Command::Publish(publication)).await?;
        // The reply also counts the authorities that were added.
        let changed = (loaded.changed as usize).saturating_sub(authorities).min(services);
        (loaded.meta.filter(|_| loaded.changed > 0), changed)
    };
    let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
    Ok(v1::PublishServicesResponse {
        meta,
        problems: problems.into_iter().map(convert::problem).collect(),
        changed: count(changed),
        unchanged: count(services - changed),
    })
}

pub(super) async fn export_service(
    call: ReadCall,
    message: v1::ExportServiceRequest,
) -> Result<v1::ExportServiceResponse> {
    let code = typed::code(required("code", &message.code)?);
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, catalogue) = call.catalogue_with_meta();
    call.expect_service_editor()?;
    let latest = catalogue.service(&code).ok_or_else(|| unknown_service(&catalogue, &code))?;
    let mut service = match message.edition {
        Some(edition) => catalogue.edition(&code, edition).ok_or_else(unknown_edition)?.clone(),
        None => latest.clone(),
    };
    // A file with a past date could not be loaded after a later edition, or in another region.
    let today = call.catalogue_day();
    service.details.in_force_from = service.details.in_force_from.filter(|from| *from > today);
    let form = call.service_form(&service)?;
    let text = super::convert::export(&service, &catalogue, &form)?;
    let file = v1::CatalogueFile { path: format!("services/{}.toml", service.code), text };
    Ok(v1::ExportServiceResponse { meta, file: Some(file) })
}
