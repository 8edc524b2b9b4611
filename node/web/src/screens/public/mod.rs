//! The public site (R-I15, R-I20, `docs/administrator/site.md`): services, offices and monthly statistics, as
//! HTML pages and as data files.
//!
//! `cache` caches the cluster's responses, and `limit` is the rate limiter. `pages`, `services` and `offices` render
//! the pages, `data` renders the files, and `geo` finds the nearest offices.
//!
//! The response to a GET depends only on its URL: no cookie is read or set, and the language is a query parameter.
//! Any intermediate cache may therefore store it.

mod cache;
mod data;
mod geo;
mod limit;
mod offices;
mod pages;
mod services;

use crate::{
    prelude::*,
    server::{App, Remote},
    service_search::{SITUATIONS, too_long},
};
use axum::extract::{ConnectInfo, FromRequestParts};
use cache::{Cache, Edition, Part, Rendering};
use http::{HeaderValue, StatusCode, header, request::Parts};
use jiff::{ToSpan, civil::Date};
use limit::RateLimiter;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// The number of months for which statistics are published, including the current one.
const MONTHS: i32 = 24;
/// Kamchatka's UTC offset, in minutes. A month becomes available once it has begun anywhere in the country.
const EARLIEST_CLOCK: i32 = 12 * 60;
/// Kaliningrad's UTC offset, in minutes. The default month is the latest one that has begun everywhere in the
/// country.
const LATEST_CLOCK: i32 = 2 * 60;
const HTML: &str = "text/html; charset=utf-8";
const JSON: &str = "application/json; charset=utf-8";
const GEOJSON: &str = "application/geo+json";

#[derive(Default)]
struct Shared {
    cache: Cache,
    limit: RateLimiter,
}

/// Returns the site's routes. `at_root` also serves the first page at `/`, as the public listener does.
pub fn routes(at_root: bool) -> Pages {
    let root = if at_root { Pages::new().route("/", ANYONE, get(home)) } else { Pages::new() };
    root.route("/public", ANYONE, get(home))
        .route("/public/", ANYONE, get(home))
        .route(offices::PATH, ANYONE, get_post(office_list, nearby))
        .route("/public/offices/{code}", ANYONE, get(office))
        .route(services::PATH, ANYONE, get(service_list))
        .route("/public/services/{code}", ANYONE, get(service))
        .route("/public/figures", ANYONE, get(statistics))
        .route("/public/data/{name}", ANYONE, get(file))
        .sharing(Arc::<Shared>::default())
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct PublicQuery {
    lang: String,
    month: String,
    q: String,
    situation: String,
    office: String,
    page: String,
}

/// An extractor for a public request that has passed the rate limit.
struct PublicRequest {
    app: Arc<App>,
    shared: Arc<Shared>,
    l: Language,
    query: PublicQuery,
    /// The value of the `If-None-Match` header.
    if_none_match: String,
}

impl FromRequestParts<Arc<App>> for PublicRequest {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, app: &Arc<App>) -> Result<Self, Response> {
        let shared = parts.extensions.get::<Arc<Shared>>().cloned();
        let shared = shared.ok_or_else(|| StatusCode::INTERNAL_SERVER_ERROR.into_response())?;
        if let Some(ConnectInfo(Remote(address))) = parts.extensions.get()
            && let Err(wait) = shared.limit.admit(address.ip(), Instant::now())
        {
            let seconds = (wait.as_secs() + 1).to_string();
            let text = format!(
                "Слишком много запросов, повторите через {seconds} с. / Too many requests: wait {seconds} s."
            );
            return Err(
                (StatusCode::TOO_MANY_REQUESTS, [(header::RETRY_AFTER, seconds)], text).into_response()
            );
        }
        let Query(query) =
            Query::<PublicQuery>::try_from_uri(&parts.uri).map_err(IntoResponse::into_response)?;
        let if_none_match = parts.headers.get(header::IF_NONE_MATCH).and_then(|value| value.to_str().ok());
        Ok(Self {
            app: app.clone(),
            shared,
            l: if query.lang == "en" { Language::English } else { Language::Russian },
            query,
            if_none_match: if_none_match.unwrap_or_default().to_owned(),
        })
    }
}

