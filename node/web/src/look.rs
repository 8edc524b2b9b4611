//! What the layouts know about a request: the region's brand and the page's own address.
//!
//! A middleware holds these in a task-local value, so that error pages and screens render a layout without
//! passing them along. Nothing here depends on a cookie, so shared caches may store public pages. The reader's own
//! choices reach a page only through [`style`].

use crate::{
    brand::{Brand, Emblem},
    error::visitors_home,
    screens::sight::Sight,
    server::App,
    ui::Language,
};
use axum::{
    extract::{Request, State},
    middleware::Next,
    response::{IntoResponse, Response},
};
use http::{HeaderMap, Method, header};
use std::sync::Arc;

/// The address of the style sheet with the region's colours and the reader's choices.
pub const STYLE: &str = "/assets/look.css";
/// The maximum length of an address to which a page's switches return.
const ADDRESS_BYTES_MAX: usize = 2_048;

/// The brand with its emblem, which is read once when the server starts.
#[derive(Default)]
pub struct Identity {
    pub brand: Brand,
    pub emblem: Option<Emblem>,
}

impl Identity {
    /// Reads the emblem. The server's own checks have refused a wrong one, unless it has changed since.
    pub fn load(brand: Brand) -> Self {
        let emblem = brand.emblem.as_deref().and_then(|path| {
            Emblem::read(path).inspect_err(|error| tracing::warn!(%error, "pages have no emblem")).ok()
        });
        Self { brand, emblem }
    }
}

#[derive(Clone, Default)]
pub struct Look {
    pub identity: Arc<Identity>,
    /// The path and query that open this page again. After a form, it is the first page of that part of the site.
    pub address: String,
}

tokio::task_local! {
    static CURRENT: Look;
}

impl Look {
    /// Returns the look of the request in progress, or the default one outside a request.
    pub fn current() -> Self {
        CURRENT.try_with(Self::clone).unwrap_or_default()
    }

    /// Returns the region's name, or `None` if it has set none.
    pub fn own_name(&self, l: Language) -> Option<&str> {
        let brand = &self.identity.brand;
        let name =
            if l == Language::English && !brand.name_en.is_empty() { &brand.name_en } else { &brand.name };
        (!name.is_empty()).then_some(name.as_str())
    }

    /// Returns the name that visitors see.
    pub fn name(&self, l: Language) -> &str {
        self.own_name(l).unwrap_or(l.t("Многофункциональный центр", "Public service centre"))
    }

    /// Returns the address of the region's emblem, or of Okno's icon.
    pub fn emblem(&self) -> String {
        let own = self.identity.emblem.as_ref();
        own.map_or_else(crate::assets::icon, |emblem| format!("/assets/{}", emblem.name))
    }
}

/// Middleware that makes the request's [`Look`] current.
pub async fn attach(State(app): State<Arc<App>>, request: Request, next: Next) -> Response {
    let own = request.uri().path_and_query().map(|both| both.as_str());
    let own = own.filter(|own| request.method() != Method::POST && own.len() <= ADDRESS_BYTES_MAX);
    let address = own.or_else(|| visitors_home(request.uri().path())).unwrap_or("/public").to_owned();
    CURRENT.scope(Look { identity: app.identity.clone(), address }, next.run(request)).await
}

/// Serves the style sheet at [`STYLE`]. It depends on a cookie, so nobody caches it.
pub async fn style(State(app): State<Arc<App>>, headers: HeaderMap) -> Response {
    let text = app.identity.brand.style() + &Sight::of(&headers).map(Sight::style).unwrap_or_default();
    ([(header::CONTENT_TYPE, "text/css; charset=utf-8")], text).into_response()
}
