//! The editor of a service's official blank (`docs/administrator/blanks.md`).
//!
//! - This module: the routes and the editor's actions.
//! - `place`: the fields of one place. `view`: the page.
//!
//! The unsaved blank travels in a hidden field, so any node can serve the next request. The script
//! (`assets/blanks.js`) only fills in a place's numbers from the mouse.

mod place;
mod view;

use self::{place::PlaceFields, view::View};
use super::files::{self, UploadForm};
use crate::prelude::*;
use axum::body::Bytes;
use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD};
use okno_client::CallOptions;
use prost::Message;
use std::time::Duration;

/// The deadline of a preview. It is long because pages are rendered at low priority.
const PREVIEW_TIMEOUT: Duration = Duration::from_secs(60);

pub fn routes() -> Pages {
    Pages::new()
        .route("/services/{code}/blank", EDITORS, get_post(show, change))
        .route("/services/{code}/blank/remove", EDITORS, post(remove))
        .route("/files/blanks/{code}", EDITORS, files::upload_route(upload))
}

/// Returns the path of a service's editor. The code is encoded, because it comes from the request.
fn path(code: &str) -> String {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._".contains(&byte);
    let encoded = |byte: u8| if plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") };
    format!("/services/{}/blank", code.bytes().map(encoded).collect::<String>())
}

fn encode(blank: &v1::Blank) -> String {
    URL_SAFE_NO_PAD.encode(blank.encode_to_vec())
}

fn decode(text: &str) -> Option<v1::Blank> {
    v1::Blank::decode(&URL_SAFE_NO_PAD.decode(text).ok()?[..]).ok()
}

/// Loads the service and one version of its blank, as a page that shows the blank's first page.
async fn load(editor: &SignedIn, code: String, version: Option<u32>) -> PageResult<View> {
    let stored = editor.call(v1::GetBlankRequest { read: None, service: code.clone(), version }).await?;
    // A service whose first edition is not in force yet may be unknown here. It is then shown by its code.
    let service = editor.call(v1::GetServiceRequest { code: code.clone(), ..Default::default() }).await;
    let name =
        service.ok().and_then(|found| found.service?.name).map_or_else(|| code.clone(), |name| name.ru);
    Ok(View {
        seen: stored.versions.last().map_or(0, |last| last.number),
        blank: stored.blank,
        versions: stored.versions,
        sources: stored.sources,
        code,
        name,
        page: 1,
        offset: super::names::region_offset(&editor.visit).await?,
        ..View::default()
    })
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct ShowQuery {
    /// The version to start from instead of the latest.
    version: Option<u32>,
    /// The id and the name of a newly uploaded file.
    file: String,
    name: String,
    /// If it is non-empty, the new file gets the places of the saved blank.
    keep: String,
    saved: bool,
}

async fn show(
    editor: SignedIn,
    Path(code): Path<String>,
    Query(query): Query<ShowQuery>,
) -> PageResult<Html> {
    let mut view = load(&editor, code, query.version).await?;
    view.saved = query.saved;
    view.changed = !query.file.is_empty() || query.version.is_some_and(|version| version != view.seen);
    if !query.file.is_empty() {
        let mut blank =
            editor.call(v1::InspectBlankRequest { file: query.file }).await?.blank.unwrap_or_default();
        blank.file.get_or_insert_default().name = query.name;
        if let Some(saved) = view.blank.take().filter(|_| !query.keep.is_empty()) {
            blank.places = saved.places;
        }
        view.blank = Some(blank);
    }
    Ok(view.render(&editor))
}

async fn upload(Path(code): Path<String>, form: UploadForm) -> PageResult {
    let (signed, l) = (&form.signed, form.signed.l);
    let file = form.files("pdf").pop();
    let file = file.ok_or_else(|| PageError::new(l, l.t("Выберите файл PDF", "Choose a PDF file")))?;
    // Check the file now, so that a refusal appears beside the form.
    signed.call(v1::InspectBlankRequest { file: file.id.clone() }).await?;
    let params = [("file", file.id.as_str()), ("name", file.name.as_str()), ("keep", form.text("keep"))];
    Ok(Redirect::to(&url_with(&path(&code), &params)).into_response())
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct EditorForm {
    request: String,
    /// The button: `apply`, `delete`, `preview`, `save`, `edit:<index>` or `page:<number>`.
    act: String,
    /// The encoded blank, without the changes in `place`.
    blank: String,
    seen: String,
    /// The index of the place in `place`, or empty for a new one.
    current: String,
    shown: String,
    note: String,
    #[serde(flatten)]
    place: PlaceFields,
}

async fn preview(editor: &SignedIn, service: String, blank: v1::Blank) -> PageResult<Vec<Bytes>> {
    let request = v1::PreviewBlankRequest { service, blank: Some(blank), pictures: true };
    let options = CallOptions { deadline: Some(PREVIEW_TIMEOUT), ..CallOptions::default() };
    let answer = editor.client.call_with(request, options).await;
    Ok(answer.map_err(|error| PageError::of(editor.l, &error))?.response.pictures)
}

async fn change(editor: SignedIn, Path(code): Path<String>, Form(form): Form<EditorForm>) -> PageResult {
    let l = editor.l;
    let mut view = load(&editor, code.clone(), None).await?;
    let mut blank = decode(&form.blank)
        .ok_or_else(|| PageError::new(l, l.t("Форма пришла не целиком", "The form came in part")))?;
    let current = form.current.parse().ok().filter(|index: &usize| *index < blank.places.len());
    view.page = form.shown.parse().unwrap_or(1);

    // Every button but `delete` also applies the open place, so that nothing typed is lost.
    match current {
        Some(index) if form.act == "delete" => drop(blank.places.remove(index)),
        Some(index) => {
            blank.places[index] = form.place.read(l, &view.sources, blank.places[index].clone())?
        }
        None if form.place.is_empty() && form.act != "apply" => {}
        None => blank.places.push(form.place.read(l, &view.sources, v1::BlankPlace::default())?),
    }
    let seen = form.seen.parse().unwrap_or_default();
    match form.act.split_once(':').unwrap_or((&form.act, "")) {
        ("save", _) => {
            let (meta, service) = (forms::meta(&form.request, 0), code.clone());
            editor
                .call(v1::PutBlankRequest {
                    meta,
                    service,
                    blank: Some(blank),
                    note: form.note,
                    seen: Some(seen),
                })
                .await?;
            return Ok(Redirect::to(&url_with(&path(&code), &[("saved", "true")])).into_response());
        }
        ("preview", _) => view.pictures = preview(&editor, code, blank.clone()).await?,
        ("page", number) => view.page = number.parse().unwrap_or(1),
        ("edit", index) => {
            view.current = index.parse().ok();
            view.page =
                view.current.and_then(|index| blank.places.get(index)).map_or(view.page, |place| place.page);
        }
        _ => {}
    }
    let changed = view.blank.as_ref() != Some(&blank);
    Ok(View { blank: Some(blank), changed, seen, note: form.note, ..view }.render(&editor).into_response())
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct RemoveForm {
    request: String,
}

async fn remove(editor: SignedIn, Path(code): Path<String>, Form(form): Form<RemoveForm>) -> PageResult {
    editor
        .call(v1::RemoveBlankRequest { meta: forms::meta(&form.request, 0), service: code.clone() })
        .await?;
    Ok(page::saved(&path(&code)).into_response())
}