/// Returns the first day of each published month, newest first.
fn months() -> impl Iterator<Item = Date> {
    let newest = time::today(EARLIEST_CLOCK).first_of_month();
    (0..MONTHS).map(move |back| newest.saturating_sub(back.months()))
}

fn month_name(month: Date) -> String {
    month.strftime("%Y-%m").to_string()
}

impl PublicRequest {
    fn month(&self) -> PageResult<Date> {
        if self.query.month.is_empty() {
            return Ok(time::today(LATEST_CLOCK).first_of_month());
        }
        let message = self.l.t(
            "Показатели публикуются за последние 24 месяца; месяц пишется как 2026-12",
            "Numbers are published for the last 24 months; a month is written as 2026-12",
        );
        let unknown = || PageError { status: StatusCode::NOT_FOUND, ..PageError::new(self.l, message) };
        months().find(|month| month_name(*month) == self.query.month).ok_or_else(unknown)
    }

    async fn edition(&self, part: Part) -> PageResult<Arc<Edition>> {
        let message = self.l.t(
            "Сведения сейчас недоступны. Пожалуйста, попробуйте позже.",
            "Not available now: please try again later.",
        );
        let unavailable =
            || PageError { status: StatusCode::SERVICE_UNAVAILABLE, ..PageError::new(self.l, message) };
        self.shared.cache.edition(&self.app.client, part).await.ok_or_else(unavailable)
    }

    fn page(&self, page: Html, fresh_for: Duration) -> Response {
        self.answer(Rendering::of(page.into_string()), HTML, fresh_for)
    }

    /// Responds with a rendering that caches may keep for `fresh_for`.
    fn answer(&self, rendering: Rendering, kind: &'static str, fresh_for: Duration) -> Response {
        // The ETag is weak because the same content is sent both compressed and uncompressed.
        let headers = [
            (header::ETAG, format!("W/{}", rendering.tag)),
            (header::CACHE_CONTROL, format!("public, max-age={}", fresh_for.as_secs())),
        ];
        let known = self
            .if_none_match
            .split(',')
            .map(|tag| tag.trim().trim_start_matches("W/"))
            .any(|tag| tag == rendering.tag || tag == "*");
        let mut response = if known {
            (StatusCode::NOT_MODIFIED, headers).into_response()
        } else {
            (headers, [(header::CONTENT_TYPE, kind)], rendering.bytes).into_response()
        };
        if kind != HTML {
            // Allow scripts on other sites to read the data, since it is public.
            response.headers_mut().insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*"));
        }
        response
    }
}

async fn home(reader: PublicRequest) -> PageResult {
    let all = reader.edition(Part::Services).await?;
    let places = reader.edition(Part::Offices).await?;
    let page = pages::home(reader.l, all.catalogue(), &places.content.offices);
    Ok(reader.page(page, all.fresh_for().min(places.fresh_for())))
}

async fn office_list(reader: PublicRequest) -> PageResult {
    let places = reader.edition(Part::Offices).await?;
    Ok(reader.page(offices::list(reader.l, &places.content.offices, &reader.query.page), places.fresh_for()))
}

/// Where a visitor is. It is used for one response, and never stored or logged.
#[derive(Deserialize, Default)]
#[serde(default)]
struct Whereabouts {
    place: String,
    /// The latitude and longitude that the script has read from the phone.
    position: String,
}

