//! Moving in from another system: upload a table, read the report of its check, and confirm.

mod jobs;
pub(super) mod mapping;
mod view;

use crate::prelude::*;
use axum::{
    Extension,
    extract::{DefaultBodyLimit, Multipart},
};
use http::header;
use jobs::{Jobs, Progress, Upload, blocking};
use okno_import::{
    MAPPING_BYTES_MAX, Mapping, Message, Mode, Remote, UPLOAD_BYTES_MAX,
    migration::{self, Export, FileFormat, Known, Table},
};
use std::sync::Arc;

pub fn routes() -> Pages {
    // The other fields and the multipart framing need a little room.
    let large = DefaultBodyLimit::max(UPLOAD_BYTES_MAX + MAPPING_BYTES_MAX);
    Pages::new()
        .route("/migration", ADMINS, get_post(start, check).layer(large))
        .route("/migration/templates/{table}", ADMINS, get(template))
        .route("/migration/exports/{table}", ADMINS, get(export))
        .route("/migration/jobs/{id}", ADMINS, get_post(show, confirm))
        .route("/migration/jobs/{id}/mapping", ADMINS, get_post(saved_mapping, remap))
        .route("/migration/jobs/{id}/progress", ADMINS, get(progress))
        .route("/migration/jobs/{id}/report", ADMINS, get(report))
        .sharing(Arc::new(Jobs::new()))
}

fn job_path(id: &str) -> String {
    format!("/migration/jobs/{id}")
}

async fn start(signed: SignedIn) -> PageResult<Html> {
    Ok(view::start(&signed))
}

async fn check(
    signed: SignedIn,
    Extension(jobs): Extension<Arc<Jobs>>,
    mut form: Multipart,
) -> PageResult<Redirect> {
    let l = signed.l;
    let incomplete = |_| {
        let ru = "Файл не дошёл целиком. Если он больше 10 МБ, разделите его или перенесите командой oknoctl import";
        PageError::new(
            l,
            l.t(ru, "The file did not arrive whole. If it has over 10 MB, split it or use oknoctl import"),
        )
    };
    let (mut table, mut file, mut mapping, mut mode) = (None, None, Mapping::default(), Mode::Import);
    while let Some(part) = form.next_field().await.map_err(incomplete)? {
        if part.name() == Some("table") {
            table = Table::parse(&part.text().await.map_err(incomplete)?);
        } else if part.name() == Some("mode") {
            mode = mapping::mode_named(&part.text().await.map_err(incomplete)?).unwrap_or_default();
        } else if part.name() == Some("mapping") {
            let bytes = part.bytes().await.map_err(incomplete)?;
            if !bytes.is_empty() {
                mapping = blocking(l, move || Mapping::parse(&bytes)).await?;
            }
        } else if let Some(name) = part.file_name().filter(|name| !name.is_empty()).map(str::to_owned) {
            file = Some((name, part.bytes().await.map_err(incomplete)?));
        }
    }
    let missing = l.t("Выберите таблицу и файл", "Choose a table and a file");
    let (table, (name, bytes)) = table.zip(file).ok_or_else(|| PageError::new(l, missing))?;
    let id = forms::new_id();
    jobs.start(&signed, id.clone(), Upload { table, name, bytes, mapping, mode }, true).await?;
    Ok(Redirect::to(&job_path(&id)))
}

async fn saved_mapping(
    signed: SignedIn,
    Extension(jobs): Extension<Arc<Jobs>>,
    Path(id): Path<String>,
) -> PageResult {
    let job = jobs.find(&signed, &id)?;
    Ok(mapping::download(&job.reading(), &job.upload.mapping))
}

/// Checks the file again, with another mapping or for another purpose.
async fn remap(
    signed: SignedIn,
    Extension(jobs): Extension<Arc<Jobs>>,
    Path(id): Path<String>,
    posted: Posted,
) -> PageResult<Redirect> {
    let job = jobs.find(&signed, &id)?;
    let mapping = mapping::apply(&job.reading(), &job.upload.mapping, &posted);
    let upload = Upload { mapping, mode: mapping::mode(&posted).unwrap_or(job.upload.mode), ..job.upload };
    jobs.start(&signed, id.clone(), upload, true).await?;
    Ok(Redirect::to(&job_path(&id)))
}

async fn confirm(
    signed: SignedIn,
    Extension(jobs): Extension<Arc<Jobs>>,
    Path(id): Path<String>,
) -> PageResult<Redirect> {
    let job = jobs.find(&signed, &id)?;
    // A second click finds the import running or done, and only shows it.
    if let Progress::Finished(report) = job.progress()
        && (report.dry_run || report.stopped.is_some())
    {
        let dry_run = report.dry_run && report.stopped.is_some();
        jobs.start(&signed, id.clone(), job.upload, dry_run).await?;
    }
    Ok(Redirect::to(&job_path(&id)))
}

async fn show(
    signed: SignedIn,
    Extension(jobs): Extension<Arc<Jobs>>,
    Path(id): Path<String>,
) -> PageResult<Html> {
    Ok(view::job(&signed, &job_path(&id), &jobs.find(&signed, &id)?))
}

async fn progress(
    signed: SignedIn,
    Extension(jobs): Extension<Arc<Jobs>>,
    Path(id): Path<String>,
) -> PageResult<Html> {
    Ok(view::progress(signed.l, &jobs.find(&signed, &id)?.progress()))
}

async fn report(
    signed: SignedIn,
    Extension(jobs): Extension<Arc<Jobs>>,
    Path(id): Path<String>,
) -> PageResult {
    let l = signed.l;
    let Progress::Finished(report) = jobs.find(&signed, &id)?.progress() else {
        return Err(PageError::not_found(l));
    };
    workbook(l, "report", move || report.to_bytes(FileFormat::Xlsx, l == Language::English)).await
}

fn table_of(signed: &SignedIn, name: &str) -> PageResult<Table> {
    Table::parse(name).ok_or_else(|| PageError::not_found(signed.l))
}

async fn template(signed: SignedIn, Path(name): Path<String>) -> PageResult {
    let table = table_of(&signed, &name)?;
    workbook(signed.l, &format!("{name}-template"), move || {
        Export::template(table).to_bytes(FileFormat::Xlsx)
    })
    .await
}

async fn export(signed: SignedIn, Path(name): Path<String>) -> PageResult {
    let (table, l) = (table_of(&signed, &name)?, signed.l);
    let remote = Remote { client: &signed.client, endpoint: None };
    let known = Known::fetch(&remote).await.map_err(|error| PageError::of(l, &error))?;
    let export =
        migration::export(&remote, &known, table, None).await.map_err(|error| PageError::of(l, &error))?;
    workbook(l, &name, move || export.to_bytes(FileFormat::Xlsx)).await
}

async fn workbook(
    l: Language,
    name: &str,
    write: impl FnOnce() -> Result<Vec<u8>, Message> + Send + 'static,
) -> PageResult {
    let headers = [
        (
            header::CONTENT_TYPE,
            "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet".to_owned(),
        ),
        (header::CONTENT_DISPOSITION, format!("attachment; filename=\"{name}.xlsx\"")),
    ];
    Ok((headers, blocking(l, write).await?).into_response())
}
