//! Public data (R-I15, `docs/administrator/publication.md`): offices, services and monthly statistics, as
//! HTML pages and as JSON.
//!
//! `cache` caches the cluster's responses, `limit` is the rate limiter, and `pages` and `data` render the two
//! formats.
//!
//! A response depends only on its URL: no cookie is read or set, and the language is a query parameter. Any
//! intermediate cache may therefore store it.

mod cache;
mod data;
mod limit;
mod pages;

use crate::{
    error::{PageError, PageResult},
    server::{App, Remote},
    ui::{Language, time},
};
use axum::{
    Extension, Router,
    extract::{ConnectInfo, FromRequestParts, Path, Query},
    response::{IntoResponse, Response},
    routing::get,
};
use cache::{Cache, Part};
use http::{HeaderValue, StatusCode, header, request::Parts};
use jiff::{ToSpan, civil::Date};
use limit::RateLimiter;
use okno_client::v1::GetPublicationResponse;
use serde::Deserialize;
use std::{sync::Arc, time::Instant};

/// The number of months for which statistics are published, including the current one.
const MONTHS: i32 = 24;
/// Kamchatka's UTC offset, in minutes. A month becomes available once it has begun anywhere in the country.
const EARLIEST_CLOCK: i32 = 12 * 60;
/// Kaliningrad's UTC offset, in minutes. The default month is the latest one that has begun everywhere in the
/// country.
const LATEST_CLOCK: i32 = 2 * 60;
const HTML: &str = "text/html; charset=utf-8";
const JSON: &str = "application/json; charset=utf-8";

#[derive(Default)]
struct Shared {
    cache: Cache,
    limit: RateLimiter,
}

pub fn routes() -> Router<Arc<App>> {
    Router::new()
        .route("/public", get(offices))
        .route("/public/services", get(services))
        .route("/public/services/{code}", get(service))
        .route("/public/figures", get(statistics))
        .route("/public/data/{name}", get(file))
        .layer(Extension(Arc::<Shared>::default()))
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct PublicQuery {
    lang: String,
    month: String,
}

/// An extractor for a public request that has passed the rate limit.
struct PublicRequest {
    app: Arc<App>,
    shared: Arc<Shared>,
    l: Language,
    month: String,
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
            month: query.month,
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
        if self.month.is_empty() {
            return Ok(time::today(LATEST_CLOCK).first_of_month());
        }
        let message = self.l.t(
            "Показатели публикуются за последние 24 месяца; месяц пишется как 2026-12",
            "Numbers are published for the last 24 months; a month is written as 2026-12",
        );
        let unknown = || PageError { status: StatusCode::NOT_FOUND, ..PageError::new(self.l, message) };
        months().find(|month| month_name(*month) == self.month).ok_or_else(unknown)
    }

    /// Responds with a cached rendering of `part`, calling `write` to create it if needed. `name`
    /// distinguishes this rendering from others of the same part. If `write` returns `None`, the response is
    /// a 404 and nothing is cached.
    async fn answer(
        &self,
        part: Part,
        (name, kind): (&str, &'static str),
        write: impl FnOnce(&GetPublicationResponse) -> Option<String>,
    ) -> PageResult {
        let edition = self.shared.cache.edition(&self.app.client, part).await;
        let message =
            self.l.t("Сведения сейчас недоступны, попробуйте позже", "Not available now: try again later");
        let unavailable =
            || PageError { status: StatusCode::SERVICE_UNAVAILABLE, ..PageError::new(self.l, message) };
        let edition = edition.ok_or_else(unavailable)?;
        let rendering = edition.rendering(format!("{name} {}", self.l.tag()), write);
        let rendering = rendering.ok_or_else(|| PageError::not_found(self.l))?;
        // The ETag is weak because the same content is sent both compressed and uncompressed.
        let headers = [
            (header::ETAG, format!("W/{}", rendering.tag)),
            (header::CACHE_CONTROL, format!("public, max-age={}", edition.fresh_for().as_secs())),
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
        if kind == JSON {
            // Allow scripts on other sites to read the JSON, since it is public.
            response.headers_mut().insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*"));
        }
        Ok(response)
    }
}

async fn offices(reader: PublicRequest) -> PageResult {
    let page = |all: &GetPublicationResponse| Some(pages::offices(reader.l, &all.offices).into_string());
    reader.answer(Part::Offices, ("page", HTML), page).await
}

async fn services(reader: PublicRequest) -> PageResult {
    let page = |all: &GetPublicationResponse| Some(pages::services(reader.l, &all.services).into_string());
    reader.answer(Part::Services, ("page", HTML), page).await
}

async fn service(reader: PublicRequest, Path(code): Path<String>) -> PageResult {
    let page = |all: &GetPublicationResponse| {
        let service = all.services.iter().find(|service| service.code == code)?;
        Some(pages::service(reader.l, service).into_string())
    };
    reader.answer(Part::Services, (&format!("page/{code}"), HTML), page).await
}

async fn statistics(reader: PublicRequest) -> PageResult {
    let month = reader.month()?;
    let page =
        |all: &GetPublicationResponse| Some(pages::statistics(reader.l, month, &all.figures).into_string());
    reader.answer(Part::Statistics(month), ("page", HTML), page).await
}

async fn file(reader: PublicRequest, Path(name): Path<String>) -> PageResult {
    let part = match name.as_str() {
        "offices.json" => Part::Offices,
        "services.json" => Part::Services,
        "figures.json" => Part::Statistics(reader.month()?),
        _ => return Err(PageError::not_found(reader.l)),
    };
    reader.answer(part, ("data", JSON), |all| Some(data::of(part, all).to_string())).await
}