async fn nearby(reader: PublicRequest, Form(asked): Form<Whereabouts>) -> PageResult<Html> {
    let (l, place) = (reader.l, asked.place.trim());
    if [place, asked.position.as_str()].iter().any(|text| text.chars().count() > offices::PLACE_CHARS_MAX) {
        let message =
            l.t("Пожалуйста, укажите только город или улицу.", "Please give only a town or a street.");
        return Err(PageError::new(l, message));
    }
    let places = reader.edition(Part::Offices).await?;
    let position = geo::Point::parse(&asked.position).or_else(|| geo::Point::parse(place));
    Ok(match position {
        None if place.is_empty() => offices::list(l, &places.content.offices, ""),
        _ => offices::nearby(l, &places.content.offices, place, position),
    })
}

async fn office(reader: PublicRequest, Path(code): Path<String>) -> PageResult {
    let places = reader.edition(Part::Offices).await?;
    let office = places.content.offices.iter().find(|office| office.code == code);
    let office = office.ok_or_else(|| PageError::not_found(reader.l))?;
    Ok(reader.page(offices::one(reader.l, office), places.fresh_for()))
}

/// Returns the offices if the request names one, so that other requests do not wait for them.
async fn offices_if_named(reader: &PublicRequest) -> PageResult<Option<Arc<Edition>>> {
    if reader.query.office.is_empty() { Ok(None) } else { reader.edition(Part::Offices).await.map(Some) }
}

async fn service_list(reader: PublicRequest) -> PageResult {
    let (l, asked) = (reader.l, &reader.query);
    if let Some(message) = too_long(l, &asked.q) {
        return Err(PageError::new(l, message));
    }
    let all = reader.edition(Part::Services).await?;
    let places = offices_if_named(&reader).await?;
    let filter = services::Filter {
        query: asked.q.trim(),
        situation: SITUATIONS.iter().find(|one| one.code == asked.situation),
        office: places.iter().flat_map(|all| &all.content.offices).find(|one| one.code == asked.office),
    };
    Ok(reader.page(services::list(l, all.catalogue(), filter, &asked.page), all.fresh_for()))
}

async fn service(
    reader: PublicRequest,
    Path(code): Path<String>,
    axum::extract::Query(asked): axum::extract::Query<Vec<(String, String)>>,
) -> PageResult {
    let all = reader.edition(Part::Services).await?;
    let places = offices_if_named(&reader).await?;
    let service = all.content.services.iter().find(|service| service.code == code);
    let service = service.ok_or_else(|| PageError::not_found(reader.l))?;
    let office =
        places.iter().flat_map(|all| &all.content.offices).find(|one| one.code == reader.query.office);
    let office = office.map_or("", |office| office.code.as_str());
    let chosen = Vec::from_iter(
        asked
            .into_iter()
            .filter(|(name, fact)| name == super::rules::FACT && !fact.is_empty())
            .map(|(_, fact)| fact),
    );
    Ok(reader.page(
        services::one(reader.l, &all.content.services, service, office, &chosen, &all.content.guides),
        all.fresh_for(),
    ))
}

async fn statistics(reader: PublicRequest) -> PageResult {
    let month = reader.month()?;
    let all = reader.edition(Part::Statistics(month)).await?;
    let page = pages::statistics(reader.l, month, &all.content.figures, &reader.query.page);
    Ok(reader.page(page, all.fresh_for()))
}

async fn file(reader: PublicRequest, Path(name): Path<String>) -> PageResult {
    let (part, kind) = match name.as_str() {
        "offices.json" => (Part::Offices, JSON),
        "offices.geojson" => (Part::Offices, GEOJSON),
        "services.json" => (Part::Services, JSON),
        "figures.json" => (Part::Statistics(reader.month()?), JSON),
        _ => return Err(PageError::not_found(reader.l)),
    };
    let edition = reader.edition(part).await?;
    let rendering = edition.file(&name, |all| {
        let value = if kind == GEOJSON { data::map(&all.offices) } else { data::of(part, all) };
        value.to_string()
    });
    Ok(reader.answer(rendering, kind, edition.fresh_for()))
}
